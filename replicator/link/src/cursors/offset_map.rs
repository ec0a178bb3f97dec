//! Translation of offsets between the replicas of a topic (ADR 0029).
//!
//! A record is identified everywhere by its origin region and its *origin offset* there. An [`OffsetLayout`] says at which offsets
//! one region has each origin's records. A region derives its own from its log, and the others report theirs.
//!
//! **Invariants**
//! - I1  a record's offset is never below its origin offset. The log guarantees it.
//! - I2  a translation never skips: every replicated record before the result precedes the given offset in the other region. An
//!   old, thinned or missing layout only lowers the result.
//! - I3  a layout has at most [`RUNS_MAX`] runs for each origin, and [`SYNC_POINTS_MAX`] sync points.
//!
//! **Tests**  `offset_map/tests.rs`.

#[cfg(test)]
mod tests;

use base::RegionId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Range;

const RUNS_MAX: usize = if cfg!(test) { 8 } else { 64 };
/// As many as a leader epoch can count.
const SYNC_POINTS_MAX: usize = 63;
/// A sync point follows the last displaced record by this long, so that one catch-up makes one point.
const SYNC_DELAY_MS: u64 = 250;

/// Records of one origin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Run {
    local: Range<u64>,
    origin: Range<u64>,
    /// All are at the same distance from their origin offsets. Otherwise only the ends are known.
    is_exact: bool,
}

impl Run {
    fn shift(&self) -> Option<u64> {
        self.local.start.checked_sub(self.origin.start).filter(|_| self.is_exact)
    }

    /// A lower bound of the offsets of its records from this origin offset on (I1).
    fn local_from(&self, origin: u64) -> u64 {
        self.local.start.max(origin.saturating_add(self.shift().unwrap_or(0)))
    }

    fn append(&mut self, next: &Self) {
        self.is_exact &= self.shift() == next.shift();
        self.local.end = next.local.end;
        self.origin.end = next.origin.end;
    }
}

/// Where one region has the records of each origin.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OffsetLayout {
    /// The origin offsets of the records before this offset are unknown.
    known_from: u64,
    end: u64,
    runs: BTreeMap<u8, Vec<Run>>,
    /// The offsets from which records were at their origin offsets again, after displaced ones.
    sync_points: Vec<u64>,
}

impl OffsetLayout {
    pub fn end(&self) -> u64 {
        self.end
    }

    pub fn sync_points(&self) -> &[u64] {
        &self.sync_points
    }

    fn runs_of(&self, origin: u8) -> &[Run] {
        self.runs.get(&origin).map_or(&[], Vec::as_slice)
    }

    /// The first run with records from this origin offset on.
    fn run_from(&self, origin: u8, offset: u64) -> Option<&Run> {
        let runs = self.runs_of(origin);
        runs.get(runs.partition_point(|run| run.origin.end <= offset))
    }

