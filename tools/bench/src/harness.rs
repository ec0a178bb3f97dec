//! Benchmark harness: the runtime, topic names, and a scratch directory that is removed at the end.

use super::args::Common;
use super::child;
use super::probe::ProbeFile;
use client::clock;
use client::exit::Failure;
use client::pulsar::full_topic;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::runtime::Runtime;
use tokio::signal::unix::{SignalKind, signal};

/// Removal is retried, since a dying server may still create a file in its directory.
const REMOVALS_MAX: usize = 5;

#[derive(Debug)]
pub(super) struct Harness {
    runtime: Runtime,
    probe: Option<ProbeFile>,
    /// Created on first use.
    pub(super) scratch: PathBuf,
    /// The same on the disk of a second region.
    pub(super) remote_scratch: Option<PathBuf>,
    /// A name that no earlier run used.
    pub(super) topic: String,
    /// How long a server may stall.
    pub(super) timeout: Duration,
}

impl Harness {
    /// # Errors
    /// If the output file could not be written later, or threads cannot be started.
    pub(super) fn new(common: &Common) -> Result<Self, Failure> {
        Self::with_remote_disk(common, None)
    }

    pub(super) fn with_remote_disk(common: &Common, remote_disk: Option<&Path>) -> Result<Self, Failure> {
        let out = &common.out;
        let is_dir = |path: &Path| path.as_os_str().is_empty() || path.is_dir() || common.disk.starts_with(path);
        if out.is_dir() || !out.parent().is_some_and(is_dir) {
            return Err(Failure::io(
                format!("cannot write {}", out.display()),
                "--out takes a file in an existing directory",
            ));
        }
        raise_open_file_limit();
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
        let runtime = runtime.map_err(|error| Failure::io("cannot start threads", error))?;
        let scratch_in = |disk: &Path| {
            std::path::absolute(disk.join(format!("meridian-bench-{}-{}", std::process::id(), clock::wall_ms())))
                .map_err(|error| Failure::io(format!("cannot find {}", disk.display()), error))
        };
        let scratch = scratch_in(&common.disk)?;
        let remote_scratch = remote_disk.map(scratch_in).transpose()?;
        let topic = format!("{}-{}", full_topic(&common.topic), clock::wall_ms());
        let harness = Self { runtime, probe: None, scratch, remote_scratch, topic, timeout: common.timeout };
        for kind in [SignalKind::interrupt(), SignalKind::terminate()] {
            harness.exit_on(kind).map_err(|error| Failure::io("cannot catch signals", error))?;
        }
        Ok(harness)
    }

    pub(super) fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime.block_on(future)
    }

    /// A name that no earlier round used.
    pub(super) fn fresh_topic(&self) -> String {
        format!("{}-{}", self.topic, clock::wall_us())
    }

    /// Measures with the probe file, which is created on first use.
    pub(super) fn probe<T>(&mut self, measure: impl FnOnce(&mut ProbeFile) -> io::Result<T>) -> Result<T, Failure> {
        let file = self.probe.take().map_or_else(
            || {
                let _uninterrupted = child::children();
                ProbeFile::create(&self.scratch)
            },
            Ok,
        );
        let measured = file.and_then(|file| measure(self.probe.insert(file)));
        measured.map_err(|error| Failure::io(format!("cannot write the probe in {}", self.scratch.display()), error))
    }

    /// On this signal, kills the children, removes the scratch directory and exits.
    fn exit_on(&self, kind: SignalKind) -> io::Result<()> {
        let _inside = self.runtime.enter();
        let mut signals = signal(kind)?;
        let scratch = self.scratch.clone();
        let remote = self.remote_scratch.clone();
        self.runtime.spawn(async move {
            if signals.recv().await.is_some() {
                let _guard = child::kill_all();
                term::error_line("meridian: interrupted: the run ends without results");
                remote.iter().chain([&scratch]).for_each(|dir| remove(dir));
                std::process::exit(128 + kind.as_raw_value());
            }
        });
        Ok(())
    }
}

impl Drop for Harness {
    fn drop(&mut self) {
        let _uninterrupted = child::children();
        self.remote_scratch.iter().chain([&self.scratch]).for_each(|dir| remove(dir));
    }
}

/// Removes a directory and fsyncs, so that the next run does not pay for the removal.
pub(super) fn remove(dir: &Path) {
    if !(0..REMOVALS_MAX).any(|_| !dir.exists() || std::fs::remove_dir_all(dir).is_ok()) {
        term::error_line(&format!("meridian: warning: cannot remove {}: remove it by hand", dir.display()));
    }
    // Best effort: without the fsync the next run is slightly slower.
    let _ = dir.parent().map(|parent| std::fs::File::open(parent)?.sync_all());
}

/// Each connection needs a file descriptor in the client, too.
fn raise_open_file_limit() {
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    // If this fails, the connection that hits the limit reports it.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
}
