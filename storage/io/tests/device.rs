//! Tests of the device on real files: durability, damage reporting and space reclamation.

use base::{EntryData, EntryId, LedgerId};
use bookie::RecoveredLog;
use bookie::disk::{AppendId, DiskEvent, DiskOp, DiskReadError, FileId, Placement, ReadId};
use bookie::layout::{RECORD_HEADER_BYTES, RecordView, entry_record};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::Duration;
use storage_io::disk::{DiskOptions, LogDevice, OpenError};

const TIMEOUT: Duration = Duration::from_secs(30);

fn small() -> DiskOptions {
    DiskOptions { file_bytes: 256 << 10, group_bytes_max: 64 << 10, cache_bytes: 1 << 20, ..DiskOptions::standard() }
}

fn body(entry: i64, len: usize) -> Bytes {
    (0..len).map(|i| (entry as usize * 31 + i) as u8).collect::<Vec<u8>>().into()
}

struct TestDevice {
    device: LogDevice,
    log: RecoveredLog,
    events: Receiver<DiskEvent>,
    /// The appends acknowledged so far.
    placements: BTreeMap<i64, Placement>,
    order: Vec<AppendId>,
    written: Vec<AppendId>,
    free_bytes: u64,
}

#[allow(clippy::unwrap_used, reason = "test helpers")]
impl TestDevice {
    fn open(dir: &Path, options: DiskOptions) -> Self {
        let (sender, events) = sync_channel(100_000);
        let fatal = |error: std::io::Error| panic!("the device failed: {error}");
        let (device, log) = LogDevice::open(dir, options, move |event| drop(sender.send(event)), fatal).unwrap();
        Self { device, log, events, placements: BTreeMap::new(), order: Vec::new(), written: Vec::new(), free_bytes: 0 }
    }

    fn append(&self, entry: i64, len: usize) {
        let data = EntryData::new(Bytes::from_static(b"head"), body(entry, len));
        let record = entry_record(LedgerId(1), EntryId(entry), EntryId(entry - 1), data);
        self.device.submit(DiskOp::Append { id: AppendId(entry as u64), record });
    }

    /// Processes one event; false on timeout.
    fn poll_event(&mut self, timeout: Duration) -> bool {
        self.events.recv_timeout(timeout).map(|event| self.record(event)).is_ok()
    }

    fn record(&mut self, event: DiskEvent) {
        match event {
            DiskEvent::Appended { done } => {
                for (id, placement) in done {
                    self.order.push(id);
                    self.placements.insert(id.0 as i64, placement);
                }
            }
            DiskEvent::Space { free_bytes, .. } => self.free_bytes = free_bytes,
            DiskEvent::Written { ids } => self.written.extend(ids),
            DiskEvent::Read { .. } => panic!("unexpected read event"),
        }
    }

    fn wait_for(&mut self, answered: usize) {
        while self.order.len() < answered {
            assert!(self.poll_event(TIMEOUT), "{} of {answered} answered", self.order.len());
        }
    }

    fn read(&mut self, placement: Placement) -> Result<Bytes, DiskReadError> {
        let Placement { file, offset, len } = placement;
        self.device.submit(DiskOp::Read { id: ReadId(7), file, offset, len, only: None });
        loop {
            match self.events.recv_timeout(TIMEOUT).unwrap() {
                DiskEvent::Read { id, outcome } => {
                    assert_eq!(id, ReadId(7));
                    return outcome;
                }
                other => self.record(other),
            }
        }
    }

    fn assert_reads(&mut self, entry: i64, len: usize, placement: Placement) {
        let record = self.read(placement).unwrap();
        let (header, content) = record.split_at(RECORD_HEADER_BYTES);
        let view = RecordView::decode(header.try_into().unwrap()).unwrap();
        assert!(view.content_matches(content));
        assert_eq!((view.entry, &content[4..]), (EntryId(entry), &body(entry, len)[..]));
    }

