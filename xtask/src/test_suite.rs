//! `cargo xtask test`: the full test suite, from a clean clone with only Rust and Python 3.
//!
//! Build → unit and property tests → live tests with the official Python client and, if available, the Java and Go clients.
//! Downloads run beside the build, and the simulation campaign beside the tests. A failing test step does not stop later ones; a
//! step that cannot run says what is missing. Live scenarios that need more privileges are listed at the end of the summary, and
//! fail a CI run (`skips`). `cargo xtask ci` also fetches the scenarios' tools, and lints first.

use crate::metadata::{Metadata, Scope};
use crate::steps::{self, Outcome, PROFILE, Steps};
use crate::{clients, lint, oldest, python, skips, worker};
use anyhow::Result;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::thread;

/// In the target directory: the live scenarios that this machine could not run, one per line.
const NOT_RUN: &str = "live-not-run";
/// In the target directory: the official clients of other languages.
const CLIENTS: &str = "live-clients";
/// Seeds of the simulator in each run.
const CAMPAIGN_SEEDS: &str = "1900";
/// Seeds with three regions; half as many run with a primary region.
const CAMPAIGN_GEO_SEEDS: &str = "200";
/// Seeds with multi-node regions, which are slower and therefore fewer.
const CAMPAIGN_CLUSTER_SEEDS: &str = "360";
/// The scripts in `.ci` that fetch the tools of live scenarios.
const TOOLS: [&str; 8] = ["prometheus", "helm", "chromium", "s3", "offload", "wasm", "java-functions", "postgres"];

/// Runs all tests.
///
/// # Errors
/// When cargo cannot describe the workspace; failing steps are the exit code, not errors.
pub(crate) fn run(root: &Path) -> Result<ExitCode> {
    let metadata = Metadata::read(root, Scope::Workspace)?;
    let steps = Steps::default();
    test(root, &metadata, &steps, || steps.run("python environment", || python::prepare(root)));
    Ok(steps.finish())
}

/// Runs the linters alone.
///
/// # Errors
/// When cargo cannot describe the workspace.
pub(crate) fn lint(root: &Path) -> Result<ExitCode> {
    let steps = Steps::default();
    lint::run(root, &Metadata::read_with_worker(root, Scope::Workspace)?, &steps);
    Ok(steps.finish())
}

/// Runs the linters and, if they pass, all tests.
///
/// # Errors
/// When cargo cannot describe the workspace.
pub(crate) fn ci(root: &Path) -> Result<ExitCode> {
    let metadata = Metadata::read(root, Scope::Workspace)?;
    let steps = Steps::default();
    let python = lint::run(root, &Metadata::read_with_worker(root, Scope::Workspace)?, &steps);
    if steps.first_failure() == 0 {
        test(root, &metadata, &steps, || {
            for tool in TOOLS {
                let fetch = || steps::execute(&mut Command::new(root.join(".ci").join(tool)));
                // A second attempt covers a download that timed out.
                steps.run(
                    &format!("fetch {tool}"),
                    || if fetch() == Outcome::Passed { Outcome::Passed } else { fetch() },
                );
            }
            steps.run("lint of the function SDKs", || steps::execute(&mut Command::new(root.join("worker/sdk/check"))));
            python
        });
    }
    Ok(steps.finish())
}

