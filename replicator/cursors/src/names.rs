//! Where a copy of a topic has the entries that other regions published.
//!
//! **What**  The name of an entry is its position at its origin. Entries of one origin stand in the same order in every copy, so
//! a run of neighbours in both logs is one record: a copy that only follows has hardly any. When there are too many, the oldest
//! thin out: of several runs the beginning of the first stays, and what stood between two marks must be looked up in the log.
//! An entry that was published here has its place as its name and takes no room.
//!
//! **Invariants**
//! - I1  runs of an origin ascend by name and by place, and do not overlap.
//! - I2  what was thinned out or never noted is not guessed: it has neither name nor place here.
//!
//! **Not here**  When entries are observed and the index is saved (`broker`).

use crate::number::{put, take, take_count};
use crate::places::Stretch;
use crate::{Acked, FrameError};
use base::{LedgerId, Position, RegionId};
use std::collections::BTreeMap;

/// Runs of all origins together; beyond, the oldest thin out. About 2.5 MiB.
const RUNS_MAX: usize = 65_536;
/// Of so many runs one mark stays.
const THIN: usize = 16;
/// Of the saved form.
const FORMAT: u64 = 1;

/// Entries that stand one behind the other both at their origin and here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Run {
    name: Position,
    place: Position,
    /// 0: a mark. From here to the next run the log must be asked.
    entries: u32,
}

impl Run {
    /// The last entry by name and by place; of a mark, the one it stands at.
    fn last(&self) -> (Position, Position) {
        let more = i64::from(self.entries.max(1)) - 1;
        let behind = |first: Position| Position::new(first.ledger, first.entry.0 + more);
        (behind(self.name), behind(self.place))
    }
}

/// What is known of a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Found {
    At(Position),
    /// It is not here: never forwarded to this region, trimmed, or not here yet. Entries that its origin stored later stand from
    /// this place on; `None`: there are none yet.
    Before(Option<Position>),
    /// The log must be read from the first place on, and the entry stands before the second, when there is one.
    Within(Position, Option<Position>),
}

/// The index of one copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameIndex {
    own: RegionId,
    origins: BTreeMap<RegionId, Vec<Run>>,
    runs: usize,
}

/// Entries `from..=to` of one ledger.
type Range = (LedgerId, i64, i64);

/// Where two ranges of one ledger meet.
fn common((ledger, start, end): Range, (other, from, to): Range) -> Option<(i64, i64)> {
    let (start, end) = (start.max(from), end.min(to));
    (ledger == other && start <= end).then_some((start, end))
}

impl NameIndex {
    /// Of a copy in this region that holds nothing.
    pub fn new(own: RegionId) -> Self {
        Self { own, origins: BTreeMap::new(), runs: 0 }
    }

    /// Of a copy that holds entries of these regions, and nobody noted which: the log must be asked for all of them.
    pub fn unknown(own: RegionId, regions: impl Iterator<Item = RegionId>) -> Self {
        let before = |region| Position::new(LedgerId::compose(region, 0), 0);
        let mark = |region| (region, vec![Run { name: before(region), place: before(own), entries: 0 }]);
        let origins: BTreeMap<RegionId, Vec<Run>> = regions.map(mark).collect();
        Self { own, runs: origins.len(), origins }
    }

    /// The region of the copy.
    pub fn own(&self) -> RegionId {
        self.own
    }

    /// An entry of another region was stored here.
    pub fn observe(&mut self, name: Position, place: Position) {
        self.observe_all((name, place, 1));
    }

    /// Neighbours at their origin were stored here as neighbours; what of them is known already is left out.
    pub fn observe_all(&mut self, (mut name, mut place, mut entries): Stretch) {
        let runs = self.origins.entry(name.ledger.region()).or_default();
        if let Some(last) = runs.last_mut() {
            let (last_name, last_place) = last.last();
            let known = u32::try_from(last_name.entry.0 + 1 - name.entry.0).unwrap_or(0);
            if name.ledger == last_name.ledger && place.ledger == last_place.ledger && known < entries {
                (name.entry.0, place.entry.0) = (name.entry.0 + i64::from(known), place.entry.0 + i64::from(known));
                entries -= known;
            }
            if name <= last_name || place <= last_place {
                return; // I1: it is known already.
            }
            let all = last.entries.checked_add(entries).filter(|_| last.entries > 0);
            if let Some(all) = all.filter(|_| (last_name.next(), last_place.next()) == (name, place)) {
                last.entries = all;
                return;
            }
        }
        runs.push(Run { name, place, entries });
        self.runs += 1;
        if self.runs > RUNS_MAX {
            self.thin();
        }
    }

