//! A watchdog process that kills the server when it is frozen, for example by a signal or a debugger.
//!
//! A frozen process keeps its connections open, so clients wait for it although another node serves their topics. A thread writes
//! heartbeats to a pipe, and a child process kills the server when they stop ([`StallDetector`]); the kernel then closes the
//! connections, as after any `kill -9`. The child exits when the pipe closes.
//!
//! **Out of scope**  A frozen host or process group: the child freezes too, and the detector discounts its own pauses. Restarting
//! the server, which is up to its supervisor.

mod stall_detector;

use crate::ServerConfig;
use crate::clock::Clock;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};
use stall_detector::{Liveness, StallDetector};
use std::io::{self, Read, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// The subcommand that the child runs; its arguments are the server's PID and the limit in milliseconds.
pub const SUBCOMMAND: &str = "watchdog";

/// Heartbeats and checks per limit.
const STEPS: u32 = 10;

/// Starts the child and the heartbeat thread, if a limit is configured. A single-node region must opt in.
///
/// # Errors
/// When the child or the thread cannot be spawned.
pub fn start(config: &ServerConfig) -> io::Result<()> {
    let limit = Duration::from_millis(config.node.watchdog_ms);
    if limit.is_zero() || !(config.node.is_multi_node() || config.node.watchdog_single_node) {
        return Ok(());
    }
    let mut command = Command::new(std::env::current_exe()?);
    command.arg(SUBCOMMAND).arg(std::process::id().to_string()).arg(limit.as_millis().to_string());
    // A separate process group, so that Ctrl-C in a terminal reaches only the server.
    let child = command.stdin(Stdio::piped()).stdout(Stdio::null()).process_group(0).spawn()?;
    std::thread::Builder::new().name("watchdog".to_owned()).spawn(move || send_heartbeats(child, limit / STEPS))?;
    Ok(())
}

#[expect(clippy::disallowed_methods, reason = "a dedicated thread that only sends periodic heartbeats")]
fn send_heartbeats(mut child: Child, every: Duration) {
    let Some(mut pipe) = child.stdin.take() else { return };
    while pipe.write_all(&[0]).is_ok() {
        std::thread::sleep(every);
    }
    let ended = child.wait();
    tracing::warn!("the watchdog has ended ({ended:?}): if this process is stopped, its clients will wait for it");
}

/// The child's main loop. Returns when the server has exited or was killed.
///
/// # Errors
/// When the PID is invalid, or the process may not be signaled.
pub fn watch(process: i32, limit: Duration) -> io::Result<()> {
    let pid = Pid::from_raw(process).ok_or(io::ErrorKind::InvalidInput)?;
    // While the pipe is open the server is alive, so its PID cannot have been reused.
    let process_fd = match pidfd_open(pid, PidfdFlags::empty()) {
        Err(Errno::SRCH) => return Ok(()), // Startup failed immediately.
        opened => opened?,
    };
    let clock = Clock::start();
    let mut detector = StallDetector::new(clock.now().mono, limit);
    let step = limit / STEPS;
    let mut stdin = io::stdin().lock();
    loop {
        let got_heartbeat = is_ready(&stdin, PollFlags::IN, step)?;
        if got_heartbeat && stdin.read(&mut [0; 64])? == 0 {
            return Ok(());
        }
        if detector.check(clock.now().mono, got_heartbeat) == Liveness::Stalled {
            log(&format!(
                "meridian watchdog: process {process} stood still: it is killed, so that its clients find the other nodes \
                 (limit {limit:?})"
            ));
            return Ok(pidfd_send_signal(process_fd, Signal::KILL)?);
        }
    }
}

/// Writes to standard error, unless that would block.
fn log(text: &str) {
    if is_ready(&io::stderr(), PollFlags::OUT, Duration::ZERO).unwrap_or(false) {
        // A failed write means that there is no reader.
        let _ = io::stderr().write_all(format!("{text}\n").as_bytes());
    }
}

/// Waits until the pipe is readable or writable, or until the timeout.
fn is_ready(pipe: &impl std::os::fd::AsFd, how: PollFlags, wait: Duration) -> io::Result<bool> {
    let seconds = i64::try_from(wait.as_secs()).unwrap_or(i64::MAX);
    let wait = Timespec { tv_sec: seconds, tv_nsec: i64::from(wait.subsec_nanos()) };
    match poll(&mut [PollFd::new(pipe, how)], Some(&wait)) {
        Ok(ready) => Ok(ready > 0),
        Err(Errno::INTR) => Ok(false),
        Err(error) => Err(error.into()),
    }
}
