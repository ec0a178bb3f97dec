//! The WAL writer thread, with group commit.
//!
//! Takes all queued jobs, writes them, and covers them with one fdatasync. The Raft node keeps running while it waits for the
//! disk.

use super::file::LogFile;
use super::record::LogRecord;
use crate::error::IoFailure;
use crate::fatal::FatalSwitch;
use bytes::{Bytes, BytesMut};
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::JoinHandle;
use tokio::sync::oneshot;

/// Called when the write is durable; dropped without a call when it never will be.
pub(crate) type OnDurable = Box<dyn FnOnce() + Send>;

/// Jobs that wait for the thread. openraft awaits each append, so that few ever do.
const JOBS_MAX: usize = 256;

/// A group's body is closed when it has this many bytes; larger entries get a group of their own.
pub(crate) const BODY_BYTES: usize = 4 << 20;
/// Reserved for Raft's own writes: votes, blank entries, purges, witnesses.
const RAFT_RESERVE_BYTES: u64 = 64 << 10;

enum Job {
    /// One group per body. With `durable`, an fdatasync follows.
    Append { bodies: Vec<Bytes>, durable: Option<OnDurable> },
    /// The file becomes just these records.
    Replace { records: Vec<LogRecord> },
    /// Preallocate this many bytes; responds whether they are available.
    Grow { free_min: u64, done: oneshot::Sender<bool> },
    /// No more jobs follow.
    Close,
}

/// File stats that the writer thread publishes.
#[derive(Debug, Default)]
pub(crate) struct WalCounters {
    pub(crate) used_bytes: AtomicU64,
    pub(crate) free_bytes: AtomicU64,
    pub(crate) fsyncs: AtomicU64,
}

/// The sending side; dropping it ends the thread after the jobs that it has.
#[derive(Debug)]
pub(crate) struct WalWriter {
    jobs: SyncSender<Job>,
    thread: Option<JoinHandle<()>>,
    counters: Arc<WalCounters>,
}

impl WalWriter {
    /// Starts the thread.
    ///
    /// # Errors
    /// When the operating system refuses a thread.
    pub(crate) fn start(file: LogFile, fatal: FatalSwitch) -> std::io::Result<Self> {
        let (jobs, received) = sync_channel(JOBS_MAX);
        let counters = Arc::new(WalCounters::default());
        let thread = WriterThread { file, counters: Arc::clone(&counters), disk_full: false };
        thread.publish();
        let name = "meta-wal".to_owned();
        let thread = std::thread::Builder::new().name(name).spawn(move || thread.run(&received, &fatal))?;
        Ok(Self { jobs, thread: Some(thread), counters })
    }

    /// Appends the bodies in order; calls `durable` after the fsync.
    pub(crate) fn append(&self, bodies: Vec<Bytes>, durable: OnDurable) {
        self.submit(Job::Append { bodies, durable: Some(durable) });
    }

    /// Appends a body without an fsync; it may be lost until a later write is durable.
    pub(crate) fn append_unsynced(&self, body: Bytes) {
        self.submit(Job::Append { bodies: vec![body], durable: None });
    }

    /// Rewrites the file with these records, which must be equivalent to its content.
    pub(crate) fn replace(&self, records: Vec<LogRecord>) {
        self.submit(Job::Replace { records });
    }

    pub(crate) fn counters(&self) -> Arc<WalCounters> {
        Arc::clone(&self.counters)
    }

    /// A handle for checking free log space before a write is proposed.
    pub(crate) fn space(&self) -> WalSpace {
        WalSpace { jobs: self.jobs.clone(), counters: self.counters() }
    }

    fn submit(&self, job: Job) {
        // An error means that the thread ended with a fatal error; the job's `durable` is dropped uncalled, as it must be.
        let _ = self.jobs.send(job);
    }
}

impl Drop for WalWriter {
    fn drop(&mut self) {
        // Close explicitly, because a `WalSpace` may keep the channel open.
        self.submit(Job::Close);
        if let Some(thread) = self.thread.take() {
            // A panic of the thread has already been reported by the runtime.
            let _ = thread.join();
        }
    }
}

/// Ensures log space before a write. A proposal cannot be undone: failing to append an entry that Raft has accepted is fatal, so
/// a full disk must be detected first.
#[derive(Clone, Debug)]
pub(crate) struct WalSpace {
    jobs: SyncSender<Job>,
    counters: Arc<WalCounters>,
}