    /// An origin offset below which all of the origin's records precede `offset`; at least `complete` if all known ones do.
    fn origin_before(&self, origin: u8, offset: u64, complete: u64) -> u64 {
        let runs = self.runs_of(origin);
        match runs.iter().find(|run| run.local.end > offset) {
            _ if offset < self.known_from => 0,
            Some(run) => run.shift().map_or(0, |shift| offset.saturating_sub(shift)).max(run.origin.start),
            None => runs.last().map_or(0, |run| run.origin.end).max(complete),
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Remote {
    layout: OffsetLayout,
    /// This region's own records before this offset are in the layout, or are never sent, like aborted ones.
    complete: u64,
    /// An offset there that follows the records whose origin offsets are unknown here.
    after_unknown: Option<u64>,
}

base::untouched!(Remote);

/// The layouts of a topic in all regions, as one region knows them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OffsetMap {
    own: RegionId,
    layout: OffsetLayout,
    /// When the last displaced record was stored, unless a sync point follows it.
    displaced_ms: Option<u64>,
    remotes: BTreeMap<u8, Remote>,
    /// The last result of [`Self::gap_after_unknown`] whose runs are forgotten.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    earlier_gap: Option<Range<u64>>,
}

impl OffsetMap {
    /// Starts at the end of a log.
    pub fn new(own: RegionId, end: u64, has_replicated_records: bool) -> Self {
        let mut map = Self {
            own,
            layout: OffsetLayout::default(),
            displaced_ms: None,
            remotes: BTreeMap::new(),
            earlier_gap: None,
        };
        if end > 0 {
            map.observe(0..end, own, (!has_replicated_records).then_some(0), 0);
        }
        map
    }

    pub fn layout(&self) -> &OffsetLayout {
        &self.layout
    }

    /// Records the log's next entry, whose first record has this origin offset.
    pub fn observe(&mut self, local: Range<u64>, origin: RegionId, first: Option<u64>, stored_ms: u64) {
        if first.is_none() && !self.layout.runs.is_empty() {
            self.earlier_gap = self.gap_after_unknown(false);
        }
        let layout = &mut self.layout;
        let previous_end = std::mem::replace(&mut layout.end, local.end);
        let runs = layout.runs.entry(origin.0).or_default();
        // Origin offsets restart if the topic was recreated or restored there.
        let expected = runs.last().map_or(0, |last| last.origin.end)..=local.start;
        let Some(first) = first.filter(|first| expected.contains(first)) else {
            layout.known_from = local.end;
            self.displaced_ms = Some(stored_ms);
            layout.runs.clear();
            return self.remotes.values_mut().for_each(|remote| remote.after_unknown = None);
        };
        if first != local.start {
            self.displaced_ms = Some(stored_ms);
        } else if self.displaced_ms.take_if(|at| stored_ms.saturating_sub(*at) >= SYNC_DELAY_MS).is_some()
            && layout.sync_points.len() < SYNC_POINTS_MAX
        {
            layout.sync_points.push(local.start);
        }
        let run = Run { origin: first..first + (local.end - local.start), local, is_exact: true };
        match runs.last_mut() {
            Some(last) if last.local.end == previous_end && last.shift() == run.shift() => last.append(&run),
            _ => runs.push(run),
        }
        if runs.len() > RUNS_MAX {
            thin(runs, layout.end); // I3
        }
    }

    /// Records a gap at the end of the log, so that the next primary does not use its offsets either.
    pub fn skip_to(&mut self, end: u64) {
        self.layout.end = self.layout.end.max(end);
    }

    /// Takes a region's layout. It has all of this region's own records before `complete` that it will ever get.
    pub fn handle_report(&mut self, from: RegionId, layout: OffsetLayout, complete: u64) {
        let remote = self.remotes.entry(from.0).or_default();
        if layout.end < remote.layout.end {
            *remote = Remote::default();
        }
        let received = layout.runs_of(self.own.0).last().map_or(0, |run| run.origin.end);
        remote.complete = remote.complete.max(complete).max(received);
        if remote.complete >= self.layout.known_from {
            remote.after_unknown.get_or_insert_with(|| layout.end.max(self.layout.known_from));
        }
        remote.layout = layout;
    }

    /// The highest end of another region's log. That region can store a record at its origin offset only from there on.
    pub fn remote_end(&self) -> u64 {
        self.remotes.values().map(|remote| remote.layout.end).max().unwrap_or(0)
    }

    /// Whether a consumer that keeps another region's `offset` could skip records that were stored without their origin offsets, and
    /// so without the gaps between them. This log starts at `start`.
    pub fn may_skip_unknown(&self, offset: u64, start: u64, has_other_regions: bool) -> bool {
        start < offset
            && self.gap_after_unknown(has_other_regions).is_some_and(|gap| start < gap.start && offset < gap.end)
    }

    /// From the end of the records with unknown origin offsets to where they may end in another region, if that is later.
    fn gap_after_unknown(&self, expects_report: bool) -> Option<Range<u64>> {
        let own = self.own.0;
        let from = self.layout.known_from;
        let others = self.layout.runs.iter().filter(|(origin, _)| **origin != own);
        let replicated = others.filter_map(|(_, runs)| Some(runs.first()?.local.start)).min();
        // This region leaves a gap only up to an end that was reported.
        let adopted = self.layout.runs_of(own).first().map(|run| run.local.start).filter(|first| *first > from);
        let layouts = self.remotes.values().map(|remote| &remote.layout);
        let reported =
            layouts.map(|there| there.run_from(own, from).map_or(there.end, |run| run.local_from(from))).max();
        let is_own_first = self.layout.runs_of(own).first().is_some_and(|run| Some(run.local.start) < replicated);
        let end = match replicated {
            Some(first) if !is_own_first => first,
            _ => adopted.or(reported).or(replicated).unwrap_or(if expects_report { u64::MAX } else { from }),
        };
        if (1..end).contains(&from) { Some(from..end) } else { self.earlier_gap.clone() }
    }

    /// The offset here of a consumer that is at `offset` in another region (I2). This log starts at `start`.
    pub fn translate(&self, from: RegionId, offset: u64, start: u64) -> u64 {
        self.first_of(from, offset, start, |origin, unread| {
            Some(self.layout.run_from(origin, unread)?.local_from(unread))
        })
    }

    /// Whether a record from `start` on is known to precede `offset` in another region.
    pub fn has_any_before(&self, from: RegionId, offset: u64, start: u64) -> bool {
        self.layout.runs.iter().any(|(&origin, runs)| {
            let end = if origin == from.0 { offset } else { self.remote(from).layout.origin_before(origin, offset, 0) };
            let mut kept = runs.iter().filter(|run| run.local.end > start);
            kept.any(|run| run.shift().is_some_and(|shift| run.local.start.max(start) - shift < end))
        })
    }

    /// The first record that a consumer could skip by keeping its offset of another region, or else the end. All that is known of
    /// that offset is the number of sync points before it.
    pub fn divergence(&self, from: RegionId, sync_points: usize, start: u64) -> u64 {
        let theirs = &self.remote(from).layout;
        let lowest = theirs.sync_points.iter().take(sync_points).next_back().copied().unwrap_or(0);
        self.first_of(from, lowest, start, |origin, mut unread| {
            // I1: its own records are not earlier here.
            if origin == from.0 {
                return None;
            }
            loop {
                let run = self.layout.run_from(origin, unread)?;
                unread = unread.max(run.origin.start);
                let complete = self.complete(from, origin);
                unread = match theirs.run_from(origin, unread) {
                    _ if run.local_from(unread).max(lowest) < theirs.known_from => return Some(run.local_from(unread)),
                    None if unread < complete => complete,
                    Some(other) if unread < other.origin.start => other.origin.start,
                    Some(other) if other.shift().is_some_and(|shift| shift <= run.shift().unwrap_or(0)) => {
                        run.origin.end.min(other.origin.end)
                    }
                    _ => return Some(run.local_from(unread)),
                };
            }
        })
    }

    /// The lowest result of `find`, which gets each origin with the first origin offset that the consumer may not have read.
    fn first_of(&self, from: RegionId, offset: u64, start: u64, find: impl Fn(u8, u64) -> Option<u64>) -> u64 {
        let remote = self.remote(from);
        if start < self.layout.known_from && remote.after_unknown.is_none_or(|after| offset < after) {
            return start;
        }
        let found = self.layout.runs.keys().filter_map(|&origin| {
            let unread = match origin == from.0 {
                true => offset,
                false => remote.layout.origin_before(origin, offset, self.complete(from, origin)),
            };
            find(origin, unread.max(self.layout.origin_before(origin, start, 0)))
        });
        found.min().unwrap_or(self.layout.end).max(start)
    }

    fn remote(&self, region: RegionId) -> &Remote {
        self.remotes.get(&region.0).unwrap_or_else(|| base::lazy_box::Untouched::untouched())
    }

    fn complete(&self, region: RegionId, origin: u8) -> u64 {
        if origin == self.own.0 { self.remote(region).complete } else { 0 }
    }
}

/// Joins the two runs that are shortest for their age, so that a consumer repeats only a fraction of its lag.
fn thin(runs: &mut Vec<Run>, end: u64) {
    let cost = |at: &usize| {
        let first = runs[at - 1].local.start;
        let last = runs[*at].local.end;
        (last - first).saturating_mul(1 << 10) / (end - first)
    };
    if let Some(at) = (1..runs.len()).min_by_key(cost) {
        let second = runs.remove(at);
        runs[at - 1].append(&second);
    }
}
