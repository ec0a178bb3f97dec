//! Tests of the endpoints that remove a region from tenants, namespaces and topics.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Post, Put};
use serde_json::{Value, json};

const NORTH: &str = "/admin/v2/meridian/geo/regions/north";
const WEST: &str = "/admin/v2/meridian/geo/regions/west";
const NAMESPACE: &str = "/admin/v2/namespaces/acme/orders";
const TOPICS: &str = "/admin/v2/persistent/acme/orders";
const PRIMARY: &str = "/admin/v2/meridian/geo/homes/acme/orders";
const FAILOVER: &str = "/admin/v2/meridian/geo/failover/acme/orders";

/// `acme/orders` is in `east` (local), `west` and `north`, and so are the tenant's new namespaces.
fn fixture() -> Fixture {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, "/admin/v2/clusters/west", r#"{"brokerServiceUrl":"pulsar://west:6650","regionNumber":2}"#);
    fixture.ok(Put, "/admin/v2/clusters/north", r#"{"brokerServiceUrl":"pulsar://north:6650","regionNumber":3}"#);
    let mirror = r#"{"regions":["east","west","north"],"primary":"east"}"#;
    fixture.ok(Post, "/admin/v2/meridian/geo/tenants/acme", mirror);
    fixture.ok(Post, &format!("{NAMESPACE}/replication"), r#"["east","west","north"]"#);
    fixture
}

fn sync(regions: u32) -> Value {
    json!({"mode": "sync", "regions": regions})
}

fn add_topic(fixture: &mut Fixture, name: &str, policy: &str, value: &Value) {
    fixture.ok(Put, &format!("{TOPICS}/{name}"), "");
    fixture.ok(Post, &format!("{TOPICS}/{name}/{policy}"), &value.to_string());
}

fn settle(fixture: &mut Fixture, home: &str) {
    let body = json!({"do": "settle", "home": home, "protected": true, "term": 0, "step": 0});
    fixture.ok(Post, PRIMARY, &body.to_string());
}

#[test]
fn a_region_is_removed_from_every_list_and_a_repetition_changes_nothing() {
    let mut fixture = fixture();
    fixture.ok(Post, &format!("{NAMESPACE}/allowedClusters"), r#"["east","west","north"]"#);
    add_topic(&mut fixture, "local", "replication", &json!(["east", "north"]));
    add_topic(&mut fixture, "global", "replication?isGlobal=true", &json!(["east", "west", "north"]));
    add_topic(&mut fixture, "other", "replication", &json!(["east", "west"]));

    let plan = fixture.get(NORTH);
    assert_eq!((&plan["tenants"], &plan["namespaces"]), (&json!(["acme"]), &json!(["acme/orders"])));
    assert_eq!(plan["topics"], json!(["persistent://acme/orders/global", "persistent://acme/orders/local"]));
    for _ in 0..2 {
        fixture.ok(Delete, NORTH, "");
        let plan = fixture.get(NORTH);
        assert_eq!([&plan["tenants"], &plan["namespaces"], &plan["topics"]], [&json!([]); 3]);
    }
    for list in ["replication", "allowedClusters"] {
        assert_eq!(fixture.get(&format!("{NAMESPACE}/{list}")), json!(["east", "west"]));
    }
    assert_eq!(fixture.get(&format!("{TOPICS}/local/replication")), json!(["east"]));
    assert_eq!(fixture.get(&format!("{TOPICS}/global/replication?isGlobal=true")), json!(["east", "west"]));

    fixture.ok(Delete, "/admin/v2/clusters/north", "");
    assert_eq!(fixture.get(NORTH)["isRegistered"], json!(false));
    fixture.ok(Put, "/admin/v2/namespaces/acme/later", "");
    assert_eq!(fixture.get("/admin/v2/namespaces/acme/later/replication"), json!(["east", "west"]));
}

#[test]
fn i3_the_name_and_number_of_a_removed_region_outlive_its_record() {
    let mut fixture = fixture();
    assert_eq!(fixture.get(WEST)["removedRegions"], json!({}));
    fixture.ok(Delete, NORTH, "");
    fixture.ok(Delete, "/admin/v2/clusters/north", "");
    fixture.ok(Delete, NORTH, "");
    assert_eq!(fixture.get(WEST)["removedRegions"], json!({"north": 3}));
}

#[test]
fn i2_sync_is_lowered_only_as_far_as_the_remaining_regions_require() {
    let mut fixture = fixture();
    fixture.ok(Post, &format!("{NAMESPACE}/geoDurability"), &sync(1).to_string());
    add_topic(&mut fixture, "both", "geoDurability", &sync(2));
    add_topic(&mut fixture, "northern", "replication", &json!(["east", "north"]));
    add_topic(&mut fixture, "plain", "maxProducers", &json!(5));

    let expected =
        json!({"persistent://acme/orders/both": sync(1), "persistent://acme/orders/northern": {"mode": "async"}});
    assert_eq!(fixture.get(NORTH)["loweredDurability"], expected);
    fixture.ok(Delete, NORTH, "");
    assert_eq!(fixture.get(&format!("{NAMESPACE}/geoDurability")), sync(1));
    assert_eq!(fixture.get(&format!("{TOPICS}/both/geoDurability")), sync(1));

    let expected = json!({"acme/orders": {"mode": "async"}, "persistent://acme/orders/both": {"mode": "async"}});
    assert_eq!(fixture.get(WEST)["loweredDurability"], expected);
    fixture.ok(Delete, WEST, "");
    assert_eq!(fixture.get(&format!("{NAMESPACE}/geoDurability")), json!({"mode": "async"}));
}

#[test]
fn i1_a_primary_an_only_region_and_a_voter_are_not_removed() {
    type Prepare = fn(&mut Fixture);
    let cases: [(Prepare, &str); 4] = [
        (|fixture| settle(fixture, "north"), "geo switchover"),
        (|fixture| add_topic(fixture, "t", "replication", &json!(["north"])), "only region of topic"),
        (
            |fixture| {
                settle(fixture, "east");
                fixture.ok(Post, PRIMARY, r#"{"do":"leave","to":"north","term":0,"step":1}"#);
            },
            "is moving to region north",
        ),
        (
            |fixture| {
                settle(fixture, "east");
                fixture.ok(Post, FAILOVER, r#"{"do":"start","timeout_ms":5000}"#);
            },
            "pause-failover",
        ),
    ];
    for (prepare, expected) in cases {
        let mut fixture = fixture();
        prepare(&mut fixture);
        let (status, reason) = fixture.rejected(Delete, NORTH, "");
        assert!(status == 412 && reason.contains(expected), "{reason}");
        assert_eq!(fixture.get(&format!("{NAMESPACE}/replication")), json!(["east", "north", "west"]));
    }
}

#[test]
fn only_a_super_user_removes_a_region_and_neither_this_one_nor_a_witness() {
    let mut fixture = fixture();
    fixture.ok(Put, "/admin/v2/clusters/witness", r#"{"regionNumber":9,"witness":true}"#);
    assert!(fixture.rejected(Delete, "/admin/v2/meridian/geo/regions/witness", "").1.contains("remove-witness"));
    assert!(fixture.rejected(Delete, "/admin/v2/meridian/geo/regions/east", "").1.contains("this region itself"));
    fixture.set_role(Some("boss"));
    assert_eq!([Get, Delete].map(|method| fixture.rejected(method, NORTH, "").0), [401; 2]);
}

#[test]
fn many_records_take_several_steps_and_requests() {
    let mut fixture = fixture();
    let record = json!({"policies": {"replicationClusters": ["east", "north"]}, "version": 1}).to_string();
    for number in 0..600 {
        let topic = base::TopicName::parse(&format!("persistent://acme/orders/t{number}")).unwrap();
        fixture.put(tenancy::keys::topic_policies_key(&topic), record.clone().into());
    }
    let mut request = |method| {
        let id = fixture.start(method, NORTH, "");
        fixture.advance(std::time::Duration::ZERO);
        fixture.response_to(id).unwrap().json()
    };
    assert_eq!(request(Get)["topics"].as_array().map(Vec::len), Some(600));
    for remaining in [402, 202, 2, 0] {
        assert_eq!(request(Delete), json!({"remaining": remaining}));
    }
}
