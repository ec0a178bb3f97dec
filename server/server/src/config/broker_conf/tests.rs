//! The properties format, and the promises about security keys and secrets.

use super::{BadEscape, decode, entries};
use crate::config::{ServerConfig, Setting, Settings, fuzz};
use base::{RegionName, Rng};

fn load(content: impl AsRef<[u8]>) -> Result<(ServerConfig, Vec<String>), String> {
    let mut settings = Settings::new(ServerConfig::standalone("data".into(), RegionName::parse("standalone").unwrap()));
    let read = settings.properties("conf", &decode(content.as_ref()).ok_or("no text")?);
    read.and_then(|()| settings.finish()).map_err(|error| error.to_string())
}

#[test]
fn lines_are_read_as_java_reads_them() {
    let cases: [(&str, &[(&str, &str)]); 14] = [
        ("a=1\rb:2\r\nc 3\n\td \x0c= 4 ", &[("a", "1"), ("b", "2"), ("c", "3"), ("d", "4 ")]),
        ("a = = 1\nb:=2\nc\n=d", &[("a", "= 1"), ("b", "=2"), ("c", ""), ("", "d")]),
        ("a=x#y !z", &[("a", "x#y !z")]),
        ("  # a=1\n!b=2\n\n", &[]),
        ("# comment \\\na=1", &[("a", "1")]),
        ("\\\n# comment\na=1", &[("a", "1")]),
        ("a=1,\\\r\n   2,\\\n\t#3", &[("a", "1,2,#3")]),
        ("a=1\\\\\nb=2\\\\\\\n3", &[("a", "1\\"), ("b", "2\\3")]),
        ("a=1\\\n\nb=2\\", &[("a", "1"), ("b", "2")]),
        ("a\\\n  b\\\n  =1", &[("ab", "1")]),
        (r"a\ b\=c\:d=\ x", &[("a b=c:d", " x")]),
        (r"a\\=\t\n\r\f\q", &[("a\\", "\t\n\r\x0cq")]),
        (r"\u0061=\u00FC\ud83d\ude00", &[("a", "ü😀")]),
        ("a=\\u00\\\n  41", &[("a", "A")]),
    ];
    for (content, expected) in cases {
        let read = entries(&decode(content.as_bytes()).unwrap()).unwrap();
        let read: Vec<(&str, &str)> = read.iter().map(|entry| (entry.key.as_str(), entry.value.as_str())).collect();
        assert_eq!(read, expected, "{content:?}");
    }
    assert_eq!(entries("a=1\\\n2\nb=C:\\users"), Err(BadEscape(3)));
}

#[test]
fn every_separator_turns_authorization_on() {
    for separator in ["=", ":", ": ", " ", "\t=\t", "\u{a0}= ", "=\\\n  "] {
        let (config, ignored) =
            load(format!("authenticationEnabled=true\nauthorizationEnabled{separator}true")).unwrap();
        assert!(config.auth.authorization_enabled && ignored.is_empty(), "{separator:?}");
    }
}

#[test]
fn a_secret_key_after_a_colon_is_read() {
    let (config, ignored) =
        load("tokenSecretKey: data:;base64,TUFERVVQTUFERVVQTUFERVVQTUFERVVQTUFERVVQTUFERVVQ\n").unwrap();
    assert!(matches!(&config.auth.token_keys[..], [auth::TokenKey::Hmac(key)] if *key == b"MADEUP".repeat(6)));
    assert_eq!(ignored, [""; 0]);
}

#[test]
fn a_file_that_is_not_unicode_is_latin_1() {
    let (config, _) = load(b"# gr\xf6\xdfer\r\nsuperUserRoles=j\xf6rg,\\\r\n ops\r\n").unwrap();
    assert_eq!(Vec::from_iter(config.auth.super_user_roles), ["jörg", "ops"]);
    let unmarked: Vec<u8> = "authenticationEnabled=true".encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(load(unmarked).unwrap_err(), "no text");
}

#[test]
fn a_backlog_quota_may_be_a_fraction_of_a_gigabyte() {
    let limit = |value: &str| {
        load(format!("backlogQuotaDefaultLimitGB={value}"))
            .map(|(config, _)| config.topics.backlog_by_bytes.limit_bytes)
    };
    assert_eq!([limit("1.5"), limit("2"), limit("-1.0")], [Ok(Some(3 << 29)), Ok(Some(2 << 30)), Ok(None)]);
    assert!(limit("NaN").is_err());
}

