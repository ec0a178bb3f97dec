//! How far one queue reads ahead.
//!
//! A queue always holds its first message, whose TTL it must know. Beyond that, it reads about as many as it uses in a second, so
//! these windows together are bounded by the service's throughput. `Queue::wants_full_read_ahead` says when it reads further.

use crate::queues::limits::READ_AHEAD_MESSAGES;
use base::Mono;
use std::time::Duration;

/// The count of recently used messages halves in this time.
const HALF_LIFE: Duration = Duration::from_millis(250);
/// The first request of a queue that reads in full. Requests grow with the window, so that all queues together cannot have
/// requested much more than the budget when it runs out.
const FIRST_REQUEST_ENTRIES: usize = 8;

/// The size up to which a queue fills its window.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Extent {
    /// What it is about to use.
    #[default]
    Paced,
    Full,
}

/// What a queue knows of the entries in its backlog.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Content {
    /// It has seen only single messages that were due, so it can count them without reading.
    #[default]
    Plain,
    /// They may be batches, not due, or filtered. It reads them to count them.
    Mixed,
    /// The same, but it has released them, and reads them again only for a client.
    MixedReleased,
}

#[derive(Default)]
pub(crate) struct ReadAhead {
    pub extent: Extent,
    pub content: Content,
    /// A client has asked for messages since the queue was last idle.
    pub is_in_use: bool,
    /// Some message has had a TTL of its own.
    pub has_expirations: bool,
    /// When a message last left the window, or a client asked for one.
    pub used_at: Mono,
    /// The read limit that the host has, and the highest since the reads were last cancelled.
    pub limit: u64,
    pub peak_limit: u64,
    /// The ready messages at the last update, and those that have arrived since.
    held: usize,
    recently_used: usize,
    halved_at: Mono,
}

impl ReadAhead {
    pub(crate) fn on_received(&mut self) {
        self.held += 1;
    }

    pub(crate) fn on_released(&mut self) {
        self.held = self.held.saturating_sub(1);
    }

    pub(crate) fn on_request(&mut self, now: Mono) {
        self.is_in_use = true;
        self.used_at = now;
    }

    /// The backlog has an entry that only reading can count.
    pub(crate) fn on_mixed_entry(&mut self) {
        if self.content == Content::Plain {
            self.content = Content::Mixed;
        }
    }

    /// Counts the messages that have left the window, or were discarded on arrival.
    pub(crate) fn update(&mut self, ready: usize, now: Mono) {
        let elapsed = now.since(self.halved_at);
        if elapsed >= HALF_LIFE {
            let halvings = u32::try_from(elapsed.as_millis() / HALF_LIFE.as_millis()).unwrap_or(u32::MAX);
            self.recently_used = self.recently_used.checked_shr(halvings).unwrap_or(0);
            self.halved_at = now;
        }
        let used = self.held.saturating_sub(ready);
        self.held = ready;
        if used > 0 {
            self.recently_used += used;
            self.used_at = now;
        }
    }

    pub(crate) fn is_moving(&self) -> bool {
        self.recently_used > 0
    }

    /// The number of ready messages at which the queue pauses.
    pub(crate) fn target(&self) -> usize {
        match self.extent {
            Extent::Paced => self.paced(),
            Extent::Full => READ_AHEAD_MESSAGES,
        }
    }

    /// How many entries to request at a time. It is a power of two, so that it changes rarely.
    pub(crate) fn request_size(&self) -> u64 {
        let entries = match self.extent {
            Extent::Paced => self.paced(),
            Extent::Full => self.paced().max(self.held).clamp(FIRST_REQUEST_ENTRIES, READ_AHEAD_MESSAGES),
        };
        entries.next_power_of_two() as u64
    }

    /// Whether the host may have requested many entries that have not arrived.
    pub(crate) fn has_large_request(&self) -> bool {
        self.peak_limit > 4 * FIRST_REQUEST_ENTRIES as u64
    }

    fn paced(&self) -> usize {
        (2 * self.recently_used).clamp(1, READ_AHEAD_MESSAGES)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn use_messages(read_ahead: &mut ReadAhead, count: usize, now: Mono) {
        (0..count).for_each(|_| read_ahead.on_received());
        read_ahead.update(0, now);
    }

    #[test]
    fn the_target_grows_with_use_and_returns_to_one_message() {
        let mut read_ahead = ReadAhead::default();
        assert_eq!(read_ahead.target(), 1);
        use_messages(&mut read_ahead, 4, Mono(0));
        assert_eq!(read_ahead.target(), 8);
        use_messages(&mut read_ahead, 0, Mono(0) + HALF_LIFE);
        assert_eq!(read_ahead.target(), 4);
        use_messages(&mut read_ahead, 1_000, Mono(0) + HALF_LIFE);
        assert_eq!(read_ahead.target(), READ_AHEAD_MESSAGES);
        use_messages(&mut read_ahead, 0, Mono(0) + Duration::from_secs(60));
        assert_eq!(read_ahead.target(), 1);
    }

    #[test]
    fn a_released_message_is_not_a_used_one() {
        let mut read_ahead = ReadAhead::default();
        read_ahead.on_received();
        read_ahead.on_released();
        read_ahead.update(0, Mono(0));
        assert!(!read_ahead.is_moving());
    }
}
