//! Failed invocations that wait for their next attempt. Their inputs stay unacknowledged.

use base::Backoff;
use bytes::Bytes;
use client::pulsar::Ticket;
use functions::message::Message;
use std::collections::BTreeMap;

const BACKOFF: Backoff = Backoff::from_millis(100, 30_000);
/// Beyond either, the instance takes no new messages.
const WAITING_MAX: usize = 10_000;
const WAITING_BYTES_MAX: usize = 16 << 20;

/// The input of one invocation.
pub(super) struct Work {
    pub messages: Vec<Message>,
    pub window: Option<(u64, u64)>,
    /// `None` if the input is acknowledged already.
    pub ticket: Option<Ticket>,
    pub failures: u64,
}

impl Work {
    pub(super) fn bytes(&self) -> usize {
        self.messages.iter().map(Message::bytes).sum()
    }
}

#[derive(Default)]
pub(super) struct Retries {
    /// By due time, and then by arrival.
    waiting: BTreeMap<(u64, u64), Work>,
    added: u64,
    pub bytes: usize,
}

impl Retries {
    pub(super) fn add(&mut self, mut work: Work, now_ms: u64) {
        if let [Message { value, ordering_key, .. }] = &mut work.messages[..] {
            // The copies release the rest of the message's batch.
            [value, ordering_key].into_iter().flatten().for_each(|part| *part = Bytes::copy_from_slice(part));
        }
        let delay = BACKOFF.delay(u32::try_from(work.failures - 1).unwrap_or(u32::MAX)).as_millis() as u64;
        self.added += 1;
        self.bytes += work.bytes();
        self.waiting.insert((now_ms + delay, self.added), work);
    }

    pub(super) fn due_at(&self) -> Option<u64> {
        self.waiting.first_key_value().map(|((due, _), _)| *due)
    }

    pub(super) fn take_due(&mut self, now_ms: u64) -> Option<Work> {
        let work = self.waiting.first_entry().filter(|first| first.key().0 <= now_ms)?.remove();
        self.bytes -= work.bytes();
        Some(work)
    }

    pub(super) fn is_full(&self) -> bool {
        self.waiting.len() >= WAITING_MAX || self.bytes >= WAITING_BYTES_MAX
    }
}
