//! Scale test with a million ledgers: lookups visit only the relevant ledgers.

use base::{LedgerId, Position, RegionId};
use link::cursors::{AckedSet, CursorView, OriginIndex, first_after};
use std::cell::Cell;
use std::ops::Range;

const LEDGERS: u64 = 1_000_000;
const REGION: RegionId = RegionId(1);

/// Each ledger has ten entries.
struct LongLog {
    index: OriginIndex,
    visits: Cell<usize>,
}

impl CursorView for LongLog {
    fn index(&self) -> &OriginIndex {
        &self.index
    }

    fn ledgers_from(&self, first: LedgerId) -> impl DoubleEndedIterator<Item = (LedgerId, i64)> {
        let ids = first.0.max(at(1, 0).ledger.0)..=at(LEDGERS, 0).ledger.0;
        ids.map(|id| (LedgerId(id), 9)).inspect(|_| self.visits.set(self.visits.get() + 1))
    }

    fn mark_delete(&self) -> Position {
        Position::EARLIEST
    }

    fn individual_acks(&self, _: Range<Position>) -> AckedSet {
        AckedSet::default()
    }

    fn page_end(&self, _: Position, _: usize) -> Position {
        Position::LATEST
    }
}

fn at(ledger: u64, entry: i64) -> Position {
    Position::new(LedgerId::compose(REGION, ledger), entry)
}

#[test]
fn lookups_do_not_scan_the_ledger_list() {
    let log = LongLog { index: OriginIndex::new(REGION), visits: Cell::new(0) };
    assert!(log.contains(at(500_000, 9)) && !log.contains(at(500_000, 10)) && !log.contains(at(LEDGERS + 1, 0)));
    assert_eq!(first_after(&[at(LEDGERS, 9)], &log), None);
    let places = log.index.between(at(7, 4), at(8, 2), log.ledgers_from(at(7, 0).ledger));
    assert_eq!(Vec::from_iter(places.ranges()), [(at(7, 0).ledger, 5, 9), (at(8, 0).ledger, 0, 2)]);
    assert!(log.visits.get() < 10, "{} ledgers visited", log.visits.get());
}
