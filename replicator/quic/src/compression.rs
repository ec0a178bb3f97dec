//! In-transit compression of entries.
//!
//! Applies to entries that their producers neither compressed nor encrypted, if the peer supports it. Links whose entries do not
//! shrink are tried less and less often.
//!
//! **Invariants**
//! - I1  compression takes at most half of the writer's time, plus [`CREDIT`]: on a faster link the remaining
//!   entries are sent uncompressed.

use base::FixedMap;
use bytes::Bytes;
use entry::EntryView;
use std::time::Duration;
use tokio::time::Instant;
use wire::region::RegionFrame;

/// Smaller bodies are not worth it; larger ones would hold up other tenants.
const BODY_BYTES_MIN: usize = 512;
const BODY_BYTES_MAX: usize = 1 << 20;
/// Maximum compression time that can accumulate.
const CREDIT: Duration = Duration::from_millis(10);
const SHARE: u32 = 2;
/// An entry that took longer was preempted, which does not count.
const NANOS_PER_BYTE_MAX: u64 = 20;
/// The number of entries skipped after a failure doubles each time, up to 2^this.
const SKIP_DOUBLINGS_MAX: u32 = 8;
/// Maximum links with a recorded backoff.
const LINKS_MAX: usize = 10_000;

#[derive(Clone, Copy, Debug, Default)]
struct LinkBackoff {
    failures: u32,
    skip: u32,
}

#[derive(Debug)]
pub(crate) struct Compressor {
    enabled: bool,
    backoffs: FixedMap<u64, LinkBackoff>,
    /// When the time spent so far will be within the share.
    repaid_at: Instant,
}

impl Compressor {
    pub(crate) fn new(enabled: bool) -> Self {
        Self { enabled, backoffs: FixedMap::default(), repaid_at: Instant::now() }
    }

    /// Encodes a frame, compressing an entry if that is worthwhile.
    pub(crate) fn encode(&mut self, frame: &RegionFrame, out: &mut Vec<Bytes>) {
        if !self.enabled || !self.try_compress(frame, out) {
            wire::region::encode(frame, out);
        }
    }

    fn try_compress(&mut self, frame: &RegionFrame, out: &mut Vec<Bytes>) -> bool {
        let RegionFrame::Entry { link, data, .. } = frame else { return false };
        let begin = Instant::now();
        let has_credit = self.repaid_at <= begin + CREDIT * SHARE;
        let fits = (BODY_BYTES_MIN..=BODY_BYTES_MAX).contains(&data.body.len());
        if !fits || !has_credit || !self.should_try(*link) || !is_plain(data) {
            return false;
        }
        let is_smaller = wire::region::encode_compressed(frame, out);
        let took = begin.elapsed().min(Duration::from_nanos(data.body.len() as u64 * NANOS_PER_BYTE_MAX));
        self.repaid_at = self.repaid_at.max(begin) + took * SHARE; // I1
        self.record_result(*link, is_smaller);
        is_smaller
    }

    fn should_try(&mut self, link: u64) -> bool {
        let Some(backoff) = self.backoffs.get_mut(&link).filter(|backoff| backoff.skip > 0) else { return true };
        backoff.skip -= 1;
        false
    }

    fn record_result(&mut self, link: u64, is_smaller: bool) {
        if is_smaller {
            self.backoffs.remove(&link);
            return;
        }
        if self.backoffs.len() >= LINKS_MAX {
            self.backoffs.clear();
        }
        let backoff = self.backoffs.entry(link).or_default();
        backoff.failures = (backoff.failures + 1).min(SKIP_DOUBLINGS_MAX);
        backoff.skip = 1 << backoff.failures;
    }
}

/// Whether the payload is neither compressed nor encrypted.
fn is_plain(data: &base::EntryData) -> bool {
    EntryView::of(data).is_ok_and(|hints| !hints.is_compressed && !hints.has_encryption_keys)
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{EntryData, Position};

    #[test]
    fn i1_entries_that_arrive_without_a_pause_are_not_all_compressed() {
        let metadata = wire::pulsar::MessageMetadata { producer_name: "p".into(), ..Default::default() };
        let data = EntryData::new(Bytes::new(), wire::payload::build_body(&metadata, &b"order 17;".repeat(100_000)));
        let frame = RegionFrame::Entry { link: 1, previous: Position::EARLIEST, position: Position::EARLIEST, data };
        let mut compressor = Compressor::new(true);
        let mut is_compressed = || compressor.try_compress(&frame, &mut Vec::new());
        assert!(is_compressed());
        assert!((0..5_000).any(|_| !is_compressed()));
    }
}
