//! A minimal init process for running as PID 1 in a container.
//!
//! The kernel delivers no unhandled signal to PID 1 from inside its container, not even SIGKILL, so the watchdog could not kill a
//! stalled server. PID 1 also inherits orphans and must reap them. It therefore runs the same command as a child, forwards
//! signals, reaps zombies and exits with the server's status; the kernel then kills the rest of the container.
//!
//! **Out of scope**  Other PIDs (started by a shell, systemd or `docker run --init`): such a process is the server itself.

use crate::stop;
use rustix::io::Errno;
use rustix::process::{Pid, Signal, WaitOptions, WaitStatus, kill_process, wait};
use std::io;
use std::process::Command;
use tokio::runtime::Builder;
use tokio::signal::unix::{SignalKind, signal};

/// The signals that are forwarded to the server.
const FORWARDED_SIGNALS: [(SignalKind, Signal); 6] = [
    (SignalKind::terminate(), Signal::TERM),
    (SignalKind::interrupt(), Signal::INT),
    (SignalKind::hangup(), Signal::HUP),
    (SignalKind::quit(), Signal::QUIT),
    (SignalKind::user_defined1(), Signal::USR1),
    (SignalKind::user_defined2(), Signal::USR2),
];

/// As PID 1, runs this command as a child and exits when it does; otherwise returns immediately.
///
/// # Errors
/// When the child cannot be started or waited for.
pub fn supervise_if_pid1() -> io::Result<()> {
    if std::process::id() != 1 {
        return Ok(());
    }
    let runtime = Builder::new_current_thread().enable_io().build()?;
    // Install the handlers before spawning the child, so that no signal is lost.
    let caught = runtime.block_on(async {
        let catch = |(kind, passed)| Ok::<_, io::Error>((signal(kind)?, passed));
        FORWARDED_SIGNALS.into_iter().map(catch).collect::<Result<Vec<_>, _>>()
    })?;
    let child = Command::new(std::env::current_exe()?).args(std::env::args_os().skip(1)).spawn()?;
    let server = i32::try_from(child.id()).ok().and_then(Pid::from_raw).ok_or(io::ErrorKind::InvalidData)?;
    std::thread::Builder::new().name("signals".to_owned()).spawn(move || {
        let mut passing = tokio::task::JoinSet::new();
        for (mut signal, passed) in caught {
            passing.spawn_on(
                async move {
                    while signal.recv().await.is_some() {
                        // The server may just have exited.
                        let _ = kill_process(server, passed);
                    }
                },
                runtime.handle(),
            );
        }
        runtime.block_on(async { while passing.join_next().await.is_some() {} });
    })?;
    loop {
        match wait(WaitOptions::empty()) {
            Ok(Some((process, status))) if process == server => stop::exit_now(exit_code(status)),
            Ok(_) | Err(Errno::INTR) => (),
            Err(error) => return Err(error.into()),
        }
    }
}

/// The exit code as a shell reports it: 128 plus the signal number for a killed process.
fn exit_code(status: WaitStatus) -> i32 {
    let killed = status.terminating_signal().map(|signal| 128 + signal);
    status.exit_status().or(killed).unwrap_or(stop::EXIT_IO)
}
