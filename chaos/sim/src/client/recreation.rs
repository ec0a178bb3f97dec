//! A consumer's script: delete the replicated subscription and create it again from the earliest message, several times.
//!
//! **States**  Consuming → (sometimes DeletingReplica, in the other region →) Deleting → Consuming the next incarnation. A deletion
//! is repeated until it is confirmed. The history names each incarnation as a subscription of its own (`history::incarnation`).

use super::ConsumerPlan;
use crate::history::incarnation;
use base::Rng;

/// Percentage of the consumer's idle rounds that end an incarnation.
const END_CHANCE: u64 = 30;
/// Percentage of incarnations that are deleted in both regions. The others leave a replica with their acks.
const BOTH_CHANCE: u64 = 50;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Consuming { has_acked: bool },
    DeletingReplica,
    Deleting,
}

#[derive(Debug)]
pub struct Recreation {
    /// The region of the consumer, and that of the replica.
    regions: (usize, usize),
    incarnation: u64,
    last: u64,
    stage: Stage,
    rng: Rng,
}

impl Recreation {
    /// The incarnation `last` is not deleted.
    pub fn new(regions: (usize, usize), last: u64, rng: Rng) -> Self {
        Self { regions, incarnation: 0, last, stage: Stage::Consuming { has_acked: false }, rng }
    }

    pub(super) fn is_done(&self) -> bool {
        self.incarnation == self.last
    }

    /// The consumer subscribes only in order to unsubscribe.
    pub(super) fn is_deleting(&self) -> bool {
        !matches!(self.stage, Stage::Consuming { .. })
    }

    pub(super) fn record_ack(&mut self) {
        if let Stage::Consuming { has_acked } = &mut self.stage {
            *has_acked = true;
        }
    }

    /// Perhaps ends the incarnation; the consumer then reconnects with the changed plan.
    pub(super) fn try_end(&mut self, plan: &mut ConsumerPlan) -> bool {
        if self.is_done() || self.stage != (Stage::Consuming { has_acked: true }) || !self.rng.percent(END_CHANCE) {
            return false;
        }
        let stage = if self.rng.percent(BOTH_CHANCE) { Stage::DeletingReplica } else { Stage::Deleting };
        self.enter(stage, plan);
        true
    }

    /// A deletion was confirmed; the consumer reconnects with the changed plan.
    pub(super) fn handle_deleted(&mut self, plan: &mut ConsumerPlan) {
        if self.stage == Stage::DeletingReplica {
            return self.enter(Stage::Deleting, plan);
        }
        self.incarnation += 1;
        plan.sub.name = incarnation(self.incarnation);
        self.enter(Stage::Consuming { has_acked: false }, plan);
    }

    fn enter(&mut self, stage: Stage, plan: &mut ConsumerPlan) {
        self.stage = stage;
        // Where the replica is missing, the visit must not create a replicated subscription of its own.
        plan.replicated = stage != Stage::DeletingReplica;
        plan.region = if plan.replicated { self.regions.0 } else { self.regions.1 };
    }
}
