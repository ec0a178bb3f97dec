//! Checks that a deleted and recreated topic converges, and that a region reports it until it has.
//!
//! A message is *live* if its receipt names a ledger that was not deleted with the topic. Every region must get the live messages
//! of all regions, once each. A region that has messages which another one lacks must not report a healthy status.

use super::{Violation, ViolationKind};
use crate::history::{History, Message, Recreated};
use std::collections::{BTreeMap, BTreeSet};

/// The live messages, with the region that published each.
fn live(history: &History, recreated: &Recreated) -> BTreeMap<Message, usize> {
    let mut live = BTreeMap::new();
    for acked in &history.acked {
        let plan = &history.producers[acked.producer];
        let is_live = acked.position.is_some_and(|position| !recreated.deleted_ledgers.contains(&position.ledger));
        if plan.topic == recreated.topic && is_live {
            live.extend(
                (acked.first..=acked.last).map(|number| (Message { producer: acked.producer, number }, plan.region)),
            );
        }
    }
    live
}

/// What the reader of a region got: each message with its positions.
fn read<'a>(history: &'a History, topic: &str, region: usize) -> BTreeMap<&'a Message, BTreeSet<base::Position>> {
    let mut read: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for delivered in history.delivered.iter().filter(|one| one.sub.region == region && one.sub.topic == topic) {
        delivered.messages.iter().for_each(|message| _ = read.entry(message).or_default().insert(delivered.position));
    }
    read
}

/// A region whose reader lacks a live message, and that message.
pub(crate) fn recreated_missing(history: &History) -> Option<(usize, Message)> {
    let recreated = history.recreated.as_ref()?;
    let live = live(history, recreated);
    (0..history.regions).find_map(|region| {
        let read = read(history, &recreated.topic, region);
        Some((region, live.keys().find(|message| !read.contains_key(message))?.clone()))
    })
}

pub(super) fn check_recreated(history: &History, found: &mut Vec<Violation>) {
    let Some(recreated @ Recreated { topic, absent: Some(absent), .. }) = &history.recreated else { return };
    if let Some((region, message)) = recreated_missing(history) {
        found.push(Violation::new(ViolationKind::Lost, format!("{topic}: region {region} never got {message:?}")));
    }
    let live = live(history, recreated);
    let all: Vec<_> = (0..history.regions).map(|region| read(history, topic, region)).collect();
    for (region, own) in all.iter().enumerate() {
        // A producer that repeats a message after a deletion stores it in the new topic too.
        let twice = own.iter().find(|(message, positions)| positions.len() > 1 && !history.resent.contains(**message));
        if let Some((message, positions)) = twice {
            found.push(Violation::new(
                ViolationKind::Duplicate,
                format!("{topic}: region {region} has {message:?} at {positions:?}"),
            ));
        }
        let was_ahead = !absent.is_empty() && live.values().any(|origin| *origin == region);
        let is_ahead = own.keys().any(|message| {
            let origin = history.producers[message.producer].region;
            !live.contains_key(*message) && all.get(origin).is_some_and(|there| !there.contains_key(*message))
        });
        if (was_ahead || is_ahead) && !recreated.unhealthy.contains(&region) {
            let text =
                format!("{topic}: region {region} had messages that another one lacked, and reported a healthy status");
            found.push(Violation::new(ViolationKind::Divergence, text));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Acked, Delivered, ProducerPlan, SubKey};
    use base::{LedgerId, Position};

    /// Region 0 acknowledged message 0, deleted the topic, and acknowledged message 1. `read`: what each region's reader got.
    fn violations(read: [&[u64]; 2], absent: &[usize], unhealthy: &[usize]) -> Vec<ViolationKind> {
        let topic = || "t".to_owned();
        let acked = |number| Acked {
            producer: 0,
            first: number,
            last: number,
            position: Some(Position::new(LedgerId(number), 0)),
            at: 0,
            boot: 0,
        };
        let delivered = |region, entry, number| Delivered {
            sub: SubKey { region, topic: topic(), name: "reader".to_owned() },
            session: 0,
            position: Position::new(LedgerId(1), entry),
            messages: vec![Message { producer: 0, number }],
            redelivery: 0,
            absent: Vec::new(),
            step: 0,
            boot: 0,
        };
        let of_region =
            |region: usize| (0..).zip(read[region]).map(move |(entry, number)| delivered(region, entry, *number));
        let absent = Some(absent.iter().copied().collect());
        let unhealthy = unhealthy.iter().copied().collect();
        let history = History {
            regions: 2,
            producers: vec![ProducerPlan { region: 0, topic: topic(), messages: 2, local: false }],
            acked: vec![acked(0), acked(1)],
            delivered: of_region(0).chain(of_region(1)).collect(),
            recreated: Some(Recreated { topic: topic(), deleted_ledgers: [LedgerId(0)].into(), absent, unhealthy }),
            ..History::default()
        };
        let mut found = Vec::new();
        check_recreated(&history, &mut found);
        found.into_iter().map(|violation| violation.kind).collect()
    }

    #[test]
    fn live_messages_must_reach_every_region_once() {
        assert_eq!(violations([&[1], &[1]], &[], &[]), []);
        assert_eq!(violations([&[1], &[]], &[], &[]), [ViolationKind::Lost]);
        assert_eq!(violations([&[1], &[1, 1]], &[], &[]), [ViolationKind::Duplicate]);
    }

    #[test]
    fn a_region_with_messages_that_another_lacks_must_report_it() {
        assert_eq!(violations([&[1], &[0, 1]], &[], &[]), [ViolationKind::Divergence]);
        assert_eq!(violations([&[1], &[0, 1]], &[], &[1]), []);
        assert_eq!(violations([&[1], &[1]], &[1], &[]), [ViolationKind::Divergence]);
        assert_eq!(violations([&[1], &[1]], &[1], &[0]), []);
    }
}
