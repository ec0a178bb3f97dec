//! Tests of primary region changes: eligibility and concurrent operators.

use super::fixture::Fixture;
use crate::Method::{Get, Post, Put};
use serde_json::{Value, json};

const PRIMARIES: &str = "/admin/v2/meridian/geo/homes";
const PRIMARY: &str = "/admin/v2/meridian/geo/homes/acme/orders";

/// `acme/orders` is in `east` (local), `west` and `south`, which has no broker URL. `north` is only registered.
fn fixture() -> Fixture {
    let mut bed = Fixture::seeded();
    for (name, number, url) in
        [("west", 2, r#""pulsar://west:6650""#), ("north", 3, r#""pulsar://n:1""#), ("south", 4, "null")]
    {
        let data = format!(r#"{{"serviceUrl":"http://{name}:8080","brokerServiceUrl":{url},"regionNumber":{number}}}"#);
        bed.ok(Put, &format!("/admin/v2/clusters/{name}"), &data);
    }
    let tenant = r#"{"adminRoles":["boss"],"allowedClusters":["east","west","north","south"]}"#;
    bed.ok(Post, "/admin/v2/tenants/acme", tenant);
    bed.ok(Post, "/admin/v2/namespaces/acme/orders/replication", r#"["east","west","south"]"#);
    bed
}

fn change(fixture: &mut Fixture, body: Value) -> Value {
    fixture.ok(Post, PRIMARY, &body.to_string()).json()
}

#[test]
fn a_new_standby_learns_of_the_primary_before_it_has_the_namespace() {
    let mut fixture = fixture();
    let path = format!("{PRIMARIES}/acme/later");
    let settle = json!({ "do": "settle", "home": "west", "term": 0, "step": 0 });
    assert_eq!(fixture.rejected(Post, &path, &settle.to_string()).0, 404);

    let record = change(&mut fixture, settle);
    fixture.ok(Post, &path, &json!({ "do": "learn", "record": record }).to_string());
    fixture.ok(Put, "/admin/v2/namespaces/acme/later", r#"{"replication_clusters":["east","west"]}"#);
    assert_eq!(fixture.get(&path)["home"], "west");
}

#[test]
fn switchover_changes_the_primary_region() {
    let mut bed = fixture();
    let initial = bed.get(PRIMARY);
    assert_eq!((&initial["term"], &initial["step"], &initial["home"]), (&json!(0), &json!(0), &Value::Null));
    assert_eq!(bed.get(PRIMARIES), json!([]));
    let settled = change(&mut bed, json!({"do": "settle", "home": "east", "term": 0, "step": 0}));
    assert_eq!((&settled["home"], &settled["step"], &settled["by"]), (&json!("east"), &json!(1), &json!("super")));
    let leaving = change(&mut bed, json!({"do": "leave", "to": "west", "seconds": 5, "term": 0, "step": 1}));
    let until = bed.now.wall_ms + 5_000;
    assert_eq!(
        (&leaving["phase"], &leaving["to"], &leaving["until_ms"]),
        (&json!("leaving"), &json!("west"), &json!(until))
    );
    let moved =
        change(&mut bed, json!({"do": "settle", "home": "west", "term": 0, "step": 2, "publishers": "everywhere"}));
    assert_eq!(
        (&moved["home"], &moved["phase"], &moved["publishers"]),
        (&json!("west"), &json!("settled"), &json!("everywhere"))
    );
    assert_eq!(bed.get(PRIMARY), moved);
    let listed = bed.get(PRIMARIES);
    assert_eq!((&listed[0]["namespace"], &listed[0]["home"]), (&json!("acme/orders"), &json!("west")));
    assert_eq!(bed.get(&format!("{PRIMARIES}?after=acme/orders&limit=1")), json!([]));
}

#[test]
fn a_stale_change_gets_409_with_the_current_record() {
    let mut bed = fixture();
    let take = r#"{"do":"take","home":"west","term":0,"step":0}"#;
    bed.ok(Post, PRIMARY, take);
    let late = bed.exec(Post, PRIMARY, &take.replace("west", "east"));
    let present = late.json();
    assert_eq!((late.status, &present["home"], &present["term"]), (409, &json!("west"), &json!(1)), "primaries I1");
    assert!(late.reason().contains("acme/orders was changed meanwhile"), "{}", late.reason());
}

#[test]
fn an_ineligible_primary_is_rejected_with_the_remedy() {
    let mut bed = fixture();
    for (region, status, text) in [
        ("mars", 404, "Cluster does not exist: mars"),
        ("north", 412, "namespaces set-clusters acme/orders"),
        ("south", 412, "clusters update south --broker-url"),
    ] {
        for what in ["settle", "take"] {
            let body = json!({"do": what, "home": region, "term": 0, "step": 0}).to_string();
            let (refused, reason) = bed.rejected(Post, PRIMARY, &body);
            assert!(refused == status && reason.contains(text), "primaries I2: {refused} {reason}");
        }
    }
    let (status, reason) = bed.rejected(Post, PRIMARY, r#"{"do":"leave","to":"west","term":0,"step":0}"#);
    assert!(status == 412 && reason.contains("no primary region to switch over from: set one first"), "{reason}");
    let (status, reason) = bed.rejected(Post, PRIMARY, r#"{"do":"leave","to":"west","seconds":60,"term":0,"step":0}"#);
    assert!(status == 412 && reason.contains("1 to 10"), "{reason}");
    for body in ["", "{}", r#"{"do":"settle","home":"east"}"#, r#"{"do":"rest","term":0,"step":0}"#] {
        assert_eq!(bed.rejected(Post, PRIMARY, body).0, 400, "{body}");
    }
    assert_eq!(bed.rejected(Get, &format!("{PRIMARIES}/acme/none"), "").0, 404);
    assert_eq!(bed.rejected(Get, &format!("{PRIMARIES}?limit=0"), "").0, 412);
}

#[test]
fn a_newer_record_of_another_region_is_adopted() {
    let mut bed = fixture();
    change(&mut bed, json!({"do": "settle", "home": "east", "term": 0, "step": 0}));
    let record = json!({"term": 1, "step": 0, "home": "west", "writer": "west"});
    let learnt = change(&mut bed, json!({"do": "learn", "record": record}));
    assert_eq!(learnt["home"], json!("west"));
    let older = json!({"do": "learn", "record": {"term": 0, "step": 9, "home": "east", "writer": "east"}});
    assert_eq!(change(&mut bed, older), learnt, "the newer one stays, and is the answer");
    let strange = json!({"do": "learn", "record": {"term": 7, "step": 0, "home": "north"}}).to_string();
    assert_eq!(bed.rejected(Post, PRIMARY, &strange).0, 412);
    let absurd = json!({"do": "learn", "record": {"term": u64::MAX, "step": 0, "home": "west"}}).to_string();
    assert_eq!(bed.rejected(Post, PRIMARY, &absurd).0, 412);
}

#[test]
fn deleting_a_namespace_deletes_its_primary_record() {
    let mut bed = fixture();
    change(&mut bed, json!({"do": "settle", "home": "west", "term": 0, "step": 0}));
    bed.ok(crate::Method::Delete, "/admin/v2/namespaces/acme/orders", "");
    bed.ok(Put, "/admin/v2/namespaces/acme/orders", "");
    assert_eq!(bed.get(PRIMARY)["home"], Value::Null);
}

#[test]
fn drain_status_is_summed_over_topics() {
    let mut bed = fixture();
    for topic in ["t", "u"] {
        bed.ok(Put, &format!("/admin/v2/persistent/acme/orders/{topic}"), "");
    }
    let drain = bed.get("/admin/v2/meridian/geo/drain/acme/orders");
    assert_eq!(
        (&drain["topics"], &drain["unacked"], &drain["drained"]),
        (&json!(2), &json!(0), &json!(true)),
        "{drain}"
    );
    assert_eq!((&drain["behind"]["west"]["messages"], &drain["waitsFor"]), (&json!(0), &json!([])));
    let heard = bed.get("/admin/v2/meridian/geo/heard/acme/orders");
    assert_eq!(heard["west"], json!({"connected": false, "lastHeardMs": null, "topics": []}), "{heard}");
    assert!(heard.get("east").is_none());
    assert_eq!(bed.rejected(Get, "/admin/v2/meridian/geo/drain/acme/none", "").0, 404);
}

#[test]
fn http_lookup_redirects_to_the_primary_if_subscriptions_are_replicated() {
    let mut bed = fixture();
    bed.ok(Put, "/admin/v2/persistent/acme/orders/a%20b", "");
    let path = "/lookup/v2/topic/persistent/acme/orders/a%20b";
    change(&mut bed, json!({"do": "settle", "home": "west", "term": 0, "step": 0}));
    assert_eq!(
        bed.get(path)["brokerUrl"],
        json!("pulsar://127.0.0.1:6650"),
        "it may be for a subscription of this region"
    );
    bed.ok(Post, "/admin/v2/namespaces/acme/orders/replicateSubscriptionState", "true");
    let sent = bed.exec(Get, path, "");
    let location = sent.headers.iter().find(|(name, _)| name == "Location").map(|(_, url)| url.as_str());
    assert_eq!((sent.status, location), (307, Some(&*format!("http://west:8080{path}"))));
}

#[test]
fn the_primary_cannot_be_removed_from_replication() {
    let mut bed = fixture();
    change(&mut bed, json!({"do": "settle", "home": "west", "term": 0, "step": 0}));
    let replication = "/admin/v2/namespaces/acme/orders/replication";
    let (status, reason) = bed.rejected(Post, replication, r#"["east"]"#);
    assert!(status == 412 && reason.contains("west is the primary region of namespace acme/orders"), "{reason}");
    change(&mut bed, json!({"do": "take", "home": "east", "term": 0, "step": 1}));
    bed.ok(Post, replication, r#"["east"]"#);
}
