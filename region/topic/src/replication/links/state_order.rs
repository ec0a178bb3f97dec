//! Holds the state of a function or a service, or a commit log, back until the standby has the messages that were stored before it (ADR 0042).
//!
//! **Invariants**
//! - I1  in a protected namespace's primary region, a link reads an entry of such a topic only after a barrier that began after the
//!   entry was committed.
//!
//! **Tests**  `region/broker/src/topic_tests/recovery_point.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use base::{Mono, Position, RegionName};
use context::outbox::{BARRIER_RETRY_INTERVAL, Progress, next_ticket};
use managed::Entry;

/// How far one link of such a topic may read.
#[derive(Debug)]
pub(crate) struct StateOrder {
    released: Position,
    /// The position that the barrier with `ticket` releases.
    requested: Option<Position>,
    ticket: u64,
}

impl StateOrder {
    /// Returns when to try again if the link may not read the entry at `from` yet.
    pub(crate) fn check(
        order: &mut Option<Box<Self>>,
        region: &RegionName,
        from: Position,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> Option<Mono> {
        let Some(progress) =
            Progress::ordered_as(log.name(), env.core).filter(|_| env.core.orders_progress(log.name().namespace()))
        else {
            *order = None;
            return None;
        };
        let order =
            order.get_or_insert_with(|| Box::new(Self { released: Position::EARLIEST, requested: None, ticket: 0 }));
        let after = |position| log.chain().entries_after(position);
        let unread = after(from.previous());
        let stable = log.sendable_end();
        if unread > after(order.released) || unread <= after(stable) {
            return None;
        }
        if order.requested.is_none() {
            order.requested = Some(stable);
            order.ticket = next_ticket(order.ticket, env.now.mono);
        }
        env.out.request_barrier(log.name(), region, progress, order.ticket);
        Some(env.now.mono + BARRIER_RETRY_INTERVAL)
    }

    pub(crate) fn release(&mut self, ticket: u64) {
        if let Some(position) = self.requested.take_if(|_| self.ticket == ticket) {
            self.released = position;
        }
    }

    /// Removes the entries that are not released from the result of a read (I1).
    pub(crate) fn cut(&self, entries: &mut Vec<Entry>) {
        entries.truncate(entries.partition_point(|entry| entry.position <= self.released));
    }
}