    /// Entries that the recovered indexes know.
    fn indexed(&self) -> Vec<i64> {
        let ledgers = self.log.files.iter().flat_map(|file| file.index.ledgers());
        let runs = ledgers.filter(|(id, _)| *id == LedgerId(1)).flat_map(|(_, ledger)| ledger.runs);
        runs.flat_map(|run| (run.first.0..).take(run.count as usize)).collect()
    }
}

fn path_of(dir: &Path, file: FileId) -> PathBuf {
    dir.join(format!("log-{:010}", file.0))
}

#[allow(clippy::unwrap_used, reason = "test helper")]
fn flip(dir: &Path, file: FileId, offset: u64) {
    let file = fs::OpenOptions::new().read(true).write(true).open(path_of(dir, file)).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset).unwrap();
    file.write_all_at(&[byte[0] ^ 1], offset).unwrap();
}

#[allow(clippy::unwrap_used, reason = "test helper")]
fn names(dir: &Path, prefix: &str) -> usize {
    let of = |item: std::io::Result<fs::DirEntry>| item.unwrap().file_name().into_string().unwrap();
    fs::read_dir(dir).unwrap().map(of).filter(|name| name.starts_with(prefix)).count()
}

#[test]
fn short_reads_are_correct_across_extents_and_at_the_end_of_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = TestDevice::open(dir.path(), DiskOptions { file_bytes: 2560 << 10, ..small() });
    for end in [100, 200, 300] {
        (end - 100..end).for_each(|entry| opened.append(entry, 15_000));
        opened.wait_for(end as usize);
        for entry in (0..10).flat_map(|first| (first..end).step_by(10)) {
            opened.assert_reads(entry, 15_000, opened.placements[&entry]);
        }
    }
}

#[test]
fn acknowledged_records_are_readable_before_and_after_reopening() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = TestDevice::open(dir.path(), small());
    let len = |entry: i64| [0, 100, 5000, 100_000][entry as usize % 4];
    for entry in 0..60 {
        opened.append(entry, len(entry));
    }
    opened.wait_for(60);
    assert!(opened.order.is_sorted(), "answers come in the order of submission");
    let placements = opened.placements.clone();
    for (entry, placement) in &placements {
        opened.assert_reads(*entry, len(*entry), *placement);
        opened.assert_reads(*entry, len(*entry), *placement);
    }
    opened.device.close();
    let mut opened = TestDevice::open(dir.path(), small());
    assert!(opened.log.damage.is_empty() && opened.log.lost.is_empty() && opened.log.torn.is_none());
    assert!(opened.log.files.len() > 4);
    assert_eq!(opened.indexed(), (0..60).collect::<Vec<i64>>());
    for (entry, placement) in placements {
        opened.assert_reads(entry, len(entry), placement);
    }
}

/// Short and long reads, within and across cache blocks, during writes. Each is repeated to hit the cache.
#[test]
fn every_range_is_read_as_it_is_on_disk_however_often() {
    let dir = tempfile::tempdir().unwrap();
    let options = DiskOptions { file_bytes: 2 << 20, ..small() };
    let mut opened = TestDevice::open(dir.path(), options);
    for entry in 0..25 {
        opened.append(entry, 50_000);
        opened.wait_for(entry as usize + 1);
        let Placement { file, offset, len } = opened.placements[&entry];
        let end = offset + u64::from(len);
        let content = fs::read(path_of(dir.path(), file)).unwrap();
        for (from, to) in [(offset, end), (0, end), (end / 2, end), (end / 3, end / 2), (end - 1, end)] {
            let range = Placement { file, offset: from, len: (to - from) as u32 };
            for _ in 0..2 {
                assert!(opened.read(range).unwrap() == content[from as usize..to as usize], "{from}..{to} of {file:?}");
            }
        }
    }
}

