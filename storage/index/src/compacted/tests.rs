//! The compacted log on a managed ledger, compared with the list of entries that was written.

use super::*;
use base::{EntryData, LedgerId, Position, Rng};
use bytes::BytesMut;
use managed::testing::Fixture;
use managed::{AckSet, SetName};
use wire::payload::build_body;
use wire::pulsar::MessageMetadata;
use wire::stored::{EntryFormat, StoredHead};

const HORIZON: Position = Position { ledger: LedgerId(1 << 30), entry: base::EntryId(0) };

fn entry(position: Position, ms: u64, payload: &[u8], live: Option<AckSet>) -> LiveEntry {
    let messages = if live.is_some() { 100 } else { 1 };
    let mut head = BytesMut::new();
    StoredHead { format: EntryFormat::Pulsar, broker_timestamp_ms: ms, index: ms, messages, origin: None }
        .encode(&mut head);
    let metadata = MessageMetadata {
        partition_key: Some(format!("key-{ms}")),
        publish_time: ms,
        num_messages_in_batch: live.as_ref().map(|_| 100),
        ..MessageMetadata::default()
    };
    LiveEntry { position, data: EntryData::new(head.freeze(), build_body(&metadata, payload)), live }
}

/// Incompressible entries with gaps between their positions. The `n`th has the timestamp `10 * n`.
fn random_entries(seed: u64, count: u64, bytes_max: u64) -> Vec<LiveEntry> {
    let mut rng = Rng::new(seed);
    let mut at = Position::new(LedgerId(5), 0);
    let next = |n| {
        at = match rng.range(0, 20) {
            0 => Position::new(LedgerId(at.ledger.0 + rng.range(1, 300)), 0),
            _ => Position::new(at.ledger, at.entry.0 + rng.range(1, 300).cast_signed()),
        };
        let payload: Vec<u8> = (0..=rng.range(0, bytes_max) / 8).flat_map(|_| rng.next_u64().to_le_bytes()).collect();
        entry(at, 10 * n, &payload, (n % 3 == 0).then(|| AckSet::from_wire(&[0b101, 0b10])))
    };
    (0..count).map(next).collect()
}

struct Rig {
    storage: Fixture,
    log: CompactedLog,
    last_ctx: u64,
}

impl Rig {
    fn new() -> Self {
        Self { storage: Fixture::new(), log: CompactedLog::default(), last_ctx: 0 }
    }

