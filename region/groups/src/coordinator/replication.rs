//! Replicates committed offsets to the coordinators of other regions, and hands the members over in a switchover (ADR 0029).
//!
//! A region that serves clients sends its changed rows, one batch at a time until it is confirmed. It sends all rows when it starts
//! and once an hour, so nothing about a peer is stored. An offset keeps the region whose log it refers to; the later commit wins.
//! After a failover, each standby sends its rows to the new primary once, because it may have received more from the lost region.
//!
//! **Invariants**
//! - I1  a batch is confirmed only when it is durable.
//! - I2  a standby region has no members. After a failover they join again, and so fetch translated offsets.
//! - I3  a batch has about [`BATCH_BYTES`], and at most [`CHANGED_MAX`] keys wait for a region.
//! - I4  members also join again at a failback. When librdkafka goes back to where the logs diverge, it drops the records that it
//!   has prefetched before that offset, and must not commit past them.
//! - I5  members belong to one term of the primary record. A coordinator that was not loaded while its region was a standby, or
//!   whose region never learned that it was one, removes them too.
//! - I6  an offset of a transaction, and any offset of a protected namespace, is sent only after the region has the messages that
//!   were stored before its commit. So a failover skips no input whose output is missing.
//! - I7  a region whose topics have changed gets all rows again, because its offsets of a recreated replica are void. So does one
//!   whose coordinator was loaded again, perhaps from an older disk. Its confirmations tell, and it is asked for one every [`PROBE_INTERVAL`] and in a switchover.
//! - I8  a standby tells a new primary that it has sent all its offsets only when they are confirmed. The primary returns no offsets
//!   until then, or a group that joins at once would start at an older offset, or by `auto.offset.reset`.
//! - I9  in a protected namespace, a standby's rows do not bring back the offsets that the primary has deleted while it was away.
//!
//! **Tests**  `replication/tests.rs`.

mod deletions;
mod frame;
mod takeover;
#[cfg(test)]
mod tests;

use super::{Coordinator, Slot, read_groups, txn_offsets};
use crate::consumer::store::PREFIX as CONSUMERS;
use crate::group::Group;
use crate::offsets::row_bytes;
use crate::rows::{self, OffsetRow};
use crate::{Catalog, Incarnation};
use api::group::{GroupError, Partition};
use base::{Mono, Now, RegionId, TxnId};
use deletions::Deletions;
use frame::{Frame, Item};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use table::{Change, Version};
use takeover::Takeover;

const BATCH_BYTES: usize = 128 << 10;
const CHANGED_MAX: usize = 100_000;
/// Groups whose offsets are read from the log while a batch is on its way.
const READ_AHEAD_GROUPS: usize = 16;
/// The members of a larger group are not handed over, and join again.
const MEMBERS_BYTES_MAX: usize = 1 << 20;
const SEND_INTERVAL: Duration = Duration::from_millis(50);
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
const SWITCHOVER_RETRY_INTERVAL: Duration = Duration::from_millis(100);
const PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// Also keeps other regions from expiring the offsets of a group that has members here.
const RESEND_INTERVAL: Duration = Duration::from_secs(3_600);

/// What a region does for the namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegionRole {
    /// Not known yet, after a start.
    Unconfirmed,
    /// It is the primary region, or there is none.
    Serving,
    /// It is the source of a switchover to this region.
    Leaving(RegionId),
    /// It is the target of a switchover.
    Joining,
    Standby,
}

