//! Starts the process of a query, measures it, and kills it.

use super::accounts::Ticket;
use super::child::{BLOCKING_THREADS_MAX, STACK_BYTES};
use crate::usage::{Amounts, UsageLog};
use lake::sql::{Error, sql_state};
use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};
use std::io;
use std::process::Stdio;
use std::time::{Duration, Instant};
use tokio::io::AsyncReadExt;
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

const SAMPLE_INTERVAL: Duration = Duration::from_millis(20);

/// Dropping it kills the process, and reports its usage.
pub(super) struct Process<'a> {
    child: Child,
    ticket: &'a Ticket<'a>,
    log: &'a UsageLog,
    used: Amounts,
    started_at: Instant,
    sampled_at: Instant,
}

impl<'a> Process<'a> {
    pub(super) fn spawn(ticket: &'a Ticket<'a>, log: &'a UsageLog) -> io::Result<(Self, ChildStdin, ChildStdout)> {
        // This path is the running version, also after an upgrade has replaced the file.
        let mut command = Command::new("/proc/self/exe");
        command.arg0("meridian-worker").arg("query").args(std::env::args_os().skip(2)).env("RUST_BACKTRACE", "0");
        // The static binary's allocator reserves 1 GiB at a time. Only what it has made writable counts for `Resource::Data`.
        command.env("MIMALLOC_ARENA_EAGER_COMMIT", "0");
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true).spawn()?;
        let (input, output) = child.stdin.take().zip(child.stdout.take()).ok_or(io::ErrorKind::BrokenPipe)?;
        let started_at = client::clock::now();
        let process = Self { child, ticket, log, used: Amounts::default(), started_at, sampled_at: started_at };
        process.limit(Resource::Core, 0);
        Ok((process, input, output))
    }

    fn limit(&self, resource: Resource, limit: u64) {
        if let Some(pid) = self.child.id().and_then(|id| Pid::from_raw(id.cast_signed())) {
            // It fails only if the operator's limit is lower.
            _ = prlimit(Some(pid), resource, Rlimit { current: Some(limit), ..getrlimit(resource) });
        }
    }

    pub(super) async fn enforce_limits(&mut self) -> Error {
        let stacks = ((crate::cpu::cores() + BLOCKING_THREADS_MAX + 4) * STACK_BYTES) as u64;
        loop {
            // Bounds the growth between two samples. It also counts stacks and spare capacity, which are not resident.
            self.limit(Resource::Data, self.ticket.memory_bytes_max().saturating_mul(2).saturating_add(stacks));
            tokio::time::sleep(SAMPLE_INTERVAL).await;
            self.sample();
            if let Err(error) = self.ticket.check() {
                return error;
            }
        }
    }

    /// See proc_pid_stat(5) and proc_pid_statm(5). Pages of the binary do not count.
    fn sample(&mut self) -> Option<()> {
        let read = |file| std::fs::read_to_string(format!("/proc/{}/{file}", self.child.id()?)).ok();
        let field = |text: &str, index| text.rsplit(')').next()?.split_whitespace().nth(index)?.parse::<u64>().ok();
        let times = read("stat")?;
        let pages = read("statm")?;
        let now = client::clock::now();
        let bytes = field(&pages, 1)?.saturating_sub(field(&pages, 2)?) * rustix::param::page_size() as u64;
        self.used.cpu_ns =
            (field(&times, 11)? + field(&times, 12)?) * (1_000_000_000 / rustix::param::clock_ticks_per_second());
        self.used.memory_kib_ms += (bytes >> 10) * (now - self.sampled_at).as_millis() as u64;
        self.sampled_at = now;
        self.ticket.record(Duration::from_nanos(self.used.cpu_ns), bytes);
        Some(())
    }

    /// Rust's runtime names the cause before it aborts.
    pub(super) async fn cause_of_exit(&mut self) -> Error {
        let mut output = String::new();
        if let (Ok(()), Some(pipe)) = (self.child.start_kill(), self.child.stderr.take()) {
            _ = pipe.take(4096).read_to_string(&mut output).await;
        }
        if output.contains("memory allocation of") {
            self.ticket.memory_error()
        } else if output.contains("stack overflow") {
            Error::new(
                sql_state::LIMIT_EXCEEDED,
                "the query is nested too deeply; shorten its chains of operators, for example with IN",
            )
        } else {
            tracing::warn!(output, "the process of a query exited without a result");
            Error::new(
                sql_state::INTERNAL_ERROR,
                "the query's process was killed or has crashed; try again, and check the worker's log",
            )
        }
    }
}

impl Drop for Process<'_> {
    fn drop(&mut self) {
        self.sample();
        if let Some(namespace) = self.ticket.namespace() {
            self.log.add(&namespace, self.started_at, self.used);
        }
    }
}
