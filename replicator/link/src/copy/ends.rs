//! The last position of each tenure in a log, which shows where two logs part, like the leader epochs of Kafka.
//!
//! One region writes all entries of a tenure, and every copy takes them in order. So two logs that have an entry of a tenure are equal
//! up to that entry.

use base::{Position, RegionId, Tenure};
use wire::region::CopyOffer;

/// Two failovers that do not know of each other can have the same tenure, but not the same region.
fn writer(position: Position) -> (Tenure, RegionId) {
    (position.ledger.tenure(), position.ledger.region())
}

pub fn has_same_writer(left: Position, right: Position) -> bool {
    writer(left) == writer(right)
}

/// The highest of these positions in each tenure, in ascending order.
pub fn of_positions(positions: impl IntoIterator<Item = Position>) -> Vec<Position> {
    let mut ends: Vec<Position> = positions.into_iter().filter(|position| *position > Position::EARLIEST).collect();
    ends.sort_unstable_by(|left, right| right.cmp(left));
    ends.dedup_by_key(|end| writer(*end));
    ends.reverse();
    ends
}

/// How a standby's log relates to the primary's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    Prefix,
    /// The primary lacks the entries after this position.
    Diverged {
        last_common: Position,
    },
}

/// Compares the ends of a standby's log with the primary's. The primary itself checks the entries of its own tenure.
pub fn compare(own: &[Position], offer: &CopyOffer) -> Comparison {
    let Some(last) = own.last() else { return Comparison::Prefix };
    let (tenure, region) = writer(*last);
    if region == offer.primary && tenure >= offer.tenure {
        return Comparison::Prefix;
    }

    let common = |end: &Position| {
        let offered = offer.ends.iter().find(|offered| writer(**offered) == writer(*end))?;
        Some(*end.min(offered))
    };
    match own.iter().filter_map(common).max().unwrap_or(Position::EARLIEST) {
        last_common if last_common == *last => Comparison::Prefix,
        last_common => Comparison::Diverged { last_common },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    fn at(tenure: u16, region: u8, counter: u64, entry: i64) -> Position {
        Position::new(LedgerId::compose(RegionId(region), counter).with_tenure(Tenure(tenure)), entry)
    }

    #[test]
    fn each_tenure_has_its_highest_position() {
        let positions = [at(32, 2, 1, 4), at(0, 1, 7, 3), Position::EARLIEST, at(0, 1, 9, 0), at(32, 3, 1, 1)];
        assert_eq!(of_positions(positions), [at(0, 1, 9, 0), at(32, 2, 1, 4), at(32, 3, 1, 1)]);
    }

    #[test]
    fn logs_part_at_the_lower_end_of_their_last_common_tenure() {
        let offer = CopyOffer {
            tenure: Tenure(64),
            primary: RegionId(3),
            ends: vec![at(0, 1, 9, 5), at(48, 2, 4, 7)],
            inherited: vec![],
            values_end: Position::EARLIEST,
        };
        let diverged = |last_common| Comparison::Diverged { last_common };
        let cases = [
            (vec![], Comparison::Prefix),
            (vec![at(0, 1, 9, 2)], Comparison::Prefix),
            (vec![at(0, 1, 9, 5), at(48, 2, 4, 7)], Comparison::Prefix),
            (vec![at(48, 2, 4, 7), at(64, 3, 1, 9)], Comparison::Prefix),
            (vec![at(0, 1, 9, 6)], diverged(at(0, 1, 9, 5))),
            (vec![at(0, 1, 9, 5), at(48, 2, 5, 0)], diverged(at(48, 2, 4, 7))),
            (vec![at(0, 1, 9, 2), at(32, 4, 1, 0)], diverged(at(0, 1, 9, 2))),
            (vec![at(48, 2, 4, 7), at(64, 4, 1, 0)], diverged(at(48, 2, 4, 7))),
            (vec![at(0, 2, 1, 0)], diverged(Position::EARLIEST)),
        ];
        for (own, expected) in cases {
            assert_eq!(compare(&own, &offer), expected, "{own:?}");
        }
    }
}
