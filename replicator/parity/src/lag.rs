//! Replication lag, and rankings by lag.

use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The size and age of a replication backlog.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Lag {
    pub messages: u64,
    pub bytes: u64,
    /// Age of the oldest message, milliseconds.
    pub age_ms: u64,
}

impl Lag {
    pub fn is_zero(&self) -> bool {
        self.messages == 0 && self.bytes == 0 && self.age_ms == 0
    }

    /// Adds another one: counts are added, the older age stays.
    pub fn add(&mut self, other: Self) {
        self.messages += other.messages;
        self.bytes += other.bytes;
        self.age_ms = self.age_ms.max(other.age_ms);
    }

    /// A larger key means more lag.
    pub(crate) fn sort_key(&self) -> (u64, u64, u64) {
        (self.messages, self.age_ms, self.bytes)
    }
}

/// The lag of one tenant, namespace or topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LagRow {
    pub name: String,
    #[serde(flatten)]
    pub lag: Lag,
}

/// Rows sorted by lag, the largest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LagRanking {
    /// The total number of rows; `rows` may be truncated.
    pub count: u64,
    pub rows: Vec<LagRow>,
}

impl LagRanking {
    /// The first `rows_max` of these.
    pub(crate) fn of(lags: BTreeMap<String, Lag>, rows_max: usize) -> Self {
        let count = lags.len() as u64;
        let mut rows: Vec<LagRow> = lags.into_iter().map(|(name, lag)| LagRow { name, lag }).collect();
        rows.sort_by_key(|row| Reverse(row.lag.sort_key())); // Stable sort: ties stay in name order.
        rows.truncate(rows_max);
        Self { count, rows }
    }

    /// Merges another node's ranking. Exact as long as neither was truncated.
    pub(crate) fn add(&mut self, other: Self, rows_max: usize) {
        let unlisted = |ranking: &Self| ranking.count.saturating_sub(ranking.rows.len() as u64);
        let more = unlisted(self) + unlisted(&other);
        let mut lags: BTreeMap<String, Lag> = BTreeMap::new();
        for row in std::mem::take(&mut self.rows).into_iter().chain(other.rows) {
            lags.entry(row.name).or_default().add(row.lag);
        }
        *self = Self::of(lags, rows_max);
        self.count += more;
    }
}
