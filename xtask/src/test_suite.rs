//! `cargo xtask test`: the full test suite, from a clean clone with only Rust and Python 3.
//!
//! Python environment → the binary without test features → unit and property tests → the simulation campaign → live tests with
//! the official Python client and, if available, the Java and Go clients. A failing step does not stop later ones; a step that
//! cannot run says what is missing. Live scenarios that need more privileges are listed at the end of the summary, and fail a CI
//! run (`skips`).

use crate::clients;
use crate::metadata::{Metadata, Scope};
use crate::oldest;
use crate::skips;
use crate::steps::{self, Outcome, Steps};
use anyhow::{Context, Result};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

/// What the live tests import, with exact versions.
const REQUIREMENTS: &str = "chaos/live/requirements.txt";
/// The environment of the live tests' clients.
const VENV: &str = ".venv";
/// In the environment: the requirements that were installed completely.
const STAMP: &str = "installed-requirements.txt";
/// In the target directory: the live scenarios that this machine could not run, one per line.
const NOT_RUN: &str = "live-not-run";
/// In the target directory: the official clients of other languages.
const CLIENTS: &str = "live-clients";
/// Seeds of the simulator in each run.
const CAMPAIGN_SEEDS: &str = "2000";
/// Seeds with three regions; half as many run with a primary region.
const CAMPAIGN_GEO_SEEDS: &str = "200";
/// Seeds with multi-node regions, which are slower and therefore fewer.
const CAMPAIGN_CLUSTER_SEEDS: &str = "400";
/// The profile of tests, shared with clippy so that little is built twice.
const PROFILE: &str = "ci";
/// All tests but the live ones.
const TESTS: [&str; 6] = ["test", "--profile", PROFILE, "--workspace", "--exclude", "live"];

/// Runs all steps.
///
/// # Errors
/// When cargo cannot describe the workspace; failing steps are the exit code, not errors.
pub(crate) fn run(root: &Path) -> Result<ExitCode> {
    let metadata = Metadata::read(root, Scope::Workspace)?;
    let mut steps = Steps::default();
    let python = steps.run("python environment", || python_environment(root));
    // Tests switch features on that a release lacks.
    let check = ["check", "--profile", PROFILE, "-p", "meridian"];
    steps.run("the binary without test features", || steps::execute(steps::cargo(root).args(check)));
    steps.run("unit and property tests", || steps::execute(steps::cargo(root).args(TESTS).arg("--no-fail-fast")));
    steps.run("simulator campaign", || campaign(root, &metadata));
    let mut skipped = Vec::new();
    let built_clients = metadata.target_directory.join(CLIENTS);
    steps.run("clients of other languages", || clients::prepare(root, &built_clients, &mut skipped));
    steps.run("the oldest version", || oldest::build(root, &metadata));
    let not_run = metadata.target_directory.join(NOT_RUN);
    // Left by an earlier run; if removal fails, the list only has stale extra entries.
    let _ = std::fs::remove_file(&not_run);
    steps.run("live tests", || live(root, &metadata, &not_run, &python));
    let scenarios = std::fs::read_to_string(&not_run).unwrap_or_default();
    skipped.extend(scenarios.lines().map(str::to_owned));
    if skips::is_ci() {
        steps.run("skipped tests", || skips::check(&skipped));
    }
    skipped.iter().for_each(|what| steps.record_skip(what));
    Ok(steps.finish())
}

/// Builds the oldest version alone.
///
/// # Errors
/// When cargo cannot describe the workspace; a failing step is the exit code, not an error.
pub(crate) fn oldest(root: &Path) -> Result<ExitCode> {
    let metadata = Metadata::read(root, Scope::Workspace)?;
    let mut steps = Steps::default();
    steps.run("the oldest version", || oldest::build(root, &metadata));
    Ok(steps.finish())
}

/// Builds the binary and benchmarks it.
///
/// # Errors
/// If cargo cannot describe the workspace; a failing step sets the exit code and is not an error.
pub(crate) fn bench(root: &Path, out: &Path, parts: &[String]) -> Result<ExitCode> {
    script(root, "measurements", |command| {
        command.arg(root.join("chaos/live/python/measure.py")).arg(out).args(parts);
    })
}

/// Options of a chaos run.
#[derive(clap::Args)]
pub(crate) struct Chaos {
    /// Where the report, the history and the nodes' own files go.
    #[arg(default_value = "target/chaos")]
    out: PathBuf,
    /// How long to inject faults.
    #[arg(long, default_value_t = 30.0)]
    minutes: f64,
    /// Seed for the order and targets of faults [default: random, and printed].
    #[arg(long)]
    seed: Option<u32>,
    /// Repetitions of each fault, however long they take; overrides `--minutes`.
    #[arg(long)]
    trials: Option<u32>,
    /// Start a killed or stopped node again as soon as all topics are served without it.
    #[arg(long)]
    brief: bool,
    /// Inject no faults: count false alarms under full load.
    #[arg(long)]
    calm: bool,
    /// Faults by name, such as "kill owner" [default: all].
    faults: Vec<String>,
}

