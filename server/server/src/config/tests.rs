//! Loading of settings, and errors for invalid ones.

use super::file::unknown_key_message;
use super::{ReplicationConfig, ServerConfig, Setting, Settings};
use base::RegionName;
use std::path::PathBuf;
use tenancy::SettingType;

fn settings() -> Settings {
    Settings::new(ServerConfig::standalone(PathBuf::from("data"), RegionName::parse("standalone").unwrap()))
}

fn file(name: &str, content: &str) -> (tempfile::TempDir, PathBuf) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(name);
    std::fs::write(&path, content).unwrap();
    (dir, path)
}

fn toml_error(content: &str) -> String {
    let (_dir, path) = file("node.toml", content);
    let error = settings().toml(&path).unwrap_err().to_string();
    error.rsplit_once('/').unwrap().1.to_owned()
}

#[test]
fn a_toml_file_sets_keys_in_snake_or_kebab_case() {
    let (_dir, path) = file(
        "node.toml",
        "region = \"east\"\ncreate_defaults = false\n[server]\npulsar-port = 7000\n[auth]\nsuper-user-roles = [\"a\", \"b\"]\n",
    );
    let mut settings = settings();
    settings.toml(&path).unwrap();
    let (config, ignored) = settings.finish().unwrap();
    assert_eq!((config.region.as_str(), config.pulsar_port, config.create_defaults), ("east", Some(7000), false));
    assert_eq!(config.auth.super_user_roles.len(), 2);
    assert!(ignored.is_empty());
}

#[test]
fn congestion_control_is_selected_by_a_case_insensitive_name() {
    let (_dir, path) = file("node.toml", "[replication]\ncongestion-control = \"CUBIC\"\ncompression = false\n");
    let mut settings = settings();
    settings.toml(&path).unwrap();
    let (config, _) = settings.finish().unwrap();
    assert_eq!(
        config.replication,
        ReplicationConfig { congestion: quic::Congestion::Cubic, compression: false, ..config.replication }
    );
    assert_eq!(
        toml_error("[replication]\ncongestion_control = \"reno\"\n"),
        "node.toml:2: replication.congestion_control: 'reno' is not a congestion controller: use bbr or cubic"
    );
}

#[test]
fn deduplication_is_set_as_in_pulsar() {
    let conf = "brokerDeduplicationEnabled=true\nbrokerDeduplicationEntriesInterval=1000\n\
        brokerDeduplicationSnapshotIntervalSeconds=120\nbrokerDeduplicationProducerInactivityTimeoutMinutes=60\n";
    let (_dir, path) = file("broker.conf", conf);
    let mut settings = settings();
    settings.broker_conf(&path).unwrap();
    let (config, ignored) = settings.finish().unwrap();
    let topics = config.topics;
    assert!(topics.deduplication_enabled && ignored.is_empty());
    assert_eq!(topics.deduplication_snapshot_interval_s, 120);
    assert_eq!(topics.deduplication_entries_interval, 1000);
    assert_eq!(topics.deduplication_inactivity_minutes, 60);
}

#[test]
fn an_unknown_toml_key_is_named_with_its_line_and_what_was_meant() {
    assert_eq!(
        toml_error("region = \"east\"\n\n[auth]\ntokn_secret_key = \"x\"\n"),
        "node.toml:4: auth.tokn_secret_key: unknown setting; did you mean auth.token_secret_key?"
    );
    assert_eq!(toml_error("pulsarport = 1\n"), "node.toml:1: pulsarport: unknown setting; did you mean pulsar_port?");
}

#[test]
fn a_bad_toml_value_is_named_with_its_line_and_rule() {
    assert_eq!(
        toml_error("[server]\npulsar_port = 70000\n"),
        "node.toml:2: server.pulsar_port: '70000' is not a port: use 0 to 65535, or leave it empty to disable it"
    );
    assert_eq!(toml_error("[server]\nregion = 1.5\n").split(": ").next(), Some("node.toml:2"));
    assert_eq!(toml_error("a = \n").split(':').nth(1), Some("1"));
}

