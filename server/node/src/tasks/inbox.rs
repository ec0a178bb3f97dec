//! The queue of events for one task.
//!
//! **Invariants**
//! - I1  queued events are limited to [`QUEUED_BYTES_MAX`] per session; a task that exceeds it is closed.

use api::admin_command::FailureCause;
use api::event::ClientEvent;
use api::remote::SessionEnd;
use bytes::Bytes;
use context::scheduling::Share;
use kafka::ForwardedAck;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Poll, Waker};
use std::time::Duration;

/// The index of a task's session on its own shard. Remote sessions have higher ones.
pub const LOCAL: usize = 0;
const _: () = assert!(LOCAL == hosting::LOCAL && LOCAL == http_protocol::LOCAL_NODE && LOCAL == kafka::LOCAL);

/// The output that may wait for one client: four times the dispatch window, to leave room for responses on top of messages.
pub const QUEUED_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// An input of a task. A `usize` is the index of a session.
#[derive(Debug)]
pub enum InboxItem {
    Event(usize, ClientEvent),
    /// The node has paused this client's requests.
    Paused(usize),
    /// The node accepts requests again.
    Resumed(usize),
    /// A remote session has ended. This is the only item that can follow `Closed`.
    SessionEnded(usize, SessionEnd),
    /// The broker closed the connection.
    Closed(String),
    AdminResponse {
        id: u64,
        status: u16,
        body: Bytes,
        cause: FailureCause,
    },
    /// Another Kafka connection's request for the share session of this one.
    ShareAck(Box<ForwardedAck>, ShareAckReply),
    /// `None` if no connection has handled the request.
    ShareAckResponse {
        id: u64,
        response: Option<Bytes>,
    },
}

/// Sends [`InboxItem::ShareAckResponse`] when it is dropped, so that every request gets a response.
#[derive(Debug)]
pub struct ShareAckReply {
    to: Weak<Inbox>,
    id: u64,
    response: Option<Bytes>,
}

impl ShareAckReply {
    pub(super) fn new(to: &Arc<Inbox>, id: u64) -> Self {
        Self { to: Arc::downgrade(to), id, response: None }
    }

    pub(super) fn send(mut self, response: Option<Bytes>) {
        self.response = response;
    }
}

impl Drop for ShareAckReply {
    fn drop(&mut self) {
        if let Some(inbox) = self.to.upgrade() {
            inbox.push(InboxItem::ShareAckResponse { id: self.id, response: self.response.take() });
        }
    }
}

/// What a task and its shard exchange about CPU time.
#[derive(Debug, Default)]
pub struct TaskCpu {
    /// Set by the shard.
    pub share: Option<Share>,
    /// Since the shard last took it, like the next.
    pub used: Duration,
    pub longest_wait: Duration,
}

#[derive(Debug, Default)]
struct State {
    cpu: TaskCpu,
    queue: VecDeque<InboxItem>,
    /// By session index.
    bytes: BTreeMap<usize, u64>,
    is_closed: bool,
    waker: Option<Waker>,
}

impl State {
    fn pop(&mut self) -> Option<InboxItem> {
        let item = self.queue.pop_front()?;
        if let InboxItem::Event(index, event) = &item {
            *self.bytes.entry(*index).or_default() -= event.bytes();
        }
        Some(item)
    }
}

/// Filled by any thread, and emptied by one task.
#[derive(Debug, Default)]
pub struct Inbox(Mutex<State>);

impl Inbox {
    pub fn new() -> Arc<Self> {
        Arc::default()
    }

    pub fn push(&self, item: InboxItem) {
        if let Some(waker) = self.enqueue(item) {
            waker.wake();
        }
    }

