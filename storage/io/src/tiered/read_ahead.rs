//! Detection of sequential readers, and the bytes to fetch ahead of each.
//!
//! Requests do not name their reader. A block that is read leaves a mark at the entry after it, and the reader that arrives
//! there continues the run.
//!
//! **Invariants**
//! - I1  nothing is read ahead before the third block of a run, so a seek fetches at most an index and two blocks.
//! - I2  a run asks for each byte once, even if the cache evicts it unread.
//! - I3  the windows of all active runs together fit the budget, of which each tenant gets an equal share.

use base::LedgerId;
use offload::format::{BLOCK_BYTES, Block};
use offload::{Location, ReadRequest};
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The window by the number of blocks read before (I1).
const WINDOWS: [u64; 4] = [0, 0, 8 << 20, 32 << 20];
/// A window is refilled by this many requests in flight, unless they would be smaller than a block. Stores charge by the request.
const REQUESTS_PER_WINDOW: u64 = 8;
/// A run that has not reached a new block for this long has no share of the budget.
const ACTIVE: Duration = Duration::from_secs(2);
/// The older half is forgotten at this number.
const RUNS_MAX: usize = 1024;

#[derive(Debug)]
struct Run {
    tenant: Arc<str>,
    blocks: usize,
    /// Bytes from the mark on that are already requested.
    ahead: u64,
    seen: Instant,
}

/// The blocks of one extent that start in a range of its object.
#[derive(Debug)]
pub(crate) struct Span {
    pub(crate) location: Arc<Location>,
    pub(crate) part: usize,
    pub(crate) starts: Range<u64>,
    /// The size of each request.
    pub(crate) step: u64,
}

#[derive(Debug)]
pub(crate) struct ReadAhead {
    budget: u64,
    /// By ledger and next entry.
    runs: HashMap<(LedgerId, u64), Run>,
}

impl ReadAhead {
    pub(crate) fn new(budget: u64) -> Self {
        Self { budget, runs: HashMap::new() }
    }

    /// Notes a read of `block`, which is in `part`, and returns what to fetch.
    pub(crate) fn advance(
        &mut self,
        now: Instant,
        tenant: &Arc<str>,
        read: &ReadRequest,
        part: usize,
        block: &Block,
    ) -> Vec<Span> {
        let own = (read.location.ledger, block.entries.end);
        let next = read.next.as_ref().filter(|_| read.location.part_of(block.entries.end).is_none());
        let mark = next.map_or(own, |next| (next.ledger, 0));
        let (blocks, ahead) = match self.runs.remove(&(read.location.ledger, block.entries.start)) {
            Some(run) => (run.blocks + 1, run.ahead.saturating_sub(block.bytes.end - block.bytes.start)),
            // A later read of the same block. The next ledger may have become known only now.
            None => match self.runs.remove(&own).or_else(|| self.runs.remove(&mark)) {
                Some(run) if mark == own || run.ahead > 0 => {
                    self.runs.insert(mark, run);
                    return Vec::new();
                }
                Some(run) => (run.blocks, 0),
                None => (0, 0),
            },
        };
        let window = match WINDOWS[blocks.min(WINDOWS.len() - 1)] {
            0 => 0,
            window => window.min(self.share(now, tenant) / BLOCK_BYTES as u64 * BLOCK_BYTES as u64),
        };
        let step = window / REQUESTS_PER_WINDOW;
        let end = if step <= BLOCK_BYTES as u64 || ahead + step <= window { window } else { 0 };
        let (spans, reached) = spans(read, part, block.bytes.end, ahead..end, step.max(1)); // I2
        self.forget_old_runs();
        self.runs.insert(mark, Run { tenant: Arc::clone(tenant), blocks, ahead: ahead.max(reached), seen: now });
        spans
    }

    /// The window of one more run of `tenant` (I3).
    fn share(&self, now: Instant, tenant: &str) -> u64 {
        let mut active = HashMap::from([(tenant, 1)]);
        for run in self.runs.values().filter(|run| WINDOWS.get(run.blocks) != Some(&0) && now - run.seen < ACTIVE) {
            *active.entry(&run.tenant).or_default() += 1;
        }
        self.budget / active.len() as u64 / active[tenant]
    }

    fn forget_old_runs(&mut self) {
        if self.runs.len() >= RUNS_MAX {
            let mut times: Vec<_> = self.runs.values().map(|run| run.seen).collect();
            let median = *times.select_nth_unstable(RUNS_MAX / 2).1;
            self.runs.retain(|_, run| run.seen > median);
        }
    }
}

