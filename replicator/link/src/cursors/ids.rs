//! Message ids that keep growing when a consumer moves to another region (ADR 0023).
//!
//! Clients discard messages whose id is at or below their cumulative acknowledgement. A message id is therefore a position plus a
//! *generation*, and ids sort by generation, then region, then position. Generation 0 is the plain position. A region that takes
//! over a consumer picks a generation whose ids sort above all that the topic's consumers may have seen ([`IdClaim`]).
//!
//! **Invariants**
//! - I1  an id decodes to its generation and position without any state. In tenure 0, both of its numbers are below 2^53.
//! - I2  ids sort by generation first, and like their positions within one generation.
//! - I3  a claim never decreases, and claims merge to the same value in any order.
//! - I4  the ids of a later tenure's positions have the number of the next tenure, and a mark in the entry id.
//!
//! **Out of scope**  Sending claims to other regions (`announce`); which subscriptions use them, and storing them (`broker`).

use base::{LEDGER_COUNTER_BITS, LedgerId, Position, RegionId, Tenure};
use serde::{Deserialize, Serialize};

/// Bits of a ledger id: the region number and the counter.
const LEDGER_BITS: u32 = LEDGER_COUNTER_BITS + 8;
/// Bits of an integer that JSON parsers keep exactly.
const SAFE_BITS: u32 = 53;
/// Low bits of an encoded entry id: the entry number plus one, so that "before the first entry" is representable.
const ENTRY_BITS: u32 = 32;
/// Low bits of the ledger id that move into the encoded entry id, to make room for the generation.
const MOVED_BITS: u32 = SAFE_BITS - ENTRY_BITS;
/// Bits of the ledger id that stay in the encoded ledger id, below the generation.
const KEPT_BITS: u32 = LEDGER_BITS - MOVED_BITS;
/// The highest generation that fits: about 65 million.
pub(crate) const GENERATION_MAX: u32 = (1 << (SAFE_BITS - KEPT_BITS)) - (1 << MOVED_BITS);
/// Set in the entry id of a later tenure's encoded position (I4).
const TENURE_MARK: i64 = 1 << SAFE_BITS;
/// Generations skipped per failover, to pass the claims that the lost region made and could not announce.
const FAILOVER_SKIP: u32 = 256;
/// Failovers that one claim accounts for. With [`FAILOVER_SKIP`] it bounds how far one request can raise a claim.
const FAILOVERS_MAX: u32 = 16;

fn low_bits(value: u64, bits: u32) -> u64 {
    value & ((1 << bits) - 1)
}

/// Whether a region can have assigned this position. "Earliest" and "latest" are no such positions.
fn is_assigned(position: Position) -> bool {
    let tenure = position.ledger.0 >> LEDGER_BITS;
    let later = u64::from(Tenure::FIRST_AFTER_MOVE.0)..u64::from(Tenure::MAX.0);
    (tenure == 0 || later.contains(&tenure)) && position.ledger.region().0 != 0
}

/// The id of a position in a generation.
fn encode_id(generation: u32, position: Position) -> Position {
    if generation == 0 || !is_assigned(position) {
        return position;
    }
    let Ok(entry) = u32::try_from(position.entry.0.saturating_add(1)) else { return position };
    let tenure = position.ledger.0 >> LEDGER_BITS;
    let address = low_bits(position.ledger.0, LEDGER_BITS);
    // Only tenure 0 is followed by unused numbers.
    let (generation, mark) = if tenure == 0 { (generation, 0) } else { (generation.min(1 << MOVED_BITS), TENURE_MARK) };
    let ledger = ((tenure + 1) << LEDGER_BITS) + (u64::from(generation - 1) << KEPT_BITS | address >> MOVED_BITS);
    let entry = low_bits(address, MOVED_BITS) << ENTRY_BITS | u64::from(entry);
    Position::new(LedgerId(ledger), entry.cast_signed() | mark)
}

/// The generation of an id, and the position that it names in the region that gave it out (I1).
pub fn decode_id(id: Position) -> (u32, Position) {
    let is_marked = (TENURE_MARK..2 * TENURE_MARK).contains(&id.entry.0);
    let (tenure, entry) = match id.ledger.0 {
        ledger if (1 << LEDGER_BITS..1 << SAFE_BITS).contains(&ledger) => (0, id.entry.0),
        ledger if is_marked && ledger >= 1 << SAFE_BITS => ((ledger >> LEDGER_BITS) - 1, id.entry.0 - TENURE_MARK), // I4
        _ => return (0, id),
    };
    let high = id.ledger.0 - ((tenure + 1) << LEDGER_BITS);
    let low = entry.clamp(0, (1 << SAFE_BITS) - 1).cast_unsigned();
    let ledger = LedgerId(tenure << LEDGER_BITS | low_bits(high, KEPT_BITS) << MOVED_BITS | low >> ENTRY_BITS);
    let generation = u32::try_from(high >> KEPT_BITS).map_or(GENERATION_MAX, |before| before + 1);
    (generation, Position::new(ledger, low_bits(low, ENTRY_BITS).cast_signed() - 1))
}

/// All ids that one region gives out in one generation. Ranges sort as their ids do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct IdRange {
    pub generation: u32,
    pub region: RegionId,
}

impl IdRange {
    /// The range of an id; `None` for ids that no region gives out.
    pub fn of(id: Position) -> Option<Self> {
        let (generation, position) = decode_id(id);
        is_assigned(position).then(|| Self { generation, region: position.ledger.region() })
    }

