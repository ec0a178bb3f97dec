//! Routing of inter-region frames to topics.
//!
//! Entries and link control frames go to the topic registered for the link number; metadata records go to `policy_sync`.
//!
//! **Invariants**
//! - I1  a frame reaches a topic only when the namespace replicates with the region it came from.

use crate::broker::Broker;
use crate::policy_sync;
use crate::topics::Topics;
use crate::usage_reports::USAGE_KEY;
use api::io::{BrokerEffect, RegionEvent};
use base::{NodeId, Now, OwnerId, RegionId, RegionName, TopicName};
use context::outbox::Outbox;
use link::link_number;
use membership::Owner;
use parity::Divergence;
use std::collections::BTreeMap;
use topic::call::TopicCall;
use topic::links::RegionState;
use topic::open::CreateTopic;
use topic::replicas::{CONFLICT, ReplicaState};
use topic::{TopicEnv, replicas};
use wire::region::RegionFrame;

/// Maps replication links to topics.
#[derive(Debug, Default)]
pub(crate) struct LinkRoutes {
    /// Our link number → the topic that sends.
    sending: BTreeMap<u64, OwnerId>,
    /// Region and its link number → the topic that receives.
    receiving: BTreeMap<(RegionName, u64), OwnerId>,
}

impl LinkRoutes {
    /// Routes responses on this outgoing link to the topic.
    pub(crate) fn add_sender(&mut self, slot: OwnerId, number: u64) {
        self.sending.insert(number, slot);
    }

    /// Routes frames on this incoming link to the topic.
    pub(crate) fn add_receiver(&mut self, slot: OwnerId, from: RegionName, link: u64) {
        self.receiving.insert((from, link), slot);
    }

    /// Removes all routes of a closed topic.
    pub(crate) fn forget(&mut self, slot: OwnerId) {
        self.sending.retain(|_, owner| *owner != slot);
        self.receiving.retain(|_, owner| *owner != slot);
    }
}

impl Topics {
    /// Passes a link frame to the topic at this end of the link.
    fn handle_link_frame(&mut self, from: &RegionName, frame: RegionFrame, env: &mut TopicEnv<'_>) {
        match frame {
            RegionFrame::Entry { link, previous, position, data } => {
                if let Some(slot) = self.links.receiving.get(&(from.clone(), link_number(link))).copied() {
                    self.with(slot, env, |topic, env| {
                        topic.handle_link_entry(from, link, previous, position, data, env);
                    });
                } else {
                    reject_unknown_link(from, link, env.out);
                }
            }
            RegionFrame::AckSync { link, payload } => {
                if let Some(slot) = self.links.receiving.get(&(from.clone(), link_number(link))).copied() {
                    self.with(slot, env, |topic, env| topic.handle_sync(from, link, &payload, env));
                } else {
                    reject_unknown_link(from, link, env.out);
                }
            }
            RegionFrame::AckSyncReply { link, ref payload } if link::announced_formats(&frame).is_none() => {
                if let Some(slot) = self.links.sending.get(&link_number(link)).copied() {
                    self.with(slot, env, |topic, env| match ReplicaState::decode(payload) {
                        Some(state) => replicas::handle_state(topic, from, link, state),
                        None => topic.handle_sync_reply(from, link, payload, env),
                    });
                }
            }
            RegionFrame::Close { link, .. }
                if let Some(slot) = self.links.receiving.remove(&(from.clone(), link_number(link))) =>
            {
                self.with(slot, env, |topic, _| topic.handle_link_closed(from, link));
            }
            RegionFrame::Opened { link, .. }
            | RegionFrame::Refused { link, .. }
            | RegionFrame::Ack { link, .. }
            | RegionFrame::Dequeued { link, .. }
            | RegionFrame::Rewind { link, .. }
            | RegionFrame::AckSyncReply { link, .. }
            | RegionFrame::Close { link, .. } => {
                if let Some(slot) = self.links.sending.get(&link_number(link)).copied() {
                    self.with(slot, env, |topic, env| {
                        replicas::handle_response(topic, from, &frame, env);
                        topic.handle_sender_frame(from, &frame, env);
                    });
                }
            }
            RegionFrame::Hello { .. }
            | RegionFrame::Policy { .. }
            | RegionFrame::Open { .. }
            | RegionFrame::OpenBackfill { .. }
            | RegionFrame::EntryRef { .. }
            | RegionFrame::Routes { .. }
            | RegionFrame::NonPersistent { .. }
            | RegionFrame::Dropped { .. }
            | RegionFrame::Relay { .. } => (),
        }
    }
}

/// Rejects a frame on an unknown link, so that the sender reopens it. After a route change, only one of the two regions may have
/// noticed and closed its end of their links.
fn reject_unknown_link(from: &RegionName, link: u64, out: &mut Outbox) {
    let reason = "this link has no receiver any more; open it again".to_owned();
    let frame = RegionFrame::Refused { link, retry: true, reason };
    out.effect(BrokerEffect::Region { to: from.clone(), group: link_number(link), frame });
}

