//! Live test runner: runs the Python scenarios of `chaos/live/python` against the real binary, with real faults.
//!
//! Each scenario uses the official client, starts servers, breaks them, and exits with code 0 only if every check passed. One
//! that cannot run on this machine prints `NOT RUN: ` and the reason; one that hangs is killed and fails. `MERIDIAN_BIN` names
//! the binary, `MERIDIAN_PYTHON` a Python that has the client; `cargo xtask test` sets both.

mod schedule;

pub use schedule::{Scenario, busy, run_all, run_speed_goals, timed, waiting};

use anyhow::{Context, ensure};
use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use std::fs::{File, read_dir, read_to_string};
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc::sync_channel;
use std::thread;
use std::time::Duration;

/// Names the file that tells `cargo xtask test` which scenarios could not run, a line each.
const NOT_RUN_FILE: &str = "MERIDIAN_NOT_RUN";
/// When it is set, a scenario that cannot run has failed.
const STRICT: &str = "MERIDIAN_LIVE_STRICT";

/// How long the interpreter may take to dump its stack traces.
const STACK_DUMP_TIMEOUT: Duration = Duration::from_secs(10);
/// Lines shown from the end of each server's log when a scenario fails.
const LOG_LINES: usize = 25;
/// Lines shown first from the end of a failed scenario's output.
const CAUSE_LINES: usize = 18;

fn scripts() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("python")
}

/// Runs one scenario in its own directory; on failure, shows its output and the tails of the server logs.
///
/// # Errors
/// When the environment is not set up, a check fails, or the scenario takes longer than `timeout`; under `MERIDIAN_LIVE_STRICT`
/// also when this machine lacks what the scenario needs.
fn run(scenario: &str, timeout: Duration) -> anyhow::Result<()> {
    let python = std::env::var("MERIDIAN_PYTHON")
        .context("MERIDIAN_PYTHON is not set: run the live tests with `cargo xtask test`")?;
    std::env::var("MERIDIAN_BIN").context("MERIDIAN_BIN is not set: run the live tests with `cargo xtask test`")?;
    let scripts = scripts();
    let dir = tempfile::tempdir()?;
    let out = dir.path().join("stdout");
    let err = dir.path().join("stderr");
    let mut command = Command::new(python);
    command.args(["-X", "faulthandler"]).arg(scripts.join(scenario)).arg(dir.path());
    // Scenarios in subdirectories import the shared modules.
    command.env("PYTHONPATH", &scripts);
    command.stdout(File::create(&out)?).stderr(File::create(&err)?).process_group(0);
    let child = command.spawn().with_context(|| format!("cannot run {scenario}"))?;
    let ended = wait(child, timeout)?;
    let output = read_to_string(&out)?;
    let errors = read_to_string(&err)?;
    // The cause comes first, because a CI service may keep only the first lines of a failure.
    ensure!(
        ended.is_some_and(|status| status.success()),
        "{scenario} {}\n{}\n--- whole output\n{output}\n{errors}\n{}",
        ended.map_or_else(|| format!("did not end within {timeout:?}"), |status| format!("failed ({status})")),
        tail(if errors.is_empty() { &output } else { &errors }, CAUSE_LINES),
        log_tails(dir.path())
    );
    for reason in not_run(&output) {
        ensure!(std::env::var_os(STRICT).is_none(), "{scenario} was not run: {reason}");
        record_skipped(&format!("{scenario}: {reason}\n"))?;
    }
    Ok(())
}

/// Waits for a process group's leader, and kills the rest of the group. `None`: it timed out, and was aborted to dump its stacks.
fn wait(mut child: Child, timeout: Duration) -> anyhow::Result<Option<ExitStatus>> {
    let group = i32::try_from(child.id()).ok().and_then(Pid::from_raw).context("the child has no valid pid")?;
    let (sender, ended) = sync_channel(1);
    thread::spawn(move || sender.send(child.wait()));
    let status = ended.recv_timeout(timeout).ok();
    if status.is_none() {
        let _ = kill_process(group, Signal::ABORT);
        let _ = ended.recv_timeout(STACK_DUMP_TIMEOUT);
    }
    // The group may already be gone.
    let _ = kill_process_group(group, Signal::KILL);
    Ok(status.transpose()?)
}

fn log_tails(dir: &Path) -> String {
    let logs = read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path().join("server.log"));
    let read = logs.filter_map(|log| Some((log.display().to_string(), read_to_string(&log).ok()?)));
    read.map(|(log, text)| format!("{log}:\n{}\n", tail(&text, LOG_LINES))).collect()
}

fn tail(text: &str, lines: usize) -> String {
    let all: Vec<&str> = text.lines().collect();
    all.get(all.len().saturating_sub(lines)..).unwrap_or_default().join("\n")
}

/// The reasons of the `NOT RUN: ` lines in a scenario's output.
fn not_run(output: &str) -> impl Iterator<Item = &str> {
    output.lines().filter_map(|line| line.strip_prefix("NOT RUN: "))
}

/// Reports a skip, on standard error and to `cargo xtask test`.
fn record_skipped(line: &str) -> anyhow::Result<()> {
    std::io::stderr().write_all(format!("NOT RUN: {line}").as_bytes())?;
    let Some(path) = std::env::var_os(NOT_RUN_FILE) else { return Ok(()) };
    let mut file = File::options().create(true).append(true).open(&path)?;
    file.write_all(line.as_bytes()).with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::{not_run, tail, wait};
    use std::os::unix::process::CommandExt;
    use std::process::{Command, Stdio};
    use std::time::Duration;

    #[test]
    fn skip_reasons_are_parsed_from_the_output() {
        let output = "12 messages\nNOT RUN: needs root\nwas NOT RUN: no line of its own\n";
        assert_eq!(not_run(output).collect::<Vec<_>>(), ["needs root"]);
    }

    #[test]
    fn a_hung_scenario_is_killed_with_its_children() -> anyhow::Result<()> {
        let script = "sleep 1000 & echo $!; wait";
        let mut command = Command::new("sh");
        command.args(["-c", script]).stdout(Stdio::piped()).process_group(0);
        let mut child = command.spawn()?;
        let mut output = child.stdout.take();
        assert_eq!(wait(child, Duration::from_millis(200))?, None);
        // The pipe closes once all processes of the group are dead.
        let mut all = String::new();
        if let Some(output) = output.as_mut() {
            std::io::Read::read_to_string(output, &mut all)?;
        }
        assert!(all.trim().parse::<u32>().is_ok(), "{all}");
        Ok(())
    }

    #[test]
    fn a_log_is_shown_from_its_end() {
        assert_eq!(tail("a\nb\nc\n", 2), "b\nc");
        assert_eq!(tail("a\n", 2), "a");
    }
}
