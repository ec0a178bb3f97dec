//! Process 1 of a container: not the server itself, but its parent.
//!
//! **What**  The kernel protects process 1 from those inside its container: no signal reaches it that it does not catch, not even
//! SIGKILL, so that the watchdog could not end a server that stands still; and whoever loses his parent becomes its child and
//! stays a zombie until it is asked about. So process 1 runs the same command again as its child, passes signals on, buries the
//! dead, and ends as the server ended: then the kernel ends whatever is left in the container.
//!
//! **Not here**  Processes with other numbers (started by a shell, by systemd, by `docker run --init`): they are the server.

use crate::stop;
use rustix::io::Errno;
use rustix::process::{Pid, Signal, WaitOptions, WaitStatus, kill_process, wait};
use std::io;
use std::process::Command;
use tokio::runtime::Builder;
use tokio::signal::unix::{SignalKind, signal};

/// What is passed on to the server, which decides what it means.
const FORWARDED_SIGNALS: [(SignalKind, Signal); 6] = [
    (SignalKind::terminate(), Signal::TERM),
    (SignalKind::interrupt(), Signal::INT),
    (SignalKind::hangup(), Signal::HUP),
    (SignalKind::quit(), Signal::QUIT),
    (SignalKind::user_defined1(), Signal::USR1),
    (SignalKind::user_defined2(), Signal::USR2),
];

/// As process 1, runs this command again as a child and ends when that has ended; otherwise returns at once.
///
/// # Errors
/// When the child cannot be started or waited for.
pub fn supervise_if_pid1() -> io::Result<()> {
    if std::process::id() != 1 {
        return Ok(());
    }
    let runtime = Builder::new_current_thread().enable_io().build()?;
    // Caught before there is a child, so that none is lost.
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
                        // It may have ended just now.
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

/// As a shell says it: 128 and the signal for whoever was killed.
fn exit_code(status: WaitStatus) -> i32 {
    let killed = status.terminating_signal().map(|signal| 128 + signal);
    status.exit_status().or(killed).unwrap_or(stop::EXIT_IO)
}
