//! Index from origin positions to local positions, for the entries that other regions published.
//!
//! Entries of one origin have the same order in every replica, so entries that are consecutive in both logs form one extent; a
//! replica that only receives has very few. Above the limit the oldest extents are thinned: one in several stays as a *marker* of
//! its first entry, and entries between two markers must be looked up in the log. An entry published here has its local position
//! as its origin position and needs no extent.
//!
//! **Invariants**
//! - I1  the extents of an origin ascend by origin and by local position, and do not overlap.
//! - I2  entries that were thinned out or never recorded are not guessed: the index maps them in neither direction.
//!
//! **Out of scope**  When entries are observed and the index is saved (`broker`).

use crate::cursors::extent::{self, Extent};
use crate::cursors::frame::expect_end;
use crate::cursors::position_sync::MappedRange;
use crate::cursors::varint::{put, take, take_count};
use crate::cursors::{AckedSet, FrameError};
use base::{LedgerId, Position, RegionId, Tenure};
use std::collections::BTreeMap;

/// Extents of all origins together (about 2.5 MiB); above this the oldest are thinned.
const EXTENTS_MAX: usize = 65_536;
/// Thinning keeps one marker per this many extents.
const THIN_FACTOR: usize = 16;
/// Version of the checkpoint format.
const FORMAT: u64 = 1;

/// The result of looking up an origin position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OriginLookup {
    At(Position),
    /// The entry is absent: never replicated here, trimmed, or not arrived yet. Later entries of its origin start at this local
    /// position; `None` if there are none yet.
    Before(Option<Position>),
    /// The log must be scanned from the first position, up to the second (exclusive) if there is one.
    Within(Position, Option<Position>),
}

/// The index of one replica of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OriginIndex {
    own: RegionId,
    origins: BTreeMap<RegionId, Vec<Extent>>,
    extents: usize,
}

/// Entries `from..=to` of one ledger.
type Range = (LedgerId, i64, i64);

/// The intersection of two ranges.
fn intersect((ledger, start, end): Range, (other, from, to): Range) -> Option<(i64, i64)> {
    let start = start.max(from);
    let end = end.min(to);
    (ledger == other && start <= end).then_some((start, end))
}

impl OriginIndex {
    pub fn own_region(&self) -> RegionId {
        self.own
    }

    /// The index of an empty replica in region `own`.
    pub fn new(own: RegionId) -> Self {
        Self { own, origins: BTreeMap::new(), extents: 0 }
    }

    /// The index of a replica with unindexed entries of these regions: all of them must be looked up in the log.
    pub fn unknown(own: RegionId, regions: impl Iterator<Item = RegionId>) -> Self {
        let before = |region| Position::new(LedgerId::compose(region, 0), 0);
        let mark = |region| (region, vec![Extent { origin: before(region), local: before(own), entries: 0 }]);
        let origins: BTreeMap<RegionId, Vec<Extent>> = regions.map(mark).collect();
        Self { own, extents: origins.len(), origins }
    }

    /// The region of the replica.
    pub fn own(&self) -> RegionId {
        self.own
    }

    /// Records that an entry of another region was stored here.
    pub fn observe(&mut self, origin: Position, local: Position) {
        self.observe_range((origin, local, 1));
    }

    /// Records a range of entries that are consecutive in both logs; skips the part that is already indexed.
    pub fn observe_range(&mut self, (mut origin, mut local, mut entries): MappedRange) {
        let extents = self.origins.entry(origin.ledger.region()).or_default();
        if let Some(last) = extents.last_mut() {
            let (last_origin, last_local) = last.last();
            let known = u32::try_from(last_origin.entry.0 + 1 - origin.entry.0).unwrap_or(0);
            if origin.ledger == last_origin.ledger && local.ledger == last_local.ledger && known < entries {
                origin.entry.0 += i64::from(known);
                local.entry.0 += i64::from(known);
                entries -= known;
            }
            if origin <= last_origin || local <= last_local {
                return; // I1: already indexed.
            }
            let all = last.entries.checked_add(entries).filter(|_| last.entries > 0);
            if let Some(all) = all.filter(|_| (last_origin.next(), last_local.next()) == (origin, local)) {
                last.entries = all;
                return;
            }
        }
        extents.push(Extent { origin, local, entries });
        self.extents += 1;
        if self.extents > EXTENTS_MAX {
            self.thin();
        }
    }

