//! Checks for loss, duplicates, order, and equality of the regions' replicas.

use super::{Violation, ViolationKind};
use crate::history::{AUDIT, Delivered, History, Message, SubKey, has_position};
use base::Position;
use std::collections::{BTreeMap, BTreeSet};

type Log = BTreeMap<Position, Vec<Message>>;

/// The content of a topic in a region as its audit subscription saw it.
fn log_of(history: &History, sub: &SubKey, found: &mut Vec<Violation>) -> Log {
    let mut log = Log::new();
    for Delivered { position, messages, .. } in history.delivered.iter().filter(|delivered| delivered.sub == *sub) {
        let known = log.entry(*position).or_insert_with(|| messages.clone());
        if known != messages {
            found.push(Violation::new(
                ViolationKind::Position,
                format!("{sub:?} {position}: first {known:?}, then {messages:?}"),
            ));
        }
    }
    let cut = cut_positions(history, &sub.topic);
    log.retain(|position, _| !cut.contains(position));
    log
}

/// The positions that some exact copies have shown, and others never: they were in the tail of a former primary.
pub(super) fn cut_positions(history: &History, topic: &str) -> BTreeSet<Position> {
    if !history.has_copies {
        return BTreeSet::new();
    }
    let mut regions = BTreeMap::<_, BTreeSet<_>>::new();
    for one in history.delivered.iter().filter(|one| one.sub.name == AUDIT && one.sub.topic == topic) {
        regions.entry(one.position).or_default().insert(one.sub.region);
    }
    let survivors: BTreeSet<_> = surviving(history).map(|sub| sub.region).collect();
    let last_tenure = regions.keys().last().map(|last| last.ledger.tenure());
    regions.retain(|position, shown_in| {
        let is_absent = !shown_in.is_superset(&survivors) || was_lacked_after_failover(history, topic, *position);
        Some(position.ledger.tenure()) < last_tenure && is_absent
    });
    regions.into_keys().collect()
}

/// Whether the primary of the last failover has lacked this position. All surviving regions may have shown it before they cut their logs.
fn was_lacked_after_failover(history: &History, topic: &str, position: Position) -> bool {
    let last = history.offers.keys().map(|(_, tenure)| *tenure).max().filter(|last| *last > position.ledger.tenure());
    let Some(ends) = last.and_then(|last| history.offers.get(&(topic.to_owned(), last))) else { return false };
    !has_position(ends, position)
}

fn audits(history: &History) -> impl Iterator<Item = &SubKey> {
    history.subs.iter().filter(|sub| sub.name == AUDIT)
}

/// The audit subscriptions of regions that are not lost.
fn surviving(history: &History) -> impl Iterator<Item = &SubKey> {
    audits(history).filter(|sub| !history.is_lost(sub.region))
}

/// Per log: no duplicates, no phantom messages, producer order is kept, and receipts have the right position.
pub(super) fn check_logs(history: &History, found: &mut Vec<Violation>) {
    let sent: BTreeSet<&Message> = history.sent.iter().map(|sent| &sent.message).collect();
    let origins = origins(history);
    // A message resent after the loss of its region may still arrive from that region later.
    let may_repeat =
        |message: &Message| history.has_primary && !history.is_fault_free && history.resent.contains(message);
    let periods = periods(history);
    for sub in audits(history) {
        let log = log_of(history, sub, found);
        let mut positions: Positions<'_> = BTreeMap::new();
        let mut last: BTreeMap<(usize, Option<usize>, Option<usize>), u64> = BTreeMap::new();
        for (position, messages) in &log {
            for message in messages {
                let plan = history.producers.get(message.producer);
                if !sent.contains(message) || !plan.is_some_and(|plan| plan.reaches(sub.region, &sub.topic)) {
                    found.push(Violation::new(ViolationKind::Phantom, format!("{sub:?} {position}: {message:?}")));
                }
                let origin = (message.producer, origins.get(message).copied(), periods.get(message).copied());
                let others = positions.entry(message).or_default();
                let other = others.last().copied();
                others.push(*position);
                if may_repeat(message) {
                    // Resent to another region, so it is stored twice.
                } else if let Some(other) = other {
                    found.push(Violation::new(
                        ViolationKind::Duplicate,
                        format!("{sub:?}: {message:?} at {other} and {position}"),
                    ));
                } else if last.get(&origin).is_some_and(|last| *last > message.number) {
                    found.push(Violation::new(
                        ViolationKind::Order,
                        format!("{sub:?} {position}: {message:?} after a later one"),
                    ));
                }
                last.insert(origin, message.number);
            }
        }
        check_receipts(history, sub, &positions, found);
    }
}

