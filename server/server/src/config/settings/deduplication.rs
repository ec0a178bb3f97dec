//! `[deduplication]`: defaults for topics without a deduplication policy.

use super::value::{flag, number};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// Deduplicate by producer name and sequence ID.
    "deduplication" "enabled" "brokerDeduplicationEnabled" (flag config.topics.deduplication_enabled)
    /// Time between snapshots of the deduplication state; 0 uses only `entries_interval`.
    "deduplication" "snapshot_interval_seconds" "brokerDeduplicationSnapshotIntervalSeconds" (number config.topics.deduplication_snapshot_interval_s)
    /// Maximum entries between snapshots, up to 100000, which bounds the replay after a restart. A multi-node region
    /// snapshots a small state every 500 entries.
    "deduplication" "entries_interval" "brokerDeduplicationEntriesInterval" (number config.topics.deduplication_entries_interval)
    /// How long a disconnected producer's name is remembered.
    "deduplication" "producer_inactivity_timeout_minutes" "brokerDeduplicationProducerInactivityTimeoutMinutes" (number config.topics.deduplication_inactivity_minutes)
};
