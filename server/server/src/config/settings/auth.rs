//! `[auth]`: authentication and authorization.

use super::value::{flag, items, list, number, optional_flag, plain_path, text};
use super::{Setting, settings};
use crate::config::auth::AuthProvider;
use crate::config::broker_conf::Property;
use ::auth::TokenVerifierConfig;
use std::collections::BTreeSet;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// Require clients to authenticate.
    "auth" "authentication_enabled" "authenticationEnabled" (flag config.auth.authentication_enabled)
    /// Accepted methods: `token`, `openid`, `basic`, `tls`, or Pulsar's class names. [default: all that are configured]
    "auth" "authentication_providers" "authenticationProviders" (providers config.auth.providers)
    /// Interval between checks for expired credentials.
    "auth" "authentication_refresh_check_seconds" "authenticationRefreshCheckSeconds" (number config.auth_check_s)
    /// Enforce [permissions](docs/reference/permissions.md). Requires `authentication_enabled`.
    "auth" "authorization_enabled" "authorizationEnabled" (flag config.auth.authorization_enabled)
    /// With `multi_roles`, every role in a token counts.
    "auth" "authorization_provider" "authorizationProvider" {
        String,
        |s, v| is_multi_roles(v).map(|multi_roles| s.config.auth.multi_roles = multi_roles),
        |s| if s.config.auth.multi_roles { "multi_roles" } else { "default" }.to_owned()
    }
    /// Roles that have all permissions.
    "auth" "super_user_roles" "superUserRoles" (list config.auth.super_user_roles)
    /// Role for clients without credentials.
    "auth" "anonymous_user_role" "anonymousUserRole" (text config.auth.anonymous_user_role)
    /// Roles of proxies, which may connect only on behalf of other clients.
    "auth" "proxy_roles" "proxyRoles" (list config.auth.proxies.roles)
    /// Also verify the credentials of the client behind a proxy.
    "auth" "authenticate_original_auth_data" "authenticateOriginalAuthData" (flag config.auth.proxies.authenticate_original)
    /// With authentication enabled, `true` requires credentials for `/metrics`, and `false` shows all of it to any client.
    /// [default: only the series of tenants need credentials]
    "auth" "authenticate_metrics_endpoint" "authenticateMetricsEndpoint" (optional_flag config.auth.authenticate_metrics)
    /// Roles besides super users that may [read all metrics](docs/reference/metrics.md#access), if authorization is enabled.
    "auth" "metrics_roles" "metricsRoles" (list config.auth.metrics_roles)
    /// An htpasswd file: a path or `file:` URL, which is reloaded when it changes, or its content as a `data:` URL or Base64.
    "auth" "basic_auth_conf" "basicAuthConf" (text keys.basic)
    /// Shared secret for HS256, HS384 and HS512, at least 32 bytes: a path, a `file:` or `data:` URL, or Base64.
    "auth" "token_secret_key" "tokenSecretKey" (text keys.secret)
    /// The signer's public key, in the same forms as `token_secret_key`.
    "auth" "token_public_key" "tokenPublicKey" (text keys.public)
    /// Files with further keys of the same kind whose tokens are accepted, for a [rotation](docs/guides/authentication.md#rotating-the-signing-key).
    "auth" "token_additional_keys" "" (list keys.additional)
    /// `RS256`, `RS384`, `RS512`, `PS256`, `PS384`, `PS512`, `ES256`, `ES384`, `ES512` or `EdDSA`.
    "auth" "token_public_alg" "tokenPublicAlg" {
        String,
        |s, v| text(v).map(|name| s.keys.public_alg = name),
        |s| s.keys.public_alg().to_owned()
    }
    /// Claim that contains the role.
    "auth" "token_auth_claim" "tokenAuthClaim" {
        String,
        |s, v| text(v).map(|claim| s.config.auth.token_auth_claim = claim),
        |s| s.config.auth.token_auth_claim.clone().unwrap_or_else(|| TokenVerifierConfig::new(Vec::new()).claim)
    }
    /// Claim that must contain `token_audience`.
    "auth" "token_audience_claim" "tokenAudienceClaim" (text config.auth.token_audience_claim)
    /// Required audience.
    "auth" "token_audience" "tokenAudience" (text config.auth.token_audience)
    /// Clock skew tolerated for `exp` and `nbf`.
    "auth" "token_allowed_clock_skew_seconds" "tokenAllowedClockSkewSeconds" (number config.auth.token_clock_skew_s)
    /// Trusted issuers, as in the `iss` claim.
    "auth" "openid_allowed_token_issuers" "openIDAllowedTokenIssuers" (unquoted config.auth.issuers.rules.issuers)
    /// The `aud` claim must contain one of these.
    "auth" "openid_allowed_audiences" "openIDAllowedAudiences" (unquoted config.auth.issuers.rules.audiences)
    /// Claim that contains the role.
    "auth" "openid_role_claim" "openIDRoleClaim" (role_claim config.auth.issuers.rules.role_claim)
    /// Clock skew tolerated.
    "auth" "openid_accepted_time_leeway_seconds" "openIDAcceptedTimeLeewaySeconds" (number config.auth.issuers.rules.leeway_s)
    /// Refuse issuers without HTTPS.
    "auth" "openid_require_issuers_use_https" "openIDRequireIssuersUseHttps" (flag config.auth.issuers.rules.require_https)
    /// CA certificates for the issuers' servers. [default: system trust store]
    "auth" "openid_token_issuer_trust_certs_file" "openIDTokenIssuerTrustCertsFilePath" (plain_path config.auth.issuers.trust)
    /// Fetch an issuer's keys again after this time.
    "auth" "openid_cache_refresh_after_write_seconds" "openIDCacheRefreshAfterWriteSeconds" (positive config.auth.issuers.refresh_s)
    /// Discard keys that could not be refreshed after this time.
    "auth" "openid_cache_expiration_seconds" "openIDCacheExpirationSeconds" (positive config.auth.issuers.rules.keys_ttl_s)
    /// Minimum time between fetches caused by an unknown key ID.
    "auth" "openid_key_id_cache_miss_refresh_seconds" "openIDKeyIdCacheMissRefreshSeconds" (number config.auth.issuers.rules.miss_refresh_s)
    /// Timeout for connecting to an issuer.
    "auth" "openid_http_connection_timeout_millis" "openIDHttpConnectionTimeoutMillis" (positive config.auth.issuers.connect_ms)
    /// Timeout for an issuer's response.
    "auth" "openid_http_read_timeout_millis" "openIDHttpReadTimeoutMillis" (positive config.auth.issuers.read_ms)
    /// Client ID with which the [console](docs/guides/console.md#single-sign-on) offers single sign-on.
    "auth" "openid_console_client_id" "" (text config.auth.issuers.console.id)
    /// File with that client's secret, if the issuer requires one.
    "auth" "openid_console_client_secret_file" "" (plain_path config.auth.issuers.console.secret_file)
    /// The issuer of that client. [default: the only one in `openid_allowed_token_issuers`]
    "auth" "openid_console_issuer" "" (text config.auth.issuers.console.issuer)
    /// Scopes that the console requests in addition to `openid`.
    "auth" "openid_console_scopes" "" (list config.auth.issuers.console.scopes)
    /// No other value is accepted. List a Kubernetes issuer in `openid_allowed_token_issuers` instead.
    "auth" "openid_fallback_discovery_mode" "openIDFallbackDiscoveryMode" { String, |_, v| fallback(v), |_| "DISABLED".to_owned() }
};

