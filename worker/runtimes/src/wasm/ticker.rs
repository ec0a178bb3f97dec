//! Time slices: a thread advances the engine's epoch while guests run, and a guest yields at each new epoch.
//!
//! Fuel cannot do this, because it does not count the time of WASI calls and page faults.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::thread::{self, Thread};
use std::time::Duration;
use wasmtime::Engine;

const TICK: Duration = Duration::from_micros(500);

#[derive(Default)]
struct Shared {
    running_guests: AtomicUsize,
    ticks: AtomicU64,
    is_stopped: AtomicBool,
}

pub(crate) struct Ticker {
    shared: Arc<Shared>,
    thread: Thread,
}

impl Ticker {
    pub(crate) fn start(engine: Engine) -> std::io::Result<Self> {
        let shared = Arc::<Shared>::default();
        let for_thread = shared.clone();
        let handle = thread::Builder::new().name("wasm-ticker".to_owned()).spawn(move || tick(&for_thread, &engine))?;
        Ok(Self { shared, thread: handle.thread().clone() })
    }

    /// Keeps the epoch advancing during `run`.
    pub(crate) fn during<T>(&self, run: impl FnOnce() -> T) -> T {
        if self.shared.running_guests.fetch_add(1, Ordering::SeqCst) == 0 {
            self.thread.unpark();
        }
        let result = run();
        self.shared.running_guests.fetch_sub(1, Ordering::SeqCst);
        result
    }

    pub(crate) fn ticks(&self) -> u64 {
        self.shared.ticks.load(Ordering::Relaxed)
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        self.shared.is_stopped.store(true, Ordering::SeqCst);
        self.thread.unpark();
    }
}

#[expect(clippy::disallowed_methods, reason = "tokio's timers do not fire while guests occupy all of its threads")]
fn tick(shared: &Shared, engine: &Engine) {
    while !shared.is_stopped.load(Ordering::SeqCst) {
        if shared.running_guests.load(Ordering::SeqCst) == 0 {
            thread::park();
        }
        thread::sleep(TICK);
        shared.ticks.fetch_add(1, Ordering::Relaxed);
        engine.increment_epoch();
    }
}
