//! The state of groups for operators and for trimming. It is read without a write, so it may show a commit that is not durable yet.

use super::txn_offsets::pending_rows;
use super::{Coordinator, Slot};
use crate::Catalog;
use crate::embedded::decode_assignment;
use crate::group::Group;
use crate::limits::ITEMS_MAX;
use crate::offsets::Offsets;
use crate::rows::{self, OffsetRow};
use api::group::{CommittedOffset, GroupDescription, GroupReply, GroupState, MemberDescription, Partition};
use api::group_admin::{GroupOffset, GroupPage, GroupStatus, MemberStatus, Selection};
use api::share_group::ShareGroup;
use base::{Mono, Now, RegionId};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};

/// A page has groups with this much state, or one larger group.
const PAGE_BYTES: usize = 512 << 10;
/// What a group counts besides its offsets.
const GROUP_BYTES: usize = 512;
/// What a share group counts for each partition, about as much as an offset.
const PARTITION_BYTES: usize = 128;
/// Groups that one selection looks at.
const CANDIDATES_MAX: usize = 10_000;
/// Groups that one page of a listing covers.
const LISTED_AT_ONCE_MAX: usize = if cfg!(test) { 3 } else { 2_000 };
/// What the active groups of a namespace get within any budget. The budget shrinks with the number of namespaces, also idle ones.
const ACTIVE_BYTES_MIN: usize = 16 << 10;
/// A group without members counts as active for this long after a commit.
const ACTIVE_MS: u64 = 600_000;

/// For each region whose log offsets refer to, the lowest one.
type Lowest = Vec<(Option<RegionId>, u64)>;

impl Coordinator {
    /// The lowest committed or pending offsets of a partition, and the number of rows searched; `None` if they are not known yet.
    ///
    /// If some offsets are only in the log, the result may be lower than the truth for a while.
    pub fn lowest_offsets(
        &mut self,
        partition: &Partition,
        catalog: &dyn Catalog,
        now: Mono,
    ) -> Option<(Lowest, usize)> {
        let Some(current) = catalog.incarnation(partition) else { return Some((Vec::new(), 0)) };
        let offset_of = |value: &[u8]| {
            let row = OffsetRow::decode(value).filter(|row| current.continues(row.incarnation))?;
            Some((row.committed.region, u64::try_from(row.committed.offset).ok()?))
        };
        let mut searched = self.pending.len();
        let mut found = Vec::new();
        if self.table.has_pages() {
            found = self.floors(now)?.lowest(partition, current);
        } else {
            searched += self.groups.len();
            let committed = self.groups.keys().filter_map(|name| self.table.get(&rows::offset_key(name, partition)));
            found.extend(committed.filter_map(offset_of));
            if self.groups.iter().any(|(name, slot)| self.has_yet_to_commit((name, &slot.group), partition, catalog)) {
                found.push((None, 0));
            }
        }
        let pending = pending_rows(&self.table).filter(|(key, _)| rows::partition_of(key).as_ref() == Some(partition));
        found.extend(pending.filter_map(|(_, value)| offset_of(value)));
        found.sort_unstable();
        found.dedup_by_key(|(region, _)| *region);
        Some((found, searched))
    }

    /// Whether the group subscribes to the partition's topic, and has offsets only in its other partitions. Clients commit nothing
    /// for an empty partition. Consumers that choose their partitions do not count, because they may never read this one.
    fn has_yet_to_commit(&self, (name, group): (&str, &Group), partition: &Partition, catalog: &dyn Catalog) -> bool {
        let is_current = |partition: &Partition, value: &[u8]| {
            let incarnations = catalog.incarnation(partition).zip(OffsetRow::decode(value));
            incarnations.is_some_and(|(current, row)| current.continues(row.incarnation))
        };
        let prefix = rows::topic_prefix(name, &partition.topic);
        group.protocol_type == "consumer"
            && self
                .table
                .rows(&prefix)
                .any(|(key, value)| rows::partition_of(key).is_some_and(|other| is_current(&other, value)))
            && !self.table.get(&rows::offset_key(name, partition)).is_some_and(|value| is_current(partition, value))
    }
}

