//! Repairs that the leader assigns to the workers of other nodes.

use super::super::assignments::{Assignments, JOBS_PER_WORKER};
use super::super::protocol::{Job, WORKER_FORMAT, Work};
use super::*;

impl World {
    /// Starts an incarnation of a node with a worker.
    fn start_worker(&mut self, node: u64, incarnation: u64) {
        let node = NodeId(node);
        let value = NodeRecord { incarnation, newest_format: Some(WORKER_FORMAT), ..NodeRecord::default() }.encode();
        self.workers.insert(node, (new_auditor(), View::new(node, incarnation)));
        self.write(Write::Put { key: keys::node_key(node), value });
        self.write(Write::Put { key: keys::alive_key(node), value: AliveRecord { incarnation }.encode() });
    }

    fn worker_stats(&self, node: u64) -> AuditStats {
        self.workers[&NodeId(node)].0.stats()
    }
}

/// Node 3 has been copying a ledger for two of twenty seconds.
fn in_mid_copy() -> World {
    let mut world = World::new(3);
    world.start_worker(3, 1);
    world.ledger(100, &[NodeId(1), NodeId(2), VACANT], 2_000);
    world.run(2);
    let stats = world.worker_stats(3);
    assert_eq!((stats.repairs_running, stats.repair_bytes_per_s_max), (1, RATE));
    assert!((RATE..=2 * RATE).contains(&stats.repaired_bytes_total), "{stats:?}");
    world
}

fn assert_completes(world: &mut World) {
    assert_eq!(world.metadata(100).fragments[0].bookies[2], VACANT, "the copy is incomplete");
    world.run(60);
    assert_eq!(world.metadata(100).fragments[0].bookies, nodes([1, 2, 3]));
    assert_eq!((world.bookies[&NodeId(3)].len(), world.auditor.stats().ledgers), (2_000, 0));
}

#[test]
fn each_target_copies_its_own_replicas_and_the_leader_those_of_an_older_node() {
    let mut world = World::new(5);
    world.auditor.set_options(AuditorOptions::new(GRACE, 0));
    [3, 4].into_iter().for_each(|node| world.start_worker(node, 1));
    (100..400).for_each(|ledger| world.ledger(ledger, &[NodeId(1), NodeId(2), VACANT], 2));
    world.run(1);
    let copied =
        [world.worker_stats(3), world.worker_stats(4), world.auditor.stats()].map(|stats| stats.repaired_entries_total);
    assert_eq!(copied, nodes([3, 4, 5]).map(|node| world.bookies[&node].len() as u64));
    assert!(!copied.contains(&0));
    assert_eq!((world.auditor.stats().ledgers, world.auditor.stats().repaired_ledgers_total), (0, 300));
}

#[test]
fn a_bookie_in_limbo_refills_itself() {
    let mut world = World::new(3);
    world.start_worker(3, 1);
    for ledger in 100..300 {
        world.ledger(ledger, &nodes([1, 2, 3]), 2);
        world.marks.insert((NodeId(3), LedgerId(ledger)), 1);
    }
    world.bookies.insert(NodeId(3), BTreeMap::new());
    world.run(6);
    assert_eq!((world.worker_stats(3).repaired_entries_total, world.marks.len()), (400, 0));
}

#[test]
fn jobs_run_in_parallel_and_divide_a_set_rate() {
    let mut world = World::new(3);
    [2, 3].into_iter().for_each(|node| world.start_worker(node, 1));
    world.ledger(100, &nodes([1, 2, 3]), 1);
    for (limit, jobs) in [(None, 2 * JOBS_PER_WORKER), (Some(60 << 20), 3), (Some(1_000), 1)] {
        let mut assignments = Assignments::default();
        let mut out = Outbox::new();
        for number in 0..20 {
            let work = Work::Refill { bookie: NodeId(2 + number / 10), loss: 1, missing: Vec::new() };
            let job = Job { ledger: LedgerId(number), metadata: world.metadata(100), version: 1, work };
            assignments.push(job, None, &world.view);
            assignments.dispatch(Mono(0), limit, &world.view, &mut out);
        }
        let mut rates = BTreeMap::new();
        for (_, message) in out {
            if let Message::Assign { id, bytes_per_s, .. } | Message::Renew { id, bytes_per_s } = message {
                rates.insert(id, bytes_per_s);
            }
        }
        assert_eq!((rates.len(), rates.into_values().sum::<Option<u64>>()), (jobs, limit), "Assignments I1, I2");
    }
}

#[test]
fn a_job_ends_with_its_lease_and_the_next_leader_has_only_the_rest_copied() {
    let mut world = in_mid_copy();
    world.auditor.set_leading(world.now, false, &world.view);
    world.run(5);
    assert_eq!(world.next_deadline(), None, "Worker I1");
    world.lead();
    assert_completes(&mut world);
    assert_eq!(world.worker_stats(3).repaired_entries_total, 2_000);
}

#[test]
fn a_restarted_worker_gets_its_job_again() {
    let mut world = in_mid_copy();
    world.start_worker(3, 2);
    assert_completes(&mut world);
}

#[test]
fn lost_messages_only_delay_a_repair() {
    for lost in [1, 7, 25] {
        let mut world = in_mid_copy();
        world.messages_to_lose = lost;
        assert_completes(&mut world);
    }
}
