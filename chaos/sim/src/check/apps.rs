//! Checks of the applications' history (`history::apps`).
//!
//! The functions that return what is still missing also tell a workload when it can end.
//!
//! **Tests**  `apps/tests.rs`: each rule fails on a history that breaks it.

mod access;
mod admin;
mod amqp;
mod delays;
mod deliveries;
mod http;
pub(crate) mod kafka;
mod keys;
mod losses;
mod mqtt;
#[cfg(test)]
mod tests;
mod transactions;

pub(crate) use access::wrong_access;
pub(crate) use admin::{check_policies, check_splits};
pub(crate) use amqp::unconsumed_amqp_messages;
pub(crate) use delays::{missing_due_message, wrongly_listed};
pub(crate) use deliveries::missing_delivery;
pub(crate) use keys::missing_latest_value;
pub(crate) use mqtt::missing_mqtt_message;
pub(crate) use transactions::unconsumed_input;

use super::{PER_CHECK_MAX, Violation, ViolationKind};
use crate::history::apps::{AppHistory, DRILLS, OPERATOR};
use crate::history::operations::Operations;

/// Runs every checker; those of other protocols find their part of the history empty.
pub(super) fn check_workload(history: &AppHistory, operations: &Operations, found: &mut Vec<Violation>) {
    http::check(&history.http, operations, found);
    amqp::check(history, operations, found);
    check_apps(history, found);
    mqtt::check(history, operations, found);
    kafka::check(&history.kafka, operations.has_failover(), operations.moves(), found);
    if history.is_finished && history.confirmed == 0 && ![OPERATOR, DRILLS].contains(&history.name) {
        let text = format!("the workload {} published nothing, during {:?}", history.name, operations.list);
        found.push(Violation::new(ViolationKind::Liveness, text));
    }
}

fn check_apps(history: &AppHistory, found: &mut Vec<Violation>) {
    type Check = fn(&AppHistory) -> Vec<String>;
    let checks: [(ViolationKind, Check); _] = [
        (ViolationKind::Phantom, |history| history.invalid.clone()),
        (ViolationKind::Position, deliveries::check_positions),
        (ViolationKind::Position, deliveries::check_one_log),
        (ViolationKind::DeliveryOrder, deliveries::check_order),
        (ViolationKind::Lost, |history| Vec::from_iter(missing_delivery(history).filter(|_| history.is_finished))),
        (ViolationKind::Lost, losses::check),
        (ViolationKind::Isolation, transactions::check_isolation),
        (ViolationKind::Isolation, transactions::check_last_ids),
        (ViolationKind::Outcome, transactions::check_outcomes),
        (ViolationKind::Duplicate, transactions::check_exactly_once),
        (ViolationKind::Duplicate, transactions::check_final_results),
        (ViolationKind::LatestValue, keys::check_lookups),
        (ViolationKind::LatestValue, keys::check_tables),
        (ViolationKind::DeliveryTime, delays::check_times),
        (ViolationKind::DeliveryTime, delays::check_refusals),
        (ViolationKind::Ownership, deliveries::check_last_ids),
        (ViolationKind::Admin, admin::check_policies),
        (ViolationKind::Admin, admin::check_splits),
        (ViolationKind::Admin, admin::check_topic_reads),
        (ViolationKind::Admin, admin::check_restores),
        (ViolationKind::Admin, access::check_listings),
    ];
    for (kind, check) in checks {
        found.extend(check(history).into_iter().take(PER_CHECK_MAX).map(|text| Violation::new(kind, text)));
    }
}
