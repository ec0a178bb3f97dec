//! A group with Kafka's consumer protocol (KIP-848): the coordinator computes a target assignment, and each member moves toward it
//! through its heartbeats. There is no barrier, so a member keeps reading the partitions that it does not lose.
//!
//! **Invariants**
//! - I1  a partition is assigned to a member only after its previous owner has released it, or has been removed.
//! - I2  a heartbeat that fails changes nothing.
//! - I3  the epoch rises with every new target and every join.

mod assignor;
mod classic;
mod member;
pub(crate) mod report;
pub(crate) mod store;
mod topics;

use crate::Catalog;
use crate::limits::{
    ASSIGNED_BYTES_PER_MS, HEARTBEAT_INTERVAL, MEMBERS_MAX, MEMBERSHIP_BYTES_MAX, NAME_BYTES_MAX,
    RECONCILING_HEARTBEAT_INTERVAL,
};
use crate::member::MemberIds;
use api::group::consumer::{
    Assignment, Assignor, ConsumerHeartbeat, ConsumerSettings, HeartbeatReply, JOIN_EPOCH, RegexMatch,
    STATIC_LEAVE_EPOCH,
};
use api::group::{GroupError, GroupState, Member, Partition};
use base::Mono;
use member::{Consumer, names_bytes, settings_bytes, updated_settings};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::accounts::{Account, Growth};
use topics::{PARTITION_BYTES, TopicChanges, Topics};

/// A part of a group that is stored on its own.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Row {
    Epoch,
    Member(String),
    Regex(String),
    Topic(String),
}

/// The context of one request.
pub(crate) struct Env<'a> {
    pub group: &'a str,
    pub catalog: &'a dyn Catalog,
    pub now: Mono,
    pub account: Account,
    pub growth: Growth,
}

impl Env<'_> {
    fn may_consume(&self, topic: &str) -> bool {
        self.catalog.may_consume(self.group, &Partition { topic: topic.to_owned(), index: 0 })
    }
}

#[derive(Debug, Default)]
pub(crate) struct ConsumerGroup {
    pub epoch: i32,
    pub members: BTreeMap<String, Consumer>,
    /// The member id of each static member.
    pub instances: BTreeMap<String, String>,
    topics: Topics,
    /// The partitions that members are assigned or are revoking (I1).
    held: Assignment,
    needs_target: bool,
    /// The target of a large group is not computed again before then.
    next_target: Mono,
    unsaved: BTreeSet<Row>,
}

impl ConsumerGroup {
    pub(crate) fn state(&self) -> GroupState {
        if self.members.is_empty() {
            GroupState::Empty
        } else if self.needs_target {
            GroupState::Assigning
        } else if self.members.values().all(|member| member.is_settled(self.epoch)) {
            GroupState::Stable
        } else {
            GroupState::Reconciling
        }
    }

    /// The matches of an expression count for each of its members, which also bounds the work of an assignor.
    pub(crate) fn bytes(&self) -> usize {
        let members = self
            .members
            .values()
            .map(|one| one.bytes + one.classic_bytes() + self.topics.matched_bytes(&one.settings.regex));
        members.sum::<usize>() + self.topics.bytes + self.held.len() * PARTITION_BYTES
    }

    fn check_room(&self, growth: usize, env: &Env<'_>) -> Result<(), GroupError> {
        let fits = growth == 0
            || (growth <= MEMBERSHIP_BYTES_MAX.saturating_sub(self.bytes())
                && env.account.check(env.growth, env.now).is_ok());
        if fits { Ok(()) } else { Err(GroupError::Full) }
    }

    fn find(&self, member: &Member) -> Result<&Consumer, GroupError> {
        match member.instance_id.as_ref().map(|instance| self.instances.get(instance)) {
            Some(None) => Err(GroupError::UnknownMember),
            // As in a classic group, an earlier coordinator issued the id without storing it.
            Some(Some(id)) if self.classic(id).is_some() && MemberIds::is_later(&member.id, id) => {
                Err(GroupError::UnknownMember)
            }
            Some(Some(id)) if *id != member.id => Err(GroupError::FencedInstance),
            Some(Some(_)) | None => self.members.get(&member.id).ok_or(GroupError::UnknownMember),
        }
    }

    pub(crate) fn check_commit(&self, member: &Member, epoch: i32) -> Result<(), GroupError> {
        self.find(member)?.check_commit(epoch)
    }

    pub(crate) fn subscribed_topics(&self) -> BTreeSet<&[u8]> {
        self.members.values().flat_map(|member| self.topics.of(&member.settings)).map(String::as_bytes).collect()
    }

    // ---- heartbeats ----

