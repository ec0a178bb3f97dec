//! A paged table with a random budget, slow reads and crashes, against a plain map.

use super::{Rows, rows};
use crate::{Change, LogEntry, MemoryLog, Table};
use base::Rng;
use std::collections::VecDeque;

const KIND: u8 = b'p';
const SNAPSHOT_BYTES: u64 = 400;

struct World {
    rng: Rng,
    table: Table,
    model: Rows,
    log: MemoryLog,
    /// The entries on their way to the log, each with the rows after it.
    in_flight: VecDeque<(LogEntry, Rows)>,
    durable: Rows,
}

impl World {
    fn new(seed: u64) -> Self {
        let (model, log, in_flight, durable) = Default::default();
        Self { rng: Rng::new(seed), table: Table::paged(SNAPSHOT_BYTES, KIND), model, log, in_flight, durable }
    }

    /// Mostly a paged key, and sometimes one before or after those.
    fn key(&mut self) -> Vec<u8> {
        let kind = *self.rng.pick(&[b'a', KIND, KIND, KIND, KIND, KIND, KIND, b'q']).unwrap();
        let length = self.rng.range(1, 4);
        std::iter::once(kind).chain((0..length).map(|_| u8::try_from(self.rng.below(6)).unwrap())).collect()
    }

    fn write(&mut self) {
        let key = self.key();
        match self.rng.below(40) {
            0 => {
                self.table.write(&[Change::RemovePrefix(&key)]);
                self.model.retain(|own, _| !own.starts_with(&key));
            }
            1..10 => {
                self.table.write(&[Change::Remove(&key)]);
                self.model.remove(&key);
            }
            _ => {
                let value =
                    vec![u8::try_from(self.rng.below(256)).unwrap(); usize::try_from(self.rng.below(20)).unwrap()];
                self.table.write(&[Change::Put(&key, &value)]);
                self.model.insert(key, value);
            }
        }
    }

    /// What the owner does after each input. The log is slow, so it completes only some requests.
    fn settle(&mut self) {
        self.table.set_budget(usize::try_from(self.rng.below(3_000)).unwrap());
        while let Some(entry) = self.table.take_entry() {
            self.in_flight.push_back((entry, self.model.clone()));
        }
        self.table.evict();
        for _ in 0..self.rng.below(8) {
            if let Some((entry, rows)) = self.in_flight.pop_front() {
                self.log.append(entry, &mut self.table);
                self.durable = rows;
            }
        }
        for _ in 0..self.rng.below(4) {
            self.log.read(&mut self.table);
        }
        self.table.begin_round();
    }

    /// Asks in every round until the answer is there, while other rows change.
    fn wait_for<T>(&mut self, mut ask: impl FnMut(&mut Table) -> Option<T>) -> T {
        for _ in 0..1_000 {
            if let Some(answer) = ask(&mut self.table) {
                return answer;
            }
            if self.rng.one_in(4) {
                self.write();
            }
            self.settle();
        }
        panic!("a caller waits for ever");
    }

    fn expected(&self, prefix: &[u8], from: &[u8]) -> Vec<(Vec<u8>, Vec<u8>)> {
        let rows = self.model.iter().filter(|(key, _)| key.starts_with(prefix) && &key[..] >= from);
        rows.map(|(key, value)| (key.clone(), value.clone())).collect()
    }

    fn check_reads(&mut self) {
        let key = self.key();
        self.wait_for(|table| table.fetch_key(&key).then_some(()));
        assert_eq!(self.table.get(&key), self.model.get(&key).map(Vec::as_slice));

        let prefix = &key[..2];
        self.wait_for(|table| table.fetch_prefix(prefix).then_some(()));
        let found = self.table.rows_from(prefix, &key).map(|(key, value)| (key.to_vec(), value.to_vec()));
        assert_eq!(found.collect::<Vec<_>>(), self.expected(prefix, &key));

        let prefix = &key[..usize::try_from(self.rng.range(1, 2)).unwrap()];
        let scanned = self.wait_for(|table| table.scan(prefix, &key, 3));
        let mut expected = self.expected(prefix, &key);
        expected.retain(|(own, _)| scanned.next.as_ref().is_none_or(|next| own < next));
        assert_eq!(scanned.rows, expected);
        assert!(scanned.next.is_none_or(|next| next > key));
    }

    fn crash(&mut self) {
        self.in_flight.clear();
        self.model = self.durable.clone();
        assert_eq!(rows(&self.log.replay(Table::new(SNAPSHOT_BYTES))), self.model, "a version without pages");
        self.table = self.log.replay(Table::paged(SNAPSHOT_BYTES, KIND));
    }

    fn check_all(&mut self) {
        self.wait_for(|table| table.fetch_prefix(b"").then_some(()));
        assert_eq!(rows(&self.table), self.model);
        let bytes: usize = self.model.iter().map(|(key, value)| key.len() + value.len()).sum();
        assert_eq!(self.table.row_bytes(), bytes as u64);
    }
}

#[test]
fn i2_i4_i5_reads_and_replays_find_the_rows_of_a_plain_map() {
    for seed in 0..30 {
        let mut world = World::new(seed);
        for _ in 0..800 {
            match world.rng.below(100) {
                0 => world.crash(),
                1 => world.check_all(),
                2..20 => world.check_reads(),
                _ => world.write(),
            }
            world.settle();
        }
        world.check_all();
        assert!(world.table.has_pages(), "seed {seed}");
    }
}

/// Completes all entries and reads.
fn drain(table: &mut Table, log: &mut MemoryLog) {
    loop {
        table.begin_round();
        let mut is_busy = false;
        while let Some(entry) = table.take_entry() {
            log.append(entry, table);
            is_busy = true;
        }
        table.evict();
        while log.read(table) {
            is_busy = true;
        }
        if !is_busy {
            return;
        }
    }
}

#[test]
fn memory_and_log_stay_bounded_and_shrink_after_removals() {
    const BUDGET_BYTES: usize = 256 << 10;
    let new = || Table::paged(256 << 10, KIND);
    let mut rng = Rng::new(1);
    let mut log = MemoryLog::default();
    let mut table = new();
    table.set_budget(BUDGET_BYTES);
    let keys: Vec<Vec<u8>> = (0..10_000).map(|_| [&[KIND][..], &rng.below(u64::MAX).to_be_bytes()].concat()).collect();
    for key in &keys {
        table.write(&[Change::Put(key, &[0; 391])]);
        drain(&mut table, &mut log);
        assert!(table.memory_bytes() < 3 * BUDGET_BYTES);
    }
    assert_eq!(table.row_bytes(), 4_000_000);
    assert!(log.bytes() < 3 * 4_000_000);
    assert!(log.replay(new()).memory_bytes() < 2 * BUDGET_BYTES);

    for key in &keys {
        table.write(&[Change::Remove(key)]);
        drain(&mut table, &mut log);
    }
    table.restart_snapshot();
    drain(&mut table, &mut log);
    assert_eq!(table.row_bytes(), 0);
    assert!(log.bytes() < 4_000);
}

#[test]
#[should_panic(expected = "Table I4")]
fn i4_a_row_that_is_not_in_memory_is_never_reported_as_absent() {
    let mut table = Table::paged(SNAPSHOT_BYTES, KIND);
    table.set_budget(0);
    table.write(&[Change::Put(b"p1", b"value")]);
    drain(&mut table, &mut MemoryLog::default());
    table.get(b"p1");
}
