//! A copy of a log follows the cursors and owner records of its source.

use super::fixture::{TestLog, data, options};
use crate::testing::Executed;
use crate::{
    AckSet, CursorError, CursorId, Entry, FreeRule, Imported, ManagedEvent, ManagedOptions, ProgressImport,
    ProgressRule, ProgressSide, RecordChange, RequiredCursor, Retention,
};
use base::{Position, RegionId, Rng};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::time::Duration;

const STANDBY: RegionId = RegionId(2);
const RULE: ProgressRule = ProgressRule {
    has_cursor: |name, properties| !name.starts_with("local") && !properties.contains_key("local"),
    has_record: |key| !key.starts_with(b"l"),
};

struct Pair {
    source: TestLog,
    copy: TestLog,
    positions: Vec<Position>,
}

impl Pair {
    fn new(options: ManagedOptions) -> Self {
        let keeping =
            ManagedOptions { retention: Retention::FOREVER, unsubscribed: Retention::FOREVER, ..options.clone() };
        let mut pair = Self { source: TestLog::new(options), copy: TestLog::new(keeping), positions: Vec::new() };
        pair.connect();
        pair
    }

    fn connect(&mut self) {
        self.source.log.share_progress(ProgressSide::Source, RULE);
        self.copy.log.share_progress(ProgressSide::Copy, RULE);
        self.source.log.open_feed(STANDBY);
    }

    fn add(&mut self, count: u64) {
        let first = self.positions.len() as u64;
        for (number, position) in (first..).zip(self.source.add(first..first + count)) {
            let copy = &mut self.copy;
            copy.log.add_copy(copy.now, number, Entry { position, data: data(number) }, &mut copy.fx).unwrap();
            self.positions.push(position);
        }
        self.copy.take();
    }

    fn begin_import(&mut self, import: ProgressImport<'_>) -> (u64, Imported) {
        let copy = &mut self.copy;
        let ctx = copy.next_ctx();
        (ctx, copy.log.import_progress(copy.now, import, ctx, &mut copy.fx).unwrap())
    }

    fn sync(&mut self) -> Imported {
        let update = self.source.log.take_progress(STANDBY, Position::EARLIEST);
        let (ctx, imported) = self.begin_import(plain(update.as_deref()));
        self.copy.result(ctx).unwrap();
        imported
    }

    fn write(&mut self, change: RecordChange) {
        let source = &mut self.source;
        source.log.write_owner_records(source.now, vec![change], 0, &mut source.fx).unwrap();
        source.take();
    }

    /// What each log shares, for the entries that the source still has.
    fn states(&self) -> [State; 2] {
        let kept = self.positions.iter().filter(|position| self.source.log.chain().contains(**position));
        let kept: Vec<_> = kept.copied().collect();
        [&self.source, &self.copy].map(|side| state_of(side, &kept))
    }
}

/// For each cursor its properties and unacknowledged entries, and the records.
type State = (BTreeMap<String, (BTreeMap<String, String>, Vec<(Position, Option<AckSet>)>)>, Vec<(Bytes, Bytes)>);

fn state_of(side: &TestLog, positions: &[Position]) -> State {
    let cursors = side.log.cursors().shared_from(CursorId(0)).map(|(_, cursor)| {
        let unacked = positions.iter().filter(|position| !cursor.is_acked(**position));
        let unacked = unacked.map(|position| (*position, cursor.batch_ack(*position).cloned())).collect();
        (cursor.name().to_owned(), (cursor.properties().clone(), unacked))
    });
    let records = side.log.cursors().owner_records(b"").filter(|(key, _)| (RULE.has_record)(key));
    (cursors.collect(), records.map(|(key, value)| (key.clone(), value.clone())).collect())
}

fn plain(update: Option<&[u8]>) -> ProgressImport<'_> {
    ProgressImport { update, required: Vec::new(), keeps_record: &|_| false, own_records: Vec::new() }
}

fn put(key: &str, value: &str) -> RecordChange {
    RecordChange::Put { key: Bytes::copy_from_slice(key.as_bytes()), value: Bytes::copy_from_slice(value.as_bytes()) }
}

fn remove(prefix: &str) -> RecordChange {
    RecordChange::Remove { prefix: Bytes::copy_from_slice(prefix.as_bytes()) }
}

fn keys(side: &TestLog) -> Vec<Bytes> {
    side.log.cursors().owner_records(b"").map(|(key, _)| key.clone()).collect()
}

