//! Relay tests for regions that are not fully meshed: random connections, cuts, crashes, losses, and any final topology.

use crate::net::{FaultRates, Net};
use base::Rng;
use std::collections::BTreeSet;

const CUTS: FaultRates =
    FaultRates { steps: 600, change_one_in: 30, crash_one_in: 150, lose: 0, repeat: 0, choose: 20 };

/// A random spanning tree over all regions.
fn tree(seed: u64, regions: usize) -> Vec<(usize, usize)> {
    let mut rng = Rng::new(seed).fork("tree");
    (1..regions).map(|at| (rng.below(at as u64) as usize, at)).collect()
}

fn run_seeds(first: u64, count: u64, weather: FaultRates) {
    for seed in first..first + count {
        let regions = 3 + (seed % 4) as usize;
        if let Err(violation) = Net::new(seed, regions, weather).run(&tree(seed, regions)) {
            panic!("seed {seed} with {regions} regions: {violation}");
        }
    }
}

#[test]
fn everything_arrives_over_any_spanning_tree_after_cuts_and_crashes() {
    run_seeds(1, 60, CUTS);
}

#[test]
fn lost_or_duplicated_relay_frames_lose_no_message() {
    run_seeds(10_000, 60, FaultRates { lose: 3, repeat: 5, ..CUTS });
}

/// Every region publishes; returns the entry bytes on each connection as a fraction of all entry bytes.
fn shares(edges: &[(usize, usize)], regions: usize) -> Vec<f64> {
    let mut net = Net::new(1, regions, FaultRates { steps: 0, ..CUTS });
    assert_eq!(net.heal(edges), Ok(()));
    for _ in 0..20 {
        (0..regions).for_each(|at| net.publish(at, 1_000, None));
        assert_eq!(net.heal(edges), Ok(()));
    }
    let all = (20 * regions * 1_000) as f64;
    edges.iter().map(|(a, b)| net.bytes_by_edge[&(*a.min(b), *a.max(b))] as f64 / all).collect()
}

#[test]
fn an_entry_crosses_each_connection_once_however_many_regions_lie_behind_it() {
    for (edges, regions) in
        [(vec![(0, 1), (1, 2), (2, 3)], 4), (vec![(0, 1), (0, 2), (0, 3), (0, 4)], 5), (tree(5, 6), 6)]
    {
        let shares = shares(&edges, regions);
        assert!(shares.iter().all(|share| *share < 1.1), "{edges:?}: {shares:?}");
    }
    let ring = shares(&[(0, 1), (1, 2), (2, 3), (0, 3)], 4);
    assert!(ring.iter().sum::<f64>() < 1.1 * 3.0, "three others get each entry: {ring:?}");
}

#[test]
fn a_message_for_one_region_passes_the_others_and_stays_in_none() {
    let mut net = Net::new(1, 4, FaultRates { steps: 0, ..CUTS });
    net.publish(0, 10, Some(BTreeSet::from([3])));
    net.publish(0, 10, None);
    assert_eq!(net.heal(&[(0, 1), (1, 2), (2, 3)]), Ok(()));
    assert_eq!(net.replica_sizes(0), [1, 1, 2], "of two messages");
}
