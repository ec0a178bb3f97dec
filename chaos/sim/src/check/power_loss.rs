//! Checks of runs in which whole regions with write caching lose power.
//!
//! - W1  a message is lost only if its receipt came within the fsync interval before a power loss, and with the rest of its ledger.
//! - W2  no confirmed acknowledgement refers to a lost entry.
//! - W3  without the lost entries, the history passes all other checks: regions agree, and no subscription skips a message.

use super::{Violation, ViolationKind};
use crate::history::{AUDIT, Acked, History, Message};
use base::Position;
use std::collections::BTreeSet;

/// Checks W1 and W2, and returns the history for W3. `read_back` is the step from which the final logs were read.
pub(super) fn without_lost(history: &History, read_back: u64, found: &mut Vec<Violation>) -> History {
    let final_log = || history.delivered.iter().filter(|d| d.sub.name == AUDIT && d.step > read_back);
    let positions: BTreeSet<Position> = final_log().map(|d| d.position).collect();
    let messages: BTreeSet<&Message> = final_log().flat_map(|d| &d.messages).collect();
    for lost in history.acked.iter().filter_map(|acked| acked.position).filter(|at| !positions.contains(at)) {
        if let Some(later) = positions.range(lost..).next().filter(|later| later.ledger == lost.ledger) {
            found.push(Violation::new(ViolationKind::Lost, format!("W1: {lost} is lost, and {later} is not")));
        }
    }
    for ack in &history.confirmed_acks {
        if let Some(lost) = ack.positions.iter().find(|at| !positions.contains(at)) {
            let is_same_owner = history.delivered.iter().any(|d| d.position == *lost && d.boot == ack.boot);
            let text = format!("W2: {:?} has stored the acknowledgement of {lost}, which is lost", ack.sub);
            found.extend(is_same_owner.then(|| Violation::new(ViolationKind::Position, text)));
        }
    }
    let is_kept = |acked: &Acked| messages.contains(&Message { producer: acked.producer, number: acked.first });
    let mut rest = History { power_losses: Vec::new(), usage: Vec::new(), ..history.clone() };
    rest.acked.retain(|acked| is_kept(acked) || !history.was_unsynced(acked));
    rest.delivered.retain(|delivered| positions.contains(&delivered.position));
    rest
}
