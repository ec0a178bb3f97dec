//! Three nodes with one rate, over simulated seconds.

use base::{Mono, NodeId};
use std::time::Duration;
use tenancy::{Rate, SharedRate};

const ALL: u32 = 1_000;

struct Region {
    nodes: [SharedRate; 3],
    now: Mono,
    batch: u32,
    silent: Option<usize>,
}

impl Region {
    fn new(rate: Rate, batch: u32) -> Self {
        let mut nodes = [Mono(0); 3].map(SharedRate::new);
        nodes.iter_mut().for_each(|node| node.reconfigure(Mono(0), rate));
        Self { nodes, now: Mono(0), batch, silent: None }
    }

    /// Messages of 100 bytes that pass on each node, given the batches offered per second. Reports are staggered.
    fn run(&mut self, seconds: u32, offered: [u32; 3]) -> [u32; 3] {
        let mut passed = [0; 3];
        for ms in 0..seconds * 1_000 {
            self.now = self.now + Duration::from_millis(1);
            for (index, phase) in [300, 600, 999].into_iter().enumerate() {
                let node = &mut self.nodes[index];
                if ms * offered[index] % 1_000 < offered[index] && node.wait_until(self.now) <= self.now {
                    node.reserve(self.now, self.batch, u64::from(self.batch) * 100);
                    passed[index] += self.batch;
                }
                if ms % 1_000 == phase && self.silent != Some(index) {
                    let used = node.take_report(self.now);
                    for other in [1, 2] {
                        self.nodes[(index + other) % 3].handle_report(self.now, (None, NodeId(index as u64)), used);
                    }
                }
            }
        }
        passed
    }
}

#[track_caller]
fn assert_near(passed: [u32; 3], expected: [u32; 3]) {
    let is_near = passed.iter().zip(expected).all(|(passed, expected)| passed.abs_diff(expected) <= expected / 50);
    assert!(is_near, "{passed:?} is not within 2 % of {expected:?}");
}

#[test]
fn i2_shares_follow_use_and_add_up_to_the_rate() {
    for rate in [Rate::messages_per_s(600), Rate::bytes_per_s(60_000)] {
        let mut region = Region::new(rate, 1);
        for (offered, expected) in [
            ([ALL, 0, 0], [6_000, 0, 0]),
            ([ALL, ALL, ALL], [2_000; 3]),
            ([100, ALL, ALL], [1_000, 2_500, 2_500]),
            ([0, 50, ALL], [0, 500, 5_500]),
        ] {
            region.run(4, offered);
            assert_near(region.run(10, offered), expected);
        }
    }
}

#[test]
fn i1_a_node_that_begins_has_an_even_share_at_once() {
    let mut region = Region::new(Rate::messages_per_s(600), 1);
    region.run(3, [ALL, 0, 0]);
    assert!((300..=310).contains(&region.run(1, [ALL, ALL, 0])[1]));
}

#[test]
fn i3_the_share_of_a_silent_node_returns() {
    let mut region = Region::new(Rate::messages_per_s(600), 1);
    region.run(3, [ALL; 3]);
    region.silent = Some(2);
    region.run(5, [ALL, ALL, 0]);
    assert_near(region.run(10, [ALL, ALL, 0]), [3_000, 3_000, 0]);
}

#[test]
fn a_rate_below_the_number_of_nodes_and_batches_worth_seconds_are_shared_too() {
    for (rate, batch) in [(1, 1), (100, 150)] {
        let mut region = Region::new(Rate::messages_per_s(rate.into()), batch);
        region.run(10, [ALL; 3]);
        assert_near(region.run(270, [ALL; 3]), [90 * rate; 3]);
    }
}
