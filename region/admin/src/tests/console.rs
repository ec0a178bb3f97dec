//! Tests of the console endpoints: paging, the shared snapshot and tenant isolation.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Put};
use serde_json::{Value, json};
use std::time::Duration;

const CONSOLE: &str = "/admin/v2/meridian/console";

/// A GET that may yield several times before it responds.
fn get(fixture: &mut Fixture, path: &str) -> Value {
    let id = fixture.start(Get, &format!("{CONSOLE}/{path}"), "");
    let response = (0..1_000).find_map(|_| {
        fixture.advance(Duration::ZERO);
        fixture.response_to(id)
    });
    let response = response.unwrap();
    assert_eq!(response.status, 200, "{path}: {}", response.body);
    response.json()
}

fn names(page: &Value) -> Vec<String> {
    page["topics"].as_array().unwrap().iter().map(|topic| topic["name"].as_str().unwrap().to_owned()).collect()
}

fn with_topics(paths: impl IntoIterator<Item = String>) -> Fixture {
    let mut fixture = Fixture::seeded();
    paths.into_iter().for_each(|path| drop(fixture.ok(Put, &format!("/admin/v2/{path}"), "")));
    fixture
}

#[test]
fn pages_list_every_topic_once_and_a_search_covers_all() {
    let single = (0..620).map(|index| format!("persistent/acme/orders/t{index:03}"));
    let mut fixture = with_topics(single.chain(["persistent/globex/events/Last".to_owned()]));
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/t100x/partitions", "120");
    fixture.ok(Put, "/admin/v2/non-persistent/acme/orders/a/partitions", "2");
    let mut expected: Vec<String> = (0..620).map(|index| format!("persistent://acme/orders/t{index:03}")).collect();
    expected.insert(101, "persistent://acme/orders/t100x".to_owned());
    expected.extend(["non-persistent://acme/orders/a", "persistent://globex/events/Last"].map(str::to_owned));
    let mut seen: Vec<String> = Vec::new();
    loop {
        let page = get(&mut fixture, &format!("topics?limit=89&after={}", seen.last().map_or("", String::as_str)));
        seen.extend(names(&page));
        if page["hasMore"] == false {
            break;
        }
    }
    assert_eq!(seen, expected);
    assert_eq!(names(&get(&mut fixture, "topics?search=+EVENTS/la")), ["persistent://globex/events/Last"]);
    let found = get(&mut fixture, "topics/acme/orders?search=persistent://acme/orders/t100x");
    assert_eq!(found["topics"], json!([{ "name": "persistent://acme/orders/t100x", "partitions": 120 }]));
    assert_eq!(fixture.rejected(Get, &format!("{CONSOLE}/topics?limit=0"), "").0, 412);
    assert_eq!(
        get(&mut fixture, "figures")["total"]["loaded"],
        fixture.broker.stats(fixture.now).topics,
        "in several batches"
    );
}

#[test]
fn a_partitioned_topic_and_its_subscriptions_count_once() {
    let mut fixture = with_topics((0..600).map(|index| format!("persistent/acme/orders/t{index:03}")));
    fixture.ok(Put, "/admin/v2/persistent/globex/events/split/partitions", "3");
    fixture.ok(Put, "/admin/v2/persistent/globex/events/unused/partitions", "5");
    fixture.ok(Put, "/admin/v2/persistent/globex/events/split/subscription/audit", "");
    assert_eq!(get(&mut fixture, "topics?count")["counts"], json!({ "acme/orders": 600, "globex/events": 2 }));
    let stats = get(&mut fixture, "figures/globex?topic=globex/events/split");
    let once = json!({ "topics": 1.0, "producers": 0.0, "consumers": 0.0, "subscriptions": 1.0 });
    assert_eq!(stats["topics"]["persistent://globex/events/split"]["distinct"], once);
    assert_eq!(stats["total"]["distinct"]["subscriptions"], 1.0);
    let rows = get(&mut fixture, "subscriptions")["subscriptions"].clone();
    assert_eq!((rows.as_array().unwrap().len(), &rows[0]["partitions"], &rows[0]["loaded"]), (1, &json!(3), &json!(3)));
}

#[test]
fn subscriptions_are_limited_searched_and_selected_by_name() {
    let paths = ["a", "a/subscription/one", "a/subscription/Two", "b", "b/subscription/one"];
    let mut fixture = with_topics(paths.map(|path| format!("persistent/acme/orders/{path}")));
    let mut list = |query: &str| {
        let page = get(&mut fixture, &format!("subscriptions?{query}"));
        let rows = page["subscriptions"].as_array().unwrap().iter();
        let rows = rows.map(|row| format!("{} {}", row["topic"].as_str().unwrap(), row["name"].as_str().unwrap()));
        (rows.collect::<Vec<_>>().join(", ").replace("persistent://acme/orders/", ""), page["hasMore"] == true)
    };
    assert_eq!(list(""), ("a Two, a one, b one".to_owned(), false));
    assert_eq!(list("limit=2"), ("a Two, a one".to_owned(), true));
    assert_eq!(list("search=tWO").0, "a Two");
    assert_eq!(list("search=orders/b").0, "b one");
    assert_eq!(list("topic=acme/orders/a&subscription=one&topic=acme/orders/b&subscription=Two").0, "a one");
    for query in ["limit=1001", "topic=acme/orders/a"] {
        assert_eq!(fixture.rejected(Get, &format!("{CONSOLE}/subscriptions?{query}"), "").0, 412, "{query}");
    }
}

