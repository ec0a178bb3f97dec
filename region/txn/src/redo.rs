//! The redo records in a transaction log (ADR 0065).
//!
//! A record is a series of writes to the coordinator's table: one for each topic, and then a marker. Each puts the row `r` and removes
//! it again, so records take no memory and are in no snapshot.
//!
//! **Invariants**
//! - I1  the marker is in the same entry as the decision, so a log has both or neither.

use api::txn_log::{Committed, Part};
use base::{TopicName, TxnId};
use serde::{Deserialize, Serialize};
use table::{Change, CorruptEntry, Table};
use tenancy::FunctionTopic;

const KEY: &[u8] = b"r";

#[derive(Serialize, Deserialize)]
enum Row {
    Part(TxnId, TopicName, Part),
    Marker(TxnId),
}

/// The caller's next write must store the decision (I1).
pub(crate) fn write(table: &mut Table, txn: TxnId, parts: impl Iterator<Item = (TopicName, Part)>) {
    let rows = parts.map(|(topic, part)| Row::Part(txn, topic, part));
    for row in rows.chain([Row::Marker(txn)]) {
        // Names and numbers always serialise.
        let value = serde_json::to_vec(&row).unwrap_or_default();
        table.write(&[Change::Put(KEY, &value), Change::Remove(KEY)]);
    }
    table.join_next_write();
}

/// A source stores its position in the state of its function, and reads its input again from there.
fn has_positions(topic: &TopicName) -> bool {
    matches!(FunctionTopic::of(topic), Some(FunctionTopic::State(_)))
}

/// Finds the records in consecutive entries of the table.
#[derive(Debug, Default)]
pub struct RedoReader {
    /// The parts since the last marker. A crash may have left some of another transaction.
    parts: Vec<(TxnId, TopicName, Part)>,
}

impl RedoReader {
    /// Returns the parts of the records that end in this entry.
    ///
    /// # Errors
    /// The entry is not one that a transaction log of this version wrote.
    pub fn read(&mut self, entry: &[u8]) -> Result<Vec<(TopicName, Committed)>, CorruptEntry> {
        let mut found = Vec::new();
        for change in Change::all_of(entry) {
            let Change::Put(KEY, value) = change? else { continue };
            match serde_json::from_slice(value).map_err(|_| CorruptEntry)? {
                Row::Part(txn, topic, part) => self.parts.push((txn, topic, part)),
                Row::Marker(txn) => {
                    self.parts.retain(|(own, ..)| *own == txn);
                    let has_input = self.parts.iter().any(|(_, topic, part)| part.has_input() || has_positions(topic));
                    let parts = self.parts.drain(..);
                    found.extend(parts.map(|(_, topic, part)| (topic, Committed { txn, has_input, part })));
                }
            }
        }
        Ok(found)
    }
}