fn change_randomly(pair: &mut Pair, rng: &mut Rng) {
    let name = *rng.pick(&["a", "b", "c", "local"]).unwrap();
    let position = rng.pick(&pair.positions).copied().unwrap_or(Position::EARLIEST);
    let source = &mut pair.source;
    let found = source.log.cursors().iter().find(|(_, cursor)| cursor.name() == name).map(|(id, _)| id);
    let Some(id) = found else {
        source.cursor(name, position);
        return;
    };
    let key = *rng.pick(&["t", "ta", "tab", "tb", "s", "l"]).unwrap();
    match rng.below(12) {
        0 => source.log.delete_cursor(source.now, id, 0, &mut source.fx),
        1 => source.log.reset_cursor(source.now, id, position, 0, &mut source.fx),
        2 => {
            let properties = BTreeMap::from([((*rng.pick(&["x", "y", "local"]).unwrap()).to_owned(), String::new())]);
            source.log.set_cursor_properties(source.now, id, properties, 0, &mut source.fx);
        }
        3 => source.log.ack_up_to(source.now, id, position, None, 0, &mut source.fx),
        4 => _ = source.ack(id, &[(position, Some(AckSet::from_words(vec![rng.range(1, 15)])))]),
        5 => pair.write(put(key, &rng.below(3).to_string())),
        6 => pair.write(remove(key)),
        _ => _ = source.ack(id, &[(position, None)]),
    }
    pair.source.take();
}

#[test]
fn i1_a_copy_follows_random_changes_through_takeovers_and_reconnects() {
    for seed in 0..100 {
        let mut rng = Rng::new(seed);
        let mut pair = Pair::new(ManagedOptions { cursor_plain_max: 2, ..options() });
        for _ in 0..150 {
            match rng.below(20) {
                0 => pair.add(rng.range(1, 6)),
                1 => {
                    let side = if rng.percent(50) { &mut pair.source } else { &mut pair.copy };
                    side.reopen();
                    pair.connect();
                }
                2..=5 => {
                    pair.sync();
                    let [source, copy] = pair.states();
                    assert_eq!(source, copy, "seed {seed}");
                }
                _ => change_randomly(&mut pair, &mut rng),
            }
        }
    }
}

#[test]
fn a_snapshot_that_brings_nothing_new_causes_no_write() {
    let mut pair = Pair::new(options());
    let id = pair.source.cursor("a", Position::EARLIEST);
    pair.add(6);
    pair.source.ack(id, &[(pair.positions[0], None), (pair.positions[4], None)]).unwrap();
    pair.write(put("t", "1"));
    assert_eq!(pair.sync().created.len(), 1);
    assert_eq!(pair.source.log.take_progress(STANDBY, Position::EARLIEST), None);

    pair.connect();
    let update = pair.source.log.take_progress(STANDBY, Position::EARLIEST);
    let (ctx, imported) = pair.begin_import(plain(update.as_deref()));
    assert_eq!(imported, Imported::default());
    assert_eq!(pair.copy.fx.take(), [crate::cursors::cursor_done(ctx, Ok(()))]);
}

#[test]
fn a_snapshot_acknowledges_the_ledgers_that_only_the_source_has_freed() {
    let mut pair = Pair::new(options());
    pair.source.log.context_mut().set_free_rule(FreeRule::Acknowledged);
    let id = pair.source.cursor("a", Position::EARLIEST);
    pair.add(12);
    pair.source.ack(id, &pair.positions[4..8].iter().map(|position| (*position, None)).collect::<Vec<_>>()).unwrap();
    pair.source.advance_time(Duration::from_secs(5));
    assert!(!pair.source.log.chain().contains(pair.positions[4]));

    pair.sync();
    assert_eq!(pair.copy.log.cursor(pair.copy.by_name("a")).unwrap().backlog_entries(&pair.copy.log), 8);
}

#[test]
fn a_snapshot_acknowledges_the_ledgers_that_an_earlier_source_has_freed_before_this_one_copied_them() {
    let mut pair = Pair::new(options());
    pair.source.cursor("a", Position::EARLIEST);
    pair.add(12);
    pair.sync();

    let freed = pair.positions[4].ledger;
    let mut successor = TestLog::new(options());
    successor.cursor("a", Position::EARLIEST);
    for (number, &position) in (0..).zip(&pair.positions).filter(|(_, position)| position.ledger != freed) {
        let entry = Entry { position, data: data(number) };
        successor.log.add_copy(successor.now, number, entry, &mut successor.fx).unwrap();
    }
    successor.take();
    pair.source = successor;
    pair.connect();

    let update = pair.source.log.take_progress(STANDBY, pair.positions[7]);
    let (ctx, _) = pair.begin_import(plain(update.as_deref()));
    pair.copy.result(ctx).unwrap();
    assert_eq!(pair.copy.log.cursor(pair.copy.by_name("a")).unwrap().backlog_entries(&pair.copy.log), 8);
}

