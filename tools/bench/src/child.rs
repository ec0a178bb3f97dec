//! A child process of a benchmark. It is killed on drop, and exits when its stdin pipe closes if the parent is killed.

use super::process::Usage;
use client::exit::Failure;
use client::task::lock;
use rustix::process::{Pid, Signal, kill_process};
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

/// Timeout for the `ready` line.
const START_MAX: Duration = Duration::from_secs(120);

/// Children not yet reaped, whose pids therefore cannot have been reused.
static CHILDREN: Mutex<Vec<Pid>> = Mutex::new(Vec::new());

#[derive(Debug)]
pub(super) struct Child {
    process: std::process::Child,
    ready: Receiver<String>,
    log: PathBuf,
}

impl Child {
    /// Starts the process with its log in `dir`, without waiting for it.
    pub(super) fn launch(command: &mut Command, dir: &Path) -> Result<Self, Failure> {
        let mut running = children();
        let log = dir.join("server.log");
        let file = std::fs::create_dir_all(dir).and_then(|()| std::fs::File::create(&log));
        let file = file.map_err(|error| Failure::io(format!("cannot write {}", log.display()), error))?;
        // Do not inherit the settings of the user's own server, such as its data directory.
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

    /// Waits for the `ready` line and returns the rest of it.
    pub(super) fn until_ready(&self) -> Result<String, Failure> {
        let ready_line = self.ready.recv_timeout(START_MAX);
        ready_line.map_err(|_| Failure::refused(format!("a server did not get ready: {}", self.last_log_line())))
    }

    pub(super) fn pid(&self) -> u32 {
        self.process.id()
    }

    /// Whether the process has exited, and the last line of its log.
    pub(super) fn last_log_line(&self) -> String {
        let log = std::fs::read_to_string(&self.log).unwrap_or_default();
        let last_line = log.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("nothing");
        let runs =
            Usage::of(&[self.pid()]).map_or_else(|gone| format!("{gone}, and"), |_| format!("process {}", self.pid()));
        format!("{runs} last logged: {last_line}")
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        let mut running = children();
        running.retain(|pid| *pid != Pid::from_child(&self.process));
        // It may have exited already.
        let _ = (self.process.kill(), self.process.wait());
    }
}

/// Held while creating a child or a directory. The signal handler never releases it, so nothing appears after cleanup.
pub(super) fn children() -> MutexGuard<'static, Vec<Pid>> {
    lock(&CHILDREN)
}

/// Kills all children. None can start while the returned guard is held.
pub(super) fn kill_all() -> MutexGuard<'static, Vec<Pid>> {
    let running = children();
    for pid in running.iter() {
        // It may have exited already.
        let _ = kill_process(*pid, Signal::KILL);
    }
    running
}

pub(super) fn this_binary() -> Result<PathBuf, Failure> {
    std::env::current_exe().map_err(|error| Failure::io("cannot find the current executable", error))
}