    /// The last place where an entry of another region stands.
    pub fn last_place(&self) -> Position {
        let last = self.origins.values().filter_map(|runs| runs.last()).map(|run| run.last().1);
        last.max().unwrap_or(Position::EARLIEST)
    }

    /// The last entry of a region that stands in this copy.
    pub fn last_name(&self, region: RegionId) -> Option<Position> {
        self.origins.get(&region)?.last().map(|run| run.last().0)
    }

    /// Where the first entry stands, or may stand, that has this name or a later one of the same region.
    pub fn first_from(&self, name: Position) -> Option<Position> {
        match self.find(name) {
            Found::At(place) | Found::Within(place, _) => Some(place),
            Found::Before(place) => place,
        }
    }

    /// All entries of a region behind this one are still there, when the log has lost everything up to `trimmed`.
    pub fn trimmed_up_to(&self, region: RegionId, trimmed: Position) -> Position {
        let runs = self.origins.get(&region).map(Vec::as_slice).unwrap_or_default();
        let next = runs.partition_point(|run| run.place <= trimmed);
        let Some(run) = next.checked_sub(1).and_then(|at| runs.get(at)) else { return Position::EARLIEST };
        let (last_name, last_place) = run.last();
        match (run.entries, runs.get(next)) {
            // Of what stood behind a mark nobody knows where it ends.
            (0, Some(next)) => Position::new(next.name.ledger, next.name.entry.0 - 1),
            (0, None) => Position::LATEST,
            _ if last_place <= trimmed => last_name,
            _ => Position::new(run.name.ledger, run.name.entry.0 + trimmed.entry.0 - run.place.entry.0),
        }
    }

    /// What stands behind a place, in order, so much of it at the most (I2).
    pub(crate) fn stretches_after(&self, place: Position, stretches_max: usize) -> Vec<Stretch> {
        let mut all: Vec<Stretch> = Vec::new();
        for runs in self.origins.values() {
            let first = runs.partition_point(|run| run.last().1 <= place);
            for run in runs[first..].iter().take(stretches_max) {
                let known = if run.place.ledger == place.ledger { place.entry.0 + 1 - run.place.entry.0 } else { 0 };
                let known = known.max(0);
                let behind = |first: Position| Position::new(first.ledger, first.entry.0 + known);
                let entries = run.entries.max(1) - u32::try_from(known).unwrap_or(0);
                all.push((behind(run.name), behind(run.place), entries));
            }
        }
        all.sort_unstable_by_key(|(_, place, _)| *place);
        all.truncate(stretches_max);
        all
    }

    /// Halves the number of runs of the origin that has most, at its old end.
    fn thin(&mut self) {
        let Some(runs) = self.origins.values_mut().max_by_key(|runs| runs.len()) else { return };
        let before = runs.len();
        let old = before / 2;
        let mut at = 0;
        runs.retain_mut(|run| {
            at += 1;
            if at <= old {
                run.entries = 0;
            }
            at > old || at % THIN == 1
        });
        self.runs -= before - runs.len();
    }

    /// The log lost everything before `first`. Of each origin the last run of what is lost stays: it says what that was.
    pub fn trim(&mut self, first: Position) {
        for runs in self.origins.values_mut() {
            let gone = runs.partition_point(|run| run.last().1 < first);
            // If it is a mark, it may stand for entries behind it.
            let gone = gone.min(runs.len() - 1).saturating_sub(1);
            runs.drain(..gone);
            self.runs -= gone;
        }
    }

