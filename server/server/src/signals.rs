//! Signal handling.
//!
//! | signal | effect |
//! |---|---|
//! | SIGINT | closes the topics and exits with code 0; during startup there is nothing to close |
//! | SIGTERM | the same, after the wait of `[node] stop_wait_seconds` for the region (`boot::stop_wait`) |
//! | SIGHUP | reloads changed certificates at once ([`reloads`]); acts as SIGINT if the terminal is gone |
//! | SIGUSR1, SIGUSR2 | logged and ignored |
//! | SIGPIPE, SIGXFSZ | ignored: the write returns an error |
//! | SIGQUIT | exits at once, with a core dump if enabled, to diagnose a hang |
//!
//! **States**  Starting → Serving → (Terminating →) Stopping. A stop signal during startup exits immediately, even while waiting for
//! other nodes: the data on disk is crash-safe.
//!
//! **Out of scope**  The shutdown sequence (`boot`), signals to PID 1 (`init`).

use crate::stop;
use std::io::{self, IsTerminal};
use std::sync::{Arc, Condvar, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::runtime::Builder;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{Notify, watch};

/// SIGXFSZ: a file reached the size limit (`ulimit -f`). The number is the same on all common Linux architectures.
const FILE_TOO_LARGE: SignalKind = SignalKind::from_raw(25);

static RELOADS: LazyLock<watch::Sender<()>> = LazyLock::new(watch::Sender::default);
static STOP: Notify = Notify::const_new();
/// Logged in place of a signal name.
const ADMIN_REQUEST: &str = "a request of the admin API";

/// Starts a graceful shutdown, like SIGINT.
pub(crate) fn request_shutdown() {
    STOP.notify_one();
}

/// A stream of SIGHUP reload requests; those that arrive between calls are coalesced.
#[derive(Debug)]
pub struct Reloads {
    receiver: watch::Receiver<()>,
}

/// Subscribes to reload requests.
pub fn reloads() -> Reloads {
    Reloads { receiver: RELOADS.subscribe() }
}

impl Reloads {
    /// Waits for the next request. Cancel-safe.
    pub async fn next(&mut self) {
        if self.receiver.changed().await.is_err() {
            std::future::pending::<()>().await; // Unreachable: the sender is static.
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Starting,
    Serving,
    /// SIGTERM has arrived. The server may wait for its region before it stops.
    Terminating,
    Stopping,
}

/// The process's signal handlers.
#[derive(Clone, Debug)]
pub struct Signals {
    phase: Arc<(Mutex<Phase>, Condvar)>,
}

impl Signals {
    /// Installs the handlers; call it before anything that may take long.
    ///
    /// # Errors
    /// When a thread or a signal handler cannot be created.
    pub fn install() -> io::Result<Self> {
        let signals = Self { phase: Arc::new((Mutex::new(Phase::Starting), Condvar::new())) };
        let runtime = Builder::new_current_thread().enable_io().build()?;
        let streams = runtime.block_on(async { SignalStreams::all() })?;
        let own = signals.clone();
        let had_terminal = io::stderr().is_terminal();
        let run = async move { own.run(streams, had_terminal).await };
        std::thread::Builder::new().name("signals".to_owned()).spawn(move || runtime.block_on(run))?;
        Ok(signals)
    }

    /// Marks the server as ready. Call it before announcing readiness, because a stop may follow immediately.
    pub fn set_serving(&self) {
        let mut phase = self.lock();
        if *phase == Phase::Starting {
            *phase = Phase::Serving;
        }
    }

    /// Returns when the server is asked to stop.
    pub fn wait_for_stop(&self) {
        drop(self.phase.1.wait_while(self.lock(), |phase| *phase < Phase::Terminating));
    }

    /// Whether the server is told to stop without further delay within this time.
    pub(crate) fn must_stop_within(&self, time: Duration) -> bool {
        let waited = self.phase.1.wait_timeout_while(self.lock(), time, |phase| *phase != Phase::Stopping);
        let (phase, _) = waited.unwrap_or_else(PoisonError::into_inner);
        *phase == Phase::Stopping
    }

    async fn run(self, mut streams: SignalStreams, had_terminal: bool) {
        loop {
            match streams.next().await {
                "SIGHUP" if had_terminal && !io::stderr().is_terminal() => {
                    self.stop("SIGHUP: the terminal is gone", Phase::Stopping);
                }
                "SIGHUP" => {
                    // Tasks that subscribe later poll once at their start.
                    RELOADS.send_replace(());
                    tracing::info!("SIGHUP: certificates are read if they changed");
                }
                name @ "SIGTERM" => self.stop(name, Phase::Terminating),
                name @ ("SIGINT" | ADMIN_REQUEST) => self.stop(name, Phase::Stopping),
                name => tracing::info!("{name}: nothing to do; SIGTERM stops the server"),
            }
        }
    }

    fn stop(&self, reason: &str, next: Phase) {
        let mut phase = self.lock();
        match *phase {
            Phase::Starting => {
                tracing::info!("{reason}: stopped before the server was ready");
                stop::exit_now(0);
            }
            Phase::Serving => tracing::info!("{reason}: stopping"),
            Phase::Terminating | Phase::Stopping => (),
        }
        *phase = next.max(*phase);
        self.phase.1.notify_all();
    }

    fn lock(&self) -> MutexGuard<'_, Phase> {
        self.phase.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct SignalStreams {
    terminate: Signal,
    interrupt: Signal,
    hang_up: Signal,
    user_1: Signal,
    user_2: Signal,
    /// Handled so that it does not kill the process.
    _file_too_large: Signal,
}

impl SignalStreams {
    fn all() -> io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            hang_up: signal(SignalKind::hangup())?,
            user_1: signal(SignalKind::user_defined1())?,
            user_2: signal(SignalKind::user_defined2())?,
            _file_too_large: signal(FILE_TOO_LARGE)?,
        })
    }

    async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
            _ = self.hang_up.recv() => "SIGHUP",
            _ = self.user_1.recv() => "SIGUSR1",
            _ = self.user_2.recv() => "SIGUSR2",
            () = STOP.notified() => ADMIN_REQUEST,
        }
    }
}