#[derive(Debug, Default)]
struct Peer {
    /// The keys to send, each with the time of its change.
    changed: BTreeMap<Vec<u8>, u64>,
    /// Groups of which all offsets are to be sent.
    unsent_groups: BTreeSet<String>,
    /// All groups are to be sent, but the coordinator has not found them all yet.
    awaits_groups: bool,
    /// The next batch waits for those groups, or for offsets that are only in the log.
    is_blocked: bool,
    in_flight: Option<(u64, Vec<u8>)>,
    send_at: Mono,
    resend_at: Mono,
    probe_at: Mono,
    /// Since when the batch in flight waits.
    batch_since: Mono,
    /// The batch in flight waits for a barrier (I6).
    awaits_barrier: bool,
    /// No row has changed that needs another barrier.
    is_ordered: bool,
    /// [`Catalog::topics_digest`] of its last confirmation (I7).
    topics: Option<u64>,
}

/// What is due for another region.
#[derive(Debug, PartialEq, Eq)]
pub enum Outgoing {
    /// It may be lost.
    Frame(Vec<u8>),
    /// Call [`GroupReplication::handle_barrier`] with this ticket once the region has all messages that the namespace has now.
    Barrier(u64),
}

impl Peer {
    fn is_behind(&self) -> bool {
        self.in_flight.is_some() || !self.changed.is_empty() || !self.unsent_groups.is_empty() || self.awaits_groups
    }
}

/// The replication of one [`Coordinator`].
#[derive(Debug)]
pub struct GroupReplication {
    own: RegionId,
    role: RegionRole,
    peers: BTreeMap<RegionId, Peer>,
    /// Starts with the coordinator's epoch, so that a confirmation for its predecessor matches no batch.
    last_batch: u64,
    /// The last batch of each region, until it is durable (I1), with the topics' digest at its arrival.
    received: BTreeMap<RegionId, (u64, Version, u64)>,
    /// When the first batch arrived, in Unix milliseconds. It is part of that digest (I7).
    first_received_ms: Option<u64>,
    /// The batch of each region that waits for the stored offsets of its groups.
    held_frames: BTreeMap<RegionId, Vec<u8>>,
    /// Offsets of the commit log that wait likewise, and the entry with the last ones that have waited.
    held_described: Vec<Item>,
    described_version: Version,
    takeover: Takeover,
    deletions: Deletions,
}

impl GroupReplication {
    pub fn new(own: RegionId, coordinator: &mut Coordinator) -> Self {
        coordinator.table.watch(rows::OFFSETS);
        let role = RegionRole::Unconfirmed;
        let last_batch = coordinator.ids.epoch << 16;
        Self {
            own,
            role,
            peers: BTreeMap::new(),
            last_batch,
            received: BTreeMap::new(),
            first_received_ms: None,
            held_frames: BTreeMap::new(),
            held_described: Vec::new(),
            described_version: Version::default(),
            takeover: Takeover::default(),
            deletions: Deletions::default(),
        }
    }

    /// Applies the namespace's current state. `regions` are those that get this region's offsets.
    pub fn configure(&mut self, role: RegionRole, regions: &[RegionId], coordinator: &mut Coordinator, now: Now) {
        let sends = matches!(role, RegionRole::Serving | RegionRole::Leaving(_) | RegionRole::Standby);
        let starts_anew = (role == RegionRole::Standby) != (self.role == RegionRole::Standby);
        self.peers.retain(|region, _| sends && !starts_anew && regions.contains(region));
        regions.iter().filter(|_| sends).for_each(|region| _ = self.peers.entry(*region).or_default());
        if role != RegionRole::Serving {
            self.takeover.forget_responses();
        }
        match (std::mem::replace(&mut self.role, role), role) {
            (before, _) if before == role => (),
            (_, RegionRole::Standby) => remove_members(coordinator, now), // I2
            (_, RegionRole::Leaving(to)) => {
                if let Some(peer) = self.peers.get_mut(&to) {
                    peer.changed.extend(coordinator.table.rows(rows::GROUPS).map(|(key, _)| (key.to_vec(), 0)));
                    peer.send_at = now.mono;
                    peer.probe_at = now.mono; // I7
                }
            }
            // The switchover was rolled back, so its target refuses a batch with members.
            (RegionRole::Leaving(to), _) => _ = self.peers.entry(to).and_modify(|peer| *peer = Peer::default()),
            (RegionRole::Joining, _) => reload(coordinator, now),
            _ => (),
        }
    }

