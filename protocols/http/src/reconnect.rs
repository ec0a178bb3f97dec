//! Reconnect timers for topics that move or are reloaded during a session: each is looked up again, and the client's producer or
//! consumer is reopened.
//!
//! **States**  lost → lookup, after a delay → opening → restored, or lost again.
//!
//! **Invariants**
//! - I1  the session ends if a topic is not restored within [`RECONNECT_TIMEOUT`].

use base::{Mono, earliest};
use std::collections::BTreeMap;
use std::time::Duration;

/// Long enough to detect that a topic's node has died, and to open the topic elsewhere.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_DELAY: Duration = Duration::from_millis(500);

#[derive(Debug)]
struct Reconnect {
    deadline: Mono,
    /// `None` while a response is awaited.
    lookup_at: Option<Mono>,
    /// The session has had a producer or consumer on it.
    was_open: bool,
}

/// The lost partitions, by producer or consumer id.
#[derive(Debug, Default)]
pub(crate) struct Reconnects(BTreeMap<u64, Reconnect>);

impl Reconnects {
    /// Schedules a lookup for a partition that was lost or is still unavailable.
    pub(crate) fn mark_lost(&mut self, now: Mono, id: u64) {
        let reconnect = self.0.entry(id).or_insert(Reconnect {
            deadline: now + RECONNECT_TIMEOUT,
            lookup_at: None,
            was_open: true,
        });
        reconnect.lookup_at = Some(now + RETRY_DELAY);
    }

    /// Schedules the first lookup for a partition that joins the session.
    pub(crate) fn add_new(&mut self, now: Mono, id: u64) {
        self.0.insert(
            id,
            Reconnect { deadline: now + RECONNECT_TIMEOUT, lookup_at: Some(now + RETRY_DELAY), was_open: false },
        );
    }

    pub(crate) fn was_open(&self, id: u64) -> bool {
        self.0.get(&id).is_some_and(|reconnect| reconnect.was_open)
    }

    pub(crate) fn is_lost(&self, id: u64) -> bool {
        self.0.contains_key(&id)
    }

    pub(crate) fn remove(&mut self, id: u64) {
        self.0.remove(&id);
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.0
            .values()
            .fold(None, |first, reconnect| earliest(first, Some(reconnect.lookup_at.unwrap_or(reconnect.deadline))))
    }

    /// The partitions to look up now; `None` when one has timed out (I1).
    pub(crate) fn take_due(&mut self, now: Mono) -> Option<Vec<u64>> {
        if self.0.values().any(|reconnect| reconnect.deadline <= now) {
            return None;
        }
        let due = self.0.iter_mut().filter(|(_, reconnect)| reconnect.lookup_at.is_some_and(|at| at <= now));
        Some(due.map(|(id, reconnect)| (*id, reconnect.lookup_at.take()).0).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_partition_is_looked_for_until_it_is_back_or_the_time_is_over() {
        let mut reconnects = Reconnects::default();
        let start = Mono(0);
        reconnects.mark_lost(start, 3);
        assert_eq!(reconnects.next_deadline(), Some(start + RETRY_DELAY));
        assert_eq!(reconnects.take_due(start + RETRY_DELAY), Some(vec![3]));
        assert_eq!(reconnects.take_due(start + RETRY_DELAY), Some(Vec::new()), "asked once");
        reconnects.mark_lost(start + RETRY_DELAY, 3);
        assert_eq!(reconnects.take_due(start + 2 * RETRY_DELAY), Some(vec![3]));
        assert_eq!(
            (reconnects.next_deadline(), reconnects.take_due(start + RECONNECT_TIMEOUT)),
            (Some(start + RECONNECT_TIMEOUT), None),
            "Reconnects I1"
        );
        reconnects.remove(3);
        assert_eq!((reconnects.is_lost(3), reconnects.next_deadline()), (false, None));
    }
}