    pub(crate) fn heartbeat(
        &mut self,
        mut request: ConsumerHeartbeat,
        env: &Env<'_>,
    ) -> Result<HeartbeatReply, GroupError> {
        if request.epoch < JOIN_EPOCH {
            self.leave(&request.member, request.epoch, env.now)?;
            return Ok(HeartbeatReply {
                member_id: request.member.id,
                epoch: request.epoch,
                ..HeartbeatReply::default()
            });
        }
        let is_join = request.epoch == JOIN_EPOCH;
        let known = if is_join { self.predecessor(&request.member)? } else { Some(self.find(&request.member)?) };
        let current = known.filter(|_| !is_join);
        current.map_or(Ok(()), |member| member.check_heartbeat(request.epoch, request.owned.as_ref()))?;
        let settings = updated_settings(current.map(|member| &member.settings), &request);
        let mut matches = request.regex.take().filter(|found| !found.regex.is_empty());
        matches.iter_mut().for_each(|found| found.topics.retain(|name| env.may_consume(name)));
        let due = current.filter(|member| member.next_check <= env.now).map(|member| &member.settings);
        let checked = settings.as_ref().or(due).map(|new| self.check_subscription(known, new, matches.as_ref(), env));
        let changes = checked.transpose()?; // I2

        if is_join {
            self.join(&request.member);
        }
        matches.into_iter().for_each(|found| self.set_matches(found, env.now));
        if let Some(changes) = changes {
            self.subscribe(&request.member.id, settings, changes, env.now);
        }
        self.update_target(is_join, env.now);
        self.reconcile(request, env.now).ok_or(GroupError::UnknownMember)
    }

    /// The member that a joining one replaces: itself, or the previous process of its instance.
    fn predecessor(&self, Member { id, instance_id }: &Member) -> Result<Option<&Consumer>, GroupError> {
        if instance_id.iter().chain([id]).any(|text| text.len() > NAME_BYTES_MAX) {
            return Err(GroupError::MetadataTooLarge);
        }
        let known_id = instance_id.as_ref().and_then(|instance| self.instances.get(instance)).unwrap_or(id);
        match self.members.get(known_id) {
            Some(known) if known_id != id && !known.is_replaceable() => Err(GroupError::UnreleasedInstance),
            None if self.members.len() >= MEMBERS_MAX => Err(GroupError::Full),
            known => Ok(known),
        }
    }

    /// Checks the permissions and the size of a member's subscription, and returns how its topics have changed.
    fn check_subscription(
        &self,
        known: Option<&Consumer>,
        new: &ConsumerSettings,
        matches: Option<&RegexMatch>,
        env: &Env<'_>,
    ) -> Result<TopicChanges, GroupError> {
        if !new.topics.iter().all(|name| env.may_consume(name)) {
            return Err(GroupError::TopicUnauthorized);
        }
        let changes =
            self.topics.changes(self.topics.of(new).chain(matches.iter().flat_map(|found| &found.topics)), env.catalog);
        let before = known.map_or(0, |old| old.bytes + self.topics.matched_bytes(&old.settings.regex));
        let matched = matches.map_or_else(
            || self.topics.matched_bytes(&new.regex),
            |found| names_bytes(&found.topics) + self.regex_growth(found),
        );
        self.check_room((settings_bytes(new) + matched).saturating_sub(before) + self.topics.growth(&changes), env)?;
        Ok(changes)
    }

    /// A member that joins reads nothing, so it inherits only the target of its predecessor.
    fn join(&mut self, Member { id, instance_id }: &Member) {
        let previous_id = instance_id.as_ref().and_then(|instance| self.instances.get(instance)).cloned();
        let target =
            previous_id.iter().chain([id]).filter_map(|id| self.remove(id)).flat_map(|old| old.target).collect();
        self.instances.extend(instance_id.clone().map(|instance| (instance, id.clone())));
        self.members.insert(
            id.clone(),
            Consumer { target, bytes: settings_bytes(&ConsumerSettings::default()), ..Consumer::default() },
        );
        self.needs_target = true;
    }

    fn set_topics(&mut self, changes: TopicChanges) {
        for (name, info) in changes {
            self.topics.set(&name, info);
            self.invalidate(Row::Topic(name));
        }
    }

    fn subscribe(&mut self, id: &str, settings: Option<ConsumerSettings>, changes: TopicChanges, now: Mono) {
        self.set_topics(changes);
        let Some(member) = self.members.get_mut(id) else { return };
        member.next_check = now + HEARTBEAT_INTERVAL / 2;
        if let Some(settings) = settings.filter(|new| *new != member.settings) {
            member.bytes = settings_bytes(&settings);
            let old = std::mem::replace(&mut member.settings, settings);
            self.forget_if_unused(&old.regex);
            self.invalidate(Row::Member(id.to_owned()));
        }
    }

    fn reconcile(&mut self, request: ConsumerHeartbeat, now: Mono) -> Option<HeartbeatReply> {
        let member_id = request.member.id;
        let owned = request.owned.as_ref();
        let member = self.members.get_mut(&member_id)?;
        member.confirmed_epoch = request.epoch;
        member.renew_session(now);
        let is_changed = member.reconcile(self.epoch, owned, &mut self.held, now);
        self.unsaved.extend(is_changed.then(|| Row::Member(member_id.clone())));
        // After a request without a response, a client sends all fields.
        let may_be_behind = request.epoch != member.epoch
            || request.rebalance_timeout_ms.is_some()
            || owned.is_some_and(|owned| *owned != member.assigned);
        let is_settled = member.is_settled(self.epoch) && !self.needs_target;
        Some(HeartbeatReply {
            member_id,
            epoch: member.epoch,
            interval: if is_settled { HEARTBEAT_INTERVAL } else { RECONCILING_HEARTBEAT_INTERVAL },
            assignment: (is_changed || may_be_behind).then(|| member.assigned.clone()),
            regex_to_refresh: self.topics.take_refresh(&member.settings.regex, now),
        })
    }

