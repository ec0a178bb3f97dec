//! Developer tasks: test, merge-check, lint, bench, speed-goals, chaos, kubernetes, bugs, tidy, docs, codegen.
//!
//! `cargo xtask test` tests a fresh clone with only Rust and Python, `cargo xtask bench` benchmarks it, `cargo xtask tidy`
//! enforces the structure that docs/ARCHITECTURE.md describes, and `cargo xtask codegen` writes the protocol module.

mod artifacts;
mod bugs;
mod build;
mod clients;
mod harnesses;
mod lint;
mod measure;
mod merge_check;
mod metadata;
mod old_versions;
mod prerequisites;
mod python;
mod quick_tests;
mod skips;
mod slow_tests;
mod source;
mod steps;
mod tidy;
mod worker;

use anyhow::{Context, Result};
use build::{Build, Profile};
use clap::{Parser, Subcommand};
use merge_check::Suite;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use steps::{Outcome, Steps};

/// Everything a developer of Meridian runs besides cargo itself.
#[derive(Parser)]
#[command(name = "cargo xtask")]
struct Arguments {
    #[command(subcommand)]
    task: Task,
}

#[derive(Subcommand)]
enum Task {
    /// Run the unit tests, simulator seeds of every protocol, and live scenarios with stock clients. Nothing is skipped.
    Test {
        /// Use the build of `merge-check`, which takes longer to compile.
        #[arg(long)]
        optimized: bool,
        /// Then run `merge-check --all`. Implies --optimized.
        #[arg(long)]
        all: bool,
    },
    /// Run the further tests that a merge needs: the worker's, the simulator's campaign, and a scenario for each feature.
    MergeCheck {
        /// Also run all other live scenarios, the upgrade from the oldest version, and more seeds.
        #[arg(long)]
        all: bool,
    },
    /// Check formatting, and run tidy, ruff, mypy, the console's checks and clippy.
    Lint,
    /// The same as `.ci/run --all`.
    #[command(hide = true)]
    Ci,
    /// Check crate levels, module docs, tuple statements, forbidden words, invariants, cited files, links, duplicate versions and licences.
    Tidy,
    /// Measure the release build and keep the raw data (takes some minutes; nothing else should run).
    Bench {
        /// Where raw data and summary.json go.
        #[arg(default_value = "target/bench")]
        out: PathBuf,
        /// Parts to measure: start_and_rest latency publish official_client topics recovery geo [default: all].
        parts: Vec<String>,
    },
    /// Enforce the wall-clock bounds of live scenarios on the release build (after `test --all`; nothing else should run).
    SpeedGoals,
    /// Inject faults into a region of three real nodes for a given time, and write a report with the history.
    Chaos(measure::Chaos),
    /// Run the Helm chart on a real Kubernetes under load and faults, or with --soak for two hours (as root; nothing else should run).
    Kubernetes(measure::Kubernetes),
    /// Build the oldest version that can be upgraded from, as `test --all` does for the test of upgrades.
    Oldest,
    /// Enable each seeded bug and report which harness catches it (some minutes).
    Bugs(bugs::Bugs),
    /// Regenerate docs/reference/configuration.md and docs/reference/cli.md from the code.
    Docs,
    /// Generate the Rust code of the Pulsar protocol from wire/proto/pulsar.proto.
    Codegen {
        /// Only compare with the committed code; fail when they differ.
        #[arg(long)]
        check: bool,
    },
}

fn main() -> Result<ExitCode> {
    let root = workspace_root()?;
    match Arguments::parse().task {
        Task::Test { optimized, all } => {
            let profile = if optimized || all { Profile::Ci } else { Profile::Dev };
            with_build(&root, profile, |build, steps| {
                quick_tests::run(build, steps);
                if all {
                    merge_check::run(build, steps, Suite::All);
                }
            })
        }
        Task::MergeCheck { all } => {
            let suite = if all { Suite::All } else { Suite::MergeCheck };
            with_build(&root, Profile::Ci, |build, steps| merge_check::run(build, steps, suite))
        }
        Task::SpeedGoals => measure::speed_goals(&root),
        Task::Lint => Ok(lint::run(&root)),
        Task::Ci => Ok(exit_code(Command::new(root.join(".ci/run")).arg("--all"))),
        Task::Bench { out, parts } => measure::bench(&root, &out, &parts),
        Task::Chaos(chaos) => measure::chaos(&root, &chaos),
        Task::Kubernetes(options) => measure::kubernetes(&root, &options),
        Task::Oldest => with_build(&root, Profile::Ci, |build, steps| {
            steps.run("the oldest version", || old_versions::build(&root, &build.metadata, old_versions::OLDEST));
        }),
        Task::Bugs(wanted) => bugs::run(&root, &wanted),
        Task::Tidy => tidy::run(&root),
        Task::Docs => with_build(&root, Profile::Dev, |build, steps| {
            steps.run("reference pages", || build.regenerate_docs());
        }),
        Task::Codegen { check } => {
            // An example, so that its dependencies are not built for the other tasks.
            let mut command = steps::cargo(&root);
            command.args(["run", "--quiet", "--profile", "xtask", "-p", "xtask", "--example", "codegen", "--"]);
            Ok(exit_code(command.args(check.then_some("--check"))))
        }
    }
}

/// Runs steps that use a test build, and prints their summary.
fn with_build(root: &Path, profile: Profile, work: impl FnOnce(&Build<'_>, &Steps)) -> Result<ExitCode> {
    let build = Build::new(root, profile)?;
    let steps = Steps::default();
    work(&build, &steps);
    Ok(steps.finish())
}

fn exit_code(command: &mut Command) -> ExitCode {
    if steps::execute(command) == Outcome::Passed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// The directory of the workspace's Cargo.toml.
fn workspace_root() -> Result<PathBuf> {
    // Cargo sets the variable at run time too, which is right if checkouts share a target directory.
    let here = std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    Ok(Path::new(&here).parent().context("xtask has no parent directory")?.to_path_buf())
}
