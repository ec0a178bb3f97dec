//! The coordinator: passes requests and deadlines to groups, stores them, and holds responses until the log is durable.
//!
//! **Invariants**
//! - I1  every request gets exactly one response, at the latest from [`Coordinator::close`].
//! - I2  a client learns an assignment or the result of a change to offsets only once that is durable.
//! - I3  offsets are returned only after a later write is durable. A coordinator that was replaced without noticing cannot write.
//! - I4  a member id is used once: no id is sent before this coordinator's epoch is durable.

#[cfg(test)]
mod consumer_tests;
pub(crate) mod eviction;
mod floors;
mod idle;
#[cfg(test)]
mod idle_tests;
mod inspect;
#[cfg(test)]
mod migration_tests;
#[cfg(test)]
mod random_tests;
pub(crate) mod replication;
#[cfg(test)]
mod tests;
pub(crate) mod txn_offsets;

use crate::consumer::store as consumer_rows;
use crate::consumer_requests;
use crate::fencing;
use crate::group::{Group, Step};
use crate::limits::{
    EMPTY_RETENTION, ITEMS_MAX, NAME_BYTES_MAX, OFFSETS_RETENTION, OFFSETS_RETENTION_MAX, WAITING_BYTES_MAX,
    WAITING_MAX,
};
use crate::member::MemberIds;
use crate::offsets::{Offsets, PendingOffsets, row_bytes};
use crate::rows;
use crate::share::ShareGroups;
use crate::{Catalog, Outcome, Requester};
use api::group::consumer::ConsumerOp;
use api::group::{GroupDescription, GroupError, GroupOp, GroupReply, GroupState};
use api::share_group::ShareOp;
use base::{Mono, NamespaceName, Now};
use idle::IdleGroups;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use table::{Change, CorruptEntry, Table, Version};
use tenancy::accounts::{Account, Charge, Growth, MemoryKind};
use tenancy::object_limits::{LimitUsage, ObjectLimit};

/// Deadlines handled in one step: at most so many groups, and no further one after groups of this size.
const DUE_AT_ONCE_MAX: usize = 256;
const DUE_BYTES_MAX: usize = 1 << 20;
/// How often a group that commits is searched for offsets of deleted topics.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(3_600);
/// The memory of an item of a reply, besides its texts.
const ITEM_BYTES: usize = 64;
/// The memory of a group, besides its rows and members.
const GROUP_BYTES: usize = 1 << 10;

/// A group, and what the coordinator tracks of it.
#[derive(Debug)]
struct Slot {
    group: Group,
    /// The entry with the group's newest row.
    version: Version,
    row_bytes: usize,
    offset_bytes: usize,
    /// The longest time that a commit has asked its offsets to be kept.
    retention: Duration,
    member_bytes: usize,
    due: Option<Mono>,
    next_cleanup: Mono,
}

impl Slot {
    fn new(group: Group, version: Version, row_bytes: usize) -> Box<Self> {
        let retention = OFFSETS_RETENTION;
        let next_cleanup = Mono(0);
        Box::new(Self {
            group,
            version,
            row_bytes,
            offset_bytes: 0,
            retention,
            member_bytes: 0,
            due: None,
            next_cleanup,
        })
    }

    fn extend_retention(&mut self, retention_ms: u64) {
        self.retention = Duration::from_millis(retention_ms).clamp(self.retention, OFFSETS_RETENTION_MAX);
    }

    /// The size of its members and offsets. The row keeps that of the last completed generation, also after members have left.
    fn bytes(&self) -> usize {
        self.member_bytes.max(self.row_bytes) + self.offset_bytes
    }

    fn exists(&self) -> bool {
        !self.group.is_idle() || self.row_bytes + self.offset_bytes > 0
    }

    /// The time until an idle group is deleted.
    fn time_left(&self, now: Now) -> Option<Duration> {
        let retention = if self.offset_bytes == 0 { EMPTY_RETENTION } else { self.retention };
        let unused = Duration::from_millis(now.wall_ms.saturating_sub(self.group.used_ms));
        self.group.is_idle().then(|| retention.saturating_sub(unused))
    }
}

/// What waits for one entry of the log.
#[derive(Debug, Default)]
struct Waiting {
    responses: Vec<(Requester, Outcome)>,
    bytes: usize,
}

