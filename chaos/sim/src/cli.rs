//! The simulator's command line. It reads no clock: the caller says whether time is left.
//!
//! `sim run --seed N [--trace] [--bug B] [--true-clocks]`,
//! `sim campaign --seeds N [--geo-seeds G] [--cluster-seeds C] [--cluster-minutes M] [--start S] [--jobs J]`,
//! `sim cluster --seed N [--trace]`, `sim cluster --seeds N [--start S] [--jobs J]`, the same with `takeover` (`--bug B` and
//! `--true-clocks` there too), `reset`, `tenants`, `resubscribe`, `home`, `recovery`, `transactions`, `compaction`, `delays`,
//! `offload`, each [`Variant`] and `geo`, which also takes `--regions R` and `--shape mesh|ring|chain|star`,
//! `sim ledger --seeds N [--start S]`,
//! `sim meta --seeds N`, `sim bugs [--seeds N] [--bug PART_OF_NAME]`

use crate::bugs::Bug;
use crate::campaign::{
    RunResult, check_determinism, detect, detect_in_cluster, detect_in_geo, detect_in_offload, detect_in_primary,
    detect_in_recovery, detect_in_region, detect_in_takeovers, in_order, median, run, run_cluster, run_geo,
    run_primary, run_takeovers, seeds_to_catch, simulate,
};
use crate::options::{Options, Topology, Variant, Workload};
use crate::trace::TraceMode;
use ledger::SeededBug;
use std::cell::RefCell;
use std::io::Write;
use std::ops::Range;
use std::process::ExitCode;

/// A ledger run is this many times faster than a region run, so it gets this many times more seeds.
const LEDGERS_PER_SEED: u64 = 50;
/// Multi-node bugs need more seeds to show.
const TAKEOVERS_PER_SEED: u64 = 3;
/// Takeover runs are slower: a campaign has one per this many cluster runs.
const TAKEOVERS_SHARE: u64 = 4;
/// A campaign has one reset run per this many takeover runs.
const RESETS_SHARE: u64 = 4;
/// A campaign has one primary region run per this many three-region runs.
const PRIMARY_SHARE: u64 = 2;
/// A campaign has one run with recreated subscriptions per this many plain runs.
const RESUBSCRIBE_SHARE: u64 = 20;
/// A campaign has one run with a deleted topic per this many plain runs.
const RECREATE_SHARE: u64 = 20;
/// A campaign has one run of each variant per this many cluster runs.
const VARIANT_SHARES: [(Variant, u64); 6] = [
    (Variant::Shards, 12),
    (Variant::Disks, 12),
    (Variant::Gateways, 18),
    (Variant::Elections, 72),
    (Variant::Repair, 36),
    (Variant::Large, 360),
];
/// Cluster seeds between two checks of the time budget.
const STEP_SEEDS: u64 = 500;

const USAGE: &str = "usage: sim run --seed N [--trace] [--bug B] [--true-clocks] | \
    sim campaign --seeds N [--geo-seeds G] [--cluster-seeds C] [--cluster-minutes M] [--start S] [--jobs J] | \
    sim cluster|takeover|reset|geo|home|recovery|recreate --seed N [--trace] [--bug B] [--true-clocks] | \
    sim cluster|takeover|reset|geo|home|recovery|recreate --seeds N [--start S] [--jobs J] | \
    sim transactions|compaction|delays|offload|shards|disks|gateways|elections|repair|large … (as cluster) | \
    sim geo … [--regions R] [--shape mesh|ring|chain|star] | \
    sim ledger --seeds N [--start S] | sim meta --seeds N | sim bugs [--seeds N] [--bug PART_OF_NAME]";

fn print_line(text: &str) {
    // Ignore a closed stdout.
    let _ = writeln!(std::io::stdout(), "{text}");
}

fn text<'a>(args: &'a [String], name: &str) -> Option<&'a String> {
    let at = args.iter().position(|arg| arg == name)?;
    args.get(at + 1)
}

/// The number after an argument.
pub fn number(args: &[String], name: &str) -> Option<u64> {
    text(args, name)?.parse().ok()
}

