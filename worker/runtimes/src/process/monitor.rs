//! The thread that owns a child process: it starts it, holds it to its limits, kills it and removes its directory.
//!
//! It is a thread and not a task because the kernel kills the child when the *thread* that started it exits.

use crate::memory::{EXHAUSTED, POOL};
use crate::process::launch::SCRATCH;
use functions::guest::{Limits, Usage};
use rustix::process::{Pid, Signal, kill_process};
use std::convert::Infallible;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Child, Command};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::time::Instant;

const DISK_INTERVAL: Duration = Duration::from_secs(5);
const THREADS_MAX: u64 = 256;
const FILES_MAX: u64 = 200_000;

#[derive(Clone)]
pub(crate) enum Exit {
    /// By itself, with this status.
    Exited(String),
    /// The monitor killed it, or could not start it, for this reason.
    Killed(String),
}

/// Dropping it kills the process.
pub(crate) struct Monitor {
    usage: watch::Receiver<Usage>,
    exit: watch::Receiver<Option<Exit>>,
    _alive: SyncSender<Infallible>,
}

impl Monitor {
    /// The first `startup_cpu` of CPU time is not throttled.
    pub(crate) fn spawn(
        mut command: Command,
        directory: TempDir,
        limits: Limits,
        startup_cpu: Duration,
    ) -> io::Result<Self> {
        let (usage_sender, usage) = watch::channel(Usage::default());
        let (exit_sender, exit) = watch::channel(None);
        let (_alive, dropped) = sync_channel(0);
        std::thread::Builder::new().name("monitor".to_owned()).spawn(move || {
            let child = command.spawn();
            // Closes the worker's copies of the child's file descriptors.
            drop(command);
            let exit = child.and_then(|mut child| {
                let scratch = directory.path().join(SCRATCH);
                let exit = enforce(&mut child, &scratch, &limits, startup_cpu, &usage_sender, &dropped);
                child.kill().and_then(|()| child.wait()).and(exit)
            });
            exit_sender.send_replace(Some(exit.unwrap_or_else(|error| Exit::Killed(process_error(error)))));
        })?;
        Ok(Self { usage, exit, _alive })
    }

    pub(crate) fn usage(&self) -> Usage {
        *self.usage.borrow()
    }

    pub(crate) async fn exit(&mut self) -> Exit {
        let exit = self.exit.wait_for(Option::is_some).await.ok().and_then(|exit| exit.clone());
        exit.unwrap_or_else(|| Exit::Exited("unknown status".to_owned()))
    }
}

pub(crate) fn process_error(error: io::Error) -> String {
    format!(
        "the worker cannot run a process: {error}; ask the operator to check its limits on processes and open files"
    )
}

pub(crate) fn memory_error(limit: u64) -> String {
    format!("the function exceeded its memory limit of {} MiB; use less memory, or raise --ram", limit >> 20)
}

fn enforce(
    child: &mut Child,
    scratch: &Path,
    limits: &Limits,
    startup_cpu: Duration,
    usage: &watch::Sender<Usage>,
    dropped: &Receiver<Infallible>,
) -> io::Result<Exit> {
    let mut budget = CpuBudget { cores: f64::from(limits.cpu_millis) / 1000.0, seconds: startup_cpu.as_secs_f64() };
    let mut sampled_at = Instant::now();
    let mut disk_checked_at = Instant::now();
    let mut was_throttled = false;
    let mut reservation = POOL.reserve();
    while dropped.recv_timeout(reservation.sample_interval()) == Err(RecvTimeoutError::Timeout) {
        if let Some(status) = child.try_wait()? {
            return Ok(Exit::Exited(status.to_string()));
        }
        let stat = std::fs::read(format!("/proc/{}/stat", child.id()))?;
        let (sample, threads) = parse_stat(&String::from_utf8_lossy(&stat)).ok_or(io::ErrorKind::InvalidData)?;
        let previous = usage.send_replace(sample);
        let now = Instant::now();
        if sample.memory_bytes > limits.memory_bytes {
            return Ok(Exit::Killed(memory_error(limits.memory_bytes)));
        }
        if !reservation.resize(sample.memory_bytes) {
            return Ok(Exit::Killed(EXHAUSTED.to_owned()));
        }
        // Without its main thread, a process reports no memory.
        if sample.memory_bytes == 0 && threads > 1 {
            child.kill()?;
        }
        if threads > THREADS_MAX {
            return Ok(Exit::Killed(format!("the function has more than {THREADS_MAX} threads; use a thread pool")));
        }
        let is_throttled = !budget.spend(sample.cpu.saturating_sub(previous.cpu), now - sampled_at);
        if is_throttled || was_throttled {
            kill_process(Pid::from_child(child), if is_throttled { Signal::STOP } else { Signal::CONT })?;
        }
        sampled_at = now;
        was_throttled = is_throttled;
        if now - disk_checked_at >= DISK_INTERVAL {
            disk_checked_at = now;
            if !fits(scratch, limits.disk_bytes) {
                return Ok(Exit::Killed(format!(
                    "the function exceeded its disk limit of {} MiB and {FILES_MAX} files; delete files, or raise --disk",
                    limits.disk_bytes >> 20
                )));
            }
        }
    }
    Ok(Exit::Killed("the instance was stopped".to_owned()))
}

