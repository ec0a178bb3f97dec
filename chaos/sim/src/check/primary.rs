//! Checks for a namespace with a primary region, which alone serves its replicated subscriptions.
//!
//! **Invariants** checked
//! - F1  a process that has learned that its region is not the primary, or is being drained, delivers nothing more.
//! - F2  with only planned moves and no other faults, an acknowledged message is never redelivered in any region.
//! - F3  every message with a receipt reaches the subscription in some region.
//! - F4  with only planned moves and no other faults, a client discards only messages that it has received before.
//! - F5  under an automatic failover, no region sends a receipt or a message once another one has become the primary.

use super::{Violation, ViolationKind};
use crate::history::{History, MOVER, Message, PrimaryUpdate};
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn check_fences(history: &History, found: &mut Vec<Violation>) {
    let mut updates: BTreeMap<u64, Vec<&PrimaryUpdate>> = BTreeMap::new();
    for one in &history.primary_updates {
        updates.entry(one.boot).or_default().push(one);
    }
    for delivered in history.delivered.iter().filter(|delivered| delivered.sub.name == MOVER) {
        let known = updates.get(&delivered.boot).into_iter().flatten();
        // A delivery in the same step as an update results from that update.
        let last = known.take_while(|updates| updates.step <= delivered.step).last();
        if let Some(fence) = last.filter(|updates| !updates.serves) {
            let text = format!(
                "F1: {:?} {:?} was delivered in step {}, and the region knew from step {} on that it does not serve",
                delivered.sub, delivered.messages, delivered.step, fence.step
            );
            found.push(Violation::new(ViolationKind::Fence, text));
        }
    }
}

/// F5
pub(super) fn check_leases(history: &History, found: &mut Vec<Violation>) {
    let updates = &history.primary_updates[..if history.is_leased { history.primary_updates.len() } else { 0 }];
    let outdated = |boot: u64, is_before: &dyn Fn(&PrimaryUpdate) -> bool| {
        let serving = |update: &&PrimaryUpdate| update.serves;
        // A switchover ends with the receipts of the former primary.
        let own = updates.iter().rfind(|one| one.boot == boot && is_before(one)).filter(serving)?;
        let later = updates
            .iter()
            .filter(serving)
            .find(|one| one.region != own.region && one.epoch > own.epoch && is_before(one))?;
        Some(format!("under {own:?}, after {later:?}"))
    };
    let receipts = history
        .acked
        .iter()
        .filter_map(|one| Some(format!("F5: {one:?} was sent {}", outdated(one.boot, &|update| update.at <= one.at)?)));
    let messages = history.delivered.iter().filter(|one| one.sub.name == MOVER).filter_map(|one| {
        Some(format!(
            "F5: {:?} was delivered in step {} {}",
            one.messages,
            one.step,
            outdated(one.boot, &|update| update.step <= one.step)?
        ))
    });
    found.extend(receipts.chain(messages).take(1).map(|text| Violation::new(ViolationKind::Fence, text)));
}

/// F2
pub(super) fn check_planned_moves(history: &History, found: &mut Vec<Violation>) {
    if !history.has_primary || !history.is_fault_free {
        return;
    }
    let mut contents = BTreeMap::new();
    for delivered in history.delivered.iter().filter(|delivered| delivered.sub.name == MOVER) {
        contents.insert((&delivered.sub, delivered.position), &delivered.messages);
    }
    let mut acked: BTreeMap<&Message, u64> = BTreeMap::new();
    for answer in history.confirmed_acks.iter().filter(|answer| answer.sub.name == MOVER) {
        let whole = answer.positions.iter().map(|position| (*position, None));
        let parts = answer.parts.iter().map(|(position, part)| (*position, Some(*part as usize)));
        for (position, part) in whole.chain(parts) {
            let Some(messages) = contents.get(&(&answer.sub, position)) else { continue };
            let own = messages.iter().enumerate().filter(|(index, _)| part.is_none_or(|part| part == *index));
            for (_, message) in own {
                let first = acked.entry(message).or_insert(answer.step);
                *first = (*first).min(answer.step);
            }
        }
    }
    for delivered in history.delivered.iter().filter(|delivered| delivered.sub.name == MOVER) {
        for message in delivered.present() {
            if let Some(step) = acked.get(message).filter(|step| **step < delivered.step) {
                let text = format!(
                    "F2: {:?} got {message:?} in step {}, which was acknowledged in step {step}",
                    delivered.sub, delivered.step
                );
                found.push(Violation::new(ViolationKind::AckForgotten, text));
            }
        }
    }
}

/// F4. After other faults a consumer may reach a region before the ids that it has seen are known there; F3 covers that.
pub(super) fn check_discarded(history: &History, found: &mut Vec<Violation>) {
    if !history.is_fault_free {
        return;
    }
    for discarded in &history.discarded {
        let earlier = history.delivered.iter().filter(|d| d.client() == discarded.client() && d.step < discarded.step);
        let received: BTreeSet<&Message> =
            earlier.filter(|d| d.sub.name == discarded.sub.name).flat_map(|d| &d.messages).collect();
        if let Some(message) = discarded.present().find(|message| !received.contains(message)) {
            let text = format!(
                "F4: {:?} sent {message:?} in step {} with id {}, at or below its consumer's cumulative acknowledgement",
                discarded.sub, discarded.step, discarded.position
            );
            return found.push(Violation::new(ViolationKind::Lost, text));
        }
    }
}

/// F3
pub(super) fn check_followed(history: &History, found: &mut Vec<Violation>) {
    for topic in &history.followed {
        let own = history.delivered.iter().filter(|d| d.sub.name == MOVER && d.sub.topic == *topic);
        let got: BTreeSet<&Message> = own.flat_map(|d| &d.messages).collect();
        for acked in history.acked.iter().filter(|acked| history.producers[acked.producer].topic == *topic) {
            if history.may_be_lost(acked) {
                continue;
            }
            for number in acked.first..=acked.last {
                let message = Message { producer: acked.producer, number };
                if !got.contains(&message) {
                    found.push(Violation::new(
                        ViolationKind::Lost,
                        format!("F3: {topic}: no consumer in any region got {message:?}"),
                    ));
                }
            }
        }
    }
}
