//! The members of one group and its rebalances, by the rules of Kafka's classic protocol.
//!
//! **States**  Empty → PreparingRebalance (members join) → CompletingRebalance (the leader assigns) → Stable. A change of the
//! members leads back to PreparingRebalance, and from there to Empty if none is left.
//!
//! **Invariants**
//! - I1  at least one protocol is supported by all members.
//! - I2  a request that waits gets a response when its member is removed or replaced, and when the state changes.

mod migration;
mod report;

use crate::consumer::ConsumerGroup;
use crate::limits::{INITIAL_REBALANCE_DELAY, MEMBERS_MAX, MEMBERSHIP_BYTES_MAX};
use crate::member::{MEMBER_OVERHEAD_BYTES, MemberIds, MemberState};
use crate::{Outcome, Requester};
use api::group::consumer::LEAVE_EPOCH;
use api::group::{GroupError, GroupReply, GroupState, Join, Joined, Member};
use base::{Mono, Now};
use bytes::Bytes;
use std::collections::BTreeMap;
use tenancy::accounts::{Account, Growth};

/// The context and the results of one request or deadline.
#[derive(Debug)]
pub(crate) struct Step {
    pub now: Now,
    pub account: Account,
    /// What a new member of this group adds.
    pub growth: Growth,
    pub responses: Vec<(Requester, Outcome)>,
    /// The group must be stored before the responses are sent.
    pub must_store: bool,
}

impl Step {
    fn fail(&mut self, waiting: Option<Requester>, error: GroupError) {
        self.responses.extend(waiting.map(|to| (to, Err(error))));
    }
}

#[derive(Debug, Default)]
pub(crate) struct Group {
    pub state: GroupState,
    pub generation: i32,
    pub protocol_type: String,
    pub protocol: String,
    pub leader: String,
    pub members: BTreeMap<String, MemberState>,
    /// The member id of each static member.
    pub instances: BTreeMap<String, String>,
    /// When the group became empty or last committed, in Unix milliseconds.
    pub used_ms: u64,
    /// Set if the group uses the consumer protocol. It then has all members, also the classic ones.
    pub consumer: Option<Box<ConsumerGroup>>,
    /// Ids that were issued and have not joined yet, with their expiry.
    pending: BTreeMap<String, Mono>,
    /// When members that have not joined, or have not sent their Sync, are removed.
    rebalance_deadline: Option<Mono>,
    /// The first rebalance waits for further members until then.
    delayed_until: Option<Mono>,
}

impl Group {
    pub(crate) fn is_idle(&self) -> bool {
        self.state == GroupState::Empty && self.pending.is_empty()
    }

    pub(crate) fn bytes(&self) -> usize {
        let members = self.members.values().map(MemberState::bytes).chain(self.consumer.iter().map(|own| own.bytes()));
        members.sum::<usize>() + self.pending.len() * MEMBER_OVERHEAD_BYTES
    }

    /// Call after a change of [`Self::consumer`]. The group's own row records its type, and when it became empty.
    pub(crate) fn adopt_consumer_state(&mut self, step: &mut Step) {
        let Some(state) = self.consumer.as_ref().map(|own| own.state()) else { return };
        if (state == GroupState::Empty) != (self.state == GroupState::Empty) {
            self.protocol_type = "consumer".to_owned();
            self.used_ms = step.now.wall_ms;
            step.must_store = true;
        }
        self.state = state;
    }

    fn check_room(&self, before: usize, after: usize, step: &Step) -> Result<(), GroupError> {
        let growth = after.saturating_sub(before);
        let fits = growth <= MEMBERSHIP_BYTES_MAX.saturating_sub(self.bytes())
            && (growth == 0 || step.account.check(step.growth, step.now.mono).is_ok());
        if fits { Ok(()) } else { Err(GroupError::Full) }
    }

