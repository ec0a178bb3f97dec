//! Step runner: runs named steps, also from several threads, times them, and records the first failure.

use anyhow::Result;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::ScopedJoinHandle;
use std::time::{Duration, Instant};

/// How a step ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// Exit code 0.
    Passed,
    /// Another exit code; 1 stands for a signal or a program that could not start.
    Failed(u8),
    /// A prerequisite is missing. This is always reported, never skipped silently.
    Missing(String),
}

impl Outcome {
    /// Runs `next` only after a success.
    pub(crate) fn and_then(self, next: impl FnOnce() -> Self) -> Self {
        if self == Self::Passed { next() } else { self }
    }
}

/// The steps that have run.
#[derive(Debug, Default)]
pub(crate) struct Steps(Mutex<Record>);

#[derive(Debug, Default)]
struct Record {
    done: Vec<(String, Outcome, Duration)>,
    /// Parts of steps that this machine could not run.
    skipped: Vec<String>,
}

impl Steps {
    fn record(&self) -> MutexGuard<'_, Record> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs one step; its output is not captured.
    pub(crate) fn run(&self, name: &str, work: impl FnOnce() -> Outcome) -> Outcome {
        eprintln!("\n==> {name}");
        let started = now();
        let outcome = work();
        let took = now().duration_since(started);
        eprintln!("<== {}", line(name, &outcome, took));
        self.record().done.push((name.to_owned(), outcome.clone(), took));
        outcome
    }

    /// Runs one step whose result later steps need. `None` if it fails.
    pub(crate) fn produce<T>(&self, name: &str, work: impl FnOnce() -> Result<T>) -> Option<T> {
        let mut product = None;
        self.run(name, || match work() {
            Ok(value) => {
                product = Some(value);
                Outcome::Passed
            }
            Err(error) => {
                eprintln!("    {error:#}");
                Outcome::Failed(1)
            }
        });
        product
    }

    /// The exit code of the first step that failed or could not run, 0 when all passed.
    pub(crate) fn first_failure(&self) -> u8 {
        self.record()
            .done
            .iter()
            .find_map(|(_, outcome, _)| match outcome {
                Outcome::Passed => None,
                Outcome::Failed(code) => Some(*code),
                Outcome::Missing(_) => Some(1),
            })
            .unwrap_or(0)
    }

    /// Records a part of a step that this machine could not run, and why. It is listed in the summary and is not a failure.
    pub(crate) fn record_skip(&self, what: &str) {
        self.record().skipped.push(what.to_owned());
    }

    /// Prints all steps once more and what was left out of them, and gives the exit code.
    pub(crate) fn finish(self) -> ExitCode {
        eprintln!("\n==> summary");
        for (name, outcome, took) in &self.record().done {
            eprintln!("    {}", line(name, outcome, *took));
        }
        for what in &self.record().skipped {
            eprintln!("    NOT RUN             {what}");
        }
        ExitCode::from(self.first_failure())
    }
}

/// A step in one line.
fn line(name: &str, outcome: &Outcome, took: Duration) -> String {
    let seconds = took.as_secs_f64();
    match outcome {
        Outcome::Passed => format!("passed   {seconds:7.1} s  {name}"),
        Outcome::Failed(code) => format!("FAILED   {seconds:7.1} s  {name} (exit code {code})"),
        Outcome::Missing(what) => format!("NOT RUN  {seconds:7.1} s  {name}: {what}"),
    }
}

/// Runs a command to completion, with inherited output.
pub(crate) fn execute(command: &mut Command) -> Outcome {
    announce(command);
    match command.status() {
        Ok(status) if status.success() => Outcome::Passed,
        Ok(status) => Outcome::Failed(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(1)),
        Err(error) => {
            eprintln!("    cannot start {}: {error}", command.get_program().to_string_lossy());
            Outcome::Failed(1)
        }
    }
}

/// Prints a command with the variables that it sets. Its `Debug` form would also list the many that [`cargo`] removes.
pub(crate) fn announce(command: &Command) {
    let mut words = Vec::new();
    if let Some(directory) = command.get_current_dir() {
        words.push(format!("cd {} &&", directory.display()));
    }
    for (name, value) in command.get_envs() {
        if let Some(value) = value {
            words.push(format!("{}={}", name.display(), value.display()));
        }
    }
    words.push(command.get_program().display().to_string());
    words.extend(command.get_args().map(|argument| argument.display().to_string()));
    eprintln!("    {}", words.join(" "));
}

