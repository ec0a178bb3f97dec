//! What the clients of the MQTT workload sent and observed. Records refer to each other by their indexes.

use crate::queue::Time;
use std::collections::{BTreeMap, BTreeSet};

/// The Session Expiry Interval of a session that never expires.
pub const NEVER: u32 = u32::MAX;

/// When a client sent or received something.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    pub step: u64,
    pub time: Time,
}

/// A successful response.
#[derive(Clone, Copy, Debug, Default)]
pub struct Confirmation {
    pub at: Moment,
    pub region: usize,
    /// The step at which its connection was opened.
    pub opened_step: u64,
}

/// A request, which may have been repeated on several connections.
#[derive(Clone, Copy, Debug, Default)]
pub struct Request {
    /// The first attempt.
    pub sent: Moment,
    pub was_repeated: bool,
    pub confirmed: Option<Confirmation>,
}

#[derive(Clone, Debug, Default)]
pub struct Connection {
    pub client_id: String,
    pub region: usize,
    pub clean_start: bool,
    pub expiry_s: u32,
    pub connect: Request,
    pub session_present: bool,
    /// When the client sent the last CONNECT or PINGREQ that got a response. The connection was open at the service after that.
    pub alive_at: Moment,
    /// An admin has tried to delete its session.
    pub is_deleted: bool,
    /// The admin API has confirmed that its session no longer exists.
    pub is_session_gone: bool,
}

/// A session, as its client sees it.
#[derive(Clone, Debug, Default)]
pub struct Session {
    pub client_id: String,
    /// Where it began. Without a primary region it stays there.
    pub region: usize,
    pub is_persistent: bool,
    /// Its client has stopped using it.
    pub has_ended: bool,
}

#[derive(Clone, Debug, Default)]
pub struct Message {
    pub topic: String,
    pub qos: u8,
    pub retain: bool,
    /// 0 deletes the retained message.
    pub payload_bytes: usize,
    pub has_properties: bool,
    pub expiry_s: Option<u32>,
    /// `None` for a will, and for a Pulsar producer.
    pub session: Option<usize>,
    /// Confirmed by PUBACK, PUBREC or a Pulsar receipt.
    pub publish: Request,
    /// When PUBCOMP arrived.
    pub completed: Option<Moment>,
}

#[derive(Clone, Debug, Default)]
pub struct Subscription {
    pub session: usize,
    /// Without the prefix of a shared subscription.
    pub filter: String,
    /// It is a member of the group of its filter.
    pub is_shared: bool,
    pub qos: u8,
    pub no_local: bool,
    pub retain_as_published: bool,
    pub skips_retained: bool,
    pub id: Option<u32>,
    pub subscribe: Request,
    pub unsubscribe: Option<Request>,
}

/// A message that a client has passed to its application.
#[derive(Clone, Debug, Default)]
pub struct Delivery {
    pub session: usize,
    pub message: usize,
    pub qos: u8,
    pub retain: bool,
    pub subscription_ids: Vec<u32>,
    pub at: Moment,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WillOutcome {
    #[default]
    Unknown,
    Due,
    Cancelled,
}

#[derive(Clone, Debug, Default)]
pub struct Will {
    pub message: usize,
    pub connection: usize,
    pub delay_s: u32,
    pub outcome: WillOutcome,
}

/// All retained messages that a new subscription got.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    pub filter: String,
    pub request: Request,
    /// By topic name.
    pub messages: BTreeMap<String, usize>,
    pub finished: Moment,
}

#[derive(Clone, Debug, Default)]
pub struct MqttHistory {
    /// Known faults count as violations.
    pub is_strict: bool,
    pub has_primary: bool,
    pub has_true_clocks: bool,
    /// The standbys are exact copies.
    pub has_copies: bool,
    /// The topic `mqtt` has partitions.
    pub is_partitioned: bool,
    /// The tenant's memory quota may refuse publishes.
    pub limits_memory: bool,
    pub connections: Vec<Connection>,
    pub sessions: Vec<Session>,
    pub messages: Vec<Message>,
    pub subscriptions: Vec<Subscription>,
    pub deliveries: Vec<Delivery>,
    pub wills: Vec<Will>,
    pub snapshots: Vec<Snapshot>,
    /// Requests for stats which showed that all other regions had the messages and the state of a region.
    pub replication_checks: Vec<Request>,
    /// The messages that a Pulsar consumer of the topic `mqtt` has received, if the run has one.
    pub consumed_by_pulsar: Option<BTreeSet<usize>>,
}

/// Whether a topic filter matches a topic name.
pub fn matches(filter: &str, name: &str) -> bool {
    if name.starts_with('$') && !filter.starts_with('$') {
        return false;
    }
    let mut levels = name.split('/');
    for wanted in filter.split('/') {
        if wanted == "#" {
            return true;
        }
        if levels.next().is_none_or(|level| wanted != "+" && wanted != level) {
            return false;
        }
    }
    levels.next().is_none()
}