    // ---- regular expressions ----

    pub(crate) fn refresh(&mut self, mut found: RegexMatch, env: &Env<'_>) -> Result<(), GroupError> {
        if self.topics.regexes.contains_key(&found.regex) {
            found.topics.retain(|name| env.may_consume(name));
            self.check_room(self.regex_growth(&found), env)?;
            self.set_matches(found, env.now);
        }
        Ok(())
    }

    fn regex_growth(&self, found: &RegexMatch) -> usize {
        let users = self.members.values().filter(|member| member.settings.regex == found.regex).count();
        users * names_bytes(&found.topics).saturating_sub(self.topics.matched_bytes(&found.regex))
    }

    fn set_matches(&mut self, found: RegexMatch, now: Mono) {
        let row = Row::Regex(found.regex.clone());
        if self.topics.set_matches(found, now) {
            self.invalidate(row);
        }
    }

    fn forget_if_unused(&mut self, regex: &str) {
        if !regex.is_empty() && self.members.values().all(|member| member.settings.regex != regex) {
            self.topics.regexes.remove(regex);
            self.unsaved.insert(Row::Regex(regex.to_owned()));
        }
    }

    // ---- the target ----

    /// Records a change that affects the target.
    fn invalidate(&mut self, row: Row) {
        self.unsaved.insert(row);
        self.needs_target = true;
    }

    /// I3
    fn raise_epoch(&mut self) {
        self.epoch = self.epoch.checked_add(1).unwrap_or(1);
        self.unsaved.insert(Row::Epoch);
    }

    /// The one that most members ask for.
    pub(crate) fn assignor(&self) -> Assignor {
        let votes = |assignor| self.members.values().filter(|one| one.settings.assignor == Some(assignor)).count();
        if votes(Assignor::Range) > votes(Assignor::Uniform) { Assignor::Range } else { Assignor::Uniform }
    }

    fn update_target(&mut self, has_new_member: bool, now: Mono) {
        if self.needs_target && self.next_target <= now {
            self.compute_target(now);
        } else if has_new_member {
            self.raise_epoch();
        }
    }

    fn compute_target(&mut self, now: Mono) {
        let (settings, previous): (Vec<_>, Vec<_>) =
            self.members.values().map(|one| (&one.settings, &one.target)).unzip();
        let demands = self.topics.demands(&settings, &mut self.unsaved);
        let targets = assignor::assign(self.assignor(), demands, &previous);
        for ((id, member), target) in self.members.iter_mut().zip(targets) {
            member.target = target;
            if member.is_away() && member.release_surplus(&mut self.held) {
                self.unsaved.insert(Row::Member(id.clone()));
            }
        }
        self.raise_epoch();
        self.needs_target = false;
        self.next_target = now + Duration::from_millis((self.bytes() / ASSIGNED_BYTES_PER_MS) as u64);
    }

    // ---- departures ----

    /// An administrator names a static member by its instance alone.
    pub(crate) fn leave(&mut self, member: &Member, epoch: i32, now: Mono) -> Result<(), GroupError> {
        let id = match &member.instance_id {
            Some(instance) if member.id.is_empty() => {
                self.instances.get(instance).ok_or(GroupError::UnknownMember)?.clone()
            }
            _ => self.find(member).map(|_| member.id.clone())?,
        };
        match self.members.get_mut(&id) {
            Some(found) if epoch == STATIC_LEAVE_EPOCH && found.settings.instance_id.is_some() => {
                found.epoch = STATIC_LEAVE_EPOCH;
                found.release_surplus(&mut self.held);
                found.renew_session(now);
                self.unsaved.insert(Row::Member(id));
            }
            _ => self.evict(&id, now),
        }
        Ok(())
    }

    fn evict(&mut self, id: &str, now: Mono) {
        self.remove(id);
        // No heartbeat would follow to free the topics.
        if self.members.is_empty() {
            self.compute_target(now);
        }
    }

    fn remove(&mut self, id: &str) -> Option<Consumer> {
        let member = self.members.remove(id)?;
        member.settings.instance_id.as_ref().map(|instance| self.instances.remove(instance));
        for one in member.assigned.iter().chain(&member.revoking) {
            self.held.remove(one);
        }
        self.forget_if_unused(&member.settings.regex);
        self.invalidate(Row::Member(id.to_owned()));
        Some(member)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.members.values().map(Consumer::deadline).min()
    }

    pub(crate) fn on_deadline(&mut self, now: Mono) {
        let gone: Vec<_> =
            self.members.iter().filter(|(_, one)| one.deadline() <= now).map(|(id, _)| id.clone()).collect();
        gone.iter().for_each(|id| self.evict(id, now));
    }
}