    /// Where an entry stands in this copy.
    pub fn find(&self, name: Position) -> Found {
        if name.ledger.region() == self.own {
            return Found::At(name);
        }
        let Some(runs) = self.origins.get(&name.ledger.region()) else { return Found::Before(None) };
        let next = runs.partition_point(|run| run.name <= name);
        let behind = runs.get(next).map(|run| run.place);
        let Some(run) = next.checked_sub(1).and_then(|at| runs.get(at)) else { return Found::Before(behind) };
        let ahead = name.entry.0 - run.name.entry.0;
        match (run.name == name || run.entries > 0, name <= run.last().0) {
            (false, _) => Found::Within(run.place, behind),
            (true, true) => Found::At(Position::new(run.place.ledger, run.place.entry.0 + ahead)),
            (true, false) => Found::Before(behind),
        }
    }

    /// The places of named entries, as far as they are here (I2). An entry of this region is taken at its word: nobody else
    /// names what it does not hold.
    pub fn places(&self, named: &Acked) -> Acked {
        let mut places = Acked::default();
        for (ledger, start, end) in named.ranges() {
            if ledger.region() == self.own {
                places.insert(ledger, start, end);
                continue;
            }
            let runs = self.origins.get(&ledger.region()).map(Vec::as_slice).unwrap_or_default();
            let first = runs.partition_point(|run| run.last().0 < Position::new(ledger, start));
            for run in runs[first..].iter().take_while(|run| run.name <= Position::new(ledger, end)) {
                let of_run = (run.name.ledger, run.name.entry.0, run.last().0.entry.0);
                if let Some((from, to)) = common((ledger, start, end), of_run) {
                    let shift = run.place.entry.0 - run.name.entry.0;
                    places.insert(run.place.ledger, from + shift, to + shift);
                }
            }
        }
        for (name, left) in named.parts() {
            if let Found::At(place) = self.find(name) {
                places.insert_part(place, left.clone());
            }
        }
        places
    }

    /// The names of entries by their places (I2). Between those that were published here others may stand: a range of own names
    /// passes over them, which nobody takes for entries of this region, as they are none.
    pub fn names(&self, places: &Acked) -> Acked {
        let mut named = Acked::default();
        for range in places.ranges() {
            if range.0.region() == self.own {
                named.insert(range.0, range.1, range.2);
            }
            self.each_within(range, |run, from, to| {
                let shift = run.name.entry.0 - run.place.entry.0;
                named.insert(run.name.ledger, from + shift, to + shift);
            });
        }
        for (place, left) in places.parts() {
            if let Some(name) = self.name_of(place) {
                named.insert_part(name, left.clone());
            }
        }
        named
    }

    /// Calls `act` with each run that has entries in a range of places, and which.
    fn each_within(&self, range: Range, mut act: impl FnMut(&Run, i64, i64)) {
        let (ledger, start, end) = range;
        for runs in self.origins.values() {
            let first = runs.partition_point(|run| run.last().1 < Position::new(ledger, start));
            for run in runs[first..].iter().take_while(|run| run.place <= Position::new(ledger, end)) {
                let of_run = (run.place.ledger, run.place.entry.0, run.last().1.entry.0);
                if let Some((from, to)) = common(range, of_run) {
                    act(run, from, to);
                }
            }
        }
    }

    /// Where in a range of places entries of other regions stand, or may stand (I2); in order, perhaps overlapping.
    fn others_within(&self, (ledger, start, end): Range) -> Vec<(i64, i64)> {
        let (first, last) = (Position::new(ledger, start), Position::new(ledger, end));
        let mut others = Vec::new();
        for runs in self.origins.values() {
            let at = runs.partition_point(|run| run.last().1 < first);
            let at = if at > 0 && runs[at - 1].entries == 0 { at - 1 } else { at };
            for (at, run) in runs.iter().enumerate().skip(at).take_while(|(_, run)| run.place <= last) {
                let until = match (run.entries, runs.get(at + 1)) {
                    (0, next) => next.map_or(Position::LATEST, |next| next.place),
                    _ => run.last().1,
                };
                let from = if run.place.ledger < ledger { start } else { run.place.entry.0.max(start) };
                let to = if until.ledger > ledger { end } else { until.entry.0.min(end) };
                if until >= first && from <= to {
                    others.push((from, to));
                }
            }
        }
        others.sort_unstable();
        others
    }

