//! Retention for entries whose own time is later than their ledger's end: it counts from that time, as in Kafka.
//!
//! A ledger with such entries has an owner record with an upper bound of their times. Only a log with [`crate::SegmentLimits`]
//! applies it, and never to the limit on size.
//!
//! **Tests**  `region/broker/src/topic_tests/kafka_produce/configs.rs`.

use crate::chain::Chain;
use crate::cursors::Cursors;
use crate::trim::retained;
use crate::{ManagedOptions, RecordChange};
use base::{LedgerId, Mono, Now, Position};
use bytes::{Buf, Bytes};

const PREFIX: &[u8] = b"f";
/// A bound exceeds its time by this fraction (1/n) of the distance to it, and at least by [`MARGIN_MIN_MS`], so it is seldom raised.
const MARGIN_PARTS: u64 = 12;
const MARGIN_MIN_MS: u64 = 1_000;
/// Records of trimmed ledgers that one write removes.
const REMOVED_MAX: usize = 256;

fn key(ledger: LedgerId) -> Bytes {
    [PREFIX, &ledger.0.to_be_bytes()].concat().into()
}

/// The bounds whose keys have this prefix, in log order.
fn bounds<'a>(cursors: &'a Cursors, prefix: &'a [u8]) -> impl Iterator<Item = (LedgerId, u64)> + 'a {
    cursors.owner_records(prefix).filter_map(|(key, value)| {
        Some((LedgerId(key.get(PREFIX.len()..)?.try_get_u64().ok()?), (&value[..]).try_get_u64().ok()?))
    })
}

/// The changes of the owner records for an entry of `ledger` with a time after `now`; `None` if its bound is high enough.
pub fn future_time_changes(
    (ledger, time_ms): (LedgerId, u64),
    now: Now,
    chain: &Chain,
    cursors: &Cursors,
) -> Option<Vec<RecordChange>> {
    let key_of_ledger = key(ledger);
    if bounds(cursors, &key_of_ledger).any(|(_, bound_ms)| bound_ms >= time_ms) {
        return None;
    }
    let margin_ms = (time_ms.saturating_sub(now.wall_ms) / MARGIN_PARTS).max(MARGIN_MIN_MS);
    let value = Bytes::copy_from_slice(&time_ms.saturating_add(margin_ms).to_be_bytes());
    let trimmed = bounds(cursors, PREFIX).take_while(|(old, _)| *old < chain.first().ledger).take(REMOVED_MAX);
    let removals = trimmed.map(|(old, _)| RecordChange::Remove { prefix: key(old) });
    Some(removals.chain([RecordChange::Put { key: key_of_ledger, value }]).collect())
}

/// The position before the first ledger that its bound keeps, and when to check again.
pub(crate) fn kept_after(
    now: Now,
    chain: &Chain,
    cursors: &Cursors,
    options: &ManagedOptions,
) -> Option<(Position, Option<Mono>)> {
    options.segments?;
    bounds(cursors, PREFIX).find_map(|(ledger, bound_ms)| {
        let wait = retained(&[options.retention], chain.bytes_after(chain.last_of(ledger)?), bound_ms, now)?;
        Some((Position::new(ledger, -1), wait.map(|wait| now.mono + wait)))
    })
}
