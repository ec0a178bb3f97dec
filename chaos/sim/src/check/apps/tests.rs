//! Each rule of the applications' checkers fails on a correct history with one fault injected.

use super::{check_apps, wrongly_listed};
use crate::history::apps::access::{ACL_VALUE, Change, Listing, Subject, Written};
use crate::history::apps::admin::{Acknowledgement, PolicyId, PolicyWrite, ReadAfter, Restore, Split, TopicRead};
use crate::history::apps::{
    AppHistory, ChangeResult, FAR_OFF_MS, KeyRead, LastId, MessageNumber, Outcome, Published, Receipt, Received,
    Report, ScheduleChange, TableRead, Transaction,
};
use crate::history::{AUDIT, SubKey};
use base::{LedgerId, Position};
use std::collections::BTreeMap;

fn sub(region: usize, name: &str) -> SubKey {
    SubKey { region, topic: "t".to_owned(), name: name.to_owned() }
}

fn at(message: MessageNumber) -> Position {
    Position::new(LedgerId(1), i64::try_from(message).unwrap())
}

/// A message of region 0 that was sent in `step`, and got its receipt in the next one.
fn published(step: u64) -> Published {
    let receipt = Some(Receipt { position: None, step: step + 1 });
    Published { topic: "t".to_owned(), step, receipt, ..Published::default() }
}

fn received(sub: SubKey, message: MessageNumber, step: u64) -> Received {
    Received { sub, message, position: at(message), step, wall_ms: step }
}

fn report(outcome: Outcome, step: u64) -> Report {
    Report { outcome, step, text: String::new() }
}

fn txn(sequence: u64, outcome: Outcome, step: u64) -> Transaction {
    let commit_step = (outcome == Outcome::Committed).then_some(step);
    Transaction { id: (0, sequence), commit_step, reports: vec![report(outcome, step + 1)], ..Transaction::default() }
}

/// The rules that a history breaks after `inject`. It must break none before.
fn broken(mut history: AppHistory, inject: impl FnOnce(&mut AppHistory)) -> String {
    let mut found = Vec::new();
    history.is_finished = true;
    check_apps(&history, &mut found);
    assert_eq!(found, []);
    inject(&mut history);
    check_apps(&history, &mut found);
    let mut rules: Vec<&str> = found.iter().map(|violation| &violation.text[..2]).collect();
    rules.dedup();
    rules.join(" ")
}

/// Messages 0 and 1 commit in step 20, message 2 is aborted, and transaction 2 consumes the first two.
fn transactions() -> AppHistory {
    let audits = [sub(0, AUDIT), sub(1, AUDIT)];
    let consuming = Transaction { consumed: vec![0, 1], ..txn(2, Outcome::Committed, 40) };
    AppHistory {
        messages: [0, 0, 1].map(|txn| Published { txn: Some(txn), ..published(10) }).into(),
        txns: vec![txn(0, Outcome::Committed, 20), txn(1, Outcome::Aborted, 20), consuming],
        received: audits.iter().flat_map(|sub| [received(sub.clone(), 0, 30), received(sub.clone(), 1, 31)]).collect(),
        last_ids: vec![LastId {
            sub: sub(0, AUDIT),
            position: at(1),
            is_acknowledged: false,
            request_step: 35,
            step: 36,
        }],
        input: Some(sub(0, "loop")),
        complete: audits.clone().into(),
        ordered: audits.into(),
        ..AppHistory::default()
    }
}

#[test]
fn a_transaction_that_is_half_visible_in_another_region_is_found() {
    assert_eq!(broken(transactions(), |history| history.received.truncate(3)), "M1");
}

#[test]
fn a_message_that_is_stored_twice_or_out_of_order_is_found() {
    let again = Received { position: at(7), ..received(sub(1, AUDIT), 1, 50) };
    assert_eq!(broken(transactions(), |history| history.received.push(again)), "M2");
    assert_eq!(broken(transactions(), |history| history.received.swap(2, 3)), "M3");
}