/// The spans at the distances `wanted` from offset `from` of `part`, and the distance up to which extents are known.
fn spans(read: &ReadRequest, part: usize, from: u64, wanted: Range<u64>, step: u64) -> (Vec<Span>, u64) {
    let own = (part..read.location.extents.len()).map(|part| (&read.location, part));
    let next = read.next.iter().flat_map(|next| (0..next.extents.len()).map(move |part| (next, part)));
    let mut spans = Vec::new();
    let mut distance = 0;
    let mut from = Some(from);
    for (location, part) in own.chain(next) {
        if distance >= wanted.end {
            break;
        }
        let extent = &location.extents[part];
        let start = from.take().unwrap_or(extent.start);
        let length = extent.index.saturating_sub(start);
        let offset = |wanted: u64| start + wanted.saturating_sub(distance).min(length);
        let starts = offset(wanted.start)..offset(wanted.end);
        if !starts.is_empty() {
            spans.push(Span { location: Arc::clone(location), part, starts, step });
        }
        distance += length;
    }
    (spans, distance.min(wanted.end))
}

#[cfg(test)]
mod tests {
    use super::*;
    use offload::{Extent, Upload};

    const MIB: u64 = 1 << 20;

    /// Two parts of 16 blocks, each with one entry of 1 MiB.
    fn location(ledger: u64) -> Arc<Location> {
        let extent = |first_entry| Extent::from([first_entry, 16, 0, 16 * MIB, 17 * MIB, 0, 0]);
        let upload = Upload { bucket: String::new(), name: String::new(), parts: 2 };
        Arc::new(Location {
            ledger: LedgerId(ledger),
            upload,
            extents: vec![extent(0), extent(16)],
            is_borrowed: false,
        })
    }

    /// The ledgers and blocks that are fetched after a read of `from`.
    fn read(planner: &mut ReadAhead, now: Instant, tenant: &str, ledger: u64, from: u64) -> Vec<(u64, u64)> {
        let next = Some(location(ledger + 1));
        let read =
            ReadRequest { location: location(ledger), from, entries_max: 1, bytes_max: 1, is_sparse: false, next };
        let block =
            Block { entries: from..from + 1, bytes: from % 16 * MIB..(from % 16 + 1) * MIB, checksum: 0, latest_ms: 0 };
        let blocks = |Span { location, part, starts, .. }| {
            (0..16).filter(move |n| starts.contains(&(n * MIB))).map(move |n| (location.ledger.0, 16 * part as u64 + n))
        };
        planner.advance(now, &tenant.into(), &read, from as usize / 16, &block).into_iter().flat_map(blocks).collect()
    }

    #[test]
    fn i1_i2_a_run_fetches_each_block_once_from_its_third_on_and_into_the_next_ledger() {
        let mut planner = ReadAhead::new(32 * MIB);
        let now = Instant::now();
        let mut fetched = Vec::new();
        for (ledger, from) in (0..32).map(|from| (1, from)).chain([(2, 0)]) {
            fetched.extend(read(&mut planner, now, "a", ledger, from));
            assert_eq!(read(&mut planner, now, "a", ledger, from), []);
            assert_eq!(fetched.is_empty(), (ledger, from) < (1, 2));
        }
        assert_eq!(fetched, (3..32).map(|n| (1, n)).chain((0..32).map(|n| (2, n))).collect::<Vec<_>>());
    }

    #[test]
    fn i3_many_readers_of_one_tenant_leave_another_its_share() {
        let mut planner = ReadAhead::new(32 * MIB);
        let now = Instant::now();
        let mut run =
            |now, tenant, ledger| (0..4).map(|from| read(&mut planner, now, tenant, ledger, from).len()).sum::<usize>();
        let windows: Vec<_> = (0..33).map(|reader| run(now, "a", 10 * reader)).collect();
        assert_eq!((windows[0], windows[31], windows[32]), (33, 2, 0));
        assert_eq!((run(now, "b", 1000), run(now + ACTIVE, "a", 2000)), (17, 33));
    }

    #[test]
    fn the_number_of_runs_is_bounded() {
        let mut planner = ReadAhead::new(MIB);
        let now = Instant::now();
        (0..5000).for_each(|n| drop(read(&mut planner, now + Duration::from_millis(n), "a", 2 * n, 0)));
        assert!((RUNS_MAX / 4..=RUNS_MAX).contains(&planner.runs.len()));
    }
}
