//! The log device's handle: open, submit and close.

use crate::disk::boot::CacheToken;
use crate::disk::error::OpenError;
use crate::disk::log_files::LogFiles;
use crate::disk::open_files::OpenFiles;
use crate::disk::options::DiskOptions;
use crate::disk::preparer::Preparer;
use crate::disk::reader::{ReadCaches, Reader};
use crate::disk::recovery::recover_log;
use crate::disk::shared::{ReadJob, Shared};
use crate::disk::syncer;
use crate::disk::writer::{Writer, nonce};
use bookie::RecoveredLog;
use bookie::disk::{DiskEvent, DiskOp, FileId};
use bookie::layout::Recovery;
use rustix::fs::{Advice, fadvise};
use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::{Builder, JoinHandle};

/// The number of newest files that may contain unsynced groups: the active file and its neighbours.
const NEWEST_FILES: usize = 3;

/// The log of one bookie on one volume.
pub struct LogDevice {
    shared: Arc<Shared>,
    writer: Option<JoinHandle<()>>,
    others: Vec<JoinHandle<()>>,
}

impl LogDevice {
    /// Opens (or creates) the log in `dir`. `events` is called on the device's threads. `fatal` is called once if a write, fsync
    /// or preallocation fails; nothing more is acknowledged, because the state of the disk is unknown.
    ///
    /// # Errors
    /// When the directory or a file cannot be listed, opened or created, or a newer version wrote the log. Damage is not an
    /// error: it is logged, and reported in [`RecoveredLog::damage`].
    pub fn open(
        dir: &Path,
        options: DiskOptions,
        events: impl Fn(DiskEvent) + Send + Sync + 'static,
        fatal: impl FnOnce(std::io::Error) + Send + 'static,
    ) -> Result<(Self, RecoveredLog), OpenError> {
        if let Some(problem) = options.problem() {
            return Err(OpenError::Options(problem));
        }
        files::create_dir_durable(dir).map_err(OpenError::io("create", dir))?;
        let files = LogFiles::in_dir(dir, options.file_bytes).map_err(OpenError::io("open", dir))?;
        let mut listing = files.list().map_err(OpenError::io("list", dir))?;
        for path in listing.unfinished.drain(..) {
            std::fs::remove_file(&path).map_err(OpenError::io("remove", &path))?;
        }
        let open = OpenFiles::new(files.clone(), listing.log.keys().copied(), Advice::Random);
        // After a failed fsync the page cache may hold groups that are not on disk, so make recovery read the disk.
        for file in listing.log.keys().rev().take(NEWEST_FILES) {
            if let Some(handle) = open.get(*file).map_err(OpenError::io("open", &files.log_path(*file)))? {
                let _ = fadvise(&handle, 0, None, Advice::DontNeed);
            }
        }
        let mut recovery = recover_log(&options, &listing, &open)?;
        open.advise(Advice::Normal);
        let mut writing = BTreeMap::new();
        for file in recovery.tail.into_iter().chain(recovery.spare) {
            let handle = open.get(file).map_err(OpenError::io("open", &files.log_path(file)))?;
            writing.extend(handle.map(|handle| (file, handle)));
        }
        // A process crash can leave unsynced groups in the page cache, and recovery has accepted them.
        let sync = || recovery.tail.and_then(|tail| writing.get(&tail)).map_or(Ok(()), |tail| tail.sync_data());
        let token = CacheToken::claim(dir, options.trusts_page_cache, sync).map_err(OpenError::io("sync", dir))?;
        recovery.set_boot(token.tag(dir));
        report(dir, &recovery);
        let mut pool: Vec<FileId> = listing.free.keys().copied().collect();
        for file in recovery.unused {
            open.remove(file);
            pool.extend(files.mark_free(file).map_err(OpenError::io("rename", &files.log_path(file)))?);
        }
        let mut groups = recovery.writer;
        if let Some(spare) = recovery.spare {
            groups.add_file(spare, nonce());
        }
        let shared = Arc::new(Shared::new(options, files, open, Box::new(events), Box::new(fatal)));
        shared.syncer.lock().token = Some(token);
        if let Some(newest) = recovery.log.files.last() {
            shared.advance_frontier(newest.file, newest.used);
        }
        let device = Self::start(shared, groups, writing, pool).map_err(OpenError::io("start threads for", dir))?;
        Ok((device, recovery.log))
    }

