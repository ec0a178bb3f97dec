//! The audit log: who was not let in, who asked for what they may not do, who changed what.
//!
//! **What**  [`AuditLog`] takes events from the node's thread. A thread of its own makes one line a second of a flood (`fold`) and
//! writes lines of JSON into files that rotate (`files`): `changes.jsonl` and `refusals.jsonl`.
//!
//! **Invariants**
//! - I1  whoever gives an event never waits for a disk.
//! - I2  refusals have at most [`REFUSALS_MAX`] places of the queue, and files of their own: they push out no change.
//! - I3  a change that cannot be written is in the server's own log instead; a refusal that cannot be is counted.
//!
//! **Not here**  What an event says, and that it holds no secret (`auth::AuditEvent`); which deeds are told (`broker`, `admin`).

mod files;
mod fold;
#[cfg(test)]
mod tests;

use crate::clock::Clock;
use crate::config::{AuditTarget, ServerConfig};
use crate::numbers::ShellNumbers;
use ::auth::{AuditEvent, AuditKind};
use base::Now;
use broker::stats::iso_time;
use files::{Files, make_folder};
use fold::{Fold, Told};
use std::io::{self, ErrorKind, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel};
use std::thread::JoinHandle;

/// Events that may wait for the thread …
const QUEUE_MAX: usize = 8192;
/// … and how many of them may be refusals.
const REFUSALS_MAX: usize = 4096;
/// A full queue is said at most this often.
const TOLD_EVERY_MS: u64 = 60_000;
/// Refusals that are in no line.
const DROPPED: &str = "meridian_audit_dropped_total";

#[derive(Debug)]
enum Entry {
    Event { wall_ms: u64, event: Box<AuditEvent> },
    End,
}

/// What both sides of the queue know.
#[derive(Debug)]
struct Shared {
    /// Refusals in the queue.
    refusals: AtomicUsize,
    dropped: AtomicU64,
    /// When the log has said that the queue is full; milliseconds, 0 for never.
    told_ms: AtomicU64,
    numbers: ShellNumbers,
}

/// Takes events; a cheap handle. Where there is no audit log they are dropped.
#[derive(Clone, Debug)]
pub(crate) struct AuditLog(Option<Queue>);

#[derive(Clone, Debug)]
struct Queue {
    entries: SyncSender<Entry>,
    clock: Clock,
    shared: Arc<Shared>,
}

/// The thread that writes, for whoever ends it.
#[derive(Debug)]
pub(crate) struct AuditThread(Option<(SyncSender<Entry>, JoinHandle<()>)>);

impl AuditLog {
    /// Starts the thread, when there is to be an audit log.
    ///
    /// # Errors
    /// When the folder cannot be made for another reason than a full disk, which may have room later.
    pub(crate) fn start(
        config: &ServerConfig,
        clock: Clock,
        numbers: &ShellNumbers,
    ) -> io::Result<(Self, AuditThread)> {
        if !config.is_audited() {
            return Ok((Self(None), AuditThread(None)));
        }
        let [changes, refusals] = series_of(config)?;
        let (log, queued) = Self::queue(clock, numbers);
        let Some(queue) = &log.0 else { return Ok((log, AuditThread(None))) };
        let writer = Writer { fold: Fold::default(), changes, refusals, shared: Arc::clone(&queue.shared) };
        let thread = std::thread::Builder::new().name("meridian-audit".to_owned());
        let thread = thread.spawn(move || writer.run(clock, &queued))?;
        let end = AuditThread(Some((queue.entries.clone(), thread)));
        Ok((log, end))
    }

    fn queue(clock: Clock, numbers: &ShellNumbers) -> (Self, Receiver<Entry>) {
        let (entries, queued) = sync_channel(QUEUE_MAX);
        let shared = Shared {
            refusals: AtomicUsize::new(0),
            dropped: AtomicU64::new(0),
            told_ms: AtomicU64::new(0),
            numbers: numbers.clone(),
        };
        shared.drop_refusals(0);
        (Self(Some(Queue { entries, clock, shared: Arc::new(shared) })), queued)
    }

    /// Has an event written, some time soon (I1).
    pub(crate) fn write(&self, event: Box<AuditEvent>) {
        let Some(Queue { entries, clock, shared }) = &self.0 else { return };
        let (refused, wall_ms) = (event.kind != AuditKind::Change, clock.now().wall_ms);
        if refused && shared.refusals.fetch_add(1, Ordering::Relaxed) >= REFUSALS_MAX {
            shared.refusals.fetch_sub(1, Ordering::Relaxed); // I2
            shared.fall_behind(wall_ms);
            return shared.drop_refusals(1);
        }
        let entry = Entry::Event { wall_ms, event };
        let Err(TrySendError::Full(entry) | TrySendError::Disconnected(entry)) = entries.try_send(entry) else {
            return;
        };
        shared.fall_behind(wall_ms);
        match entry {
            Entry::Event { .. } if refused => {
                shared.refusals.fetch_sub(1, Ordering::Relaxed);
                shared.drop_refusals(1);
            }
            Entry::Event { wall_ms, event } => tell_log(&Told { wall_ms, event, repeated: None }.line()), // I3
            Entry::End => (),
        }
    }
}

