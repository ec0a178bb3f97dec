//! Tests of merging the configuration sources.

use super::contexts::{Contexts, ContextsFile};
use super::{AuthSettings, Caller, ClientConfig, ClientSettings, Credentials, Security, ServiceUrl, WebUrl, conf};
use std::path::PathBuf;

fn settings(service_url: &str, auth: AuthSettings) -> ClientSettings {
    ClientSettings { service_url: Some(service_url.to_owned()), auth, ..ClientSettings::default() }
}

fn some(text: &str) -> Option<String> {
    Some(text.to_owned())
}

#[test]
fn service_urls_name_hosts_ports_and_whether_they_are_encrypted() {
    let read = |text: &str| ServiceUrl::parse(text).unwrap().to_string();
    assert_eq!(read("pulsar://a:1"), "pulsar://a:1");
    assert_eq!(read(" pulsar://a/ "), "pulsar://a:6650");
    assert_eq!(read("a:7"), "pulsar://a:7");
    assert_eq!(read("pulsar://a:1,b,c:3"), "pulsar://a:1,b:6650,c:3");
    assert_eq!(read("pulsar+ssl://a,b:1/"), "pulsar+ssl://a:6651,b:1");
    assert_eq!(read("pulsar://[::1]"), "pulsar://[::1]:6650");
    assert!(ServiceUrl::parse("http://a:1").is_err());
}

#[test]
fn admin_urls_name_hosts_and_ports_and_no_path() {
    let read = |text: &str| WebUrl::parse(text).map(|url| (url.security, url.servers.join(",")));
    assert_eq!(read("http://a:8080/").unwrap(), (Security::Plaintext, "a:8080".to_owned()));
    assert_eq!(read("https://a,b:8443").unwrap(), (Security::Tls, "a:443,b:8443".to_owned()));
    for wrong in ["ftp://a", "http://a/admin", "http://"] {
        assert!(read(wrong).unwrap_err().reason().contains("is not http://host:port"), "{wrong}");
    }
}

#[test]
fn the_first_source_with_a_value_wins() {
    let flags = AuthSettings {
        auth_token: some("token:flag"),
        tls_hostname_verification: Some(false),
        ..AuthSettings::default()
    };
    let context = AuthSettings {
        auth_token: some("token:context"),
        tls_trust_certs: some("/ca.pem"),
        tls_hostname_verification: Some(true),
        ..AuthSettings::default()
    };
    let sources =
        vec![ClientSettings { auth: flags, ..ClientSettings::default() }, settings("pulsar+ssl://b", context)];
    let access = ClientConfig::of(sources).unwrap();
    assert_eq!(access.service.to_string(), "pulsar+ssl://b:6651");
    assert_eq!(access.web.servers, ["127.0.0.1:8080"]);
    assert_eq!(access.caller.auth.data().unwrap(), "flag");
    let (options, _) = &*access.caller.tls;
    assert_eq!((options.trust.clone(), options.any_host), (Some(PathBuf::from("/ca.pem")), true));
}

#[test]
fn a_client_certificate_implies_tls_authentication_by_default() {
    let with_cert = AuthSettings { tls_cert: some("/c.pem"), ..AuthSettings::default() };
    let access = ClientConfig::of(vec![settings("a", with_cert.clone())]).unwrap();
    assert_eq!(access.caller.auth, Credentials::Certificate);
    let both = AuthSettings { auth_token: some("token:t"), ..with_cert };
    let access = ClientConfig::of(vec![settings("a", both)]).unwrap();
    assert_eq!(access.caller.auth.method(), Some("token"));
    assert_eq!(access.caller.tls.0.certificate, Some(PathBuf::from("/c.pem")));
}

