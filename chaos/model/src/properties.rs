//! Safety properties, which hold in every state, and coverage properties, which hold in some.

use crate::client::content;
use crate::scenario::Scenario;
use crate::state::State;
use base::{EntryId, NodeId};

/// A property's description and predicate.
pub type NamedPredicate = (&'static str, fn(&Scenario, &State) -> bool);

/// Safety properties, most severe first.
pub const SAFETY: [NamedPredicate; 5] = [
    ("no confirmed entry is missing after the close", no_confirmed_entry_is_missing),
    ("all clients agree on the last entry", clients_agree_on_last_entry),
    ("a closed ledger has an ack quorum of replicas of each entry", entries_have_ack_quorum),
    ("no two replicas of a closed entry differ", replicas_agree),
    ("no invariant is violated", |_, state| state.violation().is_none()),
];

/// States that a search must reach, so that the safety properties do not hold vacuously.
pub const COVERAGE: [NamedPredicate; 4] = [
    ("the ledger is closed with every entry", |scene, state| {
        state.metadata().closed().is_some_and(|(last, _)| last == last_entry(scene))
    }),
    ("the ledger is closed by a recovery with entries that were not confirmed", |scene, state| {
        scene.recoveries == 0
            || state.metadata().closed().is_some_and(|(last, _)| last >= EntryId(0) && !state.is_confirmed(last))
    }),
    ("the ledger is closed without an entry that the writer had sent", |scene, state| {
        scene.recoveries == 0
            || state.metadata().closed().is_some_and(|(last, _)| {
                nodes(scene)
                    .any(|node| state.bookie(node).is_some_and(|bookie| bookie.entry_data(last.next()).is_some()))
            })
    }),
    ("a bookie is replaced", |scene, state| {
        let ensemble = u64::from(scene.replication.ensemble());
        scene.bookies <= ensemble || state.metadata().bookies().iter().any(|node| node.0 > ensemble)
    }),
];

fn last_entry(scene: &Scenario) -> EntryId {
    EntryId(i64::from(scene.entries) - 1)
}

fn entries(scene: &Scenario) -> impl Iterator<Item = EntryId> {
    (0..i64::from(scene.entries)).map(EntryId)
}

fn nodes(scene: &Scenario) -> impl Iterator<Item = NodeId> {
    (1..=scene.bookies).map(NodeId)
}

/// This also checks that a fenced writer confirms nothing beyond the last entry.
fn no_confirmed_entry_is_missing(scene: &Scenario, state: &State) -> bool {
    let Some((last, _)) = state.metadata().closed() else { return true };
    entries(scene).all(|entry| entry <= last || !state.is_confirmed(entry))
}

fn clients_agree_on_last_entry(_: &Scenario, state: &State) -> bool {
    match state.metadata().closed() {
        Some((last, _)) => state.last_entries().iter().all(|end| *end == last),
        None => state.last_entries().is_empty(),
    }
}

fn entries_have_ack_quorum(scene: &Scenario, state: &State) -> bool {
    let metadata = state.metadata();
    let Some((last, _)) = metadata.closed() else { return true };
    entries(scene).filter(|entry| *entry <= last).all(|entry| {
        let bookies = &metadata.fragment_of(entry).bookies;
        let slots = metadata.replication.write_set(entry);
        let holds = |node: &NodeId| state.bookie(*node).is_some_and(|bookie| bookie.entry_data(entry).is_some());
        let held = bookies.iter().zip(0..).filter(|(node, slot)| slots.contains(*slot) && holds(node)).count();
        held + usize::from(state.disks_lost())
            >= usize::try_from(metadata.replication.ack_quorum()).unwrap_or(usize::MAX)
    })
}

fn replicas_agree(scene: &Scenario, state: &State) -> bool {
    let Some((last, _)) = state.metadata().closed() else { return true };
    entries(scene).filter(|entry| *entry <= last).all(|entry| {
        let replicas = nodes(scene).filter_map(|node| state.bookie(node)?.entry_data(entry));
        replicas.into_iter().all(|replica| *replica == content(entry))
    })
}