    /// The lowest range of `region` that is not below this one.
    #[must_use]
    pub fn continued_in(self, region: RegionId) -> Self {
        let generation = self.generation.saturating_add(u32::from(region < self.region));
        Self { generation: generation.min(GENERATION_MAX), region }
    }
}

/// The highest range in which a topic's durable subscriptions may have delivered, in any region.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IdClaim {
    pub range: IdRange,
    /// The namespace's last failover that `range` accounts for.
    pub term: u64,
}

impl IdClaim {
    /// The claim under which `region` serves a consumer that may come from any other region, in the namespace's current `term`.
    #[must_use]
    pub fn taken_by(self, region: RegionId, term: u64) -> Self {
        let failovers = u32::try_from(term.saturating_sub(self.term)).unwrap_or(u32::MAX).min(FAILOVERS_MAX);
        let generation = self.range.generation.saturating_add(failovers * FAILOVER_SKIP);
        self.merged(Self { range: IdRange { generation, ..self.range }.continued_in(region), term })
    }

    /// I3
    #[must_use]
    pub fn merged(self, other: Self) -> Self {
        Self { range: self.range.max(other.range), term: self.term.max(other.term) }
    }

    /// The claim that also covers an id from a client; `None` when the id is too far ahead to have been given out for this topic.
    pub fn covering(self, range: IdRange) -> Option<Self> {
        let is_plausible = range.generation.saturating_sub(self.range.generation) <= FAILOVERS_MAX * FAILOVER_SKIP;
        is_plausible.then(|| self.merged(Self { range, term: 0 }))
    }
}

/// The ids under which one subscription delivers its entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IdMapping {
    pub generation: u32,
    /// The generation does not apply to the positions from this tenure on, which are the same in every region.
    pub plain_from: Option<Tenure>,
    /// The entry at which a seek or a reader started, and the id by which the client named it.
    start: Option<(Position, Position)>,
}

base::untouched!(IdMapping);

impl IdMapping {
    /// The id of the entry at `position`.
    pub fn id_of(&self, position: Position) -> Position {
        match self.start {
            Some((start, id)) if start == position => id,
            _ if self.plain_from.is_some_and(|tenure| position.ledger.tenure() >= tenure) => position,
            _ => encode_id(self.generation, position),
        }
    }

    /// Delivers the entry at `position` under the client's own `id` for it. The protocol does not say whether a start is inclusive:
    /// the client drops the first message itself, and only if it recognises the id.
    pub fn start_at(&mut self, position: Position, id: Position) {
        self.start = Some((position, id));
    }

    /// Called when the cursor is reset.
    pub fn forget_start(&mut self) {
        self.start = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn generation() -> impl Strategy<Value = u32> {
        prop_oneof![0..3_u32, 0..=GENERATION_MAX, Just(GENERATION_MAX)]
    }

    fn position() -> impl Strategy<Value = Position> {
        let counter = prop_oneof![0..3_u64, (1 << MOVED_BITS) - 2..(1_u64 << MOVED_BITS) + 2, 0..1_u64 << 40];
        let entry = prop_oneof![-1..3_i64, 0..i64::from(u32::MAX)];
        (prop_oneof![1..3_u8, 1..=255_u8], counter, entry)
            .prop_map(|(region, counter, entry)| Position::new(LedgerId::compose(RegionId(region), counter), entry))
    }

    proptest! {
        #[test]
        fn ids_decode_and_sort_by_generation_then_position(a in (generation(), position()), b in (generation(), position())) {
            let id = encode_id(a.0, a.1);
            let other = encode_id(b.0, b.1);
            prop_assert_eq!(decode_id(id), a, "I1");
            prop_assert!(id.ledger.0 < 1 << 53 && id.entry.0 < 1 << 53, "I1");
            prop_assert_eq!(id.cmp(&other), a.cmp(&b), "I2");
            if a.1.entry.0 >= 0 {
                prop_assert_eq!(decode_id(id.previous()), (a.0, a.1.previous()), "clients subtract one to resume");
            }
        }

        #[test]
        fn each_move_gives_ids_above_those_of_the_region_before(moves in prop::collection::vec((1..5_u8, 0..2_u64), 1..200)) {
            let mut claim = IdClaim::default();
            let mut term = 0;
            for (region, failovers) in moves {
                term += failovers;
                let next = claim.taken_by(RegionId(region), term);
                prop_assert!(next.range >= claim.range && next.range.region == RegionId(region), "I3");
                prop_assert_eq!((claim.merged(next), next.merged(claim)), (next, next), "I3");
                prop_assert_eq!(next.taken_by(RegionId(region), term), next, "a reconnect changes no id");
                claim = next;
            }
        }
    }

    #[test]
    fn earliest_and_latest_are_the_same_in_every_generation() {
        for id in [Position::EARLIEST, Position::LATEST] {
            assert_eq!((encode_id(7, id), decode_id(id), IdRange::of(id)), (id, (0, id), None));
        }
    }

    #[test]
    fn a_failover_passes_claims_that_were_never_announced() {
        let known = IdClaim::default().taken_by(RegionId(1), 0);
        let unannounced = [3, 2, 3, 2].into_iter().fold(known, |claim, region| claim.taken_by(RegionId(region), 0));
        assert!(known.taken_by(RegionId(1), 1).range > unannounced.range);
    }

    #[test]
    fn an_invented_id_does_not_use_up_the_generations() {
        let range = |generation| IdRange { generation, region: RegionId(2) };
        assert_eq!(IdClaim::default().covering(range(3)).map(|claim| claim.range), Some(range(3)));
        assert_eq!(IdClaim::default().covering(range(GENERATION_MAX)), None);
    }
}
