//! `[storage]`: the node's disks.

use super::value::{flag, list, number, plain_path, size};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// Directories of the message log, one per disk. To add disks to an existing node, list `DATA/log` too.
    /// [default: `DATA/log`]
    "storage" "log_dirs" "" (list config.storage.log_dirs)
    /// Directory of the metadata log. [default: `DATA/meta`]
    "storage" "metadata_dir" "" (plain_path config.storage.metadata_dir)
    /// Size of the [metadata store](docs/reference/limits.md#metadata-store) from which new topics, schemas and ledgers are
    /// refused; at least 960 MiB. The value of the metadata's leader applies. [default: 16 GiB]
    "storage" "metadata_limit_bytes" "" (metadata_limit config.storage.metadata_limit_bytes)
    /// IDs of disks that are gone for good. The node starts without them, and their ledgers are repaired from other nodes.
    "storage" "lost_disks" "" (list config.storage.lost_disks)
    /// Lets open ledgers be closed without the entries that this node has lost. Can drop acknowledged messages.
    "storage" "unclean_recovery" "" (flag config.storage.unclean_recovery)
    /// Acknowledge messages before their fsync, unless a policy says otherwise. A power loss can lose them.
    "storage" "write_caching" "" (flag config.topics.write_caching)
    /// With write caching, the longest time from a write to the start of its fsync: 1 to 1000.
    "storage" "fsync_interval_ms" "" (fsync_interval config.storage.fsync_interval_ms)
    /// Log files of 64 MiB that each disk keeps zero-filled, so that a burst does not wait for block allocation.
    "storage" "spare_files" "" (number config.storage.spare_files)
    /// While small writes wait, bulk writes may lengthen an fsync by this percentage; 0 disables write scheduling.
    "storage" "bulk_write_percent" "" (percent config.storage.bulk_write_percent)
    /// Long reads are paced while they lengthen small writes by more than this percentage; 0 disables pacing.
    "storage" "bulk_read_percent" "" (percent config.storage.bulk_read_percent)
};

fn metadata_limit(value: &str) -> Result<Option<u64>, String> {
    let bytes = size(value)?.filter(|bytes| *bytes >= meta_api::GROWTH_BYTES_MAX);
    bytes.map(Some).ok_or_else(|| format!("'{value}' is too small for the metadata store: use at least 960M"))
}

fn fsync_interval(value: &str) -> Result<u64, String> {
    let millis = value.parse().ok().filter(|millis| (1..=1000).contains(millis));
    millis.ok_or_else(|| format!("'{value}' is not a valid fsync interval: use 1 to 1000 milliseconds"))
}

fn percent(value: &str) -> Result<u32, String> {
    let percent = value.parse().ok().filter(|percent| *percent <= 10_000);
    percent.ok_or_else(|| format!("'{value}' is not a valid percentage: use 0 to 10000"))
}