/// For each confirmed message, how often its region had taken over in a failover, or returned on old disks. The region's messages from
/// before that may follow it as late messages.
fn periods(history: &History) -> BTreeMap<Message, usize> {
    let failovers: BTreeSet<_> = history.offers.keys().map(|(_, tenure)| *tenure).collect();
    let mut periods = BTreeMap::new();
    for acked in &history.acked {
        let failovers = acked.position.map_or(0, |position| failovers.range(..=position.ledger.tenure()).count());
        let is_restored = history.old_disks.is_some_and(|(region, _)| history.origin_of(acked) == Some(region));
        let is_after_restore = is_restored && history.returned_at.is_some_and(|returned_at| returned_at <= acked.at);
        let messages = (acked.first..=acked.last).map(|number| Message { producer: acked.producer, number });
        periods.extend(messages.map(|message| (message, failovers + usize::from(is_after_restore))));
    }
    periods
}

/// The positions of each message in one replica of a topic.
type Positions<'a> = BTreeMap<&'a Message, Vec<Position>>;

fn check_receipts(history: &History, sub: &SubKey, positions: &Positions<'_>, found: &mut Vec<Violation>) {
    for acked in &history.acked {
        let plan = &history.producers[acked.producer];
        // A late message has a position of a later tenure.
        let is_late = |own: &Position| {
            history.has_copies && acked.position.is_some_and(|named| named.ledger.tenure() < own.ledger.tenure())
        };
        // Unreplicated messages are lost with their region.
        if !plan.reaches(sub.region, &sub.topic) || history.may_be_lost(acked) || history.is_lost(sub.region) {
            continue;
        }
        for number in acked.first..=acked.last {
            let message = Message { producer: acked.producer, number };
            match (positions.get(&message), acked.position) {
                (None, _) => {
                    let text =
                        format!("{sub:?}: {message:?} was answered at {:?} and is not in the log", acked.position);
                    found.push(Violation::new(ViolationKind::Lost, text));
                }
                (Some(all), _) if all.iter().any(is_late) => (),
                (Some(all), Some(named)) if history.origin_of(acked) == Some(sub.region) && !all.contains(&named) => {
                    let text = format!("{sub:?}: {message:?} stands at {all:?}, its receipt said {named}");
                    found.push(Violation::new(ViolationKind::Position, text));
                }
                (Some(_), _) => (),
            }
        }
    }
}

/// Every surviving region has the same messages of each origin, in the same order. Without backfill, the messages of a lost
/// region need only agree on a common prefix.
pub(super) fn check_regions(history: &History, found: &mut Vec<Violation>) {
    let mut ignored = Vec::new();
    let origins = origins(history);
    let topics: BTreeSet<&String> = audits(history).map(|sub| &sub.topic).collect();
    for topic in topics {
        for origin in 0..history.regions {
            let may_differ = history.is_lost(origin) && !history.backfills;
            let replicas: Vec<(usize, Vec<Message>)> = surviving(history)
                .filter(|sub| sub.topic == *topic)
                .map(|sub| {
                    let log = log_of(history, sub, &mut ignored);
                    let of_origin = |message: &Message| {
                        let plan = &history.producers[message.producer];
                        match history.has_primary {
                            true => origins.get(message) == Some(&origin) && !history.resent.contains(message),
                            false => plan.region == origin && !plan.local,
                        }
                    };
                    (sub.region, log.into_values().flatten().filter(of_origin).collect())
                })
                .collect();
            for pair in replicas.windows(2) {
                let common = if may_differ { pair[0].1.len().min(pair[1].1.len()) } else { usize::MAX };
                let part = |messages: &[Message]| messages[..messages.len().min(common)].to_vec();
                if part(&pair[0].1) != part(&pair[1].1) {
                    found.push(difference(topic, origin, &pair[0], &pair[1]));
                }
            }
        }
    }
}

