//! The positions of a source, as rows of its state topic.
//!
//! Topics are replicated independently, so another region may have a position without its messages. Each position therefore has
//! a second row, which is written once the messages are replicated. A source returns to those rows after a failover.

use crate::state::{Change, KEY_BYTES_MAX, Rows, VALUE_BYTES_MAX};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub const COMMITTED: &str = "p/";
pub const REPLICATED: &str = "r/";
/// The partitions to which the source has published.
pub const PARTITIONS: &str = "t/";
/// The last [sequence number](crate::sequence) of each stream. Neither a failover nor a reset changes it.
pub const SEQUENCES: &str = "n/";
const WRITER: &str = "writer";

/// Where a source runs.
#[derive(Serialize, Deserialize)]
pub struct Writer {
    pub region: String,
    /// The regions to which its namespace is replicated.
    pub regions: Vec<String>,
    /// A failover raises it, and a switchover does not.
    pub term: u64,
}

impl Writer {
    pub fn row(&self) -> Change {
        (WRITER.to_owned(), serde_json::to_vec(self).ok().map(Into::into))
    }

    /// The failovers since a source was created in `region` at `term`. The removal of that region counts as one.
    pub fn failovers_since(&self, region: &str, term: u64) -> u64 {
        self.term.saturating_sub(term)
            + u64::from(self.region != region && !self.regions.iter().any(|own| own == region))
    }

    /// The changes with which this writer succeeds the previous one.
    pub fn take_over(&self, rows: &Rows) -> Vec<Change> {
        let previous = rows.get(WRITER).and_then(|row| serde_json::from_slice::<Self>(row).ok());
        let is_lost = previous.is_some_and(|Self { region, regions, term }| {
            regions.len() > 1 && region != self.region && (term != self.term || !self.regions.contains(&region))
        });
        let mut changes = if is_lost { copy(rows, REPLICATED, COMMITTED) } else { Vec::new() };
        changes.push(self.row());
        changes
    }
}

/// The value gets a prefix, because an empty message would be a tombstone.
pub fn row(prefix: &str, key: &str, value: Option<&str>) -> Change {
    (format!("{prefix}{key}"), value.map(|value| format!("={value}").into()))
}

pub fn read(rows: &Rows, prefix: &str) -> BTreeMap<String, String> {
    rows.under(prefix)
        .map(|(key, value)| (key[prefix.len()..].to_owned(), String::from_utf8_lossy(&value[1..]).into_owned()))
        .collect()
}

/// 0 for a stream without events.
pub fn last_number(rows: &Rows, stream: &str) -> u64 {
    let row = rows.get(&format!("{SEQUENCES}{stream}"));
    row.and_then(|row| str::from_utf8(row.get(1..)?).ok()?.parse().ok()).unwrap_or(0)
}

/// The changes that make the rows under `to` equal those under `from`.
pub fn copy(rows: &Rows, from: &str, to: &str) -> Vec<Change> {
    let wanted = read(rows, from);
    let found = read(rows, to);
    let changed = wanted.keys().filter(|key| wanted.get(*key) != found.get(*key));
    let removed = found.keys().filter(|key| !wanted.contains_key(*key));
    changed.chain(removed).map(|key| row(to, key, wanted.get(key).map(String::as_str))).collect()
}

/// # Errors
/// The position is too large.
pub fn check(key: &str, value: Option<&str>) -> Result<(), String> {
    if key.len() > KEY_BYTES_MAX || value.is_some_and(|value| value.len() > VALUE_BYTES_MAX) {
        return Err(format!("position '{key:.80}' is too large: a key has at most 4 KiB, and a value 1 MiB"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn writer(region: &str, regions: &str, term: u64) -> Writer {
        Writer { region: region.into(), regions: regions.split(' ').map(Into::into).collect(), term }
    }

    fn resumed(previous: &Writer, next: &Writer) -> String {
        let apply = |rows: &mut Rows, changes: Vec<Change>| {
            changes.into_iter().for_each(|(key, value)| rows.apply(key, value.as_deref(), "", 0));
        };
        let mut rows = Rows::default();
        apply(
            &mut rows,
            vec![
                previous.row(),
                row(COMMITTED, "a", Some("9")),
                row(COMMITTED, "b", Some("")),
                row(REPLICATED, "a", Some("5")),
            ],
        );
        let changes = next.take_over(&rows);
        apply(&mut rows, changes);
        read(&rows, COMMITTED).into_iter().map(|(key, value)| key + &value).collect()
    }

    #[test]
    fn failovers_count_from_the_creation_of_a_source() {
        assert_eq!(writer("west", "east west", 3).failovers_since("east", 3), 0, "switchover");
        assert_eq!(writer("east", "east west", 5).failovers_since("east", 3), 2);
        assert_eq!(writer("west", "west", 0).failovers_since("east", 0), 1, "removed region");
        assert_eq!(writer("east", "", 0).failovers_since("east", 0), 0, "no replication");
    }

    #[test]
    fn only_the_loss_of_a_region_returns_to_the_replicated_positions() {
        let east = writer("east", "east west", 0);
        assert_eq!(resumed(&east, &writer("west", "east west", 1)), "a5", "failover");
        assert_eq!(resumed(&east, &writer("west", "west", 0)), "a5", "removed region");
        assert_eq!(resumed(&east, &writer("west", "east west", 0)), "a9b", "switchover");
        assert_eq!(resumed(&east, &writer("east", "east west", 1)), "a9b", "restart");
        assert_eq!(resumed(&writer("east", "east", 0), &writer("north", "north", 0)), "a9b", "restore");
    }
}
