//! Tests of the routes for delayed messages.

use super::scripted::{exec, get, remote_topics};
use crate::AdminEffect;
use crate::Method::{Delete, Get, Put};
use api::admin_command::{AdminReply, TopicOp};
use api::delayed::{DelayedMessage, DelayedOp, DelayedPage};
use base::{EntryId, LedgerId, Position, TopicName};
use serde_json::json;

const DELAYED: &str = "/admin/v2/persistent/acme/orders/p/delayedMessages";
const ID: Position = Position { ledger: LedgerId(7), entry: EntryId(3) };

#[test]
fn a_page_merges_the_partitions_and_its_token_reaches_each() {
    let page = get(&mut remote_topics(), &format!("{DELAYED}?limit=1&after=5:7:3"), |topic, op| {
        let after = Some(DelayedMessage { due_ms: 5, id: ID });
        assert_eq!(op, TopicOp::Delayed(DelayedOp::List { after, limit: 1 }));
        let (due_ms, ledger) = if topic == "p-partition-0" { (20, 7) } else { (10, 8) };
        let messages = vec![DelayedMessage { due_ms, id: Position::new(LedgerId(ledger), 0) }];
        AdminReply::Delayed(Box::new(DelayedPage { messages, has_more: false, total: 2 }))
    });
    let messages = json!([{ "messageId": "8:0:1", "deliverAt": 10 }]);
    assert_eq!(page.json(), json!({ "messages": messages, "total": 4, "next": "10:8:0" }));
}

#[test]
fn a_change_goes_to_the_partition_in_the_id_and_is_audited_with_it() {
    let mut fixture = remote_topics();
    let path = format!("{DELAYED}/7:3:1");
    for (method, body, expected) in [
        (Delete, "", DelayedOp::Cancel { id: ID }),
        (Put, r#"{"deliverAt":9}"#, DelayedOp::Reschedule { id: ID, due_ms: 9 }),
    ] {
        let done = exec(&mut fixture, (method, &path, body), |topic, op| {
            assert_eq!((topic, op), ("p-partition-1", TopicOp::Delayed(expected.clone())));
            AdminReply::Done
        });
        assert_eq!(done.status, 204);
        assert!(fixture.audited.pop().unwrap().request.ends_with(&path));
    }
}

#[test]
fn requests_for_a_topic_that_was_just_created_wait_until_this_node_sees_it() {
    let mut fixture = remote_topics();
    let topic = TopicName::parse("persistent://acme/orders/new").unwrap();
    let writes = vec![meta_api::Write::Put { key: tenancy::keys::topic_key(&topic), value: "{}".into() }];
    let (_, events) = fixture.meta.apply(&meta_api::MetaRequest::Txn { compare: Vec::new(), writes });
    let list = "/admin/v2/persistent/acme/orders/new/delayedMessages";
    let message = format!("{list}/7:3");
    let lookup = "/topics/persistent/acme/orders/new/keys/k";
    for (method, path, body) in
        [(Get, list, ""), (Delete, &message, ""), (Put, &message, r#"{"deliverAt":9}"#), (Get, lookup, "")]
    {
        fixture.start(method, path, body);
    }
    fixture.apply_events(events);
    let forwarded = fixture.out.iter().filter(|effect| matches!(effect, AdminEffect::PeerRequest { .. }));
    assert_eq!(forwarded.count(), 4);
}

#[test]
fn bad_input_is_refused() {
    let mut fixture = remote_topics();
    for (method, rest, body, status, part) in [
        (Get, "?limit=1001", "", 412, "from 1 to 1000"),
        (Get, "?after=7:3", "", 412, "previous page"),
        (Delete, "/7", "", 412, "LEDGER:ENTRY"),
        (Delete, "/7:3", "", 412, "has 3 partitions"),
        (Delete, "/7:3:3", "", 412, "has 3 partitions"),
        (Put, "/7:3:0", "", 400, "deliverAt"),
        (Put, "/7:3:0", r#"{"deliverAt":-1}"#, 400, "deliverAt"),
    ] {
        let (found, reason) = fixture.rejected(method, &format!("{DELAYED}{rest}"), body);
        assert!(found == status && reason.contains(part), "{rest}: {found} {reason}");
    }
}
