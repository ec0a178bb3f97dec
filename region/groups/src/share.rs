//! The members and topics of a namespace's share groups.
//!
//! Every member is assigned every partition of its topics, so members do not depend on each other and are not stored: they join
//! the next coordinator again. The table has a row for each group, whose value is the names of its topics, one in a line.
//!
//! **Invariants**
//! - I1  a topic is in its group's row before a member is assigned it, so deleting the group finds all of its subscriptions.
//! - I2  `bytes` is the sum over all groups, topics and members, and `member_bytes` that over all members.
//! - I3  only members count towards [`MEMBER_BYTES_MAX`], so abandoned groups never keep one from joining.

#[cfg(test)]
mod tests;

use crate::limits::{ITEMS_MAX, MEMBERS_MAX, NAME_BYTES_MAX};
use crate::{Catalog, Outcome, rows};
use api::group::{
    GroupDescription, GroupError, GroupKind, GroupReply, GroupState, Member, MemberDescription, Partition,
};
use api::share_group::{
    HEARTBEAT_INTERVAL, SESSION_TIMEOUT, ShareAssignment, ShareGroup, ShareHeartbeat, ShareMember, ShareOp, ShareReply,
};
use base::Mono;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use table::{Change, Table, Version};
use tenancy::object_limits::{LimitValues, ObjectLimit};

const ROWS: &[u8] = b"S";
/// Topics of one group or member.
const TOPICS_MAX: usize = 1_000;
/// The members of all share groups of a namespace.
const MEMBER_BYTES_MAX: usize = 8 << 20;
/// The memory of a name, besides its text.
const NAME_OVERHEAD_BYTES: usize = 96;
const EXPIRED_AT_ONCE_MAX: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct ShareGroups {
    pub groups: BTreeMap<String, ShareGroup>,
    /// When each member's session ends, with its group and id.
    sessions: BTreeSet<(Mono, String, String)>,
    pub bytes: usize,
    member_bytes: usize,
    pub limits: LimitValues,
    /// The tenant's account allows the current request no growth.
    pub is_frozen: bool,
    /// The newest write, which responses wait for (I1).
    pub written: Option<Version>,
}

fn names_bytes(names: impl IntoIterator<Item = impl AsRef<str>>) -> usize {
    names.into_iter().map(|name| NAME_OVERHEAD_BYTES + name.as_ref().len()).sum()
}

fn partitions(assignment: &ShareAssignment) -> usize {
    assignment.values().flatten().map(|topic| topic.count() as usize).sum()
}

/// Includes the partitions, which a description lists for each member.
fn member_bytes(group: &str, id: &str, member: &ShareMember) -> usize {
    let own = names_bytes([group, id, id, &member.client_id, &member.client_host]);
    own + names_bytes(member.assignment.keys()) + size_of::<i32>() * partitions(&member.assignment)
}

fn assign(group: &str, topics: BTreeSet<String>, catalog: &dyn Catalog) -> Result<ShareAssignment, GroupError> {
    if topics.len() > TOPICS_MAX {
        return Err(GroupError::Full);
    }
    let find = |topic| {
        let first = Partition { topic, index: 0 };
        let found = catalog.may_consume(group, &first).then(|| catalog.topic(&first.topic));
        Ok((first.topic, found.ok_or(GroupError::TopicUnauthorized)?))
    };
    topics.into_iter().map(find).collect()
}

impl ShareGroups {
    /// `None` if a row cannot be read.
    pub(crate) fn read(table: &Table) -> Option<Self> {
        let mut all = Self::default();
        for (key, value) in table.rows(ROWS) {
            let name = rows::group_of(key)?;
            let topics = str::from_utf8(value).ok()?.lines();
            let group = ShareGroup { topics: topics.map(str::to_owned).collect(), ..ShareGroup::default() };
            all.bytes += names_bytes([name]) + names_bytes(&group.topics);
            all.groups.insert(name.to_owned(), group);
        }
        Some(all)
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.groups.contains_key(name)
    }

