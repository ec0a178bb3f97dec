//! Limits on schemas and on JSON bodies.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Post, Put};
use serde_json::json;
use std::time::Duration;

const USAGE: &str = "/admin/v2/tenants/acme/usage";

fn path(topic: &str) -> String {
    format!("/admin/v2/schemas/acme/orders/{topic}/schema")
}

/// A record with one optional field and a comment of this length.
fn upload(field: &str, comment_bytes: usize) -> String {
    let fields = json!([{ "name": field, "type": "int", "default": 0 }]);
    let definition = json!({ "type": "record", "name": "R", "doc": "x".repeat(comment_bytes), "fields": fields });
    json!({ "type": "AVRO", "schema": definition.to_string() }).to_string()
}

fn with_quota(quota: &str, limit: u64) -> Fixture {
    let mut fixture = Fixture::seeded();
    fixture.ok(Post, "/admin/v2/tenants/acme", &json!({ "allowedClusters": ["east"], quota: limit }).to_string());
    fixture
}

#[test]
fn a_restore_chooses_the_number_of_a_new_version() {
    let mut fixture = Fixture::seeded();
    for (field, query, version) in
        [("a", "?minVersion=3", 3), ("b", "?minVersion=1", 4), ("c", "?minVersion=1001", 1001)]
    {
        fixture.ok(Post, &format!("{}{query}", path("t")), &upload(field, 0));
        assert_eq!(fixture.get(&path("t"))["version"], version);
    }
    assert!(fixture.rejected(Post, &format!("{}?minVersion=-1", path("t")), &upload("d", 0)).1.contains("minVersion"));
}

#[test]
fn schemas_count_as_stored_bytes_until_they_are_erased() {
    let mut fixture = with_quota("maxStoredBytes", 25_000);
    let uploads = ["a", "b", "c"].map(|topic| (path(topic), upload("f", 10_000)));
    let mut statuses = fixture.post_together(uploads.into_iter());
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 200, 412]);
    assert!((20_000..21_000).contains(&fixture.get(USAGE)["schemaBytes"].as_u64().unwrap()));
    fixture.ok(Post, &path("a"), &upload("f", 10_000));

    fixture.ok(Delete, &path("a"), "");
    assert!(
        fixture.rejected(Post, &path("c"), &upload("f", 10_000)).1.contains("maxStoredBytes"),
        "it is still readable"
    );
    fixture.ok(Delete, &format!("{}?force=true", path("a")), "");
    fixture.ok(Post, &path("c"), &upload("f", 10_000));
    for topic in ["b", "c"] {
        fixture.ok(Delete, &format!("{}?force=true", path(topic)), "");
    }
    assert_eq!(fixture.get(USAGE)["schemaBytes"], 0);
}

#[test]
fn schemas_of_topics_that_do_not_exist_count_towards_the_limit_on_topics() {
    let mut fixture = with_quota("maxTopics", 1);
    fixture.ok(Post, &path("planned"), &upload("f", 0));
    fixture.ok(Post, &path("planned"), &upload("g", 0));
    let (status, reason) = fixture.rejected(Post, &path("real"), &upload("f", 0));
    assert!(status == 412 && reason.contains("maxTopics"), "{status} {reason}");
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/real", "");
    fixture.ok(Post, &path("real"), &upload("f", 0));
}

#[test]
fn a_long_list_of_versions_is_written_in_several_steps() {
    let mut fixture = Fixture::seeded();
    for field in ["a", "b", "c"] {
        fixture.ok(Post, &path("t"), &upload(field, 200_000));
    }
    let id = fixture.start(Get, &format!("{}s", path("t")), "");
    for _ in 0..2 {
        assert_eq!(fixture.response_to(id), None);
        fixture.advance(Duration::ZERO);
    }
    let list = fixture.response_to(id).unwrap().json();
    let versions: Vec<_> = list["getSchemaResponses"].as_array().unwrap().iter().map(|one| &one["version"]).collect();
    assert_eq!(versions, [0, 1, 2]);
    assert_eq!(fixture.get("/admin/v2/schemas/acme/orders/t/metadata")["index"][2]["version"], 2);
    assert_eq!(fixture.rejected(Post, &path("t"), &upload("d", 512 * 1024)).0, 422);
}

#[test]
fn a_body_with_too_many_objects_is_refused_but_brackets_in_strings_do_not_count() {
    let mut fixture = Fixture::seeded();
    let many = format!("[{}]", vec!["{}"; 50_000].join(","));
    let (status, reason) = fixture.rejected(Post, &path("t"), &many);
    assert!(status == 400 && reason.contains("the limit is 50000"), "{reason}");
    assert_eq!(fixture.rejected(Post, &path("t"), &"[".repeat(10_000)).0, 400);
    fixture.ok(Post, &path("t"), &json!({ "type": "STRING", "properties": { "\"\\": many } }).to_string());
}

#[test]
fn what_is_read_can_be_posted_again_as_the_same_schema() {
    let mut fixture = Fixture::seeded();
    let nested = |depth| format!("{}\"int\"{}", r#"{"items":"#.repeat(depth), r#","type":"array"}"#.repeat(depth));
    let pair = |value: &str| ("KEY_VALUE", json!({ "key": "", "value": value }).to_string());
    let schemas = [("EXTERNAL", String::new()), pair("/* c */ \"int\""), pair("\"int\""), pair(&nested(127))];
    for (number, (kind, text)) in schemas.into_iter().enumerate() {
        let path = path(&format!("t{number}"));
        fixture.ok(Post, &path, &json!({ "type": kind, "schema": text }).to_string());
        let shown = fixture.get(&path);
        assert_eq!(shown["type"], kind);
        let again = fixture.ok(Post, &path, &json!({ "type": kind, "schema": shown["data"] }).to_string());
        assert_eq!(again.json()["version"]["version"], shown["version"]);
    }
}

#[test]
fn a_schema_that_java_cannot_parse_gets_a_warning_header() {
    let mut fixture = Fixture::seeded();
    let mut warning = |field: &str| {
        let headers = fixture.ok(Post, &path("t"), &upload(field, 0)).headers;
        headers.into_iter().find(|(name, _)| name == "Warning").map(|(_, value)| value)
    };
    assert_eq!(warning("plain"), None);
    let text = warning("b\r\n\"é").unwrap();
    assert!(
        text.starts_with("299 - \"topic persistent://acme/orders/t") && text.contains(r#"field 'b??\"\\u{e9}'"#),
        "{text}"
    );
}
