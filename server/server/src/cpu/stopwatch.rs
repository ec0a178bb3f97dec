//! The CPU time of a step on any thread.

use crate::clock::Clock;
use base::Mono;
use context::limits::cpu::LONG_STEP;
use std::cell::Cell;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::time::Duration;

/// The CPU time of the calling thread, as the scheduler accounts it.
pub(crate) fn thread_cpu_time() -> Option<Duration> {
    thread_local! {
        static STATS: Option<File> = File::open("/proc/thread-self/schedstat").ok();
    }
    let mut text = [0; 64];
    let length = STATS.with(|file| file.as_ref()?.read_at(&mut text, 0).ok())?;
    let nanos = str::from_utf8(&text[..length]).ok()?.split(' ').next()?.parse().ok()?;
    Some(Duration::from_nanos(nanos))
}

/// Returns the time since `start`. For a long step it excludes preemption, which takes a system call to find out.
pub(super) fn measure<T>(clock: Clock, start: Mono, step: impl FnOnce() -> T) -> (T, Duration) {
    thread_local! {
        /// The last reading of the CPU time, and when it is too old.
        static SAMPLE: Cell<(Option<Duration>, Mono)> = const { Cell::new((None, Mono(0))) };
    }
    let sample = |now: Mono| {
        if now >= SAMPLE.get().1 {
            SAMPLE.set((thread_cpu_time(), now + LONG_STEP));
        }
        SAMPLE.get().0
    };
    let before = sample(start);
    let output = step();
    let end = clock.mono();
    let elapsed = end.since(start);
    let used = before.filter(|_| elapsed >= LONG_STEP).and_then(|before| sample(end)?.checked_sub(before));
    (output, used.map_or(elapsed, |used| used.min(elapsed)))
}
