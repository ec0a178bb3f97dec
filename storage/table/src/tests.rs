//! Random writes, snapshots and crashes against a plain map.

mod paging;

use crate::{Change, CorruptEntry, LogEntry, Table};
use base::Rng;
use std::collections::BTreeMap;

type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

fn rows(table: &Table) -> Rows {
    table.rows(b"").map(|(key, value)| (key.to_vec(), value.to_vec())).collect()
}

fn replayed(entries: &[(LogEntry, Rows)]) -> Table {
    let mut table = Table::new(40);
    entries.iter().for_each(|(entry, _)| table.replay(&entry.bytes).unwrap());
    table
}

fn write_randomly(table: &mut Table, model: &mut Rows, rng: &mut Rng) {
    let [group, member, other, value] = [0; 4].map(|_| u8::try_from(rng.range(0, 7)).unwrap());
    let key = [group, member];
    let second = [other, member];
    let value = [value; 5];
    match rng.range(0, 10) {
        0 => {
            table.write(&[Change::RemovePrefix(&[group])]);
            model.retain(|key, _| key[0] != group);
        }
        1..4 => {
            table.write(&[Change::Remove(&key), Change::Put(&second, &value)]);
            model.remove(&key[..]);
            model.insert(second.to_vec(), value.to_vec());
        }
        _ => {
            table.write(&[Change::Put(&key, &value)]);
            model.insert(key.to_vec(), value.to_vec());
        }
    }
}

#[test]
fn i1_i2_a_replay_finds_the_rows_as_of_the_last_stored_entry() {
    for seed in 0..20 {
        let mut rng = Rng::new(seed);
        let mut table = Table::new(40);
        let mut model = Rows::new();
        // The log with the expected rows after each entry, its durable length, and where a replay must start.
        let mut log = Vec::<(LogEntry, Rows)>::new();
        let mut durable = 0;
        let mut needed = 0;
        for _ in 0..400 {
            (0..rng.range(0, 3)).for_each(|_| write_randomly(&mut table, &mut model, &mut rng));
            log.extend(std::iter::from_fn(|| table.take_entry()).map(|entry| (entry, model.clone())));
            let stored = usize::try_from(rng.range(durable as u64, log.len() as u64 + 1)).unwrap().min(log.len());
            for index in durable..stored {
                table.confirm(log[index].0.version);
                if log[index].0.ends_snapshot {
                    needed = log[..=index].iter().rposition(|(entry, _)| entry.starts_snapshot).unwrap();
                }
            }
            durable = stored;
            if rng.range(0, 30) == 0 {
                log.truncate(durable);
                let start = needed.saturating_sub(usize::try_from(rng.range(0, 5)).unwrap());
                table = replayed(&log[start..]);
                model = log.last().map(|(_, rows)| rows.clone()).unwrap_or_default();
            }
            assert_eq!(rows(&table), model, "seed {seed}");
        }
        assert!(log.len() - needed < log.len() / 2, "seed {seed}: snapshots free the log");
    }
}

#[test]
fn i3_a_snapshot_has_one_entry_in_flight() {
    let mut table = Table::new(40);
    for key in 0..20 {
        table.write(&[Change::Put(&[key], &[0; 20])]);
    }
    let writes = table.take_entry().unwrap();
    let first = table.take_entry().unwrap();
    assert!(!writes.starts_snapshot && first.starts_snapshot && !first.ends_snapshot);
    assert!(table.take_entry().is_none());
    table.confirm(first.version);
    assert!(table.is_durable(writes.version) && table.take_entry().is_some());
}

#[test]
fn a_damaged_entry_is_refused() {
    for entry in [&[9][..], &[1, 0, 0, 0, 5, 1], &[2, 0]] {
        assert_eq!(Table::new(40).replay(entry), Err(CorruptEntry));
    }
}

#[test]
fn removing_most_rows_starts_a_snapshot() {
    let mut table = Table::new(1000);
    let mut snapshots_after = |change: Change<'_>| {
        table.write(&[change]);
        let mut snapshots = 0;
        while let Some(entry) = table.take_entry() {
            table.confirm(entry.version);
            snapshots += usize::from(entry.ends_snapshot);
        }
        snapshots
    };
    let changes = [Change::Put(b"large", &[0; 10_000]), Change::Put(b"small", &[0; 10]), Change::Remove(b"large")];
    assert_eq!(changes.map(&mut snapshots_after), [1, 0, 1]);
    assert_eq!(snapshots_after(Change::Remove(b"small")), 0);
}
