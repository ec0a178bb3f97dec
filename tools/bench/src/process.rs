//! Resource usage of server processes, from /proc: CPU time, memory, block device I/O.

use super::report::to_f64;
use client::clock;
use client::exit::Failure;
use serde_json::{Value, json};
use std::time::Duration;

/// Linux counts CPU time in hundredths of a second, whatever the kernel's own tick.
const TICKS_PER_SECOND: f64 = 100.0;

/// Servers count as idle if they write less than this many bytes in this time.
const IDLE_BYTES: u64 = 1 << 20;
const IDLE_TIME: Duration = Duration::from_millis(200);
/// Servers that other clients keep busy are measured anyway after this many checks.
const IDLE_CHECKS_MAX: usize = 25;

/// One sample, summed over processes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    cpu_s: f64,
    rss_bytes: u64,
    read_bytes: u64,
    written_bytes: u64,
}

/// The usage between two samples.
#[derive(Clone, Copy, Debug)]
pub(super) struct UsageDelta {
    pub(super) cpu_s: f64,
    pub(super) read_bytes: u64,
    pub(super) written_bytes: u64,
    pub(super) rss_bytes: u64,
}

/// Calls `run` and returns the processes' usage meanwhile, if any pids are given.
///
/// # Errors
/// The error of `run`; also if a process exited or is stopped, even though the other nodes served all requests.
pub(super) fn measure_usage<T>(
    pids: &[u32],
    run: impl FnOnce() -> Result<T, Failure>,
) -> Result<(T, Option<UsageDelta>), Failure> {
    let before = Usage::of(pids)?;
    let done = run()?;
    let now = Usage::of(pids)?;
    let used = UsageDelta {
        cpu_s: now.cpu_s - before.cpu_s,
        read_bytes: now.read_bytes.saturating_sub(before.read_bytes),
        written_bytes: now.written_bytes.saturating_sub(before.written_bytes),
        rss_bytes: now.rss_bytes,
    };
    Ok((done, (!pids.is_empty()).then_some(used)))
}

/// Waits for background writes to finish, since they would lower a baseline measured on the same disk.
pub(super) fn wait_until_idle(pids: &[u32]) -> Result<(), Failure> {
    for _ in 0..IDLE_CHECKS_MAX {
        let before = Usage::of(pids)?;
        clock::sleep(IDLE_TIME);
        if Usage::of(pids)?.written_bytes < before.written_bytes + IDLE_BYTES {
            break;
        }
    }
    Ok(())
}

impl Usage {
    /// # Errors
    /// If a process is not running.
    pub(super) fn of(pids: &[u32]) -> Result<Self, Failure> {
        let mut sum = Self::default();
        for pid in pids {
            let read = |file: &str| std::fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
            let stat = read("stat");
            let status = read("status");
            let io = read("io");
            match stat.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next()) {
                None | Some('Z' | 'X') => return Err(Failure::refused(format!("process {pid} does not run"))),
                Some('T') => return Err(Failure::refused(format!("process {pid} is stopped"))),
                Some(_) => (),
            }
            sum.cpu_s += cpu_seconds(&stat).unwrap_or(f64::NAN);
            sum.rss_bytes += field(&status, "VmRSS:").unwrap_or(0) * 1024;
            sum.read_bytes += field(&io, "read_bytes:").unwrap_or(0);
            sum.written_bytes += field(&io, "write_bytes:").unwrap_or(0);
        }
        Ok(sum)
    }
}

impl UsageDelta {
    pub(super) fn cpu_s_per_gb(self, payload_bytes: u64) -> f64 {
        self.cpu_s / (to_f64(payload_bytes) / 1e9)
    }

    /// With ratios to the payload that was moved meanwhile.
    pub(super) fn json(self, payload_bytes: u64, messages: u64) -> Value {
        json!({
            "cpu_s": self.cpu_s,
            "cpu_s_per_gb": self.cpu_s_per_gb(payload_bytes),
            "cpu_s_per_million": self.cpu_s / (to_f64(messages) / 1e6),
            "written_bytes": self.written_bytes,
            "written_per_payload": to_f64(self.written_bytes) / to_f64(payload_bytes.max(1)),
            "read_per_payload": to_f64(self.read_bytes) / to_f64(payload_bytes.max(1)),
            "rss_bytes": self.rss_bytes,
        })
    }
}

/// The seconds for which a hypervisor has withheld this machine's cores, summed over them.
pub(super) fn stolen_seconds() -> f64 {
    let stat = std::fs::read_to_string("/proc/stat").unwrap_or_default();
    to_f64(stat.split_whitespace().nth(8).and_then(|ticks| ticks.parse().ok()).unwrap_or(0)) / TICKS_PER_SECOND
}

/// User and system time. The name in the second field is arbitrary, so fields are counted after its last parenthesis.
fn cpu_seconds(stat: &str) -> Option<f64> {
    let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
    let ticks = |at: usize| fields.get(at)?.parse::<u64>().ok();
    Some(to_f64(ticks(11)? + ticks(12)?) / TICKS_PER_SECOND)
}

fn field(text: &str, name: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    line.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_is_parsed_after_a_name_with_parentheses() {
        let stat = "12 (a) b) c) S 1 2 3 4 5 6 7 8 9 10 150 50 0 0 20 0 8 0";
        assert_eq!(cpu_seconds(stat), Some(2.0));
        assert_eq!(cpu_seconds("nonsense"), None);
    }

    #[test]
    fn processes_are_added_up() {
        let me = std::process::id();
        let one = Usage::of(&[me]).unwrap();
        let two = Usage::of(&[me, me]).unwrap();
        assert!(one.rss_bytes > 0 && two.rss_bytes > one.rss_bytes);
        assert!(measure_usage(&[], || Ok(())).unwrap().1.is_none());
    }

    #[test]
    fn a_run_fails_when_one_of_its_processes_exits() {
        let mut other = std::process::Command::new("cat").stdin(std::process::Stdio::piped()).spawn().unwrap();
        let pids = [std::process::id(), other.id()];
        let failure = measure_usage(&pids, || Ok(other.wait().unwrap())).unwrap_err();
        assert_eq!(failure.reason(), format!("process {} does not run", pids[1]));
    }
}