    pub(crate) fn handle(
        &mut self,
        name: &str,
        op: ShareOp,
        table: &mut Table,
        catalog: &dyn Catalog,
        now: Mono,
    ) -> Outcome {
        match (op, self.groups.get(name)) {
            (ShareOp::Heartbeat(beat), _) => {
                return self.heartbeat(name, beat, table, catalog, now).map(GroupReply::Share);
            }
            (ShareOp::Describe, Some(group)) => {
                assign(name, group.topics.clone(), catalog)?;
                return Ok(GroupReply::Share(ShareReply::Described(group.clone())));
            }
            (_, Some(group)) if !group.members.is_empty() => return Err(GroupError::NotEmpty),
            (ShareOp::AddTopics(topics), _) => self.add_topics(name, &assign(name, topics, catalog)?, 0, table)?,
            (ShareOp::RemoveTopics(topics), Some(group)) => self.store(name, &group.topics - &topics, table),
            (ShareOp::Delete, Some(group)) => {
                self.bytes -= names_bytes([name]) + names_bytes(&group.topics);
                self.groups.remove(name);
                self.written = Some(table.write(&[Change::Remove(&rows::key(ROWS, name))]));
            }
            (ShareOp::Configs, _) | (_, None) => return Err(GroupError::NotFound),
        }
        Ok(GroupReply::Done)
    }

    /// The size of a response, and of the row that its request may have written.
    pub(crate) fn traffic(&self, name: &str, outcome: &Outcome) -> usize {
        let response = match outcome {
            Ok(GroupReply::Share(ShareReply::Heartbeat { assignment: Some(topics), .. })) => names_bytes(topics.keys()),
            Ok(GroupReply::Share(ShareReply::Described(group))) => {
                group.members.iter().map(|(id, member)| member_bytes(name, id, member)).sum()
            }
            _ => 0,
        };
        response + self.groups.get(name).map_or(0, |group| names_bytes(&group.topics))
    }

    fn heartbeat(
        &mut self,
        name: &str,
        beat: ShareHeartbeat,
        table: &mut Table,
        catalog: &dyn Catalog,
        now: Mono,
    ) -> Result<ShareReply, GroupError> {
        let ShareHeartbeat { member_id: id, epoch: known_epoch, client_id, client_host, topics } = beat;
        let configs = catalog.share_configs(name);
        let timeout = configs.duration(SESSION_TIMEOUT);
        let interval = configs.duration(HEARTBEAT_INTERVAL).min(timeout / 3);
        if known_epoch < 0 {
            self.remove_member(name, &id);
            return Ok(ShareReply::Heartbeat { epoch: known_epoch, interval, assignment: None });
        }
        if topics.is_some() {
            self.forget_deleted_topics(name, table, catalog);
        }
        let group = self.groups.get(name);
        let old = group.and_then(|group| group.members.get(&id));
        // An older epoch means that a response was lost.
        if known_epoch > old.map_or(0, |old| old.epoch) {
            return Err(GroupError::UnknownMember);
        }
        let is_resent = topics.is_some();
        let topics = topics.unwrap_or_else(|| old.iter().flat_map(|old| old.assignment.keys().cloned()).collect());
        let assignment = assign(name, topics, catalog)?;
        let is_full = old.is_none() && group.is_some_and(|group| group.members.len() >= MEMBERS_MAX);
        if is_full || partitions(&assignment) > ITEMS_MAX {
            return Err(GroupError::Full);
        }
        let next_epoch = group.map_or(0, |group| group.epoch).saturating_add(1);
        let epoch = old.filter(|old| old.assignment == assignment).map_or(next_epoch, |old| old.epoch);
        let client_id = client_id[..client_id.floor_char_boundary(NAME_BYTES_MAX)].to_owned();
        let member = ShareMember { epoch, client_id, client_host, assignment, expires_at: now + timeout };
        let bytes = member_bytes(name, &id, &member);
        let growth = bytes.saturating_sub(old.map_or(0, |old| member_bytes(name, &id, old)));
        self.add_topics(name, &member.assignment, growth, table)?; // I1

        let assignment = (is_resent || epoch != known_epoch).then(|| member.assignment.clone());
        self.remove_member(name, &id);
        self.bytes += bytes;
        self.member_bytes += bytes;
        self.sessions.insert((member.expires_at, name.to_owned(), id.clone()));
        let group = self.groups.entry(name.to_owned()).or_default();
        group.epoch = group.epoch.max(epoch);
        group.members.insert(id, member);
        Ok(ShareReply::Heartbeat { epoch, interval, assignment })
    }

