//! Routing of frames from other regions to loaded topics.
//!
//! Entries and link control frames go to the topic registered for the link number; non-persistent messages name their topic.

use crate::topics::{Topics, queue_cleanup};
use base::error_text::is_link_suspended;
use base::{OwnerId, RegionName};
use context::outbox::Outbox;
use link::link_number;
use std::collections::{BTreeMap, BTreeSet};
use topic::TopicEnv;
use topic::any::AnyTopic;
use topic::replication::links::send;
use topic::replication::sync_frames::{SubscriptionReply, SyncMessage, SyncReply};
use wire::region::RegionFrame;

/// Maps replication links to topics.
#[derive(Debug, Default)]
pub(crate) struct LinkRoutes {
    /// Our link number → the topic that sends.
    sending: BTreeMap<u64, OwnerId>,
    /// Region and its link number → the topic that receives.
    receiving: BTreeMap<(RegionName, u64), OwnerId>,
    /// The same routes by topic, so that closing one scans no others.
    by_topic: BTreeSet<(OwnerId, Route)>,
}

/// A region, unless this one sends, and the link number.
type Route = (Option<RegionName>, u64);

impl LinkRoutes {
    /// Routes responses on this outgoing link to the topic.
    pub(crate) fn add_sender(&mut self, slot: OwnerId, number: u64) {
        self.sending.insert(number, slot);
        self.by_topic.insert((slot, (None, number)));
    }

    /// Routes frames on this incoming link to the topic.
    pub(crate) fn add_receiver(&mut self, slot: OwnerId, from: RegionName, link: u64) {
        self.remove_receiver(&from, link);
        self.receiving.insert((from.clone(), link), slot);
        self.by_topic.insert((slot, (Some(from), link)));
    }

    fn remove_receiver(&mut self, from: &RegionName, link: u64) -> Option<OwnerId> {
        let slot = self.receiving.remove(&(from.clone(), link))?;
        self.by_topic.remove(&(slot, (Some(from.clone()), link)));
        Some(slot)
    }

    /// The topic that sends on this attempt of a link.
    fn sender(&self, link: u64) -> Option<OwnerId> {
        self.sending.get(&link_number(link)).copied()
    }

    /// The topic that receives on this attempt of a link.
    fn receiver(&self, from: &RegionName, link: u64) -> Option<OwnerId> {
        self.receiving.get(&(from.clone(), link_number(link))).copied()
    }

    /// Removes the routes of all links from a region that disconnected.
    pub(crate) fn forget_region(&mut self, region: &RegionName) {
        self.receiving.retain(|(from, _), _| from != region);
        self.by_topic.retain(|(_, (from, _))| from.as_ref() != Some(region));
    }

    /// Removes all routes of a closed topic.
    pub(crate) fn forget(&mut self, slot: OwnerId) {
        let own = (slot, (None, 0))..(OwnerId(slot.0 + 1), (None, 0));
        for (_, (from, number)) in self.by_topic.extract_if(own, |_| true) {
            match from {
                Some(from) => self.receiving.remove(&(from, number)),
                None => self.sending.remove(&number),
            };
        }
    }
}

impl Topics {
    /// Passes a link frame to the topic at this end of the link.
    pub(crate) fn handle_link_frame(&mut self, from: &RegionName, frame: RegionFrame, env: &mut TopicEnv<'_>) {
        match frame {
            RegionFrame::Entry { link, previous, position, data } => {
                let Some(slot) = self.links.receiver(from, link) else {
                    return reject_unknown_link(from, link, env.out);
                };
                if let Some(topic) = self.by_slot.get_mut(&slot) {
                    self.eviction.record_use(topic);
                }
                self.with(slot, env, |topic, env| topic.handle_link_entry(from, link, previous, position, data, env));
            }
            RegionFrame::AckSync { link, payload } => {
                let Some(slot) = self.links.receiver(from, link) else {
                    return reject_unknown_link(from, link, env.out);
                };
                self.with(slot, env, |topic, env| topic.handle_sync(from, link, SyncMessage::decode(&payload), env));
            }
            RegionFrame::Close { link, reason } => {
                let Some(slot) = self.links.remove_receiver(from, link_number(link)) else {
                    return self.pass_to_sender(from, link, &RegionFrame::Close { link, reason }, env);
                };
                if is_link_suspended(&reason) {
                    self.idle.record_link_suspended(slot, from);
                }
                self.with(slot, env, |topic, _| topic.path.replication.links.handle_link_closed(from, link));
            }
            RegionFrame::Opened { link, .. }
            | RegionFrame::Refused { link, .. }
            | RegionFrame::Ack { link, .. }
            | RegionFrame::Dequeued { link, .. }
            | RegionFrame::Rewind { link, .. } => self.pass_to_sender(from, link, &frame, env),
            RegionFrame::AckSyncReply { link, ref payload } => match SyncReply::decode(payload) {
                SyncReply::Formats => self.pass_to_sender(from, link, &frame, env),
                reply => self.handle_sync_reply(from, link, reply, env),
            },
            RegionFrame::NonPersistent { topic, body, .. } => {
                if let Some(AnyTopic::NonPersistent(topic)) =
                    self.slot_of(&topic).and_then(|slot| self.touch(slot, env))
                    && topic.settings.replicates_with(from)
                {
                    topic.receive_from_region(from, &body, env);
                }
            }
            RegionFrame::Dropped { topic, messages, .. } => {
                if let Some(AnyTopic::NonPersistent(topic)) =
                    self.slot_of(&topic).and_then(|slot| self.touch(slot, env))
                {
                    topic.handle_missed(from, messages, env);
                }
            }
            // The transport, the relay or `broker::regions` has handled these.
            RegionFrame::Hello { .. }
            | RegionFrame::Policy { .. }
            | RegionFrame::Message { .. }
            | RegionFrame::Open { .. }
            | RegionFrame::OpenBackfill { .. }
            | RegionFrame::EntryRef { .. }
            | RegionFrame::Routes { .. }
            | RegionFrame::Relay { .. } => (),
        }
    }

    fn pass_to_sender(&mut self, from: &RegionName, link: u64, frame: &RegionFrame, env: &mut TopicEnv<'_>) {
        let Some(slot) = self.links.sender(link) else { return };
        self.with(slot, env, |topic, env| {
            // A response counts only while the sender is opening, and the sender leaves that phase when it gets the frame.
            topic.path.replication.links.handle_open_response(from, frame, &mut topic.path.log, env);
            topic.path.handle_sender_frame(from, frame, env);
        });
    }

    fn handle_sync_reply(&mut self, from: &RegionName, link: u64, reply: SyncReply, env: &mut TopicEnv<'_>) {
        let Some(slot) = self.links.sender(link) else { return };
        let deletion = match &reply {
            SyncReply::Subscriptions(SubscriptionReply::Declined { subscription, deleted: Some(generation) }) => {
                Some((subscription.clone(), *generation))
            }
            _ => None,
        };
        self.with(slot, env, |topic, env| {
            topic.handle_sync_reply(from, link, reply, env);
            if let Some((subscription, generation)) = deletion {
                queue_cleanup::follow_primary(topic, from, &subscription, generation, env);
            }
        });
    }
}

/// Rejects a frame on an unknown link, so that the sender reopens it. After a route change, only one of the two regions may have
/// noticed and closed its end of their links.
fn reject_unknown_link(from: &RegionName, link: u64, out: &mut Outbox) {
    let reason = "this link has no receiver any more; open it again".to_owned();
    send(out, from, RegionFrame::Refused { link, retry: true, reason });
}
