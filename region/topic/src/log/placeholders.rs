//! The log's newest placeholders. The last message ID must not name one, or a reader would wait for it for ever.

use base::Position;
use serde::{Deserialize, Serialize};

/// Consecutive entries that are placeholders.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Placeholders {
    /// The entry before the first one.
    pub(super) after: Position,
    /// The batch index of its last message, if that is known.
    pub(super) batch_index: Option<i32>,
    pub(super) last: Position,
}

impl Placeholders {
    pub(super) fn contains(&self, position: Position) -> bool {
        self.after < position && position <= self.last
    }
}