/// Builds the binary and injects faults into a region for a given time.
///
/// # Errors
/// If cargo cannot describe the workspace; a failing step sets the exit code and is not an error.
pub(crate) fn chaos(root: &Path, wanted: &Chaos) -> Result<ExitCode> {
    script(root, "chaos", |command| {
        let seed = wanted.seed.map_or_else(|| "chance".to_owned(), |seed| seed.to_string());
        command.arg(root.join("chaos/live/python/chaos.py")).arg(&wanted.out);
        command.arg(wanted.minutes.to_string()).arg(seed);
        if let Some(trials) = wanted.trials {
            command.arg("--trials").arg(trials.to_string());
        }
        command.args(wanted.brief.then_some("--brief")).args(wanted.calm.then_some("--calm"));
        command.args(&wanted.faults);
    })
}

/// Builds what a script needs and runs it.
fn script(root: &Path, name: &str, arguments: impl FnOnce(&mut Command)) -> Result<ExitCode> {
    let metadata = Metadata::read(root, Scope::Workspace)?;
    let mut steps = Steps::default();
    let python = steps.run("python environment", || python_environment(root));
    let release = steps.run("release binary", || release_binary(root));
    steps.run(name, || {
        if [&python, &release].iter().any(|outcome| **outcome != Outcome::Passed) {
            return Outcome::Missing("a step that it needs has failed".to_owned());
        }
        let mut command = Command::new(venv_python(root));
        arguments(&mut command);
        command.env("MERIDIAN_BIN", binary(&metadata, "release"));
        steps::execute(&mut command)
    });
    Ok(steps.finish())
}

fn release_binary(root: &Path) -> Outcome {
    steps::execute(steps::cargo(root).args(["build", "--release", "-p", "meridian"]))
}

fn binary(metadata: &Metadata, profile: &str) -> PathBuf {
    metadata.target_directory.join(profile).join("meridian")
}

fn campaign(root: &Path, metadata: &Metadata) -> Outcome {
    if !metadata.own("sim").is_some_and(|sim| sim.has_target("bin", Some("sim"))) {
        return Outcome::Missing("the crate chaos/sim has no binary `sim`".to_owned());
    }
    let built = built_by_tests(root);
    if built != Outcome::Passed {
        return built;
    }
    let (geo, cluster) = (["--geo-seeds", CAMPAIGN_GEO_SEEDS], ["--cluster-seeds", CAMPAIGN_CLUSTER_SEEDS]);
    let seeds = ["campaign", "--seeds", CAMPAIGN_SEEDS].into_iter().chain(geo).chain(cluster);
    steps::execute(Command::new(metadata.target_directory.join(PROFILE).join("sim")).args(seeds))
}

/// Builds the binaries through `cargo test`. A plain build would recompile their crates, which have fewer features without tests.
fn built_by_tests(root: &Path) -> Outcome {
    steps::execute(steps::cargo(root).args(TESTS).arg("--no-run"))
}

fn live(root: &Path, metadata: &Metadata, not_run: &Path, python: &Outcome) -> Outcome {
    if !metadata.own("live").is_some_and(|live| live.has_target("test", None)) {
        return Outcome::Missing("the crate chaos/live has no tests".to_owned());
    }
    if [python, &built_by_tests(root)].iter().any(|outcome| **outcome != Outcome::Passed) {
        return Outcome::Missing("a step that it needs has failed".to_owned());
    }
    let mut command = steps::cargo(root);
    command.args(["test", "--profile", PROFILE, "-p", "live", "--no-fail-fast"]);
    command.env("MERIDIAN_BIN", binary(metadata, PROFILE)).env("MERIDIAN_PYTHON", venv_python(root));
    command.env("MERIDIAN_NOT_RUN", not_run).env("MERIDIAN_CLIENTS", metadata.target_directory.join(CLIENTS));
    command.env("MERIDIAN_OLDEST_BIN", oldest::binary(metadata));
    steps::execute(&mut command)
}

/// Creates the environment when the requirements are not what it holds.
fn python_environment(root: &Path) -> Outcome {
    let wanted = match std::fs::read_to_string(root.join(REQUIREMENTS)) {
        Ok(text) => text,
        Err(error) => return Outcome::Missing(format!("{REQUIREMENTS}: {error}")),
    };
    let venv = root.join(VENV);
    if is_up_to_date(&venv, &wanted) {
        eprintln!("    {VENV} holds {REQUIREMENTS} already");
        return Outcome::Passed;
    }
    let created = steps::execute(Command::new("python3").args(["-m", "venv", "--clear"]).arg(&venv));
    if created != Outcome::Passed {
        return created;
    }
    let mut pip = Command::new(venv_python(root));
    pip.args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "-r"]).arg(root.join(REQUIREMENTS));
    let installed = steps::execute(&mut pip);
    if installed != Outcome::Passed {
        return installed;
    }
    match std::fs::write(venv.join(STAMP), wanted).context("cannot write the stamp") {
        Ok(()) => Outcome::Passed,
        Err(error) => {
            eprintln!("    {error:#}");
            Outcome::Failed(1)
        }
    }
}

/// The stamp is written last, so an interrupted installation is done again.
fn is_up_to_date(venv: &Path, wanted: &str) -> bool {
    let stamp = std::fs::read_to_string(venv.join(STAMP));
    stamp.is_ok_and(|installed| installed == wanted) && venv.join("bin").join("python").exists()
}

fn venv_python(root: &Path) -> PathBuf {
    root.join(VENV).join("bin").join("python")
}
