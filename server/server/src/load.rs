//! Utilization of the node thread, which decides whether it serves sockets itself.
//!
//! Under low load, reading and writing on the node thread saves two thread wake-ups per message. Under high load the pool threads
//! are awake anyway and the node thread is the bottleneck, so the pool serves the sockets.
//!
//! **Invariants**
//! - I1  the thread becomes idle again only after a whole window of low load, so connections do not flap between threads.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Utilization at which the thread becomes busy.
const BUSY_PERCENT: u128 = 50;
/// Utilization below which it becomes idle again.
const IDLE_PERCENT: u128 = 25;
/// Measurement windows: high load is detected quickly, low load slowly.
const BUSY_WINDOW: Duration = Duration::from_millis(100);
const IDLE_WINDOW: Duration = Duration::from_secs(1);

/// The busy flag, read by connections.
#[derive(Clone, Debug, Default)]
pub(crate) struct Load(Arc<AtomicBool>);

impl Load {
    pub(crate) fn is_busy(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Updated by the node thread.
#[derive(Debug, Default)]
pub(crate) struct LoadMeter {
    load: Load,
    since: Duration,
    worked: Duration,
}

impl LoadMeter {
    /// The shared flag that this meter sets.
    pub(crate) fn load(&self) -> Load {
        self.load.clone()
    }

    /// Records the thread's total busy time `worked` at `now`; both count from the start of the process.
    pub(crate) fn record(&mut self, now: Duration, worked: Duration) {
        let busy = self.load.is_busy();
        let window = now.saturating_sub(self.since);
        if window < if busy { IDLE_WINDOW } else { BUSY_WINDOW } {
            return; // I1
        }
        let share = worked.saturating_sub(self.worked).as_nanos() * 100 / window.as_nanos().max(1);
        self.load.0.store(share >= if busy { IDLE_PERCENT } else { BUSY_PERCENT }, Ordering::Relaxed);
        self.since = now;
        self.worked = worked;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn busy_is_noticed_within_a_tenth_of_a_second_and_idleness_after_one() {
        let mut meter = LoadMeter::default();
        let load = meter.load();
        meter.record(ms(50), ms(50));
        assert!(!load.is_busy(), "too early to tell");
        meter.record(ms(100), ms(60));
        assert!(load.is_busy());
        meter.record(ms(1_000), ms(70));
        assert!(load.is_busy(), "LoadMeter I1: idle, but not for long");
        meter.record(ms(1_100), ms(360));
        assert!(load.is_busy(), "LoadMeter I1: less than busy is not yet idle");
        meter.record(ms(2_200), ms(500));
        assert!(!load.is_busy());
    }
}
