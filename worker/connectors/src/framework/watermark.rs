//! The position that a sink stores with its data, to recognize redelivered messages.

use functions::message::Message;
use serde::{Deserialize, Serialize};

/// Of one partition in one region.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watermark {
    /// The ledger, entry and batch index of the last written message.
    id: Option<(u64, u64, i32)>,
    /// The greatest so far. IDs can start again in a restored region, and its new messages must not be skipped.
    publish_time_ms: u64,
}

impl Watermark {
    pub fn covers(&self, message: &Message) -> bool {
        id_of(message) <= self.id && message.publish_time_ms <= self.publish_time_ms
    }

    /// Moves to a message, unless it is covered. Returns whether it moved.
    pub fn advance(&mut self, message: &Message) -> bool {
        let is_new = !self.covers(message);
        if is_new {
            *self = Self { id: id_of(message), publish_time_ms: self.publish_time_ms.max(message.publish_time_ms) };
        }
        is_new
    }
}

fn id_of(message: &Message) -> Option<(u64, u64, i32)> {
    Some((message.id.ledger, message.id.entry, message.id.batch_index))
}

#[cfg(test)]
mod tests {
    use super::*;
    use functions::message::MessageId;

    #[test]
    fn redelivered_messages_are_covered_but_later_ones_with_reused_ids_are_not() {
        let mut watermark = Watermark::default();
        let moves = [(0, 20), (5, 10), (0, 20), (5, 10), (1, 30), (2, 30)].map(|(ledger, publish_time_ms)| {
            watermark.advance(&Message {
                id: MessageId { ledger, ..MessageId::default() },
                publish_time_ms,
                ..Message::default()
            })
        });
        assert_eq!(moves, [true, true, false, false, true, true]);
    }
}
