//! Whether a coordinator can leave memory, and the summary from which surveys of its groups are answered then (ADR 0075).
//!
//! **Invariants**
//! - I1  a summary gives the page that the coordinator would give, until a topic of the namespace is created or deleted.
//!
//! **Tests**  `region/broker/src/topic_tests/eviction/coordinators.rs`.

use super::{Coordinator, inspect};
use crate::Catalog;
use api::group_admin::{GroupOffset, GroupPage, GroupStatus, Selection};

/// A coordinator with more stays loaded, because its summary would save little. Its offsets are paged instead.
const GROUPS_MAX: usize = 32;
const ROW_BYTES_MAX: u64 = 16 << 10;

/// The groups of an evicted coordinator. None of them has a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupsSummary {
    /// [`Catalog::topics_digest`] at the eviction.
    topics_digest: u64,
    /// In name order, each with the size of its offsets.
    groups: Box<[(GroupStatus, usize)]>,
}

impl GroupsSummary {
    /// `None` if only the coordinator can tell (I1).
    pub fn page(&self, selection: &Selection, topics_digest: u64) -> Option<GroupPage> {
        if topics_digest != self.topics_digest || matches!(selection, Selection::One(_)) {
            return None;
        }
        let sizes = self.groups.iter().map(|(group, bytes)| (&group.name, *bytes));
        let (names, left_out) = inspect::select(sizes, selection);
        let selected = self.groups.iter().map(|(group, _)| group).filter(|group| names.contains(&group.name));
        Some(GroupPage { groups: selected.cloned().collect(), left_out })
    }

    /// Roughly its memory. The size of the stored offsets stands for that of their texts.
    pub fn bytes(&self) -> usize {
        let of_group = |(group, bytes): &(GroupStatus, usize)| {
            size_of::<GroupStatus>() + group.name.len() + group.offsets.len() * size_of::<GroupOffset>() + bytes
        };
        size_of::<Self>() + self.groups.iter().map(of_group).sum::<usize>()
    }
}

impl Coordinator {
    /// Whether its state fits a summary.
    pub fn is_small(&self) -> bool {
        self.groups.len() <= GROUPS_MAX
            && self.share.groups.is_empty()
            && self.table.row_bytes() <= ROW_BYTES_MAX
            && !self.table.has_pages()
    }

    /// Whether it is small, and no group has a member.
    pub fn is_unused(&self) -> bool {
        self.is_small() && self.groups.values().all(|slot| slot.group.is_idle())
    }

    /// Whether it has anything to do besides the expiry of groups, which the next load derives from their rows.
    pub fn has_work(&self) -> bool {
        let has_writes = !self.table.is_durable(self.table.last_version());
        let has_responses = !self.waiting.is_empty() || !self.responses.is_empty();
        let has_transactions = super::txn_offsets::pending_rows(&self.table).next().is_some();
        has_writes || has_responses || has_transactions || self.idle.next_deadline().is_some()
    }

    /// It must be [unused](Self::is_unused).
    pub fn summarize(&mut self, catalog: &dyn Catalog) -> GroupsSummary {
        let sizes: Vec<_> = self.groups.iter().map(|(name, slot)| (name.clone(), slot.offset_bytes)).collect();
        let groups =
            sizes.into_iter().filter_map(|(name, bytes)| Some((inspect::status(self, &name, catalog)?, bytes)));
        GroupsSummary { topics_digest: catalog.topics_digest(), groups: groups.collect() }
    }
}
