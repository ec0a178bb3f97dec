//! Test fixture: transactions on [`TOPIC`], begun and ended on a connection of their own.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use api::stats::TopicStats;
use base::NamespaceName;
use std::time::Duration;
use tenancy::keys::{namespace_key, tenant_key};
use tenancy::{Policies, PolicyRecord, TenantInfo};
use wire::payload::build_body;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    BaseCommand, CommandAck, CommandAddPartitionToTxn, CommandAddSubscriptionToTxn, CommandEndTxn, CommandNewTxn,
    CommandSend, MessageIdData, MessageMetadata, Subscription, TxnAction,
};

/// The connection to the coordinator.
pub(super) const CONTROL: u64 = 9;
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);
pub(super) const KINDS: [SubType; 4] = [SubType::Exclusive, SubType::Failover, SubType::Shared, SubType::KeyShared];

/// A broker with a producer on connection 1.
pub(super) fn fixture(set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(options(), set);
    enable(&mut broker);
    connect_producer(&mut broker);
    broker
}

pub(super) fn enable(broker: &mut TestBroker) {
    let namespace = NamespaceName::parse("pulsar/system").unwrap();
    broker.put(tenant_key(namespace.tenant()), &TenantInfo::default());
    broker.put(namespace_key(&namespace), &PolicyRecord::default());
    broker.connect(CONTROL);
}

fn connect_producer(broker: &mut TestBroker) {
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker.lines(1);
}

pub(super) fn restart(broker: &mut TestBroker) {
    broker.restart();
    broker.connect(CONTROL);
    connect_producer(broker);
}

/// Connects a consumer of subscription `s`, and returns the messages that it gets.
pub(super) fn consume(broker: &mut TestBroker, conn: u64, kind: SubType) -> Vec<String> {
    broker.connect(conn);
    broker.subscribe(conn, earliest(1, kind));
    broker.flow(conn, 1_000);
    received(broker, conn)
}

/// The texts of the messages since the last call.
pub(super) fn received(broker: &mut TestBroker, conn: u64) -> Vec<String> {
    let lines = broker.lines(conn);
    let messages = lines.iter().filter(|line| line.starts_with("message"));
    messages.map(|line| line.split(' ').nth(4).unwrap().to_owned()).collect()
}

#[track_caller]
pub(super) fn admin(broker: &mut TestBroker, op: TopicOp) {
    let replies = broker.topic_op(op);
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
}

pub(super) fn stats(broker: &mut TestBroker) -> TopicStats {
    let Some(AdminReply::Stats(stats)) = broker.topic_op(TopicOp::Stats).pop() else { panic!("no stats") };
    *stats
}

pub(super) fn backlog(broker: &mut TestBroker) -> u64 {
    stats(broker).subscriptions["s"].backlog.msg_backlog
}

/// Sends a request to the coordinator; returns the sequence number in its response, if it has come.
fn request(broker: &mut TestBroker, command: impl Into<BaseCommand>) -> Option<u64> {
    broker.send_command(CONTROL, command);
    broker.advance(Duration::ZERO);
    let (sequence, message) = match broker.take_commands(CONTROL).pop()? {
        Command::NewTxnResponse(c) => (c.txnid_least_bits, c.message),
        Command::AddPartitionToTxnResponse(c) => (c.txnid_least_bits, c.message),
        Command::AddSubscriptionToTxnResponse(c) => (c.txnid_least_bits, c.message),
        Command::EndTxnResponse(c) => (c.txnid_least_bits, c.message),
        other => panic!("{other:?}"),
    };
    assert_eq!(message, None);
    sequence
}

/// A transaction of coordinator 0 that may publish, and acknowledge on subscription `s`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Txn(pub(super) u64);

impl Txn {
    /// It has no topic yet.
    pub(super) fn begin_empty(broker: &mut TestBroker) -> Self {
        let txn_ttl_millis = Some(TIMEOUT.as_secs() * 1_000);
        Self(request(broker, CommandNewTxn { tc_id: Some(0), txn_ttl_millis, ..Default::default() }).unwrap())
    }

    pub(super) fn begin(broker: &mut TestBroker) -> Self {
        let txn = Self::begin_empty(broker);
        let id = Some(txn.0);
        let txnid_most_bits = Some(0);
        let txnid_least_bits = id;
        let request_id = 1;
        let partitions = vec![TOPIC.to_owned()];
        let add = CommandAddPartitionToTxn { txnid_most_bits, txnid_least_bits, partitions, ..Default::default() };
        assert_eq!(request(broker, add), id);
        let subscription = vec![Subscription { topic: TOPIC.to_owned(), subscription: "s".to_owned() }];
        let add = CommandAddSubscriptionToTxn {
            request_id,
            txnid_most_bits,
            txnid_least_bits,
            subscription,
            ..Default::default()
        };
        assert_eq!(request(broker, add), id);
        txn
    }

    pub(super) fn publish(self, broker: &mut TestBroker, conn: u64, sequence_id: u64, text: &str) {
        self.publish_with(broker, conn, MessageMetadata { sequence_id, ..Default::default() }, text);
    }

    pub(super) fn publish_with(self, broker: &mut TestBroker, conn: u64, metadata: MessageMetadata, text: &str) {
        let sequence_id = metadata.sequence_id;
        let metadata = MessageMetadata { producer_name: "p".to_owned(), ..metadata };
        let txnid_most_bits = Some(0);
        let txnid_least_bits = Some(self.0);
        let send = CommandSend { producer_id: 1, sequence_id, txnid_most_bits, txnid_least_bits, ..Default::default() };
        broker.frame(conn, send, Some(build_body(&metadata, text.as_bytes())));
    }

    /// Returns the first word of the response: `acked` or an error code, or nothing yet.
    pub(super) fn ack_id(self, broker: &mut TestBroker, conn: u64, kind: AckType, id: MessageIdData) -> String {
        let ack = CommandAck {
            consumer_id: 1,
            ack_type: kind as i32,
            message_id: vec![id],
            request_id: Some(7),
            txnid_most_bits: Some(0),
            txnid_least_bits: Some(self.0),
            ..Default::default()
        };
        broker.send_command(conn, ack);
        broker.lines(conn).join("; ").trim_end_matches(" 1 7").to_owned()
    }

    pub(super) fn ack(self, broker: &mut TestBroker, conn: u64, entry: u64) -> String {
        let id = broker.id(entry);
        self.ack_id(broker, conn, AckType::Individual, id)
    }

    /// False if the response has not come yet.
    pub(super) fn try_end(self, broker: &mut TestBroker, action: TxnAction) -> bool {
        let txnid_most_bits = Some(0);
        let txnid_least_bits = Some(self.0);
        let txn_action = Some(action.into());
        request(broker, CommandEndTxn { txnid_most_bits, txnid_least_bits, txn_action, ..Default::default() }).is_some()
    }

    #[track_caller]
    pub(super) fn commit(self, broker: &mut TestBroker) {
        assert!(self.try_end(broker, TxnAction::Commit));
    }

    #[track_caller]
    pub(super) fn abort(self, broker: &mut TestBroker) {
        assert!(self.try_end(broker, TxnAction::Abort));
    }
}
