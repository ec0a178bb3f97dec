//! Topics that are served elsewhere, or anew, while a client is served: they are looked up again, and what the client has there is
//! opened again.
//!
//! **States**  lost → asked for, after a pause → opening → back, or lost again.
//!
//! **Invariants**
//! - I1  a topic that is not back after [`RECONNECT_TIMEOUT`] ends its client.

use base::{Mono, earliest};
use std::collections::BTreeMap;
use std::time::Duration;

/// So long a topic may be away: as long as it takes to find out that its node has died, and to open it elsewhere.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// Between two attempts.
const RETRY_DELAY: Duration = Duration::from_millis(500);

#[derive(Debug)]
struct Reconnect {
    deadline: Mono,
    /// `None` while an answer is awaited.
    lookup_at: Option<Mono>,
}

/// The partitions that a client has lost, by number.
#[derive(Debug, Default)]
pub(crate) struct Reconnects(BTreeMap<u64, Reconnect>);

impl Reconnects {
    /// A partition is gone, or was not there when it was looked for.
    pub(crate) fn mark_lost(&mut self, now: Mono, id: u64) {
        let reconnect = self.0.entry(id).or_insert(Reconnect { deadline: now + RECONNECT_TIMEOUT, lookup_at: None });
        reconnect.lookup_at = Some(now + RETRY_DELAY);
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

    /// Those to look for now; `None` when one has been away for too long (I1).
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
        let (mut reconnects, start) = (Reconnects::default(), Mono(0));
        reconnects.mark_lost(start, 3);
        assert_eq!(reconnects.next_deadline(), Some(start + RETRY_DELAY));
        assert_eq!(reconnects.take_due(start + RETRY_DELAY), Some(vec![3]));
        assert_eq!(reconnects.take_due(start + RETRY_DELAY), Some(Vec::new()), "asked once");
        reconnects.mark_lost(start + RETRY_DELAY, 3);
        assert_eq!(reconnects.take_due(start + 2 * RETRY_DELAY), Some(vec![3]));
        assert_eq!(
            (reconnects.next_deadline(), reconnects.take_due(start + RECONNECT_TIMEOUT)),
            (Some(start + RECONNECT_TIMEOUT), None),
            "Moves I1"
        );
        reconnects.remove(3);
        assert_eq!((reconnects.is_lost(3), reconnects.next_deadline()), (false, None));
    }
}
