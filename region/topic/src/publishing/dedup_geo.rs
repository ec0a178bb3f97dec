//! Deduplication for producers that move between regions.
//!
//! When a producer moves here and resends unconfirmed messages, its publishes in the other region count: their sequence ids are
//! in the replicated entries (`dedup`). So no region has to query another one, which may be down.
//!
//! **Out of scope**  Ordering of replicated entries: links have their own rule, and never drop an entry for its sequence id.

use crate::TopicEnv;
use crate::call::spec::ProducerSpec;
use crate::log::TopicLog;
use crate::log::appends::DedupCheck;
use crate::log::dedup::{Arrival, Sequence};
use crate::log::state::{has_pulsar_sequence, stored_sequence};
use crate::publishing::Publishing;
use crate::publishing::queue::OwnedSequence;
use crate::replication::links::Links;
use api::client::ProducerKey;
use entry::EntryView;

/// Deduplicates a client's message. A producer that has reconnected may come from a region that gave it an outdated sequence id.
pub(super) fn deduplicate(
    sequence: Sequence<'_>,
    producer: &ProducerSpec,
    log: &mut TopicLog,
    links: &Links,
) -> DedupCheck {
    let has_reconnected = producer.epoch > 0;
    if has_reconnected && log.is_copy_primary() {
        log.count_late_if_resent(sequence);
    }
    if has_reconnected && !links.out.is_empty() {
        log.rewind_if_reused(sequence, |arrival| was_delayed(links, arrival));
    }
    log.deduplicate(sequence)
}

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
        view: &EntryView,
        body: &bytes::Bytes,
        log: &mut TopicLog,
    ) -> Option<OwnedSequence> {
        if !log.is_dedup_enabled() || !has_pulsar_sequence(view) {
            return None;
        }
        let sequence = stored_sequence(view, body);
        let is_connected = self.producers.has_name(sequence.producer);
        let counts_here = log.reserve_replicated_sequence(sequence, is_connected);
        counts_here.then(|| OwnedSequence::new(sequence))
    }

    /// Raises the alarm that a producer's name is also in use in another region.
    pub(crate) fn report_name_conflict(&mut self, key: ProducerKey, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let name = self.producers.get(key).map(|producer| producer.spec.name.clone()).unwrap_or_default();
        let text = format!(
            "topic {}: producers named '{name}' publish in two regions at once; each region now finds duplicates of its own \
             only: give every producer of the topic a name that no other region uses",
            log.name()
        );
        env.out.alarm(text);
    }
}