/// The groups after this name that the caller may use. The last page also has the share groups.
pub(super) fn list(coordinator: &Coordinator, after: &str, catalog: &dyn Catalog) -> GroupReply {
    let page: Vec<_> =
        coordinator.groups.range::<str, _>((Excluded(after), Unbounded)).take(LISTED_AT_ONCE_MAX).collect();
    let next = page.get(LISTED_AT_ONCE_MAX - 1).map(|(name, _)| (*name).clone());
    let shown = page.into_iter().filter(|(name, _)| catalog.may_use(name));
    let mut groups: Vec<_> = shown.map(|(name, slot)| slot.group.summary(name)).collect();
    if next.is_none() {
        groups.extend(coordinator.share.list(catalog));
    }
    GroupReply::Listed { groups, next }
}

/// Like [`select`], among all groups. Within a budget, idle groups get only what active ones leave.
pub(super) fn select_groups(
    coordinator: &Coordinator,
    selection: &Selection,
    catalog: &dyn Catalog,
    now: Now,
) -> (Vec<String>, usize) {
    let Coordinator { groups, share, .. } = coordinator;
    let partitions = |topic: &String| catalog.topic(topic).map_or(1, |info| info.count() as usize);
    let share_bytes = |group: &ShareGroup| PARTITION_BYTES * group.topics.iter().map(partitions).sum::<usize>();
    let shared = share.groups.iter().map(|(name, group)| (name, share_bytes(group)));
    let budget = match selection {
        Selection::One(_) => return select(shared, selection),
        Selection::After(name) => {
            let mut later = groups.range::<str, _>((Excluded(name.as_str()), Unbounded));
            let candidates =
                later.by_ref().take(PAGE_BYTES / GROUP_BYTES).map(|(name, slot)| (name, slot.offset_bytes));
            let (names, left_out) = select(candidates.chain(shared), selection);
            return (names, left_out + later.count());
        }
        Selection::Within(bytes) => *bytes,
    };

    let mut by_priority: [BTreeMap<&String, usize>; 3] = Default::default();
    by_priority[0].extend(shared);
    let is_recent = |slot: &Slot| now.wall_ms.saturating_sub(slot.group.used_ms) < ACTIVE_MS;
    for (name, slot) in groups {
        let [with_members, recent, idle] = &mut by_priority;
        let candidates = match slot.group.is_idle() {
            false => with_members,
            true if is_recent(slot) => recent,
            true => idle,
        };
        if candidates.len() < CANDIDATES_MAX {
            candidates.insert(name, slot.offset_bytes);
        }
    }
    let mut names = Vec::new();
    let mut used = 0;
    let active_budget = budget.max(ACTIVE_BYTES_MIN);
    for (candidates, budget) in by_priority.into_iter().zip([active_budget, active_budget, budget]) {
        let room = Selection::Within(budget.saturating_sub(used));
        let (chosen, _) = select(candidates.iter().map(|(name, bytes)| (*name, *bytes)), &room);
        used += chosen.iter().map(|name| GROUP_BYTES + candidates[name]).sum::<usize>();
        names.extend(chosen);
    }
    names.sort_unstable();
    names.dedup();
    let left_out = groups.len() + share.groups.len() - names.len();
    (names, left_out)
}

pub(super) fn page(coordinator: &mut Coordinator, selection: &Selection, catalog: &dyn Catalog, now: Now) -> GroupPage {
    let (names, left_out) = select_groups(coordinator, selection, catalog, now);
    let mut groups: Vec<_> = names.iter().filter_map(|name| status(coordinator, name, catalog)).collect();
    if let (Selection::One(name), Some(status)) = (selection, groups.first_mut()) {
        let own = coordinator.groups.get(name).map(|slot| members(name, &slot.group));
        status.members = own.or_else(|| coordinator.share.groups.get(name).map(share_members)).unwrap_or_default();
    }
    GroupPage { groups, left_out }
}

/// The names of the groups to show, and how many more were selected.
pub(super) fn select<'a>(
    sizes: impl Iterator<Item = (&'a String, usize)>,
    selection: &Selection,
) -> (Vec<String>, usize) {
    let (after, mut room, is_paged) = match selection {
        Selection::One(name) => return (vec![name.clone()], 0),
        Selection::After(name) => (name.as_str(), PAGE_BYTES, true),
        Selection::Within(bytes) => ("", *bytes, false),
    };
    let mut names = Vec::new();
    let mut left_out = 0;
    for (name, bytes) in sizes.filter(|(name, _)| name.as_str() > after).collect::<BTreeMap<_, _>>() {
        let fits = GROUP_BYTES + bytes <= room;
        let is_shown = if is_paged { names.is_empty() || (fits && left_out == 0) } else { fits };
        if is_shown {
            room = room.saturating_sub(GROUP_BYTES + bytes);
            names.push(name.clone());
        } else {
            left_out += 1;
        }
    }
    (names, left_out)
}

