//! Unpacks a delivered Pulsar batch into the messages that its consumer has yet to get.
//!
//! An *ack set* has a bit for each message of a batch that is not acknowledged. An empty set stands for the whole entry.

use bytes::Bytes;
use wire::payload::{BATCH_MESSAGES_MAX, BatchMessage, BatchView};

const METADATA_BYTES_MAX: usize = 1 << 20;
const PROPERTIES_MAX: usize = 1_000_000;

/// Yields each message with its index, except those that are acknowledged or removed by compaction. Stop at the first error.
#[derive(Debug)]
pub struct Batch {
    payload: Bytes,
    view: BatchView,
    ack_set: Vec<i64>,
    size: u32,
    next_index: u32,
    next_offset: usize,
    limits_properties: bool,
    properties: usize,
}

impl Batch {
    /// `payload` is decompressed, and `size` is the number of messages that the entry's metadata declares.
    pub fn new(payload: Bytes, size: i32, ack_set: Vec<i64>) -> Result<Self, String> {
        let size = size.cast_unsigned();
        if !(1..=BATCH_MESSAGES_MAX).contains(&size) {
            return Err("it declares an invalid batch size".to_owned());
        }
        let view = BatchView::new(payload.clone(), size);
        Ok(Self {
            payload,
            view,
            ack_set,
            size,
            next_index: 0,
            next_offset: 0,
            limits_properties: false,
            properties: 0,
        })
    }

    /// The broker cannot check the properties in a compressed batch, and decoded ones take many times their size.
    pub fn limit_properties(&mut self) {
        self.limits_properties = true;
    }

    pub fn size(&self) -> u32 {
        self.size
    }

    pub fn into_payload(self) -> Bytes {
        self.payload
    }

    /// Whether all declared messages have been read.
    pub fn is_done(&self) -> bool {
        self.next_index >= self.size
    }

    /// The ack set that acknowledges the messages returned so far.
    pub fn remaining(&self) -> Vec<i64> {
        ack_set(self.size, (0..self.size).filter(|index| *index < self.next_index || !self.is_unacked(*index)))
    }

    fn is_unacked(&self, index: u32) -> bool {
        self.ack_set.get(index as usize / 64).map_or(self.ack_set.is_empty(), |word| word >> (index % 64) & 1 == 1)
    }
}

impl Iterator for Batch {
    type Item = Result<(u32, BatchMessage), String>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let size_field = self.payload[self.next_offset..].first_chunk();
            let metadata_bytes = size_field.map_or(0, |size| u32::from_be_bytes(*size) as usize);
            if self.limits_properties && (metadata_bytes > METADATA_BYTES_MAX || self.properties > PROPERTIES_MAX) {
                return Some(Err("its batch has too many properties".to_owned()));
            }
            let message = match self.view.next()? {
                Ok(message) => message,
                Err(error) => return Some(Err(error.to_string())),
            };
            let index = self.next_index;
            self.next_index += 1;
            self.next_offset += size_of::<u32>() + metadata_bytes + message.payload.len();
            self.properties += message.metadata.properties.len();
            if self.is_unacked(index) && !message.metadata.compacted_out() {
                return Some(Ok((index, message)));
            }
        }
    }
}

/// The ack set that acknowledges these messages of a batch of `size`.
pub fn ack_set(size: u32, acknowledged: impl Iterator<Item = u32>) -> Vec<i64> {
    let full_word = |first: u32| (u64::MAX >> (64 - (size - first).min(64))).cast_signed();
    let mut words: Vec<_> = (0..size).step_by(64).map(full_word).collect();
    acknowledged.for_each(|index| words[index as usize / 64] &= !(1 << (index % 64)));
    if words.iter().all(|word| *word == 0) { Vec::new() } else { words }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::payload::BatchBuilder;
    use wire::pulsar::SingleMessageMetadata;

    /// 70 messages, of which compaction has removed number 68.
    fn payload() -> Bytes {
        let mut builder = BatchBuilder::default();
        for index in 0..70 {
            builder.push(SingleMessageMetadata { compacted_out: Some(index == 68), ..Default::default() }, &[index]);
        }
        builder.finish()
    }

    #[test]
    fn a_partly_acknowledged_batch_continues_with_the_next_message() {
        let mut first = Batch::new(payload(), 70, Vec::new()).unwrap();
        assert_eq!(first.nth(62).unwrap().unwrap().1.payload, [62][..]);
        let mut rest = Batch::new(payload(), 70, first.remaining()).unwrap();
        assert_eq!(rest.by_ref().map(|message| message.unwrap().0).collect::<Vec<_>>(), [63, 64, 65, 66, 67, 69]);
        assert!(rest.is_done() && rest.remaining().is_empty());
    }

    #[test]
    fn a_wrong_size_is_an_error() {
        for size in [-1, 0, 69, 71, i32::MAX] {
            assert!(Batch::new(payload(), size, Vec::new()).and_then(Iterator::collect::<Result<Vec<_>, _>>).is_err());
        }
    }
}