#[test]
fn a_delivery_before_the_commit_or_after_an_abort_is_found() {
    assert_eq!(broken(transactions(), |history| history.received[0].step = 19), "T1");
    assert_eq!(broken(transactions(), |history| history.received.push(received(sub(1, "other"), 2, 50))), "T1");
    let refused = |history: &mut AppHistory| {
        history.txns[1].commit_step = Some(20);
        history.received.push(received(sub(0, "other"), 2, 50));
    };
    assert_eq!(broken(transactions(), refused), "T1");
}

#[test]
fn contradictory_outcomes_and_a_reused_id_are_found() {
    assert_eq!(broken(transactions(), |history| history.txns[0].reports.push(report(Outcome::Aborted, 60))), "T2");
    assert_eq!(broken(transactions(), |history| history.txns[1].reports[0].outcome = Outcome::Committed), "T2");
    assert_eq!(broken(transactions(), |history| history.txns[1].id = (0, 0)), "T3");
}

#[test]
fn an_input_that_is_consumed_twice_or_never_is_found() {
    let again = |outcome| Transaction { consumed: vec![1], ..txn(3, outcome, 50) };
    assert_eq!(broken(transactions(), |history| history.txns.push(again(Outcome::Aborted))), "");
    assert_eq!(broken(transactions(), |history| history.txns.push(again(Outcome::Committed))), "T4");
    assert_eq!(broken(transactions(), |history| history.txns[2].consumed.truncate(1)), "T4");
}

#[test]
fn a_last_message_id_that_is_aborted_open_or_too_old_is_found() {
    assert_eq!(broken(transactions(), |history| history.last_ids[0].position = at(2)), "T5");
    let early = LastId { sub: sub(0, AUDIT), position: at(1), is_acknowledged: false, request_step: 14, step: 15 };
    assert_eq!(broken(transactions(), |history| history.last_ids.push(early)), "T5");
    assert_eq!(broken(transactions(), |history| history.last_ids[0].position = at(0)), "T6");
}

#[test]
fn a_last_message_id_may_precede_only_a_ledger_that_all_subscriptions_have_got() {
    let free = |history: &mut AppHistory| {
        let later = history.received.iter_mut().filter(|one| one.message == 1);
        later.for_each(|one| one.position.ledger.0 += 1);
        history.last_ids[0].position = at(0);
        history.last_ids[0].is_acknowledged = true;
    };
    let mut history = transactions();
    free(&mut history);
    assert!(super::transactions::check_last_ids(&history).is_empty());

    let mut unacknowledged = transactions();
    free(&mut unacknowledged);
    unacknowledged.last_ids[0].is_acknowledged = false;
    assert_eq!(super::transactions::check_last_ids(&unacknowledged).len(), 1);

    history.received.push(received(sub(0, "slow"), 0, 30));
    assert_eq!(super::transactions::check_last_ids(&history).len(), 1);
}

/// Key `a`: message 1 wins although its clock went back, and region 1's message 2 loses. Key `b` is written and deleted.
fn keys() -> AppHistory {
    let write =
        |key: &str, step, publish_time_ms| Published { key: Some(key.to_owned()), publish_time_ms, ..published(step) };
    let table =
        |region| TableRead { sub: sub(region, "r"), messages: vec![1], request_step: 90, step: 91, is_final: true };
    AppHistory {
        messages: vec![
            write("a", 10, 500),
            write("a", 20, 100),
            Published { region: 1, ..write("a", 30, 300) },
            write("b", 40, 600),
            Published { is_tombstone: true, ..write("b", 50, 700) },
        ],
        received: vec![received(sub(1, "table"), 1, 60)],
        following: [sub(1, "table")].into(),
        tables: vec![table(0), table(1)],
        converged_step: Some(80),
        ..AppHistory::default()
    }
}

#[test]
fn a_lookup_may_return_only_the_latest_acknowledged_value_or_a_later_one() {
    for (region, key, request_step, found, expected) in [
        (0, "a", 5, None, ""),
        (0, "a", 5, Some(0), "K1"),
        (0, "a", 15, None, "K1"),
        (0, "a", 20, Some(0), ""),
        (0, "a", 20, Some(1), ""),
        (0, "a", 25, Some(0), "K1"),
        (0, "a", 35, Some(2), "K1"),
        (0, "a", 45, Some(3), "K1"),
        (1, "a", 35, Some(2), ""),
        (1, "a", 85, Some(2), "K1"),
        (0, "b", 50, None, ""),
        (0, "b", 55, Some(3), "K1"),
    ] {
        let topic = "t".to_owned();
        let key = key.to_owned();
        let step = request_step + 1;
        let read = KeyRead { region, topic, key, found, request_step, step };
        assert_eq!(broken(keys(), |history| history.lookups.push(read.clone())), expected, "{read:?}");
    }
}

