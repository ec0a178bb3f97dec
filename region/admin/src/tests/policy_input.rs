//! Bad and unusual input, through each door that a policy has.

use super::bed::Bed;
use crate::Method::{Delete, Get, Post, Put};
use crate::policy::{Place, Setter};
use crate::{HttpRequest, namespace_policies, topic_policies};
use serde_json::{Value, json};
use tenancy::BrokerDefaults;

const NS: &str = "/admin/v2/namespaces/acme/orders";
const TP: &str = "/admin/v2/persistent/acme/orders/t";
const NEW: &str = "/admin/v2/namespaces/acme/new";

/// Path, a value that asks for something, and one that means "off".
const WITHOUT_EFFECT: [(&str, &str, &str); 8] = [
    ("offloadThreshold", "5", "-1"),
    ("offloadThresholdInSeconds", "5", "-1"),
    ("offloadDeletionLagMs", "5", "-1"),
    ("offloadPolicies", r#"{"managedLedgerOffloadDriver":"s3"}"#, r#"{"managedLedgerOffloadMaxThreads":2}"#),
    ("scalableTopicAutoScalePolicy", r#"{"maxSegments":8}"#, r#"{"enabled":false}"#),
    ("migration", "true", "false"),
    ("dispatcherPauseOnAckStatePersistent", "true", "false"),
    ("allowedTopicPropertyKeysForMetrics", r#"["team"]"#, "[]"),
];

pub(super) fn has_effect(path: &str) -> bool {
    WITHOUT_EFFECT.iter().all(|(own, ..)| *own != path)
}

/// The requests that set a policy: on a namespace, on a new one, and on a topic where topics have it.
fn doors(path: &str, body: &str) -> Vec<(crate::Method, String, String)> {
    let method = |setter| if setter == Setter::Post { Post } else { Put };
    let row = namespace_policies::TABLE.iter().find(|row| row.path == path).unwrap();
    let value: Value = body.parse().unwrap();
    let value = if row.place == Place::Field { value } else { json!({"east": value}) };
    let mut doors = vec![
        (method(row.setter), format!("{NS}/{path}"), body.to_owned()),
        (Put, NEW.to_owned(), json!({row.key.to_uppercase(): value}).to_string()),
    ];
    let own = topic_policies::TABLE.iter().find(|own| own.namespace == path);
    doors.extend(own.map(|own| (method(own.policy.setter), format!("{TP}/{}", own.policy.path), body.to_owned())));
    doors
}

fn assert_refused(bed: &mut Bed, (method, path, body): (crate::Method, String, String), status: u16, words: &str) {
    let before = bed.meta.clone();
    let (got, reason) = bed.refused(method, &path, &body);
    assert!(got == status && reason.contains(words), "{path} {body}: {got} {reason}");
    assert_eq!(bed.meta, before);
}

#[test]
fn each_door_refuses_a_bad_value_in_the_same_words() {
    let mut bed = Bed::furnished();
    bed.ok(Put, TP, "");
    for (path, body, status, words) in [
        ("messageTTL", "-1", 412, "Invalid value for message TTL"),
        ("messageTTL", "99999999999", 400, "99999999999"),
        ("messageTTL", r#""soon""#, 400, "a whole number"),
        ("maxProducersPerTopic", "-1", 412, "must be 0 or more"),
        ("retention", "[1,2]", 400, "an object"),
        ("retention", r#"{"retentionTimeInMinutes":"x"}"#, 400, "retentionTimeInMinutes: expected a number"),
        ("retention", r#"{"retentionTimeInMinutes":-5}"#, 400, "time limit must be >= -1"),
        ("retention", r#"{"retentionTimeInMinutes":5,"retentionSizeInGB":1}"#, 400, "did you mean retentionSizeInMB?"),
        ("retention", r#"{"days":5}"#, 400, "known are retentionTimeInMinutes"),
        ("retention", r#"{"retentionSizeInMB":0,"retentionsizeinmb":1}"#, 400, "duplicate field"),
        ("dispatchRate", r#"{"dispatchThrottlingRateInMsg":-7}"#, 412, "must be -1 or more"),
        ("delayedDelivery", r#"{"tickTime":5,"actve":false}"#, 400, "did you mean active?"),
        ("delayedDelivery", r#"{"tickTime":-1}"#, 412, "tickTime must be 0 or more"),
        ("inactiveTopicPolicies", r#"{"deleteWhileInactive":true,"maxInactiveDurationSeconds":-1}"#, 412, "0 or more"),
        ("persistence", r#"{"bookkeeperEnsemble":1000}"#, 400, "Bookkeeper-Ensemble must be <= 32"),
        ("persistence", r#"{"managedLedgerMaxMarkDeleteRate":1}"#, 412, "has no effect here"),
        ("persistence", r#"{"managedLedgerStorageClassName":"s3"}"#, 412, "has no effect here"),
        ("schemaCompatibilityStrategy", r#""SOME""#, 400, "FULL_TRANSITIVE"),
        ("schemaAutoUpdateCompatibilityStrategy", r#""Some""#, 400, "FullTransitive"),
        ("entryFilters", r#"{"entryFilterNames":"mine"}"#, 400, "Entry filter 'mine' not found"),
    ] {
        doors(path, body).into_iter().for_each(|door| assert_refused(&mut bed, door, status, words));
    }
}

#[test]
fn what_has_no_effect_is_refused_unless_it_is_off() {
    let mut bed = Bed::furnished();
    bed.ok(Put, TP, "");
    let before = bed.get(NS);
    for (path, on, off) in WITHOUT_EFFECT {
        doors(path, on).into_iter().for_each(|door| assert_refused(&mut bed, door, 412, "has no effect here"));
        for (method, path, body) in doors(path, off) {
            bed.ok(method, &path, &body);
            assert_eq!((bed.get(NS), bed.get(&format!("{TP}/policies"))), (before.clone(), json!({})));
            bed.ok(Get, &path, "");
            bed.ok(Delete, &path, "");
        }
    }
    let path = format!("{NS}/isAllowAutoUpdateSchema?allowAutoUpdateSchemaWithReplicator");
    assert_eq!(bed.refused(Post, &format!("{path}=false"), "false").0, 412);
    bed.ok(Post, &format!("{path}=true"), "false");
}

#[test]
fn a_namespace_is_not_created_with_less_than_was_asked_for() {
    let mut bed = Bed::furnished();
    for (body, status, words) in [
        (r#"{"bundles":null,"retention":{}}"#, 400, "did you mean retention_policies?"),
        (r#"{"bundles":null,"messageTtlInSeconds":5}"#, 400, "did you mean message_ttl_in_seconds?"),
        (r#"{"bundles":{"numBundles":1025}}"#, 400, "give 1 to 1024"),
        (r#"{"bundles":"#, 400, "no JSON"),
        (r#"{"deleted":true}"#, 412, "no effect"),
        (r#"{"latency_stats_sample_rate":{"a":1}}"#, 412, "no effect"),
        (r#"{"allowed_clusters":["mars"]}"#, 403, "Invalid cluster id"),
        (r#"{"topicDispatchRate":{"mars":{}}}"#, 403, "Invalid cluster id"),
        (r#"{"backlog_quota_map":{"message_age":{"limitTime":-9}}}"#, 412, "-1 or more"),
        (r#"{"backlog_quota_map":{"destination_storage":{"limitTime":9}}}"#, 412, "message_age"),
        (r#"{"auth_policies":{"destination_auth":{"globex/events/t":{"a":["consume"]}}}}"#, 412, "no topic of"),
    ] {
        assert_refused(&mut bed, (Put, NEW.to_owned(), body.to_owned()), status, words);
    }
}

#[test]
fn the_go_client_creates_a_namespace_with_many_bundles() {
    let mut bed = Bed::furnished();
    let body = json!({
        "bundles": {"boundaries": null, "numBundles": 1024}, "persistence": null, "deleted": false, "offload_threshold": 0,
        "antiAffinityGroup": "", "replication_clusters": null, "backlog_quota_map": null, "topicDispatchRate": null,
        "schema_auto_update_compatibility_strategy": "", "subscription_auth_mode": "",
        "auth_policies": {"namespace_auth": null, "destination_auth": null, "subscription_auth_roles": null}
    });
    bed.ok(Put, NEW, &body.to_string());
    let (mut made, mut plain) = (bed.get(NEW), bed.get("/admin/v2/namespaces/globex/events"));
    assert_eq!(made["bundles"].take()["numBundles"], 1024);
    plain["bundles"].take();
    assert_eq!(made, plain);
}

#[test]
fn letter_case_and_byte_order_marks_change_nothing() {
    let mut bed = Bed::furnished();
    let body = r#"{"subscription_types_enabled":["Key_Shared"], "subscription_auth_mode":"Prefix",
        "properties":{"KEY":"V"}, "auth_policies":{"namespace_auth":{"ROLE":["produce"]}},
        "backlog_quota_map":{"message_age":{"limitTime":5,"policy":"producer_exception"}},
        "autoTopicCreationOverride":{"allowAutoTopicCreation":"true","topicType":"non-partitioned"},
        "schema_auto_update_compatibility_strategy":"Full", "geoDurability":{"mode":"async"}}"#;
    bed.ok(Put, NEW, body);
    let (wanted, marked) = (bed.get(NEW), format!("\u{feff}{body}\r\n"));
    assert_eq!(wanted["properties"], json!({"KEY": "V"}));
    let wide: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for body in [body.to_uppercase().into(), marked.into(), wide.into(), wanted.to_string().into()] {
        bed.ok(Delete, NEW, "");
        bed.send(HttpRequest { body, ..bed.request(Put, NEW, "") });
        assert_eq!(bed.get(NEW), wanted);
    }
    let id = bed.send(HttpRequest { body: b"{\"a\":\"\xe4\"}"[..].into(), ..bed.request(Put, NEW, "") });
    assert!(bed.answer_to(id).unwrap().reason().contains("UTF-8"));
}

#[test]
fn a_harmless_unknown_field_is_refused_only_where_the_settings_say_so() {
    let mut strict =
        Bed::with_defaults(BrokerDefaults { fail_on_unknown_properties: true, ..BrokerDefaults::standalone() });
    let mut lenient = Bed::furnished();
    for bed in [&mut strict, &mut lenient] {
        bed.ok(Put, TP, "");
    }
    for door in doors("publishRate", r#"{"publishThrottlingRateInMsg":5,"note":"x"}"#) {
        lenient.ok(door.0, &door.1, &door.2);
        assert_refused(&mut strict, door, 400, "Unknown property note");
    }
}