    fn call<R>(&mut self, act: impl FnOnce(&mut CompactedLog, Submit<'_>) -> R) -> R {
        act(&mut self.log, &mut |request| {
            self.last_ctx += 1;
            self.storage.submit(self.last_ctx, request);
            self.last_ctx
        })
    }

    fn adopt(&mut self) {
        let set = self.storage.log.store().attached(SetName::Compacted).cloned();
        assert!(set.iter().all(|set| CompactedLog::check(set).is_ok()));
        self.call(|log, submit| log.adopt(set.as_ref(), submit));
    }

    /// Writes and commits a log, unless `steps` effects run out first.
    fn write(&mut self, entries: &[LiveEntry], steps: usize) -> Result<bool, AttachmentError> {
        let mut writer = Writer::new();
        let mut is_committing = false;
        self.call(|_, submit| {
            entries.chunks(50).for_each(|chunk| writer.push(pack(chunk), submit));
            writer.finish(HORIZON, submit);
        });
        for _ in 0..steps {
            if let Some(set) = writer.commit().filter(|_| !is_committing) {
                self.storage.submit(0, AttachmentRequest::Commit { sets: vec![set] });
                is_committing = true;
            }
            self.storage.step();
            for event in self.storage.take_events() {
                let managed::ManagedEvent::Attachment { ctx, result } = event else { continue };
                if result == Ok(AttachmentResponse::Committed) {
                    return Ok(true);
                }
                self.call(|_, submit| writer.handle(ctx, result, submit))?;
            }
        }
        Ok(false)
    }

    fn compact(&mut self, entries: &[LiveEntry]) {
        assert_eq!(self.write(entries, 100_000), Ok(true));
        self.adopt();
    }

    fn wait(&mut self) -> Vec<LiveEntry> {
        loop {
            if let Some((_, result)) = self.log.take_completed() {
                return result.unwrap();
            }
            let responses = self.storage.take_attachments();
            assert!(!responses.is_empty(), "a pending read completes");
            responses.into_iter().for_each(|(ctx, result)| self.call(|log, submit| log.handle(ctx, result, submit)));
        }
    }

    fn read(&mut self, start: impl FnOnce(&mut CompactedLog, Submit<'_>) -> CompactedRead) -> Vec<LiveEntry> {
        match self.call(start) {
            CompactedRead::Ready(entries) => entries,
            CompactedRead::Pending => self.wait(),
            CompactedRead::End => Vec::new(),
        }
    }

    fn scan_all(&mut self) -> Vec<LiveEntry> {
        let mut all: Vec<LiveEntry> = Vec::new();
        loop {
            let from = all.last().map_or(Position::EARLIEST, |last| last.position.next());
            match self.read(|log, submit| log.scan(from, 0, submit)) {
                entries if entries.is_empty() => return all,
                entries => all.extend(entries),
            }
        }
    }
}

#[test]
fn entries_are_found_by_position_and_time() {
    let mut rig = Rig::new();
    let entries = random_entries(1, 400, 4_000);
    rig.compact(&entries);
    let summary = *rig.log.summary().unwrap();
    assert!(summary.blocks > 2 * index::PAGE_ROWS as u64, "the index has several pages");
    assert_eq!(
        (summary.entries, summary.messages, summary.last),
        (400, 266 + 134 * 3, Some((entries[399].position, 65)))
    );
    for (n, entry) in entries.iter().enumerate().rev() {
        let at = entry.position;
        let before = n.checked_sub(1).map_or(Position::EARLIEST, |n| entries[n].position);
        assert_eq!(rig.read(|log, submit| log.get(at, 0, submit)), std::slice::from_ref(entry));
        assert_eq!(rig.log.entries_between(at.previous(), HORIZON), 400 - n as u64);
        assert_eq!(rig.read(|log, submit| log.read(before.next(), 0, submit))[0], *entry);
        assert_eq!(rig.read(|log, submit| log.get(before.next(), 0, submit)).is_empty(), before.next() != at);
        assert!(rig.read(|log, submit| log.read_at_time(10 * n as u64, 0, submit)).contains(entry));
    }
    assert_eq!(rig.read(|log, submit| log.read_at_time(4_000, 0, submit)), []);
    assert_eq!(rig.scan_all(), entries);
}

#[test]
fn a_lookup_takes_one_read_and_none_from_the_cache() {
    let mut rig = Rig::new();
    let entries = random_entries(2, 150, 2_000);
    rig.compact(&entries);
    rig.read(|log, submit| log.get(entries[149].position, 0, submit));
    let requests = rig.last_ctx;
    for entry in &entries[..2] {
        rig.read(|log, submit| log.get(entry.position, 0, submit));
        assert_eq!(rig.last_ctx, requests + 1);
    }
}

#[test]
fn small_entries_take_no_more_than_their_bodies_and_a_fifth() {
    let entries = random_entries(3, 5_000, 200);
    let live: usize = entries.iter().map(|entry| entry.data.body.len()).sum();
    let stored: usize = pack(&entries).iter().map(|block| block.data.len()).sum();
    assert!(stored * 10 <= live * 12, "{stored} bytes for {live}");
}

#[test]
fn large_entries_and_an_empty_log_round_trip() {
    let mut rig = Rig::new();
    let large = [entry(Position::new(LedgerId(1), 0), 1, &vec![7; 2 << 20], None), entry(HORIZON, 2, b"x", None)];
    rig.compact(&large);
    assert_eq!(rig.scan_all(), large);
    rig.compact(&[]);
    assert_eq!((rig.scan_all(), rig.log.horizon()), (vec![], Some(HORIZON)));
    rig.storage.request(AttachmentRequest::Commit { sets: vec![removal()] }).unwrap();
    rig.adopt();
    assert_eq!(rig.log.horizon(), None);
}

#[test]
fn a_pending_read_continues_on_the_log_that_replaces_its_own() {
    let mut rig = Rig::new();
    let old = random_entries(4, 10, 100);
    rig.compact(&old);
    assert_eq!(rig.log.read(Position::EARLIEST, 7, &mut |_| u64::MAX), CompactedRead::Pending);
    rig.compact(&old[5..]);
    assert_eq!(rig.wait(), old[5..]);
    rig.log.handle(u64::MAX, Err(AttachmentError::Busy), &mut |_| 0);
    assert_eq!(rig.log.take_completed(), None);
}

#[test]
fn a_crash_at_any_step_leaves_the_old_log_or_the_new_one() {
    let old = random_entries(5, 20, 100);
    let new = random_entries(6, 120, 100);
    for steps in 0.. {
        let mut rig = Rig::new();
        rig.compact(&old);
        let is_committed = rig.write(&new, steps).unwrap();
        rig.storage.crash();
        rig.log = CompactedLog::default();
        rig.adopt();
        let found = rig.scan_all();
        assert!(found == new || (found == old && !is_committed), "after {steps} steps");
        if is_committed {
            break;
        }
    }
}

#[test]
fn a_full_disk_fails_the_writer_and_keeps_the_old_log() {
    let mut rig = Rig::new();
    let old = random_entries(7, 20, 100);
    rig.compact(&old);
    rig.storage.storage.is_full = true;
    assert!(matches!(rig.write(&random_entries(8, 200, 100), 10_000), Err(AttachmentError::Unavailable { .. })));
    rig.adopt();
    assert_eq!(rig.scan_all(), old);
}

#[test]
fn a_truncated_block_never_decodes_to_other_entries() {
    for entries in [random_entries(9, 5, 30), random_entries(9, 1, 900)] {
        let data = pack(&entries).remove(0).data;
        for length in 0..data.body.len() {
            let decoded = block::decode(&EntryData::new(data.head.clone(), data.body.slice(..length)));
            assert!(decoded.is_err() || decoded.is_ok_and(|some| entries.starts_with(&some)), "{length}");
        }
    }
}
