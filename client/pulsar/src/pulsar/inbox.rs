//! The entries that connections have received for one consumer.
//!
//! Permits count messages, so a sudden run of large ones can exceed any budget. [`Overflow`] says what happens then.

use crate::error::ClientError;
use crate::task::lock;
use bytes::Bytes;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Mutex;
use std::task::{Context, Poll, Waker};
use tokio::sync::Notify;
use wire::pulsar::CommandMessage;

const PAUSE_BYTES: usize = 256 << 10;

/// An entry as the server has sent it.
#[derive(Debug)]
pub struct Delivery {
    /// An index among the consumer's partitions.
    pub(super) partition: usize,
    pub command: CommandMessage,
    pub body: Bytes,
}

impl Delivery {
    pub fn position(&self) -> base::Position {
        wire::commands::position(&self.command.message_id)
    }

    /// The permits that the server has spent on it.
    pub(super) fn permits(&self) -> u32 {
        self.command.message_permits.unwrap_or_else(|| {
            let body = entry::with_head::split(&self.body).map(|(_, _, body)| body);
            entry::tagged::view(body.as_ref().unwrap_or(&self.body)).map_or(1, |view| view.num_messages)
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Overflow {
    /// The sockets are not read until the inbox is empty.
    Pause,
    /// The inbox fails above this many bytes. Its owner processes what it holds, and subscribes again with few permits.
    Fail(usize),
    /// The consumer is closing, and wants no more entries.
    Discard,
}

#[derive(Debug)]
pub(super) struct Inbox {
    queue: Mutex<Queue>,
    changed: Notify,
    overflow: Overflow,
}

#[derive(Debug, Default)]
struct Queue {
    /// An error stays at the front until it is dismissed.
    items: VecDeque<Result<Delivery, ClientError>>,
    bytes: usize,
    paused_readers: Vec<Waker>,
}

impl Queue {
    fn retain(&mut self, keep: impl Fn(&Result<Delivery, ClientError>) -> bool) {
        self.items.retain(keep);
        self.set_bytes(self.items.iter().flatten().map(|delivery| delivery.body.len()).sum());
    }

    fn set_bytes(&mut self, bytes: usize) {
        self.bytes = bytes;
        if bytes == 0 {
            self.paused_readers.drain(..).for_each(Waker::wake);
        }
    }
}

impl Inbox {
    pub(super) fn new(overflow: Overflow) -> Self {
        Self { queue: Mutex::default(), changed: Notify::new(), overflow }
    }

    pub(super) fn push(&self, delivery: Delivery) {
        let mut queue = lock(&self.queue);
        match self.overflow {
            Overflow::Discard => return,
            Overflow::Fail(_) if matches!(queue.items.back(), Some(Err(_))) => return,
            Overflow::Fail(bytes_max) if queue.bytes > bytes_max => {
                let error = ClientError::failed("the receiver queue is full of large messages; subscribing again");
                queue.items.push_back(Err(error));
            }
            Overflow::Fail(_) | Overflow::Pause => {
                queue.bytes += delivery.body.len();
                queue.items.push_back(Ok(delivery));
            }
        }
        self.changed.notify_one();
    }

    pub(super) fn poll_room(&self, cx: &Context<'_>) -> Poll<()> {
        let mut queue = lock(&self.queue);
        if self.overflow != Overflow::Pause || queue.bytes < PAUSE_BYTES {
            return Poll::Ready(());
        }
        if !queue.paused_readers.iter().any(|reader| reader.will_wake(cx.waker())) {
            queue.paused_readers.push(cx.waker().clone());
        }
        Poll::Pending
    }

    /// Reports that a partition was closed. With [`Overflow::Fail`], it drops the entries, which the server delivers again.
    pub(super) fn close(&self, error: ClientError) {
        let mut queue = lock(&self.queue);
        if self.overflow != Overflow::Pause {
            queue.retain(Result::is_err);
        }
        queue.items.push_back(Err(error));
        self.changed.notify_one();
    }

    /// Replaces the contents with an error.
    pub(super) fn fail(&self, error: ClientError) {
        let mut queue = lock(&self.queue);
        queue.retain(|_| false);
        queue.items.push_back(Err(error));
        self.changed.notify_one();
    }

    pub(super) fn dismiss_error(&self) {
        lock(&self.queue).items.pop_front_if(|item| item.is_err());
    }

    pub(super) fn remove_partition(&self, index: usize) {
        lock(&self.queue).retain(|item| !item.as_ref().is_ok_and(|delivery| delivery.partition == index));
    }

    pub(super) fn pop(&self) -> Option<Delivery> {
        let mut queue = lock(&self.queue);
        let delivery = queue.items.pop_front_if(|item| item.is_ok())?.ok()?;
        let left = queue.bytes - delivery.body.len();
        queue.set_bytes(left);
        Some(delivery)
    }

    pub(super) fn partitions(&self) -> BTreeSet<usize> {
        lock(&self.queue).items.iter().flatten().map(|delivery| delivery.partition).collect()
    }

    pub(super) fn bytes(&self) -> usize {
        lock(&self.queue).bytes
    }

    /// Waits for an error, or if `wants_entry` for an entry. Cancel-safe.
    pub(super) async fn wait(&self, wants_entry: bool) -> Result<(), ClientError> {
        loop {
            match lock(&self.queue).items.front() {
                Some(Ok(_)) if wants_entry => return Ok(()),
                Some(Err(error)) => return Err(error.clone()),
                _ => (),
            }
            self.changed.notified().await;
        }
    }
}
