//! Requests to transaction coordinators: discovery, permissions, restarts and the size of their log.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, authn};
use api::admin_command::{AdminCommand, AdminReply, FailureKind, Force, TopicOp};
use api::log_command::LogOp;
use api::txn::{COORDINATOR_TOPIC, coordinator_topic};
use base::{NamespaceName, RegionName};
use std::time::Duration;
use tenancy::keys::{namespace_key, tenant_key};
use tenancy::{PolicyRecord, TenantInfo};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    BaseCommand, CommandAddPartitionToTxn, CommandConnect, CommandEndTxn, CommandLookupTopic, CommandNewTxn,
    CommandPartitionedTopicMetadata, CommandProducer, CommandSubscribe, CommandTcClientConnectRequest, ServerError,
    TxnAction,
};

pub(crate) fn create_system_namespace(fixture: &mut TestBroker) {
    let namespace = NamespaceName::parse("pulsar/system").unwrap();
    fixture.put(tenant_key(namespace.tenant()), &TenantInfo::default());
    fixture.put(namespace_key(&namespace), &PolicyRecord::default());
}

fn setup() -> (TestBroker, u64) {
    let mut fixture = TestBroker::with_auth();
    create_system_namespace(&mut fixture);
    let conn = fixture.log_in("alice");
    (fixture, conn)
}

/// Sends a request to coordinator 1, and returns the sequence number in the response, or its error.
fn ask(fixture: &mut TestBroker, conn: u64, command: impl Into<BaseCommand>) -> Result<u64, (ServerError, String)> {
    fixture.send_command(conn, command);
    fixture.advance(Duration::ZERO);
    let (most, least, error, message) = match fixture.take_commands(conn).pop() {
        Some(Command::NewTxnResponse(c)) => (c.txnid_most_bits, c.txnid_least_bits, c.error, c.message),
        Some(Command::AddPartitionToTxnResponse(c)) => (c.txnid_most_bits, c.txnid_least_bits, c.error, c.message),
        Some(Command::EndTxnResponse(c)) => (c.txnid_most_bits, c.txnid_least_bits, c.error, c.message),
        Some(Command::TcClientConnectResponse(c)) => (Some(1), Some(0), c.error, c.message),
        other => panic!("{other:?}"),
    };
    assert_eq!(most, Some(1), "the Java client finds its request by the coordinator");
    error.map_or_else(|| Ok(least.unwrap()), |error| Err((error.try_into().unwrap(), message.unwrap())))
}

fn begin() -> CommandNewTxn {
    CommandNewTxn { tc_id: Some(1), txn_ttl_millis: Some(30_000), ..Default::default() }
}

fn add(sequence: u64, topic: &str) -> CommandAddPartitionToTxn {
    let partitions = vec![topic.to_owned()];
    CommandAddPartitionToTxn {
        txnid_most_bits: Some(1),
        txnid_least_bits: Some(sequence),
        partitions,
        ..Default::default()
    }
}

fn end(sequence: u64, action: TxnAction) -> CommandEndTxn {
    let txn_action = Some(action.into());
    CommandEndTxn { txnid_most_bits: Some(1), txnid_least_bits: Some(sequence), txn_action, ..Default::default() }
}

#[test]
fn any_role_finds_the_coordinators_but_no_other_system_topic() {
    let (mut fixture, conn) = setup();
    let topic = COORDINATOR_TOPIC.to_owned();
    fixture.send_command(conn, CommandPartitionedTopicMetadata { topic, ..Default::default() });
    for topic in [format!("{COORDINATOR_TOPIC}-partition-3"), "pulsar/system/other".to_owned()] {
        fixture.send_command(conn, CommandLookupTopic { topic, ..Default::default() });
    }
    let [
        Command::PartitionMetadataResponse(count),
        Command::LookupTopicResponse(own),
        Command::LookupTopicResponse(other),
    ] = &fixture.take_commands(conn)[..]
    else {
        panic!("three responses")
    };
    assert_eq!((count.partitions, own.error, other.error()), (Some(4), None, ServerError::AuthorizationError));
    assert!(ask(&mut fixture, conn, CommandTcClientConnectRequest { tc_id: 1, ..Default::default() }).is_ok());
}

#[test]
fn another_role_cannot_touch_a_transaction_and_its_owner_commits_after_a_restart() {
    let (mut fixture, conn) = setup();
    fixture.try_produce(conn, 1).unwrap();
    let txn = ask(&mut fixture, conn, begin()).unwrap();
    ask(&mut fixture, conn, add(txn, TOPIC)).unwrap();
    let other = fixture.log_in("boss");
    assert_eq!(ask(&mut fixture, other, add(txn, TOPIC)).unwrap_err().0, ServerError::TransactionNotFound);
    assert_eq!(ask(&mut fixture, other, end(txn, TxnAction::Abort)).unwrap_err().0, ServerError::TransactionNotFound);
    for _ in 0..2 {
        fixture.restart();
        let conn = fixture.log_in("alice");
        assert_eq!(ask(&mut fixture, conn, end(txn, TxnAction::Commit)), Ok(txn));
    }
}

