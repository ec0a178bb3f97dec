//! A topic's `internal-info`: its entries, transactions and acknowledgements at one instant.

use crate::apps::connection::Failure;
use crate::apps::rest::{Admin, topic_path};
use admin::Method;
use base::{LedgerId, Position};
use serde_json::Value;

pub(super) struct Snapshot(Value);

impl Snapshot {
    pub(super) async fn take(admin: &Admin, topic: &str) -> Result<Self, Failure> {
        let target = format!("{}/internal-info?whole=true&page=0:0", topic_path(topic));
        let info = admin.attempt(Method::Get, &target, "").await?;
        assert!(info["nextPage"].is_null(), "sim: a simulated topic fits one page");
        Ok(Self(info))
    }

    /// The position of every entry, in order.
    pub(super) fn positions(&self) -> Vec<Position> {
        let ledgers = self.0["ledgers"].as_array().into_iter().flatten();
        let sizes =
            ledgers.filter_map(|ledger| Some((LedgerId(ledger["ledgerId"].as_u64()?), ledger["entries"].as_i64()?)));
        sizes.flat_map(|(ledger, entries)| (0..entries).map(move |entry| Position::new(ledger, entry))).collect()
    }

    /// Whether no open transaction holds this entry back.
    pub(super) fn is_stable(&self, entry: Position) -> bool {
        let stable = &self.0["stablePosition"];
        stable.is_null() || Some(entry) <= position_of(stable)
    }

    pub(super) fn is_aborted(&self, entry: Position) -> bool {
        contains(&self.0["abortedRanges"], entry)
    }

    pub(super) fn is_acknowledged(&self, subscription: &str, entry: Position) -> bool {
        let cursor = &self.0["cursors"][subscription];
        Some(entry) <= position_of(&cursor["markDelete"]) || contains(&cursor["acknowledgedRanges"], entry)
    }
}

/// `None` for the ledger −1, which is before all entries.
fn position_of(id: &Value) -> Option<Position> {
    Some(Position::new(LedgerId(id["ledgerId"].as_u64()?), id["entryId"].as_i64()?))
}

/// Each range is `[ledger, first entry, last entry]`.
fn contains(ranges: &Value, at: Position) -> bool {
    let mut ranges = ranges.as_array().into_iter().flatten();
    ranges.any(|range| range[0] == at.ledger.0 && (range[1].as_i64()..=range[2].as_i64()).contains(&Some(at.entry.0)))
}
