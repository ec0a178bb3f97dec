//! Ownership checks on the metadata history: at each revision a bundle has one owner, and only that owner changes the logs of its
//! topics.
//!
//! They check the writes themselves, not their conditions.
//!
//! **Invariants** checked
//! - O1  a log is changed only by the shard and incarnation that its bundle's record names at that moment (ADR 0009 §6).
//! - O2  an owner that replaces another one has the next epoch (`membership::View` I3).
//! - O3  a bundle is assigned to an existing shard of an incarnation that is alive (`membership::View` I3).
//! - O4  a bundle is released only by its owner, unless its namespace is deleted.

use super::{Violation, ViolationKind};
use crate::history::{History, OwnerChanged};

pub(super) fn check_owners(history: &History, found: &mut Vec<Violation>) {
    for change in history.log_changes.iter().filter(|change| change.owner != Some(change.by)) {
        let by = change.by;
        let owner = change.owner;
        let step = change.step;
        let text = format!("O1: the log of {} was changed by {by:?} in step {step}, owner was {owner:?}", change.topic);
        found.push(Violation::new(ViolationKind::Ownership, text));
    }
    let broken = history.owner_changes.iter().filter_map(|change| Some((violated_rule(change)?, change)));
    found.extend(broken.map(|(what, change)| Violation::new(ViolationKind::Ownership, format!("{what}: {change:?}"))));
}

fn violated_rule(change: &OwnerChanged) -> Option<&'static str> {
    match (change.before, change.after) {
        (Some(before), None) => (before.holder != change.by).then_some("O4: a bundle was released by another node"),
        (Some(before), Some(after)) if before == after => None, // A handover request.
        (Some(before), Some(after)) if after.epoch != before.epoch + 1 => Some("O2: two owners under one epoch"),
        (_, Some(after)) => (change.alive != Some(after.holder.incarnation)).then_some("O3: given to a dead node"),
        (None, None) => None,
    }
}
