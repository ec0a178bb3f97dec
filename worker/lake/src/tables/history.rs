//! Expires snapshots. Every commit writes all of them again, so their number and size are limited as well as their age.
//!
//! Iceberg's retention `policy` keeps further snapshots, beyond these limits.

mod policy;
#[cfg(test)]
mod tests;

pub(crate) use policy::{allows_deletion, ancestors, is_disabled, number};

use crate::tables::error::{Result, text};
use iceberg::spec::{TableMetadata, TableMetadataBuilder};
use policy::Policy;
use std::cmp::Reverse;
use std::collections::BTreeSet;

const SNAPSHOTS_MAX: usize = 200;
const SUMMARY_BYTES_MAX: usize = 1 << 20;
const SCHEMAS_MAX: usize = 20;

#[derive(Clone)]
pub(crate) struct History {
    pub retention_ms: i64,
    policy: Policy,
}

impl History {
    pub(crate) fn new(metadata_json: &[u8]) -> Result<Self> {
        Ok(Self { retention_ms: i64::MAX, policy: Policy::new(metadata_json)? })
    }

    /// Whether a commit would remove a snapshot, a tag or a branch.
    pub(crate) fn has_expired(&self, metadata: &TableMetadata, now_ms: i64) -> bool {
        !self.expired(metadata, now_ms).is_empty() || !self.policy.expired_refs(metadata, now_ms).is_empty()
    }

    fn expired(&self, metadata: &TableMetadata, now_ms: i64) -> Vec<i64> {
        let mut snapshots: Vec<_> = metadata.snapshots().collect();
        snapshots.sort_by_key(|snapshot| Reverse(snapshot.sequence_number()));
        let mut bytes = 0;
        let mut schemas = BTreeSet::new();
        let mut replaced_ms = now_ms;
        let kept = snapshots.iter().take(SNAPSHOTS_MAX - 1).take_while(|snapshot| {
            bytes += snapshot.summary().additional_properties.values().map(String::len).sum::<usize>();
            schemas.insert(snapshot.schema_id());
            let age_ms = now_ms.saturating_sub(std::mem::replace(&mut replaced_ms, snapshot.timestamp_ms()));
            bytes <= SUMMARY_BYTES_MAX && schemas.len() <= SCHEMAS_MAX && age_ms < self.retention_ms
        });
        let old = snapshots[kept.count()..].iter().map(|snapshot| snapshot.snapshot_id());
        let retained = self.policy.retained(metadata, now_ms);
        old.filter(|id| !retained.contains(id)).collect()
    }

    /// Starts the next version, without expired references and snapshots, and without unused schemas.
    pub(crate) fn trim(
        &self,
        metadata: &TableMetadata,
        previous_url: String,
        now_ms: i64,
    ) -> Result<TableMetadataBuilder> {
        let used: BTreeSet<_> = metadata.snapshots().filter_map(|snapshot| snapshot.schema_id()).collect();
        let schemas = metadata.schemas_iter().map(|schema| schema.schema_id());
        let unused: Vec<_> = schemas
            .filter(|id| !used.contains(id) && *id < metadata.current_schema_id().saturating_sub(SCHEMAS_MAX as i32))
            .collect();
        let builder = metadata.clone().into_builder(Some(previous_url));
        let builder =
            self.policy.expired_refs(metadata, now_ms).into_iter().fold(builder, TableMetadataBuilder::remove_ref);
        builder.remove_snapshots(&self.expired(metadata, now_ms)).remove_schemas(&unused).map_err(text)
    }
}