fn report(result: &RunResult) -> bool {
    for violation in &result.violations {
        print_line(&format!("  {violation}"));
    }
    if !result.violations.is_empty() {
        let kind = match result.options.cluster.takeovers {
            _ if let Some(scale) = result.options.scale => scale.variant.name(),
            _ if result.options.offload.is_some() => "offload",
            _ if let Some(workload) = result.options.workload => workload.name(),
            _ if result.options.geo.recovery.is_some() => "recovery",
            _ if result.options.recreations > 0 => "resubscribe",
            _ if result.options.geo.primary.has_primary() => "home",
            _ if result.options.topic_deletions > 0 => "recreate",
            _ if result.options.regions > 2 => "geo",
            Some(_) if result.options.cluster.resets > 0 => "reset",
            Some(_) => "takeover",
            None if result.options.nodes > 1 => "cluster",
            None => "run",
        };
        print_line(&format!("  replay: cargo run -p sim -- {kind} --seed {} --trace", result.options.seed));
    }
    result.violations.is_empty()
}

/// The bug that `--bug` names as [`Bug::all`] prints it.
fn bug(args: &[String]) -> Option<Bug> {
    let name = text(args, "--bug")?;
    Bug::all().into_iter().find(|bug| format!("{bug:?}") == *name)
}

/// Runs one seed with the command line's options.
fn single(args: &[String], of_seed: impl Fn(u64) -> Options) -> bool {
    let options = of_seed(number(args, "--seed").unwrap_or(0));
    let is_true = args.iter().any(|arg| arg == "--true-clocks");
    let options = if is_true { options.with_true_clocks() } else { options };
    let options = Options { plain_format: args.iter().any(|arg| arg == "--plain-format"), ..options };
    print_run(&simulate(options, bug(args), keep(args)))
}

/// Prints the options, trace and result of one run.
fn print_run(result: &RunResult) -> bool {
    print_line(&result.options.to_string());
    for line in &result.lines {
        print_line(line);
    }
    print_line(&format!(
        "seed {}: {} events, {} ms, {} messages answered, trace {:016x}, {} violations",
        result.options.seed,
        result.events,
        result.time / crate::queue::MS,
        result.acked,
        result.hash,
        result.violations.len()
    ));
    if !result.reached.is_empty() {
        print_line(&format!("  reached: {:?}", result.reached));
    }
    report(result)
}

fn keep(args: &[String]) -> TraceMode {
    if args.iter().any(|arg| arg == "--trace") { TraceMode::Lines } else { TraceMode::Hash }
}

fn jobs(args: &[String]) -> usize {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    number(args, "--jobs").and_then(|jobs| usize::try_from(jobs).ok()).unwrap_or(cores)
}

/// Runs many seeds of one kind; whether all were good.
fn series(kind: &str, seeds: Range<u64>, jobs: usize, one: impl Fn(u64) -> RunResult + Sync) -> bool {
    let (count, start, mut bad) = (seeds.end - seeds.start, seeds.start, 0);
    in_order(seeds, jobs, one, |_, result| {
        if !result.violations.is_empty() {
            bad += 1;
            print_line(&result.options.to_string());
            report(&result);
        }
    });
    print_line(&format!("{count} {kind}seeds from {start}: {bad} with violations"));
    bad == 0
}

/// Runs single-node regions, then three regions (some with a primary), then clusters while time is left, then variants and ledgers.
fn campaign(args: &[String], has_time: &mut dyn FnMut() -> bool) -> bool {
    let start = number(args, "--start").unwrap_or(0);
    let seeds = number(args, "--seeds").unwrap_or(100);
    let clusters = number(args, "--cluster-seeds").unwrap_or(seeds / 4);
    let single = series("", start..start + seeds, jobs(args), |seed| run(seed, None, TraceMode::Nothing));
    let geo = number(args, "--geo-seeds").unwrap_or(seeds / 4);
    let homes = start..start + geo / PRIMARY_SHARE;
    let geo = series("geo ", start..start + geo, jobs(args), |seed| run_geo(seed, None, TraceMode::Nothing));
    let recovery = |seed| simulate(Options::of_recovery_seed(seed), None, TraceMode::Nothing);
    let geo = series("recovery ", homes.clone(), jobs(args), recovery) && geo;
    let geo = series("home ", homes, jobs(args), |seed| run_primary(seed, None, TraceMode::Nothing)) && geo;
    let resubscribe = |seed| simulate(Options::of_resubscribe_seed(seed), None, TraceMode::Nothing);
    let geo = series("resubscribe ", start..start + seeds / RESUBSCRIBE_SHARE, jobs(args), resubscribe) && geo;
    let recreate = |seed| simulate(Options::of_recreate_seed(seed), None, TraceMode::Nothing);
    let single = series("recreate ", start..start + seeds / RECREATE_SHARE, jobs(args), recreate) && single;
    let (several, end) = clusters_while(has_time, start..start + clusters, jobs(args));
    let taken = start..start + (end - start) / TAKEOVERS_SHARE;
    let resets = start..start + (taken.end - start) / RESETS_SHARE;
    let resets =
        series("reset ", resets, jobs(args), |seed| simulate(Options::of_reset_seed(seed), None, TraceMode::Nothing));
    let taken = series("takeover ", taken, jobs(args), |seed| run_takeovers(seed, None, TraceMode::Nothing));
    let variants = VARIANT_SHARES.map(|(variant, share)| {
        let one = |seed| simulate(Options::of_scale_seed(variant, seed), None, TraceMode::Nothing);
        series(&format!("{} ", variant.name()), start..start + (end - start) / share, jobs(args), one)
    });
    ledgers(start..start + seeds, jobs(args))
        && !variants.contains(&false)
        && single
        && geo
        && several
        && taken
        && resets
}