#[test]
fn pulsar_auth_plugins_are_parsed() {
    let read = |plugin: &str, params: &str| {
        let door = AuthSettings { auth_plugin: some(plugin), auth_params: some(params), ..AuthSettings::default() };
        ClientConfig::of(vec![settings("a", door)]).map(|access| access.caller)
    };
    let class = |name: &str| format!("org.apache.pulsar.client.impl.auth.Authentication{name}");
    for params in ["token:t", "t", r#"{"token":"t"}"#] {
        let caller = read(&class("Token"), params).unwrap();
        assert_eq!((caller.auth.method(), caller.auth.data().unwrap().as_str()), (Some("token"), "t"), "{params}");
    }
    let basic = read("basic", r#"{"userId":"ann","password":"x:y"}"#).unwrap();
    assert_eq!(basic.auth.header().unwrap().unwrap(), "Basic YW5uOng6eQ==");
    assert_eq!(format!("{:?}", basic.auth), "basic", "no secrets");
    for params in ["tlsCertFile:/c.pem,tlsKeyFile:/k.pem", r#"{"tlsCertFile":"/c.pem","tlsKeyFile":"/k.pem"}"#] {
        let Caller { auth, tls, .. } = read(&class("Tls"), params).unwrap();
        assert_eq!((auth, tls.0.key.clone()), (Credentials::Certificate, Some(PathBuf::from("/k.pem"))), "{params}");
    }
    let refused = read(&class("Athenz"), "").unwrap_err();
    assert!(refused.reason().contains("use token, basic or tls"), "{}", refused.reason());
}

#[test]
fn a_client_conf_is_read_as_pulsar_reads_it() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("client.conf");
    let text = "\u{feff}# Pulsar\r\nwebServiceUrl=https://localhost:8443/\r\nbrokerServiceUrl = pulsar+ssl://localhost:6651/\r\n\
                authPlugin=\r\ntlsEnableHostnameVerification=False\r\ntlsTrustCertsFilePath=/ca.pem\r\nuseKeyStoreTls=false\r\n";
    std::fs::write(&path, text).unwrap();
    let parsed = conf::client_conf(&path).unwrap();
    assert_eq!(parsed.auth.auth_plugin, None);
    let access = ClientConfig::of(vec![parsed]).unwrap();
    assert_eq!((access.web.scheme(), access.service.to_string().as_str()), ("https", "pulsar+ssl://localhost:6651"));
    assert!(access.caller.tls.0.any_host);
    std::fs::write(&path, "useKeyStoreTls=true\n").unwrap();
    assert!(conf::client_conf(&path).unwrap_err().reason().contains("openssl pkcs12"));
    std::fs::write(&path, "tlsAllowInsecureConnection=maybe\n").unwrap();
    assert!(conf::client_conf(&path).unwrap_err().reason().ends_with("'maybe' is neither true nor false"));
}

#[test]
fn the_environment_has_the_names_of_the_flags() {
    let variable = |name: &str| match name {
        "MERIDIAN_SERVICE_URL" => some("pulsar://env"),
        "MERIDIAN_TLS_ALLOW_INSECURE" => some("TRUE"),
        _ => None,
    };
    let parsed = conf::environment(variable).unwrap();
    assert_eq!((parsed.service_url, parsed.auth.tls_allow_insecure), (some("pulsar://env"), Some(true)));
}

#[test]
fn contexts_are_kept_for_their_owner_only() {
    use std::os::unix::fs::PermissionsExt;
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("meridian").join("contexts.json");
    let mut contexts = Contexts::read(Some(file.clone())).unwrap();
    assert!(contexts.get("prod").unwrap_err().reason().contains("known: none yet"));
    contexts.stored.contexts.insert("prod".to_owned(), settings("pulsar+ssl://b", AuthSettings::default()));
    contexts.stored.current = some("prod");
    contexts.save().unwrap();
    contexts.save().unwrap();
    let mode = |path: &std::path::Path| std::fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!((mode(&file), mode(file.parent().unwrap())), (0o600, 0o700));
    let ContextsFile { current, contexts } = Contexts::read(Some(file.clone())).unwrap().stored;
    assert_eq!((current.as_deref(), contexts["prod"].service_url.as_deref()), (Some("prod"), Some("pulsar+ssl://b")));
    std::fs::write(&file, "{").unwrap();
    assert!(Contexts::read(Some(file)).unwrap_err().reason().contains("contexts.json is damaged"));
}

#[test]
fn each_server_of_a_list_may_repeat_the_scheme() {
    assert_eq!(WebUrl::parse("https://a:1/, https://b").unwrap(), WebUrl::parse("https://a:1,b:443").unwrap());
    assert_eq!(ServiceUrl::parse("pulsar://a:1,pulsar://b").unwrap().authority(), "a:1,b:6650");
    assert!(WebUrl::parse("https://a:1,http://b:2").is_err());
}
