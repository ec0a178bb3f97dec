//! The command line's options and help.

use crate::bugs::Bug;
use crate::kinds::Kind;
use crate::options::{Disaster, Geography, Options, Pins, ProtectionChange, REGIONS_MAX, Topology, Workload};
use std::ops::Range;
use std::str::FromStr;

const HELP: &str = "\
Deterministic simulator of Meridian's regions.

Usage:
  sim KIND --seed N [--trace]     run one seed
  sim KIND --seeds N              run many seeds, and print a line for each failure
  sim campaign                    run every kind
  sim ledger --seeds N            simulate single ledgers, which record no trace
  sim meta --seeds N              short for `sim run --seeds N --replay`
  sim catch [--bug PART_OF_NAME]  print the first seed that catches each seeded bug
  sim bugs [--bug PART_OF_NAME]   print how many seeds each seeded bug needs

Options:
  --start S           the first of many seeds [default: 0]
  --jobs J            threads [default: one per core]
  --max-failures F    stop a kind after so many failures [default: 5]
  --replay            run each seed twice, and compare the traces
  --bug NAME          activate a seeded bug
  --true-clocks       no clock drift
  --plain-format      some producers publish the plain entry format
  --evict-tables      groups and transactional ids are evicted at random, with a tiny budget
  --evict             idle topics are evicted too, and clients are cut off for periods
  --object            the namespace has the storage class object
  --copies            the standbys of a protected namespace are exact copies
  --convert           they become exact copies during a run without failovers
  --unprotect         an unprotected namespace with a primary begins with exact copies
  --wipes             like --copies, and a region returns on empty or old disks (protected, lease)

Options that pin the shape of a composed run (`geo` takes the first two):
  --regions R
  --shape mesh|ring|chain|star
  --geography single|active-active|switchover|failover
  --nodes 1|3
  --roles             three storage nodes and two brokers in each region
  --shards N          each start of a node draws up to so many shards
  --fault-free        no faults except moves of the primary region
  --no-operator       no operator actions
  --strict            also fail on the known faults that the manual describes
  --with A,B          the workloads of a `mixed` or `system` run
  --lossless          the largest loss of a `system` run is 0
  --disaster outage|empty-disks|old-disks|replacement

Options of `campaign`:
  --seeds N            runs with one-node regions, and ledgers [default: 100]
  --geo-seeds G        runs with three regions [default: N/4]
  --cluster-seeds C    runs with three-node regions [default: N/4]
  --cluster-minutes M  time limit of those runs
  --protocol-seeds P   runs of each composed kind; fewer of the slowest ones [default: N/10]
";

pub(super) fn help() -> String {
    let names = |is_composed: bool| {
        let kinds = Kind::all().into_iter().filter(|kind| kind.is_composed() == is_composed);
        kinds.map(Kind::name).collect::<Vec<_>>().join(", ")
    };
    format!("{HELP}\nComposed kinds: {}\nOther kinds: {}", names(true), names(false))
}

/// The options after the command.
#[derive(Clone, Debug, Default)]
pub(super) struct Args {
    pub(super) seed: Option<u64>,
    pub(super) seeds: Option<u64>,
    pub(super) start: u64,
    jobs: Option<usize>,
    pub(super) failures_max: Option<u64>,
    pub(super) is_traced: bool,
    pub(super) checks_replay: bool,
    pub(super) bug: Option<String>,
    pub(super) geo_seeds: Option<u64>,
    pub(super) cluster_seeds: Option<u64>,
    pub(super) cluster_minutes: Option<u64>,
    pub(super) protocol_seeds: Option<u64>,
    has_roles: bool,
    has_true_clocks: bool,
    has_plain_format: bool,
    has_evicted_tables: bool,
    has_eviction: bool,
    has_object_class: bool,
    has_copies: bool,
    protection_change: Option<ProtectionChange>,
    has_wipes: bool,
    pins: Pins,
    /// The options that change a run, as they were given.
    run_flags: Vec<String>,
}

impl Args {
    pub(super) fn parse(words: &[String]) -> Result<Self, String> {
        let mut args = Self::default();
        let mut words = words.iter().peekable();
        while let Some(word) = words.next() {
            let (flag, value) = match word.split_once('=') {
                Some(pair) => pair,
                None => (word.as_str(), words.next_if(|next| !next.starts_with("--")).map_or("", String::as_str)),
            };
            args.set(flag, value).map_err(|error| format!("{flag}: {error}"))?;
        }
        Ok(args)
    }

