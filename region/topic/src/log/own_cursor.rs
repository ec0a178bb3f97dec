//! The cursor with which the broker itself reads a system topic: a coordinator's table, or a commit log.

use crate::log::TopicLog;
use base::{Position, TopicName};
use managed::CursorId;

pub(crate) const CURSOR: &str = "__table";

/// Whether this cursor of this topic belongs to the broker, and is no subscription.
pub(crate) fn is_own_cursor(topic: &TopicName, cursor: &str) -> bool {
    cursor == CURSOR && has_own_cursor(topic)
}

/// Whether the broker itself reads this topic, with the cursor [`CURSOR`].
pub(crate) fn has_own_cursor(topic: &TopicName) -> bool {
    api::txn::coordinator_of(topic).is_some() || topic.is_group_coordinator() || topic.is_commit_log()
}

pub(crate) fn find_cursor(log: &TopicLog) -> Option<(CursorId, Position)> {
    let found = log.ledger().cursors().iter().find(|(_, cursor)| cursor.name() == CURSOR);
    found.map(|(id, cursor)| (id, cursor.mark_delete()))
}