#[test]
fn many_appends_share_few_syncs() {
    let dir = tempfile::tempdir().unwrap();
    let options = DiskOptions { file_bytes: 16 << 20, group_bytes_max: 4 << 20, ..small() };
    let mut opened = TestDevice::open(dir.path(), options);
    for entry in 0..10_000 {
        opened.append(entry, 200);
    }
    opened.wait_for(10_000);
    let syncs = opened.device.syncs();
    assert!(syncs <= 1000, "{syncs} syncs for 10,000 appends");
}

#[test]
fn a_small_entry_overtakes_large_ones_which_survive_reopening() {
    let dir = tempfile::tempdir().unwrap();
    let options = DiskOptions { file_bytes: 8 << 20, bulk_write_percent: 1, ..DiskOptions::standard() };
    let mut opened = TestDevice::open(dir.path(), options.clone());
    let entries = [(1, 0, 3_000_000), (1, 1, 3_000_000), (1, 2, 3_000_000), (1, 3, 10), (2, 4, 10)];
    let append = |(ledger, entry, len)| {
        let data = EntryData::new(Bytes::from_static(b"head"), body(entry, len));
        let record = entry_record(LedgerId(ledger), EntryId(entry), EntryId::NONE, data);
        DiskOp::Append { id: AppendId(entry as u64), record }
    };
    opened.device.submit_all(&mut entries.map(append).into());
    opened.wait_for(5);
    assert_eq!(opened.order, [4, 0, 1, 2, 3].map(AppendId));
    opened.device.close();
    let mut reopened = TestDevice::open(dir.path(), options);
    assert_eq!((reopened.indexed(), &reopened.log.damage[..]), (vec![0, 1, 2, 3], &[][..]));
    for (_, entry, len) in entries {
        reopened.assert_reads(entry, len, opened.placements[&entry]);
    }
}

#[test]
fn writing_resumes_in_the_same_file_after_reopening() {
    let dir = tempfile::tempdir().unwrap();
    for round in 0..5 {
        let mut opened = TestDevice::open(dir.path(), small());
        assert_eq!(opened.indexed(), (0..round).collect::<Vec<i64>>());
        opened.append(round, 1000);
        opened.wait_for(1);
        assert_eq!(opened.placements[&round].file, FileId(1));
    }
}

#[test]
fn a_torn_last_write_is_truncated_and_earlier_records_survive() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = TestDevice::open(dir.path(), small());
    for entry in 0..3 {
        opened.append(entry, 10_000);
        opened.wait_for(entry as usize + 1);
    }
    let last = opened.placements[&2];
    opened.device.close();
    // The closing group and the second half of the last write never reached the disk.
    let file = fs::OpenOptions::new().write(true).open(path_of(dir.path(), last.file)).unwrap();
    file.write_all_at(&vec![0; 60_000], last.offset + 5000).unwrap();
    let mut opened = TestDevice::open(dir.path(), small());
    assert!(opened.log.damage.is_empty() && opened.log.torn.is_some());
    assert_eq!(opened.indexed(), [0, 1]);
    opened.append(2, 50);
    opened.wait_for(1);
    opened.assert_reads(2, 50, opened.placements[&2]);
}

#[test]
fn damage_before_a_later_write_is_reported_not_cut() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = TestDevice::open(dir.path(), small());
    opened.append(0, 1000);
    opened.wait_for(1);
    let place = opened.placements[&0];
    opened.device.close();
    flip(dir.path(), place.file, place.offset + 500);
    let opened = TestDevice::open(dir.path(), small());
    assert_eq!((opened.log.damage.len(), opened.log.lost.len()), (1, 0));
    assert_eq!(opened.indexed(), [0], "it stays indexed; readers detect the bad checksum");
    drop(opened);
    flip(dir.path(), place.file, place.offset);
    let opened = TestDevice::open(dir.path(), small());
    assert!(!opened.log.lost.is_empty(), "the lost records cannot be identified");
}

