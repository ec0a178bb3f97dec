//! The send queue of one connection, limited in bytes.
//!
//! While the queue is empty, the writer task lends its socket, so that a sender can write small frames inline, which is faster
//! than waking the writer. Large frames, and frames that find the socket full, wait for the writer.
//!
//! **States**  owned (the writer writes) ─queue empty─▶ lent (`flush` may write) ─data remains─▶ owned.
//!
//! **Invariants**
//! - I1  queued bytes ≤ `bytes_max` + one frame; bytes being written still count.
//! - I2  bytes are written in queue order: the socket is lent only while the writer holds no data.

use crate::peer::event::{Chunks, SendOutcome};
use crate::peer::frame::{HEADER_BYTES_MAX, Header};
use crate::transport::{DIRECT_BYTES_MAX, Gather, Socket};
use bytes::Bytes;
use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// Accounting overhead per frame.
const FRAME_OVERHEAD_BYTES: u64 = 64;
/// Maximum size of one write batch.
const BATCH_BYTES_MAX: u64 = 1 << 20;

/// A send queue with many producers and one writer task.
pub(crate) struct SendQueue {
    queue: Mutex<Queue>,
    bytes_max: u64,
    /// Payload bytes written.
    sent_bytes: Arc<AtomicU64>,
    filled: Notify,
    emptied: Notify,
}

#[derive(Default)]
struct Queue {
    frames: VecDeque<(Header, Chunks)>,
    bytes: u64,
    closed: bool,
    /// The socket, while the writer lends it.
    socket: Option<Arc<Socket>>,
    /// The remainder or error of an incomplete inline `flush`, for the writer.
    unwritten: Option<io::Result<Batch>>,
}

/// Frames that are about to be written.
#[derive(Default)]
struct Batch {
    frames: Vec<(Header, Chunks)>,
    /// Encoded bytes that are not written yet.
    chunks: VecDeque<Bytes>,
    cost: u64,
    /// Payload bytes.
    body_bytes: u64,
}

fn cost(body: &Chunks) -> u64 {
    body.len() as u64 + FRAME_OVERHEAD_BYTES
}

impl SendQueue {
    pub(crate) fn new(bytes_max: u64, sent_bytes: Arc<AtomicU64>) -> Self {
        let filled = Notify::new();
        let emptied = Notify::new();
        Self { queue: Mutex::default(), bytes_max, sent_bytes, filled, emptied }
    }

    /// Queues a frame and wakes the writer. Never blocks.
    pub(crate) fn push(&self, head: Header, body: Chunks) -> SendOutcome {
        let sent = self.queue(head, body);
        if sent == SendOutcome::Queued {
            self.flush(false);
        }
        sent
    }

    /// Queues a frame, which is written at the next [`Self::flush`] at the latest. Never blocks.
    pub(crate) fn queue(&self, head: Header, body: Chunks) -> SendOutcome {
        let cost = cost(&body);
        let mut queue = self.lock();
        if queue.closed {
            return SendOutcome::Down;
        }
        if queue.bytes >= self.bytes_max {
            return SendOutcome::Full; // I1
        }
        queue.bytes += cost;
        queue.frames.push_back((head, body));
        // Too much for an inline write: hand the socket back to the writer.
        let waiting = if queue.bytes > DIRECT_BYTES_MAX { queue.socket.take() } else { None };
        drop(queue);
        if waiting.is_some() {
            self.filled.notify_one();
        }
        SendOutcome::Queued
    }

    /// Flushes the queue. With `inline`, the caller writes if the data is small and the socket is writable; otherwise the writer
    /// does. Never blocks.
    pub(crate) fn flush(&self, inline: bool) {
        let mut queue = self.lock();
        if queue.frames.is_empty() {
            return;
        }
        // If the socket is not lent, the writer is active and will check the queue again.
        let Some(socket) = queue.socket.take() else { return };
        if inline && queue.bytes <= DIRECT_BYTES_MAX {
            let mut batch = queue.take();
            batch.encode(&mut Gather::default());
            match socket.write_now(&mut batch.chunks) {
                Ok(true) => {
                    queue.socket = Some(socket);
                    return self.record_written(queue, &batch);
                }
                Ok(false) => queue.unwritten = Some(Ok(batch)),
                Err(error) => queue.unwritten = Some(Err(error)),
            }
        }
        drop(queue);
        self.filled.notify_one();
    }

    /// Queues a frame as soon as there is room, or drops it when the connection ends first.
    pub(crate) async fn push_waiting(&self, head: Header, body: Chunks) {
        loop {
            let emptied = self.emptied.notified();
            tokio::pin!(emptied);
            emptied.as_mut().enable();
            if self.push(head, body.clone()) != SendOutcome::Full {
                return;
            }
            emptied.await;
        }
    }

    /// Drops the queued frames and rejects further ones.
    pub(crate) fn close(&self) {
        let mut queue = self.lock();
        queue.closed = true;
        queue.frames.clear();
        queue.socket = None;
        drop(queue);
        self.emptied.notify_waiters();
    }

