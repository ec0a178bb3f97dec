//! What a consumer with `read_compacted` gets.

use crate::deliver::Unacked;
use crate::env::{Env, cursor};
use base::Position;
use managed::AckSet;

impl Unacked {
    /// The part that compaction has left; `None` if it hides the whole entry.
    pub(super) fn compacted(self, position: Position, env: &Env<'_>) -> Option<Self> {
        let Some(hidden) = env.compaction_cursor.and_then(|id| cursor(env, id)) else { return Some(self) };
        if hidden.is_acked(position) {
            return None;
        }
        let Some(shown) = hidden.batch_ack(position) else { return Some(self) };
        let both = if self.left.is_empty() { shown.clone() } else { shown.intersect(&AckSet::from_wire(&self.left)) };
        (!both.is_empty()).then(|| Self { messages: both.unacked(), left: both.to_wire() })
    }
}
