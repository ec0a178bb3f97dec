//! State shared by the device's threads: queues, file handles, and the event and fatal error callbacks.
//!
//! **Invariants**
//! - I1  no lock is held while an event is emitted or a file is read, written or fsynced.
//! - I2  after a failed write or fsync nothing more is acknowledged, and `fatal` is called once.

use crate::disk::boot::CacheToken;
use crate::disk::log_files::LogFiles;
use crate::disk::open_files::OpenFiles;
use crate::disk::options::DiskOptions;
use base::Mono;
use bookie::disk::{DiskEvent, DiskOp, FileId, ReadId};
use bookie::layout::WritePlan;
use bookie::schedule::{ReadPacer, SyncQueue};
use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

/// Mean group size above which disk bandwidth matters more than fsync latency.
pub(crate) const LARGE_GROUP_BYTES: u64 = 128 << 10;

/// A mutex with a condition variable. Notifying costs a system call only if a thread is waiting.
#[derive(Debug)]
pub(crate) struct Mailbox<T> {
    value: Mutex<T>,
    condvar: Condvar,
    /// A thread has begun to wait since the last notification; changed only under the lock.
    sleeping: AtomicBool,
}

impl<T> Mailbox<T> {
    pub(crate) fn new(value: T) -> Self {
        Self { value: Mutex::new(value), condvar: Condvar::new(), sleeping: AtomicBool::new(false) }
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, T> {
        self.value.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes the value and wakes all waiting threads.
    pub(crate) fn update(&self, change: impl FnOnce(&mut T)) {
        self.update_if(|value| {
            change(value);
            true
        });
    }

    /// Changes the value, and wakes all waiting threads if `change` returns true.
    pub(crate) fn update_if(&self, change: impl FnOnce(&mut T) -> bool) {
        let mut value = self.lock();
        // Threads that were notified and have not run yet need no second system call.
        let sleeping = change(&mut value) && self.sleeping.swap(false, Ordering::Relaxed);
        drop(value); // I1
        if sleeping {
            self.condvar.notify_all();
        }
    }

    pub(crate) fn wait<'a>(&self, guard: MutexGuard<'a, T>) -> MutexGuard<'a, T> {
        self.sleeping.store(true, Ordering::Relaxed);
        self.condvar.wait(guard).unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn wait_timeout<'a>(&self, guard: MutexGuard<'a, T>, time: Duration) -> MutexGuard<'a, T> {
        self.sleeping.store(true, Ordering::Relaxed);
        self.condvar.wait_timeout(guard, time).unwrap_or_else(PoisonError::into_inner).0
    }
}

/// The writer thread's queue. `Bookie` bounds the bytes of adds; relocations and fences are few.
#[derive(Debug, Default)]
pub(crate) struct WriterInbox {
    /// Appends, in order, and frees.
    pub(crate) ops: VecDeque<DiskOp>,
    /// The next file, prepared.
    pub(crate) prepared: Option<(FileId, Arc<File>)>,
    pub(crate) closing: bool,
}

/// The syncer thread's queue.
#[derive(Debug)]
pub(crate) struct SyncerInbox {
    pub(crate) queue: SyncQueue,
    /// The file of the plans that wait.
    pub(crate) file: Option<Arc<File>>,
    /// The bytes and duration of each fsync that the writer has not seen yet.
    pub(crate) commits: Vec<(u64, Duration)>,
    /// `None` after a failure.
    pub(crate) token: Option<CacheToken>,
    pub(crate) closing: bool,
}

/// The files thread's queue.
#[derive(Debug, Default)]
pub(crate) struct FilesInbox {
    /// The file that the writer wants next.
    pub(crate) requested: Option<FileId>,
    pub(crate) freed: Vec<FileId>,
    /// The writer has caught up with the zeros, or waits for the file.
    pub(crate) zeros_due: bool,
    pub(crate) closing: bool,
}

/// A queued read.
#[derive(Debug)]
pub(crate) struct ReadJob {
    pub(crate) id: ReadId,
    pub(crate) file: FileId,
    pub(crate) offset: u64,
    pub(crate) len: u32,
    pub(crate) only: Option<Box<bookie::disk::Selection>>,
}

#[derive(Debug, Default)]
pub(crate) struct ReaderInbox {
    pub(crate) jobs: VecDeque<ReadJob>,
    pub(crate) closing: bool,
}

type CachingHook = Box<dyn Fn() -> io::Result<()> + Send + Sync>;
type Fatal = Box<dyn FnOnce(io::Error) + Send>;

