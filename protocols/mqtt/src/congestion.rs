//! Slows the publishers of a subscriber that falls behind, so that its queue does not overflow.
//!
//! The pause grows from nothing at half of the queue's limit to [`PAUSE_MAX`] at the limit. A subscriber that has stalled, or
//! reads only a trickle, slows no publisher.

use crate::holders::Queue;
use crate::subscriptions::Subscription;
use crate::topic;
use base::Mono;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// A publisher pauses each time it has sent this much to congested subscribers.
pub(crate) const BURST_BYTES: usize = 64 << 10;
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// A subscriber makes progress if it completes this much within [`PROGRESS_TIME`].
const PROGRESS_BYTES: u64 = 256 << 10;
const PROGRESS_TIME: Duration = Duration::from_secs(2);
/// Bounds the work for each publish.
const TRACKED_MAX: usize = 32;
/// For every publisher, while routing is behind the log.
pub(crate) const BACKLOG_PAUSE: Duration = Duration::from_millis(50);
/// How often a congested shard tells the others, and of how many subscribers. A report holds for two intervals.
pub(crate) const REPORT_INTERVAL: Duration = Duration::from_millis(250);
const REPORTED_MAX: usize = 8;

struct Subscriber {
    subscription: Arc<Subscription>,
    pause: Duration,
    /// The queue's total at `since`.
    completed_bytes: u64,
    since: Mono,
    makes_progress: bool,
}

#[derive(Default)]
pub(crate) struct Congestion {
    /// By holder.
    subscribers: BTreeMap<u64, Subscriber>,
    /// By shard: until when its filters and their pauses hold.
    remote: BTreeMap<u8, (Mono, Vec<(String, Duration)>)>,
}

impl Congestion {
    /// Called for each message to a connected holder.
    pub(crate) fn observe(
        &mut self,
        holder: u64,
        subscription: &Arc<Subscription>,
        queue: &Queue,
        limit: usize,
        now: Mono,
    ) {
        let Some(excess) = queue.bytes.checked_sub(limit / 2) else { return };
        let pause = PAUSE_MAX.mul_f64((excess as f64 / (limit / 2) as f64).min(1.0));
        let subscription = subscription.clone();
        let completed_bytes = queue.completed_bytes;
        let mut new = Subscriber { subscription, pause, completed_bytes, since: now, makes_progress: false };
        match self.subscribers.get(&holder) {
            Some(old) if completed_bytes >= old.completed_bytes + PROGRESS_BYTES => new.makes_progress = true,
            Some(old) => new = Subscriber { subscription: new.subscription, pause, ..*old },
            None if self.subscribers.len() >= TRACKED_MAX => return,
            None => {}
        }
        self.subscribers.insert(holder, new);
    }

    fn local_pauses(&mut self, now: Mono) -> impl Iterator<Item = (&str, Duration)> {
        self.subscribers.retain(|_, subscriber| now.since(subscriber.since) < PROGRESS_TIME);
        self.subscribers.values().filter(|one| one.makes_progress).map(|one| (one.subscription.filter(), one.pause))
    }

    /// The pause for a publisher to this topic.
    pub(crate) fn pause(&mut self, name: &str, now: Mono) -> Option<Duration> {
        self.remote.retain(|_, (until, _)| now < *until);
        let remote =
            self.remote.values().flat_map(|(_, pauses)| pauses).map(|(filter, pause)| (filter.as_str(), *pause));
        let if_matching = |(filter, pause): (&str, Duration)| topic::covers(filter, name).then_some(pause);
        remote.filter_map(if_matching).max().max(self.local_pauses(now).filter_map(if_matching).max())
    }

    /// The filters that the other shards must slow too.
    pub(crate) fn longest_pauses(&mut self, now: Mono) -> Vec<(String, Duration)> {
        let mut pauses: Vec<_> = self.local_pauses(now).collect();
        pauses.sort_by_key(|(_, pause)| *pause);
        pauses.iter().rev().take(REPORTED_MAX).map(|(filter, pause)| ((*filter).to_owned(), *pause)).collect()
    }

    pub(crate) fn set_remote(&mut self, shard: u8, pauses: Vec<(String, Duration)>, now: Mono) {
        self.remote.insert(shard, (now + 2 * REPORT_INTERVAL, pauses));
    }
}