    fn find(&mut self, member: &Member) -> Result<&mut MemberState, GroupError> {
        match member.instance_id.as_ref().map(|instance| self.instances.get(instance)) {
            Some(None) => Err(GroupError::UnknownMember),
            // An earlier coordinator issued the id without storing it. Fencing would stop the newest process.
            Some(Some(id)) if MemberIds::is_later(&member.id, id) => Err(GroupError::UnknownMember),
            Some(Some(id)) if *id != member.id => Err(GroupError::FencedInstance),
            Some(Some(_)) | None => self.members.get_mut(&member.id).ok_or(GroupError::UnknownMember),
        }
    }

    /// Finds a member of the current generation, and renews its session.
    fn touch(&mut self, member: &Member, generation: i32, now: Mono) -> Result<&mut MemberState, GroupError> {
        let is_current = generation == self.generation;
        let found = self.find(member)?;
        if !is_current {
            return Err(GroupError::IllegalGeneration);
        }
        found.renew_session(now);
        Ok(found)
    }

    pub(crate) fn insert(&mut self, id: String, member: MemberState) {
        self.instances.extend(member.instance_id.clone().map(|instance| (instance, id.clone())));
        self.members.insert(id, member);
    }

    /// `error` is the response to its waiting request (I2).
    fn remove(&mut self, id: &str, error: GroupError, step: &mut Step) -> Option<MemberState> {
        let mut member = self.members.remove(id)?;
        member.instance_id.as_ref().map(|instance| self.instances.remove(instance));
        step.fail(member.waiting.take(), error);
        Some(member)
    }

    /// Returns whether it removed any member.
    fn remove_where(&mut self, is_gone: impl Fn(&MemberState) -> bool, step: &mut Step) -> bool {
        let gone: Vec<String> = self.members.iter().filter(|(_, one)| is_gone(one)).map(|(id, _)| id.clone()).collect();
        for id in &gone {
            self.remove(id, GroupError::UnknownMember, step);
        }
        !gone.is_empty()
    }

    // ---- Join ----

    /// Unless it fails, the response is in the step or waits.
    pub(crate) fn join(
        &mut self,
        to: Requester,
        join: &Join,
        ids: &mut MemberIds,
        step: &mut Step,
    ) -> Result<(), GroupError> {
        let mut member = MemberState::new(join, step.now.mono)?;
        let Member { id, instance_id } = &join.member;
        let is_pending = instance_id.is_none() && self.pending.contains_key(id);
        // The id under which the group has this member already.
        let known = if id.is_empty() || is_pending {
            instance_id.as_ref().and_then(|instance| self.instances.get(instance)).cloned()
        } else {
            member.instance_id.clone_from(&self.find(&join.member)?.instance_id);
            Some(id.clone())
        };
        self.check_protocols(join, known.as_ref())?;
        let before = known.as_ref().and_then(|id| self.members.get(id));
        if let Some(before) = before {
            member.assignment = before.assignment.clone();
            member.owes_sync = before.owes_sync;
        } else if !is_pending && self.members.len() + self.pending.len() >= MEMBERS_MAX {
            return Err(GroupError::Full);
        }
        self.check_room(before.map_or(0, MemberState::bytes), member.bytes(), step)?;
        let is_unchanged = before.is_some_and(|before| before.protocols == member.protocols);
        let id = if id.is_empty() { ids.issue(instance_id.as_ref().unwrap_or(&join.client_id)) } else { id.clone() };
        match known {
            Some(known) if known == id => self.rejoin(to, id, member, is_unchanged, step),
            Some(known) => self.replace_static((to, join), &known, id, member, step),
            None if join.can_rejoin_with_id && !is_pending && instance_id.is_none() => {
                self.pending.insert(id.clone(), member.expires);
                return Err(GroupError::MemberIdRequired(id));
            }
            None => {
                self.pending.remove(&id);
                self.protocol_type.clone_from(&join.protocol_type);
                if self.state == GroupState::Empty || self.delayed_until.is_some() {
                    self.delayed_until = Some(step.now.mono + INITIAL_REBALANCE_DELAY);
                }
                self.insert(id.clone(), member);
                self.await_rebalance(to, &id, step);
            }
        }
        Ok(())
    }

