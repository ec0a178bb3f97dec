//! Prefix watches.
//!
//! **Invariants**
//! - I1  a watcher gets every event of its prefixes in revision order, or is closed with a reason and gets no more.
//! - I2  a watcher's queue is bounded by [`QUEUE_MAX`] deliveries and [`QUEUE_BYTES_MAX`] bytes.
//!
//! A received snapshot reaches a watcher as one delivery of the difference (`difference`): the last put of each changed key, and
//! deletions at the snapshot's revision.
//!
//! **Tests**  `watch/tests.rs`, and `tests/store.rs` through the whole store.

use meta_api::{MetaEvent, PagedState, Versioned};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use tokio::sync::mpsc;

/// Deliveries that may wait for one watcher; one holds what one raft entry changed.
pub(crate) const QUEUE_MAX: usize = 4096;
/// Bytes of keys and values that may wait for one watcher. One delivery is taken whatever its size.
pub(crate) const QUEUE_BYTES_MAX: usize = 32 << 20;
/// Maximum concurrent watchers; each state machine of a node uses a handful.
pub(crate) const WATCHERS_MAX: usize = 1024;

/// A watch: the items under the prefixes when it began, and all later changes.
#[derive(Debug)]
pub struct Watch {
    /// The keys under the prefixes at `revision`, in order.
    pub items: Vec<(String, Versioned)>,
    pub revision: u64,
    pub events: WatchReceiver,
}

/// Items as they were when a watch began, which are read on demand. They keep an old snapshot file on disk until they are dropped.
#[derive(Debug)]
pub struct WatchItems {
    state: PagedState,
    prefixes: Vec<String>,
}

impl WatchItems {
    pub(crate) fn new(state: PagedState, prefixes: &[&str]) -> Self {
        Self { state, prefixes: without_overlaps(prefixes.iter().copied()) }
    }

    /// The items in key order. Blocks. An error makes the items before it invalid too.
    pub fn read(&self) -> impl Iterator<Item = Result<(String, Versioned), WatchClosed>> {
        let items = self.prefixes.iter().flat_map(|prefix| self.state.scan(prefix));
        let failure = std::iter::once_with(|| self.state.failure()).flatten();
        items.map(Ok).chain(failure.map(|_| Err(WatchClosed::Stopped)))
    }
}

/// Why a watch ended. To resynchronize, watch again and compare the items.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WatchClosed {
    #[error("the watcher fell behind: its queue is full, so it is closed rather than given gaps")]
    FellBehind,
    #[error("there are {WATCHERS_MAX} watchers already, more are refused")]
    TooMany,
    #[error("this node's metadata log has no space for the leader's entries: free some space on its disk")]
    Behind,
    #[error("the metadata store stopped, or cannot prove that it is current")]
    Stopped,
}

/// Delivers the events that follow [`Watch::items`].
#[derive(Debug)]
pub struct WatchReceiver {
    queue: mpsc::Receiver<Vec<MetaEvent>>,
    gauge: Arc<QueueGauge>,
}

/// State shared by both ends of a watch's queue.
#[derive(Debug, Default)]
struct QueueGauge {
    bytes: AtomicUsize,
    closed: OnceLock<WatchClosed>,
}

#[derive(Debug)]
struct Watcher {
    prefixes: Vec<String>,
    queue: mpsc::Sender<Vec<MetaEvent>>,
    gauge: Arc<QueueGauge>,
}

/// All watchers of one store.
#[derive(Debug, Default)]
pub(crate) struct Watchers {
    list: Vec<Watcher>,
}

impl WatchReceiver {
    /// The deliveries that [`Self::next`] returns without waiting.
    pub fn queued(&self) -> usize {
        self.queue.len()
    }

    /// The next events, in revision order; a revision is never split over two calls. Cancel-safe.
    ///
    /// # Errors
    /// [`WatchClosed`] after the last event that could be delivered without a gap.
    pub async fn next(&mut self) -> Result<Vec<MetaEvent>, WatchClosed> {
        let Some(events) = self.queue.recv().await else {
            return Err(self.gauge.closed.get().copied().unwrap_or(WatchClosed::Stopped));
        };
        self.gauge.bytes.fetch_sub(bytes_of(&events), Ordering::Relaxed);
        Ok(events)
    }
}

impl Watchers {
    /// Adds a watcher of everything that happens from now on.
    ///
    /// # Errors
    /// [`WatchClosed::TooMany`].
    pub(crate) fn add(&mut self, prefixes: &[&str]) -> Result<WatchReceiver, WatchClosed> {
        self.list.retain(|watcher| !watcher.queue.is_closed());
        if self.list.len() >= WATCHERS_MAX {
            return Err(WatchClosed::TooMany);
        }
        let (sender, queue) = mpsc::channel(QUEUE_MAX);
        let gauge = Arc::new(QueueGauge::default());
        let prefixes = prefixes.iter().map(|prefix| (*prefix).to_owned()).collect();
        self.list.push(Watcher { prefixes, queue: sender, gauge: Arc::clone(&gauge) });
        Ok(WatchReceiver { queue, gauge })
    }

    /// Delivers the events to all matching watchers, and closes those whose queue is full.
    pub(crate) fn deliver(&mut self, events: &[MetaEvent]) {
        if !events.is_empty() {
            self.list.retain(|watcher| watcher.send(events));
        }
    }

    pub(crate) fn close_all(&mut self, reason: WatchClosed) {
        for watcher in self.list.drain(..) {
            let _ = watcher.gauge.closed.set(reason);
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.list.len()
    }

    /// All that is watched.
    pub(crate) fn prefixes(&self) -> Vec<String> {
        let open = self.list.iter().filter(|watcher| !watcher.queue.is_closed());
        without_overlaps(open.flat_map(|watcher| &watcher.prefixes).map(String::as_str))
    }
}

impl Watcher {
    /// Queues the matching events; returns whether the watcher stays open.
    fn send(&self, events: &[MetaEvent]) -> bool {
        let concerns = |event: &&MetaEvent| self.prefixes.iter().any(|prefix| event.key.starts_with(prefix.as_str()));
        let events: Vec<MetaEvent> = events.iter().filter(concerns).cloned().collect();
        if events.is_empty() {
            return true;
        }
        assert!(events.is_sorted_by_key(|event| event.revision), "Watch I1: revisions reach a watcher in order");
        let bytes = bytes_of(&events);
        let waiting = self.gauge.bytes.fetch_add(bytes, Ordering::Relaxed);
        let fits = waiting == 0 || waiting + bytes <= QUEUE_BYTES_MAX;
        // Watch I1, I2: full means closed; the receiver reads what it has and then the reason.
        let taken = fits && self.queue.try_send(events).is_ok();
        if !taken {
            let _ = self.gauge.closed.set(WatchClosed::FellBehind);
        }
        taken
    }
}

/// The prefixes in order, without those that are within another.
fn without_overlaps<'a>(prefixes: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut prefixes: Vec<String> = prefixes.map(str::to_owned).collect();
    prefixes.sort();
    prefixes.dedup_by(|later, earlier| later.starts_with(earlier.as_str()));
    prefixes
}

fn bytes_of(events: &[MetaEvent]) -> usize {
    events.iter().map(|event| event.key.len() + event.value.as_ref().map_or(0, |value| value.len())).sum()
}

#[cfg(test)]
mod tests;
