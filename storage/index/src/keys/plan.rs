//! What one run does: how far it compacts, and what retention removes from its result.
//!
//! As in Kafka, retention removes only the start of the log. So an old value never outlives the tombstone that deletes it, and
//! an entry with an old timestamp stays while a newer one precedes it.

use crate::compacted::{KafkaState, LiveEntry};
use base::Position;
use entry::EntryView;
use wire::stored::StoredHead;

/// The default compacts the whole log, and removes no latest value.
#[derive(Clone, Copy, Debug, Default)]
pub struct RunPlan {
    pub scope: Scope,
    pub expiry: Expiry,
    /// The state of the new compacted log before its first entry, if the run follows Kafka's `cleanup.policy`.
    pub kafka: Option<KafkaState>,
}

/// The part of the log that a run compacts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scope {
    /// Up to the stable position.
    #[default]
    All,
    /// Up to this position, or to the horizon if that is later.
    UpTo(Position),
    /// The run only applies its [`Expiry`] to the compacted log.
    Nothing,
}

/// What retention removes from the start of the compacted log.
#[derive(Clone, Copy, Debug, Default)]
pub struct Expiry {
    /// Entries with an earlier time, in Unix milliseconds.
    pub before_ms: u64,
    /// Entries of at most this size in total.
    pub bytes: u64,
}

impl RunPlan {
    /// Whether retention keeps the next entry of the new compacted log. Updates the state either way, and adds the bytes that
    /// were decompressed to `cost`.
    pub(crate) fn retains(&mut self, entry: &LiveEntry, cost: &mut usize) -> bool {
        let Some(state) = &mut self.kafka else { return true };
        let bytes = entry.data.len() as u64;
        if state.bytes == 0 {
            let head = StoredHead::decode(&entry.data.head).ok();
            // A batch without timestamps has the time at which it was stored.
            let published_ms = EntryView::of(&entry.data).ok().map(|view| view.publish_time_ms).filter(|ms| *ms > 0);
            let time_ms = published_ms.or_else(|| head.map(|head| head.broker_timestamp_ms)).unwrap_or(0);
            let time_ms = time_ms.max(entry::decode_record_time_ms(&entry.data, cost));
            if time_ms < self.expiry.before_ms || bytes <= self.expiry.bytes {
                self.expiry.bytes = self.expiry.bytes.saturating_sub(bytes);
                state.start = entry.position.next();
                state.start_offset = head.map_or(0, |head| head.index + 1).max(state.start_offset);
                return false;
            }
            state.first_ms = time_ms;
            state.first_bytes = bytes;
        }
        state.bytes += bytes;
        true
    }
}
