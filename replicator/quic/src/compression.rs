//! Which entries travel compressed.
//!
//! **What**  Entries that their producers neither compressed nor encrypted, when the other side reads that. Links whose entries do not
//! get smaller are tried less and less often.
//!
//! **Invariants**
//! - I1  compressing takes at most a quarter of the writer's time, and [`CREDIT`]: on a line that is faster than that, the rest goes
//!   as it is.

use base::FixedMap;
use bytes::Bytes;
use std::time::Duration;
use tokio::time::Instant;
use wire::payload::PayloadHints;
use wire::region::RegionFrame;

/// Smaller bodies are not worth it; larger ones would hold up other tenants.
const BODY_BYTES_MIN: usize = 512;
const BODY_BYTES_MAX: usize = 1 << 20;
/// Time for compressing that can be saved up.
const CREDIT: Duration = Duration::from_millis(10);
const SHARE: u32 = 4;
/// After failures in a row, so many entries are sent as they are: doubled each time, up to 2^this.
const SKIP_DOUBLINGS_MAX: u32 = 8;
/// Links whose luck is remembered.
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
    credit: Duration,
    credit_at: Instant,
}

impl Compressor {
    pub(crate) fn new(enabled: bool) -> Self {
        Self { enabled, backoffs: FixedMap::default(), credit: CREDIT, credit_at: Instant::now() }
    }

    /// Makes a frame's bytes, of an entry compressed ones if that is worth it.
    pub(crate) fn encode(&mut self, frame: &RegionFrame, out: &mut Vec<Bytes>) {
        if !self.enabled || !self.try_compress(frame, out) {
            wire::region::encode(frame, out);
        }
    }

    fn try_compress(&mut self, frame: &RegionFrame, out: &mut Vec<Bytes>) -> bool {
        let RegionFrame::Entry { link, data, .. } = frame else { return false };
        let begin = Instant::now();
        self.credit = (self.credit + begin.duration_since(self.credit_at) / SHARE).min(CREDIT);
        self.credit_at = begin;
        let fits = (BODY_BYTES_MIN..=BODY_BYTES_MAX).contains(&data.body.len());
        if !fits || self.credit.is_zero() || !self.should_try(*link) || !is_plain(&data.body) {
            return false;
        }
        let is_smaller = wire::region::encode_compressed(frame, out);
        self.credit = self.credit.saturating_sub(begin.elapsed()); // I1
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

/// Whether the producer sent the payload as it is.
fn is_plain(body: &Bytes) -> bool {
    PayloadHints::scan(body).is_ok_and(|hints| hints.compression == 0 && !hints.has_encryption_keys)
}