    /// Sets the standbys whose offsets this region needs, because it has just taken over (I8).
    pub fn set_takeover_sources(&mut self, sources: &[RegionId]) {
        self.takeover.set_sources(sources);
    }

    /// Whether that standby has sent all its offsets since this region took over (I8).
    pub fn has_offsets_of(&self, region: RegionId) -> bool {
        self.takeover.is_complete(region)
    }

    /// Whether the region lacks offsets, or the members in a switchover.
    pub fn is_behind(&self, region: RegionId) -> bool {
        self.peers.get(&region).is_some_and(Peer::is_behind)
    }

    /// The regions that have not confirmed a batch for this long.
    pub fn stalled(&self, now: Mono, time: Duration) -> impl Iterator<Item = RegionId> {
        let is_stalled = move |peer: &Peer| peer.in_flight.is_some() && now.since(peer.batch_since) >= time;
        self.peers.iter().filter(move |(_, peer)| is_stalled(peer)).map(|(region, _)| *region)
    }

    /// Whether members may still commit here.
    pub fn serves_members(&self, coordinator: &Coordinator) -> bool {
        self.role == RegionRole::Serving && coordinator.groups.values().any(|slot| !slot.group.is_idle())
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.peers
            .values()
            .filter(|peer| !peer.is_blocked)
            .map(|peer| if peer.is_behind() { peer.send_at } else { peer.resend_at.min(peer.probe_at) })
            .chain(self.takeover.next_deadline())
            .min()
    }

    fn collect_changes(&mut self, coordinator: &mut Coordinator, catalog: &dyn Catalog, now: Now) {
        let changed = coordinator.table.take_changed();
        let needs_barrier =
            std::mem::take(&mut coordinator.has_txn_commits) || (!changed.is_empty() && catalog.is_protected());
        if self.role == RegionRole::Serving && catalog.is_protected() {
            for removed in changed.iter().filter(|change| change.is_removed) {
                self.deletions.record(&removed.key, now.wall_ms);
            }
        }
        let changed: Vec<_> = changed.into_iter().map(|change| change.key).collect();
        let is_standby = self.role == RegionRole::Standby;
        let are_counted = coordinator.idle.are_counted();
        let has_no_groups = are_counted && coordinator.groups.is_empty();
        for peer in self.peers.values_mut() {
            peer.is_ordered &= !needs_barrier;
            if peer.changed.len() + changed.len() <= CHANGED_MAX {
                peer.changed.extend(changed.iter().map(|key| (key.clone(), now.wall_ms)));
            } else {
                peer.unsent_groups.extend(changed.iter().filter_map(|key| rows::group_of(key)).map(str::to_owned));
                if peer.unsent_groups.len() > CHANGED_MAX {
                    peer.resend_at = now.mono; // I3
                }
            }
            // A resend that is running ends first, or frequent requests would keep it at the first groups.
            let is_resend_due = peer.resend_at <= now.mono && peer.unsent_groups.is_empty();
            peer.awaits_groups = is_resend_due && !are_counted;
            if is_resend_due && are_counted {
                peer.resend_at = if is_standby { Mono(u64::MAX) } else { now.mono + RESEND_INTERVAL };
                peer.unsent_groups = coordinator.groups.keys().cloned().collect();
            }
            peer.is_ordered |= has_no_groups;
            if is_standby || has_no_groups {
                peer.probe_at = Mono(u64::MAX);
            }
        }
    }

