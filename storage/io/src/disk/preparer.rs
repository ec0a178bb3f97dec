//! The files thread: keeps one preallocated file ready, recycles freed files and monitors free space.
//!
//! With small groups, fsync is 3 to 4 times cheaper on a fully written file than on a growing or merely allocated one, so new
//! files are zero-filled ahead of time. With large groups the gain is small and the zeros would cost half the disk's bandwidth;
//! then, or if the writer is already waiting, the file is only allocated. Zero-filling is paced to the writer, because one burst
//! would delay its fsyncs. The writer triggers each step right after a group, so that at a moderate rate the step finishes before
//! the next group.
//!
//! Large groups still gain about a quarter from written blocks. They get them from recycled files, and from spare files, which are
//! zero-filled between bursts if the operator has asked for them.
//!
//! **Invariants**
//! - I1  a full volume, an exhausted quota and descriptor exhaustion are retried; none of them is fatal.

use crate::disk::options::DiskOptions;
use crate::disk::preallocation::Preallocation;
use crate::disk::recycling::RecyclePool;
use crate::disk::shared::Shared;
use base::Mono;
use bookie::disk::{DiskEvent, FileId};
use std::fs::File;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Mean group size from which zero-filling delays commits more than it shortens them (`docs/guides/production.md`).
const FILL_GROUP_BYTES_MAX: u64 = 48 << 10;
/// The next file is zero-filled this many times faster than the current one is consumed.
const FILL_LEAD: u64 = 2;
/// Additional head start of the zero-filling, in bytes.
const FILL_SLACK_BYTES: u64 = 1 << 20;
/// Interval between free space checks and retries of a failed preallocation.
const SPACE_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// With free space for fewer files than this, surplus files are deleted immediately.
const AMPLE_FILES: u64 = 16;
/// Spare files are zero-filled only this long after the last large group.
const BULK_PAUSE: Duration = Duration::from_secs(1);
/// Smaller changes of free space are not reported.
const SPACE_STEP_BYTES: u64 = 1 << 20;

/// The next step for the file being preallocated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FillAction {
    Write,
    /// The zeros are far enough ahead of the writer.
    Wait,
    /// The file is fully zeroed or must be used as it is.
    Stop,
}

pub(crate) struct Preparer {
    shared: Arc<Shared>,
    pool: RecyclePool,
    new_file: Option<Preallocation>,
    /// The spare file that is being zero-filled.
    spare: Option<Preallocation>,
    reported: Option<(u64, u64)>,
    /// The requested file cannot be created at the moment, regardless of the volume's reported free space.
    blocked: bool,
}

impl Preparer {
    pub(crate) fn new(shared: Arc<Shared>, pool: Vec<FileId>) -> Self {
        let pool = RecyclePool::new(pool, shared.options.pool_files_max);
        Self { shared, pool, new_file: None, spare: None, reported: None, blocked: false }
    }

    pub(crate) fn run(mut self) {
        let mut wanted = None;
        loop {
            if let Err((file, error)) = self.step(&mut wanted) {
                return self.shared.fail("prepare", file, error);
            }
            self.report_space();
            let mut inbox = self.shared.preparer.lock();
            let pause = match self.fill_action() {
                Some(FillAction::Write | FillAction::Stop) => Duration::ZERO,
                Some(FillAction::Wait) | None if self.pool.has_surplus() => self.truncation_delay(),
                Some(FillAction::Wait) | None if self.spare.is_some() => self.spare_delay(),
                Some(FillAction::Wait) | None => SPACE_CHECK_INTERVAL,
            };
            let has_work = inbox.requested.is_some() || !inbox.freed.is_empty() || inbox.zeros_due || inbox.closing;
            if !has_work && !pause.is_zero() {
                self.shared.zeros_below.store(self.zeros_below(), Ordering::Relaxed);
                inbox = self.shared.preparer.wait_timeout(inbox, pause);
            }
            inbox.zeros_due = false;
            if inbox.closing || self.shared.has_failed() {
                return;
            }
            if let Some(next) = inbox.requested.take() {
                wanted = Some(next);
                self.pool.record_demand(self.shared.now());
            }
        }
    }

