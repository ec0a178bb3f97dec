//! Translation of message ids that clients got in another region.
//!
//! An id contains a ledger id, which identifies its region. Each region reports to the others where it stored their entries and
//! those of third regions. So an id, and the entries that preceded it there, can be resolved here even after that region is lost.
//!
//! **Invariants**
//! - I1  resuming from a foreign id delivers every entry that did not precede it in the region that issued it. If two regions
//!   publish, their entries are ordered differently here, so some may be redelivered.
//! - I2  a cumulative acknowledgement covers exactly the entries up to its id in the region that issued it.
//! - I3  after a start by id, the entry that it names is delivered under that id, and later entries under higher ids.

use crate::log::{TopicLog, imported};
use api::admin_command::StartAt;
use api::request::{AckedId, AckedIds};
use base::{LedgerId, Position, Tenure};
use link::cursors::{IdRange, OriginIndex, OriginLookup, decode_id};
use managed::{Chain, CursorId};

/// Maximum entries that one cumulative acknowledgement of a foreign id covers.
pub const ENTRIES_MAX: usize = 100_000;

/// The indexes that translate the ids of one other region.
#[derive(Clone, Copy)]
struct Translation<'a> {
    own: &'a OriginIndex,
    remote: Option<&'a OriginIndex>,
    /// They describe the positions up to this tenure.
    last_tenure: Tenure,
}

impl Translation<'_> {
    /// Per origin region, the last entry at or before `id` in the issuing region. Always known for that region's own entries.
    fn remote_floors(self, id: Position) -> Vec<Position> {
        self.remote.map_or_else(|| vec![id], |remote| remote.floors(id))
    }

    fn ledgers_from(self, first: LedgerId, chain: &Chain) -> impl Iterator<Item = (LedgerId, i64)> {
        chain.ledgers_from(first).take_while(move |info| info.ledger.tenure() <= self.last_tenure).map(last_entry)
    }
}