    /// I1
    fn check_protocols(&self, join: &Join, own_id: Option<&String>) -> Result<(), GroupError> {
        let others = || self.members.iter().filter(|(id, _)| Some(*id) != own_id);
        let is_shared = |name: &str| others().all(|(_, other)| other.metadata(name).is_some());
        let fits = self.members.is_empty()
            || (join.protocol_type == self.protocol_type && join.protocols.iter().any(|(name, _)| is_shared(name)));
        if fits { Ok(()) } else { Err(GroupError::InconsistentProtocol) }
    }

    fn rejoin(&mut self, to: Requester, id: String, member: MemberState, is_unchanged: bool, step: &mut Step) {
        self.remove(&id, GroupError::RebalanceInProgress, step);
        self.insert(id.clone(), member);
        // The member has lost a response. A stable group's leader, though, joins to assign new partitions.
        let is_repeat = is_unchanged
            && (self.state == GroupState::CompletingRebalance
                || (self.state == GroupState::Stable && id != self.leader));
        if is_repeat {
            step.responses.push((to, Ok(GroupReply::Joined(self.joined(&id)))));
        } else {
            self.await_rebalance(to, &id, step);
        }
    }

    /// A static member has restarted: it takes over the assignment, and its previous process is fenced.
    fn replace_static(
        &mut self,
        (to, join): (Requester, &Join),
        old_id: &str,
        id: String,
        member: MemberState,
        step: &mut Step,
    ) {
        self.remove(old_id, GroupError::FencedInstance, step);
        self.insert(id.clone(), member);
        // A stable group would ignore new assignments, so a client that cannot skip them is told that its previous id leads.
        let mut joined = self.joined(&id);
        if self.leader == old_id {
            self.leader.clone_from(&id);
            if join.can_skip_assignment {
                joined = Joined { skips_assignment: true, ..self.joined(&id) };
            }
        }
        if self.state == GroupState::Stable && self.vote() == self.protocol {
            step.must_store = true;
            step.responses.push((to, Ok(GroupReply::Joined(joined))));
        } else {
            self.await_rebalance(to, &id, step);
        }
    }

    fn await_rebalance(&mut self, to: Requester, id: &str, step: &mut Step) {
        self.prepare_rebalance(step);
        if let Some(member) = self.members.get_mut(id) {
            member.waiting = Some(to);
        }
        self.complete_join_if_ready(step);
    }

    fn prepare_rebalance(&mut self, step: &mut Step) {
        if self.state == GroupState::PreparingRebalance {
            return;
        }
        for member in self.members.values_mut() {
            step.fail(member.take_waiting(step.now.mono), GroupError::RebalanceInProgress); // I2
        }
        self.state = GroupState::PreparingRebalance;
        self.start_rebalance_timer(step.now.mono);
    }

    fn start_rebalance_timer(&mut self, now: Mono) {
        let longest = self.members.values().map(|member| member.rebalance_timeout).max();
        self.rebalance_deadline = Some(now + longest.unwrap_or_default());
    }

    fn complete_join_if_ready(&mut self, step: &mut Step) {
        if self.state == GroupState::PreparingRebalance
            && self.delayed_until.is_none()
            && self.pending.is_empty()
            && self.members.values().all(|member| member.waiting.is_some())
        {
            self.complete_join(step);
        }
    }

    /// Starts the next generation. A static member that has not joined stays until its session ends.
    fn complete_join(&mut self, step: &mut Step) {
        self.remove_where(|member| member.waiting.is_none() && member.instance_id.is_none(), step);
        self.delayed_until = None;
        self.start_rebalance_timer(step.now.mono);
        if self.members.get(&self.leader).is_none_or(|leader| leader.waiting.is_none()) {
            match self.members.iter().find(|(_, member)| member.waiting.is_some()) {
                Some((id, _)) => self.leader.clone_from(id),
                None if self.members.is_empty() => self.leader.clear(),
                None => return,
            }
        }
        self.generation = self.generation.checked_add(1).unwrap_or(1);
        self.protocol = self.vote();
        if self.members.is_empty() {
            self.state = GroupState::Empty;
            self.rebalance_deadline = None;
            self.used_ms = step.now.wall_ms;
            step.must_store = true;
            return;
        }
        self.state = GroupState::CompletingRebalance;
        self.members.values_mut().for_each(|member| member.owes_sync = true);
        self.respond_to_waiting(|group, id| GroupReply::Joined(group.joined(id)), step);
    }