#[test]
fn a_shortened_or_missing_file_is_reported_as_a_loss() {
    for shorten in [true, false] {
        let dir = tempfile::tempdir().unwrap();
        let mut opened = TestDevice::open(dir.path(), small());
        for entry in 0..20 {
            opened.append(entry, 50_000);
        }
        opened.wait_for(20);
        let victim = path_of(dir.path(), opened.placements[&0].file);
        drop(opened);
        if shorten {
            fs::OpenOptions::new().write(true).open(&victim).unwrap().set_len(100_000).unwrap();
        } else {
            fs::remove_file(&victim).unwrap();
        }
        let mut opened = TestDevice::open(dir.path(), small());
        assert!(!opened.log.damage.is_empty() && opened.log.lost.len() == 1, "{:?}", opened.log.damage);
        assert!(opened.indexed().contains(&19));
        opened.append(20, 100);
        opened.wait_for(1);
    }
}

#[test]
fn opening_takes_sealed_files_from_their_footers() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = TestDevice::open(dir.path(), small());
    for entry in 0..20 {
        opened.append(entry, 50_000);
    }
    opened.wait_for(20);
    let place = opened.placements[&0];
    drop(opened);
    let victim = fs::OpenOptions::new().write(true).open(path_of(dir.path(), place.file)).unwrap();
    victim.write_all_at(&vec![0xff; 40_000], place.offset).unwrap();
    let mut opened = TestDevice::open(dir.path(), small());
    assert!(opened.log.damage.is_empty(), "the content of sealed files is not read at opening");
    assert_eq!(opened.indexed(), (0..20).collect::<Vec<i64>>());
    assert!(RecordView::decode(opened.read(place).unwrap()[..40].try_into().unwrap()).is_none());
}

#[test]
fn freed_files_are_recycled_and_reads_of_them_fail() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = TestDevice::open(dir.path(), DiskOptions { pool_files_max: 2, ..small() });
    let mut entry = 0;
    let mut freed = FileId(0);
    for _ in 0..100 {
        opened.append(entry, 60_000);
        entry += 1;
        opened.wait_for(entry as usize);
        let newest = opened.placements[&(entry - 1)].file;
        for file in (freed.0 + 1..newest.0).map(FileId) {
            opened.device.submit(DiskOp::Free { file });
            freed = file;
        }
    }
    assert!(freed > FileId(20));
    opened.append(entry, 10);
    opened.wait_for(entry as usize + 1);
    assert_eq!(opened.read(opened.placements[&0]), Err(DiskReadError::NoSuchFile));
    opened.device.close();
    assert!(names(dir.path(), "log-") + names(dir.path(), "free-") <= 8);
    let reopened = TestDevice::open(dir.path(), small());
    assert!(reopened.log.damage.is_empty() && reopened.log.files.len() <= 2, "{:?}", reopened.log.damage);
}

#[test]
fn a_full_disk_blocks_appends_and_resumes_when_space_is_freed() {
    let dir = tempfile::tempdir().unwrap();
    let options = DiskOptions { capacity_bytes: Some(4 * (256 << 10)), ..small() };
    let mut opened = TestDevice::open(dir.path(), options.clone());
    for entry in 0..40 {
        opened.append(entry, 60_000);
    }
    opened.wait_for(12);
    while opened.free_bytes > 100_000 || opened.order.len() < 12 {
        assert!(opened.poll_event(TIMEOUT), "the shrinking space is reported");
    }
    assert!(opened.order.len() < 40, "the rest waits");
    for (entry, placement) in opened.placements.clone() {
        opened.assert_reads(entry, 60_000, placement); // Reads still work.
    }
    assert_eq!(names(dir.path(), "log-"), 4);
    let mut freed = FileId(0);
    while opened.order.len() < 40 {
        let newest = opened.placements.values().map(|p| p.file).max().unwrap();
        for file in (freed.0 + 1..newest.0).map(FileId) {
            opened.device.submit(DiskOp::Free { file });
            freed = file;
        }
        assert!(opened.poll_event(TIMEOUT), "freed space is used");
    }
    opened.device.close();
    let full = TestDevice::open(dir.path(), options);
    assert!(full.log.damage.is_empty(), "it starts again");
}

