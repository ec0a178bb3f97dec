//! Runs test harnesses, two at a time, and prints one line for each.
//!
//! `cargo test` runs one at a time, which leaves cores idle while a harness waits for sockets, disks or its last test.

use crate::artifacts::Executable;
use crate::steps::{self, Outcome};
use std::cmp::Reverse;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

/// Each harness already runs one test per core.
const AT_ONCE: usize = 2;

/// Some tests of a harness, by their full names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Selection {
    All,
    Only(&'static [&'static str]),
    Except(&'static [&'static str]),
}

impl Selection {
    /// The other tests of the harness, if there can be any.
    pub(crate) fn complement(self) -> Option<Self> {
        match self {
            Self::All => None,
            Self::Only(names) => Some(Self::Except(names)),
            Self::Except(names) => Some(Self::Only(names)),
        }
    }

    fn arguments(self) -> Vec<&'static str> {
        match self {
            Self::All => Vec::new(),
            Self::Only(names) => names.to_vec(),
            Self::Except(names) => names.iter().flat_map(|name| ["--skip", name]).collect(),
        }
    }

    /// Whether exactly the selected tests have run. A harness accepts a name that it does not have.
    fn has_run(self, counts: Counts) -> bool {
        match self {
            Self::All => counts.filtered_out == 0,
            Self::Only(names) => counts.passed == names.len(),
            Self::Except(names) => counts.filtered_out == names.len(),
        }
    }
}

pub(crate) struct Job {
    pub(crate) harness: Executable,
    pub(crate) selection: Selection,
}

/// The summary of a harness in which no test has failed or was ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Counts {
    passed: usize,
    filtered_out: usize,
}

/// The result of one harness.
struct Report {
    name: String,
    /// The number of tests, or the output of a harness that failed.
    result: Result<usize, String>,
}

/// A failure does not stop the other harnesses.
pub(crate) fn run(root: &Path, mut jobs: Vec<Job>) -> Outcome {
    // Large harnesses tend to run long, and the longest should not start last.
    jobs.sort_by_cached_key(|job| Reverse(job.harness.path.metadata().map_or(0, |file| file.len())));
    let next = AtomicUsize::new(0);
    let finished = AtomicUsize::new(0);
    let work = || {
        let mut reports = Vec::new();
        while let Some(job) = jobs.get(next.fetch_add(1, Ordering::Relaxed)) {
            let started = steps::now();
            let report = Report { name: name(root, &job.harness), result: run_one(job) };
            let seconds = steps::now().duration_since(started).as_secs_f64();
            let position = format!("{}/{}", 1 + finished.fetch_add(1, Ordering::Relaxed), jobs.len());
            match &report.result {
                Ok(tests) => eprintln!("    passed   {seconds:7.1} s  [{position}] {}: {tests} tests", report.name),
                Err(output) => eprintln!("    FAILED   {seconds:7.1} s  [{position}] {}\n{output}", report.name),
            }
            reports.push(report);
        }
        reports
    };
    let reports: Vec<Report> = thread::scope(|scope| {
        let threads = [(); AT_ONCE].map(|()| scope.spawn(work));
        threads.into_iter().flat_map(steps::join).collect()
    });
    summarize(&reports)
}

/// The package's directory and the target, such as `region/meta (integration)`.
fn name(root: &Path, harness: &Executable) -> String {
    let directory = harness.package_directory.strip_prefix(root).unwrap_or(&harness.package_directory);
    format!("{} ({})", directory.display(), harness.target)
}

fn run_one(Job { harness, selection }: &Job) -> Result<usize, String> {
    let mut command = Command::new(&harness.path);
    command.args(["--quiet", "--exact"]).args(selection.arguments());
    command.current_dir(&harness.package_directory).stdin(Stdio::null());
    let output = command.output().map_err(|error| format!("cannot start {}: {error}", harness.path.display()))?;

    let stdout = String::from_utf8_lossy(&output.stdout);
    let Some(counts) = counts(&stdout).filter(|_| output.status.success()) else {
        return Err(format!("{stdout}{}{}", String::from_utf8_lossy(&output.stderr), output.status));
    };
    if !selection.has_run(counts) {
        return Err(format!("a test of {selection:?} does not exist: correct its name in xtask/src/slow_tests.rs"));
    }
    Ok(counts.passed)
}

/// Reads the last summary, because a test may print that of a child process.
fn counts(output: &str) -> Option<Counts> {
    let (_, summary) = output.rsplit_once("test result: ")?;
    let (passed, rest) = summary.strip_prefix("ok. ")?.split_once(" passed; 0 failed; 0 ignored; 0 measured; ")?;
    let (filtered_out, _) = rest.split_once(" filtered out")?;
    Some(Counts { passed: passed.parse().ok()?, filtered_out: filtered_out.parse().ok()? })
}

fn summarize(reports: &[Report]) -> Outcome {
    let failed: Vec<&str> =
        reports.iter().filter(|report| report.result.is_err()).map(|report| report.name.as_str()).collect();
    if !failed.is_empty() {
        eprintln!("{} of {} harnesses failed: {}", failed.len(), reports.len(), failed.join(", "));
        return Outcome::Failed(1);
    }
    let tests: usize = reports.iter().filter_map(|report| report.result.as_ref().ok()).sum();
    if tests == 0 {
        return Outcome::Missing("no test was found".to_owned());
    }
    eprintln!("{tests} passed, 0 failed");
    Outcome::Passed
}

#[cfg(test)]
mod tests {
    use super::{Counts, Executable, Job, Outcome, Path, Selection, counts, run};

    const SUMMARY_TEST: &str = "harnesses::tests::only_a_summary_without_failed_or_ignored_tests_counts";

    fn run_harness(path: &Path, selection: Selection) -> Outcome {
        let harness =
            Executable { path: path.into(), package_directory: "/".into(), target: "a".into(), is_harness: true };
        run(Path::new("/"), vec![Job { harness, selection }])
    }

    #[test]
    fn only_a_summary_without_failed_or_ignored_tests_counts() {
        let summary = |text: &str| format!("..\ntest result: {text}; finished in 0.01s\n");
        let passed = summary("ok. 2 passed; 0 failed; 0 ignored; 0 measured; 3 filtered out");
        assert_eq!(counts(&passed), Some(Counts { passed: 2, filtered_out: 3 }));
        for text in [
            "ok. 2 passed; 0 failed; 1 ignored; 0 measured; 0 filtered out",
            "FAILED. 2 passed; 1 failed; 0 ignored; 0 measured; 0 filtered out",
        ] {
            assert_eq!(counts(&format!("{passed}{}", summary(text))), None, "{text}");
        }
    }

    #[test]
    fn a_harness_fails_if_it_cannot_start_or_exits_without_a_summary() {
        for path in ["/nonexistent/harness", "true", "false"] {
            assert_eq!(run_harness(Path::new(path), Selection::All), Outcome::Failed(1), "{path}");
        }
    }

    #[test]
    fn a_selected_test_that_does_not_exist_fails_its_harness() {
        let this = std::env::current_exe().unwrap();
        assert_eq!(run_harness(&this, Selection::Only(&[SUMMARY_TEST])), Outcome::Passed);
        assert_eq!(run_harness(&this, Selection::Only(&[SUMMARY_TEST, "renamed"])), Outcome::Failed(1));
    }

    #[test]
    fn a_run_without_tests_does_not_pass() {
        assert!(matches!(run(Path::new("/"), Vec::new()), Outcome::Missing(_)));
    }
}