fn providers(value: &str) -> Result<BTreeSet<AuthProvider>, String> {
    items(value).map(parse_provider).collect()
}

/// Accepts Pulsar's class names, with or without their package, and the short names.
fn parse_provider(name: &str) -> Result<AuthProvider, String> {
    let word = name.rsplit('.').next().unwrap_or(name).to_lowercase();
    match word.strip_prefix("authenticationprovider").unwrap_or(&word) {
        "token" => Ok(AuthProvider::Token),
        "openid" | "oidc" => Ok(AuthProvider::OpenId),
        "basic" => Ok(AuthProvider::Basic),
        "tls" => Ok(AuthProvider::Tls),
        _ => Err(format!("'{name}' is unknown: use token, openid, basic or tls, or Pulsar's class names of these")),
    }
}

/// Accepts Pulsar's class names, with or without their package, and the short names.
fn is_multi_roles(provider: &str) -> Result<bool, String> {
    match provider.trim().rsplit('.').next().unwrap_or(provider).to_lowercase().as_str() {
        "" | "default" | "pulsarauthorizationprovider" => Ok(false),
        "multi_roles" | "multirolestokenauthorizationprovider" => Ok(true),
        _ => Err(format!("'{provider}' is unknown: use default or multi_roles, or Pulsar's class names of these")),
    }
}

/// Whether a line of `broker.conf` names a third-party authorization provider. Such a line is reported as ignored.
pub(super) fn is_custom_provider(entry: &Property) -> bool {
    entry.key == "authorizationProvider" && is_multi_roles(&entry.value).is_err()
}

fn unquoted(value: &str) -> Result<BTreeSet<String>, String> {
    Ok(items(::auth::trim_value(value)).map(|item| ::auth::trim_value(item).to_owned()).collect())
}

fn role_claim(value: &str) -> Result<String, String> {
    Ok(text(value)?.unwrap_or_else(|| "sub".to_owned()))
}

fn positive(value: &str) -> Result<u64, String> {
    Some(number(value)?).filter(|read| *read > 0).ok_or_else(|| "0 would mean never: write at least 1".to_owned())
}

fn fallback(value: &str) -> Result<(), String> {
    if value.is_empty() || value.eq_ignore_ascii_case("disabled") {
        return Ok(());
    }
    Err("issuers are not looked up in Kubernetes: write DISABLED, and name them in openIDAllowedTokenIssuers"
        .to_owned())
}