    pub(crate) fn queued_bytes(&self) -> u64 {
        self.lock().bytes
    }

    /// Writes queued frames until the socket fails.
    pub(crate) async fn write_to(&self, socket: &Arc<Socket>) -> io::Error {
        let mut gather = Gather::default();
        loop {
            let mut batch = match self.take_or_lend(socket) {
                Some(Ok(batch)) => batch,
                Some(Err(error)) => return error,
                None => {
                    self.filled.notified().await;
                    continue;
                }
            };
            batch.encode(&mut gather);
            if let Err(error) = socket.write(&mut batch.chunks).await {
                return error;
            }
            self.record_written(self.lock(), &batch);
            // Yield, so that an always writable socket does not starve other tasks.
            tokio::task::yield_now().await;
        }
    }

    /// Takes the next batch to write, or lends the socket if there is none.
    fn take_or_lend(&self, socket: &Arc<Socket>) -> Option<io::Result<Batch>> {
        let mut queue = self.lock();
        queue.socket = None;
        if let Some(left) = queue.unwritten.take() {
            return Some(left);
        }
        let batch = queue.take();
        if batch.frames.is_empty() {
            queue.socket = (!queue.closed).then(|| Arc::clone(socket)); // I2
            return None;
        }
        Some(Ok(batch))
    }

    fn record_written(&self, mut queue: MutexGuard<'_, Queue>, batch: &Batch) {
        queue.bytes -= batch.cost;
        drop(queue);
        self.sent_bytes.fetch_add(batch.body_bytes, Ordering::Relaxed);
        self.emptied.notify_waiters();
    }

    fn lock(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Queue {
    fn take(&mut self) -> Batch {
        let mut batch = Batch::default();
        while batch.cost < BATCH_BYTES_MAX {
            let Some((head, body)) = self.frames.pop_front() else { break };
            batch.cost += cost(&body);
            batch.body_bytes += body.len() as u64;
            batch.frames.push((head, body));
        }
        batch
    }
}

impl Batch {
    /// Encodes the frames after any chunks left from an earlier write.
    fn encode(&mut self, gather: &mut Gather) {
        gather.small().reserve(self.frames.len() * HEADER_BYTES_MAX);
        for (head, body) in std::mem::take(&mut self.frames) {
            head.encode(body.len(), gather.small());
            match body {
                Chunks::One(piece) => gather.add(piece),
                Chunks::Many(list) => list.into_iter().for_each(|piece| gather.add(piece)),
            }
        }
        self.chunks.append(&mut gather.take());
    }
}

#[cfg(test)]
mod tests {
    use super::{Batch, FRAME_OVERHEAD_BYTES, SendQueue};
    use crate::peer::event::{Chunks, FrameKind, SendOutcome};
    use crate::peer::frame::Header;
    use crate::transport::Gather;
    use bytes::Bytes;
    use std::sync::Arc;

    const HEAD: Header = Header::Data(FrameKind::BookieRequest, crate::peer::frame::Shards::FIRST);

    fn body(bytes: usize) -> Chunks {
        Bytes::from(vec![7; bytes]).into()
    }

    fn outbox() -> SendQueue {
        SendQueue::new(1000, Arc::default())
    }

    #[test]
    fn a_full_queue_rejects_frames_until_some_are_written() {
        let outbox = outbox();
        assert_eq!(outbox.push(HEAD, body(900)), SendOutcome::Queued);
        assert_eq!(outbox.push(HEAD, body(900)), SendOutcome::Queued, "I1: one frame may exceed the bound");
        assert_eq!(outbox.push(HEAD, body(0)), SendOutcome::Full);
        assert_eq!(outbox.queued_bytes(), 1800 + 2 * FRAME_OVERHEAD_BYTES);
        let batch = outbox.lock().take();
        assert_eq!((batch.frames.len(), batch.cost), (2, outbox.queued_bytes()), "I1: what is being written counts");
        assert_eq!(outbox.push(HEAD, body(0)), SendOutcome::Full);
    }

    #[test]
    fn a_closed_queue_takes_nothing_and_holds_nothing() {
        let outbox = outbox();
        outbox.push(HEAD, body(1));
        outbox.close();
        assert_eq!(outbox.push(HEAD, body(1)), SendOutcome::Down);
        assert!(outbox.lock().take().frames.is_empty());
    }

    #[test]
    fn large_chunks_are_written_without_copying() {
        let large = Bytes::from(vec![1; 4096]);
        let frames = vec![(HEAD, Chunks::Many(vec![Bytes::from_static(b"head"), large.clone()])), (HEAD, body(10))];
        let mut batch = Batch { frames, ..Batch::default() };
        batch.encode(&mut Gather::default());
        let sizes: Vec<usize> = batch.chunks.iter().map(Bytes::len).collect();
        assert_eq!(sizes, [5 + 4, 4096, 5 + 10]);
        assert_eq!(batch.chunks[1].as_ptr(), large.as_ptr());
    }
}
