//! Inputs that wait: for their next attempt, for their delay to end, or behind a failed one. They stay unacknowledged.

use base::Backoff;
use bytes::Bytes;
use client::pulsar::Ticket;
use functions::changes;
use functions::message::{Message, SEQUENCE};
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::collections::{BTreeMap, VecDeque};

const BACKOFF: Backoff = Backoff::from_millis(100, 30_000);
/// Beyond either, the instance takes no new messages.
const WAITING_MAX: usize = 10_000;
const WAITING_BYTES_MAX: usize = 16 << 20;

/// The later messages that wait until an input is finished.
#[derive(Default, PartialEq)]
pub(super) enum Holds {
    #[default]
    Nothing,
    Key(Vec<u8>),
    All,
}

/// The input of one invocation.
#[derive(Default)]
pub(super) struct Work {
    pub messages: Vec<Message>,
    pub window: Option<(u64, u64)>,
    /// `None` if the input is acknowledged already.
    pub ticket: Option<Ticket>,
    pub failures: u64,
    pub holds: Holds,
}

impl Work {
    pub(super) fn bytes(&self) -> usize {
        self.messages.iter().map(Message::bytes).sum()
    }

    fn key(&self) -> Option<&[u8]> {
        let message = self.messages.first()?;
        message.ordering_key.as_deref().or_else(|| message.key.as_deref().map(str::as_bytes))
    }

    /// Copies the message, which releases the rest of its batch.
    fn detach(&mut self) {
        if let [Message { value, ordering_key, .. }] = &mut self.messages[..] {
            [value, ordering_key].into_iter().flatten().for_each(|part| *part = Bytes::copy_from_slice(part));
        }
    }
}

/// Whether its properties mark a truncation or a key update, which no other row may pass.
pub(super) fn is_barrier(message: &Message) -> bool {
    let marks = [changes::TRUNCATED, changes::NEW_KEY, changes::OLD_KEY];
    message.properties.iter().any(|(name, _)| marks.contains(&name.as_str()))
}

/// Whether it is the change of a database table. Truncations, key updates and constraints order those across keys.
pub(super) fn is_change(message: &Message) -> bool {
    operation(message).is_some_and(|op| "crudt".contains(op))
        || is_barrier(message)
        || message.schema.as_deref().and_then(changes::Table::from_schema).is_some()
}

pub(super) fn is_truncation(message: &Message) -> bool {
    is_numbered(message) && (message.property(changes::TRUNCATED).is_some() || operation(message) == Some('t'))
}

/// The `op` of a change event.
fn operation(message: &Message) -> Option<char> {
    #[derive(Deserialize)]
    struct Event {
        op: char,
        #[serde(rename = "source")]
        _source: BTreeMap<String, IgnoredAny>,
    }
    serde_json::from_slice::<Event>(message.value.as_deref()?).ok().map(|event| event.op)
}

/// Such messages must be finished in order, or their numbers would have holes.
pub(super) fn is_numbered(message: &Message) -> bool {
    message.property(SEQUENCE).is_some()
}

#[derive(Default)]
pub(super) struct Retries {
    /// By due time, and then by arrival.
    waiting: BTreeMap<(u64, u64), Work>,
    added: u64,
    /// By key: the inputs behind the one that holds it.
    held: BTreeMap<Vec<u8>, VecDeque<Work>>,
    held_count: usize,
    holding_all: usize,
    /// It waits until no key is held.
    barrier: Option<Work>,
    pub bytes: usize,
}

impl Retries {
    pub(super) fn add(&mut self, work: Work, now_ms: u64) {
        let delay = BACKOFF.delay(u32::try_from(work.failures - 1).unwrap_or(u32::MAX)).as_millis() as u64;
        self.schedule(work, now_ms + delay);
    }

    pub(super) fn schedule(&mut self, mut work: Work, due_ms: u64) {
        work.detach();
        self.added += 1;
        self.bytes += work.bytes();
        self.waiting.insert((due_ms, self.added), work);
    }

    /// Makes the messages that depend on a failed input wait for its [`Self::release`].
    pub(super) fn hold_dependents(&mut self, work: &mut Work) {
        if work.holds != Holds::Nothing {
            return;
        }
        if work.messages.iter().any(|message| is_numbered(message) || is_change(message)) {
            work.holds = Holds::All;
            self.holding_all += 1;
        } else if let Some(key) = work.key().filter(|key| !self.held.contains_key(*key)).map(<[u8]>::to_vec) {
            self.held.insert(key.clone(), VecDeque::new());
            work.holds = Holds::Key(key);
        }
    }

    /// Returns a new input, unless it must wait behind another.
    pub(super) fn admit(&mut self, mut work: Work) -> Option<Work> {
        if !self.held.is_empty() && work.messages.iter().any(|message| is_numbered(message) || is_barrier(message)) {
            self.barrier = Some(Work { holds: Holds::All, ..work });
            self.holding_all += 1;
            return None;
        }
        let Some(queue) = work.key().and_then(|key| self.held.get_mut(key)) else { return Some(work) };
        work.detach();
        self.bytes += work.bytes();
        self.held_count += 1;
        queue.push_back(work);
        None
    }

    /// The next input of a key becomes due, and holds the rest.
    pub(super) fn release(&mut self, holds: Holds) {
        match holds {
            Holds::Nothing => (),
            Holds::All => self.holding_all -= 1,
            Holds::Key(key) => match self.held.get_mut(&key).and_then(VecDeque::pop_front) {
                Some(next) => {
                    self.bytes -= next.bytes();
                    self.held_count -= 1;
                    self.schedule(Work { holds: Holds::Key(key), ..next }, 0);
                }
                None => drop(self.held.remove(&key)),
            },
        }
        if let Some(barrier) = self.barrier.take_if(|_| self.held.is_empty()) {
            self.schedule(barrier, 0);
        }
    }

    pub(super) fn holds_all(&self) -> bool {
        self.holding_all > 0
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
        self.waiting.len() + self.held_count >= WAITING_MAX || self.bytes >= WAITING_BYTES_MAX
    }
}
