//! Batches of messages, and the routing of messages to partitions.

use bytes::Bytes;
use entry::message::Outgoing;
use std::collections::BTreeMap;
use wire::payload::Partitioner;

/// Upper bound on the encoding overhead of a message or a property in a batch.
const OVERHEAD_BYTES: usize = 32;
/// When unfinished batches together reach this size, all are sent.
const QUEUED_BYTES_MAX: usize = 16 << 20;

fn encoded_bytes(message: &Outgoing) -> usize {
    let properties: usize =
        message.properties.iter().map(|(key, value)| OVERHEAD_BYTES + key.len() + value.len()).sum();
    OVERHEAD_BYTES
        + message.key.as_ref().map_or(0, String::len)
        + properties
        + message.value.as_ref().map_or(0, Bytes::len)
}

/// Messages sent as one entry, to one partition.
#[derive(Debug, Default)]
pub struct Batch {
    pub(super) partition: usize,
    pub(super) messages: Vec<Outgoing>,
    /// They identify the messages in the receipt.
    pub(super) numbers: Vec<u64>,
    bytes: usize,
}

impl Batch {
    /// One message for the first partition.
    pub fn single(payload: Vec<u8>) -> Self {
        let message = Outgoing { value: Some(payload.into()), ..Outgoing::default() };
        Self { messages: vec![message], numbers: vec![0], ..Self::default() }
    }
}

/// Routes messages as the Java client of Pulsar or Kafka does by default, and collects them in one batch per partition.
#[derive(Debug)]
pub struct Batcher {
    partitions: usize,
    pub(super) partitioner: Partitioner,
    messages_max: usize,
    bytes_max: usize,
    /// The partition of messages without a key; it advances with each batch.
    round_robin: usize,
    unfinished: BTreeMap<usize, Batch>,
    queued_bytes: usize,
}

impl Batcher {
    pub(super) fn new(partitions: usize, first: usize, messages_max: usize, bytes_max: usize) -> Self {
        Self {
            partitions,
            partitioner: Partitioner::default(),
            messages_max,
            bytes_max,
            round_robin: first,
            unfinished: BTreeMap::new(),
            queued_bytes: 0,
        }
    }

    /// Adds a message, and returns the batches that are ready.
    pub fn push(&mut self, number: u64, message: Outgoing) -> Vec<Batch> {
        let route = |batcher: &Self| match &message.key {
            Some(key) => batcher.partitioner.partition(key, batcher.partitions),
            None => batcher.round_robin,
        };
        let bytes = encoded_bytes(&message);
        let mut ready = Vec::new();
        while self.unfinished.get(&route(self)).is_some_and(|batch| batch.bytes + bytes > self.bytes_max) {
            ready.extend(self.finish(route(self)));
        }
        let partition = route(self);
        let batch = self.unfinished.entry(partition).or_insert_with(|| Batch { partition, ..Batch::default() });
        batch.messages.push(message);
        batch.numbers.push(number);
        batch.bytes += bytes;
        self.queued_bytes += bytes;
        if batch.messages.len() >= self.messages_max {
            ready.extend(self.finish(partition));
        } else if self.queued_bytes >= QUEUED_BYTES_MAX {
            ready.extend(self.flush());
        }
        ready
    }

    /// Returns all unfinished batches.
    pub fn flush(&mut self) -> Vec<Batch> {
        let partitions: Vec<usize> = self.unfinished.keys().copied().collect();
        partitions.into_iter().filter_map(|partition| self.finish(partition)).collect()
    }

    fn finish(&mut self, partition: usize) -> Option<Batch> {
        let batch = self.unfinished.remove(&partition)?;
        self.queued_bytes -= batch.bytes;
        if partition == self.round_robin {
            self.round_robin = (partition + 1) % self.partitions;
        }
        Some(batch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The partition and message numbers of each batch, for messages with these keys and 100 bytes.
    fn batches(mut batcher: Batcher, keys: &[Option<&str>]) -> Vec<(usize, Vec<u64>)> {
        let mut ready = Vec::new();
        for (number, key) in (1..).zip(keys) {
            let key = key.map(str::to_owned);
            let payload = vec![0; 100].into();
            ready.extend(batcher.push(number, Outgoing { key, value: Some(payload), ..Outgoing::default() }));
        }
        ready.extend(batcher.flush());
        ready.iter().map(|batch| (batch.partition, batch.numbers.clone())).collect()
    }

    #[test]
    fn keys_hash_as_in_java_and_a_batch_has_one_partition() {
        let keys = ["a", "b", "d", "c", "a"].map(Some);
        let expected = [(1, vec![1, 3]), (0, vec![4]), (1, vec![5]), (2, vec![2])];
        assert_eq!(batches(Batcher::new(3, 0, 2, 1000), &keys), expected);
    }

    #[test]
    fn batches_without_keys_rotate_when_full_by_count_or_by_size() {
        let expected = [(2, vec![1, 2]), (0, vec![3, 4]), (1, vec![5])];
        assert_eq!(batches(Batcher::new(3, 2, 2, 1000), &[None; 5]), expected);
        assert_eq!(batches(Batcher::new(3, 2, 10, 300), &[None; 5]), expected);
    }
}
