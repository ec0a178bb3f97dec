//! Classic members in a group with the consumer protocol, during a rolling restart from one protocol to the other.
//!
//! No member leads. A Heartbeat tells a member to join when it can move toward its target, its Join reports what it still owns,
//! and its Sync gets its assignment. None of them waits for another member.

use super::member::{Consumer, settings_bytes};
use super::report::encode_assignment;
use super::topics::PARTITION_BYTES;
use super::{ConsumerGroup, Env, Row};
use crate::Outcome;
use crate::embedded::{PROTOCOL_TYPE, Partitions, decode_assignment, decode_subscription};
use crate::limits::{ITEMS_MAX, MEMBERSHIP_BYTES_MAX};
use crate::member::MemberState;
use api::group::consumer::{Assignment, Assignor, ConsumerSettings};
use api::group::{GroupError, GroupReply, GroupState, Joined, Member};
use base::Mono;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

/// Their user data only describes the previous assignment. Other assignors, such as that of Kafka Streams, depend on theirs.
const STANDARD_ASSIGNORS: [&str; 4] = ["range", "roundrobin", "sticky", "cooperative-sticky"];
/// Topics and partitions that one step decodes; more would not fit in a group.
const DECODED_MAX: usize = MEMBERSHIP_BYTES_MAX / PARTITION_BYTES;

fn with_ids(partitions: Partitions, env: &Env<'_>) -> Assignment {
    let known = partitions.into_iter().filter_map(|(name, indexes)| Some((env.catalog.topic(&name)?.id, indexes)));
    known.flat_map(|(id, indexes)| indexes.into_iter().map(move |index| (id, index))).collect()
}

/// A member's settings, and the partitions that it owned when it joined. `None` if the coordinator cannot assign for it.
fn translate(state: &MemberState, room: &mut usize, env: &Env<'_>) -> Option<(ConsumerSettings, Assignment)> {
    let (assignor, metadata) = state.protocols.first()?;
    let subscription = decode_subscription(metadata, room)
        .filter(|own| own.topics.len().max(own.owned.len()) <= ITEMS_MAX)
        .filter(|own| !own.has_user_data || STANDARD_ASSIGNORS.contains(&assignor.as_str()))?;
    let settings = ConsumerSettings {
        instance_id: state.instance_id.clone(),
        client_id: state.client_id.clone(),
        client_host: state.client_host.clone(),
        rebalance_timeout_ms: state.rebalance_timeout.as_millis().try_into().unwrap_or(u32::MAX),
        topics: subscription.topics,
        // An application with `range` may join its topics by partition.
        assignor: Assignor::parse(assignor),
        ..ConsumerSettings::default()
    };
    Some((settings, with_ids(subscription.owned, env)))
}

impl ConsumerGroup {
    /// Each member holds all that it may still read: its last assignment, and what it owned when it last joined.
    pub(crate) fn from_classic(members: &BTreeMap<String, MemberState>, epoch: i32, env: &Env<'_>) -> Option<Self> {
        let mut group = Self { epoch, ..Self::default() };
        let mut room = DECODED_MAX;
        for (id, state) in members {
            let (settings, owned) = translate(state, &mut room, env)?;
            let assigned = match state.assignment.is_empty() {
                true => Assignment::new(),
                false => with_ids(decode_assignment(&state.assignment, &mut room)?, env),
            };
            // It may not know its id yet, and would join as another member.
            if state.waiting.is_some() && assigned.is_empty() && owned.is_empty() {
                continue;
            }
            if !assigned.iter().all(|one| group.held.insert(*one)) {
                return None;
            }
            let classic = Some(Box::new(MemberState { assignment: Bytes::new(), waiting: None, ..state.clone() }));
            let bytes = settings_bytes(&settings);
            let target = assigned.clone();
            let member =
                Consumer { settings, bytes, epoch, assigned, revoking: owned, target, classic, ..Consumer::default() };
            group.instances.extend(state.instance_id.clone().map(|instance| (instance, id.clone())));
            group.members.insert(id.clone(), member);
            group.invalidate(Row::Member(id.clone()));
        }
        for member in group.members.values_mut() {
            member.revoking.retain(|one| group.held.insert(*one));
            member.renew_session(env.now);
            member.start_revocation_timer(env.now);
        }
        let names: BTreeSet<_> = group.members.values().flat_map(|member| &member.settings.topics).collect();
        let changes = group.topics.changes(names.into_iter(), env.catalog);
        group.set_topics(changes);
        Some(group)
    }

    /// The members, once all are classic and have their assignments of one generation. A sticky assignor would disregard the
    /// partitions of a member with an older one.
    pub(crate) fn to_classic(&self) -> Option<Vec<(String, MemberState)>> {
        let is_ready = |member: &Consumer| member.classic.is_some() && member.rejoin_by.is_none();
        if !self.members.values().all(is_ready) || self.state() != GroupState::Stable {
            return None;
        }
        let names = self.topics.names_by_id();
        let members = self.members.iter().map(|(id, member)| {
            let assignment = encode_assignment(&member.assigned, &names);
            let expires = member.expires;
            Some((id.clone(), MemberState { assignment, expires, ..member.classic.as_deref()?.clone() }))
        });
        members.collect()
    }

