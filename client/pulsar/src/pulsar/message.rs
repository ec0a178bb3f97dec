//! Received messages and message ids.

use super::chunks;
use crate::error::ClientError;
use base::TopicName;
use bytes::Bytes;
use entry::compression::{DECOMPRESSED_BYTES_MAX, decompress_within};
use std::fmt;
use wire::payload::{BatchView, PayloadView};
use wire::pulsar::{KeyValue, MessageIdData};

/// Displayed as `LEDGER:ENTRY:PARTITION[:INDEX]`, the form that `meridian trace` takes; the partition is -1 if there is none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageId {
    pub ledger: u64,
    pub entry: u64,
    pub partition: Option<u32>,
    pub batch_index: Option<u32>,
}

impl MessageId {
    pub(super) fn of_entry(id: &MessageIdData, topic: &TopicName) -> Self {
        Self { ledger: id.ledger_id, entry: id.entry_id, partition: topic.partition(), batch_index: None }
    }

    /// Whether this is the id in the receipt of a message that deduplication dropped.
    pub fn is_duplicate(&self) -> bool {
        (self.ledger, self.entry) == (u64::MAX, u64::MAX)
    }
}

impl fmt::Display for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let partition = self.partition.map_or(-1, i64::from);
        write!(f, "{}:{}:{partition}", self.ledger.cast_signed(), self.entry.cast_signed())?;
        self.batch_index.map_or(Ok(()), |index| write!(f, ":{index}"))
    }
}

/// One message.
#[derive(Clone, Debug)]
pub struct Received {
    /// The partition's name, if the topic is partitioned.
    pub topic: TopicName,
    pub id: MessageId,
    pub redeliveries: u32,
    pub key: Option<String>,
    pub properties: Vec<KeyValue>,
    pub producer: String,
    pub publish_time_ms: u64,
    pub event_time_ms: Option<u64>,
    pub replicated_from: Option<String>,
    pub payload: Bytes,
    /// The number of later messages in its batch; 0 if all of them are acknowledged already.
    pub(super) following: u32,
    /// The other entries of a chunked message; `id` is that of its last chunk.
    pub(super) earlier_chunks: Vec<MessageId>,
}

/// The messages of an entry that are not acknowledged yet.
pub(super) fn unpack_entry(
    topic: &TopicName,
    id: MessageId,
    redeliveries: u32,
    ack_set: &[i64],
    view: PayloadView,
    earlier_chunks: Vec<MessageId>,
) -> Result<Vec<Received>, ClientError> {
    let PayloadView { metadata, payload, .. } = view;
    if !metadata.encryption_keys.is_empty() {
        return Err(ClientError::Unsupported("reading encrypted messages".to_owned()));
    }
    let limit = if earlier_chunks.is_empty() { DECOMPRESSED_BYTES_MAX } else { chunks::BYTES_MAX };
    let payload = decompress_within(metadata.compression(), &payload, metadata.uncompressed_size(), limit)
        .map_err(|reason| ClientError::Misbehaved(format!("message {id} of {topic} cannot be read: {reason}")))?;
    let whole = Received {
        topic: topic.clone(),
        id,
        redeliveries,
        key: metadata.partition_key,
        properties: metadata.properties,
        producer: metadata.producer_name,
        publish_time_ms: metadata.publish_time,
        event_time_ms: metadata.event_time.filter(|time| *time > 0),
        replicated_from: metadata.replicated_from,
        payload,
        following: 0,
        earlier_chunks,
    };
    let Some(count) = metadata.num_messages_in_batch else { return Ok(vec![whole]) };
    let count = u32::try_from(count).unwrap_or(0);
    let mut messages = Vec::new();
    for (index, message) in (0..count).zip(BatchView::new(whole.payload.clone(), count)) {
        let message = message?;
        if is_unacked(index, ack_set) {
            messages.push(Received {
                id: MessageId { batch_index: Some(index), ..id },
                key: message.metadata.partition_key,
                properties: message.metadata.properties,
                event_time_ms: message.metadata.event_time.filter(|time| *time > 0),
                payload: message.payload,
                following: count - 1 - index,
                ..whole.clone()
            });
        }
    }
    if let Some(last) = messages.last_mut() {
        last.following = 0;
    }
    Ok(messages)
}

/// Whether a message of a batch is still to be delivered: its bit is set, or there are no bits.
fn is_unacked(index: u32, ack_set: &[i64]) -> bool {
    ack_set.get(index as usize / 64).map_or(ack_set.is_empty(), |word| word >> (index % 64) & 1 == 1)
}

/// The id that acknowledges an entry up to the message `id`, and leaves the `following` messages of its batch unacknowledged.
pub(super) fn ack_id(id: MessageId, following: u32) -> MessageIdData {
    let first = id.batch_index.map_or(0, |index| index + 1);
    let mut ack_set = Vec::new();
    for index in first..first + following {
        ack_set.resize(index as usize / 64 + 1, 0);
        ack_set[index as usize / 64] |= 1 << (index % 64);
    }
    let partition = id.partition.map(u32::cast_signed);
    MessageIdData { ledger_id: id.ledger, entry_id: id.entry, partition, ack_set, ..MessageIdData::default() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pulsar::Batch;

    fn unpack(ack_set: &[i64]) -> Vec<Received> {
        let mut batch = Batch::default();
        (0..70).for_each(|_| batch.push(None, Vec::new(), Bytes::new()));
        let id = MessageIdData { ledger_id: 7, entry_id: 41, ..MessageIdData::default() };
        let (topic, view) =
            (TopicName::parse("t-partition-2").unwrap(), PayloadView::parse(&batch.body("p", 0)).unwrap());
        unpack_entry(&topic, MessageId::of_entry(&id, &topic), 0, ack_set, view, Vec::new()).unwrap()
    }

    #[test]
    fn a_partly_acknowledged_batch_continues_with_the_next_message() {
        let all = unpack(&[]);
        assert_eq!((all.len(), all[62].id.to_string().as_str()), (70, "7:41:2:62"));
        let rest = unpack(&ack_id(all[62].id, all[62].following).ack_set);
        assert!(rest.iter().map(|message| message.id).eq(all[63..].iter().map(|message| message.id)));
        assert!(ack_id(all[69].id, all[69].following).ack_set.is_empty());
    }

    #[test]
    fn the_last_unacknowledged_message_completes_its_entry() {
        let found: Vec<_> = unpack(&[1, 2]).iter().map(|message| (message.id.batch_index, message.following)).collect();
        assert_eq!(found, [(Some(0), 69), (Some(65), 0)]);
    }
}
