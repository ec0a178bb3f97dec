//! What the console asks: pages of names, one snapshot for all, and nothing of others.

use super::bed::Bed;
use crate::Method::{Get, Put};
use serde_json::{Value, json};
use std::time::Duration;

const CONSOLE: &str = "/admin/v2/meridian/console";

/// An answer that may take turns.
fn get(bed: &mut Bed, path: &str) -> Value {
    let id = bed.start(Get, &format!("{CONSOLE}/{path}"), "");
    let answer = (0..1_000).find_map(|_| {
        bed.pass(Duration::ZERO);
        bed.answer_to(id)
    });
    let answer = answer.unwrap();
    assert_eq!(answer.status, 200, "{path}: {}", answer.body);
    answer.json()
}

fn names(page: &Value) -> Vec<String> {
    page["topics"].as_array().unwrap().iter().map(|topic| topic["name"].as_str().unwrap().to_owned()).collect()
}

fn with_topics(paths: impl IntoIterator<Item = String>) -> Bed {
    let mut bed = Bed::furnished();
    paths.into_iter().for_each(|path| drop(bed.ok(Put, &format!("/admin/v2/{path}"), "")));
    bed
}

#[test]
fn pages_name_every_topic_once_and_a_search_goes_through_all() {
    let single = (0..620).map(|index| format!("persistent/acme/orders/t{index:03}"));
    let mut bed = with_topics(single.chain(["persistent/globex/events/Last".to_owned()]));
    bed.ok(Put, "/admin/v2/persistent/acme/orders/t100x/partitions", "120");
    bed.ok(Put, "/admin/v2/non-persistent/acme/orders/a/partitions", "2");
    let mut expected: Vec<String> = (0..620).map(|index| format!("persistent://acme/orders/t{index:03}")).collect();
    expected.insert(101, "persistent://acme/orders/t100x".to_owned());
    expected.extend(["non-persistent://acme/orders/a", "persistent://globex/events/Last"].map(str::to_owned));
    let mut seen: Vec<String> = Vec::new();
    loop {
        let page = get(&mut bed, &format!("topics?limit=89&after={}", seen.last().map_or("", String::as_str)));
        seen.extend(names(&page));
        if page["hasMore"] == false {
            break;
        }
    }
    assert_eq!(seen, expected);
    assert_eq!(names(&get(&mut bed, "topics?search=+EVENTS/la")), ["persistent://globex/events/Last"]);
    let found = get(&mut bed, "topics/acme/orders?search=persistent://acme/orders/t100x");
    assert_eq!(found["topics"], json!([{ "name": "persistent://acme/orders/t100x", "partitions": 120 }]));
    assert_eq!(bed.refused(Get, &format!("{CONSOLE}/topics?limit=0"), "").0, 412);
    assert_eq!(get(&mut bed, "figures")["total"]["loaded"], bed.broker.stats(bed.now).topics, "in several portions");
}

#[test]
fn a_snapshot_serves_until_it_is_old_and_looking_loads_nothing() {
    let mut bed = with_topics(["persistent/acme/orders/a".to_owned()]);
    assert_eq!(get(&mut bed, "figures")["total"]["loaded"], 1);
    bed.ok(Put, "/admin/v2/persistent/acme/orders/a/unload", "");
    assert_eq!(get(&mut bed, "figures/acme")["total"]["loaded"], 1, "the same snapshot");
    bed.pass(Duration::from_secs(2));
    assert_eq!(names(&get(&mut bed, "topics")), ["persistent://acme/orders/a"]);
    get(&mut bed, "lags");
    let figures = get(&mut bed, "figures?topic=persistent://acme/orders/a&rank=backlog");
    assert_eq!((&figures["total"]["loaded"], &figures["topicCount"]), (&json!(0), &json!(1)));
    assert_eq!(bed.broker.stats(bed.now).topics, 0, "console I1");
}

#[test]
fn nobody_is_told_of_another_tenant_whatever_the_query_names() {
    let mut bed = with_topics(["persistent/acme/orders/a", "persistent/globex/events/b"].map(str::to_owned));
    assert!(get(&mut bed, "figures?tenants&topic=globex/events/b").to_string().contains("globex/events/b"));
    let query = "?tenants&rank=stored&topic=globex/events/b&topic=acme/orders/a&after=globex/events/a";
    for (role, paths) in [
        ("boss", &["caller", "topics/acme", "figures/acme", "lags/acme"][..]),
        ("consumer", &["caller", "topics/acme/orders", "figures/acme/orders"]),
    ] {
        bed.become_role(Some(role));
        for path in paths {
            let told = get(&mut bed, &format!("{path}{query}")).to_string();
            assert!(!told.contains("globex"), "console I2: {role} {path}: {told}");
            assert!(told.contains("acme") || path.starts_with("lags"), "{role} {path}: {told}");
        }
    }
    assert_eq!(get(&mut bed, "figures/acme/orders?tenants")["tenants"], json!({}), "quotas are for admins");
}
