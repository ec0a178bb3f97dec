//! Scenario scheduler: selects scenarios and runs as many at a time as the machine can carry.
//!
//! Two cores carry two timed scenarios and a waiting one, or three busy ones, or six waiting ones. Timed scenarios start first,
//! then busy ones, each longest first; waiting ones fill the remaining capacity.

use anyhow::{Result, anyhow, ensure};
use std::cmp::Reverse;
use std::sync::mpsc::sync_channel;
use std::thread;
use std::time::{Duration, Instant};

/// Capacity of one core, in the units of [`Load`].
const CAPACITY_PER_CORE: usize = 6;
/// More cores are not used: all scenarios share one disk.
const CORES_MAX: usize = 4;
const TIMEOUT_MIN: Duration = Duration::from_secs(300);
/// A scenario may take this many times its usual duration, because machines differ in speed.
const TIMEOUT_FACTOR: u32 = 5;

/// The capacity that a scenario reserves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Load {
    Waiting = 2,
    Busy = 4,
    Timed = 5,
}

/// A script in `chaos/live/python`, with its load and usual duration.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    script: &'static str,
    load: Load,
    seconds: u32,
}

impl Scenario {
    fn timeout(self) -> Duration {
        TIMEOUT_MIN.max(Duration::from_secs(self.seconds.into()) * TIMEOUT_FACTOR)
    }
}

/// A scenario that mostly waits, and tolerates a slow machine.
pub const fn waiting(script: &'static str, seconds: u32) -> Scenario {
    Scenario { script, load: Load::Waiting, seconds }
}

/// A CPU-heavy scenario.
pub const fn busy(script: &'static str, seconds: u32) -> Scenario {
    Scenario { script, load: Load::Busy, seconds }
}

/// A timing-sensitive scenario.
pub const fn timed(script: &'static str, seconds: u32) -> Scenario {
    Scenario { script, load: Load::Timed, seconds }
}

/// Runs the scenarios whose path contains one of `filters` (all, if there are none) and prints the duration of each.
///
/// # Errors
/// If a filter selects nothing or a scenario fails. A failure does not stop the other scenarios.
pub fn run_all(scenarios: &[Scenario], filters: impl Iterator<Item = String>) -> Result<()> {
    let selected = select(scenarios, &filters.collect::<Vec<_>>())?;
    let cores = thread::available_parallelism().map_or(1, |cores| cores.get().min(CORES_MAX));
    run_queue(Queue::new(selected, cores * CAPACITY_PER_CORE))
}

/// Runs the scenarios that have a speed goal (`python/speed_goals.py`), one at a time.
///
/// # Errors
/// If a script cannot be read or a scenario fails.
pub fn run_speed_goals(scenarios: &[Scenario]) -> Result<()> {
    let mut selected = Vec::new();
    for scenario in scenarios {
        if std::fs::read_to_string(crate::scripts().join(scenario.script))?.contains("speed_goal(") {
            selected.push(timed(scenario.script, scenario.seconds));
        }
    }
    run_queue(Queue::new(selected, Load::Timed as usize))
}

fn run_queue(queue: Queue) -> Result<()> {
    let count = queue.pending.len();
    let failed = execute(queue, crate::run)?;
    ensure!(failed.is_empty(), "{} of {count} scenarios failed: {}", failed.len(), failed.join(", "));
    eprintln!("{count} scenarios, none failed");
    Ok(())
}

fn select(scenarios: &[Scenario], filters: &[String]) -> Result<Vec<Scenario>> {
    for filter in filters {
        ensure!(scenarios.iter().any(|scenario| scenario.script.contains(filter)), "no scenario matches `{filter}`");
    }
    let wanted = |scenario: &Scenario| filters.is_empty() || filters.iter().any(|text| scenario.script.contains(text));
    Ok(scenarios.iter().copied().filter(wanted).collect())
}

/// Scenarios that have not started, in priority order, and the capacity that running ones leave.
struct Queue {
    pending: Vec<Scenario>,
    free: usize,
}

impl Queue {
    fn new(mut pending: Vec<Scenario>, capacity: usize) -> Self {
        pending.sort_by_key(|scenario| Reverse((scenario.load, scenario.seconds)));
        Self { pending, free: capacity }
    }

