//! Reassembly of chunked messages, with bounded memory.

use super::MessageId;
use crate::error::ClientError;
use crate::notice::Notice;
use base::TopicName;
use std::collections::VecDeque;
use wire::payload::PayloadView;

/// Limit on one chunked message, and on all incomplete ones together.
pub(super) const BYTES_MAX: usize = 256 << 20;
const INCOMPLETE_MAX: usize = 1000;

#[derive(Debug)]
struct Incomplete {
    topic: TopicName,
    uuid: String,
    next_chunk: i32,
    payload: Vec<u8>,
    /// The entries so far, including duplicates.
    ids: Vec<MessageId>,
}

impl Incomplete {
    fn bytes(&self) -> usize {
        self.payload.len() + self.uuid.len() + size_of_val(self.ids.as_slice())
    }
}

/// The incomplete messages of all partitions, least recently extended first.
#[derive(Debug, Default)]
pub(super) struct Reassembler(VecDeque<Incomplete>);

impl Reassembler {
    /// Adds a chunk. The last one yields the whole message, still compressed, and the ids of its earlier entries.
    pub(super) fn push(
        &mut self,
        topic: &TopicName,
        id: MessageId,
        chunk: PayloadView,
    ) -> Result<Option<(PayloadView, Vec<MessageId>)>, ClientError> {
        let (uuid, index) = (chunk.metadata.uuid(), chunk.metadata.chunk_id());
        let found = self.0.iter().position(|message| message.uuid == uuid && message.topic == *topic);
        let mut message = found.and_then(|at| self.0.remove(at)).unwrap_or_else(|| Incomplete {
            topic: topic.clone(),
            uuid: uuid.to_owned(),
            next_chunk: 0,
            payload: Vec::new(),
            ids: Vec::new(),
        });
        if index == 0 {
            // The message may be redelivered or resent from its start.
            (message.next_chunk, message.payload) = (0, Vec::new());
        }
        if index == message.next_chunk {
            message.payload.extend_from_slice(&chunk.payload);
            message.next_chunk += 1;
        } else if message.ids.is_empty() {
            note_skipped(topic, id, "its first chunk was not delivered");
        }
        if message.payload.len().max(usize::try_from(chunk.metadata.total_chunk_msg_size()).unwrap_or(0)) > BYTES_MAX {
            let limit = BYTES_MAX >> 20;
            return Err(ClientError::Unsupported(format!(
                "reading a chunked message of over {limit} MiB ({id} of {topic})"
            )));
        }
        if message.next_chunk == chunk.metadata.num_chunks_from_msg() {
            return Ok(Some((PayloadView { payload: message.payload.into(), ..chunk }, message.ids)));
        }
        message.ids.push(id);
        self.0.push_back(message);
        while (self.0.len() > INCOMPLETE_MAX || self.0.iter().map(Incomplete::bytes).sum::<usize>() > BYTES_MAX)
            && let Some(oldest) = self.0.pop_front()
        {
            note_skipped(&oldest.topic, oldest.ids[0], "too many chunked messages are incomplete");
        }
        Ok(None)
    }
}

fn note_skipped(topic: &TopicName, id: MessageId, reason: &str) {
    Notice::Note(&format!("chunked message {id} of {topic} is skipped and not acknowledged: {reason}")).emit();
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::pulsar::MessageMetadata;

    fn chunk(uuid: &str, index: i32) -> PayloadView {
        let (payload, uuid) = (format!("{uuid}{index}").into(), Some(uuid.to_owned()));
        let metadata =
            MessageMetadata { uuid, chunk_id: Some(index), num_chunks_from_msg: Some(3), ..MessageMetadata::default() };
        PayloadView { metadata, payload, had_checksum: false }
    }

    /// The payload and the earlier entries of each completed message.
    fn complete(chunks: impl IntoIterator<Item = PayloadView>) -> Result<Vec<String>, ClientError> {
        let (mut reassembler, topic, mut whole) = (Reassembler::default(), TopicName::parse("t").unwrap(), Vec::new());
        for (entry, chunk) in (0..).zip(chunks) {
            let id = MessageId { ledger: 1, entry, partition: None, batch_index: None };
            if let Some((view, ids)) = reassembler.push(&topic, id, chunk)? {
                let entries: Vec<_> = ids.iter().map(|id| id.entry).collect();
                whole.push(format!("{} {entries:?}", String::from_utf8_lossy(&view.payload)));
            }
        }
        Ok(whole)
    }

    #[test]
    fn interleaved_repeated_and_headless_chunks() {
        let chunks = "x1 a0 b0 a1 x2 b1 a1 b0 a2 b1 b2 y0 y2".split(' ');
        let whole = complete(chunks.map(|name| chunk(&name[..1], name[1..].parse().unwrap()))).unwrap();
        assert_eq!(whole, ["a0a1a2 [1, 3, 6]", "b0b1b2 [2, 5, 7, 9]"]);
    }

    #[test]
    fn memory_is_bounded() {
        let starts = (0..=INCOMPLETE_MAX).map(|number| chunk(&number.to_string(), 0));
        let rest = [chunk("1", 1), chunk("1", 2), chunk("0", 1), chunk("0", 2)];
        assert_eq!(complete(starts.chain(rest)).unwrap(), ["101112 [1, 1001]"]);
        let mut huge = chunk("a", 0);
        huge.metadata.total_chunk_msg_size = Some(i32::MAX);
        assert!(complete([huge]).unwrap_err().to_string().contains("chunked message"));
    }
}