/// A token bucket that refills up to one second's share.
struct CpuBudget {
    cores: f64,
    seconds: f64,
}

impl CpuBudget {
    /// False while the process is in debt.
    fn spend(&mut self, used: Duration, elapsed: Duration) -> bool {
        let balance = self.seconds + self.cores * elapsed.as_secs_f64() - used.as_secs_f64();
        self.seconds = balance.min(self.seconds.max(self.cores));
        self.seconds >= 0.0
    }
}

/// The usage and the number of threads. Fields are numbered as in proc_pid_stat(5).
fn parse_stat(stat: &str) -> Option<(Usage, u64)> {
    let (_, after_name) = stat.rsplit_once(')')?;
    let field = |number: usize| after_name.split_whitespace().nth(number - 3)?.parse::<u64>().ok();
    let cpu = Duration::from_millis((field(14)? + field(15)?) * 1000 / rustix::param::clock_ticks_per_second());
    Some((Usage { cpu, memory_bytes: field(24)? * rustix::param::page_size() as u64 }, field(20)?))
}

fn fits(directory: &Path, bytes_max: u64) -> bool {
    let mut pending = vec![directory.to_owned()];
    let mut files = 0;
    let mut bytes = 0;
    while let Some(directory) = pending.pop() {
        let entries = match std::fs::read_dir(directory) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            // It could hold any amount.
            Err(_) => return false,
        };
        for entry in entries.flatten() {
            let Ok(metadata) = entry.metadata() else { continue };
            files += 1;
            bytes += metadata.blocks() * 512;
            if files > FILES_MAX || bytes > bytes_max {
                return false;
            }
            if metadata.is_dir() {
                pending.push(entry.path());
            }
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);

    #[test]
    fn a_busy_process_gets_its_share_however_long_it_was_idle() {
        let mut budget = CpuBudget { cores: 0.25, seconds: 0.0 };
        let mut total = Duration::ZERO;
        let mut is_running = budget.spend(Duration::ZERO, Duration::from_secs(3600));
        for _ in 0..1000 {
            let used = if is_running { SAMPLE_INTERVAL * 4 } else { Duration::ZERO };
            total += used;
            is_running = budget.spend(used, SAMPLE_INTERVAL);
        }
        assert_eq!(total.as_secs(), 25);
    }

    #[test]
    fn the_name_of_a_process_cannot_forge_its_usage() {
        let (usage, threads) = parse_stat("7 (a) S 0 0) S 1 7 7 0 -1 0 0 0 0 0 150 50 0 0 20 0 3 0 9 9 10 9").unwrap();
        assert_eq!((usage.cpu.as_secs(), usage.memory_bytes, threads), (2, 10 * rustix::param::page_size() as u64, 3));
    }

    #[test]
    fn disk_usage_includes_subdirectories_and_does_not_follow_links() {
        let directory = TempDir::new().unwrap();
        std::fs::create_dir(directory.path().join("a")).unwrap();
        std::fs::write(directory.path().join("a/file"), vec![1; 1 << 20]).unwrap();
        std::os::unix::fs::symlink("a", directory.path().join("link")).unwrap();
        assert_eq!([1 << 19, 3 << 19].map(|limit| fits(directory.path(), limit)), [false, true]);
    }
}