    fn respond_to_waiting(&mut self, reply: impl Fn(&Self, &str) -> GroupReply, step: &mut Step) {
        let now = step.now.mono;
        let waiting = self.members.iter_mut().filter_map(|(id, member)| Some((member.take_waiting(now)?, id.clone())));
        for (to, id) in waiting.collect::<Vec<_>>() {
            step.responses.push((to, Ok(reply(self, &id))));
        }
    }

    /// Each member votes for its first protocol that all support. The leader's order breaks a tie.
    fn vote(&self) -> String {
        let Some(leader) = self.members.get(&self.leader) else { return String::new() };
        let names = leader.protocols.iter().map(|(name, _)| name);
        let shared = names.filter(|name| self.members.values().all(|member| member.metadata(name).is_some()));
        let mut votes: Vec<(&String, usize)> = shared.map(|name| (name, 0)).collect();
        for member in self.members.values() {
            let mut choices = member.protocols.iter();
            if let Some(index) = choices.find_map(|(name, _)| votes.iter().position(|(shared, _)| *shared == name)) {
                votes[index].1 += 1;
            }
        }
        votes.into_iter().rev().max_by_key(|(_, count)| *count).map(|(name, _)| name.clone()).unwrap_or_default()
    }

    fn joined(&self, id: &str) -> Joined {
        let shown = self.members.iter().take(if id == self.leader { usize::MAX } else { 0 });
        let members = shown.map(|(id, member)| {
            let metadata = member.metadata(&self.protocol).cloned().unwrap_or_default();
            (Member { id: id.clone(), instance_id: member.instance_id.clone() }, metadata)
        });
        Joined {
            generation: self.generation,
            protocol_type: self.protocol_type.clone(),
            protocol: self.protocol.clone(),
            leader_id: self.leader.clone(),
            member_id: id.to_owned(),
            members: members.collect(),
            skips_assignment: false,
        }
    }

    // ---- Sync, Heartbeat, Leave, Commit ----

    /// Unless it fails, the response is in the step or waits.
    pub(crate) fn sync(
        &mut self,
        to: Requester,
        (member, generation): (&Member, i32),
        protocol: &[Option<String>; 2],
        assignments: &[(String, Bytes)],
        step: &mut Step,
    ) -> Result<(), GroupError> {
        let is_other = |(named, own): (&Option<String>, &String)| named.as_ref().is_some_and(|name| name != own);
        let state = self.state;
        let differs = protocol.iter().zip([&self.protocol_type, &self.protocol]).any(is_other);
        let found = self.touch(member, generation, step.now.mono)?;
        if differs {
            return Err(GroupError::InconsistentProtocol);
        }
        found.owes_sync = false;
        match state {
            GroupState::CompletingRebalance => step.fail(found.waiting.replace(to), GroupError::RebalanceInProgress),
            GroupState::Stable => step.responses.push((to, Ok(self.synced(&member.id)))),
            _ => return Err(GroupError::RebalanceInProgress),
        }
        if state == GroupState::CompletingRebalance && member.id == self.leader {
            self.assign(assignments, step);
        }
        Ok(())
    }

    fn assign(&mut self, assignments: &[(String, Bytes)], step: &mut Step) {
        let known = assignments.iter().filter(|(id, _)| self.members.contains_key(id));
        let by_id: BTreeMap<&String, &[u8]> = known.map(|(id, assignment)| (id, &**assignment)).collect();
        let before = self.members.values().map(|member| member.assignment.len()).sum();
        if let Err(error) = self.check_room(before, by_id.values().map(|assignment| assignment.len()).sum(), step) {
            step.fail(self.members.get_mut(&self.leader).and_then(|leader| leader.waiting.take()), error);
            return self.prepare_rebalance(step);
        }
        for (id, member) in &mut self.members {
            member.assignment = Bytes::copy_from_slice(by_id.get(id).copied().unwrap_or_default());
        }
        self.state = GroupState::Stable;
        step.must_store = true;
        self.respond_to_waiting(Self::synced, step);
    }