    /// The frames and barriers that are due.
    pub fn take_outgoing(
        &mut self,
        coordinator: &mut Coordinator,
        catalog: &dyn Catalog,
        now: Now,
    ) -> Vec<(RegionId, Outgoing)> {
        self.collect_changes(coordinator, catalog, now);
        let durable = self.received.extract_if(.., |_, (_, version, _)| coordinator.table.is_durable(*version));
        let confirmation = |batch, topics| Outgoing::Frame(Frame::Confirm(batch, Some(topics)).encode());
        let mut due: Vec<_> = durable.map(|(to, (batch, _, topics))| (to, confirmation(batch, topics))).collect();
        let is_due = |peer: &Peer| if peer.is_behind() { peer.send_at <= now.mono } else { peer.probe_at <= now.mono };
        for (region, peer) in self.peers.iter_mut().filter(|(_, peer)| is_due(peer)) {
            if peer.in_flight.is_none() {
                let items = Export { own: self.own, to: *region, coordinator, catalog, now }.next_batch(peer);
                peer.is_blocked = items.is_none();
                let Some(items) = items else { continue };
                self.last_batch = self.last_batch.wrapping_add(1);
                // The barrier begins after every change so far, so it covers the later batches of those changes too.
                peer.awaits_barrier = !items.is_empty() && !peer.is_ordered; // I6
                if peer.awaits_barrier {
                    peer.is_ordered = true;
                }
                peer.batch_since = now.mono;
                peer.probe_at = now.mono + PROBE_INTERVAL;
                peer.in_flight = Some((self.last_batch, Frame::Batch(self.last_batch, items).encode()));
            }
            let is_target = self.role == RegionRole::Leaving(*region);
            peer.send_at = now.mono + if is_target { SWITCHOVER_RETRY_INTERVAL } else { RETRY_INTERVAL };
            due.extend(peer.in_flight.iter().map(|(batch, frame)| match peer.awaits_barrier {
                true => (*region, Outgoing::Barrier(*batch)),
                false => (*region, Outgoing::Frame(frame.clone())),
            }));
        }

        // I8: a standby has a peer only after a failover, and `collect_changes` has begun to send it all rows.
        let has_all =
            |region| self.role == RegionRole::Standby && self.peers.get(&region).is_some_and(|peer| !peer.is_behind());
        let frames = self.takeover.take_frames(now.mono, has_all);
        due.extend(frames.into_iter().map(|(to, frame)| (to, Outgoing::Frame(frame.encode()))));
        due
    }

    /// The barrier with this ticket has been passed.
    pub fn handle_barrier(&mut self, region: RegionId, ticket: u64, now: Mono) {
        let is_waiting = |peer: &&mut Peer| {
            peer.awaits_barrier && peer.in_flight.as_ref().is_some_and(|(batch, _)| *batch == ticket)
        };
        if let Some(peer) = self.peers.get_mut(&region).filter(is_waiting) {
            peer.awaits_barrier = false;
            peer.send_at = now;
        }
    }