    fn set(&mut self, flag: &str, value: &str) -> Result<(), String> {
        match flag {
            "--seed" => self.seed = Some(number(value)?),
            "--seeds" => self.seeds = Some(number(value)?),
            "--start" => self.start = number(value)?,
            "--jobs" => self.jobs = Some(number(value)?),
            "--max-failures" => self.failures_max = Some(number(value)?),
            "--trace" => self.is_traced = true,
            "--replay" => self.checks_replay = true,
            "--geo-seeds" => self.geo_seeds = Some(number(value)?),
            "--cluster-seeds" => self.cluster_seeds = Some(number(value)?),
            "--cluster-minutes" => self.cluster_minutes = Some(number(value)?),
            "--protocol-seeds" => self.protocol_seeds = Some(number(value)?),
            _ => return self.set_run_flag(flag, value),
        }
        Ok(())
    }

    fn set_run_flag(&mut self, flag: &str, value: &str) -> Result<(), String> {
        let pins = &mut self.pins;
        match flag {
            "--bug" => self.bug = Some(value.to_owned()),
            "--true-clocks" => self.has_true_clocks = true,
            "--plain-format" => self.has_plain_format = true,
            "--evict" => self.has_eviction = true,
            "--evict-tables" => self.has_evicted_tables = true,
            "--object" => self.has_object_class = true,
            "--copies" => self.has_copies = true,
            "--convert" => self.protection_change = Some(ProtectionChange::Convert),
            "--unprotect" => self.protection_change = Some(ProtectionChange::Unprotect),
            "--wipes" => self.has_wipes = true,
            "--regions" => pins.regions = Some(choice(value, 1..=REGIONS_MAX, |count| count)?),
            "--shape" => pins.topology = Some(choice(value, Topology::ALL, |(name, _)| name)?.1),
            "--geography" => pins.geography = Some(choice(value, Geography::ALL, Geography::name)?),
            "--nodes" => pins.nodes = Some(choice(value, [1, 3], |count| count)?),
            "--roles" => {
                self.has_roles = true;
                pins.nodes = Some(3);
            }
            "--shards" => pins.shards = Some(choice(value, 1..=8, |count| count)?),
            "--fault-free" => pins.is_fault_free = true,
            "--no-operator" => pins.has_no_operator = true,
            "--strict" => pins.is_strict = true,
            "--lossless" => pins.is_lossless = true,
            "--disaster" => pins.disaster = Some(choice(value, Disaster::ALL, Disaster::name)?),
            "--with" => {
                let workloads = value.split(',').map(|name| choice(name, Workload::ALL, Workload::name));
                pins.workloads = Some(workloads.collect::<Result<_, _>>()?);
            }
            _ => return Err("unknown option".to_owned()),
        }
        self.run_flags.push(format!("{flag} {value}").trim_end().to_owned());
        Ok(())
    }

    /// Reports the first option that the command ignores.
    pub(super) fn check(&self, command: &str) -> Result<(), String> {
        if self.is_traced && (kind_named(command).is_none() || self.seed.is_none() || self.checks_replay) {
            return Err("--trace applies only to `sim KIND --seed N`, without --replay".to_owned());
        }
        let replay = self.checks_replay.then_some("--replay");
        let ignored = self.run_flags.iter().map(String::as_str).chain(replay).find(|flag| !applies(flag, command));
        ignored.map_or(Ok(()), |flag| Err(format!("{flag} does not apply to `sim {command}`")))
    }

    /// The command line that repeats one run.
    pub(super) fn replay_command(&self, command: &str, seed: u64) -> String {
        let flags = self.run_flags.iter().filter(|flag| applies(flag, command));
        flags.fold(format!("sim {command} --seed {seed}"), |line, flag| format!("{line} {flag}"))
    }

