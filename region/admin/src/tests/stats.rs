//! Stats of topics and of the node, in the forms that Pulsar's tools read.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Put};
use serde_json::json;

const TP: &str = "/admin/v2/persistent/acme/orders/t";
const FULL: &str = "persistent://acme/orders/t";
const NODE: &str = "/admin/v2/broker-stats";

fn fixture() -> Fixture {
    let mut bed = Fixture::seeded();
    bed.ok(Put, TP, r#"{"team":""}"#);
    bed.ok(Put, &format!("{TP}/subscription/s"), "");
    bed
}

#[test]
fn nulls_are_omitted_and_unrequested_values_are_minus_one() {
    let mut bed = fixture();
    for path in ["stats", "internalStats"] {
        let body = bed.ok(Get, &format!("{TP}/{path}"), "").body;
        assert!(!body.contains("null"), "{body}");
    }
    assert_eq!(bed.get(&format!("{TP}/internalStats"))["properties"], json!({"team": ""}));
    for (query, value) in [("", 0), ("?subscriptionBacklogSize=False&getEarliestTimeInBacklog=TRUE", -1)] {
        let sub = bed.get(&format!("{TP}/stats{query}"))["subscriptions"]["s"].take();
        let values = json!([sub["type"], sub["backlogSize"], sub["earliestMsgPublishTimeInBacklog"]]);
        assert_eq!(values, json!(["None", value, value]));
    }
}

#[test]
fn the_wrong_kind_of_stats_names_the_right_one() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, &format!("{TP}/partitions"), "2");
    let (status, reason) = fixture.rejected(Get, &format!("{TP}/internalStats"), "");
    assert!(status == 404 && reason.ends_with("partitioned-internalStats"), "{status} {reason}");
    let (status, reason) = fixture.rejected(Get, &format!("{TP}-partition-0/partitioned-stats"), "");
    assert!(status == 412 && reason.ends_with(FULL), "{status} {reason}");
}

#[test]
fn broker_stats_list_a_topic_until_it_is_deleted() {
    let mut bed = fixture();
    let report = bed.get(&format!("{NODE}/load-report"));
    let bundle = report["bundles"][0].as_str().unwrap();
    assert_eq!(json!([report["numTopics"], report["lastStats"][bundle]["topics"]]), json!([1, 1]));
    let range = bundle.strip_prefix("acme/orders/").unwrap();
    let topics = bed.get(&format!("{NODE}/topics"));
    assert_eq!(topics["acme/orders"][range]["persistent"][FULL]["subscriptions"]["s"]["msgBacklog"], 0);
    assert_eq!(bed.get(&format!("{NODE}/bookieops"))["acme/orders"][FULL]["dataLedgerOpenOp"], 0);
    let groups = bed.get(&format!("{NODE}/metrics"));
    let own = groups.as_array().unwrap().iter().find(|group| group["dimensions"]["namespace"] == "acme/orders");
    assert_eq!(own.unwrap()["metrics"]["brk_no_of_subscriptions"], 1);
    bed.ok(Delete, &format!("{TP}?force=true"), "");
    let paths = ["load-report", "topics", "bookieops", "metrics"].map(|path| format!("{NODE}/{path}"));
    for path in paths.iter().map(String::as_str).chain(["/metrics"]) {
        assert!(!bed.ok(Get, path, "").body.contains("acme"), "{path}");
    }
}

#[test]
fn a_cursor_has_its_ledger_switch_time_also_after_its_topic_is_loaded_again() {
    let mut bed = fixture();
    bed.ok(Put, &format!("{TP}/unload"), "");
    let time = bed.get(&format!("{TP}/internalStats"))["cursors"]["s"]["lastLedgerSwitchTimestamp"].take();
    assert_eq!(time, api::stats::iso_time(bed.now.wall_ms));
}

#[test]
fn a_partitioned_topic_has_its_creation_time_before_and_after_its_first_use() {
    let mut fixture = Fixture::seeded();
    let created_ms = fixture.now.wall_ms;
    let stats = format!("{TP}/partitioned-stats");
    fixture.ok(Put, &format!("{TP}/partitions"), "2");
    assert_eq!(fixture.get(&stats)["topicCreationTimeStamp"], created_ms);
    fixture.advance(std::time::Duration::from_secs(1));
    fixture.ok(crate::Method::Post, &format!("{TP}/partitions"), "3");
    fixture.ok(Put, &format!("{TP}/subscription/s"), "");
    assert_eq!(fixture.get(&stats)["topicCreationTimeStamp"], created_ms);
}

#[test]
fn allocator_stats_exist_for_pulsars_two_allocators() {
    let mut fixture = Fixture::seeded();
    for name in ["default", "ml-cache"] {
        assert_eq!(fixture.get(&format!("{NODE}/allocator-stats/{name}"))["usedDirectMemory"], json!(0));
    }
    assert_eq!(fixture.rejected(Get, &format!("{NODE}/allocator-stats/other"), "").0, 406);
}
