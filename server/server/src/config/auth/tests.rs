//! Provider selection from the settings, and errors for incomplete providers.

use super::AuthProvider;
use crate::config::{ServerConfig, Settings, read_key};
use base::RegionName;
use std::path::PathBuf;

/// 32 random bytes, as `pulsar tokens create-secret-key --base64` prints them.
const SECRET: &str = "+/+/nwap0HviFbwnTvEYgypdxG+WOaDLcuUMt95B6BM=";
/// Password `a`.
const ALICE: &str = "alice:$apr1$saltsalt$OEnK0QmmvoDzFw9W2yFYT/";

/// Loads a `broker.conf` with these lines.
fn read(lines: &str) -> Result<ServerConfig, String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("broker.conf");
    std::fs::write(&path, format!("authenticationEnabled=true\n{lines}\n")).unwrap();
    let region = RegionName::parse("standalone").unwrap();
    let mut settings = Settings::new(ServerConfig::standalone(PathBuf::from("data"), region));
    settings.broker_conf(&path).map_err(|error| error.to_string())?;
    settings.finish().map(|(config, _)| config).map_err(|error| error.to_string())
}

/// The error for an unknown method, which lists the enabled providers, or the startup error.
fn offered(lines: &str) -> String {
    match read(lines).and_then(|config| config.authenticator().map_err(|error| error.to_string())) {
        Ok(authenticator) => authenticator.authenticate("odd", b"", None, "127.0.0.1:9", 0).unwrap_err().to_string(),
        Err(refused) => refused,
    }
}

#[test]
fn without_a_list_every_configured_provider_is_enabled() {
    let keys = format!("tokenSecretKey={SECRET}");
    let users = format!("basicAuthConf=data:,{ALICE}");
    let issuers = "openIDAllowedTokenIssuers=https://a.example\nopenIDAllowedAudiences=meridian";
    assert!(offered(&keys).ends_with("use one of token"));
    assert!(offered(&users).ends_with("use one of basic"));
    assert!(offered(issuers).ends_with("use one of token"));
    assert!(offered(&format!("{keys}\n{users}\n{issuers}")).ends_with("use one of token, basic"));
    let tls = "brokerServicePortTls=6651\ntlsCertificateFilePath=/server.pem\ntlsTrustCertsFilePath=/ca.pem";
    assert!(offered(tls).ends_with("use one of tls"));
    assert!(offered("").contains("no authentication method is configured"));
}

#[test]
fn the_list_selects_among_the_configured_providers() {
    let both = format!("tokenSecretKey={SECRET}\nbasicAuthConf=data:,{ALICE}\nauthenticationProviders=");
    for names in ["basic", "org.apache.pulsar.broker.authentication.AuthenticationProviderBasic"] {
        assert!(offered(&format!("{both}{names}")).ends_with("use one of basic"), "{names}");
    }
    assert!(offered(&format!("{both}token, BASIC")).ends_with("use one of token, basic"));
    assert!(
        offered(&format!("{both}athenz"))
            .contains("authenticationProviders: the value is unknown: use token, openid, basic or tls")
    );
    let all = "AuthenticationProviderToken,org.apache.pulsar.broker.authentication.oidc.AuthenticationProviderOpenID,basic,tls";
    let config = read(&format!("authenticationProviders={all}")).unwrap();
    let providers = [AuthProvider::Token, AuthProvider::OpenId, AuthProvider::Basic, AuthProvider::Tls];
    assert_eq!(config.auth.providers.into_iter().collect::<Vec<_>>(), providers);
}

#[test]
fn an_incomplete_provider_names_the_missing_setting() {
    for (lines, expected) in [
        ("authenticationProviders=token", "set tokenSecretKey or tokenPublicKey"),
        ("authenticationProviders=basic", "name an htpasswd file in basicAuthConf"),
        ("authenticationProviders=openid", "set openIDAllowedTokenIssuers and openIDAllowedAudiences"),
        ("authenticationProviders=tls\ntlsTrustCertsFilePath=/ca.pem", "a port in brokerServicePortTls"),
        ("openIDAllowedTokenIssuers=https://a.example", "openIDAllowedAudiences: no audience"),
        ("openIDAllowedAudiences=a", "openIDAllowedTokenIssuers: no issuer"),
        ("openIDAllowedAudiences=a\nopenIDAllowedTokenIssuers=http://a.example", "is not an https URL"),
        ("openIDFallbackDiscoveryMode=KUBERNETES_DISCOVER_TRUSTED_ISSUER", "write DISABLED"),
        ("openIDCacheExpirationSeconds=0", "write at least 1"),
    ] {
        assert!(offered(lines).contains(expected), "{lines}: {}", offered(lines));
    }
}

#[test]
fn the_path_of_a_missing_key_is_no_key() {
    // 44 letters that could be base64.
    let path = format!("/tmp/{}aB3", "aB3d".repeat(9));
    let refused = read(&format!("tokenSecretKey={path}")).map(|_| ()).unwrap_err();
    assert!(refused.contains("cannot read the file"), "{refused}");
}

#[test]
fn an_incomplete_token_or_basic_provider_does_not_block_other_providers() {
    let listed = format!("authenticationProviders=token,basic\ntokenSecretKey={SECRET}");
    assert!(offered(&listed).ends_with("use one of token"));
    assert!(read("authenticationProviders=token\nanonymousUserRole=guest").unwrap().authenticator().is_ok());
}

