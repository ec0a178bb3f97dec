//! Tests of geo-replication monitoring: lag and log digests.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Post, Put};
use api::io::{BrokerInput, RegionEvent};
use base::{NamespaceName, RegionName};
use serde_json::json;

const STATUS: &str = "/admin/v2/meridian/geo/status";
const DIGEST: &str = "/admin/v2/meridian/geo/digest/persistent/acme/orders/t";

fn west() -> RegionName {
    RegionName::parse("west").unwrap()
}

/// `acme/orders` is replicated to `west`; `globex/events` is not.
fn fixture() -> Fixture {
    let mut bed = Fixture::seeded();
    let west = r#"{"serviceUrl":"http://west:8080","replicatorUrl":"quic://west:6660","regionNumber":2}"#;
    bed.ok(Put, "/admin/v2/clusters/west", west);
    bed.ok(Post, "/admin/v2/tenants/acme", r#"{"adminRoles":["boss"],"allowedClusters":["east","west"]}"#);
    bed.ok(Post, "/admin/v2/namespaces/acme/orders/replication", r#"["east","west"]"#);
    bed.ok(Put, "/admin/v2/persistent/acme/orders/t", "");
    bed
}

#[test]
fn a_region_that_is_not_connected_is_named_with_the_reason_and_what_to_do() {
    let mut bed = fixture();
    let refused = |reason: &str| RegionEvent::Unreachable { region: west(), reason: reason.to_owned() };
    bed.feed_broker(BrokerInput::Region(refused("its certificate is another one")));
    let status = bed.get(STATUS);
    let of_west = &status["regions"]["west"];
    assert_eq!((&status["region"], &of_west["isWell"], &of_west["topics"]), (&json!("east"), &json!(false), &json!(1)));
    let state = "not connected since this node started: its certificate is another one";
    assert_eq!(of_west["state"], json!(state));
    assert!(of_west["advice"].as_str().unwrap().contains("quic://west:6660"), "{of_west}");
    bed.feed_broker(BrokerInput::Region(RegionEvent::Up { region: west() }));
    let status = bed.get(STATUS);
    let of_west = &status["regions"]["west"];
    assert_eq!((&of_west["isWell"], &of_west["state"]), (&json!(true), &json!("connected, nothing waits")));
    assert_eq!(status["onlyHere"]["unreplicatedNamespaces"], json!(1));
}

#[test]
fn the_status_is_of_a_tenant_a_namespace_or_a_topic_when_the_path_names_one() {
    let mut bed = fixture();
    let mut topics = |path: &str| bed.get(&format!("{STATUS}/{path}"))["regions"]["west"]["topics"].clone();
    assert_eq!(["acme", "acme/orders", "persistent/acme/orders/t"].map(&mut topics), [json!(1), json!(1), json!(1)]);
    assert_eq!(["globex", "globex/events"].map(&mut topics), [json!(0), json!(0)]);
    let alone = bed.get(&format!("{STATUS}/globex"));
    assert_eq!(alone["regions"]["west"]["state"], json!("nothing is replicated there"));
    for path in ["none", "acme/none", "persistent/acme/orders/none"] {
        assert_eq!(bed.rejected(Get, &format!("{STATUS}/{path}"), "").0, 404, "{path}");
    }
    assert_eq!(bed.rejected(Get, &format!("{STATUS}?topics=many"), "").0, 412);
}

#[test]
fn the_status_lists_the_other_nodes() {
    let status = Fixture::of_nodes(3).get(STATUS);
    let nodes: Vec<_> = status["otherNodes"].as_array().unwrap().iter().map(|node| node["httpUrl"].clone()).collect();
    assert_eq!(nodes, [json!("http://10.0.0.2:8080"), json!("http://10.0.0.3:8080")]);
}

#[test]
fn digests_require_regions_with_a_number() {
    let mut bed = fixture();
    let piece = bed.ok(Post, DIGEST, r#"{"among":["east","west"]}"#).json();
    assert_eq!((&piece["isEnd"], &piece["region"], &piece["blocks"]), (&json!(true), &json!(1), &json!([])));
    assert_eq!(piece["numbers"], json!({ "east": 1, "west": 2 }));
    let (status, reason) = bed.rejected(Post, DIGEST, r#"{"among":["east","north"]}"#);
    assert!(status == 412 && reason.contains("region north has no number here"), "{status} {reason}");
    for body in
        ["", "{}", r#"{"among":[]}"#, r#"{"among":["east"],"blockEntries":0}"#, r#"{"among":["east"],"open":7}"#]
    {
        assert!(matches!(bed.rejected(Post, DIGEST, body).0, 400 | 412), "{body}");
    }
    assert_eq!(bed.rejected(Post, &DIGEST.replace("orders/t", "orders/none"), r#"{"among":["east"]}"#).0, 404);
    bed.set_role(Some("producer"));
    assert_eq!(
        bed.rejected(Post, DIGEST, r#"{"among":["east"]}"#).0,
        403,
        "who may not read learns nothing of contents"
    );
}

#[test]
fn ack_state_requires_read_permission() {
    let mut bed = fixture();
    let path = DIGEST.replace("/digest/", "/acked/");
    let response = bed.ok(Post, &path, "{}").json();
    assert_eq!(response["subscriptions"], json!([]));
    let response = bed.ok(Post, &path, r#"{"subscription":"s","claim":"00"}"#).json();
    assert_eq!(response["lacks"], json!("subscription"));
    assert!(matches!(bed.rejected(Post, &path, r#"{"subscription":"s","claim":"xy"}"#).0, 400 | 412));
    bed.set_role(Some("producer"));
    assert_eq!(bed.rejected(Post, &path, "{}").0, 403);
}

#[test]
fn deleted_topics_are_listed_and_recreated_to_match_other_regions() {
    let mut bed = fixture();
    let deleted = |bed: &mut Fixture| {
        let listed = bed.get("/admin/v2/meridian/geo/deleted/acme/orders");
        listed.as_object().unwrap().keys().map(|name| name.rsplit('/').next().unwrap().to_owned()).collect::<Vec<_>>()
    };
    let topic = |name: &str| format!("/admin/v2/persistent/acme/orders/{name}");
    bed.ok(Put, &topic("p/partitions"), "3");
    bed.ok(Post, &topic("p/createMissedPartitions"), "");
    bed.ok(Delete, &topic("t?force=true"), "");
    bed.ok(Delete, &topic("p/partitions?force=true"), "");
    assert_eq!(deleted(&mut bed), ["p", "t"]);
    assert_eq!(bed.get(&topic("p/partitions?checkAllowAutoCreation=true"))["partitions"], json!(3));
    assert_eq!(deleted(&mut bed), ["t"]);
    bed.ok(Put, &topic("t"), "");
    assert!(deleted(&mut bed).is_empty());

    let version = |bed: &Fixture| {
        let name = NamespaceName::parse("acme/orders").unwrap();
        bed.broker.core().directory.namespace_record(&name).unwrap().version
    };
    let before = version(&bed);
    bed.ok(Delete, "/admin/v2/namespaces/acme/orders?force=true", "");
    bed.ok(Put, "/admin/v2/namespaces/acme/orders", "");
    assert_eq!(version(&bed), before + 1, "it is newer than what other regions have of the one before");
}

#[test]
fn a_topic_that_is_not_loaded_is_reported_as_unknown() {
    let mut bed = fixture();
    bed.ok(Put, "/admin/v2/persistent/acme/orders/t/unload", "");
    let unknown = json!({ "unloaded": 1, "unowned": 0, "first": "persistent://acme/orders/t" });
    assert_eq!(bed.get(STATUS)["unknown"], unknown);
    assert_eq!(bed.get(&format!("{STATUS}/globex"))["unknown"]["unloaded"], json!(0));
}

#[test]
fn policies_list_the_topics_that_differ_from_their_namespace() {
    let mut bed = fixture();
    let path = "/admin/v2/meridian/geo/policies/acme/orders";
    bed.ok(Post, "/admin/v2/persistent/acme/orders/t/maxProducers", "5");
    let namespace = json!({ "regions": ["east", "west"], "geoDurability": { "mode": "async" } });
    assert_eq!(bed.get(path), json!({ "namespace": namespace, "topics": {} }));
    bed.ok(Post, "/admin/v2/persistent/acme/orders/t/replication", r#"["east"]"#);
    assert_eq!(bed.get(path)["topics"]["persistent://acme/orders/t"]["regions"], json!(["east"]));
    assert_eq!(bed.get(&format!("{path}?after=t"))["topics"], json!({}));
}

#[test]
fn a_large_namespace_is_drained_in_pages_that_count_each_topic_once() {
    let mut fixture = fixture();
    let drain = "/admin/v2/meridian/geo/drain/acme/orders";
    let before = fixture.get(drain)["topics"].as_u64().unwrap();
    for number in 0..1_100 {
        fixture.ok(Put, &format!("/admin/v2/persistent/acme/orders/many-{number}"), "");
    }
    let id = fixture.start(Get, drain, "");
    for _ in 0..4 {
        assert!(fixture.response_to(id).is_none(), "it yields after each full page");
        fixture.advance(std::time::Duration::from_millis(1));
    }
    assert_eq!(fixture.response_to(id).unwrap().json()["topics"], json!(before + 1_100));
}

#[test]
fn a_plain_topic_with_a_partitioned_name_blocks_switchover_until_deleted() {
    let mut bed = fixture();
    let path = "/admin/v2/persistent/acme/orders/t";
    let drain = "/admin/v2/meridian/geo/drain/acme/orders";
    bed.ok(Post, &format!("{path}/maxProducers"), "5");
    let topic = base::TopicName::parse("acme/orders/t").unwrap();
    bed.put(tenancy::keys::partitioned_key(&topic), r#"{"partitions":2}"#.into());
    assert_eq!(bed.get(drain)["blocked"]["west"]["topics"], json!(1));
    bed.ok(Delete, &format!("{path}?force=true"), "");
    assert_eq!(bed.get(drain)["blocked"], json!({}));
    assert_eq!(bed.get(&format!("{path}/partitions"))["partitions"], json!(2));
    assert_eq!(bed.get(&format!("{path}/maxProducers")), json!(5));
    assert_eq!(bed.rejected(Delete, path, "").0, 409);
}