/// Returns whether all seeds that ran passed, and the first seed that did not run.
fn clusters_while(has_time: &mut dyn FnMut() -> bool, seeds: Range<u64>, jobs: usize) -> (bool, u64) {
    let (mut good, mut next) = (true, seeds.start);
    while next < seeds.end && has_time() {
        let step = next..seeds.end.min(next + STEP_SEEDS);
        next = step.end;
        good &= series("cluster ", step, jobs, |seed| run_cluster(seed, None, TraceMode::Nothing));
    }
    if next < seeds.end {
        print_line(&format!("there was no time for {} more cluster seeds", seeds.end - next));
    }
    (good, next)
}

/// A seed's multi-region options, with the region count and topology from the arguments.
fn geo_options(args: &[String], seed: u64) -> Options {
    let options = Options::of_geo_seed(seed);
    let regions = number(args, "--regions").and_then(|regions| usize::try_from(regions).ok());
    let options = regions.map_or_else(|| options.clone(), |regions| options.clone().with_regions(regions));
    let shape = text(args, "--shape").and_then(|name| Topology::ALL.iter().find(|(known, _)| known == name));
    shape.map_or_else(|| options.clone(), |(_, shape)| options.clone().with_shape(*shape))
}

/// One seed or many of a kind of world.
fn cluster(args: &[String], kind: &str, of_seed: impl Fn(u64) -> Options + Sync) -> bool {
    if number(args, "--seed").is_some() {
        return single(args, of_seed);
    }
    let start = number(args, "--start").unwrap_or(0);
    let seeds = number(args, "--seeds").unwrap_or(100);
    series(kind, start..start + seeds, jobs(args), |seed| simulate(of_seed(seed), bug(args), TraceMode::Nothing))
}

fn meta(seeds: u64) -> bool {
    (0..seeds).all(|seed| match check_determinism(seed, |seed, keep| run(seed, None, keep)) {
        Ok(hash) => {
            print_line(&format!("seed {seed}: {hash:016x} twice"));
            true
        }
        Err(difference) => {
            print_line(&difference);
            false
        }
    })
}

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

