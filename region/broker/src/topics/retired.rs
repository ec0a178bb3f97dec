//! Frees the subscriptions of unloaded topics over several steps: a topic can have 50,000, with many allocations each.
//!
//! **Tests**  `topic_tests/scale.rs`.

use base::Mono;
use context::work::SUBSCRIPTIONS_PER_STEP;
use topic::Subscriptions;

/// Subscriptions waiting to be freed.
#[derive(Debug, Default)]
pub(crate) struct RetiredSubscriptions {
    /// Each with the time at which its topic was unloaded.
    topics: Vec<(Mono, Subscriptions)>,
}

impl RetiredSubscriptions {
    /// Queues the subscriptions, or frees them at once if they are few.
    pub(crate) fn push(&mut self, now: Mono, subs: Subscriptions) {
        if subs.by_id.len() > SUBSCRIPTIONS_PER_STEP {
            self.topics.push((now, subs));
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.topics.first().map(|(since, _)| *since)
    }

    pub(crate) fn on_deadline(&mut self) {
        let Some((_, subs)) = self.topics.last_mut() else { return };
        for id in subs.by_id.keys().take(SUBSCRIPTIONS_PER_STEP).copied().collect::<Vec<_>>() {
            subs.remove(id);
        }
        if subs.by_id.is_empty() {
            self.topics.pop();
        }
    }

    #[cfg(test)]
    pub(crate) fn subscriptions(&self) -> usize {
        self.topics.iter().map(|(_, subs)| subs.by_id.len()).sum()
    }
}
