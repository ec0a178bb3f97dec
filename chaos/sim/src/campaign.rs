//! Campaigns of many runs: results, the determinism check, and how soon each seeded bug is caught.

use crate::bugs::Bug;
use crate::check::{Violation, ViolationKind, check};
use crate::history::scale::Path;
use crate::options::Options;
use crate::queue::Time;
use crate::trace::TraceMode;
use crate::world::World;
use std::collections::BTreeSet;

/// The result of one run.
#[derive(Clone, Debug)]
pub struct RunResult {
    pub options: Options,
    pub violations: Vec<Violation>,
    pub hash: u64,
    pub events: u64,
    /// Simulated time.
    pub time: Time,
    /// Messages with a receipt.
    pub acked: u64,
    pub reached: BTreeSet<Path>,
    /// Trace lines, if they were kept.
    pub lines: Vec<String>,
}

/// Runs a simulation with these options and checks its history.
pub fn simulate(options: Options, bug: Option<Bug>, keep: TraceMode) -> RunResult {
    let outcome = World::new(options.clone(), bug, keep).run();
    let mut violations = match &outcome.broken {
        Some(text) => vec![Violation::new(ViolationKind::Server, text.clone())],
        None => check(&outcome.history),
    };
    let of_apps: u64 = outcome.history.apps.iter().map(|history| history.confirmed).sum();
    let acked = of_apps + outcome.history.acked.iter().map(|acked| acked.last - acked.first + 1).sum::<u64>();
    // F: no scenario passes when nothing succeeded.
    if acked == 0 && violations.is_empty() {
        violations.push(Violation::new(ViolationKind::Liveness, "nothing was published"));
    }
    let hash = outcome.trace.hash();
    let lines = outcome.trace.into_lines();
    RunResult {
        options,
        violations,
        hash,
        events: outcome.events,
        time: outcome.time,
        acked,
        reached: outcome.history.scale.reached,
        lines,
    }
}

/// Runs a simulation twice, and returns its result if both traces are the same.
///
/// # Errors
/// The first lines that differ.
pub fn check_determinism(options: &Options, bug: Option<Bug>) -> Result<RunResult, String> {
    let [first, second] = [(); 2].map(|()| simulate(options.clone(), bug, TraceMode::Lines));
    if first.hash == second.hash {
        return Ok(first);
    }
    let at = first.lines.iter().zip(&second.lines).take_while(|(a, b)| a == b).count();
    Err(format!("the replay differs in line {at}:\n  {:?}\n  {:?}", first.lines.get(at), second.lines.get(at)))
}

/// Runs `one` for every seed on `jobs` threads and hands the results to `each` in the order of seeds, until that breaks.
pub fn in_order<T: Send>(
    seeds: std::ops::Range<u64>,
    jobs: usize,
    one: impl Fn(u64) -> T + Sync,
    mut each: impl FnMut(u64, T) -> std::ops::ControlFlow<()>,
) {
    let next = std::sync::atomic::AtomicU64::new(seeds.start);
    let (send, receive) = std::sync::mpsc::sync_channel(2 * jobs.max(1));
    std::thread::scope(|scope| {
        for _ in 0..jobs.max(1) {
            let send = send.clone();
            let one = &one;
            let next = &next;
            scope.spawn(move || {
                loop {
                    let seed = next.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
                    if seed >= seeds.end || send.send((seed, one(seed))).is_err() {
                        return;
                    }
                }
            });
        }
        drop(send);
        let mut expected = seeds.start;
        let mut early = std::collections::BTreeMap::new();
        for (seed, result) in receive {
            early.insert(seed, result);
            while let Some(result) = early.remove(&expected) {
                if each(expected, result).is_break() {
                    return;
                }
                expected += 1;
            }
        }
    });
}

/// How many seeds, from `start`, it takes until one is caught; `None` within `seeds_max`.
pub fn seeds_to_catch(start: u64, seeds_max: u64, caught: impl Fn(u64) -> bool) -> Option<u64> {
    (0..seeds_max).find(|offset| caught(start + offset)).map(|offset| offset + 1)
}

/// The first violation that a bug causes with these options, if any.
pub fn detect(options: Options, bug: Bug) -> Option<String> {
    simulate(options, Some(bug), TraceMode::Nothing).violations.first().map(ToString::to_string)
}

/// The median of several seed counts; `None` if the bug was missed too often.
pub fn median(mut counts: Vec<Option<u64>>) -> Option<u64> {
    counts.sort_unstable_by_key(|count| count.unwrap_or(u64::MAX));
    counts.get(counts.len() / 2).copied().flatten()
}
