//! Random histories, checked against what the node has acknowledged.

use super::*;
use crate::memory_disk::Files;
use base::Rng;

const DISKS: usize = 3;
const STEPS: i64 = 150;

struct History {
    seed: u64,
    node: TestNode,
    stored: BTreeSet<(u64, i64)>,
    fenced: BTreeSet<u64>,
    old_copy: Files,
}

impl History {
    fn step(&mut self, step: i64, rng: &mut Rng) {
        let node = &mut self.node;
        let disk = rng.below(DISKS as u64) as usize;
        let ledger = 1 + step.unsigned_abs() / 20 + rng.below(3);
        match rng.below(40) {
            0..8 => node.send_add(ledger, step, rng.below(2) == 0),
            8 => node.send_fence(ledger),
            9..11 => node.fail(disk),
            11..14 => node.set_free(disk, rng.below(2) << 30),
            14 => self.old_copy = node.disks[disk].device.files.clone(),
            15 => self.repair(),
            16..19 => self.restart(rng),
            _ => _ = node.step(disk),
        }
        if self.node.is_stopped {
            self.node.restart();
        }
    }

    fn restart(&mut self, rng: &mut Rng) {
        let node = &mut self.node;
        for disk in 0..DISKS {
            match (rng.below(16), node.disks[disk].health) {
                (0, _) => node.replace(disk, Files::new()),
                (1, _) => node.replace(disk, self.old_copy.clone()),
                (2, _) if node.disks[disk].device.files.len() > 2 => _ = node.disks[disk].device.files.pop_first(),
                (8.., Health::Retired) => node.disks[disk].health = Health::Online,
                (8.., Health::Outdated) => node.replace(disk, node.disks[disk].device.files.clone()),
                _ => (),
            }
        }
        node.disks.rotate_left(1);
        node.restart();
    }

    /// Does the auditor's work, after which every entry is readable.
    fn repair(&mut self) {
        (0..DISKS).for_each(|disk| self.node.set_free(disk, 1 << 30));
        let limbo = self.node.limbo();
        self.record_responses();
        for ledger in limbo {
            for entry in self.node.missing(ledger, STEPS) {
                if self.stored.contains(&(ledger, entry)) {
                    assert_eq!(self.node.add(ledger, entry, true), AddOutcome::Stored, "seed {}", self.seed);
                }
            }
            self.node.lift(ledger);
        }
        assert!(self.node.limbo().is_empty(), "seed {}", self.seed);
        for &(ledger, entry) in &self.stored {
            assert!(matches!(self.node.read(ledger, entry), ReadOutcome::Entries(_)), "seed {}", self.seed);
        }
    }

    /// Only acknowledged entries are read, so no read may be denied.
    fn record_responses(&mut self) {
        for response in self.node.responses.drain(..) {
            match response {
                BookieResponse::Added { ledger, entry, outcome: AddOutcome::Stored, .. } => {
                    assert!(entry.0 < STEPS, "seed {}: fenced ledger {ledger} took an add", self.seed);
                    self.stored.insert((ledger.0, entry.0));
                }
                BookieResponse::Lac { ledger, outcome: LacOutcome::Lac { .. }, .. } => _ = self.fenced.insert(ledger.0),
                BookieResponse::Read {
                    ledger, outcome: ReadOutcome::NoSuchEntry | ReadOutcome::NoSuchLedger, ..
                } => {
                    panic!("seed {}: an entry of ledger {ledger} was denied", self.seed);
                }
                _ => (),
            }
        }
    }

    fn probe(&mut self) {
        self.record_responses();
        self.fenced.iter().for_each(|ledger| self.node.send_add(*ledger, STEPS, false));
        for &(ledger, entry) in &self.stored {
            if !self
                .node
                .set
                .disks
                .parts(LedgerId(ledger))
                .any(|(_, part)| part.has_entry(LedgerId(ledger), EntryId(entry)))
            {
                self.node.send_read(ledger, entry);
            }
        }
        self.record_responses();
    }
}

#[test]
fn no_entry_is_denied_and_no_fence_is_forgotten_whatever_happens_to_the_disks() {
    for seed in 0..500 {
        let mut rng = Rng::new(seed);
        let node = TestNode::new(DISKS);
        let mut history =
            History { seed, node, stored: BTreeSet::new(), fenced: BTreeSet::new(), old_copy: Files::new() };
        for step in 0..STEPS {
            history.step(step, &mut rng);
            history.probe();
        }
        history.repair();
    }
}
