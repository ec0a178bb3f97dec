//! Client-facing message ids.
//!
//! Pulsar's form is a Base64-encoded MessageIdData. `ledger:entry` and `ledger:entry:partition`, as in the response to a POST,
//! name a whole entry. Java clients log `ledger:entry:partition:index` for a message in a batch, which works as a start position
//! but cannot be acknowledged.
//!
//! Positions in different topics can be equal, so a client of several topics gets ids that also hold the topic.

use crate::text::decode_base64;
use api::request::AckedId;
use base::{Position, TopicName};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost::Message;
use wire::commands::{message_id_in, position};
use wire::payload::BATCH_MESSAGES_MAX;
use wire::pulsar::MessageIdData;

/// Maximum length of an id.
const TEXT_BYTES_MAX: usize = 2048;

/// Placeholder for a batch size that the id does not include.
const UNKNOWN_SIZE: u32 = u32::MAX;
/// The error for acknowledging such a message.
pub(crate) const UNKNOWN_BATCH_ERROR: &str =
    "is one message of a batch, but lacks the batch size: send the id as it was read";

/// A field appended to a MessageIdData. Other readers of the id skip it.
#[derive(Message)]
struct TopicField {
    #[prost(string, tag = "1000")]
    topic: String,
}

/// The topic in an id that was encoded with one.
pub(crate) fn topic_in(text: &str) -> Option<TopicName> {
    TopicName::parse(&TopicField::decode(decode_base64(text).ok()?.as_slice()).ok()?.topic).ok()
}

/// A message's index in its batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BatchIndex {
    pub index: u32,
    /// Messages of the batch.
    pub size: u32,
}

/// One message of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MessageId {
    pub position: Position,
    /// −1 for a non-partitioned topic.
    pub partition: i32,
    pub batch: Option<BatchIndex>,
}

impl MessageId {
    pub(crate) fn new(position: Position, partition: i32) -> Self {
        Self { position, partition, batch: None }
    }

    /// `None` for an invalid id.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        if text.is_empty() || text.len() > TEXT_BYTES_MAX {
            return None;
        }
        if text.contains(':') {
            return Self::parse_plain(text);
        }
        let id = MessageIdData::decode(decode_base64(text).ok()?.as_slice()).ok()?;
        let at = position(&id);
        let batch = match (id.batch_index, id.batch_size) {
            (Some(index), Some(size)) if index >= 0 && size > 0 => {
                let index = u32::try_from(index).ok()?;
                let size = u32::try_from(size).ok()?;
                if index >= size || size > BATCH_MESSAGES_MAX {
                    return None;
                }
                Some(BatchIndex { index, size })
            }
            _ => None,
        };
        Some(Self { position: at, partition: id.partition(), batch })
    }

    fn parse_plain(text: &str) -> Option<Self> {
        let mut parts = text.split(':');
        let ledger = parts.next()?.parse().ok()?;
        let entry = parts.next()?.parse().ok()?;
        let partition = parts.next().map_or(Some(-1), |part| part.parse().ok())?;
        let index = parts.next().map_or(Some(-1), |part| part.parse::<i32>().ok())?;
        let batch = u32::try_from(index).ok().map(|index| BatchIndex { index, size: UNKNOWN_SIZE });
        let id = MessageIdData { ledger_id: ledger, entry_id: entry, ..MessageIdData::default() };
        parts.next().is_none().then(|| Self { batch, ..Self::new(position(&id), partition) })
    }

    pub(crate) fn has_unknown_batch_size(self) -> bool {
        self.batch.is_some_and(|batch| batch.size == UNKNOWN_SIZE)
    }

    /// The encoding of Pulsar's clients.
    pub(crate) fn encode(self) -> String {
        self.encode_with(None)
    }

    pub(crate) fn encode_with(self, topic: Option<&str>) -> String {
        let mut id = message_id_in(self.position, u32::try_from(self.partition).ok());
        if let Some(batch) = self.batch {
            id.batch_index = i32::try_from(batch.index).ok();
            id.batch_size = i32::try_from(batch.size).ok();
        }
        let topic = TopicField { topic: topic.unwrap_or_default().to_owned() };
        STANDARD.encode([id.encode_to_vec(), topic.encode_to_vec()].concat())
    }

    /// The form that Pulsar's REST producer returns.
    pub(crate) fn plain(self) -> String {
        let id = message_id_in(self.position, None);
        format!("{}:{}:{}", id.ledger_id.cast_signed(), id.entry_id.cast_signed(), self.partition)
    }

    /// The plain form, followed by the index if the batch has several messages.
    pub(crate) fn readable(self) -> String {
        match self.batch.filter(|batch| batch.size > 1) {
            Some(batch) => format!("{}:{}", self.plain(), batch.index),
            None => self.plain(),
        }
    }

    /// This message's acknowledgement, with the batch indexes that remain unacknowledged.
    pub(crate) fn acked(self) -> AckedId {
        AckedId { position: self.position, ack_set: self.batch.map_or_else(Vec::new, remaining_bitset) }
    }
}