#[test]
fn unfinished_files_are_removed_and_freed_ones_of_another_size_are_not_used() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("new-0000000001"), b"half a file").unwrap();
    fs::write(dir.path().join("free-0000000009"), b"too short").unwrap();
    let mut opened = TestDevice::open(dir.path(), small());
    opened.append(0, 10);
    opened.wait_for(1);
    assert_eq!(opened.placements[&0].file, FileId(1));
    drop(opened);
    assert_eq!((names(dir.path(), "new-"), names(dir.path(), "free-")), (0, 0));
    assert_eq!(fs::metadata(path_of(dir.path(), FileId(1))).unwrap().len(), 256 << 10);
}

#[test]
fn options_that_cannot_work_and_unknown_formats_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let open = |options| LogDevice::open(dir.path(), options, drop, drop).map(|_| ());
    assert!(matches!(open(DiskOptions { file_bytes: 100, ..small() }), Err(OpenError::Options(_))));
    assert!(matches!(open(DiskOptions { reader_threads: 0, ..small() }), Err(OpenError::Options(_))));
    let mut opened = TestDevice::open(dir.path(), small());
    opened.append(0, 10);
    opened.wait_for(1);
    drop(opened);
    let file = fs::OpenOptions::new().read(true).write(true).open(path_of(dir.path(), FileId(1))).unwrap();
    let mut header = [0; 64];
    file.read_exact_at(&mut header, 0).unwrap();
    header[4] = 2;
    let crc = crc32c::crc32c(&header[..60]);
    header[60..].copy_from_slice(&crc.to_le_bytes());
    file.write_all_at(&header, 0).unwrap();
    let refused = open(small()).unwrap_err();
    assert!(matches!(refused, OpenError::Format(_)), "{refused}");
}

#[test]
fn cached_entries_are_reported_before_their_fsync_which_a_request_or_another_record_starts() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = TestDevice::open(dir.path(), DiskOptions { sync_interval: 10 * TIMEOUT, ..small() });
    let cache = |opened: &mut TestDevice, entry: i64| {
        let record = entry_record(LedgerId(1), EntryId(entry), EntryId::NONE, EntryData::default());
        let id = AppendId(entry as u64);
        let record = bookie::layout::with_cached(record, true);
        opened.device.submit(DiskOp::Append { id, record });
        while !opened.written.contains(&id) && !opened.order.contains(&id) {
            assert!(opened.poll_event(TIMEOUT));
        }
    };
    (0..3).for_each(|entry| cache(&mut opened, entry));
    assert_eq!((opened.written.len(), opened.order.len(), opened.device.syncs()), (2, 1, 1));
    opened.append(3, 10);
    opened.wait_for(4);
    assert_eq!(opened.device.syncs(), 2);
    cache(&mut opened, 4);
    opened.device.submit(DiskOp::Sync);
    opened.wait_for(5);
    (5..200).for_each(|entry| cache(&mut opened, entry));
    drop(opened);
    let rebooted = TestDevice::open(dir.path(), DiskOptions { trusts_page_cache: false, ..small() });
    assert_eq!((rebooted.indexed(), rebooted.log.has_lost_cache), ((0..200).collect(), false));
}

#[test]
fn an_idle_device_prepares_spare_files_which_the_log_then_uses() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = TestDevice::open(dir.path(), DiskOptions { spare_files: 2, ..small() });
    let is_ready = (0..3000).any(|_| !opened.poll_event(Duration::from_millis(10)) && names(dir.path(), "free-") == 2);
    assert!(is_ready);
    drop(opened);
    let mut opened = TestDevice::open(dir.path(), small());
    (0..16).for_each(|entry| opened.append(entry, 60_000));
    opened.wait_for(16);
    drop(opened);
    let reopened = TestDevice::open(dir.path(), small());
    assert_eq!((reopened.indexed().len(), reopened.log.damage.len(), names(dir.path(), "free-")), (16, 0, 0));
}
