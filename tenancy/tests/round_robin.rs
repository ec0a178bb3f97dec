//! Tests of deficit round robin scheduling.

use proptest::prelude::*;
use tenancy::DeficitRoundRobin;

const QUANTUM: u32 = 100;

/// Serves one item, which is its own cost.
fn serve(drr: &mut DeficitRoundRobin<usize, u64>) -> Option<(usize, u64)> {
    let (class, cost) = drr.pop()?;
    drr.charge(class, cost);
    Some((class, cost))
}

proptest! {
    #[test]
    fn classes_are_served_by_weight_whatever_their_items_cost(classes in prop::collection::vec((1..5u32, 1..900u64), 2..6)) {
        let mut drr = DeficitRoundRobin::new(QUANTUM);
        for (class, (weight, cost)) in classes.iter().enumerate() {
            drr.push(class, *weight, *cost);
        }
        let mut got = vec![0; classes.len()];
        for _ in 0..2_000 {
            // Each class queues one item at a time (I3).
            let (class, cost) = serve(&mut drr).unwrap();
            got[class] += cost;
            drr.push(class, classes[class].0, cost);
        }
        let each: Vec<u64> = got.iter().zip(&classes).map(|(got, (weight, _))| got / u64::from(*weight)).collect();
        let spread = each.iter().max().unwrap() - each.iter().min().unwrap();
        prop_assert!(spread <= 900 + 2 * u64::from(QUANTUM), "DeficitRoundRobin I2: {each:?}");
    }
}

#[test]
fn a_newly_active_class_goes_before_a_flood_and_each_keeps_its_order() {
    let mut drr = DeficitRoundRobin::new(QUANTUM);
    (200..300).for_each(|cost| drr.push(0, 1, cost));
    assert_eq!(serve(&mut drr), Some((0, 200)));
    drr.push(1, 1, 7);
    drr.push(1, 1, 8);
    assert_eq!([(); 3].map(|()| serve(&mut drr).unwrap()), [(1, 7), (1, 8), (0, 201)], "DeficitRoundRobin I1");
    assert_eq!(drr.take_overdue(|cost| *cost < 204), [(0, 202), (0, 203)]);
    assert_eq!((drr.len(), drr.has_waiting(0), drr.has_waiting(1)), (96, true, false));
}

#[test]
fn an_absurd_cost_is_paid_off() {
    let mut drr = DeficitRoundRobin::new(QUANTUM);
    drr.push(0, 1, u64::MAX);
    drr.push(0, 1, 1);
    assert_eq!([(); 3].map(|()| serve(&mut drr)), [Some((0, u64::MAX)), Some((0, 1)), None]);
}