impl AuditThread {
    /// Waits until everything is written.
    pub(crate) fn finish(self) {
        if let Some((entries, thread)) = self.0
            && entries.send(Entry::End).is_ok()
        {
            // A panic of the thread has been told by itself.
            let _ = thread.join();
        }
    }
}

impl Shared {
    fn drop_refusals(&self, count: u64) {
        let dropped = self.dropped.fetch_add(count, Ordering::Relaxed) + count;
        self.numbers.counter(DROPPED, "Events that the audit log could not keep.", &[], dropped as f64);
    }

    /// Says that the queue is full, once in a while.
    fn fall_behind(&self, wall_ms: u64) {
        let told_ms = self.told_ms.load(Ordering::Relaxed);
        if wall_ms.saturating_sub(told_ms) >= TOLD_EVERY_MS {
            self.told_ms.store(wall_ms, Ordering::Relaxed);
            tracing::warn!(
                "the audit log cannot be written as fast as it grows: changes go to this log meanwhile, refusals are \
                 only counted ({DROPPED}); is the disk slow?"
            );
        }
    }
}

/// Changes that the audit log cannot take.
fn tell_log(line: &str) {
    tracing::warn!(target: "audit", "{}", line.trim_end());
}

impl Told {
    fn line(&self) -> String {
        self.event.line(&iso_time(self.wall_ms), self.repeated)
    }
}

/// Writes one line.
type Append = Box<dyn FnMut(&str) -> io::Result<()> + Send>;

/// Where the lines of changes go, or those of refusals.
struct Series {
    append: Append,
    name: String,
    /// The last line could not be written, and the log has said so.
    is_broken: bool,
}

fn series_of(config: &ServerConfig) -> io::Result<[Series; 2]> {
    let folder = match &config.audit.target {
        AuditTarget::DataFolder => config.data.join("audit"),
        AuditTarget::Folder(folder) => folder.clone(),
        AuditTarget::Stderr => {
            let stderr = || Series::new("standard error", |line: &str| io::stderr().write_all(line.as_bytes()));
            return Ok([stderr(), stderr()]);
        }
    };
    match make_folder(&folder) {
        Err(error) if !matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) => {
            return Err(io::Error::new(error.kind(), format!("{}: {error}", folder.display())));
        }
        Ok(()) | Err(_) => (),
    }
    let limits = (config.audit.file_bytes_max, config.audit.files_max);
    Ok(["changes", "refusals"].map(|name| {
        let mut files = Files::new(&folder, name, limits);
        Series::new(&format!("{}/{name}.jsonl", folder.display()), move |line| files.append(line))
    }))
}

impl Series {
    fn new(name: &str, append: impl FnMut(&str) -> io::Result<()> + Send + 'static) -> Self {
        Self { append: Box::new(append), name: name.to_owned(), is_broken: false }
    }

    /// Whether the line was written. Says once that it cannot be, and once that it can be again.
    fn write(&mut self, line: &str) -> bool {
        let written = (self.append)(line);
        match &written {
            Err(error) if !self.is_broken => tracing::error!(
                "the audit log {} cannot be written: {error}; the server goes on. Changes go to this log until it can \
                 be, refusals are only counted ({DROPPED}): make room, or set [audit] folder",
                self.name
            ),
            Ok(()) if self.is_broken => tracing::info!("the audit log {} is written again", self.name),
            Ok(()) | Err(_) => (),
        }
        self.is_broken = written.is_err();
        written.is_ok()
    }
}

/// The thread's side.
struct Writer {
    fold: Fold,
    changes: Series,
    refusals: Series,
    shared: Arc<Shared>,
}

impl Writer {
    fn run(mut self, clock: Clock, queued: &Receiver<Entry>) {
        loop {
            let now = clock.now();
            self.on_deadline(now);
            let next = match self.fold.next_deadline() {
                Some(at) => queued.recv_timeout(at.since(now.mono)),
                None => queued.recv().map_err(|_| RecvTimeoutError::Disconnected),
            };
            match next {
                Ok(Entry::Event { wall_ms, event }) => self.take(clock.now(), wall_ms, event),
                Err(RecvTimeoutError::Timeout) => (),
                Ok(Entry::End) | Err(RecvTimeoutError::Disconnected) => break,
            }
        }
        let rest = self.fold.finish();
        rest.iter().for_each(|told| self.write(told));
    }

    fn take(&mut self, now: Now, wall_ms: u64, event: Box<AuditEvent>) {
        if event.kind != AuditKind::Change {
            self.shared.refusals.fetch_sub(1, Ordering::Relaxed);
        }
        if let Some(told) = self.fold.take(now, wall_ms, event) {
            self.write(&told);
        }
    }

    fn on_deadline(&mut self, now: Now) {
        if self.fold.next_deadline().is_some_and(|at| at <= now.mono) {
            let ended = self.fold.on_deadline(now);
            ended.iter().for_each(|told| self.write(told));
        }
    }

    fn write(&mut self, told: &Told) {
        let line = told.line();
        match told.event.kind {
            AuditKind::Change if !self.changes.write(&line) => tell_log(&line), // I3
            AuditKind::Login | AuditKind::Right if !self.refusals.write(&line) => {
                self.shared.drop_refusals(told.repeated.unwrap_or(1));
            }
            AuditKind::Change | AuditKind::Login | AuditKind::Right => (),
        }
    }
}