/// Whether [`check_regions`] would pass now.
pub(crate) fn regions_agree(history: &History) -> bool {
    let mut found = Vec::new();
    check_regions(history, &mut found);
    found.is_empty()
}

/// Where messages were stored first, when producers go from region to region.
fn origins(history: &History) -> BTreeMap<Message, usize> {
    let known = history.acked.iter().filter(|_| history.has_primary);
    let known = known.filter_map(|acked| Some((acked, history.origin_of(acked)?)));
    known
        .flat_map(|(acked, origin)| {
            (acked.first..=acked.last).map(move |number| (Message { producer: acked.producer, number }, origin))
        })
        .collect()
}

fn difference(topic: &str, origin: usize, a: &(usize, Vec<Message>), b: &(usize, Vec<Message>)) -> Violation {
    let at = a.1.iter().zip(&b.1).position(|(x, y)| x != y).unwrap_or_else(|| a.1.len().min(b.1.len()));
    let text = format!(
        "{topic}, published in region {origin}: region {} holds {} messages, region {} holds {}; first difference at {at}: \
         {:?} and {:?}",
        a.0,
        a.1.len(),
        b.0,
        b.1.len(),
        a.1.get(at),
        b.1.get(at),
    );
    Violation::new(ViolationKind::Divergence, text)
}

/// Every surviving region has a gapless prefix of the messages of each producer of a lost region.
pub(super) fn check_gaps(history: &History, found: &mut Vec<Violation>) {
    let of_lost = |producer: &usize| history.is_lost(history.producers[*producer].region);
    if history.lost.is_empty() || history.has_primary {
        return;
    }
    for sub in surviving(history) {
        let mut numbers: BTreeMap<usize, BTreeSet<u64>> = BTreeMap::new();
        for message in history.delivered.iter().filter(|d| d.sub == *sub).flat_map(|d| &d.messages) {
            numbers.entry(message.producer).or_default().insert(message.number);
        }
        for (producer, numbers) in numbers.iter().filter(|(producer, _)| of_lost(producer)) {
            let lacking = (0..).zip(numbers).find(|(expected, number)| expected != *number);
            if let Some((number, next)) = lacking {
                let text = format!("{sub:?}: of lost producer {producer} message {number} is missing, {next} is there");
                found.push(Violation::new(ViolationKind::Lost, text));
            }
        }
    }
}

/// Every message with a receipt is still there in the final read-back.
pub(super) fn check_read_back(history: &History, found: &mut Vec<Violation>) {
    let Some(step) = history.read_back else { return };
    for sub in audits(history) {
        let again = history.delivered.iter().filter(|d| d.sub == *sub && d.step > step);
        let again: BTreeSet<&Message> = again.flat_map(|d| &d.messages).collect();
        let reaches = |producer: usize| history.producers[producer].reaches(sub.region, &sub.topic);
        for acked in history.acked.iter().filter(|acked| reaches(acked.producer)) {
            for number in acked.first..=acked.last {
                let message = Message { producer: acked.producer, number };
                if !again.contains(&message) {
                    let text = format!("{sub:?}: {message:?} was answered and was gone at the end");
                    found.push(Violation::new(ViolationKind::Lost, text));
                }
            }
        }
    }
}

/// Every subscription got every message with a receipt.
pub(super) fn check_subscriptions(history: &History, found: &mut Vec<Violation>) {
    for sub in history.subs.iter().filter(|sub| sub.name != AUDIT && !history.is_lost(sub.region)) {
        let got: BTreeSet<&Message> =
            history.delivered.iter().filter(|d| d.sub == *sub).flat_map(|d| &d.messages).collect();
        let reaches = |producer: usize| history.producers[producer].reaches(sub.region, &sub.topic);
        for acked in history.acked.iter().filter(|acked| reaches(acked.producer) && !history.may_be_lost(acked)) {
            for number in acked.first..=acked.last {
                let message = Message { producer: acked.producer, number };
                if !got.contains(&message) {
                    found.push(Violation::new(ViolationKind::Lost, format!("{sub:?} never got {message:?}")));
                }
            }
        }
    }
}
