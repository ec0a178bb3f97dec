//! Converts a running group: to the consumer protocol with its first such member, and back when only classic members remain.

use super::{Group, Step};
use crate::Outcome;
use crate::consumer::{ConsumerGroup, Env};
use crate::embedded::PROTOCOL_TYPE;
use crate::limits::{MEMBERS_MAX, MEMBERSHIP_BYTES_MAX};
use crate::member::{MEMBER_OVERHEAD_BYTES, MemberIds, MemberState};
use api::group::consumer::{ConsumerHeartbeat, HeartbeatReply, JOIN_EPOCH};
use api::group::{GroupError, GroupState, Join};
use base::Mono;

impl Group {
    /// Whether the coordinator assigns the partitions of its members.
    pub(crate) fn runs_consumer_protocol(&self) -> bool {
        self.consumer.is_some() && self.state != GroupState::Empty
    }

    /// Handles the first heartbeat of the consumer protocol. If it fails, the classic members are not disturbed.
    pub(crate) fn upgrade(
        &mut self,
        request: ConsumerHeartbeat,
        env: &Env<'_>,
        step: &mut Step,
    ) -> Result<HeartbeatReply, GroupError> {
        if request.epoch != JOIN_EPOCH {
            return Err(GroupError::UnknownMember);
        }
        if !self.members.is_empty() && (self.protocol_type != PROTOCOL_TYPE || !env.catalog.allows_mixed_groups()) {
            return Err(GroupError::InconsistentProtocol);
        }
        let mut own =
            ConsumerGroup::from_classic(&self.members, self.generation, env).ok_or(GroupError::InconsistentProtocol)?;
        if own.bytes() > MEMBERSHIP_BYTES_MAX {
            return Err(GroupError::Full);
        }
        let reply = own.heartbeat(request, env)?;
        self.members.values().for_each(|member| step.fail(member.waiting, GroupError::RebalanceInProgress));
        let generation = self.generation;
        let pending = std::mem::take(&mut self.pending);
        *self = Self { generation, pending, consumer: Some(Box::new(own)), ..Self::default() };
        self.adopt_consumer_state(step);
        Ok(reply)
    }

    /// Returns whether the group has become a classic one.
    pub(crate) fn downgrade_if_ready(&mut self, step: &mut Step) -> bool {
        let Some((epoch, members)) = self.consumer.as_ref().and_then(|own| Some((own.epoch, own.to_classic()?))) else {
            return false;
        };
        self.consumer = None;
        self.generation = epoch;
        step.must_store = true;
        members.into_iter().for_each(|(id, member)| self.insert(id, member));
        self.rebalance_if_leaderless(step.now.mono);
        true
    }

    /// A downgraded group needs a leader, which applies the members' own assignor and watches their topics.
    pub(crate) fn rebalance_if_leaderless(&mut self, now: Mono) {
        if self.leader.is_empty() && !self.members.is_empty() {
            self.state = GroupState::PreparingRebalance;
            self.start_rebalance_timer(now);
        }
    }

    /// A classic Join while the group [runs the consumer protocol](Self::runs_consumer_protocol).
    pub(crate) fn join_consumers(&mut self, join: Join, ids: &mut MemberIds, env: &Env<'_>, step: &Step) -> Outcome {
        let state = MemberState::new(&join, env.now)?;
        let mut member = join.member;
        let own = self
            .consumer
            .as_mut()
            .filter(|_| join.protocol_type == PROTOCOL_TYPE)
            .ok_or(GroupError::InconsistentProtocol)?;
        if !member.id.is_empty() {
            let pending = if member.instance_id.is_none() { self.pending.remove(&member.id) } else { None };
            let is_new = pending.is_some();
            return own.classic_join(member, is_new, state, env);
        }
        if !env.catalog.allows_mixed_groups() {
            return Err(GroupError::InconsistentProtocol);
        }
        member.id = ids.issue(member.instance_id.as_ref().unwrap_or(&join.client_id));
        if !join.can_rejoin_with_id || member.instance_id.is_some() {
            return own.classic_join(member, true, state, env);
        }
        if own.members.len() + self.pending.len() >= MEMBERS_MAX {
            return Err(GroupError::Full);
        }
        self.check_room(0, MEMBER_OVERHEAD_BYTES, step)?;
        self.pending.insert(member.id.clone(), state.expires);
        Err(GroupError::MemberIdRequired(member.id))
    }
}