impl Broker {
    pub(crate) fn handle_region(&mut self, now: Now, event: RegionEvent) {
        match event {
            RegionEvent::Up { region } => {
                self.core.record_region_up(&region, now);
                self.with_topics(now, |_| true, |topic, env| topic.handle_region(&region, RegionState::Up, env));
                policy_sync::send_all_records(&region, &self.core, &mut self.out);
                let scope = policy_sync::schemas::TransferScope::Region(region);
                self.policy_sync.transfers.start(now.mono, scope, &self.core, &mut self.out);
            }
            RegionEvent::Down { region, reason } => {
                self.core.record_region_down(&region, reason, now);
                self.topics.links.receiving.retain(|(from, _), _| *from != region);
                self.with_topics(now, |_| true, |topic, env| topic.handle_region(&region, RegionState::Down, env));
                policy_sync::send_records_of_writer(&region, &self.core, &mut self.out);
            }
            RegionEvent::Routed { region, via } => self.core.record_region_routed(region, via),
            RegionEvent::Unreachable { region, reason } => self.core.record_region_unreachable(region, reason),
            RegionEvent::Frame { from, frame: RegionFrame::Policy { key, value, version, .. } } if key == USAGE_KEY => {
                self.handle_remote_usage(now, &from, NodeId(version), &value.unwrap_or_default());
            }
            RegionEvent::Frame { from, frame: RegionFrame::Policy { key, value, .. } } => {
                self.handle_remote_primary(now, &key, value.as_deref());
                self.receive_record(&from, key, value);
            }
            RegionEvent::Frame { from, frame: RegionFrame::Open { link, topic } } => {
                self.open_link(now, from, (link, None), &topic);
            }
            RegionEvent::Frame { from, frame: RegionFrame::OpenBackfill { link, topic, origin } } => {
                self.open_link(now, from, (link, Some(origin)), &topic);
            }
            RegionEvent::Frame {
                from,
                frame: frame @ (RegionFrame::NonPersistent { .. } | RegionFrame::Dropped { .. }),
            } => {
                self.handle_non_persistent_frame(now, &from, frame);
            }
            RegionEvent::Frame { from, frame } => {
                let (topics, mut env) = self.topics_at(now);
                topics.handle_link_frame(&from, frame, &mut env);
            }
        }
    }

    /// Handles a remote region's request to replicate a topic here. If replication is allowed, the topic decides.
    fn open_link(&mut self, now: Now, from: RegionName, (link, origin): (u64, Option<RegionId>), topic: &TopicName) {
        let is_absent = !self.topics.has(topic) && self.partitioning_conflict(topic, &from).is_none();
        if let Some(reason) = self.core.deletion_reason(topic).filter(|_| is_absent) {
            let frame = RegionFrame::Refused { link, retry: false, reason };
            return self.out.effect(BrokerEffect::Region { to: from, group: link_number(link), frame });
        }
        let reason = match self.creation_rule_for_link(topic, &from) {
            Ok(_) if self.core.owner_of(topic) == Owner::Unowned => {
                // The sender retries and then reaches the owner assigned here.
                let bundle = self.core.bundle_of(topic);
                let assigned =
                    bundle.is_some_and(|bundle| self.with_bundles(now, |bundles, env| bundles.assign(&bundle, env)));
                let found = if assigned { "is being found" } else { "cannot be found: no node takes topics" };
                format!("an owner for topic {topic} {found}")
            }
            Ok(create) => return self.call(now, topic, create, TopicCall::LinkOpen { from, link, origin }),
            Err(reason) => reason,
        };
        let frame = RegionFrame::Refused { link, retry: true, reason };
        self.out.effect(BrokerEffect::Region { to: from, group: link_number(link), frame });
    }

    /// A remote region may create the topics of a namespace that replicates with it.
    fn creation_rule_for_link(&self, topic: &TopicName, from: &RegionName) -> Result<CreateTopic, String> {
        let policies = self.core.directory.effective(topic).filter(|p| p.replication_clusters.contains(from)); // I1
        if policies.is_none() {
            return Err(format!(
                "namespace {} does not exist here or does not replicate with {from}, and neither does the topic: in region {}, add \
                 {from} with `meridian admin namespaces set-clusters`, or create the topic and use `topics set-replication-clusters`",
                topic.namespace(),
                self.core.options.region_name
            ));
        }
        if let Some(conflict) = self.partitioning_conflict(topic, from) {
            return Err(format!("{CONFLICT}{}", conflict.explain(topic)));
        }
        if self.core.directory.has_topic(topic) || self.topics.has(topic) {
            return Ok(CreateTopic::Never);
        }
        Ok(CreateTopic::IfAbsent { properties: BTreeMap::new() })
    }

    /// Whether the name is partitioned in only one of the two regions. Clients here could not reach the entries of such a link, so
    /// it is refused, and the sender keeps them.
    fn partitioning_conflict<'a>(&'a self, topic: &TopicName, from: &'a RegionName) -> Option<Divergence<'a>> {
        let (directory, own, name) = (&self.core.directory, &self.core.options.region_name, topic.partitioned());
        match (topic.partition(), directory.partitions(&name)) {
            (None, Some(_)) => Some(Divergence::Partitioning { partitioned: own, plain: from }),
            (Some(_), None) if directory.has_topic(&name) && !directory.has_topic(topic) => {
                Some(Divergence::Partitioning { partitioned: from, plain: own })
            }
            _ => None,
        }
    }
}
