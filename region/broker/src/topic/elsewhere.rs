//! Message ids that clients got in another region.
//!
//! **What**  An id names the ledger, and a ledger its region. Each region tells the others where it has their entries and those of third
//! regions; so an id is understood here, and what stood before it there, also when that region is gone.
//!
//! **Invariants**
//! - I1  nobody misses a message because of an id: whoever goes on here from a place there gets everything that does not stand before
//!   it there. Where two regions publish, their entries stand in another order here, and some may come again.
//! - I2  a cumulative acknowledgement covers what stands up to its id there, nothing else.

use crate::admin_command::StartAt;
use crate::ask::{Acked, AckedId};
use crate::topic::Topic;
use base::{LEDGER_COUNTER_BITS, LedgerId, Position, RegionId};
use cursors::{Found, NameIndex};
use managed::CursorId;

/// Entries that one cumulative acknowledgement of this kind covers.
const ENTRIES_MAX: usize = 100_000;
/// Bits of a region's number in the id of a ledger.
const REGION_BITS: u32 = 8;

/// The region that gave an id; `None` for this one, and for ids that no region gives, such as the earliest.
fn other_region(position: Position, names: &NameIndex) -> Option<RegionId> {
    let region = position.ledger.region();
    let given = position.ledger.0 >> (LEDGER_COUNTER_BITS + REGION_BITS) == 0 && region.0 != 0;
    (given && region != names.own()).then_some(region)
}

impl Topic {
    /// The entry that an id of another region names.
    pub(super) fn find(&self, id: Position) -> Found {
        let there = self.log.elsewhere.get(&id.ledger.region());
        self.log.names.find(there.and_then(|there| there.name_of(id)).unwrap_or(id))
    }

    /// By region, the last entry that stands up to an id there. What that region published itself is known in any case.
    fn floors_there(&self, id: Position) -> Vec<Position> {
        self.log.elsewhere.get(&id.ledger.region()).map_or_else(|| vec![id], |there| there.floors(id))
    }

    /// The same start in the positions of this region.
    pub(crate) fn start_here(&self, start: StartAt) -> StartAt {
        let (StartAt::Position(asked) | StartAt::After(asked)) = start else { return start };
        if other_region(asked, &self.log.names).is_none() {
            return start;
        }
        let before = match start {
            StartAt::After(_) => asked,
            _ => Position::new(asked.ledger, asked.entry.0 - 1),
        };
        let first = self.log.names.first_above(&self.floors_there(before), self.ledger.last_confirmed()); // I1
        first.map_or(StartAt::Latest, StartAt::Position)
    }

    /// The same acknowledgement in the positions of this region; ids that name nothing here stay as they are.
    pub(crate) fn acked_here(&self, acked: Acked, cursor: CursorId) -> Acked {
        let is_other = |id: &AckedId| other_region(id.position, &self.log.names).is_some();
        match acked {
            Acked::Each(ids) if ids.iter().any(is_other) => {
                let here = |id: AckedId| match self.find(id.position) {
                    Found::At(position) if is_other(&id) => AckedId { position, ..id },
                    _ => id,
                };
                Acked::Each(ids.into_iter().map(here).collect())
            }
            Acked::UpTo(id) if is_other(&id) => match self.find(id.position) {
                Found::At(place) => Acked::Each(self.all_up_to(&id, place, cursor)),
                Found::Before(_) | Found::Within(..) => Acked::Each(vec![id]),
            },
            acked => acked,
        }
    }

    /// I2
    fn all_up_to(&self, last: &AckedId, place: Position, cursor: CursorId) -> Vec<AckedId> {
        let ledgers: Vec<(LedgerId, i64)> = self.ledger.ledgers().iter().map(last_entry).collect();
        let cursor = self.ledger.cursor(cursor);
        let mark_delete = cursor.map_or(Position::EARLIEST, managed::Cursor::mark_delete);
        let known = self.log.names.floors(mark_delete);
        let mut ids = Vec::new();
        for floor in self.floors_there(last.position) {
            let region = floor.ledger.region();
            let after = known.iter().find(|known| known.ledger.region() == region).copied();
            let after = after.unwrap_or_else(|| Position::new(LedgerId::compose(region, 0), -1));
            let places = self.log.names.between(after, floor, &ledgers);
            let entries = places
                .ranges()
                .flat_map(|(ledger, start, end)| (start..=end).map(move |entry| Position::new(ledger, entry)));
            let open = entries.filter(|at| *at != place && cursor.is_some_and(|cursor| !cursor.is_acked(*at)));
            let room = ENTRIES_MAX.saturating_sub(ids.len());
            ids.extend(open.take(room).map(|position| AckedId { position, left: Vec::new() }));
        }
        ids.push(AckedId { position: place, left: last.left.clone() });
        ids
    }
}

/// A ledger and its last entry.
fn last_entry(info: &managed::LedgerInfo) -> (LedgerId, i64) {
    (info.ledger, i64::try_from(info.entries).unwrap_or(i64::MAX) - 1)
}
