//! Resource usage of the process, from `/proc` and `/sys`. An unreadable resource has no limit and is not reported.

use crate::clock::Clock;
use admin::{ProcessUsage, ResourceUsage};
use base::Mono;
use std::fs::read_to_string;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// The time unit of `/proc` (`USER_HZ`), regardless of the kernel's tick rate.
pub(super) const TICKS_PER_SECOND: f64 = 100.0;
/// Minimum interval for computing rates, except for the first sample.
const SPAN_S_MIN: f64 = 1.0;
const SMOOTHING_S: f64 = 60.0;

/// A cheap handle; the default measures nothing.
#[derive(Clone, Debug, Default)]
pub(super) struct Process(Option<(Clock, Arc<Mutex<Meter>>)>);

#[derive(Debug)]
struct Meter {
    /// Where `proc` and `sys` are.
    root: PathBuf,
    network_gbps: Option<f64>,
    since: Mono,
    before: Totals,
    usage: Option<ProcessUsage>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Totals {
    cpu_s: Option<f64>,
    bits_in: f64,
    bits_out: f64,
    /// Total speed of the interfaces that report one.
    bits_per_s: f64,
}

impl Process {
    pub(super) fn new(clock: Clock, network_gbps: Option<f64>) -> Self {
        Self(Some((clock, Arc::new(Mutex::new(Meter::new(Path::new("/"), clock.now().mono, network_gbps))))))
    }

    /// Usage since the previous call. Does blocking file reads.
    pub(super) fn usage(&self) -> ProcessUsage {
        let Some((clock, meter)) = &self.0 else { return ProcessUsage::default() };
        meter.lock().unwrap_or_else(PoisonError::into_inner).usage(clock.now().mono)
    }
}

impl Meter {
    fn new(root: &Path, since: Mono, network_gbps: Option<f64>) -> Self {
        Self { root: root.to_owned(), network_gbps, since, before: totals(root), usage: None }
    }

    fn usage(&mut self, now: Mono) -> ProcessUsage {
        let span_s = now.since(self.since).as_secs_f64().max(1.0 / TICKS_PER_SECOND);
        if let Some(usage) = self.usage.filter(|_| span_s < SPAN_S_MIN) {
            return usage;
        }
        let before = self.before;
        let totals = totals(&self.root);
        let rate = |now: f64, before: f64, limit| ResourceUsage { usage: (now - before).max(0.0) / span_s, limit };
        let cores = std::thread::available_parallelism().map_or(0.0, |cores| cores.get() as f64);
        let speed = self.network_gbps.map_or(totals.bits_per_s, |gbps| gbps * 1e9);
        let mut usage = ProcessUsage {
            cpu: totals.cpu_s.zip(before.cpu_s).map(|(now, before)| rate(now, before, cores)).unwrap_or_default(),
            memory: memory(&self.root).unwrap_or_default(),
            network_in: rate(totals.bits_in, before.bits_in, speed),
            network_out: rate(totals.bits_out, before.bits_out, speed),
            smoothed_share: 0.0,
        };
        let share = usage.largest_share();
        let kept = (-span_s / SMOOTHING_S).exp();
        usage.smoothed_share = self.usage.map_or(share, |old| old.smoothed_share * kept + share * (1.0 - kept));
        self.since = now;
        self.before = totals;
        self.usage = Some(usage);
        usage
    }
}

fn totals(root: &Path) -> Totals {
    let mut totals = Totals { cpu_s: cpu_s(root), ..Totals::default() };
    let listed = root.join("sys/class/net").read_dir().into_iter().flatten().flatten();
    let mut interfaces: Vec<PathBuf> = listed.map(|entry| entry.path()).filter(|path| !path.ends_with("lo")).collect();
    // Count only devices, since traffic on a bridge or bond also passes one. A container has no devices.
    if interfaces.iter().any(|path| path.join("device").exists()) {
        interfaces.retain(|path| path.join("device").exists());
    }
    for path in interfaces {
        let read = |file| number_in(&path.join(file)).unwrap_or(0.0).max(0.0);
        totals.bits_in += read("statistics/rx_bytes") * 8.0;
        totals.bits_out += read("statistics/tx_bytes") * 8.0;
        totals.bits_per_s += read("speed") * 1e6;
    }
    totals
}

pub(super) fn cpu_s(root: &Path) -> Option<f64> {
    let stat = read_to_string(root.join("proc/self/stat")).ok()?;
    // User and system time. Fields are counted after the command name, which may contain any character.
    let ticks = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    ticks.map(|ticks| Some(ticks.parse::<f64>().ok()? / TICKS_PER_SECOND)).sum()
}

fn memory(root: &Path) -> Option<ResourceUsage> {
    let resident = files::proc_bytes(&root.join("proc/self/status"), "VmRSS:")?;
    Some(ResourceUsage { usage: resident as f64, limit: files::memory_bytes(root)? as f64 })
}

fn number_in(file: &Path) -> Option<f64> {
    read_to_string(file).ok()?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_cover_the_last_interval_and_limits_come_from_the_cgroup() {
        let root = tempfile::tempdir().unwrap();
        let write = |file: &str, text: &str| {
            let path = root.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        let later = Mono(2_000_000_000);
        assert_eq!(Meter::new(root.path(), Mono(0), None).usage(later), ProcessUsage::default());
        write("proc/self/stat", "7 (a) b) S 1 7 7 0 -1 0 5 0 0 0 100 20 0 0");
        let mut meter = Meter::new(root.path(), Mono(0), None);
        write("proc/self/stat", "7 (a) b) S 1 7 7 0 -1 0 5 0 0 0 175 45 0 0");
        write("proc/self/status", "Name: a\nVmRSS:\t 1 kB\n");
        write("proc/meminfo", "MemTotal:  64 kB\n");
        write("proc/self/cgroup", "0::/slice/unit\n");
        write("sys/fs/cgroup/slice/unit/memory.max", "max\n");
        write("sys/fs/cgroup/slice/memory.max", "4096\n");
        write("sys/class/net/eth0/speed", "1\n");
        write("sys/class/net/eth0/statistics/rx_bytes", "25000\n");
        write("sys/class/net/lo/statistics/rx_bytes", "99999\n");
        let usage = meter.usage(later);
        assert!((usage.cpu.usage - 0.5).abs() < 1e-9, "{usage:?}");
        assert_eq!((usage.memory.share(), usage.network_in.share()), (Some(0.25), Some(0.1)));
        assert_eq!(meter.usage(Mono(later.0 + 1)), usage, "too short a time for rates of its own");
    }
}
