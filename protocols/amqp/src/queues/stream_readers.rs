//! The scan of each consumer of a stream, and the messages that it has read ahead.

use crate::queues::api::{Caller, ConsumeSpec, ConsumerHandle, QueueId};
use base::FixedMap;
use service::{ConsumerId, Env, Growth, Received, Ticket};
use std::collections::VecDeque;

const READ_AHEAD_BYTES: usize = if cfg!(test) { 4 << 10 } else { 256 << 10 };
/// Roughly the memory of a scan without its messages.
const READER_BYTES: usize = 4 << 10;

struct Reader {
    scan: ConsumerId,
    messages: VecDeque<Received>,
    bytes: usize,
    /// The memory of the scan and the filter.
    fixed_bytes: usize,
    is_reading: bool,
}

impl Reader {
    fn regulate(&mut self, env: &mut dyn Env) {
        let has_room = self.bytes == 0 || (self.bytes < READ_AHEAD_BYTES && env.account().allows(Growth::Traffic));
        if std::mem::replace(&mut self.is_reading, has_room) != has_room {
            env.set_reading(self.scan, has_room);
        }
    }
}

#[derive(Default)]
pub(crate) struct StreamReaders {
    /// The consumers that wait for the end of their stream to be found.
    pub starting: FixedMap<Ticket, (QueueId, Caller, ConsumeSpec)>,
    pub by_scan: FixedMap<ConsumerId, ConsumerHandle>,
    by_consumer: FixedMap<ConsumerHandle, Reader>,
    pub bytes: usize,
}

impl StreamReaders {
    pub(crate) fn insert(&mut self, handle: ConsumerHandle, scan: ConsumerId, spec: &ConsumeSpec, env: &mut dyn Env) {
        let fixed_bytes = READER_BYTES + spec.stream_filter.as_ref().map_or(0, |filter| filter.memory_bytes());
        self.bytes += fixed_bytes;
        self.by_scan.insert(scan, handle);
        self.by_consumer
            .insert(handle, Reader { scan, messages: VecDeque::new(), bytes: 0, fixed_bytes, is_reading: true });
        env.set_reading(scan, true);
    }

    pub(crate) fn remove(&mut self, handle: ConsumerHandle, env: &mut dyn Env) {
        let Some(reader) = self.by_consumer.remove(&handle) else { return };
        self.bytes -= reader.fixed_bytes + reader.bytes;
        self.by_scan.remove(&reader.scan);
        env.end_scan(reader.scan);
    }

    /// Returns the consumer, if it had no message to deliver.
    pub(crate) fn push(&mut self, scan: ConsumerId, received: Received, env: &mut dyn Env) -> Option<ConsumerHandle> {
        let handle = *self.by_scan.get(&scan)?;
        let reader = self.by_consumer.get_mut(&handle)?;
        let size = received.message.size();
        reader.bytes += size;
        self.bytes += size;
        reader.messages.push_back(received);
        reader.regulate(env);
        (reader.messages.len() == 1).then_some(handle)
    }

    pub(crate) fn pop(&mut self, handle: ConsumerHandle, env: &mut dyn Env) -> Option<(ConsumerId, Received)> {
        let reader = self.by_consumer.get_mut(&handle)?;
        let received = reader.messages.pop_front()?;
        base::release_if_empty(&mut reader.messages);
        let size = received.message.size();
        reader.bytes -= size;
        self.bytes -= size;
        reader.regulate(env);
        Some((reader.scan, received))
    }
}