impl TopicLog {
    /// `None` unless another region's replica issued this id. "Earliest" and "latest" belong to no region, and exact copies have the
    /// same ids.
    fn translation(&self, id: Position) -> Option<Translation<'_>> {
        let region = IdRange::of(id)?.region;
        let (own, remotes, last_tenure) = match self.conversion_in(id.ledger.tenure()) {
            Some(conversion) => (&conversion.origin_index, &conversion.remote_indexes, conversion.tenure),
            None if self.copy.is_some() || id <= self.common_end() => return None,
            None => (&self.state.origin_index, &*self.state.remote_indexes, Tenure::MAX),
        };
        (region != own.own()).then(|| Translation { own, remote: remotes.get(&region), last_tenure })
    }

    /// A standby that is being converted gets the indexes of its former replica only with the primary's first update.
    pub(super) fn may_lack_translation(&self, id: Position) -> bool {
        let (_, id) = decode_id(id);
        let is_own = IdRange::of(id).is_some_and(|range| range.region == self.state.origin_index.own());
        is_own && self.lacks_first_update() && !self.ledger.chain().contains(id)
    }

    fn is_foreign(&self, id: Position) -> bool {
        self.translation(decode_id(id).1).is_some()
    }

    /// The entry that an id names, whichever region issued it and in whichever generation.
    pub(crate) fn find_by_id(&self, id: Position) -> OriginLookup {
        let (_, id) = decode_id(id);
        let Some(Translation { own, remote, .. }) = self.translation(id) else { return OriginLookup::At(id) };
        own.find(remote.and_then(|remote| remote.origin_of(id)).unwrap_or(id))
    }

    /// The position of the entry that an id names; its position in the other region if the entry is not found here.
    pub(crate) fn local_position(&self, id: Position) -> Position {
        match self.is_foreign(id).then(|| self.find_by_id(id)) {
            Some(OriginLookup::At(position)) => position,
            _ => decode_id(id).1,
        }
    }

    pub fn local_positions(&self, ids: &[Position]) -> Vec<Position> {
        ids.iter().map(|id| self.local_position(*id)).collect()
    }

    /// Translates a start position into local positions.
    pub(crate) fn local_start(&self, start: StartAt) -> StartAt {
        let (start, before) = match start {
            StartAt::Position(id) => {
                let (_, at) = decode_id(id);
                (StartAt::Position(at), Position::new(at.ledger, at.entry.0 - 1))
            }
            StartAt::After(id) => (StartAt::After(decode_id(id).1), decode_id(id).1),
            StartAt::Earliest | StartAt::Latest | StartAt::Time(_) => return start,
        };
        let Some(translation) = self.translation(before) else { return start };
        let names = translation.own;
        let chain = self.ledger.chain();
        let later = chain.ledgers().find(|info| info.ledger.tenure() > translation.last_tenure);
        let first_later = later.map(|info| Position::new(info.ledger, 0));
        let last = first_later.map_or_else(|| chain.last_confirmed(), |first| chain.previous(first));
        let (own, mut floors): (Vec<_>, Vec<_>) =
            translation.remote_floors(before).into_iter().partition(|floor| floor.ledger.region() == names.own());
        // This region's next entry is not simply the one after its floor: entries of other regions may lie between.
        let after = own.first().copied().unwrap_or(Position::EARLIEST);
        let next_own = names.first_own_after(after, translation.ledgers_from(after.ledger, chain));
        floors.push(next_own.map_or(last, Position::previous));
        names.first_above(&floors, last).or(first_later).map_or(StartAt::Latest, StartAt::Position) // I1
    }

    /// The position of the entry that `start` names, if that is the first one after `mark_delete`. It keeps that id (I3).
    pub(crate) fn named_start(&self, start: StartAt, mark_delete: Position) -> Option<Position> {
        let StartAt::Position(id) = start else { return None };
        Some(self.local_position(id)).filter(|position| *position == self.ledger.chain().next(mark_delete))
    }

    /// Translates an acknowledgement into local positions.
    pub(crate) fn local_ack(&self, acked: AckedIds, cursor: CursorId) -> AckedIds {
        match acked {
            AckedIds::Individual(ids) => AckedIds::Individual(self.local_ack_ids(ids)),
            AckedIds::Cumulative(id) => {
                let id = AckedId { position: decode_id(id.position).1, ..id };
                match self.is_foreign(id.position).then(|| self.find_by_id(id.position)) {
                    None => AckedIds::Cumulative(id),
                    Some(OriginLookup::At(local)) => {
                        AckedIds::Individual(self.expand_cumulative_ack(&id, local, cursor))
                    }
                    Some(OriginLookup::Before(_) | OriginLookup::Within(..)) => AckedIds::Individual(vec![id]),
                }
            }
        }
    }

    pub(crate) fn local_ack_ids(&self, mut ids: Vec<AckedId>) -> Vec<AckedId> {
        for id in &mut ids {
            id.position = self.local_position(id.position);
        }
        ids
    }

    /// Expands a cumulative acknowledgement of a foreign id into individual ones (I2).
    fn expand_cumulative_ack(&self, last: &AckedId, local: Position, cursor: CursorId) -> Vec<AckedId> {
        let cursor = self.ledger.cursor(cursor);
        let mark_delete = cursor.map_or(Position::EARLIEST, managed::Cursor::mark_delete);
        let Some(translation) = self.translation(last.position) else { return Vec::new() };
        let known = translation.own.floors(mark_delete);
        let mut ids = Vec::new();
        for floor in translation.remote_floors(last.position) {
            let region = floor.ledger.region();
            let after = known.iter().find(|known| known.ledger.region() == region).copied();
            let after = after.unwrap_or_else(|| Position::new(LedgerId::compose(region, 0), -1));
            let places =
                translation.own.between(after, floor, translation.ledgers_from(after.ledger, self.ledger.chain()));
            let entries = places
                .ranges()
                .flat_map(|(ledger, start, end)| (start..=end).map(move |entry| Position::new(ledger, entry)));
            let open = entries.filter(|at| *at != local && cursor.is_some_and(|cursor| !cursor.is_acked(*at)));
            let capacity = ENTRIES_MAX.saturating_sub(ids.len());
            ids.extend(open.take(capacity).map(|position| AckedId { position, ack_set: Vec::new() }));
        }
        ids.push(AckedId { position: local, ack_set: last.ack_set.clone() });
        ids
    }

    /// The mark-delete that makes `start` the next entry read. A time must be searched for instead.
    ///
    /// On a compacted topic it may lie before the first ledger; a cursor then starts at that ledger.
    pub(crate) fn mark_delete_for(&self, start: StartAt) -> Position {
        let is_foreign =
            matches!(start, StartAt::Position(id) | StartAt::After(id) if self.is_foreign(decode_id(id).1));
        let start = match self.local_start(start) {
            StartAt::Position(id) | StartAt::After(id) if !is_foreign && imported::is_original_id(id, self) => {
                StartAt::Earliest
            }
            StartAt::Position(id) | StartAt::After(id) if self.may_lack_translation(id) => StartAt::Earliest, // I1
            start => start,
        };
        if let Some(mark) = self.compacted_mark_for(start, is_foreign) {
            return mark;
        }
        let first = self.ledger.chain().previous(self.ledger.chain().first());
        let last = self.ledger.chain().last_confirmed();
        let wanted = match start {
            StartAt::Earliest => first,
            StartAt::Latest | StartAt::Time(_) => self.latest_start(),
            StartAt::Position(position) if position == Position::EARLIEST => first,
            StartAt::Position(position) if position >= Position::LATEST => self.latest_start(),
            StartAt::Position(position) => self.ledger.chain().previous(position),
            StartAt::After(position) => position,
        };
        wanted.clamp(first, last.max(first))
    }

    /// Like [`Self::mark_delete_for`], for the result of a search by time.
    pub(crate) fn mark_delete_for_found(&self, found: Option<Position>) -> Position {
        self.mark_delete_for(found.map_or(StartAt::Latest, StartAt::Position))
    }
}

/// A ledger and its last entry.
pub(crate) fn last_entry(info: managed::LedgerInfo) -> (LedgerId, i64) {
    (info.ledger, i64::try_from(info.entries).unwrap_or(i64::MAX) - 1)
}