#[test]
fn a_snapshot_is_reused_until_stale_and_reads_load_no_topics() {
    let mut fixture = with_topics(["persistent/acme/orders/a".to_owned()]);
    assert_eq!(get(&mut fixture, "figures")["total"]["loaded"], 1);
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/a/unload", "");
    assert_eq!(get(&mut fixture, "figures/acme")["total"]["loaded"], 1, "the same snapshot");
    fixture.advance(Duration::from_secs(2));
    assert_eq!(names(&get(&mut fixture, "topics")), ["persistent://acme/orders/a"]);
    get(&mut fixture, "lags");
    let stats = get(&mut fixture, "figures?topic=persistent://acme/orders/a&rank=backlog");
    assert_eq!((&stats["total"]["loaded"], &stats["topicCount"]), (&json!(0), &json!(1)));
    assert_eq!(fixture.broker.stats(fixture.now).topics, 0, "console I1");
}

#[test]
fn no_query_reveals_another_tenant() {
    let mut fixture = with_topics(["persistent/acme/orders/a", "persistent/globex/events/b"].map(str::to_owned));
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/a/subscription/s", "");
    fixture.ok(Put, "/admin/v2/persistent/globex/events/b/subscription/s", "");
    assert!(get(&mut fixture, "figures?tenants&topic=globex/events/b").to_string().contains("globex/events/b"));
    let query = "?tenants&rank=stored&topic=globex/events/b&topic=acme/orders/a&after=globex/events/a\
                 &subscription=s&subscription=s";
    for (role, paths) in [
        ("boss", &["caller", "topics/acme", "figures/acme", "subscriptions/acme", "lags/acme"][..]),
        ("consumer", &["caller", "topics/acme/orders", "figures/acme/orders", "subscriptions/acme/orders"]),
    ] {
        fixture.set_role(Some(role));
        for path in paths {
            let body = get(&mut fixture, &format!("{path}{query}")).to_string();
            assert!(!body.contains("globex"), "console I2: {role} {path}: {body}");
            assert!(body.contains("acme") || path.starts_with("lags"), "{role} {path}: {body}");
        }
    }
    assert_eq!(get(&mut fixture, "topics/acme/orders?count")["counts"], json!({ "acme/orders": 1 }));
    for path in ["subscriptions", "subscriptions/acme", "subscriptions/globex/events"] {
        let status = fixture.rejected(Get, &format!("{CONSOLE}/{path}"), "").0;
        assert!(matches!(status, 401 | 403), "{path}: {status}");
    }
    assert_eq!(get(&mut fixture, "figures/acme/orders?tenants")["tenants"], json!({}), "quotas are for admins");
}

#[test]
fn history_sums_partitions_and_does_not_pass_to_a_new_topic_of_the_same_name() {
    let mut fixture = with_topics((0..100).map(|index| format!("persistent/acme/orders/t{index}")));
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/split/partitions", "3");
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/split/subscription/s", "");
    for _ in 0..3 {
        fixture.sample_traffic();
        fixture.sample_traffic(); // It is not due.
        fixture.advance(crate::SAMPLE_INTERVAL);
    }
    let loaded = |fixture: &mut Fixture, topic: &str| -> Value {
        let history = get(fixture, &format!("history/persistent/acme/orders/{topic}"));
        history["points"].as_array().unwrap().iter().map(|point| point["loaded"].clone()).collect()
    };
    assert_eq!(loaded(&mut fixture, "split"), json!([3, 3]));
    assert_eq!(loaded(&mut fixture, "split-partition-1"), json!([1, 1]));
    assert_eq!(loaded(&mut fixture, "t99"), json!([1, 1]));
    assert_eq!(get(&mut fixture, "history/acme")["points"][0]["from"], 30_000);
    fixture.ok(Delete, "/admin/v2/persistent/acme/orders/t99", "");
    assert_eq!(fixture.rejected(Get, &format!("{CONSOLE}/history/persistent/acme/orders/t99"), "").0, 404);
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/t99", "");
    assert_eq!(loaded(&mut fixture, "t99"), json!([0, 0]));
    fixture.set_role(Some("boss"));
    for path in ["history", "history/globex", "history/globex/events", "history/persistent/globex/events/b"] {
        let status = fixture.rejected(Get, &format!("{CONSOLE}/{path}"), "").0;
        assert!(matches!(status, 401 | 403), "{path}: {status}");
    }
}
