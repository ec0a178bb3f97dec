//! A process that a run has started. It is killed when dropped, and holds a pipe by which it ends when the run is killed.

use super::process::Usage;
use crate::exit::Failure;
use rustix::process::{Pid, Signal, kill_process};
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Longest wait for the line that says `ready`.
const START_MAX: Duration = Duration::from_secs(120);

/// Children that were not waited for, so that their numbers are nobody else's.
static CHILDREN: Mutex<Vec<Pid>> = Mutex::new(Vec::new());

#[derive(Debug)]
pub(super) struct Child {
    process: std::process::Child,
    ready: Receiver<String>,
    log: PathBuf,
}

impl Child {
    /// Starts it, with its log in `folder`, and does not wait.
    pub(super) fn launch(command: &mut Command, dir: &Path) -> Result<Self, Failure> {
        let mut running = children();
        let log = dir.join("server.log");
        let file = std::fs::create_dir_all(dir).and_then(|()| std::fs::File::create(&log));
        let file = file.map_err(|error| Failure::io(format!("cannot write {}", log.display()), error))?;
        // Settings of the user's own server, its data folder for one, are not meant for this one.
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("MERIDIAN_")) {
            command.env_remove(name);
        }
        let process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(file).process_group(0).spawn();
        let mut process =
            process.map_err(|error| Failure::io(format!("cannot start {}", command.get_program().display()), error))?;
        running.push(Pid::from_child(&process));
        let (ready_line, ready) = sync_channel(1);
        let output = process.stdout.take();
        std::thread::spawn(move || {
            let mut lines = BufReader::new(output?).lines().map_while(Result::ok);
            ready_line.send(lines.find_map(|line| line.strip_prefix("ready ").map(str::to_owned))?).ok()
        });
        Ok(Self { process, ready, log })
    }

    /// What it says behind `ready`.
    pub(super) fn until_ready(&self) -> Result<String, Failure> {
        let ready_line = self.ready.recv_timeout(START_MAX);
        ready_line.map_err(|_| Failure::refused(format!("a server did not get ready: {}", self.last_log_line())))
    }

    pub(super) fn pid(&self) -> u32 {
        self.process.id()
    }

    /// Whether it has ended, and how its log ends.
    pub(super) fn last_log_line(&self) -> String {
        let log = std::fs::read_to_string(&self.log).unwrap_or_default();
        let last_line = log.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("nothing");
        let runs =
            Usage::of(&[self.pid()]).map_or_else(|gone| format!("{gone}, and"), |_| format!("process {}", self.pid()));
        format!("{runs} last said: {last_line}")
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        let mut running = children();
        running.retain(|pid| *pid != Pid::from_child(&self.process));
        // It may have ended by itself.
        let _ = (self.process.kill(), self.process.wait());
    }
}

/// Held while a child or a folder is made. An interruption keeps it for good, so nothing is made after it has cleaned up.
pub(super) fn children() -> MutexGuard<'static, Vec<Pid>> {
    CHILDREN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Kills all children, and lets none start while the answer is kept.
pub(super) fn kill_all() -> MutexGuard<'static, Vec<Pid>> {
    let running = children();
    for pid in running.iter() {
        // It may have ended by itself.
        let _ = kill_process(*pid, Signal::KILL);
    }
    running
}

pub(super) fn this_binary() -> Result<PathBuf, Failure> {
    std::env::current_exe().map_err(|error| Failure::io("cannot find this program's file", error))
}
