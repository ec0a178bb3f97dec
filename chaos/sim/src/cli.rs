//! The simulator's commands; `sim --help` lists them. The caller supplies the clock.

mod args;
mod bugs;

use crate::bugs::Bug;
use crate::campaign::{check_determinism, in_order, simulate};
use crate::kinds::Kind;
use crate::options::{Variant, Workload};
use crate::trace::TraceMode;
use args::Args;
use std::io::Write;
use std::ops::{ControlFlow, Range};
use std::process::ExitCode;
use std::time::Duration;

/// The default of `--max-failures`.
const FAILURES_MAX: u64 = 5;
/// How much of a violation is printed in a list of failures.
const SUMMARY_CHARS: usize = 500;
/// A campaign has one run of each of these kinds per so many cluster runs.
const CLUSTER_SHARES: [(Kind, u64); 9] = [
    (Kind::Takeover, 4),
    (Kind::Reset, 16),
    (Kind::Variant(Variant::Shards), 12),
    (Kind::Variant(Variant::Disks), 12),
    (Kind::Variant(Variant::Gateways), 18),
    (Kind::Variant(Variant::Elections), 72),
    (Kind::Variant(Variant::Repair), 36),
    (Kind::Variant(Variant::Large), 360),
    (Kind::Variant(Variant::Operations), 72),
];
/// A campaign has one `system` run per so many runs of another composed kind.
const SYSTEM_SHARE: u64 = 4;
/// Cluster seeds between two checks of the time limit.
const STEP_SEEDS: u64 = 500;

fn print_line(text: &str) {
    // Ignore a closed stdout.
    let _ = writeln!(std::io::stdout(), "{text}");
}

/// The start of a violation, on one line.
fn summary(violation: &str) -> String {
    violation.lines().map(str::trim).collect::<Vec<_>>().join(" | ").chars().take(SUMMARY_CHARS).collect()
}

/// Runs seeds and prints their results. Each method returns whether all seeds passed.
struct Runner<'a> {
    args: &'a Args,
    bug: Option<Bug>,
    elapsed: &'a (dyn Fn() -> Duration + Sync),
}

