//! Tests of the key lookup: paths, responses, partitions and limits.

use super::scripted::{get, header, remote_topics};
use crate::Method::{Get, Post};
use api::admin_command::{AdminFailure, AdminReply, FailureCause, FailureKind, MessageIdView, TopicOp};
use api::key_lookup::{KEY_BYTES_MAX, KeyValue};
use base::{LedgerId, Position};
use serde_json::json;

const ORDERS: &str = "/topics/persistent/acme/orders";

fn value(publish_time_ms: u64, payload: Option<&str>) -> AdminReply {
    AdminReply::Key(Some(Box::new(KeyValue {
        id: MessageIdView { position: Position::new(LedgerId(7), 3), partition: -1, batch_index: -1 },
        publish_time_ms,
        event_time_ms: None,
        properties: [("a\r\nb".to_owned(), "ü".to_owned())].into(),
        schema_version: None,
        payload: payload.map(Vec::from),
    })))
}

#[test]
fn i3_a_value_of_another_node_is_returned_without_a_redirect_and_never_as_a_page() {
    let found = get(&mut remote_topics(), &format!("{ORDERS}/t/keys/k"), |_, _| value(1000, Some("<script>")));
    assert_eq!((found.status, found.body.as_str()), (200, "<script>"));
    for (name, expected) in [
        ("X-Pulsar-Message-ID", "7:3"),
        ("X-Pulsar-PROPERTY", r#"{"a\r\nb":"\u00fc"}"#),
        ("X-Content-Type-Options", "nosniff"),
        ("Content-Security-Policy", "default-src 'none'; sandbox"),
        ("Cache-Control", "no-store"),
    ] {
        assert_eq!(header(&found, name), Some(expected));
    }
}

#[test]
fn a_key_reaches_the_topic_byte_for_byte() {
    let mut fixture = remote_topics();
    for (rest, expected) in [
        ("/a/b//c/", &b"a/b//c/"[..]),
        ("/a%2Fb%25+", b"a/b%+"),
        ("/%C3%BC%FF%00", b"\xc3\xbc\xff\0"),
        ("?key=..", b".."),
        ("?x=1&key=a+%2B%FF", b"a +\xff"),
        ("?key=", b""),
    ] {
        let found = get(&mut fixture, &format!("{ORDERS}/a+b/keys{rest}"), |topic, op| {
            assert_eq!((topic, op), ("a+b", TopicOp::GetKey { key: expected.to_vec() }));
            value(1, Some(""))
        });
        assert_eq!(found.status, 200, "{rest}");
    }
}

#[test]
fn a_missing_key_differs_from_a_missing_topic() {
    let mut fixture = remote_topics();
    let path = format!("{ORDERS}/t/keys/k");
    for (reply, state) in [(AdminReply::Key(None), "unknown"), (value(1, None), "deleted")] {
        let missing = get(&mut fixture, &path, |_, _| reply.clone());
        assert_eq!((missing.status, header(&missing, "X-Meridian-Key")), (404, Some(state)));
    }
    let missing = fixture.exec(Get, &format!("{ORDERS}/none/keys/k"), "");
    assert_eq!((missing.status, header(&missing, "X-Meridian-Key")), (404, None));
}

#[test]
fn bad_requests_are_refused_before_any_topic_is_asked() {
    let mut fixture = remote_topics();
    for (path, status, part) in [
        (format!("{ORDERS}/t/keys/"), 400, "the key is missing"),
        (format!("{ORDERS}/t/keys/50%"), 400, "%25"),
        (format!("{ORDERS}/t/keys/{}", "k".repeat(KEY_BYTES_MAX + 1)), 414, "at most 16384"),
        ("/topics/non-persistent/acme/orders/t/keys/k".to_owned(), 405, "non-persistent"),
    ] {
        let (found, reason) = fixture.rejected(Get, &path, "");
        assert!(found == status && reason.contains(part), "{found} {reason}");
    }
    assert_eq!(fixture.rejected(Post, &format!("{ORDERS}/t/keys/k"), "").0, 405);
    fixture.set_role(None);
    assert!(fixture.rejected(Get, &format!("{ORDERS}/t/keys/k?token=x"), "").1.contains("token"));
    assert!(fixture.out.is_empty());
}

#[test]
fn i1_the_latest_publish_time_of_all_used_partitions_wins_and_a_tombstone_counts() {
    let mut fixture = remote_topics();
    let mut look_up = |first: AdminReply, second: AdminReply| {
        let found = get(&mut fixture, &format!("{ORDERS}/p/keys/k"), |topic, _| match topic {
            "p-partition-0" => first.clone(),
            "p-partition-1" => second.clone(),
            other => panic!("{other} was never used"),
        });
        (found.status, header(&found, "X-Pulsar-Message-ID").unwrap_or_default().to_owned())
    };
    assert_eq!(look_up(value(9, Some("new")), value(5, Some("old"))), (200, "7:3:0".into()));
    assert_eq!(look_up(value(5, None), value(5, Some("tie"))), (200, "7:3:1".into()));
    assert_eq!(look_up(value(5, Some("only")), AdminReply::Key(None)), (200, "7:3:0".into()));
    assert_eq!(look_up(value(9, None), value(5, Some("old"))).0, 404);
    let down = AdminReply::Failed(AdminFailure::new(FailureKind::Unavailable, "down"));
    assert_eq!(look_up(value(9, Some("stale")), down).0, 503, "I2");
    let throttled = AdminReply::Failed(AdminFailure::new(FailureKind::TooMany, "dispatch rate"));
    assert_eq!(look_up(throttled, AdminReply::Key(None)).0, 429);
}

#[test]
fn a_value_that_is_too_large_to_forward_is_fetched_from_its_owner() {
    let too_large = |_: &str, _| {
        AdminReply::Failed(
            AdminFailure::new(FailureKind::TooMany, "too large").with_cause(FailureCause::ResponseTooLarge),
        )
    };
    let moved = get(&mut remote_topics(), &format!("{ORDERS}/t/keys/a/b"), too_large);
    let location = format!("http://10.0.0.2:8080{ORDERS}/t/keys?key=a%2Fb");
    assert_eq!((moved.status, header(&moved, "Location")), (307, Some(location.as_str())));
}

#[test]
fn lookups_do_not_count_against_the_admin_rate() {
    let mut fixture = remote_topics();
    fixture.ok(Post, "/admin/v2/tenants/acme", r#"{"allowedClusters":["east"],"adminRate":1}"#);
    fixture.set_role(Some("consumer"));
    for _ in 0..10 {
        assert_eq!(get(&mut fixture, &format!("{ORDERS}/t/keys/k"), |_, _| value(1, Some("v"))).status, 200);
    }
    fixture.get("/admin/v2/persistent/acme/orders");
}

#[test]
fn offset_translations_do_not_count_against_the_admin_rate() {
    let mut fixture = remote_topics();
    fixture.ok(Post, "/admin/v2/tenants/acme", r#"{"allowedClusters":["east"],"adminRate":1}"#);
    fixture.set_role(Some("consumer"));
    let path = "/admin/v2/persistent/acme/orders/t/translatedOffset?redirect=false&region=2&offset=5";
    for _ in 0..10 {
        assert_eq!(get(&mut fixture, path, |_, _| AdminReply::Translated { offset: 5, leader_epoch: 0 }).status, 200);
    }
}

#[test]
fn the_console_gets_json() {
    let mut fixture = remote_topics();
    let path = "/admin/v2/meridian/console/key/persistent/acme/orders/t?key=k";
    assert_eq!(get(&mut fixture, path, |_, _| value(1, Some("v"))).json()["message"]["payload"], "dg==");
    assert_eq!(get(&mut fixture, path, |_, _| value(1, None)).json(), json!({ "isDeleted": true }));
}

#[test]
fn a_value_counts_against_the_quota_of_its_reader() {
    let mut fixture = remote_topics();
    fixture.ok(Post, "/admin/v2/tenants/acme/roleQuotas", r#"{"*":{"dispatchBytes":1}}"#);
    let statuses =
        [(); 2].map(|()| get(&mut fixture, &format!("{ORDERS}/t/keys/k"), |_, _| value(1, Some("a value"))).status);
    assert_eq!(statuses, [200, 429]);
}
