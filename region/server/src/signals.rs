//! What signals do to a server.
//!
//! | signal | what happens |
//! |---|---|
//! | SIGTERM, SIGINT | the server closes its topics and ends with 0; before it was ready, there is nothing to close |
//! | SIGHUP | certificates that changed are read at once ([`reloads`]); when it says that the terminal is gone, as SIGTERM |
//! | SIGUSR1, SIGUSR2 | nothing, and the log says so |
//! | SIGPIPE, SIGXFSZ | nothing: whoever writes gets an error |
//! | SIGQUIT | the process ends at once, with a core dump where the system keeps them: to see where it hangs |
//!
//! **States**  Starting → Serving → Stopping. A signal that comes while the server starts ends the process there and then,
//! however long it would still have waited for others: what is on disk withstands that.
//!
//! **Not here**  What the server does to stop (`boot`), signals to process 1 (`init`).

use crate::stop;
use std::io::{self, IsTerminal};
use std::sync::{Arc, Condvar, LazyLock, Mutex, MutexGuard, PoisonError};
use tokio::runtime::Builder;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{Notify, watch};

/// A file has reached the size that the process may give to one (`ulimit -f`). Linux' number for it on all common machines.
const FILE_TOO_LARGE: SignalKind = SignalKind::from_raw(25);

static RELOADS: LazyLock<watch::Sender<()>> = LazyLock::new(watch::Sender::default);
static STOP: Notify = Notify::const_new();
/// What the log names in place of a signal.
const ADMIN_REQUEST: &str = "a request of the admin API";

/// Does what SIGTERM does.
pub(crate) fn request_shutdown() {
    STOP.notify_one();
}

/// Tells when SIGHUP asks for files to be read again; requests that come before the next call count as one.
#[derive(Debug)]
pub struct Reloads {
    receiver: watch::Receiver<()>,
}

/// Requests to read files again, from now on.
pub fn reloads() -> Reloads {
    Reloads { receiver: RELOADS.subscribe() }
}

impl Reloads {
    /// Resolves when somebody asks. May be dropped and called again.
    pub async fn next(&mut self) {
        if self.receiver.changed().await.is_err() {
            std::future::pending::<()>().await; // Never: the sender lives as long as the process.
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Starting,
    Serving,
    Stopping,
}

/// The signals of this process, caught.
#[derive(Clone, Debug)]
pub struct Signals {
    phase: Arc<(Mutex<Phase>, Condvar)>,
}

impl Signals {
    /// Catches the signals from now on; to be called before anything that may take long.
    ///
    /// # Errors
    /// When the system gives no thread, or refuses to have a signal caught.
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

    /// The server answers; to be called before anybody is told so, who may stop it at once.
    pub fn set_serving(&self) {
        let mut phase = self.lock();
        if *phase == Phase::Starting {
            *phase = Phase::Serving;
        }
    }

    /// Returns when the server is asked to stop.
    pub fn wait_for_stop(&self) {
        drop(self.phase.1.wait_while(self.lock(), |phase| *phase != Phase::Stopping));
    }

    async fn run(self, mut streams: SignalStreams, had_terminal: bool) {
        loop {
            match streams.next().await {
                "SIGHUP" if had_terminal && !io::stderr().is_terminal() => self.stop("SIGHUP: the terminal is gone"),
                "SIGHUP" => {
                    // Whoever does not listen yet begins with a look.
                    RELOADS.send_replace(());
                    tracing::info!("SIGHUP: certificates are read if they changed");
                }
                name @ ("SIGTERM" | "SIGINT" | ADMIN_REQUEST) => self.stop(name),
                name => tracing::info!("{name}: nothing to do; SIGTERM stops the server"),
            }
        }
    }

    fn stop(&self, reason: &str) {
        let mut phase = self.lock();
        match *phase {
            Phase::Starting => {
                tracing::info!("{reason}: stopped before the server was ready");
                stop::exit_now(0);
            }
            Phase::Serving => tracing::info!("{reason}: stopping"),
            Phase::Stopping => (),
        }
        *phase = Phase::Stopping;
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
    /// Caught so that it does not end the process.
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
