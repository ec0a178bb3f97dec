//! Revoked tokens: who may see and change the list, and what it holds.

use super::bed::Bed;
use crate::Method::{Delete, Get, Put};
use serde_json::json;

const PATH: &str = "/admin/v2/meridian/revoked-tokens";

#[test]
fn tokens_are_revoked_listed_and_restored() {
    let mut bed = Bed::furnished();
    let (now, until) = (bed.now.wall_ms, bed.now.wall_ms + 60_000);
    assert_eq!(bed.get(PATH), json!([]));
    bed.ok(Put, PATH, r#"{"id":"t/1","reason":"lost laptop"}"#);
    bed.ok(Put, PATH, &format!(r#"{{"subject":"alice","issuedBefore":{now},"until":{until}}}"#));
    let one = json!({ "id": "t/1", "revokedAt": now, "revokedBy": "super", "reason": "lost laptop" });
    let all =
        json!({ "subject": "alice", "revokedAt": now, "revokedBy": "super", "issuedBefore": now, "until": until });
    assert_eq!(bed.get(PATH), json!([one, all]));
    bed.ok(Delete, &format!("{PATH}?id=t%2F1"), "");
    assert_eq!(bed.get(PATH), json!([all]));
    bed.ok(Put, PATH, r#"{"subject":"alice"}"#);
    assert_eq!(
        bed.get(PATH),
        json!([{ "subject": "alice", "revokedAt": now, "revokedBy": "super" }]),
        "the newer one replaces the older"
    );
    let (status, reason) = bed.refused(Delete, &format!("{PATH}?id=t%2F1"), "");
    assert_eq!((status, reason.as_str()), (404, "the token with the id 't/1' is not revoked"));
}

#[test]
fn only_super_users_see_and_change_the_list() {
    let mut bed = Bed::furnished();
    for role in [None, Some("boss"), Some("producer")] {
        bed.become_role(role);
        for (method, body) in [(Get, ""), (Put, r#"{"subject":"alice"}"#), (Delete, "")] {
            assert_eq!(bed.refused(method, PATH, body).0, 401, "{role:?} {method:?}");
        }
    }
}

#[test]
fn a_revocation_that_names_nobody_or_two_or_is_misspelt_is_refused() {
    let mut bed = Bed::furnished();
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
        assert_eq!(bed.refused(Put, PATH, body).0, status, "{body}");
    }
    assert_eq!(bed.refused(Delete, PATH, "").0, 412);
    assert_eq!(bed.get(PATH), json!([]));
}

#[test]
fn what_has_ended_is_not_listed_and_makes_room() {
    let mut bed = Bed::furnished();
    let until = bed.now.wall_ms + 1000;
    for id in ["a", "b"] {
        bed.ok(Put, PATH, &format!(r#"{{"id":"{id}","until":{until}}}"#));
    }
    bed.now.wall_ms = until;
    assert_eq!(bed.get(PATH), json!([]));
    for id in ["c", "d", "e"] {
        bed.ok(Put, PATH, &format!(r#"{{"id":"{id}"}}"#));
    }
    assert_eq!(bed.broker.core().directory.revocations().len(), 3);
}
