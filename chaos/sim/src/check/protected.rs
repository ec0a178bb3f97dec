//! Checks for a protected namespace. P1 and P2 apply if its primary is never deposed while it runs.
//!
//! **Invariants** checked
//! - P1  if an acknowledgement survives the loss of its region, so does every message that had a receipt there before it was sent.
//! - P2  unless a region is lost, all regions store a topic's messages in one order.
//! - P3  if the standbys are exact copies, a position names the same messages in every region and receipt, through all moves.

use super::moved::{contents, messages_at};
use super::{Violation, ViolationKind};
use crate::history::{AUDIT, History, MOVER, Message};
use std::collections::{BTreeMap, BTreeSet};

/// P1. A message that the survivors have, and never deliver, was acknowledged for them.
pub(super) fn check_recovery_point(history: &History, found: &mut Vec<Violation>) {
    let Some(lost) = history.lost.first().map(|lost| lost.region).filter(|_| history.is_ordered) else { return };
    // A redirected consumer keeps the region of its plan.
    let before_return = history.primary_updates.iter().filter(|one| history.returned_at.is_none_or(|at| one.at < at));
    let of_lost: BTreeSet<u64> = before_return.filter(|one| one.region == lost).map(|one| one.boot).collect();
    let got = |name: &str| -> BTreeSet<&Message> {
        let all = history.delivered.iter().chain(&history.discarded);
        all.filter(|one| one.sub.name == name && !of_lost.contains(&one.boot)).flat_map(|one| one.present()).collect()
    };
    let stored = got(AUDIT);
    let delivered = got(MOVER);
    let in_lost = history.delivered.iter().filter(|one| one.sub.name == MOVER && of_lost.contains(&one.boot));
    let entries: BTreeMap<_, _> = in_lost.map(|one| (one.position, one.messages.as_slice())).collect();
    let mut first_acked = BTreeMap::new();
    for ack in history.ack_sent.iter().filter(|ack| ack.sub.name == MOVER) {
        for message in messages_at(&entries, ack.position, ack.part) {
            first_acked.entry(message).or_insert(ack.at);
        }
    }
    let has_crossed = |message: &Message| stored.contains(message) && !delivered.contains(message);
    let crossed =
        first_acked.into_iter().filter(|(message, _)| has_crossed(message) && !history.resent.contains(message));
    let Some((input, at)) = crossed.max_by_key(|(_, at)| *at) else { return };
    for acked in history.acked.iter().filter(|acked| acked.at < at && history.origin_of(acked) == Some(lost)) {
        let output = Message { producer: acked.producer, number: acked.last };
        if !stored.contains(&output) {
            let text = format!(
                "P1: {output:?} was lost with region {lost}, and the later acknowledgement of {input:?} was not"
            );
            found.push(Violation::new(ViolationKind::Lost, text));
        }
    }
}

/// P2
pub(super) fn check_order(history: &History, found: &mut Vec<Violation>) {
    let mut first_of_topic = BTreeMap::new();
    for sub in history.subs.iter().filter(|sub| sub.name == AUDIT && history.is_ordered && history.lost.is_empty()) {
        let log: Vec<&Message> = contents(history, sub).into_values().flatten().collect();
        let (region, first) = first_of_topic.entry(&sub.topic).or_insert_with(|| (sub.region, log.clone()));
        if let Some((theirs, ours)) = first.iter().zip(&log).find(|(theirs, ours)| theirs != ours) {
            let text = format!("P2: {sub:?} has {ours:?} where region {region} has {theirs:?}");
            found.push(Violation::new(ViolationKind::Order, text));
        }
    }
}

/// P3
pub(super) fn check_positions(history: &History, found: &mut Vec<Violation>) {
    if !history.has_copies {
        return;
    }
    let mut first_deliveries = BTreeMap::new();
    for delivered in &history.delivered {
        let first = *first_deliveries.entry((&delivered.sub.topic, delivered.position)).or_insert(delivered);
        if first.messages != delivered.messages {
            let text = format!("P3: one position has other messages in {first:?} than in {delivered:?}");
            found.push(Violation::new(ViolationKind::Position, text));
        }
    }
    for acked in &history.acked {
        let topic = &history.producers[acked.producer].topic;
        let Some(delivered) = acked.position.and_then(|position| first_deliveries.get(&(topic, position))) else {
            continue;
        };
        if !delivered.messages.contains(&Message { producer: acked.producer, number: acked.last }) {
            let text = format!("P3: the position of {acked:?} has other messages in {delivered:?}");
            found.push(Violation::new(ViolationKind::Position, text));
        }
    }
}