pub(super) fn status(coordinator: &mut Coordinator, name: &str, catalog: &dyn Catalog) -> Option<GroupStatus> {
    if let Some(group) = coordinator.share.groups.get(name) {
        let member_count = group.members.len();
        let shared_topics = Some(group.topics.clone());
        return Some(GroupStatus { member_count, shared_topics, ..summary(crate::share::summary(name, group)) });
    }
    let group = &coordinator.groups.get(name)?.group;
    let table = &mut coordinator.table;
    let mut stored = Offsets { group: name, table, catalog, bytes: &mut 0, traffic: &mut 0 };
    let Ok(GroupReply::Offsets(found)) = stored.fetch(None) else { return None };
    let offset = |(partition, CommittedOffset { offset, metadata, region, .. }): (Partition, _)| {
        let row = table.get(&rows::offset_key(name, &partition)).and_then(OffsetRow::decode);
        let committed_at = row.map_or(0, |row| row.committed_ms);
        GroupOffset { topic: partition.topic, partition: partition.index, offset, metadata, committed_at, region }
    };
    let member_count = group.members.len() + group.consumer.as_ref().map_or(0, |own| own.members.len());
    Some(GroupStatus { member_count, offsets: found.into_iter().map(offset).collect(), ..summary(group.summary(name)) })
}

fn summary(GroupDescription { name, state, kind, protocol_type, protocol, .. }: GroupDescription) -> GroupStatus {
    let kind = kind.name().to_owned();
    let state = state.name().to_owned();
    GroupStatus { name, kind, state, protocol_type, assignor: protocol, ..GroupStatus::default() }
}

fn members(name: &str, group: &Group) -> Vec<MemberStatus> {
    let mut room = ITEMS_MAX;
    let show = |MemberDescription { member, client_id, client_host, assignment, .. }| {
        let must_join = group.state == GroupState::PreparingRebalance
            && group.members.get(&member.id).is_some_and(|own| own.waiting.is_none());
        let is_behind = group
            .consumer
            .as_ref()
            .is_some_and(|all| all.members.get(&member.id).is_some_and(|own| own.epoch < all.epoch));
        let assignment =
            if group.protocol_type == "consumer" { decode_assignment(&assignment, &mut room) } else { None };
        MemberStatus {
            member_id: member.id,
            instance_id: member.instance_id,
            client_id,
            client_host,
            is_awaited: must_join || is_behind,
            assignment: assignment.unwrap_or_default(),
        }
    };
    group.describe(name).members.into_iter().map(show).collect()
}

fn share_members(group: &ShareGroup) -> Vec<MemberStatus> {
    let mut room = ITEMS_MAX;
    let members = group.members.iter().map(|(id, member)| {
        let topics = member.assignment.iter().filter_map(|(topic, info)| {
            let count = info.as_ref()?.count();
            room = room.checked_sub(count as usize)?;
            Some((topic.clone(), (0..count.cast_signed()).collect::<BTreeSet<_>>()))
        });
        let member_id = id.clone();
        let client_id = member.client_id.clone();
        let client_host = member.client_host.clone();
        MemberStatus { member_id, client_id, client_host, assignment: topics.collect(), ..MemberStatus::default() }
    });
    members.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_skip_no_group_and_a_budget_skips_large_ones() {
        let names = ["a", "b", "c"].map(str::to_owned);
        let chosen = |selection| {
            let (shown, left_out) = select(names.iter().zip([10, 2 * PAGE_BYTES, 10]), &selection);
            format!("{}+{left_out}", shown.concat())
        };
        assert_eq!(["", "a", "b"].map(|after| chosen(Selection::After(after.to_owned()))), ["a+2", "b+1", "c+0"]);
        assert_eq!([PAGE_BYTES, 0].map(|bytes| chosen(Selection::Within(bytes))), ["ac+1", "+3"]);
    }

    #[test]
    fn a_truncated_or_oversized_assignment_is_not_shown() {
        let bytes = [0, 3, 0, 0, 0, 1, 0, 1, b't', 0, 0, 0, 2, 0, 0, 0, 4, 0, 0, 0, 1];
        assert_eq!(decode_assignment(&bytes, &mut 2), Some([("t".to_owned(), [1, 4].into())].into()));
        assert_eq!(decode_assignment(&bytes, &mut 1), None);
        (0..bytes.len()).for_each(|end| assert_eq!(decode_assignment(&bytes[..end], &mut 2), None));
    }
}
