//! Checks of the regions' usage accounting against the client history.

use super::{Violation, ViolationKind};
use crate::history::{AUDIT, History, MOVER, SubKey, is_incarnation};
use api::usage::{Amount, Meter, Usage};
use base::{Position, Tenure};
use std::collections::{BTreeMap, BTreeSet};

/// What a subscription got: each entry's size, and its producer.
type Received = BTreeMap<Position, (Amount, usize)>;

/// No counter ever decreases, and in the end each matches the history.
pub(crate) fn check_usage(history: &History, found: &mut Vec<Violation>) {
    let mut last: BTreeMap<usize, Usage> = BTreeMap::new();
    for (region, usage) in &history.usage {
        let before = last.insert(*region, *usage).unwrap_or_default();
        let is_counter = |meter: &Meter| ![Meter::Stored, Meter::Offloaded].contains(meter);
        let fell = |meter: &Meter| is_counter(meter) && !is_within(before[*meter], usage[*meter]);
        for meter in Meter::ALL.into_iter().filter(fell) {
            let text = format!("region {region}: {meter:?} went back from {:?} to {:?}", before[meter], usage[meter]);
            found.push(Violation::new(ViolationKind::Usage, text));
        }
    }
    let Some(trimmed) = &history.trimmed else { return };
    let got = got(history);
    for region in (0..history.regions).filter(|region| !history.is_lost(*region)) {
        let usage = last.get(&region).copied().unwrap_or_default();
        let subs = || got.iter().filter(|(sub, _)| sub.region == region);
        let logs = || subs().filter(|(sub, _)| sub.name == AUDIT);
        let mut expect = |what: &str, counted: Amount, (least, most): (Amount, Amount)| {
            if !is_within(least, counted) || !is_within(counted, most) {
                let text = format!("region {region}: {what} is {counted:?}, not from {least:?} to {most:?}");
                found.push(Violation::new(ViolationKind::Usage, text));
            }
        };
        let of = |wanted: &dyn Fn(usize) -> bool| {
            sum(logs().flat_map(|(_, log)| log.values()).filter(|(_, by)| wanted(*by)).map(|(size, _)| *size))
        };
        let all = of(&|_| true);
        let own = of(&|by| history.producers[by].region == region);
        // A late message has a mark. A region may also have stored a tail that none of its readers has seen.
        // After two failovers, a region may copy again what it has cut, although no message has a later position.
        let has_moved = history.delivered.iter().any(|one| one.position.ledger.tenure() > Tenure(0));
        let has_failed_over = history.primary_updates.iter().any(|update| update.epoch.0 > 0);
        let has_tails = history.has_copies && (has_moved || has_failed_over);
        let marks = |amount: Amount| Amount(amount.0, amount.1 + if has_tails { amount.0 * LATE_BYTES_MAX } else { 0 });
        let most = if has_tails { marks(sum([all, all])) } else { all };
        expect("all that came in", sum([usage[Meter::In], usage[Meter::ReplicatedIn]]), (all, most));
        let for_others = |amount| sum((1..history.regions).map(|_| amount));
        if history.has_primary {
            expect("replicated out", usage[Meter::ReplicatedOut], (Amount::default(), for_others(most)));
        } else {
            expect("in", usage[Meter::In], (own, own));
            let sent = for_others(of(&|by| history.producers[by].region == region && !history.producers[by].local));
            let least = if history.lost.is_empty() { sent } else { Amount::default() };
            expect("replicated out", usage[Meter::ReplicatedOut], (least, sent));
        }
        let bounds: Vec<_> = subs().map(|(sub, own)| acknowledged(history, &got, sub, own)).collect();
        expect("out", usage[Meter::Out], (sum(bounds.iter().map(|b| b.0)), marks(sum(bounds.iter().map(|b| b.1)))));
        let kept = logs().flat_map(|(sub, log)| {
            let end = trimmed.get(&(region, sub.topic.clone())).copied().unwrap_or(Position::EARLIEST);
            let cut = super::replicas::cut_positions(history, &sub.topic);
            let is_kept =
                move |position: &Position| !history.freed.contains(&position.ledger) && !cut.contains(position);
            let stored = log.range(end.next()..).filter(move |(position, _)| is_kept(position));
            stored.map(|(_, (size, _))| Amount(1, size.1))
        });
        let kept = sum(kept);
        let least = Amount(kept.0, kept.1 + history.held_bytes.get(&region).copied().unwrap_or(0));
        let most = Amount(kept.0, least.1 + kept.0 * HEAD_BYTES_MAX + marks(all).1 - all.1);
        expect("stored", usage[Meter::Stored], (least, most));
    }
}

/// Maximum size of the stored head of an entry.
const HEAD_BYTES_MAX: u64 = 39;
/// What a late message adds: its mark, and its origin in the head.
const LATE_BYTES_MAX: u64 = 72;

