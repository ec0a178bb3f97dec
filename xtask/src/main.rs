//! Developer tasks: test, lint, bench, speed-goals, chaos, bugs, tidy, docs, codegen.
//!
//! `cargo xtask test` tests a fresh clone with only Rust and Python, `cargo xtask bench` benchmarks it, `cargo xtask tidy`
//! enforces the structure that docs/ARCHITECTURE.md describes, and `cargo xtask codegen` writes the protocol module.

mod bugs;
mod clients;
mod lint;
mod measure;
mod metadata;
mod oldest;
mod python;
mod skips;
mod source;
mod steps;
mod test_suite;
mod tidy;
mod worker;

use anyhow::{Context, Result};
use clap::{Parser, Subcommand};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use test_suite::Suite;

/// Everything a developer of Meridian runs besides cargo itself.
#[derive(Parser)]
#[command(name = "cargo xtask")]
struct Arguments {
    #[command(subcommand)]
    task: Task,
}

#[derive(Subcommand)]
enum Task {
    /// Run the merge check: unit tests, the simulator, and a short live scenario for each protocol and feature.
    Test {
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
        Task::Test { all } => test_suite::run(&root, if all { Suite::All } else { Suite::MergeCheck }),
        Task::SpeedGoals => measure::speed_goals(&root),
        Task::Lint => lint::run(&root),
        Task::Ci => Ok(ExitCode::from(u8::from(
            steps::execute(Command::new(root.join(".ci/run")).arg("--all")) != steps::Outcome::Passed,
        ))),
        Task::Bench { out, parts } => measure::bench(&root, &out, &parts),
        Task::Chaos(chaos) => measure::chaos(&root, &chaos),
        Task::Oldest => test_suite::oldest(&root),
        Task::Bugs(wanted) => bugs::run(&root, &wanted),
        Task::Tidy => tidy::run(&root),
        Task::Docs => Ok(test_suite::docs(&root)),
        Task::Codegen { check } => {
            // An example, so that its dependencies are not built for the other tasks.
            let mut command = steps::cargo(&root);
            command.args(["run", "--quiet", "--profile", "xtask", "-p", "xtask", "--example", "codegen", "--"]);
            let passed = steps::execute(command.args(check.then_some("--check"))) == steps::Outcome::Passed;
            Ok(ExitCode::from(u8::from(!passed)))
        }
    }
}

/// The directory of the workspace's Cargo.toml.
fn workspace_root() -> Result<PathBuf> {
    // Cargo sets the variable at run time too, which is right if checkouts share a target directory.
    let here = std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    Ok(Path::new(&here).parent().context("xtask has no parent directory")?.to_path_buf())
}
