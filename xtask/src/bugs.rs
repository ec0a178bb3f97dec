//! `cargo xtask bugs`: enables each seeded bug and reports which test harness catches it.
//!
//! Runs the simulator, the model checker and the crates' own simulations. Each prints a line `seeded bug: BUG | HARNESS | EFFORT
//! | OBSERVATION` per bug and harness; these become one table with a total. A bug counts as caught only by a line from this run.
//!
//! **Out of scope**  The bugs themselves (`base::seeded`) and the checkers.

use crate::steps;
use anyhow::{Context, Result, ensure};
use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};

/// Prefix of a line about a bug.
const MARK: &str = "seeded bug: ";
/// How a harness reports that it did not catch a bug.
const MISSED: &str = "not in ";
/// Minimum percentage of bugs that must be caught.
const CAUGHT_PERCENT_MIN: usize = 95;

/// Tests that search for seeded bugs: package, `cargo test` arguments, test name filter.
const TESTS: [(&str, &[&str], &str); 4] = [
    ("model", &["--test", "integration"], "defects::"),
    ("ledger", &["--test", "sim"], "every_seeded_bug_is_caught"),
    ("managed", &["--lib"], "every_seeded_bug_is_noticed"),
    ("link", &["--test", "integration"], "seeded_bugs::"),
];

/// Options of the search.
#[derive(clap::Args)]
pub(crate) struct Bugs {
    /// Seeds of whole regions for each bug, three times; ledgers get fifty times as many.
    #[arg(long, default_value_t = 40)]
    seeds: u64,
    /// The profile to build with.
    #[arg(long, default_value = "ci")]
    profile: String,
}

/// Bug → each harness's result.
#[derive(Default)]
struct Table {
    rows: BTreeMap<String, Vec<[String; 3]>>,
}

impl Table {
    fn read(&mut self, output: &str) {
        for line in output.lines().filter_map(|line| Some(line.split_once(MARK)?.1)) {
            let mut fields = line.splitn(4, " | ").map(|field| field.trim().to_owned());
            let Some(bug) = fields.next() else { continue };
            let result = [(); 3].map(|()| fields.next().unwrap_or_default());
            self.rows.entry(bug).or_default().push(result);
        }
    }

    fn caught(&self) -> usize {
        self.rows.values().filter(|results| results.iter().any(|[_, took, _]| !took.starts_with(MISSED))).count()
    }

    fn is_good(&self) -> bool {
        100 * self.caught() >= CAUGHT_PERCENT_MIN * self.rows.len() && !self.rows.is_empty()
    }

    fn text(&self) -> String {
        let mut text = "| bug | caught by | for example |\n|---|---|---|\n".to_owned();
        for (bug, results) in &self.rows {
            let by: Vec<String> = results.iter().map(|[harness, took, _]| format!("{harness}: {took}")).collect();
            let example = results.iter().find(|[_, took, _]| !took.starts_with(MISSED));
            let example = example.map_or("**missed**", |[_, _, what]| what);
            text.push_str(&format!("| {bug} | {} | {} |\n", by.join("; "), example.replace('|', "/")));
        }
        text.push_str(&format!("\n{} of {} seeded bugs caught\n", self.caught(), self.rows.len()));
        text
    }
}

/// Searches for every bug with every harness that covers it.
///
/// # Errors
/// If a command cannot be started or reports no bug; a missed bug sets the exit code and is not an error.
pub(crate) fn run(root: &Path, wanted: &Bugs) -> Result<ExitCode> {
    let mut table = Table::default();
    let profile = ["--profile", wanted.profile.as_str()];
    let mut sim = steps::cargo(root);
    sim.arg("run").args(profile).args(["-p", "sim", "--bin", "sim", "--", "bugs", "--seeds"]);
    table.read(&capture_stdout(sim.arg(wanted.seeds.to_string()))?);
    for (package, arguments, test) in TESTS {
        let mut command = steps::cargo(root);
        command.arg("test").args(profile).args(["-p", package]).args(arguments).args(["--", "--nocapture", test]);
        table.read(&capture_stdout(&mut command)?);
    }
    print(&table.text())?;
    Ok(if table.is_good() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Runs a harness and returns its standard output; standard error is inherited.
fn capture_stdout(command: &mut Command) -> Result<String> {
    eprintln!("    {command:?}");
    let output = command.stderr(Stdio::inherit()).output().with_context(|| format!("cannot start {command:?}"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    ensure!(text.contains(MARK), "{command:?} reported no seeded bug: it failed, or its filter selects no test");
    Ok(text)
}

fn print(text: &str) -> Result<()> {
    use std::io::Write;
    std::io::stdout().write_all(text.as_bytes()).context("cannot print")
}

#[cfg(test)]
mod tests {
    use super::{Command, Table, capture_stdout};

    #[test]
    fn a_harness_that_reports_no_bug_is_an_error() {
        assert!(capture_stdout(Command::new("echo").arg("running 0 tests")).is_err());
        assert!(capture_stdout(Command::new("echo").arg("seeded bug: A | model | 7 states | lost")).is_ok());
    }

    #[test]
    fn a_bug_is_caught_if_any_harness_catches_it() {
        let mut table = Table::default();
        table.read(
            "noise\ntest x ... seeded bug: A | regions | not in 40 seeds | \nseeded bug: B | model | 7 states | lost",
        );
        assert_eq!((table.caught(), table.is_good()), (1, false));
        assert!(table.text().contains("| A | regions: not in 40 seeds | **missed** |"));
        table.read("seeded bug: A | clusters | 3 seeds | Lost: one | two");
        assert_eq!((table.caught(), table.is_good()), (2, true));
        assert!(table.text().contains("clusters: 3 seeds | Lost: one / two |"));
    }

    #[test]
    fn no_bugs_at_all_are_no_success() {
        assert!(!Table::default().is_good());
    }
}