    pub(super) fn jobs(&self) -> usize {
        self.jobs.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from))
    }

    /// So many seeds from `--start`.
    pub(super) fn range(&self, count: u64) -> Range<u64> {
        self.start..self.start + count
    }

    /// The bug that `--bug` names in full.
    pub(super) fn exact_bug(&self) -> Result<Option<Bug>, String> {
        let bug = self.bug.as_ref().map(|name| choice(name, Bug::all(), Bug::name));
        bug.transpose().map_err(|error| format!("--bug: {error}"))
    }

    /// Whether `--bug` is absent or a part of this name.
    pub(super) fn selects_bug(&self, name: &str) -> bool {
        self.bug.as_ref().is_none_or(|part| name.contains(part.as_str()))
    }

    pub(super) fn options(&self, kind: Kind, seed: u64) -> Options {
        let mut options = kind.pinned_options(seed, &self.pins);
        if self.has_object_class {
            options = options.with_object_class();
        }
        if self.has_evicted_tables {
            options = options.with_evicted_tables();
        }
        if self.has_eviction {
            options = options.with_eviction();
        }
        options.plain_format |= self.has_plain_format;
        options.geo.primary.has_copies |= self.has_copies && options.geo.primary.protected;
        if let Some(change) = self.protection_change {
            options = options.with_protection_change(change);
        }
        if self.has_wipes && matches!(kind, Kind::Protected | Kind::Lease) {
            options = options.with_wipes();
        }
        let options = if self.has_roles { options.with_roles() } else { options };
        if self.has_true_clocks { options.with_true_clocks() } else { options }
    }
}

pub(super) fn kind_named(name: &str) -> Option<Kind> {
    Kind::all().into_iter().find(|kind| kind.name() == name)
}

/// Whether a flag, which its value may follow, changes any run of the command.
fn applies(flag: &str, command: &str) -> bool {
    match (command, flag.split(' ').next().unwrap_or(flag)) {
        ("ledger", _) | ("catch", "--replay") => false,
        ("bugs", name) => name == "--bug",
        (_, "--lossless" | "--disaster") => matches!(command, "campaign" | "catch" | "system"),
        ("system", "--geography") => false,
        ("campaign" | "catch" | "mixed" | "system", _)
        | ("geo", "--regions")
        | (_, "--bug" | "--replay" | "--true-clocks" | "--plain-format" | "--object" | "--shape")
        | (_, "--copies" | "--convert" | "--unprotect" | "--wipes" | "--evict" | "--evict-tables") => true,
        (_, name) => name != "--with" && kind_named(command).is_some_and(Kind::is_composed),
    }
}

fn number<T: FromStr>(value: &str) -> Result<T, String> {
    value.parse().map_err(|_| format!("expected a number, found '{value}'"))
}

fn choice<T: Copy, N: ToString>(
    value: &str,
    choices: impl IntoIterator<Item = T>,
    name: fn(T) -> N,
) -> Result<T, String> {
    let (names, choices): (Vec<String>, Vec<T>) = choices.into_iter().map(|one| (name(one).to_string(), one)).unzip();
    let index = names.iter().position(|name| name == value);
    index.map(|index| choices[index]).ok_or_else(|| format!("expected one of {}; found '{value}'", names.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Args, String> {
        Args::parse(&line.split(' ').map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn pins_decide_the_shape_and_are_kept_for_the_replay_command() {
        let args = parse("--seeds 9 --nodes=3 --fault-free --regions 3 --jobs 1").unwrap();
        assert_eq!(args.replay_command("mixed", 7), "sim mixed --seed 7 --nodes 3 --fault-free --regions 3");
        assert_eq!(args.replay_command("geo", 7), "sim geo --seed 7 --regions 3");
        for seed in 0..20 {
            let options = args.options(Kind::Mixed, seed);
            assert_eq!((options.nodes, options.regions, options.crashes), (3, 3, 0));
        }
    }

    #[test]
    fn options_that_a_command_would_ignore_are_reported() {
        for (line, accepting, rejecting) in
            [("--seed 1 --trace", "run", "ledger"), ("--nodes 3", "kafka", "run"), ("--with kafka", "mixed", "mqtt")]
        {
            let args = parse(line).unwrap();
            assert!(args.check(accepting).is_ok() && args.check(rejecting).is_err(), "{line}");
        }
        assert!(parse("--seeds 2 --trace").unwrap().check("run").is_err());
    }

    #[test]
    fn mistyped_options_are_errors() {
        assert_eq!(parse("--sede 1").unwrap_err(), "--sede: unknown option");
        assert_eq!(parse("--seed --trace").unwrap_err(), "--seed: expected a number, found ''");
        assert_eq!(parse("--nodes 2").unwrap_err(), "--nodes: expected one of 1, 3; found '2'");
        assert!(parse("--bug Missing").unwrap().exact_bug().is_err());
    }
}
