//! Who is served next.

use proptest::prelude::*;
use tenancy::Turns;

const QUANTUM: u32 = 100;

/// Serves one item, which is its own cost.
fn serve(turns: &mut Turns<usize, u64>) -> Option<(usize, u64)> {
    let (payer, cost) = turns.pop()?;
    turns.charge(payer, cost);
    Some((payer, cost))
}

proptest! {
    #[test]
    fn payers_get_through_by_weight_whatever_their_items_cost(payers in prop::collection::vec((1..5u32, 1..900u64), 2..6)) {
        let mut turns = Turns::new(QUANTUM);
        for (payer, (weight, cost)) in payers.iter().enumerate() {
            turns.push(payer, *weight, *cost);
        }
        let mut got = vec![0; payers.len()];
        for _ in 0..2_000 {
            // Each asks for one thing at a time (I3).
            let (payer, cost) = serve(&mut turns).unwrap();
            got[payer] += cost;
            turns.push(payer, payers[payer].0, cost);
        }
        let each: Vec<u64> = got.iter().zip(&payers).map(|(got, (weight, _))| got / u64::from(*weight)).collect();
        let spread = each.iter().max().unwrap() - each.iter().min().unwrap();
        prop_assert!(spread <= 900 + 2 * u64::from(QUANTUM), "Turns I2: {each:?}");
    }
}

#[test]
fn who_was_away_goes_before_a_flood_and_each_keeps_its_order() {
    let mut turns = Turns::new(QUANTUM);
    (200..300).for_each(|cost| turns.push(0, 1, cost));
    assert_eq!(serve(&mut turns), Some((0, 200)));
    turns.push(1, 1, 7);
    turns.push(1, 1, 8);
    assert_eq!([(); 3].map(|()| serve(&mut turns).unwrap()), [(1, 7), (1, 8), (0, 201)], "Turns I1");
    assert_eq!(turns.take_overdue(|cost| *cost < 204), [(0, 202), (0, 203)]);
    assert_eq!((turns.len(), turns.has_waiting(0), turns.has_waiting(1)), (96, true, false));
}

#[test]
fn an_absurd_cost_is_paid_off() {
    let mut turns = Turns::new(QUANTUM);
    turns.push(0, 1, u64::MAX);
    turns.push(0, 1, 1);
    assert_eq!([(); 3].map(|()| serve(&mut turns)), [Some((0, u64::MAX)), Some((0, 1)), None]);
}