impl Runner<'_> {
    /// Prints the options, trace and violations of one run.
    fn single(&self, kind: Kind, seed: u64) -> bool {
        let keep = if self.args.is_traced { TraceMode::Lines } else { TraceMode::Hash };
        let result = simulate(self.args.options(kind, seed), self.bug, keep);
        print_line(&result.options.to_string());
        result.lines.iter().for_each(|line| print_line(line));
        print_line(&format!(
            "seed {seed}: {} events, {} ms, {} messages confirmed, trace {:016x}, {} violations",
            result.events,
            result.time / crate::queue::MS,
            result.acked,
            result.hash,
            result.violations.len()
        ));
        if !result.reached.is_empty() {
            print_line(&format!("  reached: {:?}", result.reached));
        }
        result.violations.iter().for_each(|violation| print_line(&format!("  {violation}")));
        result.violations.is_empty()
    }

    fn series(&self, kind: Kind, seeds: Range<u64>) -> bool {
        self.report(kind.name(), seeds, |seed| {
            let options = self.args.options(kind, seed);
            let result = match self.args.checks_replay {
                true => check_determinism(&options, self.bug)?,
                false => simulate(options, self.bug, TraceMode::Nothing),
            };
            result.violations.first().map_or(Ok(()), |first| Err(format!("[{}] {first}", result.options.outline())))
        })
    }

    fn ledgers(&self, seeds: Range<u64>) -> bool {
        self.report("ledger", seeds, |seed| crate::ledgers::run(seed, None).map(drop))
    }

    /// Prints the command that replays each failure, and the time per seed.
    fn report(&self, command: &str, seeds: Range<u64>, run: impl Fn(u64) -> Result<(), String> + Sync) -> bool {
        let start = seeds.start;
        let started = (self.elapsed)();
        let jobs = self.args.jobs();
        let failures_max = self.args.failures_max.unwrap_or(FAILURES_MAX);
        let mut count = 0;
        let mut failures = 0;
        in_order(seeds, jobs, run, |seed, result| {
            count += 1;
            let Err(violation) = result else { return ControlFlow::Continue(()) };
            failures += 1;
            print_line(&format!("FAILED {}: {}", self.args.replay_command(command, seed), summary(&violation)));
            if failures < failures_max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        let each = (self.elapsed)().saturating_sub(started) / count.max(1);
        print_line(&format!(
            "{count} {command} seeds from {start}: {failures} with violations ({each:.0?} per seed, --jobs {jobs})"
        ));
        failures == 0
    }

    fn campaign(&self) -> bool {
        let args = self.args;
        let seeds = args.seeds.unwrap_or(100);
        let geo_seeds = args.geo_seeds.unwrap_or(seeds / 4);
        let (mut has_passed, cluster_seeds) = self.clusters(args.cluster_seeds.unwrap_or(seeds / 4));
        let mut plan = vec![
            (Kind::Run, seeds),
            (Kind::Resubscribe, seeds / 20),
            (Kind::Recreate, seeds / 20),
            (Kind::RoleQuota, seeds / 20),
            (Kind::Caching, seeds / 30),
            (Kind::PowerLoss, seeds / 50),
            (Kind::Object, seeds / 30),
            (Kind::Geo, geo_seeds),
            (Kind::Primary, geo_seeds / 2),
            (Kind::Protected, geo_seeds / 2),
            (Kind::Lease, geo_seeds / 2),
            (Kind::Recovery, geo_seeds / 2),
        ];
        plan.extend(CLUSTER_SHARES.map(|(kind, share)| (kind, cluster_seeds / share)));
        let composed = Kind::all().into_iter().filter(|kind| kind.is_composed());
        let each = args.protocol_seeds.unwrap_or(seeds / 10);
        let slow = [Kind::Roles, Kind::ObjectProtocols, Kind::Memory, Kind::Workload(Workload::MqttShards)];
        let count_of = |kind| match kind {
            Kind::System => each / SYSTEM_SHARE,
            _ if slow.contains(&kind) => each / 2,
            _ => each,
        };
        plan.extend(composed.map(|kind| (kind, count_of(kind))));
        for (kind, count) in plan.into_iter().filter(|(_, count)| *count > 0) {
            has_passed &= self.series(kind, args.range(count));
        }
        self.ledgers(args.range(seeds)) && has_passed
    }

    /// Runs cluster seeds until `--cluster-minutes` have passed. Also returns how many there was time for.
    fn clusters(&self, count: u64) -> (bool, u64) {
        let deadline = self.args.cluster_minutes.map(|minutes| (self.elapsed)() + Duration::from_secs(60 * minutes));
        let seeds = self.args.range(count);
        let mut has_passed = true;
        let mut next = seeds.start;
        while next < seeds.end && deadline.is_none_or(|deadline| (self.elapsed)() < deadline) {
            let step = next..seeds.end.min(next + STEP_SEEDS);
            next = step.end;
            has_passed &= self.series(Kind::Cluster, step);
        }
        if next < seeds.end {
            print_line(&format!("there was no time for {} more cluster seeds", seeds.end - next));
        }
        (has_passed, next - seeds.start)
    }
}

/// Returns whether the command succeeded, or a usage error.
fn execute(words: &[String], elapsed: &(dyn Fn() -> Duration + Sync)) -> Result<bool, String> {
    let (command, rest) = words.split_first().ok_or("expected a command")?;
    let mut args = Args::parse(rest)?;
    args.checks_replay |= command == "meta";
    if let Err(reason) = args.check(command) {
        eprintln!("warning: {reason}");
    }
    let runner = || args.exact_bug().map(|bug| Runner { args: &args, bug, elapsed });
    let seeds = |default| args.seed.map_or_else(|| args.range(args.seeds.unwrap_or(default)), |seed| seed..seed + 1);
    Ok(match command.as_str() {
        "bugs" => bugs::measure(&args),
        "catch" => bugs::catch(&args)?,
        "campaign" => runner()?.campaign(),
        "ledger" => runner()?.ledgers(seeds(1000)),
        "meta" => runner()?.series(Kind::Run, seeds(5)),
        name => {
            let kind = args::kind_named(name).ok_or_else(|| format!("unknown command '{name}'"))?;
            match args.seed {
                Some(seed) if !args.checks_replay => runner()?.single(kind, seed),
                _ => runner()?.series(kind, seeds(100)),
            }
        }
    })
}

/// Runs a command line. `elapsed` returns the real time since any fixed instant.
pub fn main(words: &[String], elapsed: &(dyn Fn() -> Duration + Sync)) -> ExitCode {
    if words.iter().any(|word| ["--help", "-h", "help"].contains(&word.as_str())) {
        print_line(&args::help());
        return ExitCode::SUCCESS;
    }
    match execute(words, elapsed) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            // Ignore a closed stderr.
            let _ = writeln!(std::io::stderr(), "error: {error}\nRun `sim --help` for the usage.");
            ExitCode::from(2)
        }
    }
}
