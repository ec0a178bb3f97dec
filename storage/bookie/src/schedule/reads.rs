//! Paces long reads by the latency of the small group commits beside them.
//!
//! While commits that overlap a read take `bulk_percent` longer than the others, read requests get shorter, and none starts
//! during a small commit. On a disk that serves both in parallel, requests grow until pacing ends.
//!
//! **Invariants**
//! - I1  without a quiet topic, reads are neither split nor delayed.
//! - I2  reads wait for at most a third of the time, and for [`WAIT_MAX`] in a row.

use super::SMALL_WRITE_BYTES;
use super::cost::MovingMedian;
use base::Mono;
use std::time::Duration;

const REQUEST_BYTES_MIN: usize = 128 << 10;
const REQUEST_BYTES_INITIAL: usize = 256 << 10;
/// At this request size, reads are not paced.
const REQUEST_BYTES_MAX: usize = 1 << 20;
const REQUEST_ALIGN: usize = 64 << 10;
/// Reads stay paced for this long after a commit beside a quiet topic.
const HOLD: Duration = Duration::from_millis(250);
/// Well below the delay after which a ledger's reader tries another replica.
const WAIT_MAX: Duration = Duration::from_millis(10);

/// A small commit in progress.
#[derive(Clone, Copy, Debug)]
struct Commit {
    since: Mono,
    overlaps_read: bool,
    /// When a read began to wait for it.
    awaited_since: Option<Mono>,
}

/// The pacing of one disk's long reads.
#[derive(Debug, Default)]
pub struct ReadPacer {
    bulk_percent: u32,
    request_bytes: usize,
    paced_until: Mono,
    /// The latency of small commits that overlapped no read.
    baseline: MovingMedian,
    commit: Option<Commit>,
    reads: usize,
    /// How long reads may still wait, as of `credit_at` (I2).
    credit: Duration,
    credit_at: Mono,
}

impl ReadPacer {
    /// With a `bulk_percent` of 0, reads are never paced.
    pub fn new(bulk_percent: u32) -> Self {
        Self { bulk_percent, request_bytes: REQUEST_BYTES_INITIAL, ..Self::default() }
    }

    /// Reports the start of a group commit while a quiet topic is being written.
    pub fn begin_commit(&mut self, now: Mono, bytes: u64) {
        self.paced_until = now + HOLD;
        self.credit = WAIT_MAX.min(self.credit + now.since(self.credit_at) / 3);
        self.credit_at = now;
        let commit = Commit { since: now, overlaps_read: self.reads > 0, awaited_since: None };
        self.commit = (bytes <= 2 * SMALL_WRITE_BYTES).then_some(commit);
    }

    pub fn end_commit(&mut self, now: Mono) {
        let Some(commit) = self.commit.take() else { return };
        self.credit = self.credit.saturating_sub(now.since(commit.awaited_since.unwrap_or(now)));
        let took = now.since(commit.since);
        if !commit.overlaps_read {
            self.baseline.record(took);
        } else if let Some(baseline) = self.baseline.get() {
            // These steps balance when one commit in nine is late.
            let is_late = took > baseline + baseline * self.bulk_percent / 100;
            let bytes = self.request_bytes;
            let bytes = if is_late { bytes - bytes / 16 } else { bytes + bytes / 128 };
            self.request_bytes = bytes.clamp(REQUEST_BYTES_MIN, REQUEST_BYTES_MAX);
        }
    }

    /// Starts one request of a long read, and returns its maximum size.
    ///
    /// # Errors
    /// The time at which to try again, unless the commit ends before.
    pub fn begin_read(&mut self, now: Mono) -> Result<usize, Mono> {
        let is_paced = self.bulk_percent > 0 && now < self.paced_until && self.request_bytes < REQUEST_BYTES_MAX;
        if let Some(commit) = &mut self.commit {
            let until = if is_paced { *commit.awaited_since.get_or_insert(now) + self.credit } else { now };
            if now < until {
                return Err(until);
            }
            commit.overlaps_read = true;
        }
        self.reads += 1;
        Ok(if is_paced { self.request_bytes / REQUEST_ALIGN * REQUEST_ALIGN } else { usize::MAX })
    }

    pub fn end_read(&mut self) {
        self.reads -= 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COMMIT: Duration = Duration::from_micros(300);

    /// The request size after many commits, each of which a read of that size lengthens by `delay`.
    fn settle(percent: u32, delay: impl Fn(usize) -> Duration) -> (usize, ReadPacer, Mono) {
        let mut pacer = ReadPacer::new(percent);
        let mut now = Mono(0) + COMMIT;
        let mut bytes = 0;
        pacer.begin_commit(Mono(0), 4096);
        pacer.end_commit(now);
        for _ in 0..500 {
            bytes = pacer.begin_read(now).unwrap();
            pacer.begin_commit(now, 4096);
            now = now + COMMIT + delay(bytes);
            pacer.end_read();
            pacer.end_commit(now);
        }
        (bytes, pacer, now)
    }

    #[test]
    fn the_request_size_follows_the_delay_of_commits() {
        let serial = settle(100, |bytes| COMMIT.mul_f64(bytes as f64 / 500_000.0)).0;
        assert!((400_000..600_000).contains(&serial), "{serial}");
        assert_eq!(settle(100, |_| Duration::ZERO).0, usize::MAX, "a parallel disk");
        assert_eq!(settle(100, |_| 100 * COMMIT).0, REQUEST_BYTES_MIN, "a busy machine");
        assert_eq!(settle(0, |_| 100 * COMMIT).0, usize::MAX, "pacing is off");
    }

    #[test]
    fn i1_pacing_ends_with_the_quiet_topics_writes() {
        let (_, mut pacer, now) = settle(100, |_| 2 * COMMIT);
        assert_eq!(pacer.begin_read(now + HOLD), Ok(usize::MAX));
    }

    #[test]
    fn i2_continuous_commits_do_not_starve_reads() {
        for commit in [COMMIT, 50 * COMMIT, 3_000 * COMMIT] {
            let (_, mut pacer, mut now) = settle(100, |_| 2 * COMMIT);
            let mut waited = Duration::ZERO;
            for _ in 0..1_000 {
                pacer.begin_commit(now, 4096);
                let wait = pacer.begin_read(now).unwrap_err().since(now);
                assert!(wait <= WAIT_MAX);
                if wait < commit {
                    pacer.begin_read(now + wait).unwrap();
                    pacer.end_read();
                }
                waited += wait.min(commit);
                now = now + commit;
                pacer.end_commit(now);
                pacer.request_bytes = REQUEST_BYTES_MIN;
            }
            assert!(waited <= commit * 1_000 / 3 + WAIT_MAX, "{waited:?} beside commits of {commit:?}");
        }
    }
}
