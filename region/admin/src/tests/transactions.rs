//! Tests of `/admin/v3/transactions`.

use super::scripted::{exec, get, remote_topics};
use crate::Method::{Get, Post};
use api::admin_command::{AdminFailure, AdminReply, FailureKind, TopicOp};
use api::log_command::{CursorLayout, LedgerLayout, LogLayout};
use api::txn::{
    COORDINATOR_TOPIC, COORDINATORS, CoordinatorOp, CoordinatorStats, OpenTxn, ParticipantStats, PendingAcks, TxnInfo,
    TxnStatus,
};
use base::{LedgerId, Position, SubscriptionName, TopicName, TxnId};
use serde_json::{Value, json};

const API: &str = "/admin/v3/transactions";
const TXN: TxnId = TxnId { coordinator: 1, sequence: 17 };
const TOPIC: &str = "persistent://acme/orders/t";
const DOWN: &str = "persistent://acme/orders/p-partition-0";

fn at(entry: i64) -> Position {
    Position::new(LedgerId(7), entry)
}

/// Coordinator 1 has one transaction. It publishes to `t` and to a partition that is down, and acknowledges on `t`.
fn owner(topic: &str, op: TopicOp) -> AdminReply {
    let name = |text| TopicName::parse(text).unwrap();
    let subscription = SubscriptionName::parse("s").unwrap();
    let is_ours = topic.ends_with("-partition-1");
    match op {
        TopicOp::Coordinator(CoordinatorOp::Stats) => {
            AdminReply::Coordinator(Box::new(CoordinatorStats { unfinished: is_ours.into(), ..Default::default() }))
        }
        TopicOp::Coordinator(_) => AdminReply::Transactions(Vec::from_iter(is_ours.then(|| TxnInfo {
            txn: TXN,
            status: TxnStatus::Open,
            owner: Some("app".to_owned()),
            opened_ms: 1000,
            deadline_ms: 61_000,
            produced: [name(TOPIC), name(DOWN)].into(),
            acked: [(name(TOPIC), subscription)].into(),
        }))),
        TopicOp::Transactions if topic == "t" => {
            let acks = vec![PendingAcks { subscription, cumulative: Some(at(1)), individual: vec![at(3)] }];
            let open = vec![OpenTxn { txn: TXN, owner: None, deadline_ms: 61_000, first: Some(at(5)), acks }];
            AdminReply::Participant(Box::new(ParticipantStats { stable: at(4), open, aborted: 2 }))
        }
        TopicOp::Log(_) => {
            let cursor = CursorLayout {
                compacted_mark_delete: None,
                compacted_until: None,
                compacted_acked: Vec::new(),
                mark_delete: at(0),
                backlog: 5,
                acked: Vec::new(),
                batches: Vec::new(),
            };
            let mut log = json!({ "created_ms": 0, "properties": {}, "cursors": { "s": cursor } });
            log["ledgers"] =
                json!([LedgerLayout { id: LedgerId(7), entries: 6, bytes: 0, closed_ms: None, is_offloaded: false }]);
            AdminReply::Shape(Box::new(serde_json::from_value::<LogLayout>(log).unwrap()))
        }
        _ => AdminReply::Failed(AdminFailure::new(FailureKind::Unavailable, "down")),
    }
}

fn read(rest: &str) -> Value {
    get(&mut remote_topics(), &format!("{API}/{rest}"), owner).json()
}

#[test]
fn a_transaction_is_shown_with_the_positions_of_the_topics_that_respond() {
    let expected = json!({
        "txnId": "(1,17)", "status": "OPEN", "owner": "app", "openTimestamp": 1000, "timeoutAt": 60_000,
        "producedPartitions": { TOPIC: { "startPosition": "7:5", "aborted": false }, DOWN: { "aborted": false } },
        "ackedPartitions": { TOPIC: { "s": { "cumulativeAckPosition": "7:1" } } },
    });
    assert_eq!(read("transactionMetadata/1/17"), expected);
    assert_eq!(read("slowTransactions/0"), json!({ "(1,17)": expected }));
    assert_eq!(read("slowTransactions/0?coordinatorId=2"), json!({}));
    assert_eq!(
        read("slowTransactions/0?positions=false")["(1,17)"]["producedPartitions"][TOPIC],
        json!({ "aborted": false })
    );
}

