//! Send window: sent and unacknowledged entries, and the skipped ones between them.
//!
//! **Invariants**
//! - I1  positions ascend.
//! - I2  no two skipped items are adjacent, so items ≤ 2 × sent entries + 1.

use crate::LinkOptions;
use base::{Mono, Position};
use std::collections::VecDeque;
use std::time::Duration;

/// A fast link may queue what the connection takes from it in this time, so that its reads are large and overlap with sending.
const QUEUE_TIME: Duration = Duration::from_millis(20);

/// A sent entry, or the last of several consecutive skipped entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WindowItem {
    pub(crate) position: Position,
    /// The position that the remote knows it by: the same, or an alias.
    pub(crate) sent_as: Position,
    pub(crate) messages_end: u64,
    pub(crate) published_ms: u64,
    /// Window bytes; `None` for a skipped entry.
    pub(crate) cost: Option<u64>,
}

/// The items removed from the front of the window.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Popped {
    /// The last item removed, sent or skipped.
    pub(crate) last: Option<WindowItem>,
    /// The last sent one among them.
    pub(crate) last_sent: Option<Position>,
}

/// How fast the connection takes a link's entries.
#[derive(Debug, Default)]
struct DrainRate {
    /// Bytes per [`QUEUE_TIME`] in the last sample.
    rate: u64,
    sample_start: Mono,
    sample_bytes: u64,
}

impl DrainRate {
    fn record(&mut self, now: Mono, bytes: u64) {
        self.sample_bytes = self.sample_bytes.saturating_add(bytes);
        let elapsed = now.since(self.sample_start);
        if elapsed >= QUEUE_TIME {
            let rate = u128::from(self.sample_bytes) * QUEUE_TIME.as_nanos() / elapsed.as_nanos();
            *self = Self { rate: u64::try_from(rate).unwrap_or(u64::MAX), sample_start: now, sample_bytes: 0 };
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Window {
    items: VecDeque<WindowItem>,
    bytes: u64,
    sent: usize,
    credit: u64,
    /// The part of `bytes` that may still be in the connection's send queue.
    queued: u64,
    /// Boxed, because most links are idle.
    drain: Option<Box<DrainRate>>,
}

impl Window {
    pub(crate) fn push(&mut self, item: WindowItem) {
        if let Some(last) = self.items.back_mut() {
            assert!(last.position < item.position, "Window I1: positions ascend, {last:?} then {item:?}");
            if last.cost.is_none() && item.cost.is_none() {
                *last = item; // I2
                return;
            }
        }
        if let Some(cost) = item.cost {
            self.bytes += cost;
            self.queued += cost;
            self.sent += 1;
        }
        self.items.push_back(item);
    }

    /// Takes from the front what is acknowledged, and skipped items that nothing unacknowledged precedes.
    pub(crate) fn pop_acked(&mut self, acked: Option<Position>) -> Popped {
        let mut popped = Popped::default();
        while let Some(&item) = self.items.front() {
            if let Some(cost) = item.cost {
                if acked < Some(item.sent_as) {
                    break;
                }
                self.bytes -= cost;
                self.sent -= 1;
                popped.last_sent = Some(item.sent_as);
            }
            popped.last = Some(item);
            self.items.pop_front();
        }
        self.queued = self.queued.min(self.bytes);
        debug_assert!(self.sent > 0 || self.bytes == 0, "Window: only sent entries have bytes");
        popped
    }

    /// Removes the items after `watermark`: they will be read and sent again.
    pub(crate) fn truncate_after(&mut self, watermark: Position) {
        while let Some(&item) = self.items.back()
            && item.position > watermark
        {
            self.items.pop_back();
            if let Some(cost) = item.cost {
                self.bytes -= cost;
                self.sent -= 1;
            }
        }
        self.queued = self.queued.min(self.bytes);
    }

    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }

    pub(crate) fn set_credit(&mut self, credit_bytes: u64) {
        self.credit = credit_bytes;
    }

    /// Records bytes that have left the connection's send queue.
    pub(crate) fn record_dequeued(&mut self, now: Mono, bytes: u64) {
        self.queued = self.queued.saturating_sub(bytes);
        self.drain.get_or_insert_default().record(now, bytes);
    }

    fn queue_limit(&self, options: &LinkOptions) -> u64 {
        let drained = self.drain.as_ref().map_or(0, |drain| drain.rate);
        drained.min(options.read_bytes_max).max(options.queued_bytes_max)
    }

    /// Whether an entry of this cost may be sent: within the bounds, or alone when it is larger than they are.
    pub(crate) fn has_room_for(&self, cost: u64, options: &LinkOptions) -> bool {
        let bound = options.window_bytes_max.min(self.credit);
        let fits = self.bytes + cost <= bound && self.queued < self.queue_limit(options);
        bound > 0 && (self.sent == 0 || fits)
    }

    /// Bytes worth reading now: the free window, or 0 while the send queue is nearly full.
    pub(crate) fn room(&self, options: &LinkOptions) -> u64 {
        let room = options.window_bytes_max.min(self.credit).saturating_sub(self.bytes);
        let limit = self.queue_limit(options);
        let ahead = limit.saturating_sub(self.queued);
        // Waiting for a quarter of the queue avoids many small reads. With nothing in flight no frame would end that wait.
        if ahead < limit / 4 && self.sent > 0 {
            return 0;
        }
        room.min(ahead.max(1))
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(crate) fn has_sent(&self) -> bool {
        self.sent > 0
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// When the oldest unacknowledged entry was published, Unix milliseconds.
    pub(crate) fn oldest_ms(&self) -> Option<u64> {
        self.items.iter().find(|item| item.cost.is_some()).map(|item| item.published_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_grow_on_a_fast_connection_and_shrink_when_it_slows_down() {
        let mut window = Window::default();
        let options = LinkOptions::standard();
        window.set_credit(u64::MAX);
        for (periods, bytes, room) in
            [(1, 1 << 20, 1 << 20), (2, 9 << 20, options.read_bytes_max), (50, 1 << 20, options.queued_bytes_max)]
        {
            window.record_dequeued(Mono(0) + QUEUE_TIME * periods, bytes);
            assert_eq!(window.room(&options), room);
        }
    }
}