    /// Takes the first scenario that fits. Busy ones wait until all timed ones have started.
    fn start(&mut self) -> Option<Scenario> {
        let next = self.pending.first()?.load;
        let eligible = |load: Load| (load == next || load == Load::Waiting) && load as usize <= self.free;
        let index = self.pending.iter().position(|scenario| eligible(scenario.load))?;
        let scenario = self.pending.remove(index);
        self.free -= scenario.load as usize;
        Some(scenario)
    }

    fn finish(&mut self, scenario: Scenario) {
        self.free += scenario.load as usize;
    }
}

/// Runs the queue until it is empty, and returns the scripts that failed.
#[expect(clippy::disallowed_methods, reason = "reports how long each scenario took")]
fn execute(mut queue: Queue, run: fn(&str, Duration) -> Result<()>) -> Result<Vec<&'static str>> {
    let count = queue.pending.len();
    let (sender, finished) = sync_channel(count);
    let mut failed = Vec::new();
    for position in 1..=count {
        while let Some(scenario) = queue.start() {
            let sender = sender.clone();
            thread::spawn(move || {
                let started = Instant::now();
                let result = std::panic::catch_unwind(|| run(scenario.script, scenario.timeout()));
                let result = result.unwrap_or_else(|_| Err(anyhow!("the runner panicked")));
                let _ = sender.send((scenario, started.elapsed().as_secs_f64(), result));
            });
        }
        let (scenario, seconds, result) = finished.recv()?;
        queue.finish(scenario);
        match result {
            Ok(()) => eprintln!("    passed   {seconds:7.1} s  [{position}/{count}] {}", scenario.script),
            Err(error) => {
                eprintln!("    FAILED   {seconds:7.1} s  [{position}/{count}] {}\n{error:#}", scenario.script);
                failed.push(scenario.script);
            }
        }
    }
    Ok(failed)
}

#[cfg(test)]
mod tests {
    use super::{CAPACITY_PER_CORE, Queue, busy, execute, select, timed, waiting};

    fn start_all(queue: &mut Queue) -> Vec<&'static str> {
        std::iter::from_fn(|| queue.start()).map(|scenario| scenario.script).collect()
    }

    #[test]
    fn timed_scenarios_start_first_and_longest_first_with_one_waiting_scenario_beside_them() {
        let all =
            vec![waiting("w1", 1), waiting("w2", 2), busy("b", 99), timed("t1", 1), timed("t2", 2), timed("t3", 3)];
        let mut queue = Queue::new(all, 2 * CAPACITY_PER_CORE);
        assert_eq!(start_all(&mut queue), ["t3", "t2", "w2"]);
        queue.finish(timed("t2", 2));
        assert_eq!(start_all(&mut queue), ["t1"]);
        queue.finish(timed("t3", 3));
        assert_eq!(start_all(&mut queue), ["b"]);
    }

    #[test]
    fn two_cores_carry_three_busy_or_six_waiting_scenarios() {
        for (scenario, at_once) in [(busy("b", 1), 3), (waiting("w", 1), 6)] {
            assert_eq!(start_all(&mut Queue::new(vec![scenario; 9], 2 * CAPACITY_PER_CORE)).len(), at_once);
        }
    }

    #[test]
    fn one_core_runs_every_kind_and_failures_do_not_stop_the_rest() {
        let all = vec![timed("fails", 1), busy("panics", 1), waiting("passes", 2), waiting("fails last", 1)];
        let failed = execute(Queue::new(all, CAPACITY_PER_CORE), |script, _| {
            assert_ne!(script, "panics");
            anyhow::ensure!(script == "passes");
            Ok(())
        });
        let mut failed = failed.unwrap();
        failed.sort_unstable();
        assert_eq!(failed, ["fails", "fails last", "panics"]);
    }

    #[test]
    fn a_filter_that_selects_nothing_is_an_error() {
        let all = [waiting("geo/a.py", 1), waiting("b.py", 1)];
        assert_eq!(select(&all, &[]).unwrap().len(), 2);
        assert_eq!(select(&all, &["geo/".to_owned()]).unwrap().len(), 1);
        assert!(select(&all, &["geo/".to_owned(), "c.py".to_owned()]).is_err());
    }
}
