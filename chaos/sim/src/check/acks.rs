//! Checks of ack durability, delivery order for exclusive consumers, and redelivery after a seek.

use super::loads::TopicLoads;
use super::{Violation, ViolationKind};
use crate::history::{AUDIT, Delivered, History, SEEKER, SubKey};
use base::Position;
use std::collections::{BTreeMap, BTreeSet};

/// A confirmed ack is never forgotten: its entry, or its message of a batch, is not delivered again. Subscriptions that seek are
/// exempt.
pub(super) fn check_ack_durability(history: &History, found: &mut Vec<Violation>) {
    let loads = TopicLoads::of(history);
    let mut answered: BTreeMap<(&SubKey, Position, Option<u32>), (u64, u64)> = BTreeMap::new();
    for ack in history.confirmed_acks.iter().filter(|ack| ack.sub.name != SEEKER) {
        let whole = ack.positions.iter().map(|position| (*position, None));
        for (position, part) in whole.chain(ack.parts.iter().map(|(position, part)| (*position, Some(*part)))) {
            let first = answered.entry((&ack.sub, position, part)).or_insert((ack.step, ack.boot));
            *first = (*first).min((ack.step, ack.boot));
        }
    }
    for delivered in &history.delivered {
        let parts = (0..u32::try_from(delivered.messages.len()).unwrap_or(0)).filter(|p| !delivered.absent.contains(p));
        for part in std::iter::once(None).chain(parts.map(Some)) {
            if let Some((step, boot)) = answered.get(&(&delivered.sub, delivered.position, part))
                && *step < delivered.step
                && !history.has_replaced_progress(delivered.sub.region, *step..delivered.step)
                && !history.is_restored_primary(delivered.boot, delivered.step)
                // A frozen owner briefly continues with stale state: only an owner that opened the log later must know.
                && loads.opened_at(&delivered.sub, delivered.boot, delivered.step) >= loads.opened_at(&delivered.sub, *boot, *step)
            {
                let text = format!(
                    "{:?}: {} (message {part:?}) was sent in step {} though its acknowledgement was answered in step {step}",
                    delivered.sub, delivered.position, delivered.step
                );
                found.push(Violation::new(ViolationKind::AckForgotten, text));
            }
        }
    }
}

/// Within one session of a consumer that has the subscription for itself, positions only grow.
pub(super) fn check_delivery_order(history: &History, found: &mut Vec<Violation>) {
    let mut last: BTreeMap<u64, Position> = BTreeMap::new();
    for delivered in history.delivered.iter().filter(|delivered| !delivered.sub.name.contains("shared")) {
        if let Some(before) = last.insert(delivered.session, delivered.position)
            && before >= delivered.position
        {
            let text = format!("{:?}: {} after {before} in one session", delivered.sub, delivered.position);
            found.push(Violation::new(ViolationKind::DeliveryOrder, text));
        }
    }
}

/// After a subscription's last seek, if it was confirmed, the log is redelivered from the target, or from the first retained
/// position; unacknowledged entries are always retained. A ledger that it had got before may have been freed.
pub(super) fn check_seeks(history: &History, found: &mut Vec<Violation>) {
    let last: BTreeMap<&SubKey, &crate::history::Seek> = history.seeks.iter().map(|seek| (&seek.sub, seek)).collect();
    for (sub, seek) in last {
        let Some(step) = seek.step else { continue };
        let after = |d: &&Delivered| d.sub == *sub && d.step > step;
        let again: BTreeSet<Position> = history.delivered.iter().filter(after).map(|d| d.position).collect();
        let before = history.delivered.iter().filter(|d| d.sub == *sub && d.step <= step).map(|d| d.position);
        let freed: BTreeSet<Position> = before.filter(|position| history.freed.contains(&position.ledger)).collect();
        let Some(first) = again.first().filter(|first| **first <= seek.kept || freed.contains(&seek.kept)) else {
            let text = format!("{sub:?}: after a seek to {} came {:?} first", seek.to, again.first());
            found.push(Violation::new(ViolationKind::Seek, text));
            continue;
        };
        let audit = |d: &&Delivered| d.sub.name == AUDIT && (d.sub.region, &d.sub.topic) == (sub.region, &sub.topic);
        for position in history.delivered.iter().filter(audit).map(|d| d.position) {
            if position >= *first && !again.contains(&position) && !freed.contains(&position) {
                let text = format!("{sub:?}: {position} did not come again after a seek to {}", seek.to);
                found.push(Violation::new(ViolationKind::Seek, text));
            }
        }
    }
}