#[test]
fn a_lookup_that_returns_an_aborted_value_is_found() {
    let aborted = |history: &mut AppHistory| {
        history.txns.push(txn(0, Outcome::Aborted, 70));
        history.messages.push(Published { txn: Some(0), ..history.messages[1].clone() });
        let topic = "t".to_owned();
        let key = "a".to_owned();
        history.lookups.push(KeyRead { region: 0, topic, key, found: Some(5), request_step: 75, step: 76 });
    };
    assert_eq!(broken(keys(), aborted), "K1");
}

#[test]
fn a_table_with_a_missing_old_deleted_or_repeated_value_is_found() {
    let early = TableRead { sub: sub(0, "r"), messages: vec![0], request_step: 25, step: 26, is_final: false };
    assert_eq!(broken(keys(), |history| history.tables.push(early)), "K2");
    for messages in [vec![], vec![2], vec![0, 1], vec![1, 3], vec![1, 4], vec![1, 1]] {
        assert_eq!(broken(keys(), |history| history.tables[1].messages = messages), "K3");
    }
    assert_eq!(broken(keys(), |history| history.received.clear()), "K4");
}

/// Message 0 is due at 100. Of the far-off ones, region 1 cancels message 1 and moves message 2 to 200; message 3 stays.
fn delays() -> AppHistory {
    let result = ChangeResult::Confirmed { step: 31 };
    let change = |message, deliver_at_ms| ScheduleChange {
        region: 1,
        message,
        deliver_at_ms,
        request_step: 30,
        result,
        precedes_failover: false,
    };
    let shared = [(0, 100), (2, 200), (3, FAR_OFF_MS)].map(|(message, step)| received(sub(0, "shared"), message, step));
    AppHistory {
        messages: [100, FAR_OFF_MS, FAR_OFF_MS, FAR_OFF_MS]
            .map(|due| Published { deliver_at_ms: Some(due), ..published(10) })
            .into(),
        changes: vec![change(1, None), change(2, Some(200))],
        received: shared.into_iter().chain((0..4).map(|message| received(sub(0, AUDIT), message, 20))).collect(),
        delaying: [sub(0, "shared")].into(),
        late_ms_max: Some(50),
        ..AppHistory::default()
    }
}

#[test]
fn an_early_or_cancelled_delivery_is_found() {
    assert_eq!(broken(delays(), |history| history.received[0].wall_ms = 99), "D1");
    assert_eq!(broken(delays(), |history| history.received[1].wall_ms = 199), "D1");
    let cancelled = received(sub(0, "shared"), 1, FAR_OFF_MS);
    assert_eq!(broken(delays(), |history| history.received.push(cancelled.clone())), "D1");
    let unknown = |history: &mut AppHistory| {
        history.changes[0].result = ChangeResult::Unknown;
        history.received.push(cancelled);
    };
    assert_eq!(broken(delays(), unknown), "");
}

#[test]
fn a_lost_or_late_delayed_message_and_a_refused_change_are_found() {
    for lost in 0..3 {
        assert_eq!(broken(delays(), |history| drop(history.received.remove(lost))), "D2");
    }
    assert_eq!(broken(delays(), |history| history.received[0].wall_ms = 151), "D3");
    assert_eq!(broken(delays(), |history| history.changes[0].result = ChangeResult::Refused), "D2 D4");
}

#[test]
fn a_list_with_a_cancelled_message_or_without_a_far_off_one_is_found() {
    let wrong = |ids: &[&str]| {
        let listed: BTreeMap<String, u64> = ids.iter().map(|id| ((*id).to_owned(), FAR_OFF_MS)).collect();
        wrongly_listed(&delays(), &sub(0, AUDIT), &listed).is_some_and(|text| text.starts_with("D5"))
    };
    assert_eq!([wrong(&["1:3"]), wrong(&["1:1", "1:3"]), wrong(&[])], [false, true, true]);
}