/// Prints one line per bug and suite; `cargo xtask bugs` builds its table from them.
fn bugs(seeds_max: u64, only: Option<&String>) -> bool {
    // Failed assertions count as caught; suppress their output.
    std::panic::set_hook(Box::new(|_| ()));
    let mut all = true;
    for bug in Bug::all() {
        let name = format!("{bug:?}");
        if only.is_some_and(|only| !name.contains(only.as_str())) {
            continue;
        }
        if Bug::GEO.contains(&bug) {
            all &= search_bug(&name, "three regions", seeds_max, &|seed| detect_in_geo(seed, bug));
            continue;
        }
        if Bug::PRIMARY.contains(&bug) {
            all &= search_bug(&name, "homes", seeds_max, &|seed| detect_in_primary(seed, bug));
            continue;
        }
        if Bug::RECOVERY.contains(&bug) {
            all &= search_bug(&name, "recoveries", seeds_max, &|seed| detect_in_recovery(seed, bug));
            continue;
        }
        if Bug::OFFLOAD.contains(&bug) {
            all &= search_bug(&name, "offloading", seeds_max, &|seed| detect_in_offload(seed, bug));
            continue;
        }
        if let Some((_, variant)) = Bug::SCALE.into_iter().find(|(listed, _)| *listed == bug) {
            all &= search_bug(&name, variant.name(), seeds_max, &|seed| {
                detect(Options::of_scale_seed(variant, seed), bug)
            });
            continue;
        }
        let of_cluster = Bug::CLUSTER.contains(&bug);
        let caught = !of_cluster && search_bug(&name, "regions", seeds_max, &|seed| detect_in_region(seed, bug));
        let takeovers = TAKEOVERS_PER_SEED * seeds_max;
        let caught =
            caught || of_cluster && search_bug(&name, "takeovers", takeovers, &|seed| detect_in_takeovers(seed, bug));
        let caught = caught || search_bug(&name, "clusters", seeds_max, &|seed| detect_in_cluster(seed, bug));
        if crate::ledgers::supports(bug) {
            let of_ledger = |seed| crate::ledgers::run_with_bug(seed, bug).err();
            all &= search_bug(&name, "ledgers", LEDGERS_PER_SEED * seeds_max, &of_ledger) || caught;
        } else {
            all &= caught;
        }
    }
    for bug in SeededBug::ALL {
        let name = format!("Ledger({bug:?})");
        if only.is_none_or(|only| name.contains(only.as_str())) {
            let seeds_max = LEDGERS_PER_SEED * seeds_max;
            all &= search_bug(&name, "ledgers", seeds_max, &|seed| crate::ledgers::run(seed, Some(bug)).err());
        }
    }
    all
}

fn ledgers(seeds: Range<u64>, jobs: usize) -> bool {
    let (count, start, mut bad) = (seeds.end - seeds.start, seeds.start, 0);
    in_order(
        seeds,
        jobs,
        |seed| crate::ledgers::run(seed, None),
        |seed, outcome| {
            if let Err(finding) = outcome {
                bad += 1;
                print_line(&format!("ledger seed {seed}: {finding}"));
            }
        },
    );
    print_line(&format!("{count} ledger seeds from {start}: {bad} with violations"));
    bad == 0
}

/// Runs the command. `is_available` tells a campaign whether time is left.
pub fn main(args: &[String], has_time: &mut dyn FnMut() -> bool) -> ExitCode {
    let good = match args.first().map(String::as_str) {
        Some("run") => single(args, Options::of_seed),
        Some("reset") => cluster(args, "reset ", Options::of_reset_seed),
        Some("resubscribe") => cluster(args, "resubscribe ", Options::of_resubscribe_seed),
        Some("recreate") => cluster(args, "recreate ", Options::of_recreate_seed),
        Some("offload") => cluster(args, "offload ", Options::of_offload_seed),
        Some("tenants") => cluster(args, "tenants ", Options::of_tenants_seed),
        Some("cluster") => cluster(args, "cluster ", Options::of_cluster_seed),
        Some("takeover") => cluster(args, "takeover ", Options::of_takeover_seed),
        Some("geo") => cluster(args, "geo ", |seed| geo_options(args, seed)),
        Some("home") => cluster(args, "home ", Options::of_primary_seed),
        Some("recovery") => cluster(args, "recovery ", Options::of_recovery_seed),
        Some(name) if let Some(workload) = Workload::ALL.into_iter().find(|workload| workload.name() == name) => {
            cluster(args, &format!("{name} "), |seed| Options::of_workload_seed(workload, seed))
        }
        Some(name) if let Some(variant) = Variant::ALL.into_iter().find(|variant| variant.name() == name) => {
            cluster(args, &format!("{name} "), |seed| Options::of_scale_seed(variant, seed))
        }
        Some("campaign") => campaign(args, has_time),
        Some("ledger") => {
            let start = number(args, "--seed").or_else(|| number(args, "--start")).unwrap_or(0);
            let seeds = if number(args, "--seed").is_some() { 1 } else { number(args, "--seeds").unwrap_or(1000) };
            ledgers(start..start + seeds, 1)
        }
        Some("meta") => meta(number(args, "--seeds").unwrap_or(5)),
        Some("bugs") => bugs(number(args, "--seeds").unwrap_or(40), text(args, "--bug")),
        _ => {
            print_line(USAGE);
            return ExitCode::from(2);
        }
    };
    if good { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