/// Builds and runs all tests. `prepare` runs beside the build, and returns the outcome of creating the Python environment.
fn test(root: &Path, metadata: &Metadata, steps: &Steps, prepare: impl FnOnce() -> Outcome + Send) {
    let mut skipped = Vec::new();
    let built_clients = metadata.target_directory.join(CLIENTS);
    let (built, python) = thread::scope(|scope| {
        let python = scope.spawn(prepare);
        scope.spawn(|| steps.run("Java and Go clients", || clients::prepare(root, &built_clients, &mut skipped)));
        let built = steps.run("build", || steps::execute(cargo_test(root).arg("--no-run")));
        let built =
            built.and_then(|| steps.run("build of the worker", || worker::build(root, &binary(metadata, PROFILE))));
        (built, python.join().unwrap_or(Outcome::Failed(1)))
    });
    let not_run = metadata.target_directory.join(NOT_RUN);
    // Left by an earlier run; if removal fails, the list only has stale extra entries.
    let _ = std::fs::remove_file(&not_run);
    if built == Outcome::Passed {
        thread::scope(|scope| {
            scope.spawn(|| steps.run("simulator campaign (in the background)", || campaign(metadata)));
            thread::scope(|scope| {
                scope.spawn(|| steps.run("the oldest version", || oldest::build(root, metadata)));
                steps.run("unit and property tests", || steps::execute(cargo_test(root).arg("--no-fail-fast")));
            });
            steps.run("unit tests of the worker", || worker::test(root));
            steps.run("live tests", || live(root, metadata, &not_run, &python));
        });
    }
    let scenarios = std::fs::read_to_string(&not_run).unwrap_or_default();
    skipped.extend(scenarios.lines().map(str::to_owned));
    if skips::is_ci() {
        steps.run("skipped tests", || skips::check(&skipped));
    }
    skipped.iter().for_each(|what| steps.record_skip(what));
}

/// `cargo test`, always for the whole workspace: fewer packages would enable fewer features, and compile dependencies again.
/// It also builds the binaries `meridian` and `sim`.
fn cargo_test(root: &Path) -> Command {
    let mut command = steps::cargo(root);
    command.args(["test", "--profile", PROFILE, "--workspace"]);
    command.env("RUSTC_WORKSPACE_WRAPPER", root.join("xtask/rustc-wrapper"));
    command
}

/// Regenerates the reference pages by running the tests that check them, which reuses the build of `cargo xtask test`.
pub(crate) fn docs(root: &Path) -> ExitCode {
    let mut command = cargo_test(root);
    command.args(["--bin", "meridian", "reference_tests::"]).env("UPDATE_DOCS", "1");
    ExitCode::from(u8::from(steps::execute(&mut command) != Outcome::Passed))
}

/// Builds the oldest version alone.
///
/// # Errors
/// When cargo cannot describe the workspace; a failing step is the exit code, not an error.
pub(crate) fn oldest(root: &Path) -> Result<ExitCode> {
    let metadata = Metadata::read(root, Scope::Workspace)?;
    let steps = Steps::default();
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
    let steps = Steps::default();
    let python = steps.run("python environment", || python::prepare(root));
    let release = steps.run("release binary", || release_binary(root));
    steps.run(name, || {
        if [&python, &release].iter().any(|outcome| **outcome != Outcome::Passed) {
            return Outcome::Missing("a step that it needs has failed".to_owned());
        }
        let mut command = Command::new(python::tool(root, "python"));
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

fn campaign(metadata: &Metadata) -> Outcome {
    let mut command = at_idle_priority(&metadata.target_directory.join(PROFILE).join("sim"));
    command.args(["campaign", "--seeds", CAMPAIGN_SEEDS]);
    steps::execute(command.args(["--geo-seeds", CAMPAIGN_GEO_SEEDS, "--cluster-seeds", CAMPAIGN_CLUSTER_SEEDS]))
}

/// A command that gets only the CPU time that other processes leave, so that it does not disturb timing-sensitive tests.
fn at_idle_priority(program: &Path) -> Command {
    let has_idle_class =
        Command::new("chrt").args(["--idle", "0", "true"]).output().is_ok_and(|probe| probe.status.success());
    let (launcher, arguments) = if has_idle_class { ("chrt", ["--idle", "0"]) } else { ("nice", ["-n", "19"]) };
    let mut command = Command::new(launcher);
    command.args(arguments).arg(program);
    command
}

fn live(root: &Path, metadata: &Metadata, not_run: &Path, python: &Outcome) -> Outcome {
    if *python != Outcome::Passed {
        return Outcome::Missing("a step that it needs has failed".to_owned());
    }
    let mut command = cargo_test(root);
    command.args(["--test", "scenarios"]);
    command.env("MERIDIAN_BIN", binary(metadata, PROFILE)).env("MERIDIAN_PYTHON", python::tool(root, "python"));
    command.env("MERIDIAN_NOT_RUN", not_run).env("MERIDIAN_CLIENTS", metadata.target_directory.join(CLIENTS));
    command.env("MERIDIAN_OLDEST_BIN", oldest::binary(metadata));
    steps::execute(&mut command)
}
