//! `[auth]`: authentication and authorization.

use super::value::{flag, list, number, text};
use super::{Setting, settings};
use crate::config::auth::AuthProvider;
use crate::config::broker_conf::Property;
use std::collections::BTreeSet;
use std::path::PathBuf;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    "auth" "authentication_enabled" "authenticationEnabled" |s, v| flag(&mut s.config.auth.authentication_enabled, v);
    "auth" "authorization_enabled" "authorizationEnabled" |s, v| flag(&mut s.config.auth.authorization_enabled, v);
    "auth" "authorization_provider" "authorizationProvider" |s, v| { s.config.auth.multi_roles = is_multi_roles(v)?; Ok(()) };
    "auth" "authenticate_metrics_endpoint" "authenticateMetricsEndpoint" |s, v| flag(&mut s.config.auth.authenticate_metrics, v);
    "auth" "metrics_roles" "metricsRoles" |s, v| { s.config.auth.metrics_roles = list(v).collect(); Ok(()) };
    "auth" "authentication_providers" "authenticationProviders" |s, v| { s.config.auth.providers = list(v).map(|name| parse_provider(&name)).collect::<Result<_, _>>()?; Ok(()) };
    "auth" "super_user_roles" "superUserRoles" |s, v| { s.config.auth.super_user_roles = list(v).collect(); Ok(()) };
    "auth" "proxy_roles" "proxyRoles" |s, v| { s.config.auth.proxies.roles = list(v).collect(); Ok(()) };
    "auth" "authenticate_original_auth_data" "authenticateOriginalAuthData" |s, v| flag(&mut s.config.auth.proxies.authenticate_original, v);
    "auth" "anonymous_user_role" "anonymousUserRole" |s, v| { s.config.auth.anonymous_user_role = text(v); Ok(()) };
    "auth" "token_secret_key" "tokenSecretKey" |s, v| { s.keys.secret = text(v); Ok(()) };
    "auth" "token_public_key" "tokenPublicKey" |s, v| { s.keys.public = text(v); Ok(()) };
    "auth" "token_public_alg" "tokenPublicAlg" |s, v| { s.keys.public_alg = text(v); Ok(()) };
    "auth" "token_auth_claim" "tokenAuthClaim" |s, v| { s.config.auth.token_auth_claim = text(v); Ok(()) };
    "auth" "token_audience_claim" "tokenAudienceClaim" |s, v| { s.config.auth.token_audience_claim = text(v); Ok(()) };
    "auth" "token_audience" "tokenAudience" |s, v| { s.config.auth.token_audience = text(v); Ok(()) };
    "auth" "token_allowed_clock_skew_seconds" "tokenAllowedClockSkewSeconds" |s, v| number(&mut s.config.auth.token_clock_skew_s, v);
    "auth" "basic_auth_conf" "basicAuthConf" |s, v| { s.keys.basic = text(v); Ok(()) };
    "auth" "openid_allowed_token_issuers" "openIDAllowedTokenIssuers" |s, v| { s.config.auth.issuers.rules.issuers = unquoted(v); Ok(()) };
    "auth" "openid_allowed_audiences" "openIDAllowedAudiences" |s, v| { s.config.auth.issuers.rules.audiences = unquoted(v); Ok(()) };
    "auth" "openid_role_claim" "openIDRoleClaim" |s, v| { s.config.auth.issuers.rules.role_claim = text(v).unwrap_or_else(|| "sub".to_owned()); Ok(()) };
    "auth" "openid_accepted_time_leeway_seconds" "openIDAcceptedTimeLeewaySeconds" |s, v| number(&mut s.config.auth.issuers.rules.leeway_s, v);
    "auth" "openid_require_issuers_use_https" "openIDRequireIssuersUseHttps" |s, v| flag(&mut s.config.auth.issuers.rules.require_https, v);
    "auth" "openid_token_issuer_trust_certs_file" "openIDTokenIssuerTrustCertsFilePath" |s, v| { s.config.auth.issuers.trust = text(v).map(PathBuf::from); Ok(()) };
    "auth" "openid_cache_refresh_after_write_seconds" "openIDCacheRefreshAfterWriteSeconds" |s, v| positive(&mut s.config.auth.issuers.refresh_s, v);
    "auth" "openid_cache_expiration_seconds" "openIDCacheExpirationSeconds" |s, v| positive(&mut s.config.auth.issuers.rules.keys_ttl_s, v);
    "auth" "openid_key_id_cache_miss_refresh_seconds" "openIDKeyIdCacheMissRefreshSeconds" |s, v| number(&mut s.config.auth.issuers.rules.miss_refresh_s, v);
    "auth" "openid_http_connection_timeout_millis" "openIDHttpConnectionTimeoutMillis" |s, v| positive(&mut s.config.auth.issuers.connect_ms, v);
    "auth" "openid_http_read_timeout_millis" "openIDHttpReadTimeoutMillis" |s, v| positive(&mut s.config.auth.issuers.read_ms, v);
    "auth" "openid_fallback_discovery_mode" "openIDFallbackDiscoveryMode" |_, v| fallback(v);
    "auth" "authentication_refresh_check_seconds" "authenticationRefreshCheckSeconds" |s, v| number(&mut s.config.auth_check_s, v);
};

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

fn unquoted(value: &str) -> BTreeSet<String> {
    list(::auth::trim_value(value)).map(|item| ::auth::trim_value(&item).to_owned()).collect()
}

fn positive(target: &mut u64, value: &str) -> Result<(), String> {
    let mut read = 0;
    number(&mut read, value)?;
    if read == 0 {
        return Err("0 would mean never: write at least 1".to_owned());
    }
    *target = read;
    Ok(())
}

fn fallback(value: &str) -> Result<(), String> {
    if value.is_empty() || value.eq_ignore_ascii_case("disabled") {
        return Ok(());
    }
    Err("issuers are not looked up in Kubernetes: write DISABLED, and name them in openIDAllowedTokenIssuers"
        .to_owned())
}
