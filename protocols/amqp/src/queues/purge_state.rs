//! The log positions by which a queue recognizes purged messages.

use crate::queues::window::Cursor;
use base::Position;
use serde::{Deserialize, Serialize};
use service::{ConsumerId, Env, MessageId};

/// On a message with a delivery delay: the time of its write, but later than the last purge. Unlike a position, it also holds in
/// another region and after a restore.
pub(crate) const SCHEDULED_AT: &str = "meridian.amqp.scheduled-at";

/// The last position of each partition at a purge.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct LogEnd {
    pub region: String,
    pub topic_id: Option<u128>,
    pub positions: Vec<Position>,
}

impl LogEnd {
    pub(crate) fn is_valid(&self, reader: ConsumerId, env: &mut dyn Env) -> bool {
        self.region == env.region() && self.topic_id == env.topic_id(reader)
    }

    /// A restored message has a higher position, unless the region has another number.
    pub(crate) fn covers(&self, id: MessageId) -> bool {
        let end = self.positions.get(id.partition as usize);
        end.is_some_and(|end| id.position <= *end && id.position.ledger.region() == end.ledger.region())
    }
}

/// The backlog that an operator's purge has yet to discard.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PurgeRange {
    /// The unacknowledged messages up to here are dead letters, or were held by consumers.
    pub after: Vec<Position>,
    pub end: LogEnd,
}

/// What a queue knows since it has subscribed.
#[derive(Default)]
pub(crate) struct Purge {
    /// The highest position that it has read in each partition.
    pub read: Vec<Position>,
    /// Of an unfinished purge. No consumer has had a message that arrives now, so all up to here are discarded.
    pub ends: Vec<Position>,
    pub cursor: Cursor,
    /// The queue's length at the start.
    pub length: u64,
    /// The queue reads without a pause, until a later message arrives or none is left.
    pub is_resuming: bool,
}

pub(crate) fn is_through(id: MessageId, positions: &[Position]) -> bool {
    positions.get(id.partition as usize).is_some_and(|last| id.position <= *last)
}