    /// Like [`Self::push`], but the caller wakes the task.
    ///
    /// Discarded items are dropped after the lock is released, because a [`ShareAckReply`] locks an inbox too.
    pub(super) fn enqueue(&self, item: InboxItem) -> Option<Waker> {
        let outlives_close = |item: &InboxItem| matches!(item, InboxItem::SessionEnded(..));
        let mut state = self.lock();
        if state.is_closed && !outlives_close(&item) {
            return None;
        }
        let mut is_full = false;
        if let InboxItem::Event(index, event) = &item {
            let bytes = state.bytes.entry(*index).or_default();
            *bytes += event.bytes();
            is_full = *bytes > QUEUED_BYTES_MAX;
        }
        state.is_closed |= is_full || matches!(item, InboxItem::Closed(_));
        state.queue.push_back(item);
        let mut discarded = VecDeque::new();
        if is_full {
            (state.queue, discarded) = std::mem::take(&mut state.queue).into_iter().partition(outlives_close); // I1
            state.queue.push_front(InboxItem::Closed("the client is reading too slowly".to_owned()));
        }
        let waker = state.waker.take();
        drop(state);
        drop(discarded);
        waker
    }

    pub fn with_cpu<R>(&self, act: impl FnOnce(&mut TaskCpu) -> R) -> R {
        act(&mut self.lock().cpu)
    }

    pub fn take(&self) -> Option<InboxItem> {
        self.lock().pop()
    }

    /// Takes the next item. If there is none, the next push wakes `waker`.
    pub fn poll_next(&self, waker: &Waker) -> Poll<InboxItem> {
        let mut state = self.lock();
        let item = state.pop();
        if item.is_none() {
            state.waker = Some(waker.clone());
        }
        item.map_or(Poll::Pending, Poll::Ready)
    }

    /// [`Self::poll_next`] as a cancel-safe future.
    pub fn next(&self) -> impl Future<Output = InboxItem> {
        std::future::poll_fn(|context| self.poll_next(context.waker()))
    }

    /// Frees the memory of an empty inbox.
    pub fn shrink(&self) {
        let mut state = self.lock();
        if state.queue.is_empty() {
            (state.queue, state.bytes) = Default::default();
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use api::event::OwnedDelivery;
    use base::{LedgerId, Position};

    fn entry() -> InboxItem {
        let position = Position::new(LedgerId(1), 1);
        let body = vec![0; 1 << 20].into();
        let partition = -1;
        let redeliveries = 0;
        let ack_set = Vec::new();
        let origin = None;
        InboxItem::Event(
            0,
            ClientEvent::Entry(Box::new(OwnedDelivery {
                consumer_id: 0,
                position,
                partition,
                redeliveries,
                ack_set,
                origin,
                body,
            })),
        )
    }

    #[test]
    fn items_arrive_in_order_and_a_stalled_client_is_closed() {
        let inbox = Inbox::new();
        inbox.push(InboxItem::Paused(0));
        inbox.push(InboxItem::Event(0, ClientEvent::Connected));
        assert!(matches!(inbox.take().unwrap(), InboxItem::Paused(0)));
        assert!(matches!(inbox.take().unwrap(), InboxItem::Event(0, ClientEvent::Connected)));
        for _ in 0..100 {
            inbox.push(entry());
        }
        assert!(matches!(inbox.take().unwrap(), InboxItem::Closed(_)), "Inbox I1");
        assert!(inbox.take().is_none());
    }

    #[test]
    fn a_closed_inbox_still_reports_the_end_of_remote_sessions() {
        let inbox = Inbox::new();
        inbox.push(InboxItem::SessionEnded(1, SessionEnd::Other(String::new())));
        (0..20).for_each(|_| inbox.push(entry()));
        inbox.push(InboxItem::SessionEnded(2, SessionEnd::Other(String::new())));
        let items: Vec<_> = std::iter::from_fn(|| inbox.take()).collect();
        assert!(matches!(
            items[..],
            [InboxItem::Closed(_), InboxItem::SessionEnded(1, _), InboxItem::SessionEnded(2, _)]
        ));
    }

    #[test]
    fn a_discarded_share_ack_gets_a_response() {
        let inbox = Inbox::new();
        drop(ShareAckReply::new(&inbox, 7));
        assert!(matches!(inbox.take(), Some(InboxItem::ShareAckResponse { id: 7, response: None })));
    }
}
