//! Deduplication for producers that move between regions, and the expiry of idle producer names.
//!
//! When a producer moves here and resends unconfirmed messages, its publishes in the other region count: their sequence ids are
//! in the replicated entries (`dedup`). So no region has to query another one, which may be down.
//!
//! **Out of scope**  Ordering of replicated entries: links have their own rule, and never drop an entry for its sequence id.

use crate::TopicEnv;
use crate::log::dedup::Arrival;
use crate::log::state::{has_pulsar_sequence, stored_sequence};
use crate::log::{TopicLog, idle_max};
use crate::publishing::Publishing;
use crate::publishing::queue::OwnedSequence;
use crate::replication::links::Links;
use api::client::ProducerKey;
use api::io::BrokerEffect;
use entry::EntryView;
use std::time::Duration;

/// Whether a producer may have started in a region that lacked this entry.
pub(crate) fn was_delayed(links: &Links, arrival: Arrival) -> bool {
    match arrival {
        Arrival::Local(position) => {
            links.out.values().any(|link| link.sender.as_ref().is_none_or(|sender| sender.was_delayed(position)))
        }
        // Its origin had it. When a third region got it is unknown here.
        Arrival::Replicated => links.out.len() > 1,
    }
}

impl Publishing {
    /// Tracks a replicated entry for deduplication; returns its sequence if it counts here.
    pub(crate) fn track_replicated(
        &self,
        hints: &EntryView,
        body: &bytes::Bytes,
        log: &mut TopicLog,
    ) -> Option<OwnedSequence> {
        if !log.is_dedup_enabled() || !has_pulsar_sequence(hints) {
            return None;
        }
        let sequence = stored_sequence(hints, body);
        let is_connected = self.producers.has_name(sequence.producer);
        log.state.dedup.push_replicated(sequence, is_connected).then(|| OwnedSequence::new(sequence))
    }

    /// Raises the alarm that a producer's name is also in use in another region.
    pub(crate) fn report_name_conflict(&mut self, key: ProducerKey, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let name = self.producers.get(key).map(|producer| producer.spec.name.clone()).unwrap_or_default();
        let text = format!(
            "topic {}: producers named '{name}' publish in two regions at once; each region now finds duplicates of its own \
             only: give every producer of the topic a name that no other region uses",
            log.name
        );
        env.out.effect(BrokerEffect::Alarm { text });
    }

    pub(crate) fn on_dedup_deadline(&self, log: &mut TopicLog, env: &TopicEnv<'_>) {
        if log.dedup_expiry.is_some_and(|at| at <= env.now.mono) {
            self.forget_idle_producers(log, env);
        }
    }

    fn forget_idle_producers(&self, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let (now, idle_max) = (env.now, idle_max(env));
        let idle_ms = u64::try_from(idle_max.as_millis()).unwrap_or(u64::MAX);

        let until_ms = now.wall_ms.saturating_sub(idle_ms);
        let next = log.state.dedup.forget_idle(until_ms, |name| self.producers.has_name(name));
        let wait = |since_ms: u64| Duration::from_millis(since_ms.saturating_add(idle_ms).saturating_sub(now.wall_ms));
        log.dedup_expiry = next
            .map(|since_ms| now.mono + wait(since_ms).clamp(EXPIRY_INTERVAL_MIN, idle_max.max(EXPIRY_INTERVAL_MIN)));
    }
}

/// Minimum interval between scans for idle producer names.
const EXPIRY_INTERVAL_MIN: Duration = Duration::from_secs(60);
