//! Extends the table's snapshots to the pages, so that a complete snapshot needs no earlier record.
//!
//! The table starts a snapshot whenever the log outgrows its rows. The pages can be far larger, so they are copied only when the
//! log has outgrown them too. The table's other snapshots are written as ordinary entries. Without pages, nothing changes.

use table::{LogEntry, SNAPSHOT_BYTES_MIN};

struct Snapshot {
    /// The pages whose copies have not started.
    uncopied: Vec<u64>,
    /// All copies are written.
    has_pages: bool,
    has_rows: bool,
}

#[derive(Default)]
pub(super) struct Snapshots {
    current: Option<Snapshot>,
    /// The next snapshot of the table counts, whatever the size of the log.
    is_requested: bool,
    /// The weight of the records since the last snapshot started, or since the start of the replay.
    log_weight: u64,
    /// Some of those belong to pages.
    pub has_page_records: bool,
}

impl Snapshots {
    pub(super) fn count_record(&mut self, weight: u64, is_page: bool) {
        self.log_weight += weight;
        self.has_page_records |= is_page;
    }

    /// Whether pages, used or not, call for a snapshot that the table would not start.
    pub(super) fn is_due(&self, state_weight: u64) -> bool {
        let is_idle = self.current.is_none() && !self.is_requested;
        is_idle && self.has_page_records && self.log_weight >= 2 * state_weight + SNAPSHOT_BYTES_MIN
    }

    /// Abandons the current snapshot. The caller restarts that of the table.
    pub(super) fn request(&mut self) {
        self.current = None;
        self.is_requested = true;
    }

    /// Leaves an entry's flags only where they hold for the pages too.
    pub(super) fn adapt(&mut self, entry: &mut LogEntry, has_pages: bool, pages: impl FnOnce() -> Vec<u64>) {
        entry.starts_snapshot &= self.is_requested || (!has_pages && self.current.is_none());
        if entry.starts_snapshot {
            let current = Some(Snapshot { uncopied: pages(), has_pages: !has_pages, has_rows: false });
            *self = Self { current, ..Self::default() };
        }
        if entry.ends_snapshot {
            self.current.iter_mut().for_each(|snapshot| snapshot.has_rows = true);
            entry.ends_snapshot = self.take_finished();
        }
    }

    /// The next page to copy.
    pub(super) fn pop_uncopied(&mut self) -> Option<u64> {
        self.current.as_mut()?.uncopied.pop()
    }

    /// Called while no copy is being read.
    pub(super) fn on_copies_written(&mut self) {
        if let Some(snapshot) = &mut self.current {
            snapshot.has_pages = snapshot.uncopied.is_empty();
        }
    }

    /// Whether the next entry ends the snapshot.
    pub(super) fn take_finished(&mut self) -> bool {
        self.current.take_if(|snapshot| snapshot.has_rows && snapshot.has_pages).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Passes a snapshot of the table that has one entry, and returns the flags that are left.
    fn flags(snapshots: &mut Snapshots, pages: &[u64]) -> (bool, bool) {
        let version = table::Version::default();
        let mut entry = LogEntry { version, bytes: bytes::Bytes::new(), starts_snapshot: true, ends_snapshot: true };
        snapshots.adapt(&mut entry, !pages.is_empty(), || pages.to_vec());
        (entry.starts_snapshot, entry.ends_snapshot)
    }

    #[test]
    fn a_snapshot_of_the_rows_counts_only_without_pages() {
        let mut snapshots = Snapshots::default();
        assert_eq!(flags(&mut snapshots, &[]), (true, true));
        assert_eq!(flags(&mut snapshots, &[1]), (false, false));
    }

    #[test]
    fn a_requested_snapshot_ends_after_its_last_page() {
        let mut snapshots = Snapshots::default();
        snapshots.request();
        assert_eq!(flags(&mut snapshots, &[1, 2]), (true, false));
        for is_last in [false, true] {
            assert!(snapshots.pop_uncopied().is_some());
            assert_eq!(flags(&mut snapshots, &[1, 2]), (false, false));
            snapshots.on_copies_written();
            assert_eq!(snapshots.take_finished(), is_last);
        }
    }
}