/// A bitset of all other messages of the batch.
fn remaining_bitset(batch: BatchIndex) -> Vec<i64> {
    let words = batch.size.div_ceil(64);
    let word = |number: u32| {
        let bits = (batch.size - number * 64).min(64);
        let all = if bits == 64 { u64::MAX } else { (1 << bits) - 1 };
        let own = if batch.index / 64 == number { 1 << (batch.index % 64) } else { 0 };
        (all & !own).cast_signed()
    };
    let left: Vec<i64> = (0..words).map(word).collect();
    // A batch of one message leaves nothing.
    if left.iter().all(|word| *word == 0) { Vec::new() } else { left }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    fn id(partition: i32, batch: Option<(u32, u32)>) -> MessageId {
        let batch = batch.map(|(index, size)| BatchIndex { index, size });
        MessageId { position: Position::new(LedgerId(7), 3), partition, batch }
    }

    #[test]
    fn ids_are_read_as_they_were_written() {
        for id in [id(-1, None), id(4, None), id(-1, Some((0, 1))), id(2, Some((9, 10)))] {
            assert_eq!(MessageId::parse(&id.encode()), Some(id));
        }
        assert_eq!(MessageId::parse(&id(4, None).plain()), Some(id(4, None)));
        let readable = [id(4, None), id(-1, Some((0, 1))), id(2, Some((9, 10)))].map(MessageId::readable);
        assert_eq!(readable, ["7:3:4", "7:3:-1", "7:3:2:9"]);
        assert_eq!(MessageId::parse("7:3"), Some(id(-1, None)));
        assert_eq!(MessageId::parse("7:3:-1:-1"), Some(id(-1, None)));
        assert_eq!(MessageId::parse("7:3:-1:4"), Some(id(-1, Some((4, UNKNOWN_SIZE)))));
        assert_eq!(id(-1, None).encode(), "CAcQAw==", "as Pulsar's clients write ledger 7, entry 3");
    }

    #[test]
    fn invalid_ids_are_rejected() {
        let outside = id(-1, Some((10, 10))).encode();
        for text in ["", "x", "7", "7:", "7:3:1:2:3", "7:3:1:x", "::", "!!!!", "AAAA", &outside, &"A".repeat(3000)] {
            assert_eq!(MessageId::parse(text), None, "{text}");
        }
    }

    #[test]
    fn an_acknowledged_message_leaves_the_others_of_its_batch() {
        let left = |index, size| id(-1, Some((index, size))).acked().ack_set;
        assert_eq!(left(0, 3), [0b110]);
        assert_eq!(left(0, 1), [0_i64; 0], "the whole entry");
        assert_eq!(left(64, 66), [-1, 0b10]);
        assert_eq!(left(63, 64), [i64::MAX]);
        assert_eq!(id(-1, None).acked().ack_set, [0_i64; 0]);
    }
}
