//! Seeded bugs inside the product, which `base::seeded` activates by name. Each reverts the fix of a real bug.

use crate::options::Workload;

/// A bug, and the runs in which it is searched for.
#[derive(Debug, PartialEq, Eq)]
pub struct NamedBug {
    /// The argument of `base::seeded::is_active`, and the value of `--bug`.
    pub name: &'static str,
    pub workload: Workload,
    /// Where the test starts its search; `sim catch` prints a seed that makes it quick.
    pub seed: u64,
}

pub const NAMED: &[NamedBug] = &[
    // Kafka

    // MQTT

    // AMQP

    // Other workloads
    // The deletion of a namespace removes keys of a new namespace with the same name.
    NamedBug { name: "PurgeAfterRecreation", workload: Workload::Lifecycle, seed: 0 },
    // A node that was replaced during a pause responds from its memory (ADR 0040).
    NamedBug { name: "PausedOwnerResponds", workload: Workload::Pulsar, seed: 0 },
];
