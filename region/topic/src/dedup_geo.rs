//! Deduplication for producers that move between regions.
//!
//! When a producer moves here and resends unconfirmed messages, its publishes in the other region count: their sequence ids are
//! in the replicated entries (`dedup`). So no region has to query another one, which may be down.
//!
//! **Out of scope**  Ordering of replicated entries: links have their own rule, and never drop an entry for its sequence id.

use crate::dedup::Arrival;
use crate::links::Links;
use crate::log_state::stored_sequence;
use crate::publish::OwnedSequence;
use crate::{Topic, TopicEnv};
use api::client::ProducerKey;
use api::io::BrokerEffect;
use entry::EntryView;

/// Whether a producer may have started in a region that lacked this entry.
pub fn was_delayed(links: &Links, arrival: Arrival) -> bool {
    match arrival {
        Arrival::Local(position) => {
            links.out.values().any(|link| link.sender.as_ref().is_none_or(|sender| sender.was_delayed(position)))
        }
        // Its origin had it. When a third region got it is unknown here.
        Arrival::Replicated => links.out.len() > 1,
    }
}

impl Topic {
    /// Tracks a replicated entry for deduplication; returns its sequence if it counts here.
    pub(super) fn track_replicated(&mut self, hints: &EntryView, body: &bytes::Bytes) -> Option<OwnedSequence> {
        if !self.settings.policies.deduplication_enabled {
            return None;
        }
        let sequence = stored_sequence(hints, body);
        let is_connected = self.producers.has_name(sequence.producer);
        self.log.dedup.push_replicated(sequence, is_connected).then(|| OwnedSequence::new(sequence))
    }

    /// A producer's name is also in use in another region. Checkpointed at once, because a replay could not detect it.
    pub(super) fn record_name_conflict(&mut self, key: ProducerKey, env: &mut TopicEnv<'_>) {
        let name = self.producers.get(key).map(|producer| producer.spec.name.clone()).unwrap_or_default();
        let text = format!(
            "topic {}: producers named '{name}' publish in two regions at once; each region now finds duplicates of its own \
             only: give every producer of the topic a name that no other region uses",
            self.name
        );
        env.out.effect(BrokerEffect::Alarm { text });
        self.checkpoint_change(env);
    }
}