impl WalSpace {
    /// Whether `bytes` and what raft itself may have to write fit, after growing the file when they do not yet.
    pub(crate) async fn ensure(&self, bytes: u64) -> bool {
        let free_min = bytes + RAFT_RESERVE_BYTES;
        if self.counters.free_bytes.load(Ordering::Relaxed) >= free_min {
            return true;
        }
        let (done, response) = oneshot::channel();
        let sent = self.jobs.send(Job::Grow { free_min, done });
        sent.is_ok() && response.await.unwrap_or(false)
    }
}

fn encode_all(records: &[LogRecord]) -> Vec<Bytes> {
    let mut bodies = Vec::new();
    let mut body = BytesMut::new();
    for record in records {
        record.encode(&mut body);
        if body.len() >= BODY_BYTES {
            bodies.push(body.split().freeze());
        }
    }
    bodies.push(body.freeze());
    bodies
}

enum Next {
    Wait,
    Close,
}

struct WriterThread {
    file: LogFile,
    counters: Arc<WalCounters>,
    disk_full: bool,
}

impl WriterThread {
    fn run(mut self, received: &Receiver<Job>, fatal: &FatalSwitch) {
        while let Ok(first) = received.recv() {
            let more = std::iter::from_fn(|| received.try_recv().ok()).take(JOBS_MAX);
            let mut jobs: VecDeque<Job> = std::iter::once(first).chain(more).collect();
            let mut waiting = Vec::new();
            match self.perform(&mut jobs, &mut waiting) {
                Ok(Next::Wait) => (),
                Ok(Next::Close) => return,
                // Wal I3: report the cause first, then drop the pending callbacks uncalled.
                Err(failure) => return fatal.trip(failure.into()),
            }
        }
    }

    fn perform(&mut self, jobs: &mut VecDeque<Job>, waiting: &mut Vec<OnDurable>) -> Result<Next, IoFailure> {
        let mut next = Next::Wait;
        while let Some(job) = jobs.pop_front() {
            match job {
                Job::Append { bodies, durable } => {
                    waiting.extend(durable);
                    self.file.append(&bodies)?;
                }
                Job::Replace { records } => {
                    self.sync_and_notify(waiting)?;
                    let replaced = self.file.replace(&encode_all(&records));
                    self.tolerate_full_disk(replaced)?;
                }
                Job::Grow { free_min, done } => {
                    let grown = self.file.grow_ahead(free_min);
                    self.tolerate_full_disk(grown)?;
                    self.publish();
                    let _ = done.send(self.file.free_bytes() >= free_min);
                }
                Job::Close => next = Next::Close,
            }
        }
        self.sync_and_notify(waiting)?;
        self.publish();
        Ok(next)
    }

    /// One fdatasync for all pending callbacks, then the witness and preallocation.
    fn sync_and_notify(&mut self, waiting: &mut Vec<OnDurable>) -> Result<(), IoFailure> {
        if waiting.is_empty() {
            return Ok(());
        }
        self.file.sync()?;
        self.counters.fsyncs.fetch_add(1, Ordering::Relaxed);
        self.publish();
        for durable in waiting.drain(..) {
            durable();
        }
        let ahead = self.file.ahead(); // Size it by the last real write, not by the witness.
        self.file.append_witness()?;
        let grown = if self.file.free_bytes() < ahead / 2 { self.file.grow_ahead(ahead) } else { Ok(()) };
        self.tolerate_full_disk(grown)
    }

    /// A full disk stops growing and rewriting, which can wait; every other error is final.
    fn tolerate_full_disk(&mut self, outcome: Result<(), IoFailure>) -> Result<(), IoFailure> {
        match outcome {
            Ok(()) => self.disk_full = false,
            Err(failure) if failure.is_full() => {
                if !self.disk_full {
                    tracing::warn!(
                        free_bytes = self.file.free_bytes(),
                        "{failure}; the metadata log uses its preallocated space until there is space again"
                    );
                }
                self.disk_full = true;
            }
            Err(failure) => return Err(failure),
        }
        Ok(())
    }

    fn publish(&self) {
        self.counters.used_bytes.store(self.file.used(), Ordering::Relaxed);
        self.counters.free_bytes.store(self.file.free_bytes(), Ordering::Relaxed);
    }
}
