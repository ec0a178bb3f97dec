//! History checkers. Pure: no state machines, no clock.
//!
//! **Tests**  `tests.rs`: each checker finds a fault injected into a correct history.

mod acks;
mod apps;
mod dispatch;
mod formats;
pub(crate) mod journals;
mod loads;
mod moved;
pub(crate) mod offload;
mod owners;
mod power_loss;
mod primary;
mod protected;
mod quota;
mod recovery;
mod recreated;
mod recreated_topic;
mod replicas;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tests_geo;
mod usage;

pub(crate) use apps::kafka;
pub(crate) use apps::{check_policies, check_splits, wrong_access};
pub(crate) use apps::{
    missing_delivery, missing_due_message, missing_latest_value, missing_mqtt_message, unconsumed_amqp_messages,
    unconsumed_input, wrongly_listed,
};
pub(crate) use moved::{is_missing_after_move, owed_messages};
pub(crate) use recovery::check_recovery;
pub(crate) use recreated_topic::recreated_missing;
pub(crate) use replicas::regions_agree;
pub(crate) use usage::check_usage;

use crate::history::History;
use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ViolationKind {
    /// A message with a receipt is not in a region's log, or a subscription never got it.
    Lost,
    /// A message is stored twice in a log.
    Duplicate,
    /// A message that no producer sent.
    Phantom,
    /// Messages of one producer are stored out of order.
    Order,
    /// Two regions hold different sequences of one origin.
    Divergence,
    /// One position shows two contents, or a receipt named another one.
    Position,
    /// An entry is not stored in the format, or with the bytes, that it was published in.
    Format,
    /// An exclusive consumer was sent entries out of order.
    DeliveryOrder,
    /// A confirmed acknowledgement was forgotten.
    AckForgotten,
    /// A seek did not redeliver everything.
    Seek,
    /// A region that is not the primary delivered messages.
    Fence,
    /// Two consumers of a subscription held the same entry or key, or keys were out of order.
    Sharing,
    /// A consumer was sent more than its prefetch count or credit allows.
    Permits,
    /// A node changed what another one owns, or a bundle has two owners.
    Ownership,
    /// More was published than the quota allows.
    Quota,
    /// Usage decreased, or does not match what was stored and acknowledged.
    Usage,
    /// A message of an open or aborted transaction was exposed.
    Isolation,
    /// Clients were told different outcomes of one transaction.
    Outcome,
    /// A lookup or a compacted read did not give a key's latest value.
    LatestValue,
    /// A delayed message was early, late or lost, or a cancelled one was delivered.
    DeliveryTime,
    /// An MQTT session was lost, outlived its end or had two connections, or its will was published wrongly.
    Session,
    /// An offloaded ledger is unreadable, or an object or record outlives its ledger.
    Offload,
    /// A bookie denied an entry that it had stored, or forgot a fence.
    Bookie,
    /// An operator's action did not have its documented result.
    Admin,
    /// An election reset a link.
    Gateway,
    /// A ready verdict was not followed by an election.
    Verdict,
    /// A client got an error from which real clients do not recover.
    FatalError,
    /// The simulation did not become quiescent in time.
    Liveness,
    /// The server itself failed: a panic-worthy state, a log that does not open.
    Server,
}

/// One finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub kind: ViolationKind,
    pub text: String,
}

impl Violation {
    pub fn new(kind: ViolationKind, text: impl Into<String>) -> Self {
        Self { kind, text: text.into() }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.kind, self.text)
    }
}

/// Maximum violations reported per check.
const PER_CHECK_MAX: usize = 5;

/// All findings.
pub fn check(history: &History) -> Vec<Violation> {
    // These end the run, so the history may be incomplete.
    let offload = history.offload.violation.iter().map(|text| Violation::new(ViolationKind::Offload, text));
    let bookie = history.scale.bookie_violations.iter().map(|text| Violation::new(ViolationKind::Bookie, text));
    let gateway = history.scale.gateway_violation.iter().map(|text| Violation::new(ViolationKind::Gateway, text));
    let verdict = history.scale.verdict_violation.iter().map(|text| Violation::new(ViolationKind::Verdict, text));
    let fatal: Vec<Violation> = offload.chain(bookie).chain(gateway).chain(verdict).collect();
    if !fatal.is_empty() {
        return fatal;
    }
    if let Some(step) = history.read_back.filter(|_| !history.power_losses.is_empty()) {
        let mut found = Vec::new();
        let rest = power_loss::without_lost(history, step, &mut found);
        return [found, check(&rest)].concat();
    }
    let mut found = if history.is_recovery { check_recovery(history) } else { Vec::new() };
    let checks: [fn(&History, &mut Vec<Violation>); _] = [
        replicas::check_logs,
        replicas::check_regions,
        replicas::check_gaps,
        replicas::check_subscriptions,
        replicas::check_read_back,
        acks::check_ack_durability,
        acks::check_delivery_order,
        acks::check_seeks,
        moved::check_moved,
        moved::check_failed_over,
        recreated::check_incarnations,
        primary::check_fences,
        primary::check_leases,
        primary::check_planned_moves,
        primary::check_followed,
        primary::check_discarded,
        protected::check_recovery_point,
        protected::check_order,
        protected::check_positions,
        dispatch::check_holders,
        owners::check_owners,
        quota::check_quota,
        usage::check_usage,
    ];
    for check in checks.into_iter().filter(|_| !history.is_recovery) {
        let mut some = Vec::new();
        check(history, &mut some);
        some.truncate(PER_CHECK_MAX);
        found.extend(some);
    }
    formats::check_formats(history, &mut found);
    recreated_topic::check_recreated(history, &mut found);
    for workload in &history.apps {
        apps::check_workload(workload, &history.operations, &mut found);
    }
    if let Some(text) = &history.unfinished {
        found.push(Violation::new(ViolationKind::Liveness, text.clone()));
    }
    found
}
