//! Checks the history of the MQTT workload against the guarantees in `docs/reference/mqtt.md`.
//!
//! **Tests**  `mqtt/tests.rs`: each rule fails on a history that breaks it.

mod deliveries;
mod matching;
mod retained;
mod run;
mod sessions;
#[cfg(test)]
mod tests;

use crate::check::{PER_CHECK_MAX, Violation, ViolationKind};
use crate::history::apps::AppHistory;
use crate::history::apps::mqtt::MqttHistory;
use crate::history::operations::Operations;
use run::Run;

pub(super) fn check(history: &AppHistory, operations: &Operations, found: &mut Vec<Violation>) {
    type Check = fn(&Run<'_>) -> Vec<String>;
    let checks: [(ViolationKind, Check); _] = [
        (ViolationKind::DeliveryOrder, deliveries::check_order),
        (ViolationKind::Duplicate, deliveries::check_exactly_once),
        (ViolationKind::Phantom, matching::check_deliveries),
        (ViolationKind::LatestValue, retained::check_snapshots),
        (ViolationKind::Session, sessions::check_session_present),
        (ViolationKind::Session, sessions::check_takeovers),
        (ViolationKind::Session, sessions::check_wills),
    ];
    let run = Run::new(&history.mqtt, operations);
    for (kind, check) in checks {
        found.extend(check(&run).into_iter().take(PER_CHECK_MAX).map(|text| Violation::new(kind, text)));
    }
}

/// A confirmed message or due will that has yet to arrive. The workload does not end while there is one.
pub(crate) fn missing_mqtt_message(history: &MqttHistory, operations: &Operations) -> Option<String> {
    let run = Run::new(history, operations);
    deliveries::missing(&run).or_else(|| deliveries::missing_in_pulsar(&run)).or_else(|| sessions::missing_will(&run))
}
