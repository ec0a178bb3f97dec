//! Recovers the definitions of a lost primary region whose state arrives after a failover.

use crate::queues::api::Destination;
use crate::queues::definition::QueueDefinition;
use crate::queues::exchanges::Binding;
use crate::queues::store::{self, BINDING, EXCHANGE, POLICY, QUEUE};
use service::{Change, Table};
use std::collections::BTreeSet;

/// Copies the exchanges, policies, lasting queues and bindings that `current` lacks. The result may exceed the limits of their
/// numbers, which refuse only new ones.
pub(crate) fn merge_definitions(lost: &Table, current: &mut Table) {
    for prefix in [[EXCHANGE], [POLICY], [QUEUE]] {
        let missing = lost
            .rows(&prefix)
            .filter(|(key, row)| current.get(key).is_none() && (prefix != [QUEUE] || is_lasting(row)));
        for (key, row) in Vec::from_iter(missing) {
            current.write(&[Change::Put(key, row)]);
        }
    }
    // Each state numbers its bindings by itself.
    let numbers = current.rows(&[BINDING]).filter_map(|(key, _)| Some(u64::from_be_bytes(key[1..].try_into().ok()?)));
    let first = numbers.max().map_or(0, |last| last + 1);
    let known: BTreeSet<Binding> =
        current.rows(&[BINDING]).filter_map(|(_, row)| serde_json::from_slice(row).ok()).collect();
    let is_missing = |binding: Binding| {
        !known.contains(&binding)
            && match &binding.destination {
                Destination::Queue(name) => lost.get(&store::key(QUEUE, name)).is_some_and(is_lasting),
                Destination::Exchange(_) => true,
            }
    };
    let missing = lost.rows(&[BINDING]).filter(|(_, row)| serde_json::from_slice(row).is_ok_and(is_missing));
    for (number, (_, row)) in (first..).zip(missing) {
        current.write(&[Change::Put(&store::key(BINDING, number.to_be_bytes()), row)]);
    }
}

fn is_lasting(row: &[u8]) -> bool {
    serde_json::from_slice(row).is_ok_and(|queue: QueueDefinition| queue.survives_restart())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_definition_is_dropped_at_a_limit() {
        let [lost, mut current] = ["lost", "current"].map(|region| {
            let mut table = Table::new(u64::MAX);
            for number in 0..1_000 {
                table.write(&[Change::Put(&store::key(POLICY, format!("{region}-{number}")), b"{}")]);
            }
            table
        });
        merge_definitions(&lost, &mut current);
        assert_eq!(current.rows(&[POLICY]).count(), 2_000);
    }
}