/// The CPU priority of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Priority {
    Normal,
    /// Only the CPU time that other processes leave, so that it does not disturb tests.
    Idle,
}

pub(crate) fn with_priority(command: Command, priority: Priority) -> Command {
    if priority == Priority::Normal {
        return command;
    }
    let has_idle_class =
        Command::new("chrt").args(["--idle", "0", "true"]).output().is_ok_and(|probe| probe.status.success());
    let (launcher, arguments) = if has_idle_class { ("chrt", ["--idle", "0"]) } else { ("nice", ["-n", "19"]) };
    let mut idle = Command::new(launcher);
    idle.args(arguments).arg(command.get_program()).args(command.get_args());
    if let Some(dir) = command.get_current_dir() {
        idle.current_dir(dir);
    }
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => idle.env(name, value),
            None => idle.env_remove(name),
        };
    }
    idle
}

/// Waits for a thread, and passes on its panic.
pub(crate) fn join<T>(thread: ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// A cargo command in the workspace, without the variables that describe xtask itself: build scripts would see them as a change
/// and run again.
pub(crate) fn cargo(root: &Path) -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(root);
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(is_about_xtask) {
            command.env_remove(name);
        }
    }
    command
}

/// Whether cargo set this variable to describe the running package.
fn is_about_xtask(variable: &str) -> bool {
    const PREFIXES: [&str; 4] = ["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_BIN_", "CARGO_CRATE_"];
    variable == "OUT_DIR" || variable == "CARGO_PRIMARY_PACKAGE" || PREFIXES.iter().any(|p| variable.starts_with(p))
}

#[expect(clippy::disallowed_methods, reason = "xtask tells a person how long a step took")]
pub(crate) fn now() -> Instant {
    Instant::now()
}

#[cfg(test)]
mod tests {
    use super::{Outcome, Priority, Steps, execute, is_about_xtask, with_priority};
    use std::process::Command;

    #[test]
    fn a_command_at_idle_priority_keeps_its_directory_environment_and_exit_code() {
        let mut command = Command::new("sh");
        command.args(["-c", r#"[ "$PWD" = / ] && [ -z "$HOME" ] && exit $CODE"#]);
        command.current_dir("/").env("CODE", "7").env_remove("HOME");
        assert_eq!(execute(&mut with_priority(command, Priority::Idle)), Outcome::Failed(7));
    }

    #[test]
    fn the_exit_code_is_that_of_the_first_failure_and_later_steps_still_run() {
        let steps = Steps::default();
        steps.run("one", || Outcome::Passed);
        steps.run("two", || Outcome::Failed(101));
        steps.run("three", || Outcome::Failed(7));
        assert_eq!(steps.record().done.len(), 3);
        assert_eq!(steps.first_failure(), 101);
    }

    #[test]
    fn a_step_that_cannot_produce_its_result_fails() {
        let steps = Steps::default();
        assert_eq!(steps.produce("one", || Ok(7)), Some(7));
        assert_eq!(steps.first_failure(), 0);
        assert_eq!(steps.produce::<u8>("two", || anyhow::bail!("no compiler")), None);
        assert_eq!(steps.first_failure(), 1);
    }

    #[test]
    fn a_step_that_cannot_run_fails() {
        let steps = Steps::default();
        let outcome = steps.run("campaign", || Outcome::Missing("no binary".to_owned()));
        assert_eq!(outcome, Outcome::Missing("no binary".to_owned()));
        assert_eq!(steps.first_failure(), 1);
    }

    #[test]
    fn a_skipped_part_of_a_step_is_not_a_failure() {
        let steps = Steps::default();
        steps.run("live tests", || Outcome::Passed);
        steps.record_skip("power_cut.py: needs root");
        assert_eq!(steps.record().skipped.len(), 1);
        assert_eq!(steps.first_failure(), 0);
    }

    #[test]
    fn a_program_that_does_not_exist_fails_its_step() {
        assert_eq!(execute(&mut Command::new("/nonexistent/meridian")), Outcome::Failed(1));
    }

    #[test]
    fn the_users_cargo_settings_are_kept() {
        assert!(is_about_xtask("CARGO_PKG_VERSION"));
        assert!(!is_about_xtask("CARGO_TARGET_DIR"));
        assert!(!is_about_xtask("CARGO_HOME"));
    }
}
