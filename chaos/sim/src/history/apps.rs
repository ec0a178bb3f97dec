//! What the applications of a run (`apps`) did and saw.
//!
//! A request's `step` is the one in which the client sent it; a response's is the one in which it left the server.

pub mod access;
pub mod admin;
pub mod amqp;
pub mod http;
pub mod kafka;
pub mod mqtt;

use super::SubKey;
use base::Position;
use std::collections::BTreeSet;

/// The name of the operator's history, which has no messages.
pub const OPERATOR: &str = "operator";
/// The same for the operator who tests failovers.
pub const DRILLS: &str = "drills";
/// The reader that gets the whole log at the end of the workload `transactions`.
pub const FINAL_READER: &str = "reader";
/// The least delay of a message that is not due until the clocks are advanced.
pub const FAR_OFF_MS: u64 = 3_600_000;

/// A message's index in [`AppHistory::messages`]. It is also in the message's properties and payload.
pub type MessageNumber = usize;
/// A transaction's index in [`AppHistory::txns`].
pub type TxnNumber = usize;

/// A message that an application has published.
#[derive(Clone, Debug, Default)]
pub struct Published {
    pub region: usize,
    pub topic: String,
    pub producer: String,
    /// The first message of its batch.
    pub first_of_entry: MessageNumber,
    pub txn: Option<TxnNumber>,
    pub key: Option<String>,
    pub is_tombstone: bool,
    pub publish_time_ms: u64,
    pub deliver_at_ms: Option<u64>,
    /// When it was first sent.
    pub step: u64,
    pub receipt: Option<Receipt>,
    /// It was sent again to another region around a failover, so both may have stored it. Or it may be a late message.
    pub may_repeat: bool,
}

#[derive(Clone, Copy, Debug)]
pub struct Receipt {
    /// `None`: it was deduplicated.
    pub position: Option<Position>,
    pub step: u64,
}

/// A topic after its operator has given up what was lost.
#[derive(Clone, Debug, Default)]
pub struct Salvaged {
    /// The entries that the simulator has destroyed.
    pub destroyed: BTreeSet<Position>,
    pub declared: Vec<base::Loss>,
    /// What a reader has got.
    pub log: Vec<MessageNumber>,
}

impl Salvaged {
    /// Whether the operator has given up this position.
    pub fn is_declared(&self, at: Position) -> bool {
        let entry = at.entry.0.cast_unsigned();
        self.declared.iter().any(|loss| loss.ledger == at.ledger && loss.entries().contains(&entry))
    }
}

/// A message reached a consumer.
#[derive(Clone, Debug)]
pub struct Received {
    pub sub: SubKey,
    pub message: MessageNumber,
    pub position: Position,
    pub step: u64,
    /// The sender's wall clock.
    pub wall_ms: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Committed,
    Aborted,
}

/// A transaction whose id reached the client.
#[derive(Clone, Debug, Default)]
pub struct Transaction {
    pub region: usize,
    /// The coordinator and the sequence number.
    pub id: (u64, u64),
    /// The input messages that it acknowledged.
    pub consumed: Vec<MessageNumber>,
    /// When a client first requested its commit.
    pub commit_step: Option<u64>,
    pub reports: Vec<Report>,
    /// After a failover that may have cut it off, another transaction has consumed its input. Its messages are then held.
    pub is_superseded: bool,
}

/// A definite response to END_TXN.
#[derive(Clone, Debug)]
pub struct Report {
    /// The outcome that it implies.
    pub outcome: Outcome,
    /// When the client got it.
    pub step: u64,
    pub text: String,
}

/// A response to GET_LAST_MESSAGE_ID.
#[derive(Clone, Debug)]
pub struct LastId {
    pub sub: SubKey,
    pub position: Position,
    /// The response also says that the subscription has acknowledged everything up to there.
    pub is_acknowledged: bool,
    pub request_step: u64,
    pub step: u64,
}

