//! What write caching adds to the layout: groups that are written before their predecessors are durable.
//!
//! Such groups reach the disk in any order. Each says how many bytes before it were unsynced, so a scan ends at the first bad group
//! that no later one proves durable. Each also has a boot tag: the page cache is lost if the last group is from another boot.
//!
//! **Invariants**
//! - I1  no entry is reported before its fsync until a group with the tag of this boot is durable.
//! - I2  the tag of an earlier boot is repeated until the next cached entry, which the bookie adds only after it has marked the loss.
//! - I3  unsynced groups are all in one file.
//!
//! **Tests**  `machine/tests/caching.rs`.

use super::record::RecordView;
use super::types::AppendId;

/// Identifies one lifetime of the page cache, in 24 bits. The default says that the log has no cached entry at risk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BootTag(pub(super) [u8; 3]);

impl BootTag {
    /// Never the default.
    pub fn of(boot_id: &[u8]) -> Self {
        let [tag @ .., _] = (crc32c::crc32c(boot_id) % 0x00ff_ffff + 1).to_le_bytes();
        Self(tag)
    }
}

/// When a plan must be fsynced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SyncRule {
    /// Within the fsync interval: it has only cached entries.
    Deferred,
    Immediate,
    /// Before the next plan is taken, and before any of its entries is reported.
    Barrier,
}

/// A writer's state for write caching.
#[derive(Debug, Default)]
pub(super) struct Caching {
    /// The tag of the next group.
    pub(super) tag: BootTag,
    pub(super) boot: BootTag,
    /// The offset of the first group that is not durable.
    pub(super) unsynced_from: Option<u64>,
}

impl Caching {
    /// Collects the id of a cached entry, and returns the rule that the record needs.
    pub(super) fn admit(&mut self, id: Option<AppendId>, view: &RecordView, cached: &mut Vec<AppendId>) -> SyncRule {
        if !view.defers_sync() {
            return SyncRule::Immediate;
        }
        cached.extend(id);
        // I1, I2
        if std::mem::replace(&mut self.tag, self.boot) == self.boot { SyncRule::Deferred } else { SyncRule::Barrier }
    }

    /// The rule of a group at `offset`, before its records count. A file's first group and its footer are barriers (I3).
    pub(super) fn initial_rule(offset: u64) -> SyncRule {
        if offset == 0 { SyncRule::Barrier } else { SyncRule::Deferred }
    }

    /// Called when everything is durable at a shutdown.
    pub(super) fn close(&mut self) {
        if self.tag == self.boot {
            self.tag = BootTag::default();
        }
    }
}
