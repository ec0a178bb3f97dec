//! Recovery scenarios: the first region fails and comes back, while producers restart under the same names.
//!
//! **Out of scope**  Checking (`check::recovery`).

use super::{Event, Fault, World};
use crate::bugs::Bug;
use crate::client::Client;
use crate::history::Restored;
use crate::options::Recovery;
use crate::queue::{MS, SECOND, Time};

/// The region that fails, and its only host.
const FAILED: usize = 0;
const OTHER: usize = 1;

/// One step of a recovery.
#[derive(Clone, Copy, Debug)]
pub enum RecoveryStep {
    /// The failed region's producers restart, in another region if one is given.
    RestartProducers {
        region: Option<usize>,
    },
    /// They reconnect to this region and keep their sequence ids.
    MoveProducers {
        region: usize,
    },
    CopyDisk {
        restore_after: Time,
    },
    RestoreDisk,
}

impl World {
    pub(super) fn prepare_recovery(&mut self) {
        self.history.is_recovery = self.options.geo.recovery.is_some();
        let offset_ms = self.injector.bug.map_or(0, Bug::clock_offset_ms);
        self.hosts.iter_mut().for_each(|host| host.wall_jump(offset_ms));
    }

    pub(super) fn plan_recovery(&mut self, from: Time, until: Time) {
        let Some(recovery) = self.options.geo.recovery else { return };
        let mut rng = self.rng.nemesis.fork("recovery");
        let step = Fault::Recovery;
        // Long enough for regions to connect again after a crash, and to replicate something.
        let start = from + rng.range(SECOND, 2 * SECOND);
        let lasts = rng.range(5 * SECOND, 7 * SECOND);
        let fails = start + lasts;
        let back = rng.range(2 * SECOND, 4 * SECOND);
        let mut faults = match recovery {
            Recovery::Failback => vec![
                (start, Fault::Cut { link: 0, for_time: lasts + back }),
                (fails, Fault::Crash { host: FAILED, down_for: rng.range(10 * MS, back) }),
                (fails, step(RecoveryStep::RestartProducers { region: Some(OTHER) })),
                (
                    fails + rng.below(2 * back),
                    step(RecoveryStep::MoveProducers { region: if rng.percent(70) { FAILED } else { OTHER } }),
                ),
            ],
            Recovery::OldDisk => vec![
                (start, step(RecoveryStep::CopyDisk { restore_after: lasts })),
                (start + rng.below(SECOND), Fault::Crash { host: FAILED, down_for: 10 * MS }),
                (fails, Fault::Cut { link: 0, for_time: if rng.percent(70) { lasts + back } else { 0 } }),
                (fails + rng.below(6 * back), Fault::Crash { host: FAILED, down_for: 10 * MS }),
            ],
        };
        for _ in 0..rng.below(4) {
            faults.push((from + rng.below(until - from), step(RecoveryStep::RestartProducers { region: None })));
        }
        for (at, fault) in faults {
            self.queue.schedule(at, Event::Fault(fault));
        }
    }

    pub(super) fn on_recovery_step(&mut self, step: RecoveryStep) {
        match step {
            RecoveryStep::RestartProducers { region } => self.disconnect_producers(region, true),
            RecoveryStep::MoveProducers { region } => self.disconnect_producers(Some(region), false),
            RecoveryStep::CopyDisk { .. } if self.hosts[FAILED].process.is_none() => {
                self.queue.schedule(self.now + 100 * MS, Event::Fault(Fault::Recovery(step)));
            }
            RecoveryStep::CopyDisk { restore_after } => {
                self.hosts[FAILED].snapshot_disk();
                self.regions[FAILED].snapshot_metadata();
                self.history.restored = Some(Restored { region: FAILED, steps: self.step..0, times: self.now..0 });
                self.queue.schedule(self.now + restore_after, Event::Fault(Fault::Recovery(RecoveryStep::RestoreDisk)));
            }
            RecoveryStep::RestoreDisk => {
                self.put_old_disk(FAILED, 10 * MS);
                self.regions[FAILED].restore_metadata();
                let history = &mut self.history;
                if let Some(restored) = &mut history.restored {
                    restored.steps.end = self.step;
                    restored.times.end = self.now + 1;
                }
                // The snapshot does not record which of these the other region has.
                let sent = history.sent.iter().map(|sent| sent.message.clone());
                history.may_repeat.extend(sent.filter(|message| history.producers[message.producer].region == FAILED));
            }
        }
    }

    fn disconnect_producers(&mut self, region: Option<usize>, restarts: bool) {
        for client in 0..self.clients.len() {
            let Client::Producer(producer) = &mut self.clients[client] else { continue };
            if producer.first_region() != FAILED {
                continue;
            }
            producer.region = region.unwrap_or(producer.region);
            self.history.may_repeat.extend(producer.unanswered());
            if restarts {
                producer.restart();
            }
            self.on_fault(Fault::Kill { client });
        }
    }
}
