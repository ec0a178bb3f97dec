//! Tests of invalid and unusual input on every route that sets a policy.

use super::fixture::Fixture;
use crate::HttpRequest;
use crate::Method::{Delete, Get, Post, Put};
use crate::policies::policy::{Location, Setter};
use crate::policies::{namespace_policies, topic_policies};
use serde_json::{Value, json};
use tenancy::BrokerDefaults;

const NS: &str = "/admin/v2/namespaces/acme/orders";
const TP: &str = "/admin/v2/persistent/acme/orders/t";
const NEW: &str = "/admin/v2/namespaces/acme/new";

/// Path, a value that has no effect, and one that means "off".
const WITHOUT_EFFECT: [(&str, &str, &str); 13] = [
    ("offloadThreshold", "5", "-7"),
    ("offloadThresholdInSeconds", "0", "-1"),
    ("offloadDeletionLagMs", "5", "-1"),
    ("offloadPolicies", r#"{"managedLedgerOffloadDriver":"s3","managedLedgerExtraConfigurations":{"a":"1"}}"#, "{}"),
    ("scalableTopicAutoScalePolicy", r#"{"maxSegments":8}"#, r#"{"enabled":false}"#),
    ("migration", "true", "false"),
    ("dispatcherPauseOnAckStatePersistent", "true", "false"),
    ("allowedTopicPropertyKeysForMetrics", r#"["team"]"#, "[]"),
    ("latencyStatsSampleRate", r#"{"a":1}"#, "{}"),
    ("allowAutoUpdateSchemaWithReplicator", "false", "true"),
    ("entryFilters", r#"{"entryFilterNames":"jms, mine"}"#, r#"{"entryFilterNames":"jms"}"#),
    // The first value is what the OpenMessaging Benchmark's Pulsar driver sets.
    (
        "persistence",
        r#"{"bookkeeperEnsemble":3,"bookkeeperWriteQuorum":3,"bookkeeperAckQuorum":2,"managedLedgerMaxMarkDeleteRate":1.0}"#,
        r#"{"bookkeeperEnsemble":3,"bookkeeperWriteQuorum":3,"bookkeeperAckQuorum":2,"managedLedgerMaxMarkDeleteRate":-1.0}"#,
    ),
    (
        "persistence",
        r#"{"bookkeeperEnsemble":1,"bookkeeperWriteQuorum":1,"bookkeeperAckQuorum":1,"managedLedgerMaxMarkDeleteRate":0.0,
            "managedLedgerStorageClassName":"s3"}"#,
        r#"{"bookkeeperEnsemble":1,"bookkeeperWriteQuorum":1,"bookkeeperAckQuorum":1,"managedLedgerMaxMarkDeleteRate":0.0,
            "managedLedgerStorageClassName":"bookkeeper"}"#,
    ),
];

/// The requests that set a policy: on a namespace, on a new one, and on a topic where topics have it.
fn setters(path: &str, body: &str) -> Vec<(crate::Method, String, String)> {
    let method = |setter| if setter == Setter::Post { Post } else { Put };
    let row = namespace_policies::TABLE.iter().find(|row| row.path == path).unwrap();
    let value: Value = body.parse().unwrap();
    let value = if row.location == Location::Field { value } else { json!({"east": value}) };
    let mut requests = vec![
        (method(row.setter), format!("{NS}/{path}"), body.to_owned()),
        (Put, NEW.to_owned(), json!({row.key.to_uppercase(): value}).to_string()),
    ];
    let own = topic_policies::TABLE.iter().find(|own| own.namespace == path);
    requests.extend(own.map(|own| (method(own.policy.setter), format!("{TP}/{}", own.policy.path), body.to_owned())));
    requests
}

fn assert_rejected(
    fixture: &mut Fixture,
    (method, path, body): (crate::Method, String, String),
    status: u16,
    text: &str,
) {
    let before = fixture.meta.clone();
    let (got, reason) = fixture.rejected(method, &path, &body);
    assert!(got == status && reason.contains(text), "{path} {body}: {got} {reason}");
    assert_eq!(fixture.meta, before);
}

#[test]
fn every_route_rejects_a_bad_value_with_the_same_message() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, TP, "");
    for (path, body, status, text) in [
        ("offloadPolicies", r#"{"a":[[[[[[[[1]]]]]]]]}"#, 412, "8 levels of nesting"),
        ("messageTTL", "99999999999", 400, "99999999999"),
        ("messageTTL", r#""soon""#, 400, "a whole number"),
        ("retention", "[1,2]", 400, "an object"),
        ("retention", r#"{"retentionTimeInMinutes":"x"}"#, 400, "retentionTimeInMinutes: expected a number"),
        ("retention", r#"{"retentionTimeInMinutes":-5}"#, 400, "time limit must be >= -1"),
        ("retention", r#"{"retentionSizeInMB":0,"retentionsizeinmb":1}"#, 400, "duplicate field"),
        ("persistence", r#"{"bookkeeperEnsemble":1000}"#, 400, "Bookkeeper-Ensemble must be <= 32"),
        ("schemaCompatibilityStrategy", r#""SOME""#, 400, "FULL_TRANSITIVE"),
        ("schemaAutoUpdateCompatibilityStrategy", r#""Some""#, 400, "FullTransitive"),
    ] {
        setters(path, body).into_iter().for_each(|request| assert_rejected(&mut fixture, request, status, text));
    }
}

#[test]
fn a_policy_without_effect_is_stored_and_read_back_with_a_warning() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, TP, "");
    for (policy, on, off) in WITHOUT_EFFECT {
        for (body, count) in [(on, 1), (off, 0)] {
            for (method, path, sent) in setters(policy, body) {
                let set = fixture.ok(method, &path, &sent);
                assert_eq!(set.warnings().len(), count, "{path} {sent}: {:?}", set.warnings());
                assert!(set.warnings().iter().all(|text| text.starts_with("299 - \"") && text.contains("no effect")));
                let read = fixture.ok(Get, &if path == NEW { format!("{NEW}/{policy}") } else { path.clone() }, "");
                assert_eq!((read.json(), read.warnings()), (body.parse().unwrap(), set.warnings()), "{path}");
                fixture.ok(Delete, &path, "");
            }
        }
    }
    assert_eq!(fixture.logged.len(), WITHOUT_EFFECT.len(), "each is logged once: {:#?}", fixture.logged);
    let set =
        fixture.ok(Post, &format!("{NS}/isAllowAutoUpdateSchema?allowAutoUpdateSchemaWithReplicator=false"), "false");
    let read = fixture.get(NS);
    let flags = json!([read["is_allow_auto_update_schema"], read["is_allow_auto_update_schema_with_replicator"]]);
    assert_eq!((flags, set.warnings().len()), (json!([false, false]), 1));
}

#[test]
fn the_region_lists_its_policies_without_effect_over_several_steps() {
    const LIST: &str = "/admin/v2/meridian/policies-without-effect";
    let mut fixture = Fixture::seeded();
    assert_eq!(fixture.get(LIST), json!([]));
    fixture.ok(Post, "/admin/v2/namespaces/globex/events/dispatcherPauseOnAckStatePersistent", "");
    fixture.ok(Put, &format!("{NS}/offloadThreshold"), "0");
    for number in 0..600 {
        let topic = base::TopicName::parse(&format!("acme/orders/t{number:03}")).unwrap();
        let record = r#"{"policies":{"dispatcherPauseOnAckStatePersistent":true}}"#;
        fixture.put(tenancy::keys::topic_policies_key(&topic), record.into());
    }
    let id = fixture.start(Get, LIST, "");
    assert_eq!(fixture.response_to(id), None);
    fixture.advance(std::time::Duration::ZERO);
    let list = fixture.response_to(id).unwrap().json();
    let row = |row: &Value| json!([row["policy"], row["count"], row["examples"].as_array().unwrap().last()]);
    assert_eq!(row(&list[0]), json!(["dispatcherPauseOnAckStatePersistent", 601, "persistent://acme/orders/t004"]));
    assert_eq!(row(&list[1]), json!(["offloadThreshold", 1, "acme/orders"]));
}

fn assert_warned(fixture: &mut Fixture, (method, path, body): (crate::Method, String, String), expected: &str) {
    let response = fixture.ok(method, &path, &body);
    assert!(
        matches!(response.warnings()[..], [text] if text.contains(expected)),
        "{path} {body}: {:?}",
        response.warnings()
    );
    if path == NEW {
        fixture.ok(Delete, NEW, "");
    }
}

#[test]
fn an_empty_or_null_body_removes_a_policy_with_a_warning() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, TP, "");
    for path in [format!("{NS}/retention"), format!("{TP}/retention")] {
        for body in ["", " \r\n", "null"] {
            fixture.ok(Post, &path, "{}");
            assert!(!fixture.get(&path).is_null(), "{path}");
            assert_warned(&mut fixture, (Post, path.clone(), body.to_owned()), "removes the policy");
            assert_eq!(fixture.ok(Get, &path, "").body, "", "{path}");
        }
    }
    assert!(fixture.ok(Post, &format!("{NS}/deduplicationSnapshotInterval"), "").warnings().is_empty());
}

#[test]
fn misspelt_fields_and_numbers_below_minus_one_are_accepted_with_a_warning() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, TP, "");
    for (path, body, text) in [
        ("retention", r#"{"days":5}"#, "'days' is ignored; known are retentionTimeInMinutes"),
        ("delayedDelivery", r#"{"tickTime":5,"actve":false}"#, "did you mean active?"),
        ("delayedDelivery", r#"{"tickTime":-2}"#, "tickTime of delayedDelivery is -2"),
        ("inactiveTopicPolicies", r#"{"deleteWhileInactive":true,"maxInactiveDurationSeconds":-5}"#, "like -1"),
        ("dispatchRate", r#"{"dispatchThrottlingRateInMsg":-7}"#, "like -1"),
    ] {
        setters(path, body).into_iter().for_each(|request| assert_warned(&mut fixture, request, text));
    }
    assert_eq!(fixture.get(&format!("{NS}/dispatchRate"))["dispatchThrottlingRateInMsg"], -7);
    let tenant = r#"{"allowedClusters":["east"],"publishRate":{"publishThrottlingRateInMsg":-2}}"#;
    for (method, path, body, text) in [
        (Post, "/admin/v2/tenants/acme".to_owned(), tenant, "like -1"),
        (Post, format!("{TP}/s/dispatchRate"), r#"{"dispatchThrottlingRateInByte":-2}"#, "like -1"),
        (Post, format!("{NS}/backlogQuota"), r#"{"limitTime":9}"#, "message_age"),
        (Put, format!("{TP}2"), r#"{"PULSAR.SHADOW_SOURCE":"t"}"#, "no shadow topics"),
        (Put, format!("{TP}/properties"), r#"{"PULSAR.SHADOW_SOURCE":"u"}"#, "no shadow topics"),
        (Get, format!("{NS}/topics?mode=some"), "", "mode is ignored"),
        (Get, "/admin/v2/persistent/acme/orders?bundle=some".to_owned(), "", "bundle is ignored"),
    ] {
        assert_warned(&mut fixture, (method, path, body.to_owned()), text);
    }
    // The ignored field is the cause of this error.
    let refused =
        fixture.exec(Post, &format!("{NS}/retention"), r#"{"retentionTimeInMinutes":5,"retentionSizeInGB":1}"#);
    assert!(refused.status == 400 && refused.warnings()[0].contains("did you mean retentionSizeInMB?"), "{refused:?}");
}

#[test]
fn an_admin_role_with_surrounding_whitespace_is_stored_with_a_warning() {
    let mut fixture = Fixture::seeded();
    let mut tenant = fixture.ok(Get, "/admin/v2/tenants/acme", "").json();
    tenant["adminRoles"] = json!([" ops"]);
    assert!(fixture.ok(Post, "/admin/v2/tenants/acme", &tenant.to_string()).warnings()[0].contains("' ops'"));
    assert_eq!(fixture.ok(Get, "/admin/v2/tenants/acme", "").json()["adminRoles"], json!([" ops"]));
}

#[test]
fn a_malformed_number_in_offload_policies_is_dropped_with_a_warning() {
    let mut fixture = Fixture::seeded();
    let path = format!("{NS}/offloadPolicies");
    let body = r#"{"managedLedgerOffloadThresholdInBytes":"lots","managedLedgerOffloadMaxThreads":2}"#;
    assert!(fixture.ok(Post, &path, body).warnings().iter().any(|text| text.contains("ThresholdInBytes")));
    assert_eq!(fixture.ok(Get, &path, "").json(), json!({ "managedLedgerOffloadMaxThreads": 2 }));
}

#[test]
fn creating_a_topic_beside_leftover_partitions_of_its_name_warns() {
    let mut fixture = Fixture::seeded();
    let path = "/admin/v2/persistent/acme/orders/left";
    assert!(fixture.ok(Put, &format!("{path}-partition-0"), "").warnings().is_empty());
    assert!(fixture.ok(Put, path, "").warnings()[0].contains("left-partition-0 is a separate topic"));
}

#[test]
fn warnings_are_few_and_hold_only_printable_text() {
    let mut fixture = Fixture::seeded();
    let path = format!("{NS}/publishRate");
    let response = fixture.ok(Post, &path, r#"{"a\"\r\nX: \\é":1}"#);
    let start = r#"299 - "unknown field 'a\"\\r\\nX: \\\\u{e9}' is ignored; known are "#;
    assert!(response.warnings()[0].starts_with(start), "{:?}", response.warnings());
    let many: Value = (0..1000).map(|number| (format!("field{number}"), json!(1))).collect();
    assert_eq!(fixture.ok(Post, &path, &many.to_string()).warnings().len(), 16);
    assert!(
        matches!(&fixture.logged[..], [line] if line.contains(&path) && !line.contains('\n')),
        "{:?}",
        fixture.logged
    );
}

#[test]
fn a_namespace_is_created_with_a_warning_for_each_part_that_is_ignored() {
    let mut fixture = Fixture::seeded();
    for (body, text) in [
        (r#"{"bundles":null,"retention":{}}"#, "did you mean retention_policies?"),
        (r#"{"bundles":null,"messageTtlInSeconds":5}"#, "did you mean message_ttl_in_seconds?"),
        (r#"{"max_producers_per_topic":-1}"#, "max_producers_per_topic is ignored"),
        (r#"{"deleted":true}"#, "no effect"),
        (r#"{"topicDispatchRate":{"mars":{}}}"#, "no such cluster"),
        (r#"{"backlog_quota_map":{"message_age":{"limitTime":-9}}}"#, "like -1"),
        (r#"{"backlog_quota_map":{"destination_storage":{"limitTime":9}}}"#, "message_age"),
        (r#"{"auth_policies":{"destination_auth":{"globex/events/t":{"a":["consume"]}}}}"#, "no effect in acme/new"),
    ] {
        assert_warned(&mut fixture, (Put, NEW.to_owned(), body.to_owned()), text);
    }
    for (body, status, text) in [
        (r#"{"bundles":{"numBundles":1025}}"#, 400, "give 1 to 1024"),
        (r#"{"bundles":"#, 400, "not valid JSON"),
        (r#"{"allowed_clusters":["mars"]}"#, 403, "Invalid cluster id"),
    ] {
        assert_rejected(&mut fixture, (Put, NEW.to_owned(), body.to_owned()), status, text);
    }
    assert_rejected(
        &mut fixture,
        (Post, format!("{NS}/messageTTL"), "-1".to_owned()),
        412,
        "Invalid value for message TTL",
    );
    assert_rejected(
        &mut fixture,
        (Post, format!("{NS}/maxProducersPerTopic"), "-1".to_owned()),
        412,
        "must be 0 or more",
    );
}

#[test]
fn the_go_client_creates_a_namespace_with_many_bundles() {
    let mut fixture = Fixture::seeded();
    let body = json!({
        "bundles": {"boundaries": null, "numBundles": 1024}, "persistence": null, "deleted": false, "offload_threshold": 0,
        "antiAffinityGroup": "", "replication_clusters": null, "backlog_quota_map": null, "topicDispatchRate": null,
        "schema_auto_update_compatibility_strategy": "", "subscription_auth_mode": "",
        "auth_policies": {"namespace_auth": null, "destination_auth": null, "subscription_auth_roles": null}
    });
    fixture.ok(Put, NEW, &body.to_string());
    let mut made = fixture.get(NEW);
    let mut plain = fixture.get("/admin/v2/namespaces/globex/events");
    assert_eq!(made["bundles"].take()["numBundles"], 1024);
    plain["bundles"].take();
    plain["offload_threshold"] = json!(0);
    assert_eq!(made, plain);
}

#[test]
fn letter_case_and_byte_order_marks_change_nothing() {
    let mut fixture = Fixture::seeded();
    let body = r#"{"subscription_types_enabled":["Key_Shared"], "subscription_auth_mode":"Prefix",
        "properties":{"KEY":"V"}, "auth_policies":{"namespace_auth":{"ROLE":["produce"]}},
        "backlog_quota_map":{"message_age":{"limitTime":5,"policy":"producer_exception"}},
        "autoTopicCreationOverride":{"allowAutoTopicCreation":"true","topicType":"non-partitioned"},
        "schema_auto_update_compatibility_strategy":"Full", "geoDurability":{"mode":"async"}}"#;
    fixture.ok(Put, NEW, body);
    let wanted = fixture.get(NEW);
    let marked = format!("\u{feff}{body}\r\n");
    assert_eq!(wanted["properties"], json!({"KEY": "V"}));
    let wide: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for body in [body.to_uppercase().into(), marked.into(), wide.into(), wanted.to_string().into()] {
        fixture.ok(Delete, NEW, "");
        fixture.send(HttpRequest { body, ..fixture.request(Put, NEW, "") });
        assert_eq!(fixture.get(NEW), wanted);
    }
    let id = fixture.send(HttpRequest { body: b"{\"a\":\"\xe4\"}"[..].into(), ..fixture.request(Put, NEW, "") });
    assert!(fixture.response_to(id).unwrap().reason().contains("UTF-8"));
}

#[test]
fn a_harmless_unknown_field_is_refused_only_where_the_settings_say_so() {
    let mut strict =
        Fixture::with_defaults(BrokerDefaults { fail_on_unknown_properties: true, ..BrokerDefaults::standalone() });
    let mut lenient = Fixture::seeded();
    for fixture in [&mut strict, &mut lenient] {
        fixture.ok(Put, TP, "");
    }
    for request in setters("publishRate", r#"{"publishThrottlingRateInMsg":5,"note":"x"}"#) {
        lenient.ok(request.0, &request.1, &request.2);
        assert_rejected(&mut strict, request, 400, "Unknown property note");
    }
}