#[test]
fn the_settings_of_openid_are_read_under_pulsars_names() {
    let auth = read(
        "openIDAllowedTokenIssuers=https://a.example, \"https://b.example\"\nopenIDAllowedAudiences=x,y\n\
         openIDRoleClaim=role\nopenIDAcceptedTimeLeewaySeconds=7\nopenIDRequireIssuersUseHttps=false\n\
         openIDTokenIssuerTrustCertsFilePath=/etc/ca.pem\nopenIDCacheRefreshAfterWriteSeconds=11\n\
         openIDCacheExpirationSeconds=12\nopenIDKeyIdCacheMissRefreshSeconds=13\n\
         openIDHttpConnectionTimeoutMillis=14\nopenIDHttpReadTimeoutMillis=15\nopenIDFallbackDiscoveryMode=DISABLED\n\
         tokenAllowedClockSkewSeconds=16",
    )
    .unwrap()
    .auth;
    let rules = auth.issuers.rules;
    assert_eq!((rules.issuers.len(), rules.audiences.len(), rules.role_claim.as_str()), (2, 2, "role"));
    assert!(rules.issuers.contains("https://b.example"), "{:?}", rules.issuers);
    assert_eq!((rules.leeway_s, rules.require_https), (7, false));
    assert_eq!((auth.issuers.refresh_s, rules.keys_ttl_s, rules.miss_refresh_s), (11, 12, 13));
    assert_eq!((auth.issuers.connect_ms, auth.issuers.read_ms, auth.token_clock_skew_s), (14, 15, 16));
    assert_eq!(auth.issuers.trust, Some(PathBuf::from("/etc/ca.pem")));
}

#[test]
fn the_allowed_clock_skew_lets_a_token_in_that_has_just_expired() {
    use ::auth::{SigningKey, TokenClaims, create_token};
    let key = SigningKey::Hmac(read_key("key", SECRET).unwrap());
    let token = create_token(&key, &TokenClaims { expires_at_s: Some(100), ..TokenClaims::of_role("a") }).unwrap();
    let authenticate = |lines: &str| {
        let config = read(&format!("tokenSecretKey={SECRET}\n{lines}")).unwrap();
        config.authenticator().unwrap().authenticate("token", token.as_bytes(), None, "127.0.0.1:9", 105_000)
    };
    assert!(authenticate("").is_err());
    assert!(authenticate("tokenAllowedClockSkewSeconds=10").is_ok());
}

#[test]
fn a_key_or_a_file_of_users_is_found_however_it_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("my key");
    std::fs::write(&path, "content").unwrap();
    let plain = path.to_str().unwrap();
    let encoded = plain.replace(' ', "%20");
    for source in [plain.to_owned(), format!("file://{encoded}"), format!("file:{encoded}"), format!("\"{plain}\"")] {
        assert_eq!(read_key("tokenSecretKey", &source).as_deref(), Ok(&b"content"[..]), "{source}");
    }
    assert_eq!(read_key("tokenSecretKey", SECRET).unwrap().len(), 32);
    let slipped = SECRET.replace('=', "*");
    let error = read_key("tokenSecretKey", &slipped).unwrap_err().to_string();
    assert!(error.starts_with("tokenSecretKey: cannot read the file") && !error.contains(&slipped[..8]), "{error}");

    std::fs::write(&path, format!("\u{feff}# people\r\n\r\n{ALICE}\r\n")).unwrap();
    assert!(offered(&format!("basicAuthConf=file://{encoded}")).ends_with("use one of basic"));
    std::fs::write(&path, "# people\n\nalice:plain\n").unwrap();
    assert!(offered(&format!("basicAuthConf={plain}")).contains("line 3 of the password file"));
}

#[test]
fn the_authorization_provider_decides_which_roles_of_a_token_count() {
    use ::auth::{SigningKey, TokenClaims, create_token};
    let claims = TokenClaims { roles: vec!["b".to_owned(), "c".to_owned()], ..TokenClaims::of_role("a") };
    let token = create_token(&SigningKey::Hmac(read_key("key", SECRET).unwrap()), &claims).unwrap();
    let multi = "authorizationProvider=org.apache.pulsar.broker.authorization.MultiRolesTokenAuthorizationProvider";
    for (lines, expected) in [
        (String::new(), "a"),
        ("tokenAuthClaim=roles".to_owned(), "b"),
        ("authorizationProvider=org.apache.pulsar.broker.authorization.PulsarAuthorizationProvider".to_owned(), "a"),
        ("authorizationProvider=com.example.Custom".to_owned(), "a"),
        ("authorizationProviders=multi_roles".to_owned(), "a"),
        (format!("{multi}\ntokenAuthClaim="), "abc"),
        (format!("{multi}\ntokenAuthClaim=roles"), "bc"),
        (format!("{multi}\ntokenAuthClaim=sub"), "a"),
    ] {
        let authenticator = read(&format!("tokenSecretKey={SECRET}\n{lines}")).unwrap().authenticator().unwrap();
        let principal = authenticator.authenticate("token", token.as_bytes(), None, "127.0.0.1:9", 0).unwrap();
        assert_eq!(principal.roles().collect::<String>(), expected, "{lines}");
    }
}

#[test]
fn metrics_hide_tenants_by_default_only_in_a_new_region_with_authentication() {
    use admin::MetricsAccess::{Authenticated, NodeOpen, Open};
    for (authentication_enabled, authenticate_metrics, is_new, expected) in [
        (true, None, true, NodeOpen([].into())),
        (true, None, false, Open),
        (false, None, true, Open),
        (true, Some(false), true, Open),
        (true, Some(true), false, Authenticated([].into())),
    ] {
        let config = super::AuthConfig { authentication_enabled, authenticate_metrics, ..Default::default() };
        assert_eq!(config.metrics_access(is_new), expected);
    }
}
