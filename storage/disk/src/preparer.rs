//! The files thread: one prepared file always at hand, freed files recycled, the space watched.
//!
//! **What**  A file whose blocks were all written once is 3 to 4 times cheaper to sync than a growing or a merely allocated one,
//! as long as groups are small. So new files are filled with zeros ahead of time. When groups are large the gain is small and
//! the zeros would cost half the disk's bandwidth: then, or when the writer already waits, the file is only allocated. The
//! zeros keep pace with the writer instead of coming in one burst, which its syncs would have to wait for. The writer asks for each
//! step right after a group, so that at a moderate rate the step is over before the next one comes.
//!
//! **Invariants**
//! - I1  a full volume, a quota that is used up and a want of descriptors are waited for: none of them ends the device.

use crate::filling::Filling;
use crate::freed::Freed;
use crate::shared::{LARGE_GROUP_BYTES, Shared};
use bookie::disk::{DiskEvent, FileId};
use std::fs::File;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The next file is filled this much faster than the present one is used …
const FILL_LEAD: u64 = 2;
/// … and this much ahead of that, in bytes.
const FILL_SLACK_BYTES: u64 = 1 << 20;
/// How often a step of freed space is given back.
const GIVE_BACK_EVERY: Duration = Duration::from_millis(5);
/// How often the space is looked at, and a missing file tried again.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// With room for fewer files than these, freed space is given back at once.
const AMPLE_FILES: u64 = 16;
/// Smaller changes of free space are not reported.
const SPACE_STEP_BYTES: u64 = 1 << 20;

/// What a file being filled is to do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pace {
    Write,
    /// The zeros are far enough ahead of the writer.
    Wait,
    /// It is full, or must do as it is.
    Stop,
}

pub(crate) struct Preparer {
    shared: Arc<Shared>,
    pool: Freed,
    filling: Option<Filling>,
    reported: Option<(u64, u64)>,
    /// The wanted file cannot be made for now, whatever the volume says about its free space.
    waiting: bool,
}

impl Preparer {
    pub(crate) fn new(shared: Arc<Shared>, pool: Vec<FileId>) -> Self {
        let pool = Freed::new(pool, shared.options.pool_files_max);
        Self { shared, pool, filling: None, reported: None, waiting: false }
    }

    pub(crate) fn run(mut self) {
        let mut wanted = None;
        loop {
            if let Err((file, error)) = self.step(&mut wanted) {
                return self.shared.fail("prepare", file, error);
            }
            self.report_space();
            let mut inbox = self.shared.preparer.lock();
            let pause = match self.fill_pace() {
                Some(Pace::Write | Pace::Stop) => Duration::ZERO,
                Some(Pace::Wait) | None if self.pool.has_surplus() => GIVE_BACK_EVERY,
                Some(Pace::Wait) | None => LOOK_EVERY,
            };
            let is_called = inbox.wanted.is_some() || !inbox.freed.is_empty() || inbox.zeros_due || inbox.closing;
            if !is_called && !pause.is_zero() {
                self.shared.zeros_below.store(self.zeros_below(), Ordering::Relaxed);
                inbox = self.shared.preparer.wait_at_most(inbox, pause);
            }
            inbox.zeros_due = false;
            if inbox.closing || self.shared.has_failed() {
                return;
            }
            if let Some(next) = inbox.wanted.take() {
                wanted = Some(next);
            }
        }
    }

    /// Recycles what was freed and prepares what is wanted, if there is room.
    fn step(&mut self, wanted: &mut Option<FileId>) -> Result<(), (FileId, io::Error)> {
        let freed = std::mem::take(&mut self.shared.preparer.lock().freed);
        for file in freed {
            self.recycle(file).map_err(|error| (file, error))?;
        }
        if self.pool.has_surplus() {
            let room = self.shared.files.volume().map_or(0, |(free, _)| free).min(self.capacity_left());
            let is_short = self.waiting || room < AMPLE_FILES * self.shared.options.file_bytes;
            self.pool.give_back(&self.shared.files, is_short)?;
        }
        let Some(file) = *wanted else {
            return Ok(());
        };
        match self.prepare(file) {
            Ok(None) => {
                // It has its space. Who waits for it to be said would not write, and the zeros wait for the writer.
                self.waiting = false;
                Ok(())
            }
            Ok(Some(handle)) => {
                *wanted = None;
                self.waiting = false;
                self.shared.open.add(file);
                self.shared.writer.ring(|inbox| inbox.prepared = Some((file, handle)));
                Ok(())
            }
            // I1
            Err(error) if files::is_full(&error) || files::is_out_of_files(&error) => {
                if !self.waiting {
                    let why = files::explain(&error);
                    tracing::warn!(file = file.0, "no room for the next log file, which waits for some: {why}");
                }
                self.waiting = true;
                Ok(())
            }
            Err(error) => Err((file, error)),
        }
    }

