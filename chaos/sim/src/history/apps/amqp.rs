//! What the AMQP clients did and saw. Messages and consumers are numbered by their place in their list.

use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub struct AmqpHistory {
    pub queues: BTreeMap<String, QueueRules>,
    pub messages: Vec<Message>,
    pub consumers: Vec<Consumer>,
    /// In the order in which the clients read them.
    pub deliveries: Vec<Delivery>,
    pub removals: Vec<Removal>,
    pub lookups: Vec<Lookup>,
}

/// What the definition of a queue, or of a topic subscription, means for its messages.
#[derive(Clone, Debug, Default)]
pub struct QueueRules {
    pub dead_letter_queue: Option<String>,
    /// It dead-letters messages by itself, for a TTL, a length limit or a delivery limit.
    pub has_limit: bool,
    pub has_priorities: bool,
    /// Several regions serve it at once, and each may deliver every message.
    pub is_in_all_regions: bool,
}

/// One publish. A client never sends the same number twice, so every duplicate is the server's.
#[derive(Clone, Debug, Default)]
pub struct Message {
    /// The number of the first message of the same connection.
    pub publisher: usize,
    /// The queues that the bindings lead to.
    pub queues: Vec<String>,
    /// It passes a delayed exchange, which may reorder and duplicate it.
    pub is_delayed: bool,
    pub step: u64,
    pub outcome: Outcome,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Outcome {
    /// It may be in any of its queues.
    #[default]
    Unknown,
    /// Its transaction was rolled back, or the client never sent the commit.
    Uncommitted,
    Confirmed,
    /// The server found no route.
    Returned,
}

/// A consumer, a link, or the `basic.get` requests of one channel.
#[derive(Clone, Debug, Default)]
pub struct Consumer {
    pub queue: String,
    pub region: usize,
    /// Before its first request.
    pub step: u64,
}

#[derive(Clone, Debug, Default)]
pub struct Delivery {
    pub consumer: usize,
    pub message: usize,
    pub is_redelivered: bool,
    /// When the client read it.
    pub step: u64,
    /// The prefetch count or link credit that was left before it.
    pub credit: Option<usize>,
    /// What the client has sent, in a transaction together with the commit.
    pub settlement: Option<Settlement>,
    /// When the client learned that the settlement is durable.
    pub durable_step: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Settlement {
    Ack,
    Requeue,
    /// A rejection, or a transaction that acknowledges the message and publishes it to the dead-letter queue.
    DeadLetter,
}

/// A purge or a deletion of a queue.
#[derive(Clone, Debug)]
pub struct Removal {
    pub queue: String,
    /// All lower numbers had their final outcome before the request.
    pub next_message: usize,
    pub response_step: Option<u64>,
}

/// A passive declaration of an exchange whose creation had been confirmed.
#[derive(Clone, Debug)]
pub struct Lookup {
    pub exchange: String,
    /// When the creation was requested.
    pub declared_step: u64,
    pub step: u64,
    pub is_found: bool,
}
