//! Messages that tests of subscriptions put into the log.

use base::Now;
use bytes::Bytes;
use wire::payload::build_body;
use wire::pulsar::{KeyValue, MessageMetadata};

/// The specification of a test message.
#[derive(Clone, Debug, Default)]
pub(super) struct Draft {
    pub key: Option<String>,
    /// Messages of a batch; 0 for no batch.
    pub batch: u32,
    pub deliver_at_ms: Option<i64>,
    pub bytes: usize,
    /// Message UUID, chunk id and chunk count.
    pub chunk: Option<(&'static str, i32, i32)>,
    pub properties: Vec<(&'static str, &'static str)>,
}

impl Draft {
    /// The encoded body, as a producer sends it.
    pub(super) fn body(&self, sequence_id: u64, now: Now) -> Bytes {
        let metadata = MessageMetadata {
            producer_name: "p".into(),
            sequence_id,
            publish_time: now.wall_ms,
            partition_key: self.key.clone(),
            num_messages_in_batch: (self.batch > 0).then(|| i32::try_from(self.batch).unwrap()),
            deliver_at_time: self.deliver_at_ms,
            uuid: self.chunk.map(|(uuid, _, _)| uuid.to_owned()),
            chunk_id: self.chunk.map(|(_, id, _)| id),
            num_chunks_from_msg: self.chunk.map(|(_, _, count)| count),
            properties: self.properties.iter().map(pair).collect(),
            ..MessageMetadata::default()
        };
        build_body(&metadata, &vec![b'x'; self.bytes])
    }
}

pub(super) fn pair((key, value): &(&str, &str)) -> KeyValue {
    KeyValue { key: (*key).into(), value: (*value).into() }
}
