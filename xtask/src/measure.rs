//! Measurements of the release build: `cargo xtask bench`, `speed-goals`, `chaos` and `kubernetes`.

use crate::build::{Build, Profile};
use crate::metadata::{Metadata, Scope};
use crate::old_versions::{self, WITHOUT_STOP_WAIT};
use crate::python::{self, Packages};
use crate::steps::{self, Outcome, Steps};
use anyhow::{Result, ensure};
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

/// Options of a run on Kubernetes.
#[derive(clap::Args)]
pub(crate) struct Kubernetes {
    /// Gets a directory for each run, with the report and the logs.
    #[arg(long, default_value = "target/kubernetes-runs")]
    out: PathBuf,
    /// Repeat the steps in a random order, and check that the nodes' use of resources does not grow.
    #[arg(long)]
    soak: bool,
    /// How long the soak injects faults.
    #[arg(long, default_value_t = 120.0, requires = "soak")]
    minutes: f64,
    /// Seed for the order and targets of the soak's faults [default: random, and printed].
    #[arg(long, requires = "soak")]
    seed: Option<u32>,
    /// The steps to run [default: all].
    #[arg(value_parser = ["upgrade", "replace", "credentials", "scale", "lose-cluster"])]
    steps: Vec<String>,
}

impl Kubernetes {
    fn needs_old_version(&self) -> bool {
        !self.soak && (self.steps.is_empty() || self.steps.iter().any(|step| step == "upgrade"))
    }
}

/// Installs the tools, builds the binaries, and runs the scenario or the soak of `chaos/live/python/kubernetes`.
///
/// # Errors
/// If the tools or the old version are unavailable; a failing later step sets the exit code and is not an error.
pub(crate) fn kubernetes(root: &Path, options: &Kubernetes) -> Result<ExitCode> {
    let metadata = Metadata::read(root, Scope::Workspace)?;
    let installed = steps::execute(&mut Command::new(root.join(".ci/kubernetes")));
    ensure!(installed == Outcome::Passed, ".ci/kubernetes could not install the tools");
    let old_binary = old_versions::binary(&metadata, WITHOUT_STOP_WAIT);
    if options.needs_old_version() {
        let built = old_versions::build(root, &metadata, WITHOUT_STOP_WAIT);
        ensure!(
            built == Outcome::Passed && old_binary.exists(),
            "the step `upgrade` needs a build of {WITHOUT_STOP_WAIT}"
        );
    }
    script(root, "Kubernetes", |command| {
        command.env("PYTHONPATH", root.join("chaos/live/python"));
        command.env("MERIDIAN_PREVIOUS_BIN", old_binary).env("MERIDIAN_SPEED_GOALS", "1");
        command.args(["-m", "kubernetes"]).arg(&options.out).args(&options.steps);
        if options.soak {
            command.arg("--soak-minutes").arg(options.minutes.to_string());
        }
        if let Some(seed) = options.seed {
            command.arg("--seed").arg(seed.to_string());
        }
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
