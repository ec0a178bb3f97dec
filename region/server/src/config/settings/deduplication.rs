//! `[deduplication]`: defaults for topics without a deduplication policy.

use super::value::{flag, number};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    "deduplication" "enabled" "brokerDeduplicationEnabled" |s, v| flag(&mut s.config.deduplication.enabled, v);
    "deduplication" "snapshot_interval_seconds" "brokerDeduplicationSnapshotIntervalSeconds" |s, v| number(&mut s.config.deduplication.snapshot_interval_s, v);
    "deduplication" "entries_interval" "brokerDeduplicationEntriesInterval" |s, v| number(&mut s.config.deduplication.entries_interval, v);
    "deduplication" "producer_inactivity_timeout_minutes" "brokerDeduplicationProducerInactivityTimeoutMinutes" |s, v| number(&mut s.config.deduplication.inactivity_minutes, v);
};