    /// The local position of the last entry from another region.
    pub fn last_local(&self) -> Position {
        let last = self.origins.values().filter_map(|extents| extents.last()).map(|extent| extent.last().1);
        last.max().unwrap_or(Position::EARLIEST)
    }

    /// The origin position of a region's last entry in this replica.
    pub fn last_origin(&self, region: RegionId) -> Option<Position> {
        self.origins.get(&region)?.last().map(|extent| extent.last().0)
    }

    /// The origin position of the first entry of a region that the index has.
    pub fn first_origin(&self, region: RegionId) -> Option<Position> {
        self.origins.get(&region)?.first().map(|extent| extent.origin)
    }

    /// The lowest possible local position of the first entry at or after this origin position, of the same region.
    pub fn first_from(&self, origin: Position) -> Option<Position> {
        match self.find(origin) {
            OriginLookup::At(local) | OriginLookup::Within(local, _) => Some(local),
            OriginLookup::Before(local) => local,
        }
    }

    /// The origin position after which all entries of `region` are retained, if the log is trimmed up to `trimmed`.
    pub fn trimmed_up_to(&self, region: RegionId, trimmed: Position) -> Position {
        let extents = self.origins.get(&region).map(Vec::as_slice).unwrap_or_default();
        let next = extents.partition_point(|extent| extent.local <= trimmed);
        let Some(extent) = next.checked_sub(1).and_then(|at| extents.get(at)) else { return Position::EARLIEST };
        let (last_origin, last_local) = extent.last();
        match (extent.entries, extents.get(next)) {
            // The end of the entries after a marker is unknown.
            (0, Some(next)) => Position::new(next.origin.ledger, next.origin.entry.0 - 1),
            (0, None) => Position::LATEST,
            _ if last_local <= trimmed => last_origin,
            _ => Position::new(extent.origin.ledger, extent.origin.entry.0 + trimmed.entry.0 - extent.local.entry.0),
        }
    }

    /// At most `ranges_max` mapped ranges after a local position, in order (I2).
    pub(crate) fn ranges_after(&self, local: Position, ranges_max: usize) -> Vec<MappedRange> {
        let mut all: Vec<MappedRange> = Vec::new();
        for extents in self.origins.values() {
            let first = extents.partition_point(|extent| extent.last().1 <= local);
            for extent in extents[first..].iter().take(ranges_max) {
                let known =
                    if extent.local.ledger == local.ledger { local.entry.0 + 1 - extent.local.entry.0 } else { 0 };
                let known = known.max(0);
                let behind = |first: Position| Position::new(first.ledger, first.entry.0 + known);
                let entries = extent.entries.max(1) - u32::try_from(known).unwrap_or(0);
                all.push((behind(extent.origin), behind(extent.local), entries));
            }
        }
        all.sort_unstable_by_key(|(_, local, _)| *local);
        all.truncate(ranges_max);
        all
    }

    /// Thins the older half of the extents of the origin that has the most.
    fn thin(&mut self) {
        let Some(extents) = self.origins.values_mut().max_by_key(|extents| extents.len()) else { return };
        let before = extents.len();
        let old = before / 2;
        let mut at = 0;
        extents.retain_mut(|extent| {
            at += 1;
            if at <= old {
                extent.entries = 0;
            }
            at > old || at % THIN_FACTOR == 1
        });
        self.extents -= before - extents.len();
    }

    /// The log was trimmed before `first`. Each origin keeps its last trimmed extent, which shows what was trimmed.
    pub fn trim(&mut self, first: Position) {
        for extents in self.origins.values_mut() {
            let gone = extents.partition_point(|extent| extent.last().1 < first);
            // A marker may also cover later entries.
            let gone = gone.min(extents.len() - 1).saturating_sub(1);
            extents.drain(..gone);
            self.extents -= gone;
        }
    }

