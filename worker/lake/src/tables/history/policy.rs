//! Iceberg's snapshot retention policy: the table properties, tags and branches that other programs set.

use crate::tables::error::{Result, text};
use iceberg::spec::{MAIN_BRANCH, SnapshotRef, TableMetadata};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

const MAX_REF_AGE: &str = "history.expire.max-ref-age-ms";
const MAX_SNAPSHOT_AGE: &str = "history.expire.max-snapshot-age-ms";
const MIN_SNAPSHOTS: &str = "history.expire.min-snapshots-to-keep";
/// Iceberg's default. For the main branch, the table's own setting replaces it.
const BRANCH_SNAPSHOT_AGE_MS: i64 = 5 * 86_400_000;

#[derive(Clone)]
pub(super) struct Policy {
    /// As of loading the table. The metadata tells which of them remain, and their snapshots.
    refs: BTreeMap<String, Reference>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Reference {
    #[serde(rename = "type")]
    kind: String,
    max_ref_age_ms: Option<i64>,
    max_snapshot_age_ms: Option<i64>,
    min_snapshots_to_keep: Option<i64>,
}

impl Policy {
    /// The `iceberg` crate does not list a table's references.
    pub(super) fn new(metadata_json: &[u8]) -> Result<Self> {
        #[derive(Deserialize)]
        struct References {
            refs: Option<BTreeMap<String, Reference>>,
        }
        let mut refs = serde_json::from_slice::<References>(metadata_json).map_err(text)?.refs.unwrap_or_default();
        refs.entry(MAIN_BRANCH.to_owned()).or_default();
        Ok(Self { refs })
    }

    /// A reference is as old as its snapshot.
    pub(super) fn expired_refs(&self, metadata: &TableMetadata, now_ms: i64) -> Vec<&str> {
        let candidates = self.refs.iter().filter(|(name, _)| *name != MAIN_BRANCH && allows_deletion(metadata));
        let expired = candidates.filter_map(|(name, reference)| {
            let age_max_ms = reference.max_ref_age_ms.or_else(|| number(metadata, MAX_REF_AGE))?;
            (age_ms(metadata.snapshot_for_ref(name)?, now_ms) > age_max_ms).then_some(name.as_str())
        });
        expired.collect()
    }

    /// The IDs of the snapshots that must stay.
    pub(super) fn retained(&self, metadata: &TableMetadata, now_ms: i64) -> BTreeSet<i64> {
        if !allows_deletion(metadata) {
            return metadata.snapshots().map(|snapshot| snapshot.snapshot_id()).collect();
        }
        let expired = self.expired_refs(metadata, now_ms);
        let table_age_ms = number(metadata, MAX_SNAPSHOT_AGE);
        let is_recent =
            |snapshot: &SnapshotRef, limit: Option<i64>| limit.is_some_and(|limit| age_ms(snapshot, now_ms) <= limit);
        let mut retained = BTreeSet::from_iter(metadata.current_snapshot_id());
        let mut in_branches = BTreeSet::new();
        for (name, reference) in self.refs.iter().filter(|(name, _)| !expired.contains(&name.as_str())) {
            retained.extend(metadata.snapshot_for_ref(name).map(|head| head.snapshot_id()));
            if reference.kind == "tag" {
                continue;
            }
            let default_age_ms = (name != MAIN_BRANCH).then_some(BRANCH_SNAPSHOT_AGE_MS);
            let age_max_ms = reference.max_snapshot_age_ms.or(table_age_ms).or(default_age_ms);
            let count_min = reference.min_snapshots_to_keep.or_else(|| number(metadata, MIN_SNAPSHOTS)).unwrap_or(1);
            for (index, snapshot) in (0..).zip(ancestors(metadata, name)) {
                in_branches.insert(snapshot.snapshot_id());
                if index < count_min || is_recent(snapshot, age_max_ms) {
                    retained.insert(snapshot.snapshot_id());
                }
            }
        }
        // Staged snapshots, and those that a rollback has left behind.
        let recent = metadata.snapshots().filter(|snapshot| is_recent(snapshot, table_age_ms));
        retained.extend(recent.map(|snapshot| snapshot.snapshot_id()).filter(|id| !in_branches.contains(id)));
        retained
    }
}

fn age_ms(snapshot: &SnapshotRef, now_ms: i64) -> i64 {
    now_ms.saturating_sub(snapshot.timestamp_ms())
}

/// The snapshots of a branch, newest first. A cycle in damaged metadata ends too.
pub(crate) fn ancestors<'a>(metadata: &'a TableMetadata, branch: &str) -> Vec<&'a SnapshotRef> {
    let head = metadata.snapshot_for_ref(branch);
    let all = std::iter::successors(head, |child| metadata.snapshot_by_id(child.parent_snapshot_id()?));
    all.take(metadata.snapshots().len()).collect()
}

/// A count or an age of what to keep. An invalid value keeps everything, since a deletion cannot be undone.
pub(crate) fn number(metadata: &TableMetadata, property: &str) -> Option<i64> {
    let value = metadata.properties().get(property)?.trim().parse::<i64>();
    Some(value.ok().filter(|number| *number >= 0).unwrap_or(i64::MAX))
}

/// As in Iceberg's library, every value but `true` is false.
pub(crate) fn is_disabled(metadata: &TableMetadata, property: &str) -> bool {
    metadata.properties().get(property).is_some_and(|value| !value.trim().eq_ignore_ascii_case("true"))
}

pub(crate) fn allows_deletion(metadata: &TableMetadata) -> bool {
    !is_disabled(metadata, "gc.enabled")
}
