//! Checks for runs in which producers restart, or a region is restored from an old disk.
//!
//! **Invariants** checked
//! - R1  every message with a receipt is in every region, unless the restored region accepted it between snapshot and restore.
//! - R2  a message is stored twice only if it had no receipt when its producer restarted or moved, or if the restored
//!   region had accepted it.

use super::{Violation, ViolationKind};
use crate::history::{AUDIT, Acked, History, Message, SubKey};
use base::Position;
use std::collections::{BTreeMap, BTreeSet};

/// Where each message is in a region's log. What the restored region delivered from the history that it lost does not count.
fn log_of<'a>(history: &'a History, sub: &SubKey) -> BTreeMap<&'a Message, BTreeSet<Position>> {
    let lost = history.restored.as_ref().filter(|restored| restored.region == sub.region);
    let mut log: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for delivered in history.delivered.iter().filter(|delivered| delivered.sub == *sub) {
        if lost.is_none_or(|lost| !lost.steps.contains(&delivered.step)) {
            for message in &delivered.messages {
                log.entry(message).or_default().insert(delivered.position);
            }
        }
    }
    log
}

fn is_erased(history: &History, acked: &Acked) -> bool {
    let region = history.producers[acked.producer].region;
    history.restored.as_ref().is_some_and(|restored| restored.region == region && restored.times.contains(&acked.at))
}

pub(crate) fn check_recovery(history: &History) -> Vec<Violation> {
    let mut found = Vec::new();
    for sub in history.subs.iter().filter(|sub| sub.name == AUDIT) {
        let log = log_of(history, sub);
        let kept = history.acked.iter().filter(|acked| !is_erased(history, acked));
        let mut receipts = kept
            .filter(|acked| history.producers[acked.producer].reaches(sub.region, &sub.topic))
            .flat_map(|acked| (acked.first..=acked.last).map(|number| Message { producer: acked.producer, number }));
        if let Some(message) = receipts.find(|message| !log.contains_key(message)) {
            found.push(Violation::new(
                ViolationKind::Lost,
                format!("R1: {sub:?}: {message:?} has a receipt and is not in the log"),
            ));
        }
        if let Some((message, positions)) =
            log.iter().find(|(message, positions)| positions.len() > 1 && !history.may_repeat.contains(**message))
        {
            found.push(Violation::new(ViolationKind::Duplicate, format!("R2: {sub:?}: {message:?} at {positions:?}")));
        }
    }
    found
}
