//! Positions in a topic, as clients and operators name them.

use base::Position;
use serde::{Deserialize, Serialize};

/// Where a subscription starts or is moved to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum StartAt {
    Earliest,
    #[default]
    Latest,
    /// This entry is the next one read.
    Position(Position),
    /// The entry after this one is the next one read.
    After(Position),
    /// The first entry published at or after this time, Unix milliseconds.
    Time(u64),
}

/// A message id; `batch_index` −1 when the entry is no batch, `partition` −1 when the topic is no partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageIdView {
    pub position: Position,
    pub partition: i32,
    pub batch_index: i32,
}
