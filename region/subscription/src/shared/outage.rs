//! Dispatch while the object store is down: entries in released ledgers wait, and others pass them where the order allows.
//!
//! A waiting redelivery holds back only its key, or the other chunks of its message. Without an order by key, the dispatcher also
//! sets aside due entries, and unacknowledged entries that precede an acknowledged one. It finds them again by a search of the
//! [`DueQueue`](crate::due::DueQueue). An unread backlog is never passed, so that a queue keeps its order.
//!
//! **States**  Up → Watching (a read of a released ledger is in flight) → Up, or Down if it fails or is slow → Up.
//!
//! **Invariants**
//! - I1  while the store is down, the only read of a released ledger is one probe, whose result is discarded.
//! - I2  no chunk is sent for the first time while entries are set aside, because one of them may be an earlier chunk.
//! - I3  a store that is slow and works is not taken for down for ever: the wait doubles whenever it was too short.
//!
//! **Tests**  `region/broker/src/topic_tests/store_outage.rs`.

use super::{ActiveRead, Shared};
use crate::deliver::DispatchCtx;
use crate::due;
use crate::env::{Env, cursor};
use base::{Mono, Position};
use managed::{Cursor, Read, ReadId};
use std::time::Duration;

/// How long the other entries first wait for a read of a released ledger.
const WAIT_MIN: Duration = Duration::from_secs(2);
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, Default)]
enum State {
    #[default]
    Up,
    Watching {
        read: ReadId,
        from: Position,
        until: Mono,
    },
    Down {
        from: Position,
        probe: Probe,
    },
}

#[derive(Clone, Copy, Debug)]
enum Probe {
    Reading(ReadId),
    Due(Mono),
}

/// What a dispatcher knows of the object store.
#[derive(Debug, Default)]
pub(super) struct Outage {
    state: State,
    /// The reads that were too slow since one has failed (I3).
    slow_reads: u32,
    /// Entries behind the reader may be neither pending nor queued, until the due queue has searched for them.
    pub(super) has_set_aside: bool,
    /// The reader's next entry must follow one that waits for the store, so reading it again is of no use.
    pub(super) holds_reader: bool,
}

impl Outage {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        match self.state {
            State::Watching { until: at, .. } | State::Down { probe: Probe::Due(at), .. } => Some(at),
            State::Up | State::Down { probe: Probe::Reading(_), .. } => None,
        }
    }

    pub(super) fn is_down(&self) -> bool {
        matches!(self.state, State::Down { .. })
    }

    /// The position up to which entries cannot be read now.
    pub(super) fn unreadable_up_to(&self, env: &Env<'_>) -> Option<Position> {
        self.is_down().then(|| env.ledger.released_end()).flatten()
    }
}

/// Whether a read from this position starts at or before `end`.
fn starts_by(from: Position, end: Position, env: &Env<'_>) -> bool {
    env.ledger.chain().next(from.previous()) <= end
}

impl Shared {
    /// Starts to watch a read in flight, if one needs the store.
    pub(super) fn watch_store(&mut self, env: &Env<'_>) {
        let (State::Up, Some(end)) = (self.outage.state, env.ledger.released_end()) else { return };
        let mut reads = self.active_read().into_iter().chain(self.due.reads());
        if let Some((read, from)) = reads.find(|(_, from)| starts_by(*from, end, env)) {
            let until = env.now.mono + WAIT_MIN * (1 << self.outage.slow_reads.min(16));
            self.outage.state = State::Watching { read, from, until };
        }
    }

    fn active_read(&self) -> Option<(ReadId, Position)> {
        match self.reading.as_ref()? {
            ActiveRead::Log(read) => Some((*read, self.read_from)),
            ActiveRead::Replay(read, group) => Some((*read, *group.first()?)),
        }
    }

    /// Stops waiting for a slow read, or sends the next probe, when that is due.
    pub(super) fn check_store(&mut self, cx: &DispatchCtx<'_>, env: &mut Env<'_>) {
        let now = env.now.mono;
        match self.outage.state {
            State::Watching { read, from, until } if until <= now => {
                self.outage.slow_reads += 1; // I3
                self.begin_outage(from, Probe::Reading(read), env);
            }
            State::Down { from, probe: Probe::Due(at) } if at <= now => match due::read_sparse(from, 1, cx, env) {
                Read::Pending(read) => self.outage.state = State::Down { from, probe: Probe::Reading(read) },
                Read::Busy => self.outage.state = State::Down { from, probe: Probe::Due(now + PROBE_INTERVAL) },
                Read::Ready(_) | Read::AtTail => self.end_outage(cx, env),
            },
            State::Up | State::Watching { .. } | State::Down { .. } => (),
        }
    }

    /// Learns from the outcome of a read; true if nothing else is to be done with it.
    pub(super) fn handle_store_read(
        &mut self,
        id: ReadId,
        has_failed: bool,
        cx: &DispatchCtx<'_>,
        env: &Env<'_>,
    ) -> bool {
        let (from, is_probe) = match self.outage.state {
            State::Watching { read, from, .. } if read == id => (from, false),
            State::Down { from, probe: Probe::Reading(read) } if read == id => (from, true),
            State::Up | State::Watching { .. } | State::Down { .. } => return false,
        };
        if has_failed {
            self.outage.slow_reads = 0;
            self.begin_outage(from, Probe::Due(env.now.mono + PROBE_INTERVAL), env);
        } else if is_probe {
            self.end_outage(cx, env);
        } else {
            self.outage.state = State::Up;
        }
        has_failed || is_probe
    }

    /// Gives up the reads of released ledgers (I1).
    fn begin_outage(&mut self, from: Position, probe: Probe, env: &Env<'_>) {
        self.outage.state = State::Down { from, probe };
        let Some(end) = env.ledger.released_end() else { return };
        if self.active_read().is_some_and(|(_, from)| starts_by(from, end, env)) {
            self.reading = None;
        }
        self.due.abandon_reads(end);
    }

    fn end_outage(&mut self, cx: &DispatchCtx<'_>, env: &Env<'_>) {
        self.outage.state = State::Up;
        if self.outage.has_set_aside {
            self.due.start_over(self.read_from, cx, env);
        }
    }

    /// Removes the due entries that cannot be read from their queue, if later ones may pass them.
    pub(super) fn set_aside_due(&mut self, env: &Env<'_>) {
        if let Some(end) = self.outage.unreadable_up_to(env).filter(|_| !self.route.keeps_key_order()) {
            self.outage.has_set_aside |= self.due.remove_up_to(end);
        }
    }

    /// Moves the reader past the entries that it may set aside; false if it must wait for the store.
    pub(super) fn pass_unreadable(&mut self, cx: &DispatchCtx<'_>, env: &Env<'_>) -> bool {
        let Some(end) = self.outage.unreadable_up_to(env) else {
            self.outage.has_set_aside = self.outage.has_set_aside && !self.due.is_caught_up(env);
            self.outage.holds_reader &= self.outage.has_set_aside;
            return !self.outage.holds_reader;
        };
        let last_acked = cursor(env, cx.cursor).map_or(Position::EARLIEST, Cursor::last_acked);
        if starts_by(self.read_from, end.min(last_acked), env) && !self.route.keeps_key_order() {
            self.read_from = env.ledger.chain().next(end.min(last_acked));
            self.outage.has_set_aside = true;
        }
        !self.outage.holds_reader && !starts_by(self.read_from, end, env) // I2
    }
}