    /// Looks up the local position of an entry.
    pub fn find(&self, origin: Position) -> OriginLookup {
        if origin.ledger.region() == self.own {
            return OriginLookup::At(origin);
        }
        let Some(extents) = self.origins.get(&origin.ledger.region()) else { return OriginLookup::Before(None) };
        let next = extents.partition_point(|extent| extent.origin <= origin);
        let behind = extents.get(next).map(|extent| extent.local);
        let Some(extent) = next.checked_sub(1).and_then(|at| extents.get(at)) else {
            return OriginLookup::Before(behind);
        };
        let ahead = origin.entry.0 - extent.origin.entry.0;
        match (extent.origin == origin || extent.entries > 0, origin <= extent.last().0) {
            (false, _) => OriginLookup::Within(extent.local, behind),
            (true, true) => OriginLookup::At(Position::new(extent.local.ledger, extent.local.entry.0 + ahead)),
            (true, false) => OriginLookup::Before(behind),
        }
    }

    /// Maps origin positions to local positions, for entries that are here (I2). Positions of this region are taken unchecked:
    /// other regions only refer to entries that they received from it.
    pub fn to_local(&self, origins: &AckedSet) -> AckedSet {
        let mut locals = AckedSet::default();
        for (ledger, start, end) in origins.ranges() {
            if ledger.region() == self.own {
                locals.insert(ledger, start, end);
                continue;
            }
            let extents = self.origins.get(&ledger.region()).map(Vec::as_slice).unwrap_or_default();
            let first = extents.partition_point(|extent| extent.last().0 < Position::new(ledger, start));
            for extent in extents[first..].iter().take_while(|extent| extent.origin <= Position::new(ledger, end)) {
                let range_of_extent = (extent.origin.ledger, extent.origin.entry.0, extent.last().0.entry.0);
                if let Some((from, to)) = intersect((ledger, start, end), range_of_extent) {
                    let shift = extent.local.entry.0 - extent.origin.entry.0;
                    locals.insert(extent.local.ledger, from + shift, to + shift);
                }
            }
        }
        for (origin, left) in origins.partial() {
            if let OriginLookup::At(local) = self.find(origin) {
                locals.insert_partial(local, left.clone());
            }
        }
        locals
    }

    /// Maps local positions to origin positions (I2). A range of this region's positions may span entries from other regions;
    /// that is harmless, because no entry has those as its origin position.
    pub fn to_origin(&self, locals: &AckedSet) -> AckedSet {
        let mut origins = AckedSet::default();
        for range in locals.ranges() {
            if range.0.region() == self.own {
                origins.insert(range.0, range.1, range.2);
            }
            self.each_within(range, |extent, from, to| {
                let shift = extent.origin.entry.0 - extent.local.entry.0;
                origins.insert(extent.origin.ledger, from + shift, to + shift);
            });
        }
        for (local, left) in locals.partial() {
            if let Some(origin) = self.origin_of(local) {
                origins.insert_partial(origin, left.clone());
            }
        }
        origins
    }

    /// Calls `act` with each extent that overlaps a local range, and with the overlap.
    fn each_within(&self, range: Range, mut act: impl FnMut(&Extent, i64, i64)) {
        let (ledger, start, end) = range;
        for extents in self.origins.values() {
            let first = extents.partition_point(|extent| extent.last().1 < Position::new(ledger, start));
            for extent in extents[first..].iter().take_while(|extent| extent.local <= Position::new(ledger, end)) {
                let range_of_extent = (extent.local.ledger, extent.local.entry.0, extent.last().1.entry.0);
                if let Some((from, to)) = intersect(range, range_of_extent) {
                    act(extent, from, to);
                }
            }
        }
    }

