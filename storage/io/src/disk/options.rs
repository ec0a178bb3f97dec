//! Log device options.

use bookie::layout::LayoutOptions;
use std::time::Duration;

/// Sizes and bounds of one log device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskOptions {
    /// Size of one log file, bytes; a multiple of 4 KiB, from 64 KiB to below 4 GiB.
    pub file_bytes: u64,
    /// Maximum bytes of records covered by one write and one fdatasync.
    pub group_bytes_max: u32,
    /// While small writes are arriving, bulk writes may lengthen a group commit by this percentage; 0 = first in, first out.
    pub bulk_write_percent: u32,
    /// Long reads are paced while they lengthen small group commits by more than this percentage; 0 = never.
    pub bulk_read_percent: u32,
    /// How long a cached entry may wait for the start of its fsync.
    pub sync_interval: Duration,
    /// False if cached entries may have been lost without a reboot, because the disk has failed before.
    pub trusts_page_cache: bool,
    /// Size of the block cache, bytes.
    pub cache_bytes: usize,
    /// Memory for ranges of the log that the readers of interleaved ledgers share, bytes.
    pub extent_bytes: u64,
    /// Number of reader threads; at least 1.
    pub reader_threads: usize,
    /// Freed files that are kept for reuse. A busy writer keeps more.
    pub pool_files_max: usize,
    /// Files that are kept ready for a burst. Missing ones are zero-filled while no bulk is written.
    pub spare_files: usize,
    /// Limit on the total size of all files, bytes; `None` = limited only by the volume.
    pub capacity_bytes: Option<u64>,
}

impl DiskOptions {
    /// Server defaults: 64 MiB files, groups up to 8 MiB, 64 MiB of block cache, one reader, up to 4 spare files.
    pub fn standard() -> Self {
        Self {
            file_bytes: 64 << 20,
            group_bytes_max: 8 << 20,
            bulk_write_percent: 200,
            bulk_read_percent: 100,
            sync_interval: Duration::from_millis(100),
            trusts_page_cache: true,
            cache_bytes: 64 << 20,
            extent_bytes: 64 << 20,
            reader_threads: 1,
            pool_files_max: 4,
            spare_files: 0,
            capacity_bytes: None,
        }
    }

    /// The subset that the layout needs.
    pub fn layout(&self) -> LayoutOptions {
        LayoutOptions { file_bytes: self.file_bytes, group_bytes_max: u64::from(self.group_bytes_max) }
    }

    /// Validates the options; returns the violated rule, if any.
    pub(crate) fn problem(&self) -> Option<&'static str> {
        let sized = (64 << 10..4 << 30).contains(&self.file_bytes) && self.file_bytes.is_multiple_of(4096);
        if !sized {
            return Some("file_bytes must be a multiple of 4096 from 65536 to below 4294967296");
        }
        (self.reader_threads == 0).then_some("reader_threads must be at least 1")
    }
}
