//! Topics, their subscriptions, policies, properties and schemas.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Post, Put};
use crate::policies::policy::{Setter, Shape};
use crate::policies::topic_policies::TABLE;
use serde_json::{Value, json};

pub(super) const TP: &str = "/admin/v2/persistent/acme/orders/t";

pub(super) fn with_topic() -> Fixture {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, TP, "");
    fixture
}

#[test]
fn a_topic_is_created_listed_inspected_and_deleted() {
    let mut fixture = with_topic();
    let full = "persistent://acme/orders/t";
    assert_eq!(fixture.get("/admin/v2/namespaces/acme/orders/topics"), json!([full]));
    assert_eq!(fixture.get("/admin/v2/persistent/acme/orders"), json!([full]));
    assert_eq!(fixture.get("/admin/v2/non-persistent/acme/orders"), json!([]));
    assert_eq!(fixture.rejected(Put, TP, "").0, 409);
    assert_eq!(fixture.get(&format!("{TP}/stats"))["publishers"], json!([]));
    assert!(fixture.get(&format!("{TP}/internalStats"))["ledgers"].is_array());
    assert_eq!(fixture.get(&format!("{TP}/partitions")), json!({"partitions": 0, "deleted": false}));
    let last = fixture.get(&format!("{TP}/lastMessageId"));
    assert_eq!((&last["ledgerId"], &last["entryId"]), (&json!(-1), &json!(-1)));
    assert_eq!(fixture.get(&format!("{TP}/messageid/0")), last);
    fixture.ok(Put, &format!("{TP}/unload"), "");
    fixture.ok(Delete, TP, "");
    assert_eq!(fixture.rejected(Get, &format!("{TP}/stats"), "").0, 404);
    assert_eq!(fixture.rejected(Delete, TP, "").0, 404);
    assert_eq!(fixture.rejected(Get, "/admin/v2/namespaces/acme/none/topics", "").0, 404);
}

#[test]
fn a_partitioned_topic_grows_and_is_deleted() {
    let mut fixture = Fixture::seeded();
    let path = format!("{TP}/partitions");
    fixture.ok(Put, &path, "2");
    assert_eq!(fixture.get(&path), json!({"partitions": 2, "deleted": false}));
    assert_eq!(fixture.get("/admin/v2/persistent/acme/orders/partitioned"), json!(["persistent://acme/orders/t"]));
    assert_eq!(fixture.get("/admin/v2/persistent/acme/orders").as_array().unwrap().len(), 2);
    assert_eq!(fixture.rejected(Put, &path, "2").0, 409);
    assert_eq!(fixture.rejected(Put, TP, "").0, 409);
    fixture.ok(Post, &path, "2");
    assert_eq!(fixture.rejected(Post, &path, "1").0, 422);
    fixture.ok(Post, &path, "4");
    fixture.ok(Post, &format!("{TP}/createMissedPartitions"), "");
    fixture.ok(Put, &format!("{TP}/subscription/s"), "");
    let stats = fixture.get(&format!("{TP}/partitioned-stats"));
    assert_eq!(stats["metadata"]["partitions"], json!(4));
    assert_eq!(stats["partitions"].as_object().unwrap().len(), 4);
    assert_eq!(fixture.get(&format!("{TP}/partitioned-stats?perPartition=false"))["partitions"], json!({}));
    assert_eq!(fixture.get(&format!("{TP}/subscriptions")), json!(["s"]));
    assert_eq!(fixture.rejected(Get, &format!("{TP}/stats"), "").0, 404);
    assert_eq!(fixture.rejected(Get, &format!("{TP}/lastMessageId"), "").0, 404);
    assert_eq!(fixture.rejected(Delete, TP, "").0, 409);
    fixture.ok(Delete, &path, "{}");
    assert_eq!(fixture.rejected(Get, &path, "").0, 404);
    assert!(fixture.meta.iter_prefix("/topics/").next().is_none());
}