    fn forget_deleted_topics(&mut self, name: &str, table: &mut Table, catalog: &dyn Catalog) {
        let Some(known) = self.groups.get(name).map(|group| &group.topics) else { return };
        let existing: BTreeSet<_> = known.iter().filter(|topic| catalog.topic(topic).is_some()).cloned().collect();
        if existing.len() < known.len() {
            self.store(name, existing, table);
        }
    }

    /// Adds the topics that exist, if there is also room for `reserved` bytes of a member.
    fn add_topics(
        &mut self,
        name: &str,
        topics: &ShareAssignment,
        reserved: usize,
        table: &mut Table,
    ) -> Result<(), GroupError> {
        let known = self.groups.get(name).map(|group| &group.topics);
        let existing = topics.iter().filter_map(|(topic, found)| found.map(|_| topic));
        let new: Vec<_> = existing.filter(|topic| known.is_none_or(|known| !known.contains(*topic))).collect();
        let growth = names_bytes(known.is_none().then_some(name)) + names_bytes(&new);
        let is_full = match known {
            Some(known) => known.len() + new.len() > TOPICS_MAX,
            None => self.groups.len() >= self.limits[ObjectLimit::ShareGroups],
        };
        if is_full || self.member_bytes + reserved > MEMBER_BYTES_MAX || (self.is_frozen && growth + reserved > 0) {
            return Err(GroupError::Full); // I3
        }
        if growth > 0 {
            self.store(name, known.into_iter().flatten().chain(new).cloned().collect(), table);
        }
        Ok(())
    }

    fn store(&mut self, name: &str, topics: BTreeSet<String>, table: &mut Table) {
        let value = Vec::from_iter(topics.iter().map(String::as_str)).join("\n");
        self.written = Some(table.write(&[Change::Put(&rows::key(ROWS, name), value.as_bytes())]));
        self.bytes += names_bytes((!self.contains(name)).then_some(name)) + names_bytes(&topics);
        let group = self.groups.entry(name.to_owned()).or_default();
        self.bytes -= names_bytes(std::mem::replace(&mut group.topics, topics));
    }

    fn remove_member(&mut self, name: &str, id: &str) {
        if let Some(member) = self.groups.get_mut(name).and_then(|group| group.members.remove(id)) {
            let bytes = member_bytes(name, id, &member);
            self.bytes -= bytes;
            self.member_bytes -= bytes;
            self.sessions.remove(&(member.expires_at, name.to_owned(), id.to_owned()));
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.sessions.first().map(|(at, ..)| *at)
    }

    pub(crate) fn expire_members(&mut self, now: Mono) {
        let expired = self.sessions.iter().take_while(|(at, ..)| *at <= now).take(EXPIRED_AT_ONCE_MAX);
        for (_, name, id) in expired.cloned().collect::<Vec<_>>() {
            self.remove_member(&name, &id);
        }
    }

    /// The groups that the caller may use, without members.
    pub(crate) fn list(&self, catalog: &dyn Catalog) -> impl Iterator<Item = GroupDescription> {
        self.groups.iter().filter(|(name, _)| catalog.may_use(name)).map(|(name, group)| summary(name, group))
    }

    /// A group in the form that all kinds of groups have.
    pub(crate) fn describe(&self, name: &str) -> Outcome {
        let group = self.groups.get(name).ok_or(GroupError::NotFound)?;
        let members = group.members.iter().map(|(id, member)| MemberDescription {
            member: Member { id: id.clone(), instance_id: None },
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            metadata: Bytes::new(),
            assignment: Bytes::new(),
        });
        Ok(GroupReply::Described(GroupDescription { members: members.collect(), ..summary(name, group) }))
    }
}

pub(crate) fn summary(name: &str, group: &ShareGroup) -> GroupDescription {
    GroupDescription {
        name: name.to_owned(),
        kind: GroupKind::Share,
        state: if group.members.is_empty() { GroupState::Empty } else { GroupState::Stable },
        protocol_type: "share".to_owned(),
        protocol: String::new(),
        members: Vec::new(),
    }
}