    pub fn handle_frame(
        &mut self,
        (from, frame): (RegionId, &[u8]),
        coordinator: &mut Coordinator,
        catalog: &dyn Catalog,
        now: Now,
    ) {
        self.collect_changes(coordinator, catalog, now);
        let has_members = |items: &[Item]| items.iter().any(|item| !item.key.starts_with(rows::OFFSETS));
        match Frame::decode(frame) {
            Some(Frame::Confirm(batch, topics)) => {
                if let Some(peer) = self.peers.get_mut(&from)
                    && let Some((_, sent)) = peer.in_flight.take_if(|(sent, _)| *sent == batch)
                {
                    let can_wait = self.role == RegionRole::Serving && sent.len() < BATCH_BYTES / 2;
                    peer.send_at = if can_wait { now.mono + SEND_INTERVAL } else { now.mono };
                    let has_changed =
                        std::mem::replace(&mut peer.topics, topics).is_some_and(|old| Some(old) != topics);
                    if has_changed && self.role != RegionRole::Standby {
                        peer.resend_at = now.mono; // I7
                    }
                }
            }
            Some(Frame::Batch(batch, items)) if self.role == RegionRole::Joining || !has_members(&items) => {
                let (offsets, members): (Vec<_>, _) =
                    items.iter().partition(|item| item.key.starts_with(rows::OFFSETS));
                self.held_frames.remove(&from);
                if !coordinator.fetch_groups(offsets.iter().filter_map(|item| rows::group_of(&item.key)), now) {
                    self.held_frames.insert(from, frame.to_vec());
                    return;
                }
                for item in offsets {
                    self.import(item, coordinator, catalog, now);
                }
                // They are not sent on.
                coordinator.table.take_changed();
                let members: Vec<_> = members.into_iter().filter_map(member_change).collect();
                let version = coordinator.table.write(&members);
                // A repeated batch must not postpone its confirmation.
                if self.received.get(&from).is_none_or(|(known, ..)| *known != batch) {
                    let digest = catalog.topics_digest() ^ *self.first_received_ms.get_or_insert(now.wall_ms);
                    self.received.insert(from, (batch, version, digest));
                }
            }
            Some(Frame::TakeoverRequest) => self.takeover.handle_request(from),
            Some(Frame::TakeoverResponse) => self.takeover.handle_response(from),
            Some(Frame::Batch(..)) | None => (),
        }
    }

    /// The frames to pass to [`Self::handle_frame`] again when [`Coordinator::advance`] returns true.
    pub fn take_held_frames(&mut self) -> BTreeMap<RegionId, Vec<u8>> {
        std::mem::take(&mut self.held_frames)
    }

    /// The pending offsets of a transaction, for its record in the commit log; `None` if it has none.
    pub fn describe(&self, txn: TxnId, coordinator: &Coordinator, now: Now) -> Option<Vec<u8>> {
        let item = |key: &[u8], value: &[u8]| {
            let mut row = OffsetRow::decode(value)?;
            row.committed.region.get_or_insert(self.own);
            Some(Item { key: key.to_vec(), value: row.encode(), time_ms: now.wall_ms })
        };
        let items = txn_offsets::map_rows(&coordinator.table, txn, item);
        (!items.is_empty()).then(|| Frame::Batch(0, items).encode())
    }

    /// Stores results of another region's [`Self::describe`]. Returns a version for [`Self::is_described_durable`], or `None` while
    /// earlier ones wait for pages.
    pub fn apply_described(
        &mut self,
        all: &[Vec<u8>],
        coordinator: &mut Coordinator,
        catalog: &dyn Catalog,
        now: Now,
    ) -> Option<Version> {
        if !self.held_described.is_empty() {
            return None;
        }
        for described in all {
            if let Some(Frame::Batch(_, items)) = Frame::decode(described) {
                self.held_described.extend(items);
            }
        }
        self.resume_described(coordinator, catalog, now);
        Some(coordinator.table.write(&[]))
    }

    /// Call it when [`Coordinator::advance`] returns true.
    pub fn resume_described(&mut self, coordinator: &mut Coordinator, catalog: &dyn Catalog, now: Now) {
        let names = self.held_described.iter().filter_map(|item| rows::group_of(&item.key));
        if self.held_described.is_empty() || !coordinator.fetch_groups(names, now) {
            return;
        }
        self.collect_changes(coordinator, catalog, now);
        for item in std::mem::take(&mut self.held_described) {
            self.import(&item, coordinator, catalog, now);
        }
        coordinator.table.take_changed(); // They are not sent on.
        self.described_version = coordinator.table.last_version();
    }

    pub fn is_described_durable(&self, version: Version, coordinator: &Coordinator) -> bool {
        self.held_described.is_empty() && coordinator.table.is_durable(version.max(self.described_version))
    }

