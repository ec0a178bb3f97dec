//! Round robin among Shared consumers, within the highest priority that can take messages.
//!
//! A consumer that cannot take a message is parked until the caller reports a change, so the cost per message does not depend on
//! the number of busy consumers.
//!
//! **Invariants**
//! - I1  every consumer is in exactly one level, and is either ready, exhausted or blocked.
//! - I2  a consumer gets at most [`TURN_ENTRIES_MAX`] entries in a row while another of its level can take some.

use api::client::ConsumerKey;
use api::io::ConnId;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

/// Entries that one consumer gets before it is the next one's turn.
pub(crate) const TURN_ENTRIES_MAX: u32 = 20;

/// Whether a consumer can take a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Readiness {
    Ready,
    /// It has no permits, or too many unacknowledged messages: see [`RoundRobin::resume`].
    Exhausted,
    /// Only its connection is full: see [`RoundRobin::unblock`].
    Blocked,
}

/// Priority (the lowest number is served first) and order of joining.
type Rank = (i32, u64);

/// All consumers by priority.
#[derive(Debug, Default)]
pub(crate) struct RoundRobin {
    levels: BTreeMap<i32, Level>,
    ranks: BTreeMap<ConsumerKey, Rank>,
    /// Consumers that are not parked.
    ready: BTreeMap<Rank, ConsumerKey>,
    exhausted: BTreeSet<ConsumerKey>,
    blocked: BTreeSet<ConsumerKey>,
    /// Levels in which a turn began since the last [`Self::end_turn`].
    serving: Vec<i32>,
    joined: u64,
}

#[derive(Debug, Default)]
struct Level {
    members: BTreeSet<u64>,
    /// The member whose turn it is.
    turn: u64,
    /// Entries that it got in this turn.
    given: u32,
}

impl Level {
    fn rotate(&mut self) {
        self.turn = self.members.range(self.turn + 1..).next().or_else(|| self.members.first()).copied().unwrap_or(0);
        self.given = 0;
    }
}

impl RoundRobin {
    pub(super) fn add(&mut self, consumer: ConsumerKey, priority: i32) {
        self.joined += 1;
        self.levels.entry(priority).or_default().members.insert(self.joined); // I1
        self.ranks.insert(consumer, (priority, self.joined));
        self.ready.insert((priority, self.joined), consumer);
    }

    pub(super) fn remove(&mut self, consumer: ConsumerKey) {
        let Some(rank @ (priority, number)) = self.ranks.remove(&consumer) else { return };
        let was_ready = self.ready.remove(&rank).is_some();
        let was_exhausted = self.exhausted.remove(&consumer);
        let was_blocked = self.blocked.remove(&consumer);
        assert!(was_ready || was_exhausted || was_blocked, "RoundRobin I1: {consumer:?} has a state");

        let Some(level) = self.levels.get_mut(&priority) else { panic!("RoundRobin I1: {consumer:?} has a level") };
        level.members.remove(&number);
        if level.members.is_empty() {
            self.levels.remove(&priority);
        } else if level.turn == number {
            level.rotate();
        }
    }

    /// Picks the consumer for the next entry and counts it against its turn.
    pub(super) fn pick(&mut self, readiness: impl Fn(ConsumerKey) -> Readiness) -> Option<ConsumerKey> {
        loop {
            let first @ (&(priority, _), _) = self.ready.first_key_value()?;
            let level = self.levels.get_mut(&priority)?;
            if level.given >= TURN_ENTRIES_MAX {
                level.rotate(); // I2
            }
            let next = self.ready.range((priority, level.turn)..=(priority, u64::MAX)).next();
            let (&(_, number), &consumer) = next.unwrap_or(first);
            let state = readiness(consumer);
            if state != Readiness::Ready {
                self.park(consumer, state);
                continue;
            }
            if level.turn != number || level.given == 0 {
                level.turn = number;
                level.given = 0;
                self.serving.push(priority);
            }
            level.given += 1;
            return Some(consumer);
        }
    }

    /// The consumers that can take a message, in priority order.
    pub(super) fn available(
        &mut self,
        readiness: impl Fn(ConsumerKey) -> Readiness,
    ) -> impl Iterator<Item = ConsumerKey> {
        let mut after = Bound::Unbounded;
        std::iter::from_fn(move || {
            loop {
                let (&rank, &consumer) = self.ready.range((after, Bound::Unbounded)).next()?;
                after = Bound::Excluded(rank);
                match readiness(consumer) {
                    Readiness::Ready => return Some(consumer),
                    state => self.park(consumer, state),
                }
            }
        })
    }

    /// Parks a consumer that is not ready until its state changes.
    pub(super) fn park(&mut self, consumer: ConsumerKey, state: Readiness) {
        let parked = match state {
            Readiness::Ready => return,
            Readiness::Exhausted => &mut self.exhausted,
            Readiness::Blocked => &mut self.blocked,
        };
        let Some(rank) = self.ranks.get(&consumer) else { return };
        let was_ready = self.ready.remove(rank).is_some();
        if was_ready {
            parked.insert(consumer);
        }
    }

    /// The consumer has more permits, fewer unacknowledged messages or a higher limit.
    pub(super) fn resume(&mut self, consumer: ConsumerKey) {
        let was_exhausted = self.exhausted.remove(&consumer);
        if was_exhausted {
            self.make_ready(consumer);
        }
    }

    fn make_ready(&mut self, consumer: ConsumerKey) {
        if let Some(&rank) = self.ranks.get(&consumer) {
            self.ready.insert(rank, consumer);
        }
    }

    /// Consumers that wait for [`Self::resume`].
    pub(super) fn exhausted(&self) -> impl Iterator<Item = ConsumerKey> + '_ {
        self.exhausted.iter().copied()
    }

    /// Resumes and returns the consumers whose connections are writable again. Checks each connection once.
    pub(super) fn unblock(&mut self, is_writable: impl Fn(ConnId) -> bool) -> Vec<ConsumerKey> {
        let mut resumed = Vec::new();
        let mut next = self.blocked.first().copied();
        while let Some(first) = next {
            let last = ConsumerKey { consumer_id: u64::MAX, ..first };
            if is_writable(first.conn) {
                resumed.extend(self.blocked.range(first..=last).copied());
            }
            next = self.blocked.range((Bound::Excluded(last), Bound::Unbounded)).next().copied();
        }
        for consumer in &resumed {
            self.blocked.remove(consumer);
            self.make_ready(*consumer);
        }
        resumed
    }

    /// Whether a consumer waits for its connection.
    pub(super) fn has_blocked(&self) -> bool {
        !self.blocked.is_empty()
    }

    /// Ends the current turn: the next entry goes to the next consumer.
    pub(super) fn end_turn(&mut self) {
        while let Some(priority) = self.serving.pop() {
            if let Some(level) = self.levels.get_mut(&priority)
                && level.given > 0
            {
                level.rotate();
            }
        }
    }
}