#[test]
fn a_toml_float_is_accepted_where_a_fraction_makes_sense() {
    for (speed, quota) in [("2.5", "1.5"), ("+25e-1", "1.5_0"), ("\"2.5\"", "\"1.5\"")] {
        let content = format!("[metrics]\nnetwork_gbps = {speed}\n[topics]\nbacklog_quota_gigabytes = {quota}\n");
        let (_dir, path) = file("node.toml", &content);
        let mut settings = settings();
        settings.toml(&path).unwrap();
        let (config, _) = settings.finish().unwrap();
        assert_eq!((config.network_gbps, config.topics.backlog_by_bytes.limit_bytes), (Some(2.5), Some(3 << 29)));
    }
    assert!(toml_error("[metrics]\nnetwork_gbps = nan\n").contains("'nan' is not a speed"));
    assert_eq!(
        toml_error("[topics]\nmax_producers = 1.5\n"),
        "node.toml:2: topics.max_producers: expected a whole number, not this TOML float"
    );
}

#[test]
fn every_setting_is_a_number_exactly_if_it_takes_a_fraction() {
    for Setting { section, key, value_type, .. } in Setting::all() {
        let takes = |value| settings().set(section, key, value, "test").is_ok();
        assert_eq!(takes("1.5") && !takes("word"), *value_type == SettingType::Number, "{section}.{key}");
        assert_eq!(takes("false") && !takes("word"), *value_type == SettingType::Boolean, "{section}.{key}");
    }
}

#[test]
fn every_setting_accepts_its_default_from_its_environment_variable() {
    let defaults = settings().config;
    for setting in Setting::all() {
        let mut read = settings();
        let default = setting.default_value(&defaults);
        if !default.is_empty() {
            read.env([(setting.variable(), default.clone())].into_iter()).unwrap();
            // Limits store -1, which means no limit, as 0.
            let stored = setting.default_value(&read.config);
            assert!(stored == default || (&*default, &*stored) == ("-1", "0"), "{}: {stored}", setting.variable());
        }
    }
}

#[test]
fn the_environment_wins_over_the_file_and_unknown_names_are_refused() {
    let (_dir, path) = file("node.toml", "[server]\nhttp_port = 1\n");
    let mut settings = settings();
    settings.toml(&path).unwrap();
    let variables = [("MERIDIAN_SERVER__HTTP_PORT", "2"), ("MERIDIAN_HOME", "/x"), ("PATH", "/bin")];
    settings.env(variables.map(|(name, value)| (name.to_owned(), value.to_owned())).into_iter()).unwrap();
    let typo = [("MERIDIAN_SERVER__HTP_PORT".to_owned(), "3".to_owned())];
    let error = settings.env(typo.into_iter()).unwrap_err().to_string();
    assert_eq!(error, "MERIDIAN_SERVER__HTP_PORT: unknown setting; did you mean server.http_port?");
    assert_eq!(settings.finish().unwrap().0.http_port, Some(2));
}

#[test]
fn a_broker_conf_gives_what_is_known_and_lists_the_rest() {
    let conf = "# comment\nclusterName=west\nauthenticateMetricsEndpoint=true\nbrokerServicePort=6700\nauthenticationEnabled=true\nauthorizationEnabled=true\n\
                tokenSecretKey=data:;base64,MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=\nsuperUserRoles=admin, ops\n\
                zookeeperServers=zk:2181\nauthenticationProviders=org.apache.pulsar.broker.authentication.AuthenticationProviderToken\n";
    let (_dir, path) = file("broker.conf", conf);
    let mut settings = settings();
    settings.broker_conf(&path).unwrap();
    let (config, ignored) = settings.finish().unwrap();
    assert_eq!((config.region.as_str(), config.pulsar_port), ("west", Some(6700)));
    assert_eq!(config.auth.authenticate_metrics, Some(true));
    assert_eq!(config.auth.token_keys.len(), 1);
    assert_eq!(config.auth.super_user_roles.iter().map(String::as_str).collect::<Vec<_>>(), ["admin", "ops"]);
    assert_eq!(ignored, ["zookeeperServers"]);
}

#[test]
fn a_broker_conf_sets_the_topic_defaults() {
    let conf = "allowAutoTopicCreationType=partitioned\ndefaultNumPartitions=4\n\
                backlogQuotaDefaultLimitGB=10\nbacklogQuotaDefaultRetentionPolicy=producer_exception\n\
                backlogQuotaDefaultLimitSecond=-1\nschemaCompatibilityStrategy=BACKWARD\nisSchemaValidationEnforced=true\n";
    let (_dir, path) = file("broker.conf", conf);
    let mut read = settings();
    read.broker_conf(&path).unwrap();
    let (config, ignored) = read.finish().unwrap();
    let topics = config.topics;
    assert_eq!(topics.auto_topic_creation.topic_type.as_deref(), Some("partitioned"));
    assert_eq!(topics.auto_topic_creation.default_num_partitions, Some(4));
    assert_eq!((topics.backlog_by_bytes.limit_bytes, topics.backlog_by_age.limit_s), (Some(10 << 30), None));
    assert_eq!(topics.backlog_by_bytes.policy, tenancy::BacklogPolicy::ProducerException);
    assert_eq!(topics.schema_compatibility, tenancy::SchemaCompatibility::Backward);
    assert!(topics.schema_validation_enforced && ignored.is_empty());
    let (_dir, path) = file("broker.conf", "backlogQuotaDefaultRetentionPolicy=hope\n");
    let error = settings().broker_conf(&path).unwrap_err();
    assert!(error.to_string().contains("backlogQuotaDefaultRetentionPolicy"));
}