    /// The offsets of the item's group must have been fetched.
    fn import(&self, item: &Item, coordinator: &mut Coordinator, catalog: &dyn Catalog, now: Now) {
        let Item { key, value, time_ms } = item;
        let Some((name, partition)) = rows::group_of(key).zip(rows::partition_of(key)) else { return };
        let is_deleted = |row: OffsetRow| self.deletions.covers(key, row.committed_ms);
        if self.role == RegionRole::Serving && OffsetRow::decode(value).is_some_and(is_deleted) {
            return; // I9
        }
        let (mut slot, step) = coordinator.take(name, now);
        let stored = coordinator.table.get(key);
        let old_bytes = stored.map_or(0, |old| row_bytes(key, old));
        let order = |row: &OffsetRow| (row.committed_ms, row.committed.offset);
        let current = catalog.incarnation(&partition);
        let is_valid = |row: &OffsetRow| current.is_none_or(|current| current.continues(row.incarnation));
        let old = stored.and_then(OffsetRow::decode).filter(is_valid).as_ref().map(order);
        if let Some(mut row) = OffsetRow::decode(value) {
            // The topic's record may still be on its way.
            row.incarnation = current.unwrap_or(Incarnation { log: 0, ..row.incarnation });
            row.committed.region.take_if(|region| *region == self.own);
            slot.extend_retention(row.committed.retention_ms);
            let value = row.encode();
            if old < Some(order(&row)) {
                slot.offset_bytes = slot.offset_bytes + row_bytes(key, &value) - old_bytes;
                coordinator.table.write(&[Change::Put(key, &value)]);
                coordinator.idle.record_change(name);
            }
            slot.group.used_ms = slot.group.used_ms.max(*time_ms);
        } else if self.role != RegionRole::Serving || (slot.group.is_idle() && old <= Some((*time_ms, i64::MAX))) {
            slot.offset_bytes -= old_bytes;
            coordinator.table.write(&[Change::Remove(key)]);
        }
        coordinator.finish(name.to_owned(), slot, step);
    }
}

impl Coordinator {
    /// Takes the term of the primary record, and removes the members of an earlier one (I5).
    pub fn apply_term(&mut self, term: u64, now: Now) {
        let stored = self.table.get(rows::EPOCH).and_then(rows::term_of);
        if stored >= Some(term) {
            return;
        }
        if stored.is_some() && self.table.rows(rows::GROUPS).next().is_some() {
            remove_members(self, now);
        }
        self.table.write(&[Change::Put(rows::EPOCH, &rows::encode_epoch(self.ids.epoch, Some(term)))]);
    }
}

fn remove_members(coordinator: &mut Coordinator, now: Now) {
    coordinator.table.write(&[rows::GROUPS, CONSUMERS].map(Change::RemovePrefix));
    reload(coordinator, now);
}

fn member_change(item: &Item) -> Option<Change<'_>> {
    let is_known = [rows::GROUPS, CONSUMERS].iter().any(|prefix| item.key.starts_with(prefix));
    is_known.then(|| {
        if item.value.is_empty() { Change::RemovePrefix(&item.key) } else { Change::Put(&item.key, &item.value) }
    })
}

/// Replaces the groups in memory with those of the table, with new sessions.
fn reload(coordinator: &mut Coordinator, now: Now) {
    let version = coordinator.table.write(&[]);
    let Some(mut stored) = read_groups(&mut coordinator.table, version, now) else { return };
    let old = std::mem::take(&mut coordinator.groups);
    let waiting = old.values().flat_map(|slot| slot.group.members.values()).filter_map(|member| member.waiting);
    coordinator.responses.extend(waiting.map(|to| (to, Err(GroupError::NotCoordinator))));
    for (name, old) in old.into_iter().filter(|(_, old)| old.offset_bytes > 0) {
        let slot = stored.entry(name).or_insert_with(|| Slot::new(Group::default(), version, 0));
        slot.offset_bytes = old.offset_bytes;
        slot.retention = old.retention;
    }
    coordinator.member_bytes = 0;
    coordinator.idle.used_ms_min = now.wall_ms;
    coordinator.timers = BTreeSet::new();
    for (name, mut slot) in stored {
        // It may have members elsewhere, so its offsets must not expire before the next resend.
        slot.group.used_ms = now.wall_ms;
        coordinator.keep(name, slot, now);
    }
}