#[test]
fn a_near_miss_of_a_security_key_stops_the_start() {
    for (line, meant) in [
        ("authorisationEnabled=true", "authorizationEnabled"),
        ("AuthorizationEnabled=true", "authorizationEnabled"),
        ("authorization_enabled = true", "authorizationEnabled"),
        ("\"authorizationEnabled\": true", "authorizationEnabled"),
        ("export authorizationEnabled=true", "authorizationEnabled"),
        ("PULSAR_PREFIX_authorizationEnabled=true", "authorizationEnabled"),
        ("enableAuthorization=true", "authorizationEnabled"),
        ("authenticatoinEnabled=true", "authenticationEnabled"),
        ("superUserRole=admin", "superUserRoles"),
        ("tokenAudiance=meridian", "tokenAudience"),
        ("tlsRequireTrustedClientCertsOnConnect=true", "tlsRequireTrustedClientCertOnConnect"),
        ("encryptionRequiredOnProducer=true", "encryptionRequireOnProducer"),
    ] {
        let error = load(format!("\n{line}")).unwrap_err();
        assert!(error.starts_with("conf:2: ") && error.contains(&format!("did you mean {meant}?")), "{line}: {error}");
    }
    let error = load("directory=C:\\\nauthenticationEnabled=true").unwrap_err();
    assert!(error.starts_with("conf:1: ") && error.contains("authenticationEnabled"), "{error}");
}

#[test]
fn real_keys_of_pulsar_are_not_near_misses() {
    let keys = "authorizationProvider authorizationAllowWildcardsMatching authenticationRoleLoggingAnonymizer strictAuthMethod \
        tlsProvider webServiceTlsProvider tlsKeyStore tlsTrustStore tlsHostnameVerificationEnabled replicationTlsEnabled \
        brokerClientTlsEnabled brokerClientTlsCiphers brokerClientKeyFilePath brokerClientCertificateFilePath \
        bookkeeperTLSKeyFilePath brokerClient_tlsTrustCertsFilePath bookkeeper_tlsProtocols tokenSettingPrefix openIDCacheSize \
        servicePortTls brokerServiceURLTLS webServiceUrlTls tlsEnabledInProxy mqttAuthenticationEnabled";
    for key in keys.split_whitespace() {
        assert_eq!(load(format!("{key}=x")).map(|(_, ignored)| ignored), Ok(vec![key.to_owned()]));
    }
}

#[test]
fn no_value_appears_in_an_error_or_among_the_ignored_keys() {
    // An error about a missing file names the file.
    let files = ["tokenSecretKey", "tokenPublicKey", "basicAuthConf"];
    let keys = Setting::all().map(|row| row.pulsar).filter(|key| !key.is_empty() && !files.contains(key));
    for key in keys.chain(["tokenSecretKy", "unknownKey"]) {
        for value in ["CaNary", "canary !", "a/b,[canary]", "4242424242424242424242", "4242"] {
            let reported = load(format!("{key}: {value}")).map_or_else(|error| error, |(_, ignored)| ignored.concat());
            assert!(!reported.to_lowercase().contains("canary") && !reported.contains("4242"), "{reported}");
        }
    }
    let stray = "unknown=1\nY2FuYXJ5\nY2FuYXI=\nY2FuYQ==\n{\"canary\": 1}\ncanary horse staple\nunset=";
    assert_eq!(load(stray).unwrap().1, ["unknown", "(line 2)", "(line 5)", "(line 6)"]);
}

#[test]
fn fuzz_properties_hold_for_seeded_files() {
    let syntax =
        ["=", ":", " ", "\\", "\n", "\r", "\\\n", "#", "!", "\\u", "00e", "d83d", "ü", "[", "]", "\"", "true", "7"];
    let keys: Vec<&str> = Setting::all().map(|row| row.pulsar).collect();
    for seed in 0..2_000 {
        let mut rng = Rng::new(seed);
        let mut data = Vec::new();
        for _ in 0..rng.below(30) {
            match rng.below(20) {
                0 => data.push(rng.next_u64().to_le_bytes()[0]),
                1..4 => data.extend(format!("\n{}=", rng.pick(&keys).unwrap()).bytes()),
                _ => data.extend(rng.pick(&syntax).unwrap().bytes()),
            }
        }
        fuzz::config_file(&data);
    }
    fuzz::config_file(format!("a = {}", "[".repeat(100_000)).as_bytes());
}