#[test]
fn a_last_id_from_a_former_owner_is_found() {
    let receipt = Some(Receipt { position: Some(at(1)), step: 20 });
    let history = AppHistory {
        messages: vec![published(1), Published { receipt, ..published(10) }],
        received: vec![received(sub(0, AUDIT), 0, 5)],
        last_ids: vec![LastId {
            sub: sub(0, AUDIT),
            position: at(0),
            is_acknowledged: false,
            request_step: 15,
            step: 30,
        }],
        ..AppHistory::default()
    };
    assert_eq!(broken(history, |history| history.last_ids[0].request_step = 25), "M4");
}

/// A policy is set twice, a bundle is split, a topic is recreated, and two of three messages are backed up.
fn administered() -> AppHistory {
    let mut history = AppHistory { messages: [10, 20, 50].map(published).into(), ..AppHistory::default() };
    let write = |step: u64| PolicyWrite {
        policy: PolicyId::default(),
        region: 0,
        value: step.into(),
        request_step: step,
        confirmed_step: Some(step + 1),
    };
    let admin = &mut history.admin;
    admin.policy_writes = vec![write(10), write(20)];
    admin.final_policies.insert(PolicyId::default(), 20.into());
    admin.splits.push(Split { region: 0, lower: "0".to_owned(), upper: "8".to_owned() });
    admin.final_boundaries.push(["0", "4", "8"].map(str::to_owned).into());
    admin.topic_reads.push(TopicRead {
        after: ReadAfter::Recreation,
        topic: "t".to_owned(),
        expected: vec![1],
        found: vec![1],
    });
    admin.acks.push(Acknowledgement { message: 1, request_step: 25, confirmed_step: Some(26) });
    admin.restores.push(Restore { start_step: 30, cut_step: 40, log: vec![0, 1], backlog: vec![0] });
    history
}

#[test]
fn an_undone_policy_change_split_or_deletion_is_found() {
    assert_eq!(
        broken(administered(), |history| history.admin.final_policies = [(PolicyId::default(), 10.into())].into()),
        "A1"
    );
    assert_eq!(broken(administered(), |history| history.admin.final_boundaries[0].retain(|at| at != "4")), "A2");
    assert_eq!(broken(administered(), |history| history.admin.topic_reads[0].found.insert(0, 0)), "A3");
}

#[test]
fn a_restore_with_wrong_messages_or_acknowledgements_is_found() {
    assert_eq!(broken(administered(), |history| history.admin.restores[0].log.truncate(1)), "A4");
    assert_eq!(broken(administered(), |history| history.admin.restores[0].log.push(1)), "A4");
    assert_eq!(broken(administered(), |history| history.admin.restores[0].backlog.push(1)), "A5");
    assert_eq!(broken(administered(), |history| history.admin.restores[0].backlog.clear()), "A5");
}

#[test]
fn a_denial_that_is_lost_or_returns_is_found() {
    let subject = Subject::Acl { role: "app".to_owned(), denies: true };
    let value = ACL_VALUE.to_owned();
    let change = |written, region, request_step| Change {
        subject: subject.clone(),
        written,
        region,
        is_on_first_node: true,
        request_step,
        confirmed_step: Some(request_step + 1),
    };
    let listing = |(region, step, exists): (usize, u64, bool)| {
        let values = exists.then(|| (subject.clone(), value.clone())).into_iter().collect();
        Listing { region, request_step: step, step, values }
    };
    // Region 0 creates it, and region 1 deletes it.
    let mut history = AppHistory::default();
    history.access.changes = vec![change(Written::Value(value.clone()), 0, 10), change(Written::Deletion, 1, 30)];
    history.access.listings = [(1, 15, false), (1, 20, true), (0, 35, true), (0, 40, false)].map(listing).into();
    for (wrong, rule) in [((1, 50, true), "A6"), ((0, 25, false), "A7"), ((0, 50, true), "A8")] {
        assert_eq!(broken(history.clone(), |history| history.access.listings.push(listing(wrong))), rule);
    }
}