pub(crate) struct Shared {
    pub(crate) options: DiskOptions,
    pub(crate) files: LogFiles,
    pub(crate) writer: Mailbox<WriterInbox>,
    pub(crate) syncer: Mailbox<SyncerInbox>,
    pub(crate) before_caching: OnceLock<CachingHook>,
    /// A cached entry was written since the device was opened.
    pub(crate) has_cached: AtomicBool,
    pub(crate) preparer: Mailbox<FilesInbox>,
    pub(crate) reader: Mailbox<ReaderInbox>,
    pub(crate) pacer: Mailbox<ReadPacer>,
    opened_at: Instant,
    pub(crate) open: OpenFiles,
    /// The newest file and its fsynced length; earlier blocks never change.
    frontier: Mutex<(FileId, u64)>,
    /// Bytes left in the file being written.
    pub(crate) free_bytes: AtomicU64,
    /// The next zero-fill step is due when `free_bytes` drops below this; 0 if the files thread is not waiting.
    pub(crate) zeros_below: AtomicU64,
    /// Recent mean of bytes per group.
    pub(crate) group_bytes: AtomicU64,
    /// The start of the last commit beside a quiet topic, as a [`Mono`].
    pub(crate) quiet_write_at: AtomicU64,
    /// The end of the last large group, as a [`Mono`].
    pub(crate) bulk_write_at: AtomicU64,
    /// The writer has work and no file for it.
    pub(crate) writer_blocked: AtomicBool,
    pub(crate) syncs: AtomicU64,
    events: Box<dyn Fn(DiskEvent) + Send + Sync>,
    fatal: Mutex<Option<Fatal>>,
    failed: AtomicBool,
}

impl Shared {
    #[allow(clippy::disallowed_methods, reason = "the device's clock")]
    pub(crate) fn new(
        options: DiskOptions,
        files: LogFiles,
        open: OpenFiles,
        events: Box<dyn Fn(DiskEvent) + Send + Sync>,
        fatal: Fatal,
    ) -> Self {
        Self {
            pacer: Mailbox::new(ReadPacer::new(options.bulk_read_percent)),
            syncer: Mailbox::new(SyncerInbox {
                queue: SyncQueue::new(options.sync_interval),
                file: None,
                commits: Vec::new(),
                token: None,
                closing: false,
            }),
            before_caching: OnceLock::new(),
            has_cached: AtomicBool::new(false),
            opened_at: Instant::now(),
            options,
            files,
            writer: Mailbox::new(WriterInbox::default()),
            preparer: Mailbox::new(FilesInbox::default()),
            reader: Mailbox::new(ReaderInbox::default()),
            open,
            frontier: Mutex::new((FileId(0), 0)),
            free_bytes: AtomicU64::new(0),
            zeros_below: AtomicU64::new(0),
            group_bytes: AtomicU64::new(0),
            quiet_write_at: AtomicU64::new(0),
            bulk_write_at: AtomicU64::new(0),
            writer_blocked: AtomicBool::new(false),
            syncs: AtomicU64::new(0),
            events,
            fatal: Mutex::new(Some(fatal)),
            failed: AtomicBool::new(false),
        }
    }

    pub(crate) fn now(&self) -> Mono {
        Mono(0) + self.opened_at.elapsed()
    }

    /// Runs one request of a long read when the pacer allows it. `read` gets the maximum size of the request.
    pub(crate) fn paced<T>(&self, read: impl FnOnce(usize) -> T) -> T {
        let mut pacer = self.pacer.lock();
        let bytes_max = loop {
            let now = self.now();
            match pacer.begin_read(now) {
                Ok(bytes_max) => break bytes_max,
                Err(retry_at) => pacer = self.pacer.wait_timeout(pacer, retry_at.since(now)),
            }
        };
        drop(pacer); // I1
        let result = read(bytes_max);
        self.pacer.lock().end_read();
        result
    }

    pub(crate) fn emit(&self, event: DiskEvent) {
        (self.events)(event);
    }

    /// Acknowledges durable plans, and releases the files that they freed.
    pub(crate) fn acknowledge(&self, plans: impl IntoIterator<Item = WritePlan>) {
        let mut done = Vec::new();
        for plan in plans {
            self.advance_frontier(plan.file, plan.end);
            if !plan.freed.is_empty() {
                plan.freed.iter().for_each(|file| self.open.remove(*file));
                self.preparer.update(|inbox| inbox.freed.extend(plan.freed));
            }
            if done.is_empty() { done = plan.placements } else { done.extend(plan.placements) }
        }
        if !done.is_empty() {
            self.emit(DiskEvent::Appended { done });
        }
    }

    /// Fails the device: nothing more is acknowledged, and the owner is notified once (I2).
    pub(crate) fn fail(&self, what: &'static str, file: FileId, error: io::Error) {
        self.failed.store(true, Ordering::SeqCst);
        self.syncer.update(|inbox| {
            inbox.closing = true;
            if let Some(token) = inbox.token.take().filter(|_| self.has_cached.load(Ordering::Relaxed)) {
                token.revoke();
            }
        });
        let fatal = self.fatal.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(fatal) = fatal {
            let error_text = files::explain(&error);
            tracing::error!(
                what,
                file = file.0,
                error = error_text,
                "the log device failed; what is on disk is unknown until restart"
            );
            fatal(error);
        }
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.failed.load(Ordering::SeqCst)
    }

    pub(crate) fn advance_frontier(&self, file: FileId, end: u64) {
        *self.frontier.lock().unwrap_or_else(PoisonError::into_inner) = (file, end);
    }

    /// Whether nothing below `end` of this file will be written again.
    pub(crate) fn is_final(&self, file: FileId, end: u64) -> bool {
        let (newest, written) = *self.frontier.lock().unwrap_or_else(PoisonError::into_inner);
        file < newest || (file == newest && end <= written)
    }
}