    /// The parts of a local range that hold, or may hold (I2), entries of other regions; sorted, possibly overlapping.
    fn remote_within(&self, (ledger, start, end): Range) -> Vec<(i64, i64)> {
        let first = Position::new(ledger, start);
        let last = Position::new(ledger, end);
        let mut others = Vec::new();
        for extents in self.origins.values() {
            let at = extents.partition_point(|extent| extent.last().1 < first);
            let at = if at > 0 && extents[at - 1].entries == 0 { at - 1 } else { at };
            for (at, extent) in extents.iter().enumerate().skip(at).take_while(|(_, extent)| extent.local <= last) {
                let until = match (extent.entries, extents.get(at + 1)) {
                    (0, next) => next.map_or(Position::LATEST, |next| next.local),
                    _ => extent.last().1,
                };
                let from = if extent.local.ledger < ledger { start } else { extent.local.entry.0.max(start) };
                let to = if until.ledger > ledger { end } else { until.entry.0.min(end) };
                if until >= first && from <= to {
                    others.push((from, to));
                }
            }
        }
        others.sort_unstable();
        others
    }

    /// The origin positions of other regions' entries above `floors` and at or before a local position. Includes entries that the
    /// log has trimmed, as long as the index was not trimmed.
    pub fn origins_up_to(&self, local: Position, floors: &[Position]) -> AckedSet {
        let mut origins = AckedSet::default();
        for (region, extents) in &self.origins {
            let floor = floors.iter().find(|floor| floor.ledger.region() == *region);
            let first = floor.map_or(0, |floor| extents.partition_point(|extent| extent.last().0 <= *floor));
            for extent in extents[first..].iter().take_while(|extent| extent.local <= local) {
                let from =
                    floor.filter(|floor| floor.ledger == extent.origin.ledger).map_or(0, |floor| floor.entry.0 + 1);
                let behind = extent.last().1.entry.0 - local.entry.0;
                let over = if extent.local.ledger == local.ledger { behind.max(0) } else { 0 };
                origins.insert(extent.origin.ledger, extent.origin.entry.0.max(from), extent.last().0.entry.0 - over);
            }
        }
        origins
    }

    /// The origin position of the entry at a local position; `None` if it must be read from the log.
    pub fn origin_of(&self, local: Position) -> Option<Position> {
        let mut origin = None;
        self.each_within((local.ledger, local.entry.0, local.entry.0), |extent, at, _| {
            origin = Some(Position::new(extent.origin.ledger, extent.origin.entry.0 + at - extent.local.entry.0));
        });
        origin.or_else(|| (!self.is_sparse(local)).then_some(local))
    }

    /// Whether a local position may hold an unindexed entry of another region.
    fn is_sparse(&self, local: Position) -> bool {
        self.origins.values().any(|extents| {
            let next = extents.partition_point(|extent| extent.local <= local);
            next > 0 && extents[next - 1].entries == 0
        })
    }

    /// Per region, the origin position of its last entry at or before a local position: what a mark-delete there covers.
    pub fn floors(&self, local: Position) -> Vec<Position> {
        let mut floors = Vec::new();
        if local.ledger.region() == self.own {
            floors.push(local);
        } else if local.ledger.tenure() > Tenure::default() && local < Position::LATEST {
            // A former copy has another region's ledgers. This region's entries before them are of earlier tenures.
            let first_later = LedgerId::compose(self.own, 0).with_tenure(local.ledger.tenure().next());
            floors.push(Position::new(first_later, -1));
        }
        for extents in self.origins.values() {
            let next = extents.partition_point(|extent| extent.local <= local);
            let Some(extent) = next.checked_sub(1).and_then(|at| extents.get(at)) else { continue };
            let (last_origin, last_local) = extent.last();
            floors.push(match last_local <= local {
                true => last_origin,
                false => {
                    Position::new(extent.origin.ledger, extent.origin.entry.0 + local.entry.0 - extent.local.entry.0)
                }
            });
        }
        floors.sort_unstable();
        floors
    }

    /// The first local position that may hold an entry above the floors; `None` if there is none. Without a floor, all entries of
    /// a region are above. `own_end` is the last position of this replica.
    pub fn first_above(&self, floors: &[Position], own_end: Position) -> Option<Position> {
        let floor = |region: RegionId| floors.iter().find(|floor| floor.ledger.region() == region).copied();
        let own = floor(self.own).map_or_else(|| Position::new(LedgerId::compose(self.own, 0), 0), Position::next);
        let mut first = (own <= own_end).then_some(own);
        for (region, extents) in &self.origins {
            let next = match floor(*region) {
                None => extents.first().map(|extent| extent.local),
                Some(floor) => match self.find(floor) {
                    OriginLookup::At(local) => {
                        let next = extents.partition_point(|extent| extent.last().0 <= floor);
                        let thin = next > 0 && extents[next - 1].entries == 0;
                        let within =
                            |extent: &Extent| if thin || extent.local <= local { local.next() } else { extent.local };
                        extents.get(next).map(within).or_else(|| thin.then(|| local.next()))
                    }
                    OriginLookup::Before(next) => next,
                    OriginLookup::Within(from, _) => Some(from),
                },
            };
            first = [first, next].into_iter().flatten().min();
        }
        first
    }

