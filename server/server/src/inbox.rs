//! The queue of events from the nodes to the session of one client of the internal API.
//!
//! **Invariants**
//! - I1  queued events are limited to [`QUEUED_BYTES_MAX`] per node; a session that exceeds it is closed.

use crate::write_buffer::QUEUED_BYTES_MAX;
use api::event::ClientEvent;
use api::remote::RemoteEvent;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::Notify;

/// An item for the session.
#[derive(Debug)]
pub(crate) enum InboxItem {
    /// An event and the index of its node: [`http_protocol::LOCAL_NODE`], or a relay.
    Event(usize, ClientEvent),
    /// The node has paused this client's requests.
    Paused(usize),
    /// The node accepts requests again.
    Resumed(usize),
    /// The connection to another node is gone.
    NodeLost(usize, String),
    /// The broker closed the connection.
    Closed(String),
}

impl InboxItem {
    pub(crate) fn remote(node: usize, event: RemoteEvent) -> Self {
        match event {
            RemoteEvent::Event(event) => Self::Event(node, event),
            RemoteEvent::Paused => Self::Paused(node),
            RemoteEvent::Resumed => Self::Resumed(node),
            RemoteEvent::Ended(reason) => Self::NodeLost(node, reason),
        }
    }
}

#[derive(Debug, Default)]
struct InboxState {
    queue: VecDeque<InboxItem>,
    /// By node index.
    bytes: BTreeMap<usize, u64>,
    is_closed: bool,
}

/// Filled by the node's thread, emptied by the client's task.
#[derive(Debug, Default)]
pub(crate) struct Inbox {
    state: Mutex<InboxState>,
    filled: Notify,
}

impl Inbox {
    pub(crate) fn new() -> Arc<Self> {
        Arc::default()
    }

    pub(crate) fn push(&self, item: InboxItem) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        if state.is_closed {
            return;
        }
        let mut is_full = false;
        if let InboxItem::Event(node, event) = &item {
            let bytes = state.bytes.entry(*node).or_default();
            *bytes += event.bytes();
            is_full = *bytes > QUEUED_BYTES_MAX;
        }
        state.is_closed = matches!(item, InboxItem::Closed(_));
        state.queue.push_back(item);
        if is_full {
            state.queue.clear(); // I1
            state.queue.push_back(InboxItem::Closed("the client is reading too slowly".to_owned()));
            state.is_closed = true;
        }
        drop(state);
        self.filled.notify_one();
    }

    /// Waits for the next item; supports a single consumer.
    pub(crate) async fn next(&self) -> InboxItem {
        loop {
            if let Some(item) = self.take() {
                return item;
            }
            self.filled.notified().await;
        }
    }

    /// Frees the memory of an empty inbox.
    pub(crate) fn shrink(&self) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        if state.queue.is_empty() {
            *state = InboxState { is_closed: state.is_closed, ..InboxState::default() };
        }
    }

    pub(crate) fn take(&self) -> Option<InboxItem> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let item = state.queue.pop_front()?;
        if let InboxItem::Event(node, event) = &item {
            *state.bytes.entry(*node).or_default() -= event.bytes();
        }
        Some(item)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use api::event::OwnedDelivery;
    use base::{LedgerId, Position};

    fn entry() -> InboxItem {
        let (position, body) = (Position::new(LedgerId(1), 1), vec![0; 1 << 20].into());
        let (partition, redeliveries, ack_set, origin) = (-1, 0, Vec::new(), None);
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

    #[tokio::test]
    async fn items_arrive_in_order_and_a_stalled_client_is_closed() {
        let inbox = Inbox::new();
        inbox.push(InboxItem::Paused(0));
        inbox.push(InboxItem::Event(0, ClientEvent::Connected));
        assert!(matches!(inbox.next().await, InboxItem::Paused(0)));
        assert!(matches!(inbox.next().await, InboxItem::Event(0, ClientEvent::Connected)));
        for _ in 0..100 {
            inbox.push(entry());
        }
        assert!(matches!(inbox.next().await, InboxItem::Closed(_)), "Inbox I1");
        assert!(inbox.take().is_none());
    }
}