    fn synced(&self, id: &str) -> GroupReply {
        let assignment = self.members.get(id).map(|member| member.assignment.clone()).unwrap_or_default();
        GroupReply::Synced { protocol_type: self.protocol_type.clone(), protocol: self.protocol.clone(), assignment }
    }

    pub(crate) fn heartbeat(&mut self, member: &Member, generation: i32, now: Mono) -> Outcome {
        self.touch(member, generation, now)?;
        match self.state {
            GroupState::PreparingRebalance => Err(GroupError::RebalanceInProgress),
            _ => Ok(GroupReply::Done),
        }
    }

    pub(crate) fn leave(&mut self, members: &[Member], step: &mut Step) -> GroupReply {
        if let Some(own) = &mut self.consumer {
            let outcomes = members.iter().map(|member| own.leave(member, LEAVE_EPOCH, step.now.mono)).collect();
            self.adopt_consumer_state(step);
            return GroupReply::Each(outcomes);
        }
        let before = self.members.len();
        let outcomes = members.iter().map(|member| self.leave_one(member, step)).collect();
        if self.members.len() < before {
            self.prepare_rebalance(step);
        }
        self.complete_join_if_ready(step);
        GroupReply::Each(outcomes)
    }

    fn leave_one(&mut self, member: &Member, step: &mut Step) -> Result<(), GroupError> {
        let id = match &member.instance_id {
            // An administrator names a static member by its instance alone.
            Some(instance) if member.id.is_empty() => self.instances.get(instance).ok_or(GroupError::UnknownMember)?,
            _ if self.pending.remove(&member.id).is_some() => return Ok(()),
            _ => self.find(member).map(|_| &member.id)?,
        };
        self.remove(&id.clone(), GroupError::UnknownMember, step);
        Ok(())
    }

    /// Members commit while a rebalance is prepared, before they give up their partitions.
    pub(crate) fn check_commit(&mut self, member: &Member, generation: i32, now: Mono) -> Result<(), GroupError> {
        if (generation < 0 && self.state == GroupState::Empty) || base::seeded::is_active("KafkaFormerMemberCommits") {
            return Ok(());
        }
        if let Some(own) = &self.consumer {
            return own.check_commit(member, generation);
        }
        self.touch(member, generation, now)?;
        if self.state == GroupState::CompletingRebalance { Err(GroupError::RebalanceInProgress) } else { Ok(()) }
    }

    // ---- timers ----

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let sessions = self.members.values().filter(|member| member.waiting.is_none()).map(|member| member.expires);
        let sessions = sessions.chain(self.consumer.as_ref().and_then(|own| own.next_deadline()));
        sessions.chain(self.pending.values().copied()).chain(self.rebalance_deadline).chain(self.delayed_until).min()
    }

    pub(crate) fn on_deadline(&mut self, step: &mut Step) {
        let now = step.now.mono;
        self.consumer.iter_mut().for_each(|own| own.on_deadline(now));
        self.adopt_consumer_state(step);
        self.pending.retain(|_, expires| *expires > now);
        self.delayed_until.take_if(|until| *until <= now);
        let is_overdue = self.rebalance_deadline.take_if(|deadline| *deadline <= now).is_some();
        let is_preparing = self.state == GroupState::PreparingRebalance;
        let is_gone = |member: &MemberState| {
            (member.waiting.is_none() && member.expires <= now) || (is_overdue && !is_preparing && member.owes_sync)
        };
        if self.remove_where(is_gone, step) {
            self.prepare_rebalance(step);
        }
        if is_overdue && is_preparing { self.complete_join(step) } else { self.complete_join_if_ready(step) }
    }
}
