//! The writer thread (group commit): the appends that the scheduler picks become one group, one fdatasync and one event.
//!
//! There is no timer or delay: the next group accumulates while the current fsync runs. It is planned only after the previous one
//! is durable, because a later group proves the earlier one complete (`bookie::layout`).
//!
//! While write caching is in use, all groups go to the page cache instead, and the syncer makes them durable.
//!
//! **Invariants**
//! - I1  an append is acknowledged only after the fdatasync that covers it returned.
//! - I2  a freed file is reused only after the record that frees it is durable.

use crate::disk::direct::DirectWriter;
use crate::disk::shared::{LARGE_GROUP_BYTES, Shared};
use base::Mono;
use bookie::disk::{DiskEvent, DiskOp, FileId};
use bookie::layout::{GroupWriter, NextWrite, SyncRule, WritePlan};
use bookie::schedule::{AppendScheduler, SMALL_WRITE_BYTES};
use bytes::Bytes;
use rustix::io::pwritev;
use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, IoSlice};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Buffers that one system call takes (the kernel's `IOV_MAX`).
const BUFFERS_MAX: usize = 1024;
/// For this long after a cached entry, the writer leaves every fsync to the syncer, so that the next one does not wait for it.
const CACHING_HOLD: Duration = Duration::from_secs(1);

/// The error names the operation that failed.
type Outcome = Result<(), (&'static str, io::Error)>;

pub(crate) struct Writer {
    shared: Arc<Shared>,
    groups: GroupWriter,
    scheduler: AppendScheduler,
    direct: DirectWriter,
    /// Swapped with the inbox, so that neither has to reallocate.
    batch: VecDeque<DiskOp>,
    /// The current and the next file, kept open so that the writer cannot run out of descriptors.
    files: BTreeMap<FileId, Arc<File>>,
    /// The file last requested from the files thread.
    requested: Option<FileId>,
    caching_until: Mono,
    /// The syncer had plans when the writer last looked.
    has_unsynced: bool,
    /// The device is being dropped.
    closing: bool,
    /// The final, empty group was requested.
    closed: bool,
}

impl Writer {
    pub(crate) fn new(shared: Arc<Shared>, groups: GroupWriter, files: BTreeMap<FileId, Arc<File>>) -> Self {
        Self {
            scheduler: AppendScheduler::new(
                shared.options.layout(),
                shared.options.bulk_write_percent,
                SMALL_WRITE_BYTES,
            ),
            shared,
            groups,
            direct: DirectWriter::new(),
            batch: VecDeque::new(),
            files,
            requested: None,
            caching_until: Mono(0),
            has_unsynced: false,
            closing: false,
            closed: false,
        }
    }

    pub(crate) fn run(mut self) {
        self.publish_free_bytes();
        loop {
            self.request_file();
            self.await_syncer(false);
            if self.shared.has_failed() {
                return;
            }
            match self.scheduler.next_write(self.shared.now(), &mut self.groups) {
                NextWrite::Write(plan) => {
                    self.commit(plan);
                    self.take_queued();
                }
                NextWrite::Idle if self.closed => return self.await_syncer(true),
                NextWrite::Idle if self.closing => {
                    self.await_syncer(true);
                    self.closed = true;
                    self.caching_until = Mono(0);
                    self.groups.close();
                }
                NextWrite::Idle => self.wait_for_work(),
                NextWrite::NeedFile if self.closing => return self.await_syncer(true),
                NextWrite::NeedFile => {
                    self.shared.writer_blocked.store(true, Ordering::Relaxed);
                    self.shared.preparer.update(|inbox| inbox.zeros_due = true);
                    self.wait_for_work(); // A new file, or a free that provides one.
                    self.shared.writer_blocked.store(false, Ordering::Relaxed);
                }
            }
        }
    }

    /// Requests the next file from the files thread, early and only once.
    fn request_file(&mut self) {
        let wanted = self.groups.wants_file().filter(|file| self.requested != Some(*file));
        if let Some(file) = wanted {
            self.requested = Some(file);
            self.shared.preparer.update(|inbox| inbox.requested = Some(file));
        }
    }

    fn wait_for_work(&mut self) {
        let shared = Arc::clone(&self.shared);
        let mut inbox = shared.writer.lock();
        while inbox.ops.is_empty() && inbox.prepared.is_none() && !inbox.closing {
            inbox = shared.writer.wait(inbox);
        }
        drop(inbox);
        self.take_queued();
    }

    fn take_queued(&mut self) {
        let (prepared, closing) = {
            let mut inbox = self.shared.writer.lock();
            std::mem::swap(&mut inbox.ops, &mut self.batch);
            (inbox.prepared.take(), inbox.closing)
        };
        let now = self.shared.now();
        for op in self.batch.drain(..) {
            match op {
                DiskOp::Append { id, record } => self.scheduler.push(now, id, record),
                DiskOp::Sync => {
                    self.scheduler.request_sync();
                    self.shared.syncer.update(|inbox| inbox.queue.expedite(now));
                }
                DiskOp::Free { file } => self.groups.free(file),
                DiskOp::Read { .. } => unreachable!("LogDevice: reads go to the readers"),
            }
        }
        if let Some((file, handle)) = prepared {
            self.files.insert(file, handle);
            self.groups.add_file(file, nonce());
            self.publish_free_bytes();
        }
        self.closing = closing;
    }

    /// Waits until the syncer has room for a plan or, with `drains`, until all plans are durable.
    fn await_syncer(&mut self, drains: bool) {
        if !self.has_unsynced {
            return;
        }
        if drains {
            self.shared.syncer.update(|inbox| inbox.queue.expedite(Mono(0)));
        }
        let mut inbox = self.shared.syncer.lock();
        let was_full = inbox.queue.is_full();
        while !inbox.closing && (inbox.queue.is_full() || (drains && inbox.queue.unsynced_from().is_some())) {
            inbox = self.shared.syncer.wait(inbox);
        }
        inbox.commits.drain(..).for_each(|(bytes, took)| self.scheduler.record_commit(bytes, took));
        self.has_unsynced = inbox.queue.unsynced_from().is_some();
        self.groups.set_unsynced_from(inbox.queue.unsynced_from());
        drop(inbox);
        if was_full {
            self.take_queued();
        }
    }

    /// Executes a plan, or fails the device.
    fn commit(&mut self, plan: WritePlan) {
        let start = self.shared.now();
        let id = plan.file;
        let bytes = plan.len();
        self.files.retain(|file, _| *file >= id); // Earlier files are sealed.
        if !plan.cached.is_empty() {
            self.caching_until = start + CACHING_HOLD;
        }
        let is_quiet = self.scheduler.has_quiet_topic(start);
        if is_quiet {
            self.shared.quiet_write_at.store(start.0, Ordering::Relaxed);
        }
        self.publish_free_bytes();
        let result = match self.files.get(&id).cloned() {
            None => Err(("find", io::ErrorKind::NotFound.into())),
            Some(file) if self.has_unsynced || start < self.caching_until => self.write_cached(start, file, plan),
            Some(file) => self.write_durably(start, &file, plan, is_quiet),
        };
        match result {
            Ok(()) => self.pace_preparer(bytes),
            Err((what, error)) => self.shared.fail(what, id, error),
        }
    }

    /// Writes a plan to the page cache, and hands it to the syncer.
    fn write_cached(&mut self, now: Mono, file: Arc<File>, mut plan: WritePlan) -> Outcome {
        if !self.shared.has_cached.swap(true, Ordering::Relaxed)
            && let Some(hook) = self.shared.before_caching.get()
        {
            hook().map_err(|error| ("raise the data format", error))?;
        }
        write_buffered(&file, &plan)?;
        if plan.sync != SyncRule::Barrier && !plan.cached.is_empty() {
            self.shared.emit(DiskEvent::Written { ids: std::mem::take(&mut plan.cached) });
        }
        let bound = self.scheduler.unsynced_bytes_max(now);
        self.has_unsynced = true;
        self.shared.syncer.update_if(|inbox| {
            let due = inbox.queue.due();
            inbox.file = Some(file);
            inbox.queue.push(now, plan, bound);
            inbox.queue.due() != due
        });
        Ok(())
    }

    /// Makes a plan durable, and reports its duration to the scheduler and the pacer.
    fn write_durably(&mut self, start: Mono, file: &File, plan: WritePlan, is_quiet: bool) -> Outcome {
        let bytes = plan.len();
        if is_quiet {
            self.shared.pacer.lock().begin_commit(start, bytes);
        }
        let result = self.write_and_sync(file, &plan);
        let end = self.shared.now();
        if result.is_ok() {
            self.shared.acknowledge([plan]); // I1, I2
        }
        self.scheduler.record_commit(bytes, end.since(start));
        self.shared.pacer.update(|pacer| pacer.end_commit(end));
        result
    }

    fn write_and_sync(&mut self, file: &File, plan: &WritePlan) -> Outcome {
        if !self.direct.write(&self.shared.files, plan).map_err(|error| ("write", error))? {
            write_buffered(file, plan)?;
        }
        file.sync_data().map_err(|error| ("fdatasync", error))?;
        self.shared.syncs.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    /// Tells the files thread about a group of `bytes`.
    fn pace_preparer(&self, bytes: u64) {
        if bytes >= LARGE_GROUP_BYTES {
            self.shared.bulk_write_at.store(self.shared.now().0, Ordering::Relaxed);
        }
        // Zeros shorten only the fsyncs of small groups, and cached groups share theirs.
        let bytes = if self.has_unsynced { 2 * LARGE_GROUP_BYTES } else { bytes };
        let mean = self.shared.group_bytes.load(Ordering::Relaxed);
        self.shared.group_bytes.store((mean * 7 + bytes) / 8, Ordering::Relaxed);
        if self.shared.free_bytes.load(Ordering::Relaxed) < self.shared.zeros_below.load(Ordering::Relaxed) {
            self.shared.zeros_below.store(0, Ordering::Relaxed);
            self.shared.preparer.update(|inbox| inbox.zeros_due = true);
        }
    }

    fn publish_free_bytes(&self) {
        let current = self.groups.current().map_or(0, |(_, room)| room);
        let next = if self.groups.wants_file().is_none() { self.shared.options.file_bytes } else { 0 };
        self.shared.free_bytes.store(current + next, Ordering::Relaxed);
    }
}

fn write_buffered(file: &File, plan: &WritePlan) -> Outcome {
    plan.writes().try_for_each(|(at, buffers)| write_buffers(file, at, buffers)).map_err(|error| ("write", error))
}

/// Writes all buffers with vectored I/O, without copying.
fn write_buffers(file: &File, mut at: u64, buffers: &[Bytes]) -> io::Result<()> {
    let mut slices: Vec<IoSlice<'_>> = buffers.iter().map(|buffer| IoSlice::new(buffer)).collect();
    let mut rest = &mut slices[..];
    while !rest.is_empty() {
        let count = rest.len().min(BUFFERS_MAX);
        match pwritev(file, &rest[..count], at) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => {
                at += written as u64;
                IoSlice::advance_slices(&mut rest, written);
            }
            Err(rustix::io::Errno::INTR) => (),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

/// An unpredictable number, so that no entry can forge a group (`bookie::layout`). The standard library keys its hashers with
/// system entropy.
pub(crate) fn nonce() -> u64 {
    RandomState::new().hash_one(0) | 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::log_files::LogFiles;
    use crate::disk::open_files::OpenFiles;
    use crate::disk::options::DiskOptions;
    use crate::disk::preallocation::Preallocation;
    use bookie::disk::AppendId;
    use bookie::layout::{delete_record, recover};
    use rustix::fs::Advice;
    use std::sync::mpsc::sync_channel;

    /// A device in which the first log file cannot be written.
    #[test]
    fn a_failed_write_acknowledges_nothing_and_is_fatal_once() {
        let dir = tempfile::tempdir().unwrap();
        let options = DiskOptions { file_bytes: 64 << 10, ..DiskOptions::standard() };
        let files = LogFiles::in_dir(dir.path(), options.file_bytes).unwrap();
        drop(Preallocation::begin(&files, FileId(1)).unwrap().finish(&files).unwrap());
        let read_only = File::open(files.log_path(FileId(1))).unwrap();
        std::fs::remove_file(files.log_path(FileId(1))).unwrap();
        let mut groups = recover(&BTreeMap::new(), options.layout()).unwrap().writer;
        groups.add_file(FileId(1), 1);
        let (events, answered) = sync_channel(16);
        let (fatal, died) = sync_channel(16);
        let open = OpenFiles::new(files.clone(), [FileId(1)], Advice::Normal);
        let shared = Arc::new(Shared::new(
            options,
            files,
            open,
            Box::new(move |event| events.send(event).unwrap()),
            Box::new(move |error| fatal.send(error.kind()).unwrap()),
        ));
        for id in 0..3 {
            let op = DiskOp::Append { id: AppendId(id), record: delete_record(base::LedgerId(id)) };
            shared.writer.update(|inbox| inbox.ops.push_back(op));
        }
        Writer::new(Arc::clone(&shared), groups, [(FileId(1), Arc::new(read_only))].into()).run();
        assert!(shared.has_failed());
        assert_eq!((died.try_iter().count(), answered.try_iter().count()), (1, 0));
    }
}