#[test]
fn a_missing_or_non_persistent_topic_is_refused_and_does_not_block_the_end() {
    let (mut fixture, conn) = setup();
    let txn = ask(&mut fixture, conn, begin()).unwrap();
    for topic in [TOPIC, "non-persistent://acme/orders/n"] {
        let (code, text) = ask(&mut fixture, conn, add(txn, topic)).unwrap_err();
        assert!(code == ServerError::NotAllowedError && text.contains(topic), "{code:?} {text}");
    }
    assert_eq!(ask(&mut fixture, conn, end(txn, TxnAction::Abort)), Ok(txn));
}

#[test]
fn when_the_coordinator_stops_java_is_told_and_go_is_disconnected() {
    let (mut fixture, java) = setup();
    let go = fixture
        .try_log_in(CommandConnect { client_version: "Pulsar Go 0.20".to_owned(), ..authn::connect_as("alice") });
    let txn = ask(&mut fixture, java, begin()).unwrap();
    fixture.broker.begin_shutdown(fixture.now);
    for conn in [java, go] {
        fixture.send_command(conn, end(txn, TxnAction::Commit));
    }
    fixture.advance(Duration::from_secs(1));
    let [Command::EndTxnResponse(response)] = &fixture.take_commands(java)[..] else { panic!("one response") };
    assert_eq!(response.error(), ServerError::TransactionCoordinatorNotFound);
    assert!(fixture.close_reason(go).unwrap().contains("coordinator 1") && fixture.close_reason(java).is_none());
}

#[test]
fn snapshots_keep_the_replay_short_and_the_table_has_no_subscription() {
    let (mut fixture, conn) = setup();
    let open = ask(&mut fixture, conn, begin()).unwrap();
    let mut last = 0;
    for _ in 0..3_000 {
        last = ask(&mut fixture, conn, begin()).unwrap();
        ask(&mut fixture, conn, end(last, TxnAction::Commit)).unwrap();
    }
    let topic = coordinator_topic(1).unwrap();
    let log = &fixture.broker.topics.by_slot[&fixture.broker.topics.slot_of(&topic).unwrap()].path.log.ledger();
    let (_, cursor) = log.cursors().iter().next().unwrap();
    assert!(log.chain().entries_after(cursor.mark_delete()) < 3_000, "of three entries per transaction");
    fixture.restart();
    let conn = fixture.log_in("alice");
    for txn in [open, open + 1, last] {
        assert_eq!(ask(&mut fixture, conn, end(txn, TxnAction::Commit)), Ok(txn));
    }
    let replies = fixture.command(AdminCommand::Topic { topic, op: TopicOp::Subscriptions });
    assert_eq!(format!("{replies:?}"), "[Names([])]");
}

#[test]
fn only_the_coordinator_writes_to_its_topic() {
    let mut fixture = TestBroker::new(crate::fixture::options(), |_| ());
    create_system_namespace(&mut fixture);
    fixture.connect(1);
    let sequence = ask(&mut fixture, 1, begin()).unwrap();
    let topic = coordinator_topic(1).unwrap();
    fixture.send_command(1, CommandProducer { topic: topic.to_string(), ..named(1, "p") });
    assert!(fixture.error_line(1, &["transaction coordinator"]).contains("NotAllowedError"));
    fixture.send_command(
        1,
        CommandSubscribe { topic: topic.to_string(), subscription: "s".to_owned(), ..earliest(2, SubType::Shared) },
    );
    assert!(fixture.error_line(1, &["transaction coordinator"]).contains("NotAllowedError"));
    for op in
        [TopicOp::Terminate, TopicOp::Compact, TopicOp::Log(LogOp::Truncate), TopicOp::Delete { force: Force::Yes }]
    {
        let replies = fixture.command(AdminCommand::Topic { topic: topic.clone(), op });
        assert!(matches!(&replies[..], [AdminReply::Failed(failure)] if failure.kind == FailureKind::NotAllowed));
    }
    assert_eq!(ask(&mut fixture, 1, end(sequence, TxnAction::Commit)), Ok(sequence));
}

#[test]
fn policies_neither_replicate_nor_compact_the_log_of_a_coordinator() {
    let mut fixture = TestBroker::new(crate::fixture::options(), |_| ());
    create_system_namespace(&mut fixture);
    let mut record = PolicyRecord::default();
    record.policies.replication_clusters = ["east", "west"].map(|name| RegionName::parse(name).unwrap()).into();
    record.policies.compaction_threshold_bytes = Some(1);
    fixture.put(namespace_key(&NamespaceName::parse("pulsar/system").unwrap()), &record);
    fixture.connect(1);
    ask(&mut fixture, 1, begin()).unwrap();
    fixture.advance(Duration::from_secs(10));
    let topic = coordinator_topic(1).unwrap();
    let replies = fixture.command(AdminCommand::Topic { topic, op: TopicOp::Stats });
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!((stats.replication.len(), stats.compaction.last_compaction_succeed_timestamp), (0, 0));
}