    /// The names of what other regions published, above the floors and at or before a place. Also of entries that the log has lost
    /// since, as long as the index was not trimmed.
    pub fn names_up_to(&self, place: Position, floors: &[Position]) -> Acked {
        let mut named = Acked::default();
        for (region, runs) in &self.origins {
            let floor = floors.iter().find(|floor| floor.ledger.region() == *region);
            let first = floor.map_or(0, |floor| runs.partition_point(|run| run.last().0 <= *floor));
            for run in runs[first..].iter().take_while(|run| run.place <= place) {
                let from = floor.filter(|floor| floor.ledger == run.name.ledger).map_or(0, |floor| floor.entry.0 + 1);
                let behind = run.last().1.entry.0 - place.entry.0;
                let over = if run.place.ledger == place.ledger { behind.max(0) } else { 0 };
                named.insert(run.name.ledger, run.name.entry.0.max(from), run.last().0.entry.0 - over);
            }
        }
        named
    }

    /// The name of the entry at a place; `None` when only the log knows.
    pub fn name_of(&self, place: Position) -> Option<Position> {
        let mut name = None;
        self.each_within((place.ledger, place.entry.0, place.entry.0), |run, at, _| {
            name = Some(Position::new(run.name.ledger, run.name.entry.0 + at - run.place.entry.0));
        });
        name.or_else(|| (!self.is_thin(place)).then_some(place))
    }

    /// Whether an entry of another region may stand at a place without being noted.
    fn is_thin(&self, place: Position) -> bool {
        self.origins.values().any(|runs| {
            let next = runs.partition_point(|run| run.place <= place);
            next > 0 && runs[next - 1].entries == 0
        })
    }

    /// Of each region the last entry at or before a place: with a mark-delete there, everything of it up to that is acknowledged.
    pub fn floors(&self, place: Position) -> Vec<Position> {
        let mut floors = Vec::new();
        if place.ledger.region() == self.own {
            floors.push(place);
        }
        for runs in self.origins.values() {
            let next = runs.partition_point(|run| run.place <= place);
            let Some(run) = next.checked_sub(1).and_then(|at| runs.get(at)) else { continue };
            let (last_name, last_place) = run.last();
            floors.push(match last_place <= place {
                true => last_name,
                false => Position::new(run.name.ledger, run.name.entry.0 + place.entry.0 - run.place.entry.0),
            });
        }
        floors.sort_unstable();
        floors
    }

    /// The first place at which an entry above the floors may stand; `None`: there is no such entry. Of a region that has no floor,
    /// every entry is above. `own_end` is the last place of this copy.
    pub fn first_above(&self, floors: &[Position], own_end: Position) -> Option<Position> {
        let floor = |region: RegionId| floors.iter().find(|floor| floor.ledger.region() == region).copied();
        let own = floor(self.own).map_or_else(|| Position::new(LedgerId::compose(self.own, 0), 0), Position::next);
        let mut first = (own <= own_end).then_some(own);
        for (region, runs) in &self.origins {
            let next = match floor(*region) {
                None => runs.first().map(|run| run.place),
                Some(floor) => match self.find(floor) {
                    Found::At(place) => {
                        let next = runs.partition_point(|run| run.last().0 <= floor);
                        let thin = next > 0 && runs[next - 1].entries == 0;
                        let within = |run: &Run| if thin || run.place <= place { place.next() } else { run.place };
                        runs.get(next).map(within).or_else(|| thin.then(|| place.next()))
                    }
                    Found::Before(next) => next,
                    Found::Within(from, _) => Some(from),
                },
            };
            first = [first, next].into_iter().flatten().min();
        }
        first
    }

    /// The first entry after `after` that this region may have published (I2). `ledgers` are those of this copy with their last entries.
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