    /// Recycles freed files and prepares the requested file, if there is space.
    fn step(&mut self, wanted: &mut Option<FileId>) -> Result<(), (FileId, io::Error)> {
        let freed = std::mem::take(&mut self.shared.preparer.lock().freed);
        for file in freed {
            self.recycle(file).map_err(|error| (file, error))?;
        }
        self.maintain_pool()?;
        let Some(file) = *wanted else {
            return Ok(());
        };
        match self.prepare(file) {
            Ok(None) => {
                // The space is allocated. Report it now: writes may be waiting for that, and zero-filling waits for writes.
                self.blocked = false;
                Ok(())
            }
            Ok(Some(handle)) => {
                *wanted = None;
                self.blocked = false;
                self.shared.open.add(file);
                self.shared.writer.update(|inbox| inbox.prepared = Some((file, handle)));
                Ok(())
            }
            // I1
            Err(error) if files::is_full(&error) || files::is_out_of_files(&error) => {
                if !self.blocked {
                    let why = files::explain(&error);
                    tracing::warn!(file = file.0, "no room for the next log file; retrying: {why}");
                }
                self.blocked = true;
                Ok(())
            }
            Err(error) => Err((file, error)),
        }
    }

    /// Shrinks the pool, or adds spare files to it, by one step.
    fn maintain_pool(&mut self) -> Result<(), (FileId, io::Error)> {
        let now = self.shared.now();
        let DiskOptions { file_bytes, pool_files_max, spare_files, .. } = self.shared.options.clone();
        let free_files =
            self.shared.files.volume_space().map_or(0, |(free, _)| free).min(self.capacity_left()) / file_bytes;
        let low_space = self.blocked || free_files < AMPLE_FILES;
        self.pool.resize(now, pool_files_max.max(if low_space { 0 } else { spare_files }), low_space);
        if self.pool.has_surplus() && (low_space || self.truncation_delay().is_zero()) {
            self.pool.release_surplus(&self.shared.files, low_space)?;
            self.pool.last_step = self.shared.now();
        }
        // The file in progress has its space already, and must not be dropped for having taken it.
        let has_room = !low_space && (self.spare.is_some() || free_files >= 2 * AMPLE_FILES);
        if !has_room || self.pool.count() >= spare_files as u64 {
            self.spare = None;
        } else if self.spare_delay().is_zero()
            && let Err(error) = self.fill_spare()
        {
            tracing::warn!("cannot prepare a spare log file; retrying: {}", files::explain(&error));
        }
        Ok(())
    }

    fn fill_spare(&mut self) -> io::Result<()> {
        let files = &self.shared.files;
        let mut spare = self.spare.take().map_or_else(|| Preallocation::begin(files, self.pool.spare_id()), Ok)?;
        spare.step()?;
        self.pool.last_step = self.shared.now();
        if spare.is_zeroed() {
            self.pool.push(spare.finish_spare(files)?)
        } else {
            self.spare = Some(spare)
        }
        Ok(())
    }

    fn spare_delay(&self) -> Duration {
        let idle_at = Mono(self.shared.bulk_write_at.load(Ordering::Relaxed)) + BULK_PAUSE;
        self.truncation_delay().max(idle_at.since(self.shared.now()))
    }

    fn truncation_delay(&self) -> Duration {
        self.pool.step_delay(self.shared.now(), Mono(self.shared.quiet_write_at.load(Ordering::Relaxed)))
    }

    fn recycle(&mut self, file: FileId) -> io::Result<()> {
        if let Some(freed) = self.shared.files.mark_free(file)? {
            self.pool.push(freed);
        }
        Ok(())
    }

