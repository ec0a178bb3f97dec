//! The pool of freed log files, which are recycled or deleted gradually.
//!
//! On a file system with online discard, deleting a whole file stalls all writes and hence all receipts. Files beyond the pool's
//! size are therefore truncated in steps. A file can still be recycled until its truncation starts. Even a step
//! delays small writes, so steps are rare while a quiet topic is being written, unless the surplus nears its limit.
//!
//! Files are freed in bursts, a ledger at a time. So the pool grows by the number of files that the writer has taken recently, and a
//! busy log allocates no blocks while it is trimmed as fast as it is written.
//!
//! **Invariants**
//! - I1  at most [`SURPLUS_FILES_MAX`] files wait for deletion, and none while space is low.

use crate::disk::log_files::LogFiles;
use base::Mono;
use bookie::disk::FileId;
use std::collections::VecDeque;
use std::io;
use std::time::Duration;

/// Bytes truncated per step.
const STEP_BYTES: u64 = 512 << 10;
const STEP_INTERVAL: Duration = Duration::from_millis(5);
/// The interval beside a quiet topic.
const SLOW_STEP_INTERVAL: Duration = Duration::from_millis(250);
const SURPLUS_FILES_MAX: usize = 64;
/// For how long a file that the writer has taken enlarges the pool, and by how many at most.
const DEMAND_WINDOW: Duration = Duration::from_secs(10);
const DEMAND_FILES_MAX: usize = 32;

/// Freed files that wait to be recycled or deleted.
#[derive(Debug)]
pub(crate) struct RecyclePool {
    intact: Vec<FileId>,
    kept_max: usize,
    /// When the writer took its recent files.
    taken_at: VecDeque<Mono>,
    shrinking: Option<FileId>,
    /// When the last step ended.
    pub(crate) last_step: Mono,
}

impl RecyclePool {
    pub(crate) fn new(intact: Vec<FileId>, kept_max: usize) -> Self {
        Self { intact, kept_max, taken_at: VecDeque::new(), shrinking: None, last_step: Mono(0) }
    }

    pub(crate) fn push(&mut self, file: FileId) {
        self.intact.push(file);
    }

    /// Takes a file for recycling.
    pub(crate) fn pop(&mut self) -> Option<FileId> {
        self.intact.pop()
    }

    pub(crate) fn record_demand(&mut self, now: Mono) {
        self.taken_at.truncate(DEMAND_FILES_MAX - 1);
        self.taken_at.push_front(now);
    }

    /// Sets the pool's size to `files` and the recent demand, which is forgotten if space is low.
    pub(crate) fn resize(&mut self, now: Mono, files: usize, low_space: bool) {
        self.taken_at.retain(|at| !low_space && now.since(*at) < DEMAND_WINDOW);
        self.kept_max = files + self.taken_at.len();
    }

    /// A name for a file that enters the pool without having been in the log.
    pub(crate) fn spare_id(&self) -> FileId {
        FileId(self.intact.iter().chain(&self.shrinking).map(|file| file.0).fold(1 << 62, u64::max) + 1)
    }

    /// The number of recyclable files.
    pub(crate) fn count(&self) -> u64 {
        self.intact.len() as u64
    }

    pub(crate) fn has_surplus(&self) -> bool {
        self.shrinking.is_some() || self.intact.len() > self.kept_max
    }

    /// The time until the next step, given the time of a quiet topic's last write.
    pub(crate) fn step_delay(&self, now: Mono, quiet_write: Mono) -> Duration {
        let is_slow = quiet_write > self.last_step && self.intact.len() <= self.kept_max + SURPLUS_FILES_MAX / 2;
        (self.last_step + if is_slow { SLOW_STEP_INTERVAL } else { STEP_INTERVAL }).since(now)
    }

    /// Truncates the surplus by one step, or deletes all of it if `low_space`.
    pub(crate) fn release_surplus(&mut self, files: &LogFiles, low_space: bool) -> Result<(), (FileId, io::Error)> {
        while self.has_surplus() {
            let file = self.shrinking.take().unwrap_or_else(|| self.intact.remove(0));
            let has_time = !low_space && self.intact.len() <= self.kept_max + SURPLUS_FILES_MAX; // I1
            // A file that cannot be truncated, e.g. for lack of a descriptor, can still be deleted.
            if has_time && files.truncate_free(file, STEP_BYTES).is_ok_and(|left| left > 0) {
                self.shrinking = Some(file);
                break;
            }
            files.delete_free(file).map_err(|error| (file, error))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_writer_enlarges_the_pool_until_it_pauses_or_space_is_low() {
        for (now, low_space, has_surplus) in
            [(Mono(1), false, false), (Mono(1), true, true), (Mono(0) + DEMAND_WINDOW, false, true)]
        {
            let mut freed = RecyclePool::new((0..10).map(FileId).collect(), 2);
            (0..8).for_each(|_| freed.record_demand(Mono(0)));
            freed.resize(now, 2, low_space);
            assert_eq!(freed.has_surplus(), has_surplus);
        }
    }

    #[test]
    fn steps_are_rare_beside_a_quiet_topic_unless_the_surplus_is_large() {
        let before = Mono(0);
        let now = Mono(0) + STEP_INTERVAL;
        let mut freed = RecyclePool::new((0..SURPLUS_FILES_MAX as u64 / 2).map(FileId).collect(), 0);
        assert_eq!(freed.step_delay(now, before), Duration::ZERO);
        assert_eq!(freed.step_delay(now, now) + STEP_INTERVAL, SLOW_STEP_INTERVAL);
        assert_eq!(freed.step_delay(now + SLOW_STEP_INTERVAL, now), Duration::ZERO);
        freed.push(FileId(100));
        assert_eq!(freed.step_delay(now, now), Duration::ZERO);
    }

    #[test]
    fn a_surplus_is_truncated_gradually_unless_it_is_too_large_or_space_is_low() {
        let dir = tempfile::tempdir().unwrap();
        let files = LogFiles::in_dir(dir.path(), 4 * STEP_BYTES).unwrap();
        let mut freed = RecyclePool::new(Vec::new(), 2);
        for file in (0..SURPLUS_FILES_MAX as u64 + 10).map(FileId) {
            std::fs::File::create(files.log_path(file)).unwrap().set_len(4 * STEP_BYTES).unwrap();
            files.mark_free(file).unwrap();
            freed.push(file);
        }
        let mut steps_left = |low_space| {
            freed.release_surplus(&files, low_space).unwrap();
            files.list().unwrap().free.values().map(|path| path.metadata().unwrap().len() / STEP_BYTES).sum::<u64>()
        };
        let bound = (SURPLUS_FILES_MAX as u64 + 2) * 4;
        assert_eq!([false; 4].map(&mut steps_left), [bound + 3, bound + 2, bound + 1, bound - 1], "I1");
        assert_eq!([true, false].map(&mut steps_left), [8, 8], "I1: the pool stays");
    }
}
