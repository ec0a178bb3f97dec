//! The append scheduler on models of disks, and its order and crash safety on real log bytes.

use super::{AppendScheduler, SMALL_WRITE_BYTES};
use crate::disk::{AppendId, DiskOp, FileId, Record};
use crate::layout::{self, LayoutOptions, Loss, NextWrite, RecordKind, RecordView, SyncRule};
use crate::memory_disk::{Files, MemoryDisk, recover_files};
use base::{EntryData, EntryId, LedgerId, Mono};
use bytes::Bytes;
use proptest::prelude::*;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

const HEAVY: AppendId = AppendId(0);
const QUIET: AppendId = AppendId(1);

fn entry(ledger: u64, entry: u64, head: &'static str, len: usize) -> Record {
    let body: Bytes = (0..251).collect::<Vec<u8>>().repeat(len / 251).into();
    layout::entry_record(LedgerId(ledger), EntryId(entry as i64), EntryId::NONE, EntryData::new(head.into(), body))
}

/// A commit takes `fixed`, and as long again for every `bytes`.
#[derive(Clone, Copy, Debug)]
struct DiskModel {
    fixed: Duration,
    bytes: u64,
}

const SSD: DiskModel = DiskModel { fixed: Duration::from_micros(200), bytes: 100_000 };
const SLOW: DiskModel = DiskModel { fixed: Duration::from_millis(8), bytes: 400_000 };

/// Runs a flood beside a small entry every five fixed times, first on [`SSD`] and then on `disk`. Returns the flood's share of
/// that disk's bandwidth, and the small entries' longest latency in fixed times.
fn flood(disk: DiskModel, percent: u32, heavy_len: usize, quiet_head: &'static str) -> (f64, f64) {
    let options = LayoutOptions { file_bytes: 64 << 20, group_bytes_max: 8 << 20 };
    let mut writer = recover_files(&Files::new(), options).writer;
    let mut scheduler = AppendScheduler::new(options, percent, SMALL_WRITE_BYTES);
    let heavy = entry(1, 0, "head", heavy_len);
    let quiet = entry(2, 0, quiet_head, 300);
    let mut now = Mono(0);
    let mut due = Mono(0);
    let mut sent = VecDeque::new();
    let mut result = (0.0, 0.0);
    (0..(16 << 20) / heavy_len).for_each(|_| scheduler.push(now, HEAVY, heavy.clone()));
    for disk in [SSD, disk, disk] {
        let start = now;
        let mut bytes = 0;
        let mut longest = Duration::ZERO;
        for _ in 0..300 {
            while due <= now {
                scheduler.push(now, QUIET, quiet.clone());
                sent.push_back(due);
                due = due + 5 * disk.fixed;
            }
            writer.wants_file().into_iter().for_each(|file| writer.add_file(file, 1));
            let NextWrite::Write(plan) = scheduler.next_write(now, &mut writer) else { panic!("the disk idles") };
            let took = disk.fixed.mul_f64(1.0 + plan.len() as f64 / disk.bytes as f64);
            scheduler.record_commit(plan.len(), took);
            now = now + took;
            for (id, _) in plan.placements {
                if id == QUIET {
                    longest = longest.max(now.since(sent.pop_front().unwrap()));
                } else {
                    bytes += heavy_len;
                    scheduler.push(now, HEAVY, heavy.clone());
                }
            }
        }
        let capacity = disk.bytes as f64 * now.since(start).div_duration_f64(disk.fixed);
        result = (bytes as f64 / capacity, longest.div_duration_f64(disk.fixed));
    }
    result
}

#[test]
fn a_sync_request_ends_with_the_records_before_it_although_the_writer_stays_busy() {
    let options = LayoutOptions { file_bytes: 64 << 20, group_bytes_max: 1 << 20 };
    for (len, queued, expected) in [(600_000, 3, 3), (300, 3, 1), (300, 0, 0)] {
        let mut writer = recover_files(&Files::new(), options).writer;
        writer.wants_file().into_iter().for_each(|file| writer.add_file(file, 1));
        let mut scheduler = AppendScheduler::new(options, 200, SMALL_WRITE_BYTES);
        let record = layout::with_cached(entry(1, 0, "head", len), true);
        scheduler.push(Mono(0), HEAVY, record.clone());
        while scheduler.next_write(Mono(0), &mut writer) != NextWrite::Idle {}
        (0..queued).for_each(|_| scheduler.push(Mono(0), HEAVY, record.clone()));
        scheduler.request_sync();
        for number in 0..6 {
            scheduler.push(Mono(0), HEAVY, record.clone());
            let NextWrite::Write(plan) = scheduler.next_write(Mono(0), &mut writer) else { panic!("the disk idles") };
            assert_eq!(plan.sync == SyncRule::Immediate, number < expected, "plan {number} of {len} bytes");
        }
    }
}