/// The coordinator of one namespace's groups.
#[derive(Debug)]
pub struct Coordinator {
    table: Table,
    /// After a load, it lacks the groups that have only offsets until `idle` has counted those.
    groups: BTreeMap<String, Box<Slot>>,
    idle: IdleGroups,
    pending: PendingOffsets,
    /// A transaction has stored offsets since replication last looked.
    has_txn_commits: bool,
    member_bytes: usize,
    memory: Charge,
    /// Members count as clients, so that a tenant at its limit can consume.
    member_memory: Charge,
    /// `None` until it has an account.
    limit_usage: Option<LimitUsage>,
    timers: BTreeSet<(Mono, String)>,
    ids: MemberIds,
    share: ShareGroups,
    /// The entry with the epoch (I4).
    opened: Version,
    waiting: BTreeMap<Version, Waiting>,
    waiting_count: usize,
    waiting_bytes: usize,
    responses: Vec<(Requester, Outcome)>,
}

impl Coordinator {
    /// Resumes from a replayed table. Each group continues in its last completed generation, with new sessions.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn open(mut table: Table, now: Now) -> Result<Self, CorruptEntry> {
        let last = table.get(rows::EPOCH).map_or(Some(&[0; 8]), <[u8]>::first_chunk).ok_or(CorruptEntry)?;
        // The clock covers a table that was deleted, or is another region's.
        let epoch = u64::from_be_bytes(*last).saturating_add(1).max(now.wall_ms);
        let term = table.get(rows::EPOCH).and_then(rows::term_of);
        let opened = table.write(&[Change::Put(rows::EPOCH, &rows::encode_epoch(epoch, term))]);
        let stored = read_groups(&mut table, opened, now).ok_or(CorruptEntry)?;
        let mut coordinator = Self {
            share: ShareGroups::read(&table).ok_or(CorruptEntry)?,
            pending: txn_offsets::read_pending(&table),
            has_txn_commits: false,
            table,
            groups: BTreeMap::new(),
            idle: IdleGroups::new(now.mono),
            member_bytes: 0,
            memory: Account::default().charge(MemoryKind::Groups, 0),
            member_memory: Account::default().charge(MemoryKind::Clients, 0),
            limit_usage: None,
            timers: BTreeSet::new(),
            ids: MemberIds { epoch, issued: 0 },
            opened,
            waiting: BTreeMap::new(),
            waiting_count: 0,
            waiting_bytes: 0,
            responses: Vec::new(),
        };
        stored.into_iter().for_each(|(name, slot)| coordinator.keep(name, slot, now));
        if !coordinator.table.has_pages() {
            coordinator.survey(usize::MAX, now)?;
        }
        Ok(coordinator)
    }

    /// Sets the account of the namespace's tenant.
    pub fn set_account(&mut self, account: &Account, namespace: &NamespaceName) {
        self.share.limits = account.limits().values;
        self.limit_usage = Some(account.limits().register(format!("namespace {namespace}")));
        self.memory = account.charge(MemoryKind::Groups, 0);
        self.member_memory = account.charge(MemoryKind::Clients, 0);
        self.charge_memory();
    }

    /// Reports the size of the groups to the account.
    pub fn charge_memory(&mut self) {
        let groups_bytes = (self.groups.len() + self.share.groups.len()) * GROUP_BYTES;
        self.memory.set(self.table.memory_bytes() + groups_bytes + self.idle.memory_bytes());
        self.memory.set_stored(self.table.row_bytes());
        self.member_memory.set(self.member_bytes + self.share.bytes);
        if let Some(usage) = &self.limit_usage {
            usage.set(ObjectLimit::ShareGroups, self.share.groups.len());
        }
    }

    /// The table, whose entries the host appends and confirms.
    pub fn table_mut(&mut self) -> &mut Table {
        &mut self.table
    }

    /// Whether all rows that it was opened with are durable.
    pub fn is_established(&self) -> bool {
        self.table.is_durable(self.opened)
    }

    /// The responses that can be sent, including those that waited for entries that are now confirmed.
    pub fn take_responses(&mut self) -> Vec<(Requester, Outcome)> {
        while let Some(first) = self.waiting.first_entry().filter(|first| self.table.is_durable(*first.key())) {
            let Waiting { responses, bytes } = first.remove();
            self.waiting_count -= responses.len();
            self.waiting_bytes -= bytes;
            self.responses.extend(responses);
        }
        std::mem::take(&mut self.responses)
    }

    /// Handles a request whose sender may use the group, after [`Self::fetch`] has returned true.
    pub fn handle(&mut self, to: Requester, name: String, op: GroupOp, catalog: &dyn Catalog, now: Now) {
        if let Err(error) = self.admit(&name, &op, catalog) {
            return self.responses.push((to, Err(error)));
        }
        let (mut slot, mut step) = self.take(&name, now);
        let is_classic = !slot.group.runs_consumer_protocol();
        match op {
            GroupOp::Share(_) if slot.exists() && !self.share.contains(&name) => {
                self.responses.push((to, Err(GroupError::NotFound)))
            }
            GroupOp::Share(op) => self.handle_share(to, &name, op, catalog, now),
            GroupOp::Describe if self.share.contains(&name) => self.responses.push((to, self.share.describe(&name))),
            GroupOp::Join(join) if is_classic => {
                if slot.group.consumer.take().is_some() {
                    self.remove_consumer_rows(&name);
                }
                let joined = slot.group.join(to, &join, &mut self.ids, &mut step);
                step.responses.extend(joined.err().map(|error| (to, Err(error))));
            }
            GroupOp::Sync { member, generation, assignments, protocol } if is_classic => {
                let synced = slot.group.sync(to, (&member, generation), &protocol, &assignments, &mut step);
                step.responses.extend(synced.err().map(|error| (to, Err(error))));
            }
            GroupOp::Leave(members) => {
                let reply = slot.group.leave(&members, &mut step);
                // The last member waits until the group is stored empty. Otherwise a crash would restore it, and delay the next
                // member by a whole session time-out.
                let waits = step.must_store && !base::seeded::is_active("KafkaLeaveNotDurable");
                if waits { &mut step.responses } else { &mut self.responses }.push((to, Ok(reply)));
            }
            GroupOp::Inspect(selection) => {
                let page = inspect::page(self, &selection, catalog, now);
                self.responses.push((to, Ok(GroupReply::Inspected(page))));
            }
            GroupOp::Heartbeat { member, generation } if is_classic => {
                self.responses.push((to, slot.group.heartbeat(&member, generation, now.mono)));
            }
            GroupOp::Consumer(_) | GroupOp::Join(_) | GroupOp::Sync { .. } | GroupOp::Heartbeat { .. } => {
                let outcome =
                    consumer_requests::handle((&name, &mut slot.group), op, catalog, &mut self.ids, &mut step);
                step.responses.push((to, outcome));
            }
            GroupOp::Describe => {
                let state = if slot.exists() { slot.group.state } else { GroupState::Dead };
                let description = GroupDescription { state, ..slot.group.describe(&name) };
                self.responses.push((to, Ok(GroupReply::Described(description))));
            }
            GroupOp::List => self.responses.push((to, Ok(inspect::list(self, &name, catalog)))),
            op @ (GroupOp::Commit { .. }
            | GroupOp::FetchOffsets { .. }
            | GroupOp::DeleteOffsets(_)
            | GroupOp::Delete) => {
                let mut traffic = op.items() * ITEM_BYTES;
                let outcome = self.handle_offsets((&name, &mut slot), op, catalog, &step, &mut traffic);
                let version = self.table.write(&[]); // I2, I3
                let version = if base::seeded::is_active("KafkaCommitNotDurable") { self.opened } else { version };
                self.defer(version, vec![(to, outcome)], traffic);
            }
        }
        self.finish(name, slot, step);
    }

    fn remove_consumer_rows(&mut self, name: &str) {
        self.table.write(&[Change::RemovePrefix(&rows::key(consumer_rows::PREFIX, name))]);
    }

    fn handle_share(&mut self, to: Requester, name: &str, op: ShareOp, catalog: &dyn Catalog, now: Now) {
        self.share.is_frozen = !self.memory.account().allows(membership(self.share.contains(name)));
        let outcome = self.share.handle(name, op, &mut self.table, catalog, now.mono);
        if self.share.is_frozen && outcome == Err(GroupError::Full) {
            // Records the refusal.
            _ = self.memory.account().check(membership(self.share.contains(name)), now.mono);
        }
        let bytes = self.share.traffic(name, &outcome);
        self.defer(self.share.written.unwrap_or(self.opened), vec![(to, outcome)], bytes);
    }

    fn admit(&mut self, name: &str, op: &GroupOp, catalog: &dyn Catalog) -> Result<(), GroupError> {
        if let Some(slot) = self.groups.get_mut(name) {
            fencing::await_holder(&mut slot.group, op, catalog)?;
        }
        let is_backlogged = self.waiting_count >= WAITING_MAX || self.waiting_bytes >= WAITING_BYTES_MAX;
        match op {
            GroupOp::List | GroupOp::Inspect(_) => Ok(()),
            _ if name.is_empty() || name.len() > NAME_BYTES_MAX => Err(GroupError::InvalidGroupId),
            _ if op.items() > ITEMS_MAX => Err(GroupError::Full),
            GroupOp::Join(_) if self.share.contains(name) => Err(GroupError::InconsistentProtocol),
            _ if self.share.contains(name)
                && !matches!(op, GroupOp::Share(_) | GroupOp::Describe | GroupOp::FetchOffsets { .. }) =>
            {
                Err(GroupError::NotFound)
            }
            // These are never refused, so members keep their sessions while the log is slow.
            GroupOp::Heartbeat { .. } | GroupOp::Leave(_) | GroupOp::Describe => Ok(()),
            GroupOp::Consumer(ConsumerOp::Heartbeat(beat)) if beat.topics.is_none() && beat.regex.is_none() => Ok(()),
            _ if is_backlogged => Err(GroupError::Unavailable),
            GroupOp::Commit { .. } if self.table.is_congested() && !self.groups.contains_key(name) => {
                Err(GroupError::Unavailable)
            }
            _ => Ok(()),
        }
    }

    fn handle_offsets(
        &mut self,
        (name, slot): (&str, &mut Slot),
        op: GroupOp,
        catalog: &dyn Catalog,
        step: &Step,
        traffic: &mut usize,
    ) -> Outcome {
        let exists = slot.exists();
        let now = step.now;
        let mut stored =
            Offsets { group: name, table: &mut self.table, catalog, bytes: &mut slot.offset_bytes, traffic };
        match op {
            GroupOp::FetchOffsets { partitions, member } => {
                if let Some((own, (member, epoch))) = slot.group.consumer.as_ref().zip(member) {
                    own.check_commit(&member, epoch)?;
                }
                stored.fetch(partitions)
            }
            GroupOp::Commit { member, generation, offsets } => {
                slot.group.check_commit(&member, generation, now.mono)?;
                if slot.next_cleanup <= now.mono {
                    slot.next_cleanup = now.mono + CLEANUP_INTERVAL;
                    stored.remove_obsolete(now.wall_ms);
                }
                let retention_ms = offsets.first().map_or(0, |(_, committed)| committed.retention_ms);
                let (outcomes, new) = stored.check(offsets, &self.pending, step);
                stored.store(&new);
                self.idle.record_change(name);
                if outcomes.iter().any(Result::is_ok) {
                    slot.group.used_ms = now.wall_ms;
                    slot.extend_retention(retention_ms);
                }
                Ok(GroupReply::Each(outcomes))
            }
            _ if !exists => Err(GroupError::NotFound),
            GroupOp::DeleteOffsets(partitions) => stored.delete(&partitions, &slot.group),
            _ if slot.group.state != GroupState::Empty => Err(GroupError::NotEmpty),
            _ if !stored.may_delete_all() => Err(GroupError::GroupUnauthorized),
            _ => {
                self.delete(name, slot);
                Ok(GroupReply::Done)
            }
        }
    }

    fn delete(&mut self, name: &str, slot: &mut Slot) {
        self.remove_consumer_rows(name);
        let group = rows::key(rows::GROUPS, name);
        let offsets = rows::key(rows::OFFSETS, name);
        self.table.write(&[Change::Remove(&group), Change::RemovePrefix(&offsets)]);
        slot.group = Group::default();
        slot.row_bytes = 0;
        slot.offset_bytes = 0;
    }

    // ---- bookkeeping ----

    /// Removes a group for one step, or makes a new one; [`Self::finish`] puts it back.
    fn take(&mut self, name: &str, now: Now) -> (Box<Slot>, Step) {
        let found = self.groups.remove(name);
        let account = self.memory.account().clone();
        let growth = membership(found.is_some());
        let slot = found.unwrap_or_else(|| Slot::new(Group::default(), self.opened, 0));
        self.member_bytes -= slot.member_bytes;
        slot.due.map(|due| self.timers.remove(&(due, name.to_owned())));
        (slot, Step { now, account, growth, responses: Vec::new(), must_store: false })
    }

    fn finish(&mut self, name: String, mut slot: Box<Slot>, mut step: Step) {
        let is_downgraded = slot.group.downgrade_if_ready(&mut step);
        let mut unsaved =
            slot.group.consumer.as_mut().map(|own| consumer_rows::take_unsaved(&name, own)).unwrap_or_default();
        if step.must_store {
            let key = rows::key(rows::GROUPS, &name);
            let value = rows::encode_group(&slot.group);
            slot.row_bytes = row_bytes(&key, &value);
            unsaved.push((key, Some(value)));
            self.idle.record_change(&name);
        }
        // One write, because an upgrade moves the members from the group's row to their own.
        let changes = unsaved
            .iter()
            .map(|(key, value)| value.as_deref().map_or(Change::Remove(key), |value| Change::Put(key, value)));
        if !unsaved.is_empty() {
            slot.version = self.table.write(&changes.collect::<Vec<_>>());
        }
        if is_downgraded {
            self.remove_consumer_rows(&name);
        }
        let mut written: usize =
            unsaved.iter().map(|(key, value)| row_bytes(key, value.as_deref().unwrap_or_default())).sum();
        written += step
            .responses
            .iter()
            .map(|(_, outcome)| consumer_requests::reply_bytes(outcome, slot.bytes()))
            .sum::<usize>();
        self.defer(slot.version, step.responses, written); // I2, I4
        self.keep(name, slot, step.now);
    }

    fn keep(&mut self, name: String, mut slot: Box<Slot>, now: Now) {
        if !slot.exists() {
            return;
        }
        slot.member_bytes = slot.group.bytes();
        self.member_bytes += slot.member_bytes;
        slot.due = slot.time_left(now).map(|left| now.mono + left).or_else(|| slot.group.next_deadline());
        self.timers.extend(slot.due.map(|due| (due, name.clone())));
        self.groups.insert(name, slot);
    }

    fn defer(&mut self, version: Version, responses: Vec<(Requester, Outcome)>, mut bytes: usize) {
        if self.table.is_durable(version) {
            return self.responses.extend(responses);
        }
        for (_, outcome) in &responses {
            if let Ok(GroupReply::Joined(joined)) = outcome {
                bytes += joined.members.iter().map(|(one, data)| ITEM_BYTES + one.id.len() + data.len()).sum::<usize>();
            }
        }
        self.waiting_count += responses.len();
        self.waiting_bytes += bytes;
        let waiting = self.waiting.entry(version).or_default();
        waiting.responses.extend(responses);
        waiting.bytes += bytes;
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let timer = self.timers.first().map(|(due, _)| *due);
        [timer, self.share.next_deadline(), self.idle.next_deadline()].into_iter().flatten().min()
    }

    /// Ends sessions and rebalances that have timed out, and deletes expired groups.
    pub fn on_deadline(&mut self, now: Now) {
        self.share.expire_members(now.mono);
        let mut bytes = 0;
        for _ in 0..DUE_AT_ONCE_MAX {
            let first = self.timers.first().filter(|(due, _)| *due <= now.mono && bytes < DUE_BYTES_MAX);
            let Some((_, name)) = first.cloned() else { return };
            let may_expire = self.groups.get(&name).is_some_and(|slot| slot.group.is_idle());
            if may_expire && self.table.has_pages() {
                self.timers.pop_first();
                self.idle.add_expiring(name);
            } else {
                bytes += self.handle_timer(name, now);
            }
        }
    }

    /// Returns the size of the group. The offsets of an idle one must have been fetched.
    fn handle_timer(&mut self, name: String, now: Now) -> usize {
        let (mut slot, mut step) = self.take(&name, now);
        let bytes = slot.bytes();
        match slot.time_left(now) {
            Some(Duration::ZERO) => self.delete(&name, &mut slot),
            _ => slot.group.on_deadline(&mut step),
        }
        self.finish(name, slot, step);
        bytes
    }

    /// Ends the coordinator, and returns the remaining responses (I1).
    pub fn close(mut self) -> Vec<(Requester, Outcome)> {
        let mut responses = self.take_responses();
        let for_log = self.waiting.into_values().flat_map(|waiting| waiting.responses).map(|(to, _)| to);
        let for_members =
            self.groups.values().flat_map(|slot| slot.group.members.values()).filter_map(|one| one.waiting);
        responses.extend(for_log.chain(for_members).map(|to| (to, Err(GroupError::NotCoordinator))));
        responses
    }
}

/// What a new member adds.
fn membership(group_exists: bool) -> Growth {
    if group_exists { Growth::Client } else { Growth::Durable }
}

/// The groups that have a row of their own, without their offsets.
fn read_groups(table: &mut Table, version: Version, now: Now) -> Option<BTreeMap<String, Box<Slot>>> {
    let mut groups = BTreeMap::new();
    for (key, value) in table.rows(rows::GROUPS) {
        let slot = Slot::new(rows::decode_group(value, now.mono)?, version, row_bytes(key, value));
        groups.insert(rows::group_of(key)?.to_owned(), slot);
    }
    for (name, own) in consumer_rows::load(table, now.mono)? {
        match groups.get_mut(&name).filter(|slot| slot.group.is_idle()) {
            Some(slot) => {
                slot.group.state = own.state();
                slot.group.consumer = Some(own);
            }
            // The group has become a classic one, or an older version, which ignores these rows, has deleted it.
            None => _ = table.write(&[Change::RemovePrefix(&rows::key(consumer_rows::PREFIX, &name))]),
        }
    }
    Some(groups)
}
