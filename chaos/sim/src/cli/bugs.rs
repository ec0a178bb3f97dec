//! The commands that search for seeded bugs.

use super::args::Args;
use super::{print_line, summary};
use crate::bugs::{Bug, SEEDS_TO_CATCH};
use crate::campaign::{detect, median, seeds_to_catch};
use crate::kinds::Kind;
use crate::ledgers;
use std::cell::RefCell;

/// A ledger run is this many times faster than a region run, so it gets this many times more seeds.
const LEDGERS_PER_SEED: u64 = 50;
/// Multi-node bugs need more seeds to show.
const TAKEOVERS_PER_SEED: u64 = 3;

/// Returns the violation that a seed finds for a bug, if any.
type Detector<'a> = &'a (dyn Fn(u64) -> Option<String> + Sync);

/// Searches for one bug in one suite, three times; returns whether most searches caught it.
fn search_bug(bug: &str, suite: &str, seeds_max: u64, detect: Detector<'_>) -> bool {
    let one = |series: u64| {
        let last = RefCell::new(String::new());
        let caught = |seed| detect(seed).map(|text| last.replace(text)).is_some();
        (seeds_to_catch(10_000 * series, seeds_max, caught), last.into_inner())
    };
    let hunts: Vec<(Option<u64>, String)> = std::thread::scope(|scope| {
        let hunts = [0, 1, 2].map(|series| scope.spawn(move || one(series)));
        hunts.into_iter().map(|hunt| hunt.join().unwrap_or_default()).collect()
    });
    let middle = median(hunts.iter().map(|(count, _)| *count).collect());
    let text = middle.map_or_else(|| format!("not in {seeds_max}"), |count| count.to_string());
    let seen = hunts.iter().rev().find_map(|(_, text)| text.lines().next());
    let what: String = seen.unwrap_or_default().chars().take(110).collect();
    print_line(&format!("seeded bug: {bug} | {suite} | {text} seeds | {what}"));
    middle.is_some()
}

/// `sim bugs`: prints one line per bug and suite; `cargo xtask bugs` builds its table from them.
pub(super) fn measure(args: &Args) -> bool {
    silence_panics();
    let seeds = args.seeds.unwrap_or(40);
    let mut are_caught = true;
    for bug in Bug::all().into_iter().filter(|bug| args.selects_bug(&bug.name())) {
        let search = |kind: Kind, seeds| {
            let catches = |index: u64| detect(kind.options(bug.seeds(0).nth(usize::try_from(index).ok()?)?), bug);
            search_bug(&bug.name(), kind.name(), seeds, &catches)
        };
        let mut is_caught = match bug.kind() {
            Kind::Run => search(Kind::Run, seeds) || search(Kind::Cluster, seeds),
            Kind::Takeover => search(Kind::Takeover, TAKEOVERS_PER_SEED * seeds) || search(Kind::Cluster, seeds),
            kind @ Kind::Workload(_) => search(kind, seeds.max(SEEDS_TO_CATCH)),
            kind => search(kind, seeds),
        };
        if ledgers::supports(bug) {
            let in_ledger = |seed| ledgers::run_with_bug(seed, bug).err();
            is_caught |= search_bug(&bug.name(), "ledgers", LEDGERS_PER_SEED * seeds, &in_ledger);
        }
        are_caught &= is_caught;
    }
    for bug in ledger::testing::SEEDED_BUGS {
        if args.selects_bug(bug) {
            are_caught &=
                search_bug(bug, "ledgers", LEDGERS_PER_SEED * seeds, &|seed| ledgers::run(seed, Some(bug)).err());
        }
    }
    are_caught
}

/// `sim catch`: prints the first seed that catches each bug.
pub(super) fn catch(args: &Args) -> Result<bool, String> {
    silence_panics();
    let bugs: Vec<Bug> = Bug::all().into_iter().filter(|bug| args.selects_bug(&bug.name())).collect();
    if bugs.is_empty() {
        return Err("--bug: no seeded bug has such a name".to_owned());
    }
    let seeds = args.range(args.seeds.unwrap_or(SEEDS_TO_CATCH));
    let mut are_caught = true;
    for bug in bugs {
        let name = bug.name();
        let kind = bug.kind();
        let mut searched = bug.seeds(seeds.start).take(seeds.clone().count());
        let found = searched.find_map(|seed| Some((seed, detect(args.options(kind, seed), bug)?)));
        are_caught &= found.is_some();
        print_line(&match found {
            Some((seed, violation)) => format!("{name}: {} --seed {seed}: {}", kind.name(), summary(&violation)),
            None => format!("{name}: not caught by {} seeds {seeds:?}", kind.name()),
        });
    }
    Ok(are_caught)
}

/// Failed assertions count as caught, so their output is noise.
fn silence_panics() {
    std::panic::set_hook(Box::new(|_| ()));
}
