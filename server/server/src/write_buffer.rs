//! The write buffer of one connection: filled by the node thread, drained by the connection's writer.
//!
//! While the buffer is empty, the connection lends it the socket, so that the node thread can write small responses inline, which
//! is faster than waking the writer. Large data, or data that finds the socket full, waits for the writer.
//!
//! **States**  owned (the writer writes) ─lend, when empty─▶ lent (the node writes) ─reclaim─▶ owned.
//!
//! **Invariants**
//! - I1  queued data is limited to [`QUEUED_BYTES_MAX`]; beyond that the connection is aborted.
//! - I2  bytes are written in push order: the socket is lent only while the writer holds no data, and the node
//!   writes nothing more while the TLS session has unsent data.

use crate::handshake_limiter::UnauthenticatedConn;
use api::io::Outgoing;
use bytes::{Buf, Bytes, BytesMut};
use net::transport::{DIRECT_BYTES_MAX, InlineWrite, Socket};
use node::tasks::QUEUED_BYTES_MAX;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

#[derive(Debug, Default)]
struct BufferState {
    queue: VecDeque<Outgoing>,
    bytes: u64,
    /// The writer has taken bytes and not finished them yet.
    writing: bool,
    /// The socket, while it is lent.
    socket: Option<Arc<Socket>>,
    /// An inline write left data in the TLS session, which the writer must flush.
    tls_pending: bool,
    /// The peer reads slowly: payloads are copied as they are queued.
    is_slow: bool,
}

/// Shared by the node thread and the connection's tasks.
#[derive(Debug, Default)]
pub(crate) struct WriteBuffer {
    state: Mutex<BufferState>,
    filled: Notify,
    /// Flush the queue, then close.
    closing: AtomicBool,
    /// Close immediately.
    aborted: AtomicBool,
    /// Signals a close or abort, whatever the connection's tasks are doing.
    ended: Notify,
    paused: AtomicBool,
    resumed: Notify,
    authenticated: AtomicBool,
    /// Held until the peer has authenticated.
    unauthenticated: Mutex<Option<UnauthenticatedConn>>,
}

impl WriteBuffer {
    pub(crate) fn new(pending: UnauthenticatedConn) -> Arc<Self> {
        Arc::new(Self { unauthenticated: Mutex::new(Some(pending)), ..Self::default() })
    }

    fn state(&self) -> MutexGuard<'_, BufferState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Appends bytes and writes them inline if possible, else wakes the writer. Aborts the connection beyond the limit (I1).
    /// Returns the number of bytes written inline.
    pub(crate) fn push_all(&self, items: impl Iterator<Item = Outgoing>) -> u64 {
        let mut state = self.state();
        let was_idle = state.is_idle();
        for mut item in items {
            if state.is_slow {
                detach(&mut item);
            }
            state.bytes += item.len() as u64;
            state.queue.push_back(item);
        }
        let written = if was_idle { state.write_now() } else { 0 };
        if state.bytes > QUEUED_BYTES_MAX {
            self.aborted.store(true, Ordering::Release);
            self.ended.notify_one();
            self.resumed.notify_one();
        }
        let needs_writer = state.tls_pending || !state.queue.is_empty();
        drop(state);
        if needs_writer {
            self.filled.notify_one();
        }
        written
    }

    /// Takes all queued data. The writer calls it after writing what it took before.
    pub(crate) fn take(&self) -> VecDeque<Outgoing> {
        let mut state = self.state();
        assert!(state.socket.is_none(), "WriteBuffer I2: the node writes to this socket");
        state.bytes = 0;
        state.tls_pending = false;
        state.is_slow = false;
        let taken = std::mem::take(&mut state.queue);
        state.writing = !taken.is_empty();
        taken
    }

    /// The peer reads slowly. Until the next [`Self::take`], queued payloads are copies: as slices they would keep whole read
    /// buffers alive, which no budget counts.
    pub(crate) fn mark_slow(&self) {
        let mut state = self.state();
        state.is_slow = true;
        state.queue.iter_mut().for_each(detach);
    }

    /// Whether no data is queued or being written.
    pub(crate) fn is_idle(&self) -> bool {
        self.state().is_idle()
    }

    /// Lets the node thread write to the socket; fails while data is pending (I2).
    pub(crate) fn lend(&self, socket: &Arc<Socket>) -> bool {
        let mut state = self.state();
        let may = state.is_idle();
        state.socket = may.then(|| Arc::clone(socket));
        may
    }

    /// Stops inline writes by the node thread.
    pub(crate) fn reclaim(&self) {
        self.state().socket = None;
    }

    pub(crate) async fn wait_filled(&self) {
        self.filled.notified().await;
    }

    pub(crate) fn close(&self) {
        self.closing.store(true, Ordering::Release);
        self.ended.notify_one();
        self.filled.notify_one();
        self.resumed.notify_one();
    }

    /// Waits until this side closes or aborts the connection; supports one waiter.
    pub(crate) async fn wait_ended(&self) {
        self.ended.notified().await;
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.closing.load(Ordering::Acquire)
    }

    pub(crate) fn is_aborted(&self) -> bool {
        self.aborted.load(Ordering::Acquire)
    }

    pub(crate) fn pause(&self) {
        self.paused.store(true, Ordering::Release);
    }

    pub(crate) fn resume(&self) {
        self.paused.store(false, Ordering::Release);
        self.resumed.notify_one();
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.paused.load(Ordering::Acquire)
    }

    pub(crate) async fn wait_resumed(&self) {
        self.resumed.notified().await;
    }

    pub(crate) fn set_authenticated(&self) {
        self.authenticated.store(true, Ordering::Release);
        drop(self.unauthenticated.lock().unwrap_or_else(PoisonError::into_inner).take());
    }

    pub(crate) fn is_authenticated(&self) -> bool {
        self.authenticated.load(Ordering::Acquire)
    }
}

impl BufferState {
    fn is_idle(&self) -> bool {
        self.queue.is_empty() && !self.writing && !self.tls_pending
    }

    /// Writes as much as the lent socket accepts. Errors are left to the writer, which will see them too.
    fn write_now(&mut self) -> u64 {
        if self.bytes == 0 || self.bytes > DIRECT_BYTES_MAX {
            return 0;
        }
        let Some(socket) = &self.socket else { return 0 };
        let mut rest = concat(std::mem::take(&mut self.queue));
        let InlineWrite { bytes, needs_flush } = socket.write_inline(&rest);
        self.tls_pending = needs_flush;
        rest.advance(bytes);
        self.bytes = rest.len() as u64;
        if !rest.is_empty() {
            self.queue.push_back(Outgoing::One(rest));
        }
        bytes as u64
    }
}

fn detach(item: &mut Outgoing) {
    if let Outgoing::Two(_, payload) = item {
        *payload = Bytes::copy_from_slice(payload);
    }
}

/// Concatenates small chunks; a single one is not copied.
fn concat(mut pieces: VecDeque<Outgoing>) -> Bytes {
    let mut all = BytesMut::new();
    match pieces.pop_front() {
        Some(Outgoing::One(only)) if pieces.is_empty() => return only,
        first => {
            for item in first.into_iter().chain(pieces) {
                match item {
                    Outgoing::One(piece) => all.extend_from_slice(&piece),
                    Outgoing::Two(head, body) => {
                        all.extend_from_slice(&head);
                        all.extend_from_slice(&body);
                    }
                }
            }
        }
    }
    all.freeze()
}

#[cfg(test)]
#[path = "write_buffer_tests.rs"]
mod tests;