#[test]
fn quorums_are_not_read_from_broker_conf_and_must_be_consistent() {
    let (_dir, path) =
        file("broker.conf", "managedLedgerDefaultAckQuorum=1\nbrokerDeleteInactiveTopicsFrequencySeconds=900\n");
    let mut read = settings();
    read.broker_conf(&path).unwrap();
    read.set("topics", "ensemble_size", "5", "test").unwrap();
    let (config, ignored) = read.finish().unwrap();
    let quorums = &config.topics.persistence_shared;
    assert_eq!((quorums.bookkeeper_ensemble, quorums.bookkeeper_ack_quorum), (5, 2));
    assert_eq!(ignored, ["managedLedgerDefaultAckQuorum"]);
    assert_eq!(config.topics.inactive_topics.max_inactive_duration_seconds, 900);
    let mut read = settings();
    read.set("topics", "ack_quorum", "4", "test").unwrap();
    assert!(read.finish().unwrap_err().to_string().contains("ack_quorum"));
}

#[test]
fn a_suggestion_is_a_few_letters_away() {
    for key in ["regoin", "regions", "regin"] {
        assert_eq!(unknown_key_message("", key), "unknown setting; did you mean region?");
    }
    assert!(unknown_key_message("", "xyz").contains("the manual lists all settings"));
}

fn with_seed_nodes(founders: &[&str]) -> ServerConfig {
    let region = RegionName::parse("east").unwrap();
    let mut config = ServerConfig::standalone(PathBuf::from("data"), region);
    config.node.seed_nodes = founders.iter().map(|address| (*address).to_owned()).collect();
    config
}