#[test]
fn coordinators_are_shown_by_id() {
    assert_eq!(read("coordinators")[3]["id"], 3);
    let all = read("coordinatorStats");
    assert_eq!([&all["0"]["ongoingTxnSize"], &all["1"]["ongoingTxnSize"]], [0, 1]);
    assert_eq!(read("coordinatorStats?coordinatorId=1"), all["1"]);
}

#[test]
fn any_role_finds_the_coordinators_over_http_before_their_first_use() {
    let mut fixture = remote_topics();
    let path = COORDINATOR_TOPIC.replace("://", "/");
    fixture.ok(Post, "/admin/v2/namespaces/pulsar/system/autoTopicCreation", r#"{"allowAutoTopicCreation":false}"#);
    fixture.set_role(Some("stranger"));
    assert_eq!(fixture.get(&format!("/admin/v2/{path}/partitions"))["partitions"], COORDINATORS);
    assert_eq!(fixture.get(&format!("/lookup/v2/topic/{path}-partition-3"))["httpUrl"], "http://10.0.0.2:8080");
}

#[test]
fn topics_and_subscriptions_show_their_part() {
    let buffer = read("transactionBufferStats/acme/orders/t");
    assert_eq!([&buffer["maxReadPosition"], &buffer["ongoingTxnSize"]], [&json!("7:4"), &json!(1)]);
    assert_eq!(read("transactionInBufferStats/acme/orders/t/1/17")["startPosition"], "7:5");
    assert_eq!(read("transactionInBufferStats/acme/orders/t/1/18"), json!({ "aborted": false }));
    assert_eq!(read("pendingAckStats/acme/orders/t/s")["ongoingTxnSize"], 1);
    assert_eq!(read("transactionInPendingAckStats/acme/orders/t/s/1/17")["cumulativeAckPosition"], "7:1");
    assert!(
        read("pendingAckStats/acme/orders/t/other")["reason"].as_str().unwrap().contains("no durable subscription")
    );
    for (entry, state) in
        [(0, "MarkDelete"), (1, "PendingAck"), (2, "NotInPendingAck"), (3, "PendingAck"), (6, "InvalidPosition")]
    {
        assert_eq!(read(&format!("positionStatsInPendingAck/acme/orders/t/s/7/{entry}"))["state"], state);
    }
}

#[test]
fn an_abort_reaches_its_coordinator_and_is_audited() {
    let mut fixture = remote_topics();
    let path = format!("{API}/abortTransaction/1/17");
    let done = exec(&mut fixture, (Post, &path, ""), |topic, op| {
        assert_eq!(
            (topic, op),
            ("transaction_coordinator_assign-partition-1", TopicOp::Coordinator(CoordinatorOp::Abort(TXN)))
        );
        AdminReply::Done
    });
    assert_eq!(done.status, 204);
    assert_eq!(fixture.audited.pop().unwrap().request, format!("POST {path}"));
}

#[test]
fn bad_input_and_unsupported_routes_are_refused_with_a_reason() {
    let mut fixture = remote_topics();
    for (method, rest, status, part) in [
        (Get, "transactionMetadata/99/1", 404, "no transaction coordinator 99"),
        (Post, "abortTransaction/0/-1", 412, "'-1'"),
        (Get, "coordinatorStats?coordinatorId=x", 412, "coordinatorId"),
        (Get, "transactionBufferStats/acme/orders/none", 404, "not found"),
        (Get, "transactionBufferStats/acme/orders/p", 405, "partitioned"),
        (Get, "transactionBufferInternalStats/acme/orders/t", 501, "cursor ledger"),
        (Post, "transactionCoordinator/replicas", 501, "cannot be scaled"),
    ] {
        let (found, reason) = fixture.rejected(method, &format!("{API}/{rest}"), "");
        assert!(found == status && reason.contains(part), "{rest}: {found} {reason}");
    }
}