    /// Places of the entries of `region` after one name and up to another. Of this region itself: what no other region
    /// published; `ledgers` are those of this copy with their last entries.
    pub fn between(
        &self,
        after: Position,
        up_to: Position,
        ledgers: impl IntoIterator<Item = (LedgerId, i64)>,
    ) -> Acked {
        let (region, mut places) = (up_to.ledger.region(), Acked::default());
        let clip = |ledger: LedgerId, start: i64, end: i64| {
            let start = if ledger == after.ledger { start.max(after.entry.0 + 1) } else { start };
            let end = if ledger == up_to.ledger { end.min(up_to.entry.0) } else { end };
            (ledger >= after.ledger && ledger <= up_to.ledger && start <= end).then_some((start, end))
        };
        if region != self.own {
            for run in self.origins.get(&region).into_iter().flatten() {
                let (ledger, first) = (run.name.ledger, run.name.entry.0);
                if let Some((start, end)) = clip(ledger, first, run.last().0.entry.0) {
                    let shift = run.place.entry.0 - first;
                    places.insert(run.place.ledger, start + shift, end + shift);
                }
            }
            return places;
        }
        for (ledger, last) in ledgers.into_iter().take_while(|(ledger, _)| *ledger <= up_to.ledger) {
            let Some((start, end)) = clip(ledger, 0, last) else { continue };
            let mut from = start;
            for (first, last) in self.others_within((ledger, start, end)) {
                places.insert(ledger, from, first - 1);
                from = from.max(last.saturating_add(1));
            }
            places.insert(ledger, from, end);
        }
        places
    }

    /// The index as bytes for a checkpoint.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put(&mut out, FORMAT);
        put(&mut out, self.origins.len() as u64);
        for (region, runs) in &self.origins {
            put(&mut out, u64::from(region.0));
            put(&mut out, runs.len() as u64);
            let mut before = (Position::EARLIEST, Position::EARLIEST);
            for run in runs {
                // Two bits say which ledger is the one of the run before: then only what lies between counts.
                let (same_name, same_place) = (run.name.ledger == before.0.ledger, run.place.ledger == before.1.ledger);
                put(&mut out, u64::from(run.entries) << 2 | u64::from(same_name) << 1 | u64::from(same_place));
                for (at, before, same) in [(run.name, before.0, same_name), (run.place, before.1, same_place)] {
                    if !same {
                        put(&mut out, at.ledger.0);
                    }
                    put(&mut out, at.entry.0.abs_diff(if same { before.entry.0 } else { 0 }));
                }
                before = run.last();
            }
        }
        out
    }

    /// What [`NameIndex::encode`] wrote in this region.
    ///
    /// # Errors
    /// [`FrameError`] for other bytes.
    pub fn decode(own: RegionId, mut rest: &[u8]) -> Result<Self, FrameError> {
        let rest = &mut rest;
        if take(rest)? != FORMAT {
            return Err(FrameError::Format);
        }
        let mut index = Self::new(own);
        for _ in 0..take_count(rest, 2)? {
            let region = RegionId(u8::try_from(take(rest)?).map_err(|_| FrameError::Number)?);
            let count = take_count(rest, 3)?;
            let mut runs: Vec<Run> = Vec::with_capacity(count);
            for _ in 0..count {
                let before = runs.last().map_or((Position::EARLIEST, Position::EARLIEST), Run::last);
                let head = take(rest)?;
                let mut position = |same: bool, before: Position| {
                    let ledger = if same { before.ledger } else { LedgerId(take(rest)?) };
                    let from = if same { before.entry.0 } else { 0 };
                    let entry = from.checked_add_unsigned(take(rest)?).filter(|entry| *entry < i64::MAX / 2);
                    Ok::<_, FrameError>(Position::new(ledger, entry.ok_or(FrameError::Number)?))
                };
                let (name, place) = (position(head & 2 != 0, before.0)?, position(head & 1 != 0, before.1)?);
                let entries = u32::try_from(head >> 2).map_err(|_| FrameError::Number)?;
                let ascends = runs.is_empty() || name > before.0 && place > before.1;
                if name.ledger.region() != region || !ascends {
                    return Err(FrameError::Number); // I1
                }
                runs.push(Run { name, place, entries });
            }
            index.runs += runs.len();
            if !runs.is_empty() {
                index.origins.insert(region, runs);
            }
        }
        if rest.is_empty() { Ok(index) } else { Err(FrameError::Long(rest.len())) }
    }
}

#[cfg(test)]
#[path = "names_tests.rs"]
mod tests;
