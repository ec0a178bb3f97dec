//! Tests of the register of tables' files.

use super::fixture::Fixture;
use crate::Method::{Delete, Post, Put};
use serde_json::{Value, json};
use std::time::Duration;

const FILES: &str = "/admin/v2/worker/table-files";
const VIEW: &str = "/admin/v2/worker/view";
const NAMESPACE: &str = "/admin/v2/namespaces/acme/orders";

fn path(id: u64) -> String {
    format!("{FILES}/acme/orders/{id:016x}")
}

/// Reports tables of 100 bytes at once, and returns the incarnation of their catalog.
fn add_tables(fixture: &mut Fixture, count: u64) -> Value {
    fixture.ok(Put, "/admin/v2/worker/topics/acme/orders/__transaction_functions", "");
    let catalog = fixture.get(VIEW)["namespaces"][0]["catalog"].take();
    let report = |id| (path(id), json!({ "table": id, "catalog": catalog, "bytes": 100 }).to_string());
    assert!(fixture.send_together(Put, (0..count).map(report)).iter().all(|status| *status == 200));
    catalog
}

fn usage(fixture: &mut Fixture) -> [Value; 2] {
    ["storedBytes", "tableBytes"].map(|name| fixture.get("/admin/v2/tenants/acme/usage")[name].take())
}

fn listed(fixture: &mut Fixture, query: &str) -> Vec<Value> {
    let mut tables = Vec::new();
    let mut after = Some(String::new());
    while let Some(key) = after {
        let page = fixture.get(&format!("{FILES}?{query}&after={key}"));
        tables.extend(page["records"].as_array().unwrap().iter().map(|record| record["table"].clone()));
        after = page["next"].as_str().map(str::to_owned);
    }
    tables
}

#[test]
fn i1_tables_count_in_the_stored_bytes_and_their_quota() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Post, "/admin/v2/tenants/acme", r#"{"allowedClusters":["east"],"maxStoredBytes":400}"#);
    add_tables(&mut fixture, 3);
    assert_eq!(usage(&mut fixture), [300, 300]);
    assert_eq!(fixture.ok(Put, &path(0), r#"{"bytes":200}"#).json()["storageFull"], true);
    assert_eq!(fixture.get(VIEW)["tenants"]["acme"]["tablesFull"], true);
    for _ in 0..2 {
        assert_eq!(fixture.ok(Delete, &path(1), "").json()["storageFull"], false);
        assert_eq!(usage(&mut fixture), [300, 300]);
    }
}

#[test]
fn i2_only_the_deletion_of_a_namespace_marks_its_tables() {
    let mut fixture = Fixture::seeded();
    add_tables(&mut fixture, 5);
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/t", "");
    assert_eq!(fixture.rejected(Delete, NAMESPACE, "").0, 409);
    fixture.ok(Put, "/admin/v2/namespaces/acme/order", "");
    fixture.ok(Delete, "/admin/v2/namespaces/acme/order", "");
    assert_eq!(["", "deleted"].map(|query| listed(&mut fixture, query).len()), [5, 0]);
    fixture.ok(Delete, "/admin/v2/persistent/acme/orders/t", "");
    fixture.ok(Delete, NAMESPACE, "");
    assert_eq!(usage(&mut fixture), [0, 0]);
    fixture.ok(Delete, &format!("{}?deleted", path(3)), "");
    assert_eq!(listed(&mut fixture, "deleted"), [0, 1, 2, 4]);
}

#[test]
fn i3_a_late_worker_changes_nothing_in_a_new_namespace() {
    let mut fixture = Fixture::seeded();
    let old = add_tables(&mut fixture, 1);
    fixture.ok(Delete, NAMESPACE, "");
    fixture.advance(Duration::from_secs(1));
    fixture.ok(Put, NAMESPACE, "");
    add_tables(&mut fixture, 0);
    assert_eq!(fixture.rejected(Put, &path(0), &json!({ "table": 0, "catalog": old }).to_string()).0, 409);
    fixture.ok(Put, &path(0), r#"{"bytes":200}"#);
    assert_eq!(["", "deleted"].map(|query| listed(&mut fixture, query).len()), [0, 1]);
    let login = json!({ "function": "acme/orders/f", "id": "0".repeat(16), "scope": "tenant", "catalog": old });
    assert_eq!(fixture.rejected(Post, "/admin/v2/worker/token", &login.to_string()).0, 409);
}

#[test]
fn the_response_and_a_metric_report_files_that_no_worker_has_deleted() {
    for deleted in [NAMESPACE, "/admin/v2/tenants/acme?force=true"] {
        let mut fixture = Fixture::seeded();
        add_tables(&mut fixture, 2);
        let warnings = fixture.ok(Delete, deleted, "").warnings().concat();
        assert!(warnings.contains("(2) remain until it is deleted and a worker runs in: east"), "{warnings}");
        fixture.ok(Delete, &format!("{}?deleted", path(0)), "");
        for count in [0, 1] {
            fixture.now.wall_ms += 1_000_000;
            let page = fixture.ok(crate::Method::Get, "/metrics?nodeOnly=true", "").body;
            assert!(page.contains(&format!("meridian_deleted_tables_overdue{{cluster=\"east\"}} {count}\n")), "{page}");
        }
    }
}