#[test]
fn founders_are_addresses_that_differ_and_name_this_node() {
    assert!(with_seed_nodes(&["127.0.0.1:6655", "127.0.0.1:6665", "127.0.0.1:6675"]).check().is_ok());
    let refused = [
        (vec!["127.0.0.1:6655"], "a single entry means a single-node region"),
        (vec!["127.0.0.1:6655", "127.0.0.1:6655"], "names an address twice"),
        (vec!["127.0.0.1:6655", "nowhere"], "'nowhere' is not a node address"),
        (vec!["127.0.0.1:6665", "127.0.0.1:6675"], "lacks this node, whose address is 127.0.0.1:6655"),
    ];
    for (founders, expected) in refused {
        let error = with_seed_nodes(&founders).check().unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_pod_need_not_be_one_of_the_founders() {
    let mut config = with_seed_nodes(&["127.0.0.1:6665", "127.0.0.1:6675"]);
    config.node.kubernetes_dir = Some("/etc/meridian/kubernetes".into());
    config.check().unwrap();
}

#[test]
fn a_node_either_bootstraps_or_joins() {
    let mut config = with_seed_nodes(&["127.0.0.1:6655", "127.0.0.1:6665"]);
    config.node.join = vec!["127.0.0.1:6665".to_owned()];
    assert!(config.check().unwrap_err().to_string().contains("set only one of founders and join"));
}

fn from_conf(conf: impl AsRef<[u8]>) -> Result<ServerConfig, String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("broker.conf");
    std::fs::write(&path, conf).unwrap();
    let mut settings = settings();
    let read = settings.broker_conf(&path).and_then(|()| settings.finish());
    read.map(|(config, _)| config).map_err(|error| error.to_string().replace(&format!("{}/", dir.path().display()), ""))
}

#[test]
fn a_broker_conf_opens_ports_for_tls_as_pulsar_does() {
    let conf = "brokerServicePort=\nwebServicePort=\nbrokerServicePortTls=6651\nwebServicePortTls=8443\n\
                tlsCertificateFilePath=/c.pem\ntlsKeyFilePath=/k.pem\ntlsTrustCertsFilePath=/ca.pem\n\
                tlsRequireTrustedClientCertOnConnect=True\ntlsAllowInsecureConnection=false\ntlsProtocols=TLSv1.3,TLSv1.2\n\
                tlsCiphers=[TLS_AES_128_GCM_SHA256, TLS_RSA_WITH_AES_128_CBC_SHA]\ntlsCertRefreshCheckDurationSec=60\n\
                tlsEnabled=false\ntlsEnabledWithKeyStore=false\n";
    let config = from_conf(conf).unwrap();
    assert_eq!((config.pulsar_port, config.http_port), (None, None), "an empty port is none");
    let tls = &config.tls;
    assert_eq!((tls.pulsar_port, tls.https_port, tls.refresh_check_s), (Some(6651), Some(8443), 60));
    assert_eq!(tls.ignored, ["TLS_RSA_WITH_AES_128_CBC_SHA"]);
    let options = tls.options().unwrap();
    assert_eq!(options.key, PathBuf::from("/k.pem"));
    assert_eq!(options.client_trust, Some(PathBuf::from("/ca.pem")));
    assert!(options.client_auth.required && !options.client_auth.allow_untrusted);
}

#[test]
fn what_pulsars_own_files_say_by_default_opens_no_port_for_tls() {
    let conf = "brokerServicePort=6650\nbrokerServicePortTls=\nwebServicePort=8080\nwebServicePortTls=\ntlsEnabled=false\n\
                tlsCertificateFilePath=\ntlsCertRefreshCheckDurationSec=300\ntlsProtocols=\ntlsCiphers=\nclusterName=\n";
    let config = from_conf(conf).unwrap();
    assert!(!config.tls.is_enabled() && config.tls.options().is_none());
    assert_eq!((config.pulsar_port, config.region.as_str()), (Some(6650), "standalone"));
}

#[test]
fn the_old_switch_for_tls_opens_the_usual_ports() {
    let config = from_conf("tlsEnabled=true\ntlsCertificateFilePath=/both.pem\n").unwrap();
    assert_eq!((config.tls.pulsar_port, config.tls.https_port), (Some(6651), Some(8443)));
    assert_eq!(config.tls.options().unwrap().key, PathBuf::from("/both.pem"), "one file holds both");
}

#[test]
fn invalid_tls_settings_are_rejected_with_the_remedy() {
    let cases = [
        (
            "brokerServicePortTls=x\n",
            "broker.conf:1: brokerServicePortTls: the value is not a port: use 0 to 65535, or leave it empty to \
             disable it",
        ),
        ("brokerServicePortTls=6651\n", "tlsCertificateFilePath: a port for TLS needs a certificate: "),
        ("brokerServicePort=\n", "brokerServicePort: it is empty, and so is brokerServicePortTls: "),
        ("webServicePort=\n", "webServicePort: it is empty, and so is webServicePortTls: "),
        ("tlsProtocols=TLSv1.1\n", "broker.conf:1: tlsProtocols: none of the value is supported: "),
        ("tlsEnabledWithKeyStore=true\n", "broker.conf:1: tlsEnabledWithKeyStore: Java keystores are not read here: "),
        (
            "brokerServicePortTls=6651\ntlsCertificateFilePath=/c.pem\ntlsRequireTrustedClientCertOnConnect=true\n",
            "tlsRequireTrustedClientCertOnConnect: client certificates are required, but no CA is configured: ",
        ),
    ];
    for (conf, expected) in cases {
        let error = from_conf(conf).unwrap_err();
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn files_are_read_whatever_editor_saved_them() {
    let conf = "clusterName=west\r\nauthorizationEnabled=FALSE\r\nbrokerServicePort=6700\r\n";
    let wide: Vec<u8> = format!("\u{feff}{conf}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for form in [conf.as_bytes().to_vec(), format!("\u{feff}{conf}").into_bytes(), wide] {
        let config = from_conf(form).unwrap();
        assert_eq!((config.region.as_str(), config.pulsar_port), ("west", Some(6700)));
    }
    let (_dir, path) =
        file("node.toml", "\u{feff}region = \"east\"\r\n[server]\r\npulsar_port = \"\"\r\n[tls]\r\nenabled = true\r\n");
    let mut settings = settings();
    settings.toml(&path).unwrap();
    settings.env([("MERIDIAN_SERVER__REGION".to_owned(), "\u{feff}north\r\n".to_owned())].into_iter()).unwrap();
    settings.set("tls", "certificate_file", "c.pem", "--tls-cert").unwrap();
    let (config, _) = settings.finish().unwrap();
    assert_eq!((config.region.as_str(), config.pulsar_port, config.tls.pulsar_port), ("north", None, Some(6651)));
    assert_eq!(
        from_conf([0xff, 0x00, 0x31]).unwrap_err(),
        "broker.conf: this is not a text file: save the file as UTF-8"
    );
}

#[test]
fn plaintext_tokens_beyond_loopback_are_allowed_with_a_warning() {
    let mut config = with_seed_nodes(&[]);
    config.auth.authentication_enabled = true;
    assert_eq!(config.warnings(), Vec::<String>::new(), "loopback");
    config.bind = "0.0.0.0".parse().unwrap();
    config.check().unwrap();
    assert!(config.warnings()[0].starts_with("tokens and passwords are sent in plaintext to 0.0.0.0: "));
    config.tls.automatic = true;
    config.apply_tls_defaults();
    assert_eq!((config.tls.pulsar_port, config.warnings().len()), (Some(6651), 0));
}

#[test]
fn the_largest_message_fits_every_component_limit() {
    let mut config = with_seed_nodes(&[]);
    config.message_bytes_max = 50 << 20;
    config.clamp_message_size();
    // Add the overhead: the stored header and the frame fields.
    let entry = u64::from(wire::frame::body_bytes_max(config.message_bytes_max)) + 1024;
    let limits = [
        ("the log of a bookie", u64::from(bookie::BookieOptions::standard().entry_bytes_max)),
        ("frames between nodes", u64::from(net::peer::PeerLimits::standard().frame_bytes_max)),
        ("frames between regions", u64::from(quic::QuicLimits::standard().frame_bytes_max)),
        ("the connection of a consumer", node::tasks::QUEUED_BYTES_MAX - context::outbox::WINDOW_BYTES),
    ];
    for (what, most) in limits {
        assert!(entry <= most, "{what}: {entry} bytes, {most} fit");
    }
}

#[test]
fn a_server_on_all_addresses_learns_its_name_before_the_founders_are_compared() {
    let mut config = with_seed_nodes(&["m-0.m:6655", "m-1.m:6655"]);
    config.insecure = true;
    assert!(config.check().is_err(), "a loopback address is in no such list");
    config.bind = "0.0.0.0".parse().unwrap();
    config.check().unwrap();
    config.advertised = Some("m-2.m".to_owned());
    assert!(config.check().unwrap_err().to_string().contains("lacks this node, whose address is m-2.m:6655"));
    config.node.own_address = Some("m-1.m:6655".to_owned());
    config.check().unwrap();
}

#[test]
fn founders_on_ipv6_are_found_with_and_without_brackets() {
    let (_dir, path) =
        file("node.toml", "[server]\nbind = \"::1\"\n[node]\nfounders = [\"::1:6655\", \"[::1]:6665\"]\n");
    let mut settings = settings();
    settings.toml(&path).unwrap();
    let (config, _) = settings.finish().unwrap();
    assert_eq!(config.node.seed_nodes, ["[::1]:6655", "[::1]:6665"]);
    assert_eq!(config.peer_address(), "[::1]:6655");
}

#[test]
fn kafka_ports_are_off_unless_set_and_do_not_affect_other_ports() {
    let ports = |config: ServerConfig| (config.kafka_port, config.tls.kafka_port, config.tls.pulsar_port);
    let with_certificate = |conf| ports(from_conf(format!("tlsCertificateFilePath=/c.pem\n{conf}")).unwrap());
    assert_eq!(with_certificate("tlsEnabled=true"), (None, None, Some(6651)));
    assert_eq!(with_certificate("kafkaPort=0\nkafkaPortTls=9093"), (Some(0), Some(9093), None));
    assert_eq!(with_certificate("kafkaPortTls=9093\ntlsEnabled=true"), (None, Some(9093), Some(6651)));
    assert!(from_conf("kafkaPortTls=9093").unwrap_err().contains("a port for TLS needs a certificate"));
}

#[test]
fn a_kafka_port_without_tls_beyond_loopback_gets_a_warning() {
    let mut config = with_seed_nodes(&[]);
    config.auth.authentication_enabled = true;
    config.tls.automatic = true;
    config.bind = "0.0.0.0".parse().unwrap();
    config.kafka_port = Some(9092);
    config.apply_tls_defaults();
    assert!(config.warnings()[0].starts_with("Kafka clients send their tokens in plaintext to 0.0.0.0: "));
    config.tls.kafka_port = Some(9093);
    assert_eq!(config.warnings(), Vec::<String>::new());
}