    /// The first entry after `after` that this region may have published (I2). `ledgers`: local ledgers and last entries.
    pub fn first_own_after(&self, after: Position, ledgers: impl Iterator<Item = (LedgerId, i64)>) -> Option<Position> {
        ledgers.filter(|(ledger, _)| *ledger >= after.ledger).find_map(|(ledger, last)| {
            let mut first = if ledger == after.ledger { after.entry.0.saturating_add(1) } else { 0 };
            let mut others = Vec::new();
            self.each_within((ledger, first, last), |_, from, to| others.push((from, to)));
            others.sort_unstable();
            for (from, to) in others {
                first = if from == first { to + 1 } else { first };
            }
            (first <= last).then(|| Position::new(ledger, first))
        })
    }

    /// The local positions of one region's entries in the origin range `after` (exclusive) to `up_to`. For this region: the
    /// entries that no other region published. `ledgers`: local ledgers and their last entries.
    pub fn between(
        &self,
        after: Position,
        up_to: Position,
        ledgers: impl IntoIterator<Item = (LedgerId, i64)>,
    ) -> AckedSet {
        let region = up_to.ledger.region();
        let mut locals = AckedSet::default();
        let clip = |ledger: LedgerId, start: i64, end: i64| {
            let start = if ledger == after.ledger { start.max(after.entry.0 + 1) } else { start };
            let end = if ledger == up_to.ledger { end.min(up_to.entry.0) } else { end };
            (ledger >= after.ledger && ledger <= up_to.ledger && start <= end).then_some((start, end))
        };
        if region != self.own {
            for extent in self.origins.get(&region).into_iter().flatten() {
                let ledger = extent.origin.ledger;
                let first = extent.origin.entry.0;
                if let Some((start, end)) = clip(ledger, first, extent.last().0.entry.0) {
                    let shift = extent.local.entry.0 - first;
                    locals.insert(extent.local.ledger, start + shift, end + shift);
                }
            }
            return locals;
        }
        for (ledger, last) in ledgers.into_iter().take_while(|(ledger, _)| *ledger <= up_to.ledger) {
            let Some((start, end)) = clip(ledger, 0, last) else { continue };
            let mut from = start;
            for (first, last) in self.remote_within((ledger, start, end)) {
                locals.insert(ledger, from, first - 1);
                from = from.max(last.saturating_add(1));
            }
            locals.insert(ledger, from, end);
        }
        locals
    }

    /// The index as bytes for a checkpoint.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put(&mut out, FORMAT);
        put(&mut out, self.origins.len() as u64);
        for (region, extents) in &self.origins {
            put(&mut out, u64::from(region.0));
            extent::encode(extents, &mut out);
        }
        out
    }

    /// Decodes what [`OriginIndex::encode`] wrote in this region.
    ///
    /// # Errors
    /// [`FrameError`] for other bytes.
    pub fn decode(own: RegionId, mut rest: &[u8]) -> Result<Self, FrameError> {
        let rest = &mut rest;
        if take(rest)? != FORMAT {
            return Err(FrameError::UnknownFormat);
        }
        let mut index = Self::new(own);
        for _ in 0..take_count(rest, 2)? {
            let region = RegionId(u8::try_from(take(rest)?).map_err(|_| FrameError::OutOfRange)?);
            let extents = extent::decode(region, rest)?;
            index.extents += extents.len();
            if !extents.is_empty() {
                index.origins.insert(region, extents);
            }
        }
        expect_end(index, rest)
    }
}

#[cfg(test)]
#[path = "origin_index_tests.rs"]
mod tests;
