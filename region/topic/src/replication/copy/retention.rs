//! The positions up to which a primary keeps entries for its standbys. `data_path::standby_retention` acts on them.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::links::{CURSOR_PREFIX, OutLink};
use base::{Mono, Position};
use managed::CursorId;

#[derive(Debug, Default)]
pub(crate) struct Retention {
    pub(crate) check: Option<Check>,
    /// Since when ledgers in the middle of the log could be freed.
    pub(crate) freeable_at: Option<Mono>,
}

/// Scheduled while a standby keeps entries.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Check {
    pub(crate) at: Mono,
    /// The last entry that only standbys kept when it was scheduled.
    pub(crate) unneeded: Position,
}

impl Retention {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.check.map(|check| check.at)
    }
}

/// The position that all cursors but those of links have passed.
pub(crate) fn acknowledged(log: &TopicLog) -> Position {
    let is_link = |id: CursorId| log.ledger().cursor(id).is_some_and(|own| own.name().starts_with(CURSOR_PREFIX));
    let slowest = log.ledger().cursors().slowest_durable().find(|(_, id)| !is_link(*id));
    slowest.map_or_else(|| log.chain().last_confirmed(), |(mark_delete, _)| mark_delete)
}

/// The last entry that would be trimmed if the topic had no standby.
pub(crate) fn unneeded(log: &TopicLog, env: &TopicEnv<'_>) -> Position {
    log.ledger().expired_up_to(env.now, acknowledged(log)).unwrap_or(Position::EARLIEST)
}

impl OutLink {
    /// The position up to which the standby has the entries.
    pub(crate) fn cursor_position(&self, log: &TopicLog) -> Position {
        log.ledger().cursor(self.cursor).map_or(Position::EARLIEST, managed::Cursor::mark_delete)
    }

    /// Whether the standby keeps an entry up to this position.
    pub(crate) fn keeps(&self, last: Position, log: &TopicLog) -> bool {
        let kept_after = self.standby.acknowledged.min(self.cursor_position(log));
        !self.is_suspended && log.chain().entries_after(kept_after) > log.chain().entries_after(last)
    }
}