/// A key's value according to a lookup or to a compacted reader.
#[derive(Clone, Debug)]
pub struct KeyRead {
    pub region: usize,
    pub topic: String,
    pub key: String,
    /// `None`: deleted or unknown.
    pub found: Option<MessageNumber>,
    pub request_step: u64,
    pub step: u64,
}

/// What a compacted reader got between the start of a topic and its last message id.
#[derive(Clone, Debug)]
pub struct TableRead {
    pub sub: SubKey,
    pub messages: Vec<MessageNumber>,
    pub request_step: u64,
    pub step: u64,
    /// Writes had ended, and a compaction had covered them all.
    pub is_final: bool,
}

/// A request to cancel or reschedule a delayed message.
#[derive(Clone, Debug)]
pub struct ScheduleChange {
    pub region: usize,
    pub message: MessageNumber,
    /// `None`: cancel.
    pub deliver_at_ms: Option<u64>,
    pub request_step: u64,
    pub result: ChangeResult,
    /// Another primary may have served the subscription before it had learned of the change.
    pub precedes_failover: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeResult {
    /// Some attempt got no definite response.
    Unknown,
    Refused,
    Confirmed {
        step: u64,
    },
}

/// The history of one workload.
#[derive(Clone, Debug, Default)]
pub struct AppHistory {
    pub salvaged: Option<Salvaged>,
    pub kafka: kafka::KafkaHistory,
    pub amqp: amqp::AmqpHistory,
    /// The workload's name.
    pub name: &'static str,
    /// Its topics have exact copies. Its clients follow the primary, and record everything under region 0.
    pub has_one_log: bool,
    /// Messages whose publication the server has confirmed, in any protocol.
    pub confirmed: u64,
    pub access: access::AccessHistory,
    pub admin: admin::AdminHistory,
    pub mqtt: mqtt::MqttHistory,
    pub http: http::HttpHistory,
    pub messages: Vec<Published>,
    pub received: Vec<Received>,
    /// Subscriptions that must get every visible message.
    pub complete: BTreeSet<SubKey>,
    /// Subscriptions that must get each producer's messages in order.
    pub ordered: BTreeSet<SubKey>,
    pub txns: Vec<Transaction>,
    /// The subscription of the consume-transform-produce loop.
    pub input: Option<SubKey>,
    pub last_ids: Vec<LastId>,
    pub lookups: Vec<KeyRead>,
    pub tables: Vec<TableRead>,
    /// Compacted subscriptions, which must get the latest value of each key.
    pub following: BTreeSet<SubKey>,
    /// From this step on, every region has every write.
    pub converged_step: Option<u64>,
    /// Subscriptions that respect delivery times.
    pub delaying: BTreeSet<SubKey>,
    pub changes: Vec<ScheduleChange>,
    /// In a run without faults, how late a delayed message may be.
    pub late_ms_max: Option<u64>,
    /// Responses that are wrong whatever else happened.
    pub invalid: Vec<String>,
    /// The applications ran to their end.
    pub is_finished: bool,
}

impl AppHistory {
    /// Whether consumers must get a message: it has a receipt, and its transaction, if any, was reported as committed.
    pub fn is_visible(&self, message: &Published) -> bool {
        let is_committed = |txn: &Transaction| txn.outcome() == Some(Outcome::Committed) && !txn.is_superseded;
        message.receipt.is_some() && message.txn.is_none_or(|txn| is_committed(&self.txns[txn]))
    }

    /// The messages of a topic, in all regions.
    pub fn of_topic<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = (MessageNumber, &'a Published)> {
        self.messages.iter().enumerate().filter(move |(_, message)| message.topic == topic)
    }
}

impl Transaction {
    /// The first reported outcome. A transaction whose commit was never requested can only abort.
    pub fn outcome(&self) -> Option<Outcome> {
        match self.commit_step {
            Some(_) => self.reports.first().map(|report| report.outcome),
            None => Some(Outcome::Aborted),
        }
    }
}
