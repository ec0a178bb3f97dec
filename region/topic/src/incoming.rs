//! Receiving side of geo-replication.
//!
//! Connects the receiver state machines (`link`) to this topic's log: one receiver per sending region and origin region.
//!
//! **Out of scope**  Sending links (`links`, `backfill`).

use crate::links::{send, send_all};
use crate::{Topic, TopicEnv, replicas};
use base::{Effects, EntryData, Position, RegionId, RegionName};
#[cfg(feature = "seeded-bugs")]
use context::BrokerContext;
use context::outbox::TopicEvent;
use link::{EntryAction, LinkReceiver, ReceiverOptions};
use wire::region::RegionFrame;
use wire::stored::{Origin, StoredHead};

impl Topic {
    /// Handles a remote region's request to open a link for this topic.
    pub(crate) fn handle_link_open(
        &mut self,
        from: RegionName,
        number: u64,
        origin: Option<RegionId>,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(region) = env.core.region_number(&from).map(|sender| origin.unwrap_or(sender)) else {
            let reason = format!("region {from} has no number here; register the cluster first");
            return send(env.out, &from, RegionFrame::Refused { link: number, retry: true, reason });
        };
        let key = (from.clone(), region);
        if self.links.incoming.get(&key).is_some_and(|old| !old.is_replaced_by(number) && old.link() != number) {
            return; // A late request from an abandoned attempt.
        }
        if region == env.core.options.region {
            let reason = "this region does not accept its own entries from another region".to_owned();
            return send(env.out, &from, RegionFrame::Refused { link: number, retry: false, reason });
        }
        if !self.settings.replicates_with(&from) {
            let reason = format!("namespace {} does not replicate with region {from} here", self.name.namespace());
            return send(env.out, &from, RegionFrame::Refused { link: number, retry: true, reason });
        }
        let mut fx = Effects::new();
        let incarnation = self.record.value.incarnation;
        let options = ReceiverOptions::standard();
        let receiver = LinkReceiver::open(number, region, incarnation, options, &self.log.origins, &mut fx);
        receiver.announce_formats(env.core.entry_formats(), &mut fx);
        #[cfg(feature = "seeded-bugs")]
        let receiver = with_bug(receiver, env.core);
        self.links.incoming.insert(key, receiver);
        env.out.notify(TopicEvent::LinkAccepted {
            slot: self.slot,
            from: from.clone(),
            link: link::link_number(number),
        });
        send_all(env.out, &from, fx);
        replicas::report_state(self, |region| *region == from, env.out);
        self.clear_declined(&from, env);
    }

    /// Handles an entry from a remote region.
    pub fn handle_link_entry(
        &mut self,
        from: &RegionName,
        link: u64,
        previous: Position,
        position: Position,
        data: EntryData,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(key) = self.links.incoming_key(from, link) else { return self.reject_attempt(from, link, env) };
        let Some(mut receiver) = self.links.incoming.remove(&key) else { return };
        // Termination stops producers only, but it is stored only once no append is in flight.
        if self.is_ready() && (self.terminated.is_none() || self.is_terminated_durably()) {
            let mut fx = Effects::new();
            let action = receiver.handle_entry(env.now, &self.log.origins, previous, position, &data, &mut fx);
            if action == EntryAction::Store {
                let origin = Origin { region: receiver.region(), position };
                if self.publish_replicated(origin, &data, env) {
                    receiver.handle_added(&mut self.log.origins, position, &data);
                    let messages = StoredHead::decode(&data.head).map_or(1, |head| head.messages);
                    self.meters.link(from).received.record(env.now.mono, messages, data.body.len() as u64);
                } else {
                    receiver.handle_refused(env.now);
                }
            }
            send_all(env.out, from, fx);
        }
        if !self.is_gone() {
            self.links.incoming.insert(key, receiver);
        }
    }

    /// Rejects a frame of a link attempt that has no receiver; the sender opens a new attempt.
    pub(crate) fn reject_attempt(&mut self, from: &RegionName, link: u64, env: &mut TopicEnv<'_>) {
        self.links.incoming.retain(|(sender, _), receiver| sender != from || !receiver.is_superseded_by(link));
        let reason = "this attempt has no receiver any more; open the link again".to_owned();
        send(env.out, from, RegionFrame::Refused { link, retry: true, reason });
    }

    /// Acknowledges a replicated entry that became durable to the senders of its origin's entries.
    pub(crate) fn handle_link_stored(&mut self, env: &mut TopicEnv<'_>) {
        for ((from, _), receiver) in &mut self.links.incoming {
            let mut fx = Effects::new();
            receiver.handle_persisted(&self.log.origins, &mut fx);
            send_all(env.out, from, fx);
        }
    }

    /// The remote sender ended its link.
    pub fn handle_link_closed(&mut self, from: &RegionName, link: u64) {
        if let Some(key) = self.links.incoming_key(from, link) {
            self.links.incoming.remove(&key);
        }
    }
}

/// Plants the bug that a simulation has selected.
#[cfg(feature = "seeded-bugs")]
fn with_bug(mut receiver: LinkReceiver, core: &BrokerContext) -> LinkReceiver {
    if let Some(bug) = core.options.sim_overrides.and_then(|rehearsal| rehearsal.link) {
        receiver.plant_bug(bug);
    }
    receiver
}
