//! The cursors with which the broker itself reads a system topic: a coordinator's table, a commit log, or redo records.

use crate::log::TopicLog;
use base::{Position, TopicName};
use managed::CursorId;

pub(crate) const CURSOR: &str = "__table";
/// Only in a transaction log.
pub(crate) const REDO_CURSOR: &str = "__redo";

/// Whether this cursor of this topic belongs to the broker, and is no subscription.
pub(crate) fn is_own_cursor(topic: &TopicName, cursor: &str) -> bool {
    (cursor == CURSOR && has_own_cursor(topic)) || (cursor == REDO_CURSOR && topic.is_txn_log())
}

/// Whether the broker itself reads this topic, with the cursor [`CURSOR`].
pub(crate) fn has_own_cursor(topic: &TopicName) -> bool {
    api::txn::coordinator_of(topic).is_some() || topic.is_group_coordinator() || topic.records_transactions()
}

pub(crate) fn find_cursor(log: &TopicLog) -> Option<(CursorId, Position)> {
    let found = log.ledger().cursors().iter().find(|(_, cursor)| cursor.name() == CURSOR);
    found.map(|(id, cursor)| (id, cursor.mark_delete()))
}
