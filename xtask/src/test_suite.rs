//! `cargo xtask test`: the merge check, and with `--all` every test (docs/internals/testing.md).
//!
//! Work that no later step needs at once runs beside the other steps at idle priority, so that no core waits. A failing test
//! step does not stop later ones; a step that cannot run says what is missing. With `CI=true` the linters run too, and a skipped
//! scenario fails the run (`skips`).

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

/// Which tests run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Suite {
    MergeCheck,
    All,
}

impl Suite {
    /// The scripts in `.ci` that fetch the tools of its scenarios into the target directory.
    fn tools(self) -> &'static [&'static str] {
        match self {
            Self::MergeCheck => &["wasm"],
            Self::All => &[
                "wasm",
                "prometheus",
                "helm",
                "mdbook",
                "haproxy",
                "s3",
                "offload",
                "rabbitmq",
                "java-functions",
                "postgres-versions",
            ],
        }
    }

    /// The arguments of `sim campaign`.
    fn campaign(self) -> [&'static str; 4] {
        match self {
            Self::MergeCheck => ["--seeds=300", "--geo-seeds=40", "--cluster-seeds=60", "--protocol-seeds=60"],
            Self::All => ["--seeds=1900", "--geo-seeds=200", "--cluster-seeds=360", "--protocol-seeds=500"],
        }
    }
}

/// Builds and runs a suite.
///
/// # Errors
/// When cargo cannot describe the workspace; failing steps are the exit code, not errors.
pub(crate) fn run(root: &Path, suite: Suite) -> Result<ExitCode> {
    let metadata = Metadata::read_with_worker(root, Scope::Workspace)?;
    let run = Run { root, suite, metadata: Metadata::read(root, Scope::Workspace)?, steps: Steps::default() };
    let (built, mut skipped) = thread::scope(|scope| {
        let prepared = scope.spawn(|| run.prepare_scenarios());
        if skips::is_ci() {
            scope.spawn(|| lint::sources(root, &metadata, &run.steps));
        }
        (run.build_and_run_unit_tests(), prepared.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    });
    if built == Outcome::Passed {
        skipped.extend(run.run_scenarios_and_campaign());
    }
    if skips::is_ci() {
        if suite == Suite::All {
            lint::shipped_features(root, &run.steps);
        }
        run.steps.run("skipped tests", || skips::check(&skipped));
    }
    skipped.iter().for_each(|what| run.steps.record_skip(what));
    Ok(run.steps.finish())
}

struct Run<'a> {
    root: &'a Path,
    suite: Suite,
    metadata: Metadata,
    steps: Steps,
}

impl Run<'_> {
    /// Fetches and builds clients and tools, and returns those that this machine cannot get.
    fn prepare_scenarios(&self) -> Vec<String> {
        let Self { root, steps, .. } = self;
        let mut skipped = Vec::new();
        let python = steps.run("python environment", || python::prepare(root));
        let built_clients = self.metadata.target_directory.join(CLIENTS);
        steps.run("Java and Go clients", || clients::prepare(root, &built_clients, &mut skipped));
        steps.run("tools of scenarios", || {
            for tool in self.suite.tools() {
                let fetch = || steps::execute(&mut Command::new(root.join(".ci").join(tool))) == Outcome::Passed;
                // A second attempt covers a download that timed out.
                if !(0..2).any(|_| fetch()) {
                    skipped.push(format!(".ci/{tool} could not fetch its tools"));
                }
            }
            Outcome::Passed
        });
        if skips::is_ci() {
            lint::scripts(root, steps, python);
            steps.run("lint of the function SDKs", || steps::execute(&mut Command::new(root.join("worker/sdk/check"))));
        }
        skipped
    }

    /// Returns the outcome of the builds.
    fn build_and_run_unit_tests(&self) -> Outcome {
        let Self { root, metadata, steps, .. } = self;
        thread::scope(|scope| {
            let worker = scope.spawn(|| {
                steps.run("build of the worker (in the background)", || worker::build(root, &binary(metadata, PROFILE)))
            });
            let test = |arguments: &[&str]| steps::execute(cargo_test(root).args(arguments));
            steps.run("build", || test(&["--all-targets", "--no-run"])).and_then(|| {
                steps.run("unit and property tests", || test(&["--all-targets", "--no-fail-fast"]));
                if self.suite == Suite::All {
                    steps.run("documentation tests", || test(&["--doc"]));
                    steps.run("the oldest version", || oldest::build(root, metadata));
                }
                worker.join().unwrap_or(Outcome::Failed(1)).and_then(|| {
                    steps.run("unit tests of the worker", || worker::test(root));
                    Outcome::Passed
                })
            })
        })
    }

    /// Returns the scenarios that this machine could not run.
    fn run_scenarios_and_campaign(&self) -> Vec<String> {
        let Self { root, metadata, steps, suite } = self;
        let not_run = metadata.target_directory.join(NOT_RUN);
        // Left by an earlier run; if removal fails, the list only has stale extra entries.
        let _ = std::fs::remove_file(&not_run);
        let mut campaign = Command::new(metadata.target_directory.join(PROFILE).join("sim"));
        campaign.arg("campaign").args(suite.campaign());
        let mut live = scenarios(root, metadata);
        live.args((*suite == Suite::MergeCheck).then_some("--merge-check")).env("MERIDIAN_NOT_RUN", &not_run);
        thread::scope(|scope| {
            scope.spawn(|| steps.run("simulator campaign (in the background)", || steps::execute_when_idle(&campaign)));
            steps.run("live tests", || steps::execute(&mut live));
        });
        std::fs::read_to_string(&not_run).unwrap_or_default().lines().map(str::to_owned).collect()
    }
}

/// `cargo test`, always for the whole workspace: fewer packages would enable fewer features, and compile dependencies again.
/// It also builds the binaries `meridian` and `sim`.
fn cargo_test(root: &Path) -> Command {
    let mut command = steps::cargo(root);
    command.args(["test", "--profile", PROFILE, "--workspace"]);
    let wrapper = if skips::is_ci() { "xtask/clippy-wrapper" } else { "xtask/rustc-wrapper" };
    command.env("RUSTC_WORKSPACE_WRAPPER", root.join(wrapper));
    command
}

/// The runner of live scenarios, ready for its arguments.
pub(crate) fn scenarios(root: &Path, metadata: &Metadata) -> Command {
    let mut command = cargo_test(root);
    command.args(["--test", "scenarios", "--"]);
    command.env("MERIDIAN_BIN", binary(metadata, PROFILE)).env("MERIDIAN_PYTHON", python::tool(root, "python"));
    command.env("MERIDIAN_CLIENTS", metadata.target_directory.join(CLIENTS));
    command.env("MERIDIAN_OLDEST_BIN", oldest::binary(metadata));
    command
}

pub(crate) fn binary(metadata: &Metadata, profile: &str) -> PathBuf {
    metadata.target_directory.join(profile).join("meridian")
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