    pub(super) fn classic(&self, id: &str) -> Option<&MemberState> {
        self.members.get(id)?.classic.as_deref()
    }

    fn find_classic(&self, member: &Member) -> Result<&Consumer, GroupError> {
        Some(self.find(member)?).filter(|found| found.classic.is_some()).ok_or(GroupError::UnknownMember)
    }

    /// Finds a member in its generation, and renews its session.
    fn touch(&mut self, member: &Member, generation: i32, now: Mono) -> Result<&mut Consumer, GroupError> {
        self.find_classic(member)?;
        let found = self.members.get_mut(&member.id).filter(|found| found.epoch == generation);
        let found = found.ok_or(GroupError::IllegalGeneration)?;
        found.renew_session(now);
        Ok(found)
    }

    /// The classic members keep an assignor in common, because they may become a classic group again.
    fn shares_assignor(&self, id: &str, state: &MemberState) -> bool {
        let own =
            state.instance_id.as_ref().and_then(|instance| self.instances.get(instance)).map_or(id, String::as_str);
        let others = || self.members.iter().filter(|(id, _)| *id != own).filter_map(|(_, one)| one.classic.as_ref());
        state.protocols.iter().any(|(name, _)| others().all(|other| other.metadata(name).is_some()))
    }

    pub(crate) fn classic_join(
        &mut self,
        member: Member,
        is_new: bool,
        mut state: MemberState,
        env: &Env<'_>,
    ) -> Outcome {
        let known = match if is_new { self.predecessor(&member) } else { self.find_classic(&member).map(Some) } {
            // Classic clients do not know this error. They retry until the previous process has left.
            Err(GroupError::UnreleasedInstance) => return Err(GroupError::Unavailable),
            other => other?,
        };
        if let Some(known) = known {
            state.instance_id.clone_from(&known.settings.instance_id);
        }
        let mut room = DECODED_MAX;
        let translated = translate(&state, &mut room, env).filter(|_| self.shares_assignor(&member.id, &state));
        let (mut settings, owned) = translated.ok_or(GroupError::InconsistentProtocol)?;
        // The client learns of a forbidden topic from Metadata.
        settings.topics.retain(|name| env.may_consume(name));
        let changes = self.topics.changes(settings.topics.iter(), env.catalog);
        let before = known.map_or(0, |old| old.bytes + old.classic_bytes());
        let growth = (settings_bytes(&settings) + state.bytes()).saturating_sub(before);
        self.check_room(growth + self.topics.growth(&changes), env)?;

        if is_new {
            self.join(&member);
        }
        self.subscribe(&member.id, Some(settings), changes, env.now);
        self.update_target(is_new, env.now);
        self.unsaved.insert(Row::Member(member.id.clone()));
        let found = self.members.get_mut(&member.id).ok_or(GroupError::UnknownMember)?;
        let protocol = state.protocols.first().map(|(name, _)| name.clone()).unwrap_or_default();
        found.rejoin_by = Some(env.now + found.rebalance_timeout());
        found.classic = Some(Box::new(state));
        found.renew_session(env.now);
        // An eager member has already released what the first round revokes.
        while found.reconcile(self.epoch, Some(&owned), &mut self.held, env.now) {}
        Ok(GroupReply::Joined(Joined {
            generation: found.epoch,
            protocol_type: PROTOCOL_TYPE.to_owned(),
            protocol,
            leader_id: String::new(),
            member_id: member.id,
            members: Vec::new(),
            skips_assignment: false,
        }))
    }

    pub(crate) fn classic_sync(
        &mut self,
        member: &Member,
        generation: i32,
        [kind, protocol]: [Option<String>; 2],
        now: Mono,
    ) -> Outcome {
        let names = self.topics.names_by_id();
        let found = self.touch(member, generation, now)?;
        // A member that joined before the conversion expects the assignor of the classic group.
        let mut supported = found.classic.iter().flat_map(|own| &own.protocols).map(|(name, _)| name);
        let protocol = supported.find(|name| protocol.as_ref().is_none_or(|expected| expected == *name)).cloned();
        let protocol = protocol
            .filter(|_| kind.is_none_or(|kind| kind == PROTOCOL_TYPE))
            .ok_or(GroupError::InconsistentProtocol)?;
        found.rejoin_by = None;
        let assignment = encode_assignment(&found.assigned, &names);
        Ok(GroupReply::Synced { protocol_type: PROTOCOL_TYPE.to_owned(), protocol, assignment })
    }

    pub(crate) fn classic_heartbeat(&mut self, member: &Member, generation: i32, env: &Env<'_>) -> Outcome {
        if self.touch(member, generation, env.now)?.next_check <= env.now {
            let changes = self.topics.changes(self.find(member)?.settings.topics.iter(), env.catalog);
            self.check_room(self.topics.growth(&changes), env)?;
            self.subscribe(&member.id, None, changes, env.now);
        }
        self.update_target(false, env.now);
        let found = self.members.get_mut(&member.id).ok_or(GroupError::UnknownMember)?;
        if found.epoch == self.epoch && found.target.is_subset(&self.held) {
            return Ok(GroupReply::Done);
        }
        found.rejoin_by = base::earliest(found.rejoin_by, Some(env.now + found.rebalance_timeout()));
        Err(GroupError::RebalanceInProgress)
    }
}
