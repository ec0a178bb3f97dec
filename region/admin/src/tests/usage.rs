//! Tests of tenant usage reports.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Put};
use serde_json::json;

const ACME: &str = "/admin/v2/tenants/acme/usage";
const ALL: &str = "/admin/v2/meridian/usage";

/// Two nodes have counted `acme/orders`; the second has trimmed what the first stored.
fn fixture() -> Fixture {
    let mut bed = Fixture::seeded();
    for (key, record) in [
        ("acme/orders/1", r#"{"msgIn":3,"storedBytes":100}"#),
        ("acme/orders/2", r#"{"msgIn":4,"storedBytes":-60}"#),
        ("acme/gone/1", r#"{"msgIn":10,"bytesEgress":9}"#),
        ("acme2/x/1", r#"{"msgIn":1000}"#),
        ("=sum/x/1", r#"{"msgIn":5}"#),
    ] {
        bed.put(format!("/usage/{key}"), record.into());
    }
    bed
}

#[test]
fn a_tenants_admin_gets_the_sum_over_nodes_and_namespaces_and_nothing_of_others() {
    let mut bed = fixture();
    bed.set_role(Some("boss"));
    let usage = bed.get(ACME);
    assert_eq!([&usage["msgIn"], &usage["storedBytes"], &usage["bytesEgress"], &usage["msgOut"]], [17, 40, 9, 0]);
    let rows = usage["namespaces"].as_array().unwrap().iter();
    let rows: Vec<_> = rows.map(|row| json!([row["namespace"], row["deleted"], row["msgIn"]])).collect();
    assert_eq!(rows, [json!(["acme/gone", true, 10]), json!(["acme/orders", false, 7])]);
    assert_eq!([bed.rejected(Get, ALL, "").0, bed.rejected(Get, "/admin/v2/tenants/globex/usage", "").0], [401, 403]);
    assert!(bed.rejected(Get, &format!("{ACME}?format=xml"), "").1.contains("write json or csv"));
}

#[test]
fn csv_has_a_row_for_each_namespace_and_no_formula() {
    let table = fixture().ok(Get, &format!("{ALL}?Format=CSV"), "").body;
    let lines: Vec<&str> = table.split_terminator("\r\n").collect();
    assert!(lines[0].starts_with("region,tenant,namespace,msgIn,bytesIn,msgOut,") && lines.len() == 5, "{table}");
    assert_eq!(lines[1], "east,'=sum,'=sum/x,5,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0");
    assert_eq!(lines[3], "east,acme,acme/orders,7,0,0,0,0,0,0,0,0,0,0,40,0,0,0,0,0,0,0,0,0,0");
}

#[test]
fn records_are_summed_across_pages() {
    let mut bed = fixture();
    (0..1_100).for_each(|number| bed.put(format!("/usage/acme/n{number}/1"), r#"{"msgOut":1}"#.into()));
    assert_eq!(bed.get(ACME)["msgOut"], 1_100);
}

#[test]
fn a_deleted_tenant_can_be_billed_until_another_takes_its_name() {
    let mut bed = fixture();
    let tenant = r#"{"allowedClusters":["east"]}"#;
    bed.ok(Put, "/admin/v2/tenants/brief", tenant);
    bed.put("/usage/brief/x/1".to_owned(), r#"{"msgIn":8}"#.into());
    assert_eq!(bed.rejected(Put, "/admin/v2/tenants/brief", tenant).0, 409);
    bed.ok(Delete, "/admin/v2/tenants/brief", "");
    assert_eq!(bed.rejected(Get, "/admin/v2/tenants/brief/usage", "").0, 404);
    let all = bed.get(ALL);
    let brief = all.as_array().unwrap().iter().find(|row| row["tenant"] == "brief").unwrap();
    assert_eq!(json!([brief["deleted"], brief["msgIn"]]), json!([true, 8]));
    assert_eq!(bed.rejected(Put, "/admin/v2/tenants/brief", "{}").0, 412);
    assert_eq!(bed.get(ALL), all, "a request that is refused takes nothing away");
    bed.ok(Put, "/admin/v2/tenants/brief", tenant);
    assert_eq!(bed.get("/admin/v2/tenants/brief/usage")["msgIn"], 0);
}