    fn start(
        shared: Arc<Shared>,
        groups: bookie::layout::GroupWriter,
        writing: BTreeMap<FileId, Arc<File>>,
        pool: Vec<FileId>,
    ) -> std::io::Result<Self> {
        let mut device = Self { shared: Arc::clone(&shared), writer: None, others: Vec::new() };
        let caches = Arc::new(ReadCaches::new(&shared.options));
        for _ in 0..shared.options.reader_threads {
            let reader = Reader::new(Arc::clone(&shared), Arc::clone(&caches));
            device.others.push(Builder::new().name("disk-reader".into()).spawn(move || reader.run())?);
        }
        let preparer = Preparer::new(Arc::clone(&shared), pool);
        device.others.push(Builder::new().name("disk-files".into()).spawn(move || preparer.run())?);
        let syncing = Arc::clone(&shared);
        device.others.push(Builder::new().name("disk-syncer".into()).spawn(move || syncer::run(&syncing))?);
        let writer = Writer::new(shared, groups, writing);
        device.writer = Some(Builder::new().name("disk-writer".into()).spawn(move || writer.run())?);
        Ok(device)
    }

    /// Has `hook` called before the first cached entry is written, which older versions cannot read. Its error fails the device.
    pub fn before_caching(&self, hook: impl Fn() -> std::io::Result<()> + Send + Sync + 'static) {
        self.shared.before_caching.get_or_init(|| Box::new(hook));
    }

    /// Submits one operation without blocking on the disk. The appends of a ledger keep their order.
    pub fn submit(&self, op: DiskOp) {
        match op {
            DiskOp::Append { .. } | DiskOp::Sync | DiskOp::Free { .. } => {
                self.shared.writer.update(|inbox| inbox.ops.push_back(op))
            }
            DiskOp::Read { id, file, offset, len, only } => {
                self.shared.reader.update(|inbox| inbox.jobs.push_back(ReadJob { id, file, offset, len, only }));
            }
        }
    }

    /// Submits all of `ops`, waking the writer only once so that they can share a group.
    pub fn submit_all(&self, ops: &mut Vec<DiskOp>) {
        ops.extract_if(.., |op| matches!(op, DiskOp::Read { .. })).for_each(|read| self.submit(read));
        if !ops.is_empty() {
            self.shared.writer.update(|inbox| inbox.ops.extend(ops.drain(..)));
        }
    }

    /// The number of fdatasync calls for groups so far.
    pub fn syncs(&self) -> u64 {
        self.shared.syncs.load(Ordering::Relaxed)
    }

    /// Flushes the queue, if there is file space for it, and stops the threads. Dropping does the same.
    pub fn close(self) {
        drop(self);
    }
}

impl Drop for LogDevice {
    fn drop(&mut self) {
        self.shared.writer.update(|inbox| inbox.closing = true);
        if let Some(writer) = self.writer.take()
            && writer.join().is_err()
        {
            tracing::error!("the log writer panicked");
        }
        self.shared.syncer.update(|inbox| inbox.closing = true);
        self.shared.preparer.update(|inbox| inbox.closing = true);
        self.shared.reader.update(|inbox| inbox.closing = true);
        for thread in self.others.drain(..) {
            if thread.join().is_err() {
                tracing::error!("a thread of the log device panicked");
            }
        }
    }
}

impl fmt::Debug for LogDevice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LogDevice").field("dir", &self.shared.files.dir()).finish_non_exhaustive()
    }
}

fn report(dir: &Path, recovery: &Recovery) {
    let dir = dir.display();
    for damage in &recovery.log.damage {
        tracing::error!(%dir, "{damage}; affected entries read as unknown until they are repaired from other replicas");
    }
    if recovery.log.has_lost_cache {
        tracing::info!(%dir, "the page cache was lost after the last use of write caching; affected ledgers are checked");
    }
    if let Some(torn) = recovery.log.torn {
        tracing::info!(%dir, file = torn.file.0, offset = torn.offset, "truncated a torn write left by the last crash");
    }
}
