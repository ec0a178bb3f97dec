//! Serves the short reads of interleaved ledgers from *extents*: aligned ranges of a log file that are read once, with direct I/O.
//!
//! When many partitions catch up together, each takes a few records from every extent. One long request costs a small fraction of
//! the short ones that it replaces, but is wasted if only a few partitions are read (ADR 0054).
//!
//! **States**  of an extent: counted → passed over, or loaded → passed over. It is forgotten after [`IDLE_MAX`] without a read.
//!
//! **Invariants**
//! - I1  an extent is loaded only after short reads have taken [`LOAD_AFTER_BYTES`] of it, and at most once until it is forgotten.
//! - I2  at most `capacity` extents are in memory, and one that is in use is never evicted for another.
//! - I3  after an extent was used for less than a quarter, loading pauses until [`WASTE_PENALTY`] times its size has been read.

use base::{FixedMap, Mono};
use bookie::disk::FileId;
use bytes::Bytes;
use std::time::Duration;

pub(crate) const EXTENT_BYTES: u64 = 1 << 20;
/// With the alignment and rounding of its buffer.
const EXTENT_MEMORY_BYTES: u64 = EXTENT_BYTES / 8 * 9;
const LOAD_AFTER_BYTES: u64 = 48 << 10;
pub(crate) const IDLE_MAX: Duration = Duration::from_secs(5);
/// An extent that is nearly all read gives up its memory after this time, because fresh memory costs more than the read.
const CONSUMED_IDLE_MAX: Duration = Duration::from_millis(50);
const WASTE_PENALTY: u64 = 2;

/// A file, and the offset at which the extent starts.
pub(crate) type ExtentId = (FileId, u64);

/// Where a short read gets its bytes.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Lookup {
    Hit(Bytes),
    /// The caller reads the extent and inserts it.
    Load,
    /// The caller reads only its own range.
    Miss,
}

#[derive(Clone, Copy, Debug, Default)]
struct Usage {
    read_bytes: u64,
    read_at: Mono,
    is_passed_over: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Extents {
    capacity: u64,
    loaded: FixedMap<ExtentId, (Usage, Bytes)>,
    others: FixedMap<ExtentId, Usage>,
    /// Bytes that must be read before the next load (I3).
    penalty: u64,
    expire_at: Mono,
}

impl Extents {
    pub(crate) fn new(memory_bytes: u64) -> Self {
        Self { capacity: memory_bytes / EXTENT_MEMORY_BYTES, ..Self::default() }
    }

    /// Records a read of `bytes` of an extent.
    pub(crate) fn lookup(&mut self, now: Mono, id: ExtentId, bytes: u64) -> Lookup {
        self.penalty = self.penalty.saturating_sub(bytes);
        if let Some((usage, extent)) = self.loaded.get_mut(&id) {
            usage.read_bytes += bytes;
            usage.read_at = now;
            return Lookup::Hit(extent.clone());
        }
        let usage = self.others.entry(id).or_default();
        let is_due = !usage.is_passed_over && usage.read_bytes >= LOAD_AFTER_BYTES; // I1
        usage.read_bytes += bytes;
        usage.read_at = now;
        usage.is_passed_over |= is_due;
        if is_due && self.penalty == 0 && self.make_room(now) { Lookup::Load } else { Lookup::Miss }
    }

    fn make_room(&mut self, now: Mono) -> bool {
        let is_consumed =
            |usage: &Usage| usage.read_bytes >= EXTENT_BYTES / 8 * 7 && now.since(usage.read_at) >= CONSUMED_IDLE_MAX;
        let consumed = self.loaded.iter().map(|(id, (usage, _))| (*id, *usage)).filter(|(_, usage)| is_consumed(usage));
        if let Some((id, usage)) = consumed.min_by_key(|(_, usage)| usage.read_at) {
            self.loaded.remove(&id);
            self.others.insert(id, usage);
        }
        self.has_room()
    }

    fn has_room(&self) -> bool {
        (self.loaded.len() as u64) < self.capacity // I2
    }

    /// Another thread may have taken the room meanwhile.
    pub(crate) fn insert(&mut self, id: ExtentId, extent: Bytes) {
        if self.has_room()
            && let Some(usage) = self.others.remove(&id)
        {
            self.loaded.insert(id, (usage, extent));
        }
    }

    /// Forgets idle extents. Returns whether any is still in memory.
    pub(crate) fn expire(&mut self, now: Mono) -> bool {
        if now >= self.expire_at {
            self.expire_at = now + IDLE_MAX / 4;
            let is_idle = |usage: &Usage| now.since(usage.read_at) >= IDLE_MAX;
            let idle = self.loaded.extract_if(|_, (usage, _)| is_idle(usage));
            let wasted = idle.filter(|(_, (usage, _))| usage.read_bytes < EXTENT_BYTES / 4).count();
            self.penalty += wasted as u64 * WASTE_PENALTY * EXTENT_BYTES; // I3
            self.others.retain(|_, usage| !is_idle(usage));
        }
        !self.loaded.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RECORD_BYTES: u64 = 16 << 10;
    const START: Mono = Mono(0);

    /// Reads records of a file's first extent. Returns how many requests the disk gets: short ones, and loads.
    fn read(extents: &mut Extents, now: Mono, file: u64, records: u64) -> (u64, u64) {
        let id = (FileId(file), 0);
        let mut requests = (0, 0);
        for _ in 0..records {
            match extents.lookup(now, id, RECORD_BYTES) {
                Lookup::Hit(_) => (),
                Lookup::Miss => requests.0 += 1,
                Lookup::Load => {
                    requests.1 += 1;
                    extents.insert(id, Bytes::new());
                }
            }
        }
        requests
    }

    #[test]
    fn one_request_replaces_the_short_reads_of_many_ledgers() {
        let mut extents = Extents::new(u64::MAX);
        assert_eq!(read(&mut extents, START, 1, 3), (3, 0), "I1: a few partitions read only their records");
        assert_eq!(read(&mut extents, START, 2, 64), (3, 1));
        assert!(extents.expire(START));
        assert!(!extents.expire(START + IDLE_MAX) && extents.others.is_empty());
    }

    #[test]
    fn only_a_consumed_extent_makes_room() {
        let mut extents = Extents::new(EXTENT_MEMORY_BYTES);
        let later = START + CONSUMED_IDLE_MAX;
        assert_eq!(read(&mut extents, START, 1, 32), (3, 1));
        assert_eq!(read(&mut extents, later, 2, 32), (32, 0), "I2");
        assert_eq!(read(&mut extents, later, 1, 32), (0, 0));
        assert_eq!(read(&mut extents, later + CONSUMED_IDLE_MAX, 3, 64), (3, 1));
        assert_eq!(read(&mut extents, START + IDLE_MAX, 1, 64), (64, 0), "I1: it is not loaded twice");
    }

    #[test]
    fn a_wasted_extent_pauses_loading() {
        let mut extents = Extents::new(u64::MAX);
        let later = START + IDLE_MAX;
        assert_eq!(read(&mut extents, START, 1, 5), (3, 1));
        extents.expire(later);
        assert_eq!([2, 3, 4].map(|file| read(&mut extents, later, file, 64).1), [0, 0, 1], "I3");
    }
}