fn got(history: &History) -> BTreeMap<&SubKey, Received> {
    let mut got: BTreeMap<&SubKey, Received> = BTreeMap::new();
    for delivered in &history.delivered {
        let bytes = delivered.messages.first().and_then(|first| history.entry_bytes.get(first)).copied().unwrap_or(0);
        let producer = delivered.messages.first().map_or(0, |message| message.producer);
        let size = Amount(delivered.messages.len() as u64, bytes);
        got.entry(&delivered.sub).or_default().insert(delivered.position, (size, producer));
    }
    got
}

/// Lower and upper bound of what a quiescent subscription has acknowledged in its region.
fn acknowledged(
    history: &History,
    all: &BTreeMap<&SubKey, Received>,
    sub: &SubKey,
    own: &Received,
) -> (Amount, Amount) {
    let nothing = Amount::default();
    let once = sum(own.values().map(|(size, _)| *size));
    let is_twin = |other: &&SubKey| other.name == MOVER && other.topic == sub.topic && other.region != sub.region;
    let seeks = history.seeks.iter().filter(|seek| seek.sub == *sub).count();
    let answered = history.confirmed_acks.iter().filter(|answered| answered.sub == *sub);
    let acked: BTreeSet<&Position> = answered.flat_map(|answered| &answered.positions).collect();
    let size = |position: &Position| Some(own.get(position)?.0);
    let came_once =
        |at: &Position| history.delivered.iter().filter(|one| one.position == *at && one.sub == *sub).count() == 1;
    match sub.name.as_str() {
        AUDIT if history.read_back.is_some() => (nothing, nothing),
        // A reader is charged for each delivery, also one that a broken connection has lost.
        AUDIT if let Some(sessions) = history.reader_sessions.get(sub) => (nothing, sum((0..*sessions).map(|_| once))),
        // Messages received here may have been acknowledged in the other region.
        MOVER if all.keys().any(is_twin) => (nothing, once),
        // An acknowledgement may reach the other region and not the own log. It comes back as that region's, also when its
        // entry was sent again meanwhile.
        MOVER => (sum(acked.into_iter().filter(|at| came_once(at)).filter_map(size)), once),
        name if is_incarnation(name) => (nothing, once),
        _ if seeks == 0 => (once, once),
        // A seek skips unacknowledged messages, and redelivers acknowledged ones.
        _ => (sum(acked.into_iter().filter_map(size)), sum((0..=seeks).map(|_| once))),
    }
}

fn sum(amounts: impl IntoIterator<Item = Amount>) -> Amount {
    amounts.into_iter().fold(Amount::default(), |sum, more| Amount(sum.0 + more.0, sum.1 + more.1))
}

fn is_within(less: Amount, more: Amount) -> bool {
    less.0 <= more.0 && less.1 <= more.1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Delivered, Message, ProducerPlan};
    use base::LedgerId;

    /// The violations for a region that stored and delivered a 50-byte batch of two, given two usage reports.
    fn violations(change: impl Fn(&mut Usage), then: impl Fn(&mut Usage)) -> Vec<String> {
        let topic = "t".to_owned();
        let position = Position::new(LedgerId(1), 0);
        let sub = SubKey { region: 0, topic: topic.clone(), name: AUDIT.to_owned() };
        let messages = (0..2).map(|number| Message { producer: 0, number }).collect();
        let absent = Vec::new();
        let mut first = Usage::default();
        first[Meter::In] = Amount(2, 50);
        first[Meter::Out] = Amount(2, 50);
        first[Meter::Stored] = Amount(1, 73);
        let mut last = first;
        change(&mut first);
        then(&mut last);
        let history = History {
            regions: 1,
            producers: vec![ProducerPlan { region: 0, topic, messages: 2, local: false }],
            delivered: vec![Delivered { sub, session: 0, position, messages, redelivery: 0, absent, step: 0, boot: 0 }],
            entry_bytes: BTreeMap::from([(Message { producer: 0, number: 0 }, 50)]),
            usage: vec![(0, first), (0, last)],
            trimmed: Some(BTreeMap::new()),
            ..History::default()
        };
        let mut found = Vec::new();
        check_usage(&history, &mut found);
        found.into_iter().map(|violation| violation.text).collect()
    }

    #[test]
    fn one_message_too_many_in_any_counter_and_a_step_back_are_found() {
        assert_eq!(violations(|_| (), |_| ()), [""; 0]);
        for meter in [Meter::In, Meter::Out, Meter::ReplicatedIn, Meter::ReplicatedOut, Meter::Stored] {
            assert!(!violations(|_| (), |usage| usage[meter].0 += 1).is_empty(), "{meter:?}");
        }
        assert!(violations(|usage| usage[Meter::Out].1 -= 1, |usage| usage[Meter::Out].1 -= 1)[0].contains("out is"));
        assert!(violations(|usage| usage[Meter::Egress].0 += 1, |_| ())[0].contains("Egress went back"));
    }
}
