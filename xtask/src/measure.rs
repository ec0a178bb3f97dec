//! Measurements of the release build: `cargo xtask bench`, `speed-goals` and `chaos`.

use crate::build::{Build, Profile};
use crate::metadata::{Metadata, Scope};
use crate::python::{self, Packages};
use crate::steps::{self, Outcome, Steps};
use anyhow::Result;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

/// Runs the live scenarios that have wall-clock bounds, and enforces these. It uses the tools of `cargo xtask test --all`.
///
/// # Errors
/// If cargo cannot describe the workspace; a failing step sets the exit code and is not an error.
pub(crate) fn speed_goals(root: &Path) -> Result<ExitCode> {
    let mut command = Build::new(root, Profile::Ci)?.server_and_scenario_runner()?;
    command.arg("--speed-goals").env("MERIDIAN_SPEED_GOALS", "1").env("MERIDIAN_LIVE_STRICT", "1");
    with_release_binary(root, "speed goals", command)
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
    let mut command = Command::new(python::tool(root, "python"));
    arguments(&mut command);
    with_release_binary(root, name, command)
}

fn with_release_binary(root: &Path, name: &str, mut command: Command) -> Result<ExitCode> {
    let metadata = Metadata::read(root, Scope::Workspace)?;
    let steps = Steps::default();
    let python = steps.run("python environment", || python::prepare(root, Packages::All));
    let release = steps.run("release binary", || release_binary(root));
    steps.run(name, || {
        if [&python, &release].iter().any(|outcome| **outcome != Outcome::Passed) {
            return Outcome::Missing("a step that it needs has failed".to_owned());
        }
        command.env("MERIDIAN_BIN", metadata.target_directory.join("release/meridian"));
        steps::execute(&mut command)
    });
    Ok(steps.finish())
}

fn release_binary(root: &Path) -> Outcome {
    steps::execute(steps::cargo(root).args(["build", "--release", "-p", "meridian"]))
}