#[test]
fn i2_a_large_update_survives_a_crash_whole_or_not_at_all() {
    for steps in 0.. {
        let mut pair = Pair::new(options());
        pair.write(put("t", "old"));
        pair.sync();
        let [before, _] = pair.states();
        (0..3).for_each(|number| pair.write(put(&format!("t{number}"), &"x".repeat(500_000))));
        let [after, _] = pair.states();
        let update = pair.source.log.take_progress(STANDBY, Position::EARLIEST);
        pair.begin_import(plain(update.as_deref()));

        let copy = &mut pair.copy;
        let mut effects = std::collections::VecDeque::new();
        let mut is_durable = false;
        for _ in 0..steps {
            effects.extend(copy.fx.take());
            match effects.pop_front().map(|effect| copy.storage.execute(effect)) {
                Some(Executed::Response(response)) => response.deliver(copy.now, &mut copy.log, &mut copy.fx),
                Some(Executed::Event(event)) => is_durable |= matches!(event, ManagedEvent::CursorDone { .. }),
                None => break,
            }
        }
        copy.reopen();
        let recovered = state_of(&pair.copy, &[]);
        assert!(recovered == after || (recovered == before && !is_durable), "after {steps} steps");
        if is_durable {
            return;
        }
    }
}

#[test]
fn i3_a_copy_changes_only_its_own_cursors() {
    let mut pair = Pair::new(options());
    pair.source.cursor("a", Position::EARLIEST);
    pair.add(2);
    pair.sync();
    let copy = &mut pair.copy;
    let copied = Err(CursorError::Copied { name: "a".to_owned() });
    assert_eq!(copy.ack_up_to(copy.by_name("a"), pair.positions[0]), copied);
    copy.log.delete_cursor(copy.now, copy.by_name("a"), 7, &mut copy.fx);
    assert_eq!(copy.result(7), copied);
    copy.log.create_cursor(copy.now, "b", Position::EARLIEST, BTreeMap::new(), 8, &mut copy.fx);
    assert_eq!(copy.result(8), Err(CursorError::Copied { name: "b".to_owned() }));

    let own = copy.cursor("local", Position::EARLIEST);
    copy.ack_up_to(own, pair.positions[0]).unwrap();
    pair.connect();
    pair.sync();
    assert_eq!(pair.copy.log.cursor(own).unwrap().mark_delete(), pair.positions[0]);
}

#[test]
fn a_required_cursor_exists_at_once_and_takes_the_sources_state_later() {
    let mut pair = Pair::new(options());
    pair.sync();
    let id = pair.source.cursor("a", Position::EARLIEST);
    pair.add(3);
    pair.source.ack_up_to(id, pair.positions[1]).unwrap();
    let required =
        RequiredCursor { name: "a".to_owned(), mark_delete: Position::EARLIEST, properties: BTreeMap::new() };
    let (_, imported) = pair.begin_import(ProgressImport { required: vec![required.clone()], ..plain(None) });
    assert_eq!(pair.sync().changed, imported.created);

    let (_, repeated) = pair.begin_import(ProgressImport { required: vec![required], ..plain(None) });
    assert_eq!(repeated, Imported::default());
    let [source, copy] = pair.states();
    assert_eq!(source, copy);
}

#[test]
fn a_copy_keeps_the_records_that_it_still_needs() {
    for is_snapshot in [false, true] {
        let mut pair = Pair::new(options());
        ["t", "ta", "tb"].into_iter().for_each(|key| pair.write(put(key, "1")));
        pair.sync();
        pair.write(remove("t"));
        if is_snapshot {
            pair.connect();
        }
        let update = pair.source.log.take_progress(STANDBY, Position::EARLIEST);
        let keeps_record = &|key: &[u8]| key == b"ta";
        pair.begin_import(ProgressImport { keeps_record, own_records: vec![put("l", "")], ..plain(update.as_deref()) });
        pair.copy.take();
        pair.copy.reopen();
        assert_eq!(keys(&pair.copy), [&b"l"[..], b"ta"]);
    }
}

#[test]
fn a_feed_that_outgrows_its_bound_becomes_a_snapshot() {
    let mut pair = Pair::new(options());
    pair.sync();
    (0..10).for_each(|number| pair.write(put("t", &number.to_string().repeat(500_000))));
    let update = pair.source.log.take_progress(STANDBY, Position::EARLIEST).unwrap();
    assert!(update.len() < 600_000, "{}", update.len());
}

#[test]
fn a_damaged_update_changes_nothing() {
    let mut pair = Pair::new(options());
    pair.source.cursor("a", Position::EARLIEST);
    let update = pair.source.log.take_progress(STANDBY, Position::EARLIEST).unwrap();
    let copy = &mut pair.copy;
    let result = copy.log.import_progress(copy.now, plain(Some(&update[..update.len() - 1])), 1, &mut copy.fx);
    assert!(matches!(result, Err(CursorError::UnreadableUpdate { .. })), "{result:?}");
    assert_eq!(copy.log.cursors().iter().count(), 0);
}