#[test]
fn bad_counts_and_names_of_partitioned_topics_are_refused() {
    let mut fixture = with_topic();
    assert_eq!(fixture.rejected(Put, &format!("{TP}/partitions"), "2").0, 409);
    for (topic, body, status) in [("p", "0", 406), ("p", "10001", 406), ("p", "{}", 412), ("p-partition-1", "2", 412)] {
        let path = format!("/admin/v2/persistent/acme/orders/{topic}/partitions");
        assert_eq!(fixture.rejected(Put, &path, body).0, status, "{topic} {body}");
    }
    assert_eq!(fixture.rejected(Put, "/admin/v2/persistent/acme/none/p/partitions", "2").0, 404);
}

#[test]
fn the_check_for_automatic_creation_follows_the_namespace() {
    let mut fixture = Fixture::seeded();
    let path = format!("{TP}/partitions?checkAllowAutoCreation=true");
    assert_eq!(fixture.rejected(Get, &format!("{TP}/partitions"), "").0, 404);
    assert_eq!(fixture.get(&path)["partitions"], json!(0));
    let creation = "/admin/v2/namespaces/acme/orders/autoTopicCreation";
    fixture.ok(Post, creation, r#"{"allowAutoTopicCreation":true,"topicType":"partitioned","defaultNumPartitions":3}"#);
    assert_eq!(fixture.get(&path)["partitions"], json!(3));
    assert_eq!(fixture.get(&format!("{TP}/partitions"))["partitions"], json!(3));
    fixture.ok(Post, creation, r#"{"allowAutoTopicCreation":false}"#);
    assert_eq!(
        fixture.rejected(Get, "/admin/v2/persistent/acme/orders/u/partitions?checkAllowAutoCreation=true", "").0,
        404
    );
}

#[test]
fn limits_on_topics_hold() {
    let mut fixture = with_topic();
    fixture.ok(Post, "/admin/v2/namespaces/acme/orders/maxTopicsPerNamespace", "1");
    let (status, reason) = fixture.rejected(Put, "/admin/v2/persistent/acme/orders/u", "");
    assert_eq!(status, 412);
    assert!(reason.starts_with("Exceed maximum number of topics in namespace"), "{reason}");
    assert_eq!(fixture.rejected(Put, "/admin/v2/persistent/acme/orders/p/partitions", "1").0, 412);
}

#[test]
fn subscriptions_are_created_moved_and_deleted() {
    let mut fixture = with_topic();
    let path = format!("{TP}/subscription/my%2520sub");
    fixture.ok(Put, &path, r#"{"ledgerId":-1,"entryId":-1,"partitionIndex":-1}"#);
    assert_eq!(fixture.get(&format!("{TP}/subscriptions")), json!(["my sub"]));
    assert_eq!(fixture.rejected(Put, &path, "").0, 409);
    assert_eq!(fixture.rejected(Put, &format!("{TP}/subscription/x"), r#"{"ledgerId":"a"}"#).0, 400);
    fixture.ok(Post, &format!("{path}/skip_all"), "");
    fixture.ok(Post, &format!("{path}/skip/1"), "");
    fixture.ok(
        Post,
        &format!("{path}/resetcursor"),
        r#"{"ledgerId":9223372036854775807,"entryId":9223372036854775807}"#,
    );
    fixture.ok(Post, &format!("{path}/resetcursor/1600000000000"), "");
    fixture.ok(Post, &format!("{path}/expireMessages/1"), "");
    fixture.ok(Post, &format!("{TP}/all_subscription/expireMessages/1"), "");
    assert_eq!(fixture.rejected(Get, &format!("{path}/position/1"), "").0, 404);
    assert_eq!(fixture.rejected(Get, &format!("{path}/position/0"), "").0, 412);
    assert_eq!(fixture.rejected(Post, &format!("{TP}/subscription/none/skip_all"), "").0, 404);
    fixture.ok(Delete, &path, "");
    assert_eq!(fixture.rejected(Delete, &path, "").0, 404);
}

#[test]
fn new_partitions_have_the_subscriptions_of_the_first_one() {
    let mut fixture = Fixture::seeded();
    let path = format!("{TP}/partitions");
    fixture.ok(Put, &path, "2");
    for name in ["plain", "replicated"] {
        fixture.ok(
            Put,
            &format!("{TP}/subscription/{name}"),
            r#"{"ledgerId":-1,"entryId":-1,"properties":{"team":"blue"}}"#,
        );
    }
    fixture.ok(Post, &format!("{TP}/subscription/replicated/replicatedSubscriptionStatus"), "true");
    fixture.ok(Post, &path, "4");
    for index in 0..4 {
        let subscriptions = fixture.get(&format!("{TP}-partition-{index}/stats"))["subscriptions"].clone();
        assert_eq!(subscriptions.as_object().unwrap().len(), 2, "{index}");
        assert_eq!(subscriptions["plain"]["subscriptionProperties"], json!({"team": "blue"}), "{index}");
        assert_eq!(subscriptions["replicated"]["isReplicated"], json!(true), "{index}");
    }
}

#[test]
fn new_partitions_are_compacted_if_the_first_one_is() {
    let mut fixture = Fixture::seeded();
    let path = format!("{TP}/partitions");
    fixture.ok(Put, &path, "1");
    fixture.ok(Put, &format!("{TP}/subscription/s"), "");
    fixture.ok(Post, &path, "2");
    assert_eq!(fixture.get(&format!("{TP}-partition-1/compaction"))["status"], "NOT_RUN");
    fixture.ok(Put, &format!("{TP}/compaction"), "");
    fixture.ok(Post, &path, "3");
    assert_ne!(fixture.get(&format!("{TP}-partition-2/compaction"))["status"], "NOT_RUN");
}

#[test]
fn a_subscription_is_replicated_when_an_operator_says_so() {
    let mut fixture = with_topic();
    fixture.ok(Put, &format!("{TP}/subscription/s"), "");
    let path = format!("{TP}/subscription/s/replicatedSubscriptionStatus");
    let topic = "persistent://acme/orders/t";
    assert_eq!(fixture.get(&path), json!({ topic: false }));
    fixture.ok(Post, &path, "true");
    assert_eq!(fixture.get(&path), json!({ topic: true }));
    assert_eq!(fixture.get(&format!("{TP}/stats"))["subscriptions"]["s"]["isReplicated"], json!(true));
    fixture.ok(Post, &path, "false");
    assert_eq!(fixture.get(&path), json!({ topic: false }));
    assert_eq!(fixture.rejected(Post, &path, "7").0, 400);
    let missing = format!("{TP}/subscription/none/replicatedSubscriptionStatus");
    assert_eq!((fixture.rejected(Get, &missing, "").0, fixture.rejected(Post, &missing, "true").0), (404, 404));
}

#[test]
fn stats_of_an_idle_subscription_are_whole_numbers_and_can_leave_consumers_out() {
    let mut fixture = with_topic();
    fixture.ok(Put, &format!("{TP}/subscription/s"), "");
    let stats = fixture.get(&format!("{TP}/stats?excludeConsumers=true&excludePublishers=true"));
    let sub = &stats["subscriptions"]["s"];
    assert_eq!((&sub["msgBacklog"], &sub["isDurable"], &sub["consumers"]), (&json!(0), &json!(true), &json!([])));
    assert!(sub["lastConsumedTimestamp"].is_u64());
}

#[test]
fn terminate_returns_the_last_id() {
    let mut fixture = with_topic();
    assert_eq!(fixture.ok(Post, &format!("{TP}/terminate"), "").status, 200);
}

/// Includes partitions not created yet, and is idempotent, as in Apache Pulsar 4.2.
#[test]
fn all_partitions_are_terminated_by_one_request() {
    let mut fixture = with_topic();
    let parts = "/admin/v2/persistent/acme/orders/parts";
    fixture.ok(Put, &format!("{parts}/partitions"), "3");
    for _ in 0..2 {
        let response: Value = fixture.ok(Post, &format!("{parts}/terminate/partitions"), "").json();
        for index in ["0", "1", "2"] {
            assert_eq!(response[index]["entryId"], -1, "{response}");
        }
    }
    let stats: Value = fixture.ok(Get, &format!("{parts}/partitioned-internalStats"), "").json();
    assert_eq!(stats["partitions"].as_object().unwrap().len(), 3);
    for other in [TP.to_owned(), format!("{parts}-partition-0")] {
        assert_eq!(fixture.rejected(Post, &format!("{other}/terminate/partitions"), "").0, 405, "{other}");
    }
}

#[test]
fn a_peek_creates_a_missing_subscription_where_a_consumer_could() {
    let mut fixture = with_topic();
    let peek = |fixture: &mut Fixture, role: &str, name: &str| {
        fixture.set_role(Some(role));
        let response = fixture.exec(Get, &format!("{TP}/subscription/{name}/position/1"), "");
        fixture.set_role(Some("super"));
        (response.status, response.warnings().len())
    };
    // The topic is empty, so there is no message to show.
    assert_eq!([peek(&mut fixture, "consumer", "new"), peek(&mut fixture, "consumer", "new")], [(404, 1), (404, 0)]);
    assert_eq!(peek(&mut fixture, "producer", "denied"), (403, 0));
    fixture.ok(Post, &format!("{TP}/maxSubscriptionsPerTopic"), "1");
    assert_eq!([peek(&mut fixture, "consumer", "excess"), peek(&mut fixture, "consumer", "new")], [(412, 0), (404, 0)]);
    fixture.ok(Delete, &format!("{TP}/maxSubscriptionsPerTopic"), "");
    assert_eq!(fixture.rejected(Get, &format!("{TP}2/subscription/s/position/1"), "").0, 404);
    assert_eq!(fixture.rejected(Get, &format!("{TP}2/stats"), "").0, 404);
    fixture.ok(Post, &format!("{TP}/autoSubscriptionCreation"), r#"{"allowAutoSubscriptionCreation":false}"#);
    assert_eq!(peek(&mut fixture, "consumer", "disabled"), (404, 0));
    assert_eq!(fixture.get(&format!("{TP}/subscriptions")), json!(["new"]));
}

#[test]
fn every_topic_policy_is_unset_set_read_and_removed() {
    let mut fixture = with_topic();
    fixture.ok(Put, "/admin/v2/resourcegroups/text", "{}");
    for own in TABLE {
        let path = format!("{TP}/{}", own.policy.path);
        let unset = fixture.ok(Get, &path, "");
        let is_false = matches!(own.policy.path, "schemaValidationEnforced" | "dispatcherPauseOnAckStatePersistent");
        assert_eq!(unset.body, if is_false { "false" } else { "" }, "{path}");
        let value: Value = match (own.policy.path, own.policy.shape) {
            ("persistence", _) => {
                json!({"bookkeeperEnsemble": 1, "bookkeeperWriteQuorum": 1, "bookkeeperAckQuorum": 1})
            }
            ("schemaCompatibilityStrategy", _) => json!("BACKWARD"),
            ("replication", _) => json!(["east"]),
            ("entryFilters", _) => json!({"entryFilterNames": "jms"}),
            ("geoDurability", _) => json!({"mode": "bounded", "seconds": 1}),
            ("storageClass", _) => json!("disk"),
            (_, Shape::Number { .. }) => json!(5),
            (_, Shape::Flag) => json!(true),
            (_, Shape::Text | Shape::Name) => json!("text"),
            (_, Shape::List) => json!(["Shared"]),
            (_, Shape::Object) => json!({}),
        };
        let setter = if own.policy.setter == Setter::Post { Post } else { Put };
        fixture.ok(setter, &path, &value.to_string());
        let read =
            if own.policy.shape == Shape::Name { fixture.ok(Get, &path, "").body.into() } else { fixture.get(&path) };
        assert!(read == value || (read.is_object() && value.is_object()), "{path}: {read}");
        fixture.ok(Delete, &path, "");
        assert_eq!(fixture.ok(Get, &path, ""), unset, "{path}");
    }
    assert_eq!(fixture.rejected(Get, &format!("{TP}/nonsense"), "").0, 404);
    let missing = "/admin/v2/persistent/acme/orders/none/maxUnackedMessagesOnConsumer";
    assert_eq!(fixture.rejected(Get, missing, "").0, 404);
    assert_eq!(fixture.rejected(Post, missing, "1").0, 404);
}

#[test]
fn applied_falls_back_to_the_namespace_and_the_broker() {
    let mut fixture = with_topic();
    let applied = |policy: &str| format!("{TP}/{policy}?applied=true");
    assert_eq!(fixture.get(&applied("maxUnackedMessagesOnConsumer")), json!(50_000));
    assert_eq!(fixture.get(&applied("schemaCompatibilityStrategy")), json!("FULL"));
    fixture.ok(Post, "/admin/v2/namespaces/acme/orders/maxUnackedMessagesPerConsumer", "9");
    assert_eq!(fixture.get(&applied("maxUnackedMessagesOnConsumer")), json!(9));
    fixture.ok(Post, &format!("{TP}/messageTTL?messageTTL=30"), "");
    assert_eq!(fixture.get(&format!("{TP}/messageTTL")), json!(30));
    assert_eq!(fixture.get(&applied("replication")), json!(["east"]));
    fixture.ok(Post, "/admin/v2/namespaces/acme/orders/backlogQuota", r#"{"limitSize":10}"#);
    assert_eq!(fixture.get(&applied("backlogQuotaMap"))["destination_storage"]["limitSize"], json!(10));
    assert_eq!(fixture.get(&format!("{TP}/backlogQuotaMap")), json!({}));
    fixture.ok(Post, &format!("{TP}/backlogQuota"), r#"{"limitSize":11}"#);
    assert_eq!(fixture.get(&format!("{TP}/backlogQuotaMap"))["destination_storage"]["limitSize"], json!(11));
    fixture.ok(Delete, &format!("{TP}/backlogQuota"), "");
    fixture.ok(Post, &format!("{TP}/s/dispatchRate"), r#"{"dispatchThrottlingRateInMsg":3}"#);
    assert_eq!(fixture.get(&format!("{TP}/s/dispatchRate"))["dispatchThrottlingRateInMsg"], json!(3));
    fixture.ok(Delete, &format!("{TP}/s/dispatchRate"), "");
    assert_eq!(fixture.ok(Get, &format!("{TP}/s/dispatchRate"), "").body, "");
}

#[test]
fn properties_of_topics_are_kept() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, TP, r#"{"a":"1"}"#);
    fixture.ok(Put, &format!("{TP}/properties"), r#"{"b":"2"}"#);
    assert_eq!(fixture.get(&format!("{TP}/properties")), json!({"a": "1", "b": "2"}));
    fixture.ok(Delete, &format!("{TP}/properties?key=a"), "");
    assert_eq!(fixture.get(&format!("{TP}/properties")), json!({"b": "2"}));
    fixture.get(&format!("{TP}/stats"));
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/p/partitions", r#"{"partitions":2,"properties":{"x":"y"}}"#);
    assert_eq!(fixture.get("/admin/v2/persistent/acme/orders/p/properties"), json!({"x": "y"}));
}

#[test]
fn every_change_of_a_kafka_config_raises_its_version() {
    let mut fixture = Fixture::seeded();
    let topic = "/admin/v2/persistent/acme/orders/p";
    fixture.ok(Put, &format!("{topic}/partitions"), r#"{"partitions":1,"properties":{"meridian.kafka":"true"}}"#);
    let mut last = 0;
    for (method, query, body, is_raised) in [
        (Put, "", r#"{"kafka.segment.ms":"1"}"#, true),
        (Put, "", r#"{"kafka.segment.ms":"1","owner":"shop"}"#, false),
        (Put, "", r#"{"kafka.segment.ms":"2","meridian.kafka.version":"1"}"#, true),
        (Put, "?kafkaConfigs=", r#"{"meridian.kafka.version":"1"}"#, true),
        (Delete, "?key=kafka.segment.ms", "", true),
    ] {
        fixture.ok(method, &format!("{topic}/properties{query}"), body);
        let properties = fixture.get(&format!("{topic}/properties"));
        let version: u64 = properties["meridian.kafka.version"].as_str().unwrap().parse().unwrap();
        assert_eq!(version > std::mem::replace(&mut last, version), is_raised, "{query}{body}");
    }
}

#[test]
fn concurrent_changes_of_kafkas_two_retention_configs_both_apply() {
    change_both_retention_configs("/partitions", "1");
    change_both_retention_configs("", "");
}

fn change_both_retention_configs(creation_path: &str, creation_body: &str) {
    let mut fixture = Fixture::seeded();
    let topic = "/admin/v2/persistent/acme/orders/p";
    fixture.ok(Put, &format!("{topic}{creation_path}"), creation_body);
    let retention = |minutes, size| json!({ "retentionTimeInMinutes": minutes, "retentionSizeInMB": size });
    // Both clients have read a retention of five minutes without a size.
    for (name, policy) in [("retention.ms", retention(-1, -1)), ("retention.bytes", retention(5, 9))] {
        fixture.ok(Post, &format!("{topic}/retention?kafkaConfigs={name}"), &policy.to_string());
        let list = json!({ "kafka.configs.in.policies": name }).to_string();
        fixture.ok(Put, &format!("{topic}/properties?kafkaConfigs={name}"), &list);
    }
    assert_eq!(fixture.get(&format!("{topic}/retention")), retention(-1, 9));
    assert_eq!(
        fixture.get(&format!("{topic}/properties"))["kafka.configs.in.policies"],
        "retention.bytes,retention.ms"
    );
}

#[test]
fn deleting_one_retention_config_keeps_a_concurrent_change_of_the_other() {
    let mut fixture = Fixture::seeded();
    let topic = "/admin/v2/persistent/acme/orders/p";
    fixture.ok(Put, &format!("{topic}/partitions"), "1");
    let retention = |minutes, size| json!({ "retentionTimeInMinutes": minutes, "retentionSizeInMB": size });
    fixture.ok(Post, "/admin/v2/namespaces/acme/orders/retention", &retention(5, 20).to_string());
    fixture.ok(Post, &format!("{topic}/retention"), &retention(-1, 9).to_string());
    fixture.ok(Delete, &format!("{topic}/retention?kafkaConfigs=retention.bytes"), "");
    assert_eq!(fixture.get(&format!("{topic}/retention?applied=true")), retention(-1, 20));
    fixture.ok(Delete, &format!("{topic}/retention?kafkaConfigs=retention.ms"), "");
    fixture.ok(Post, "/admin/v2/namespaces/acme/orders/retention", &retention(3, 7).to_string());
    assert_eq!(fixture.get(&format!("{topic}/retention?applied=true")), retention(3, 7), "it inherits again");
}

#[test]
fn schemas_are_registered_read_and_deleted() {
    let mut fixture = with_topic();
    let base = "/admin/v2/schemas/acme/orders/t";
    let schema = format!("{base}/schema");
    assert_eq!(fixture.rejected(Get, &schema, "").0, 404);
    let first =
        r#"{"type":"AVRO","schema":"{\"type\":\"record\",\"name\":\"a\",\"fields\":[]}","properties":{"k":"v"}}"#;
    assert_eq!(fixture.ok(Post, &schema, first).json(), json!({"version": {"version": 0}}));
    assert_eq!(fixture.ok(Post, &schema, first).json(), json!({"version": {"version": 0}}));
    let second = r#"{"type":"AVRO","schema":"{\"type\":\"record\",\"name\":\"a\",\"fields\":[{\"name\":\"b\",\"type\":\"int\",\"default\":0}]}"}"#;
    assert_eq!(fixture.ok(Post, &schema, second).json(), json!({"version": {"version": 1}}));
    assert_eq!(fixture.rejected(Post, &schema, r#"{"type":"JSON","schema":"\"int\""}"#).0, 409);
    assert_eq!(fixture.rejected(Post, &schema, r#"{"type":"AVRO","schema":"{}"}"#).0, 422, "no schema at all");
    assert_eq!(fixture.rejected(Post, &schema, r#"{"type":"ODD","schema":"{}"}"#).0, 422);
    let read = fixture.get(&format!("{schema}/0"));
    assert_eq!((&read["type"], &read["version"], &read["properties"]), (&json!("AVRO"), &json!(0), &json!({"k": "v"})));
    assert_eq!(fixture.get(&format!("{base}/schemas"))["getSchemaResponses"].as_array().unwrap().len(), 2);
    assert_eq!(fixture.ok(Post, &format!("{base}/version"), second).json(), json!({"version": 1}));
    let fits = fixture.ok(Post, &format!("{base}/compatibility"), second).json();
    assert_eq!(fits, json!({"compatibility": true, "schemaCompatibilityStrategy": "FULL"}));
    let other = r#"{"type":"AVRO","schema":"{\"type\":\"record\",\"name\":\"a\",\"fields\":[{\"name\":\"c\",\"type\":\"int\"}]}"}"#;
    let fits = fixture.ok(Post, &format!("{base}/compatibility"), other).json();
    assert_eq!(fits["compatibility"], json!(false));
    assert!(fixture.rejected(Post, &schema, other).1.contains("c: it is missing"));
    assert_eq!(fixture.ok(Delete, &schema, "").json(), json!({"version": 2}));
    assert_eq!(fixture.rejected(Get, &schema, "").0, 404);
    assert_eq!(fixture.get(&format!("{schema}/0"))["version"], json!(0), "what was written with it is still read");
    assert_eq!(fixture.ok(Post, &schema, other).json(), json!({"version": {"version": 3}}));
    fixture.ok(Delete, &format!("{schema}?force=true"), "");
    assert_eq!(fixture.rejected(Get, &format!("{schema}/0"), "").0, 404);
    let pair = r#"{"type":"KEY_VALUE","schema":"{\"key\":{\"type\":\"string\"},\"value\":\"\"}"}"#;
    fixture.ok(Post, "/admin/v2/schemas/acme/orders/kv/schema", pair);
    let data = fixture.get("/admin/v2/schemas/acme/orders/kv/schema")["data"].as_str().unwrap().to_owned();
    assert_eq!(data, r#"{"key":{"type":"string"},"value":""}"#);
}

#[test]
fn the_properties_of_a_subscription_are_read_and_replaced_and_a_rule_among_them_is_checked() {
    let mut fixture = with_topic();
    let path = format!("{TP}/subscription/s");
    let (status, reason) = fixture.rejected(Put, &path, r#"{"properties":{"jms.selector":"a ="}}"#);
    assert_eq!((status, reason.contains("at character 4")), (400, true), "{reason}");
    fixture.ok(Put, &path, r#"{"properties":{"a":"b"}}"#);
    assert_eq!(fixture.get(&format!("{path}/properties")), json!({"a": "b"}));
    assert_eq!(fixture.ok(Put, &format!("{path}/properties"), r#"{"jms.selector":"a = 1"}"#).status, 204);
    assert_eq!(fixture.get(&format!("{path}/properties")), json!({"jms.selector": "a = 1"}));
    assert_eq!(fixture.rejected(Put, &format!("{path}/properties"), r#"{"jms.selector":"a ="}"#).0, 400);
    for method in [Get, Put] {
        assert_eq!(fixture.rejected(method, &format!("{TP}/subscription/none/properties"), "{}").0, 404);
    }
}

#[test]
fn compacting_a_partitioned_topic_covers_its_unused_partitions() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/p/partitions", "2");
    fixture.ok(Post, "/admin/v2/persistent/acme/orders/p/partitions", "3");
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/p/compaction", "");
    for index in 0..3 {
        let status = fixture.get(&format!("/admin/v2/persistent/acme/orders/p-partition-{index}/compaction"));
        assert_ne!(status["status"], "NOT_RUN", "{index}");
    }
}
