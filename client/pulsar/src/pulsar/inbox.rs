//! The entries that connections have received for one consumer.
//!
//! Permits count messages, so a sudden run of large ones can exceed any budget. A full inbox therefore fails: its owner processes
//! what it holds, and subscribes again with few permits.

use crate::error::Error;
use crate::task::lock;
use bytes::Bytes;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Mutex;
use tokio::sync::Notify;
use wire::pulsar::CommandMessage;

pub(crate) struct Delivery {
    /// An index among the consumer's partitions.
    pub partition: usize,
    pub command: CommandMessage,
    pub body: Bytes,
}

pub(crate) struct Inbox {
    queue: Mutex<Queue>,
    changed: Notify,
    bytes_max: usize,
}

#[derive(Default)]
struct Queue {
    deliveries: VecDeque<Delivery>,
    bytes: usize,
    error: Option<Error>,
}

impl Inbox {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self { queue: Mutex::default(), changed: Notify::new(), bytes_max }
    }

    pub(crate) fn push(&self, delivery: Delivery) {
        let mut queue = lock(&self.queue);
        if queue.bytes > self.bytes_max {
            queue.error.get_or_insert_with(|| {
                Error::failed("the receiver queue is full of large messages; subscribing again")
            });
        }
        if queue.error.is_none() {
            queue.bytes += delivery.body.len();
            queue.deliveries.push_back(delivery);
        }
        self.changed.notify_one();
    }

    /// Drops the queued entries, which the server delivers again.
    pub(crate) fn fail(&self, error: Error) {
        let mut queue = lock(&self.queue);
        *queue = Queue { error: queue.error.take().or(Some(error)), ..Queue::default() };
        self.changed.notify_one();
    }

    pub(crate) fn pop(&self) -> Option<Delivery> {
        let mut queue = lock(&self.queue);
        let delivery = queue.deliveries.pop_front()?;
        queue.bytes -= delivery.body.len();
        Some(delivery)
    }

    pub(crate) fn partitions(&self) -> BTreeSet<usize> {
        lock(&self.queue).deliveries.iter().map(|delivery| delivery.partition).collect()
    }

    pub(crate) fn bytes(&self) -> usize {
        lock(&self.queue).bytes
    }

    /// Waits for an error, or if `wants_entry` for an entry. Cancel-safe.
    pub(crate) async fn wait(&self, wants_entry: bool) -> Result<(), Error> {
        loop {
            match &*lock(&self.queue) {
                Queue { deliveries, .. } if wants_entry && !deliveries.is_empty() => return Ok(()),
                Queue { deliveries, error: Some(error), .. } if deliveries.is_empty() => return Err(error.clone()),
                Queue { .. } => (),
            }
            self.changed.notified().await;
        }
    }
}
