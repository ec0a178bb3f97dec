//! Tests of the token revocation list and its permissions.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Put};
use serde_json::json;

const PATH: &str = "/admin/v2/meridian/revoked-tokens";

#[test]
fn tokens_are_revoked_listed_and_restored() {
    let mut fixture = Fixture::seeded();
    let now = fixture.now.wall_ms;
    let until = fixture.now.wall_ms + 60_000;
    assert_eq!(fixture.get(PATH), json!([]));
    fixture.ok(Put, PATH, r#"{"id":"t/1","reason":"lost laptop"}"#);
    fixture.ok(Put, PATH, &format!(r#"{{"subject":"alice","issuedBefore":{now},"until":{until}}}"#));
    let one = json!({ "id": "t/1", "revokedAt": now, "revokedBy": "super", "reason": "lost laptop" });
    let all =
        json!({ "subject": "alice", "revokedAt": now, "revokedBy": "super", "issuedBefore": now, "until": until });
    assert_eq!(fixture.get(PATH), json!([one, all]));
    fixture.ok(Delete, &format!("{PATH}?id=t%2F1"), "");
    assert_eq!(fixture.get(PATH), json!([all]));
    fixture.ok(Put, PATH, r#"{"subject":"alice"}"#);
    assert_eq!(
        fixture.get(PATH),
        json!([{ "subject": "alice", "revokedAt": now + 1, "revokedBy": "super" }]),
        "the newer one replaces the older, and has a later time also in the same millisecond"
    );
    let (status, reason) = fixture.rejected(Delete, &format!("{PATH}?id=t%2F1"), "");
    assert_eq!((status, reason.as_str()), (404, "the token with the id 't/1' is not revoked"));
}

#[test]
fn only_super_users_see_and_change_the_list() {
    let mut fixture = Fixture::seeded();
    for role in [None, Some("boss"), Some("producer")] {
        fixture.set_role(role);
        for (method, body) in [(Get, ""), (Put, r#"{"subject":"alice"}"#), (Delete, "")] {
            assert_eq!(fixture.rejected(method, PATH, body).0, 401, "{role:?} {method:?}");
        }
    }
}

#[test]
fn invalid_revocations_are_rejected() {
    let mut fixture = Fixture::seeded();
    for (body, status) in [
        ("", 400),
        ("{}", 412),
        (r#"{"id":"a","subject":"b"}"#, 412),
        (r#"{"subject":"a\nb"}"#, 412),
        (r#"{"id":"eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhIn0.c2ln"}"#, 412),
        (r#"{"subject":"a","until":1}"#, 412),
        (r#"{"subject":"a","issuedbefor":1}"#, 400),
        (r#"{"subject":"a","until":"tomorrow"}"#, 400),
    ] {
        assert_eq!(fixture.rejected(Put, PATH, body).0, status, "{body}");
    }
    assert_eq!(fixture.rejected(Delete, PATH, "").0, 412);
    assert_eq!(fixture.get(PATH), json!([]));
}

#[test]
fn expired_revocations_are_unlisted_and_replaced() {
    let mut fixture = Fixture::seeded();
    let until = fixture.now.wall_ms + 1000;
    for id in ["a", "b"] {
        fixture.ok(Put, PATH, &format!(r#"{{"id":"{id}","until":{until}}}"#));
    }
    fixture.now.wall_ms = until;
    assert_eq!(fixture.get(PATH), json!([]));
    for id in ["c", "d", "e"] {
        fixture.ok(Put, PATH, &format!(r#"{{"id":"{id}"}}"#));
    }
    assert_eq!(fixture.broker.core().directory.revocations().len(), 3);
}