    fn recycle(&mut self, file: FileId) -> io::Result<()> {
        match self.shared.files.set_free(file) {
            // Even a name can take space.
            Err(error) if files::is_full(&error) => return self.shared.files.delete(file),
            done => done?,
        }
        self.pool.push(file);
        Ok(())
    }

    /// One step towards a prepared file; the file when it is ready.
    fn prepare(&mut self, file: FileId) -> io::Result<Option<Arc<File>>> {
        while let Some(freed) = self.pool.pop() {
            let reused = self.shared.files.reuse(freed, file).inspect_err(|error| {
                if files::is_out_of_files(error) {
                    self.pool.push(freed); // It was not touched.
                }
            });
            if let Some(handle) = reused? {
                self.filling = None; // A recycled file was filled long ago.
                return Ok(Some(Arc::new(handle)));
            }
        }
        if self.filling.as_ref().is_none_or(|filling| filling.file != file) {
            self.filling = None;
            if self.capacity_left() < self.shared.options.file_bytes {
                return Err(io::ErrorKind::StorageFull.into());
            }
            self.filling = Some(Filling::begin(&self.shared.files, file)?);
        }
        match (self.fill_pace(), &mut self.filling) {
            // After a failed sync nobody knows what it has: it is made anew.
            (Some(Pace::Write), Some(filling)) => {
                if let Err(error) = filling.step() {
                    self.filling = None;
                    return Err(error);
                }
            }
            (Some(Pace::Stop), _) => {
                let filling = self.filling.take();
                return filling.map(|filling| filling.finish(&self.shared.files)).transpose();
            }
            (Some(Pace::Write | Pace::Wait) | None, _) => (),
        }
        Ok(None)
    }

    /// What to do about the file that is being filled, if any.
    fn fill_pace(&self) -> Option<Pace> {
        let (filling, shared) = (self.filling.as_ref()?, &self.shared);
        let large = shared.group_bytes.load(Ordering::Relaxed) >= LARGE_GROUP_BYTES;
        let in_a_hurry = large || shared.starving.load(Ordering::Relaxed);
        if filling.is_full() || (in_a_hurry && filling.may_stop()) {
            return Some(Pace::Stop);
        }
        let is_due = shared.room.load(Ordering::Relaxed) < self.zeros_below();
        Some(if in_a_hurry || is_due { Pace::Write } else { Pace::Wait })
    }

    /// The writer's room below which the next zeros are due.
    fn zeros_below(&self) -> u64 {
        let Some(filling) = &self.filling else { return 0 };
        let lead = filling.at().checked_sub(FILL_SLACK_BYTES);
        lead.map_or(u64::MAX, |lead| self.shared.options.file_bytes.saturating_sub(lead / FILL_LEAD))
    }

    /// Bytes of new files that the configured capacity allows.
    fn capacity_left(&self) -> u64 {
        let files = self.shared.open.count() + self.pool.count();
        let used = files.saturating_mul(self.shared.options.file_bytes);
        self.shared.options.capacity_bytes.map_or(u64::MAX, |capacity| capacity.saturating_sub(used))
    }

    /// Tells the bookie how much more can be appended.
    fn report_space(&mut self) {
        let file_bytes = self.shared.options.file_bytes;
        let (volume_free, volume_total) = match self.shared.files.volume() {
            Ok(volume) => volume,
            Err(error) => {
                tracing::warn!(%error, "cannot ask the volume for its free space; taking it for full");
                (0, 0)
            }
        };
        // A quota, or a limit of this process, does not show in the volume's free space.
        let creatable = volume_free.min(self.capacity_left()) / file_bytes + self.pool.count();
        let creatable = if self.waiting { 0 } else { creatable };
        let prepared = u64::from(self.shared.writer.lock().prepared.is_some());
        let free = (creatable + prepared) * file_bytes + self.shared.room.load(Ordering::Relaxed);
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
