//! Moves a run from phase to phase.

use super::{Event, Phase, World, eviction, gateways, memory, moves, objects, operations};
use crate::queue::{MS, SECOND, Time};

/// A world that is not quiescent this long after the faults is stuck.
const QUIESCE_WITHIN: Time = 240 * SECOND;
/// How long the clients work after the planned faults, at most.
const DRILLS_WITHIN: Time = 150 * SECOND;
/// Subscribing takes at most so long without faults.
const CONNECT_WITHIN: Time = 60 * SECOND;

impl World {
    pub(super) fn check_phase(&mut self) {
        objects::poll(self);
        moves::track(self);
        self.check_promise();
        if self.phase != Phase::Connecting {
            operations::advance(self);
        }
        if self.injector.bug.is_none() && !matches!(self.phase, Phase::Collecting { .. }) {
            self.record_usage();
        }
        self.apps.has_input = true;
        let is_done = match self.phase {
            Phase::Healed { .. } => {
                self.apps.is_finished()
                    && self.operations.unfinished().is_none()
                    && self.is_fully_replicated()
                    && self.is_settled()
                    && self.has_changed_protection()
                    && self.is_mirrored()
                    && self.is_quiescent()
                    && self.under_replicated().is_none()
                    && self.has_read_recreated_topic()
                    && objects::backlog(self).is_none()
                    && gateways::wrong_gateways(self).is_none()
                    && self.has_removed_lost_region()
                    && self.has_rebuilt_wiped_region()
                    // A reader that has had a message in a tail may have yet to get it as a late one.
                    && (!self.history.has_copies || crate::check::regions_agree(&self.history))
            }
            Phase::Moving { since } => self.has_moved(since),
            Phase::ReadBack { .. } => self.has_read_back(),
            _ => false,
        };
        match self.phase {
            Phase::Connecting if self.subscribed() && self.apps.is_ready() && gateways::are_ready(self) => {
                let until = self.now + self.options.faults_for;
                self.phase = Phase::Faults { until };
                self.trace.record(self.now, format_args!("phase faults"));
                self.plan_faults(until);
                self.plan_late(until);
                objects::plan_outages(self, until);
                for client in 0..self.clients.len() {
                    if !self.late.waits(client) && !self.recreation.readers.contains(&client) {
                        self.wake_at(client, self.now);
                    }
                }
            }
            Phase::Connecting if self.now > CONNECT_WITHIN => self.give_up("subscribing did not end"),
            Phase::Faults { until } if self.awaits_drills() && self.now - until > DRILLS_WITHIN => {
                self.give_up("the drills did not end")
            }
            Phase::Faults { until } if self.now >= until && !self.awaits_drills() => {
                self.trace.record(self.now, format_args!("phase healed"));
                self.phase = Phase::Healed { since: self.now };
            }
            // Each operation has its own time limit.
            Phase::Healed { .. } if self.operations.is_within_time(self.now) => {
                self.phase = Phase::Healed { since: self.now }
            }
            // Applications read back by themselves, and their history does not show usage.
            Phase::Healed { .. } if is_done && self.options.has_apps() => finish(self),
            Phase::Healed { .. } if is_done && self.options.reads_back() => self.begin_read_back(),
            // Usage may or may not include the lost messages.
            Phase::ReadBack { .. } if is_done && self.options.loses_cached_writes() => finish(self),
            Phase::Healed { .. } if is_done && self.late.has_movers() => {
                self.begin_moving();
                self.trace.record(self.now, format_args!("phase moving"));
                self.phase = Phase::Moving { since: self.now };
            }
            Phase::Healed { .. } | Phase::Moving { .. } | Phase::ReadBack { .. } if is_done => self.begin_counting(),
            Phase::Counting { since, next } if self.now >= next => self.poll_usage(since),
            Phase::Collecting { since, next } if self.now >= next => objects::poll_collection(self, since),
            Phase::Healed { since } | Phase::Moving { since } | Phase::ReadBack { since }
                if self.now - since > QUIESCE_WITHIN =>
            {
                self.give_up("the world did not become quiescent")
            }
            _ => (),
        }
        if self.phase != Phase::Connecting {
            self.start_late_producers();
        }
        memory::update(self);
        eviction::update(self);
        self.queue.schedule(self.now + 100 * MS, Event::CheckPhase);
    }
}

/// The clients' history is complete.
pub(super) fn finish(world: &mut World) {
    super::usage::record_freed(world);
    match world.options.offload {
        Some(_) => objects::begin_collecting(world),
        None => world.phase = Phase::Over,
    }
}