/// Reads rows for another region.
struct Export<'a> {
    own: RegionId,
    to: RegionId,
    coordinator: &'a mut Coordinator,
    catalog: &'a dyn Catalog,
    now: Now,
}

impl Export<'_> {
    /// `None` if the peer is behind, and none of its rows can be read yet.
    fn next_batch(&mut self, peer: &mut Peer) -> Option<Vec<Item>> {
        let mut items = Vec::new();
        let mut bytes = 0;
        let members_rejoin = self.catalog.has_failed_over() && !base::seeded::is_active("KafkaMembersKeptAtFailback");
        while bytes < BATCH_BYTES {
            if let Some(first) = peer.changed.first_entry() {
                if !self.coordinator.table.fetch_key(first.key()) {
                    break;
                }
                let (key, changed_ms) = first.remove_entry();
                let before = items.len();
                match rows::partition_of(&key) {
                    Some(partition) => items.extend(self.offset(&key, &partition, changed_ms)),
                    None if members_rejoin => (), // I4
                    None => items.extend(self.members(&key).into_iter().flatten()),
                }
                bytes += key.len() + size(&items[before..]);
            } else if let Some(group) = peer.unsent_groups.first() {
                let prefix = rows::key(rows::OFFSETS, group);
                if !self.coordinator.table.fetch_prefix(&prefix) {
                    break;
                }
                peer.unsent_groups.pop_first();
                peer.changed.extend(self.coordinator.table.rows(&prefix).map(|(key, _)| (key.to_vec(), 0)));
            } else {
                break;
            }
        }
        for group in peer.unsent_groups.iter().take(READ_AHEAD_GROUPS) {
            self.coordinator.table.fetch_prefix(&rows::key(rows::OFFSETS, group));
        }
        let is_blocked = items.is_empty() && bytes < BATCH_BYTES && peer.is_behind();
        (!is_blocked).then_some(items)
    }

    fn offset(&self, key: &[u8], partition: &Partition, changed_ms: u64) -> Option<Item> {
        if !self.catalog.is_replicated(partition, self.to) {
            return None;
        }
        let deletion = || Item { key: key.to_vec(), value: Vec::new(), time_ms: changed_ms };
        let Some(value) = self.coordinator.table.get(key) else { return Some(deletion()) };
        let current = self.catalog.incarnation(partition);
        let Some(mut row) =
            OffsetRow::decode(value).filter(|row| current.is_some_and(|own| own.continues(row.incarnation)))
        else {
            // A delayed batch may have stored it for the topic's successor there.
            return self.catalog.is_protected().then(deletion);
        };
        row.committed.region.get_or_insert(self.own);
        let group = &self.coordinator.groups.get(rows::group_of(key)?)?.group;
        let time_ms = if group.is_idle() { group.used_ms } else { self.now.wall_ms };
        Some(Item { key: key.to_vec(), value: row.encode(), time_ms })
    }

    /// All rows of a group's members, so that they are stored together.
    fn members(&self, key: &[u8]) -> Option<Vec<Item>> {
        let table = &self.coordinator.table;
        let consumers = rows::key(CONSUMERS, rows::group_of(key)?);
        let all = [(key, table.get(key)?), (&consumers, &[])].into_iter().chain(table.rows(&consumers));
        let items: Vec<_> =
            all.map(|(key, value)| Item { key: key.to_vec(), value: value.to_vec(), time_ms: 0 }).collect();
        (size(&items) <= MEMBERS_BYTES_MAX).then_some(items)
    }
}

fn size(items: &[Item]) -> usize {
    items.iter().map(|item| item.key.len() + item.value.len()).sum()
}