    /// Advances preallocation by one step; returns the file when it is ready.
    fn prepare(&mut self, file: FileId) -> io::Result<Option<Arc<File>>> {
        while let Some(freed) = self.pool.pop() {
            let reused = self.shared.files.reuse(freed, file).inspect_err(|error| {
                if files::is_out_of_files(error) {
                    self.pool.push(freed); // It was not touched.
                }
            });
            if let Some(handle) = reused? {
                self.new_file = None; // A recycled file needs no zero-filling.
                return Ok(Some(Arc::new(handle)));
            }
        }
        if self.new_file.as_ref().is_none_or(|new_file| new_file.file != file) {
            self.new_file = None;
            if self.capacity_left() < self.shared.options.file_bytes {
                return Err(io::ErrorKind::StorageFull.into());
            }
            self.new_file = Some(Preallocation::begin(&self.shared.files, file)?);
        }
        match (self.fill_action(), &mut self.new_file) {
            // After a failed fsync the content is unknown, so start over.
            (Some(FillAction::Write), Some(new_file)) => {
                if let Err(error) = new_file.step() {
                    self.new_file = None;
                    return Err(error);
                }
            }
            (Some(FillAction::Stop), _) => {
                let new_file = self.new_file.take();
                return new_file.map(|new_file| new_file.finish(&self.shared.files)).transpose();
            }
            (Some(FillAction::Write | FillAction::Wait) | None, _) => (),
        }
        Ok(None)
    }

    /// What to do about the file that is being filled, if any.
    fn fill_action(&self) -> Option<FillAction> {
        let new_file = self.new_file.as_ref()?;
        let shared = &self.shared;
        let large = shared.group_bytes.load(Ordering::Relaxed) >= FILL_GROUP_BYTES_MAX;
        let urgent = large || shared.writer_blocked.load(Ordering::Relaxed);
        if new_file.is_zeroed() || (urgent && new_file.may_stop()) {
            return Some(FillAction::Stop);
        }
        let is_due = shared.free_bytes.load(Ordering::Relaxed) < self.zeros_below();
        Some(if urgent || is_due { FillAction::Write } else { FillAction::Wait })
    }

    /// The writer's remaining space below which the next zero-fill step is due.
    fn zeros_below(&self) -> u64 {
        let Some(new_file) = &self.new_file else { return 0 };
        let lead = new_file.zeroed_bytes().checked_sub(FILL_SLACK_BYTES);
        lead.map_or(u64::MAX, |lead| self.shared.options.file_bytes.saturating_sub(lead / FILL_LEAD))
    }

    /// Bytes of new files that the configured capacity allows.
    fn capacity_left(&self) -> u64 {
        let files = self.shared.open.count() + self.pool.count();
        let used = files.saturating_mul(self.shared.options.file_bytes);
        self.shared.options.capacity_bytes.map_or(u64::MAX, |capacity| capacity.saturating_sub(used))
    }

    /// Reports the appendable space to the bookie.
    fn report_space(&mut self) {
        let file_bytes = self.shared.options.file_bytes;
        let (volume_free, volume_total) = match self.shared.files.volume_space() {
            Ok(volume) => volume,
            Err(error) => {
                tracing::warn!(%error, "cannot query the volume's free space; treating it as full");
                (0, 0)
            }
        };
        // A quota, or a limit of this process, does not show in the volume's free space.
        let creatable = volume_free.min(self.capacity_left()) / file_bytes + self.pool.count();
        let creatable = if self.blocked { 0 } else { creatable };
        let prepared = u64::from(self.shared.writer.lock().prepared.is_some());
        let free = (creatable + prepared) * file_bytes + self.shared.free_bytes.load(Ordering::Relaxed);
        let total = self.shared.options.capacity_bytes.map_or(volume_total, |capacity| capacity.min(volume_total));
        let now = (free, total);
        let step = SPACE_STEP_BYTES.min(file_bytes / 16);
        let changed = self.reported.is_none_or(|(free, old)| free.abs_diff(now.0) >= step || old != now.1);
        if changed {
            self.reported = Some(now);
            self.shared.emit(DiskEvent::Space { free_bytes: now.0, total_bytes: now.1 });
        }
    }
}