#[test]
fn a_quiet_topic_waits_for_two_bounded_commits_and_the_flood_keeps_its_share() {
    for (disk, len) in [(SSD, 128 << 10), (SSD, 4 << 20), (SLOW, 128 << 10), (SLOW, 4 << 20)] {
        let (share, latency) = flood(disk, 400, len, "head");
        assert!(share > 0.7 && latency < 14.0, "{disk:?}, {len} bytes: {share}, {latency}");
        assert!(flood(disk, 0, len, "head").1 > 40.0, "without scheduling");
    }
}

#[test]
fn i3_cursor_records_do_not_slow_a_lone_flood() {
    assert!(flood(SSD, 400, 128 << 10, "").0 >= 0.995 * flood(SSD, 0, 128 << 10, "").0);
}

#[test]
fn i3_a_flood_of_small_entries_is_not_a_quiet_topic() {
    let options = LayoutOptions { file_bytes: 64 << 20, group_bytes_max: 8 << 20 };
    let mut scheduler = AppendScheduler::new(options, 400, SMALL_WRITE_BYTES);
    let record = entry(1, 0, "head", 1_100);
    for number in 0..10_000 {
        let now = Mono(number * 50_000);
        scheduler.push(now, HEAVY, record.clone());
        assert!(number < 300 || !scheduler.has_quiet_topic(now), "entry {number}");
    }
    scheduler.push(Mono(1_000_000_000), HEAVY, record);
    assert!(scheduler.has_quiet_topic(Mono(1_000_000_000)), "after a pause");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn i1_order_holds_and_a_crash_keeps_exactly_the_acknowledged_entries(
        steps in proptest::collection::vec((0..20_u8, 0..40_u64, 0..200_000_usize), 1..150)
    ) {
        let options = LayoutOptions { file_bytes: 512 << 10, group_bytes_max: 32 << 10 };
        let (mut disk, _) = MemoryDisk::open(Files::new(), options, 1);
        disk.scheduler = AppendScheduler::new(options, 400, 4_000);
        let mut waiting = BTreeMap::<AppendId, Record>::new();
        let mut durable = Vec::new();
        let view = |record: &Record| RecordView::decode(&record.header).unwrap();
        for (number, (action, ledger, len)) in (0..).zip(steps) {
            let record = match action {
                0 => layout::loss_record(Loss { file: FileId(0), up_to: number, measured: true }),
                1 => layout::fence_record(LedgerId(ledger)),
                2 | 3 => entry(ledger % 3, number, "head", len),
                4..12 => entry(ledger % 9, number, "head", len % 3_000),
                _ => {
                    let Some(plan) = disk.next_plan() else {
                        prop_assert!(waiting.is_empty());
                        continue;
                    };
                    disk.write_part(&plan, usize::MAX);
                    for (id, placement) in plan.placements {
                        let record = waiting.remove(&id).unwrap();
                        for earlier in waiting.range(..id).map(|(_, earlier)| view(earlier)) {
                            prop_assert!(view(&record).kind == RecordKind::Entry && earlier.kind != RecordKind::Loss);
                            prop_assert_ne!(earlier.ledger, view(&record).ledger);
                        }
                        durable.push((record, placement));
                    }
                    continue;
                }
            };
            waiting.insert(AppendId(number), record.clone());
            disk.submit(DiskOp::Append { id: AppendId(number), record });
        }
        let (disk, log) = disk.crash();
        prop_assert!(log.damage.is_empty() && log.lost.is_empty() && log.torn.is_none());
        for (record, at) in &durable {
            let stored = &disk.files[&at.file][at.offset as usize..][..at.len as usize];
            prop_assert!(stored == [&record.header[..], &record.head, &record.body].concat());
        }
        let runs = log.files.iter().flat_map(|file| file.index.ledgers()).flat_map(|(_, ledger)| ledger.runs);
        let entries = durable.iter().filter(|(record, _)| view(record).is_entry());
        prop_assert_eq!(runs.map(|run| run.count as usize).sum::<usize>(), entries.count());
    }
}
