//! Tumbling and sliding windows of one instance.
//!
//! Each message has a position on the window's clock. Windows end at the multiples of the sliding interval, and empty ones are
//! skipped. Waiting messages are rows of the state, so their input is acknowledged at once, and a window can be of any duration.
//!
//! **Invariants**
//! - I1  after [`Windows::save`], [`Windows::load`] continues with the same windows.
//!
//! **Tests**  `window/tests.rs`.

#[cfg(test)]
mod tests;

use crate::abi::{Reader, encode_message, put_field};
use crate::message::Message;
use crate::state::{Change, State, VALUE_BYTES_MAX};
use base::TopicName;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Clock {
    Count,
    ProcessingTime,
    /// The message's event time, or else its publish time.
    EventTime {
        lag_ms: u64,
        late_topic: TopicName,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WindowSpec {
    pub length: u64,
    pub slide: u64,
    pub clock: Clock,
}

impl WindowSpec {
    pub fn late_topic(&self) -> Option<&TopicName> {
        if let Clock::EventTime { late_topic, .. } = &self.clock { Some(late_topic) } else { None }
    }
}

/// A partition that has delivered nothing for this long no longer holds back the windows by event time.
const IDLE_MS: u64 = 10_000;
/// An event time further in the future is wrong, and would make all later messages late.
const CLOCK_SKEW_MAX_MS: u64 = 60_000;

/// A position on the clock, and the order of arrival.
type Slot = (u64, u64);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Progress {
    received: u64,
    /// The end of the last completed window.
    completed: u64,
    latest_event_ms: u64,
}

#[derive(Debug)]
pub struct Windows {
    spec: WindowSpec,
    prefix: String,
    /// Each message, with the number of its rows.
    waiting: BTreeMap<Slot, (Message, usize)>,
    bytes: usize,
    progress: Progress,
    saved_progress: Progress,
    unsaved: Vec<Slot>,
    removals: Vec<Change>,
    /// For each partition, its latest event time and when its last message arrived.
    partitions: BTreeMap<Arc<str>, (u64, u64)>,
}

impl Windows {
    /// # Errors
    /// The stored progress cannot be read.
    pub fn load(spec: WindowSpec, instance: u32, state: &State) -> Result<Self, String> {
        let prefix = format!("w/{instance}/");
        let mut rows = state.rows_under(&prefix);
        let progress = rows.remove(&prefix).map(|row| serde_json::from_slice(&row)).transpose();
        let progress: Progress =
            progress.map_err(|error| format!("the stored windows are damaged: {error}"))?.unwrap_or_default();
        let mut pieces = BTreeMap::<Slot, Vec<Bytes>>::new();
        for (row, piece) in rows {
            let mut numbers = row[prefix.len()..].split('/').filter_map(|number| number.parse().ok());
            pieces.entry(numbers.next().zip(numbers.next()).unwrap_or_default()).or_default().push(piece);
        }
        // After a failover, the last transaction may have arrived in part.
        let whole = |(slot, pieces): (Slot, Vec<Bytes>)| Some((slot, (decode(&pieces.concat()).ok()?, pieces.len())));
        let waiting: BTreeMap<_, _> = pieces.into_iter().filter_map(whole).collect();
        let received = waiting.keys().map(|(_, order)| order + 1).fold(progress.received, u64::max);
        Ok(Self {
            spec,
            prefix,
            bytes: waiting.values().map(|(message, _)| message.bytes()).sum(),
            waiting,
            progress: Progress { received, ..progress },
            saved_progress: progress,
            unsaved: Vec::new(),
            removals: Vec::new(),
            partitions: BTreeMap::new(),
        })
    }

    /// Makes windows by event time wait for this partition, because it is new or has messages queued.
    pub fn expect(&mut self, partition: Arc<str>, now_ms: u64) {
        self.partitions.entry(partition).or_default().1 = now_ms;
    }

    /// Adds a message, or returns it if a window that it belongs to is completed, or its time is wrong.
    pub fn add(&mut self, mut message: Message, now_ms: u64) -> Option<Message> {
        let position = match self.spec.clock {
            Clock::Count => self.progress.received,
            Clock::ProcessingTime => now_ms.max(self.progress.completed),
            Clock::EventTime { .. } => {
                let time = if message.event_time_ms > 0 { message.event_time_ms } else { message.publish_time_ms };
                if time > now_ms + CLOCK_SKEW_MAX_MS {
                    return Some(message);
                }
                let (latest, arrived) = self.partitions.entry(Arc::clone(&message.topic)).or_default();

                *latest = time.min(now_ms).max(*latest);
                *arrived = now_ms;
                self.progress.latest_event_ms = self.progress.latest_event_ms.max(*latest);
                time
            }
        };
        if position < self.progress.completed {
            return Some(message);
        }
        // The copy releases the rest of the message's batch.
        message.value = message.value.map(|value| Bytes::copy_from_slice(&value));
        message.ordering_key = None;
        let slot = (position, self.progress.received);
        self.progress.received += 1;
        self.bytes += message.bytes();
        self.waiting.insert(slot, (message, 0));
        self.unsaved.push(slot);
        None
    }

    fn next_end(&self) -> Option<u64> {
        let ((first, _), _) = self.waiting.first_key_value()?;
        Some((self.progress.completed.max(*first) / self.spec.slide + 1) * self.spec.slide)
    }

    /// When the next window is due if no message arrives, in Unix milliseconds; 0 if it is due whatever the time.
    pub fn due_at(&self) -> Option<u64> {
        let end = self.next_end()?;
        match self.spec.clock {
            Clock::Count => (end <= self.progress.received).then_some(0),
            Clock::ProcessingTime => Some(end),
            Clock::EventTime { lag_ms, .. } => (end + lag_ms <= self.progress.latest_event_ms).then(|| {
                let behind = self.partitions.values().filter(|(latest, _)| *latest < end + lag_ms);
                behind.map(|(_, arrived)| arrived + IDLE_MS).max().unwrap_or(0)
            }),
        }
    }

    /// The start and the exclusive end of the next window, and its messages.
    pub fn peek(&self) -> Option<((u64, u64), Vec<Message>)> {
        let end = self.next_end()?;
        let messages = self.waiting.range(..(end, 0)).map(|(_, (message, _))| message.clone());
        Some(((end.saturating_sub(self.spec.length), end), messages.collect()))
    }

    /// Ends the next window, and drops the messages that no later window has.
    pub fn complete(&mut self) {
        let Some(end) = self.next_end() else { return };
        self.progress.completed = end;
        let kept = self.waiting.split_off(&((end + self.spec.slide).saturating_sub(self.spec.length), 0));
        for (slot, (message, rows)) in std::mem::replace(&mut self.waiting, kept) {
            self.bytes -= message.bytes();
            self.removals.extend((0..rows).map(|piece| (row(&self.prefix, slot, piece), None)));
        }
    }

    /// The changes of the state since the last call.
    pub fn save(&mut self) -> Vec<Change> {
        let mut changes = Vec::new();
        for slot in std::mem::take(&mut self.unsaved) {
            let Some((message, rows)) = self.waiting.get_mut(&slot) else { continue };
            let encoded = encode(message);
            for piece in encoded.chunks(VALUE_BYTES_MAX) {
                changes.push((row(&self.prefix, slot, *rows), Some(encoded.slice_ref(piece))));
                *rows += 1;
            }
        }
        if std::mem::replace(&mut self.saved_progress, self.progress) != self.progress {
            changes.push((self.prefix.clone(), serde_json::to_vec(&self.progress).ok().map(Bytes::from)));
        }
        changes.append(&mut self.removals);
        changes
    }

    /// The size of the waiting messages.
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

fn row(prefix: &str, (position, order): Slot, piece: usize) -> String {
    format!("{prefix}{position}/{order}/{piece:03}")
}

fn encode(message: &Message) -> Bytes {
    let mut out = vec![u8::from(message.key_is_binary)];
    encode_message(message, &mut out);
    put_field(message.schema.as_ref().and_then(|schema| serde_json::to_vec(schema).ok()).as_deref(), &mut out);
    out.into()
}

fn decode(row: &[u8]) -> Result<Message, String> {
    let mut input = Reader(row);
    let key_is_binary = input.byte()? != 0;
    let message = input.message()?;
    Ok(Message { key_is_binary, schema: input.field()?.and_then(|json| serde_json::from_slice(json).ok()), ..message })
}
