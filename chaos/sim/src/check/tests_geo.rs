//! Tests of the checkers for region loss and for namespaces with a primary region.

use super::{ViolationKind, check};
use crate::history::{
    AUDIT, AckConfirmed, AckSent, Acked, Delivered, History, Lost, MOVER, Message, Moved, PrimaryUpdate,
};
use crate::history::{ProducerPlan, Sent, SubKey};
use base::{LedgerId, Position, RegionId};

fn sub(region: usize, name: &str) -> SubKey {
    SubKey { region, topic: "t".into(), name: name.into() }
}

fn message(number: u64) -> Message {
    Message { producer: 0, number }
}

/// The position of message `number` in a region.
fn position_of(region: u8, number: u64) -> Position {
    Position::new(LedgerId::compose(RegionId(region + 1), 1), i64::try_from(number).unwrap())
}

fn delivered(region: u8, name: &str, number: u64, step: u64) -> Delivered {
    Delivered {
        sub: sub(usize::from(region), name),
        session: u64::from(region) << 32 | u64::from(name == AUDIT),
        position: position_of(region, number),
        messages: vec![message(number)],
        redelivery: 0,
        absent: Vec::new(),
        step,
        boot: u64::from(region),
    }
}

fn ack_confirmed(region: u8, number: u64, step: u64) -> AckConfirmed {
    let positions = vec![position_of(region, number)];
    AckConfirmed { sub: sub(usize::from(region), MOVER), positions, parts: vec![], step, at: step, boot: region.into() }
}

/// A producer in the first of three regions, whose four messages are everywhere.
fn good() -> History {
    let mut history = History { regions: 3, ..History::default() };
    history.producers.push(ProducerPlan { region: 0, topic: "t".into(), messages: 4, local: false });
    for number in 0..4 {
        history.sent.push(Sent { message: message(number) });
        let position = Some(position_of(0, number));
        history.acked.push(Acked { producer: 0, first: number, last: number, position, at: 0, boot: 0 });
    }
    for region in 0..3 {
        history.subs.push(sub(region.into(), AUDIT));
        history.delivered.extend((0..4).map(|number| delivered(region, AUDIT, number, number)));
    }
    history
}

fn kinds(history: &History) -> Vec<ViolationKind> {
    let mut kinds: Vec<ViolationKind> = check(history).into_iter().map(|violation| violation.kind).collect();
    kinds.dedup();
    kinds
}

fn without(mut history: History, region: usize, numbers: &[u64]) -> History {
    history.delivered.retain(|d| d.sub.region != region || !numbers.contains(&d.messages[0].number));
    history
}

#[test]
fn only_unreplicated_messages_of_a_lost_region_may_be_missing() {
    let lost = || History { lost: vec![Lost { region: 0, synced_until: None }], ..good() };
    assert_eq!(
        kinds(&without(without(good(), 1, &[3]), 2, &[3])),
        [ViolationKind::Lost, ViolationKind::Divergence],
        "no region is lost"
    );
    assert_eq!(kinds(&lost()), []);
    assert_eq!(kinds(&without(lost(), 1, &[2, 3])), [], "the others hear only of the lost region itself");
    assert_eq!(kinds(&without(lost(), 1, &[2])), [ViolationKind::Divergence, ViolationKind::Lost], "a gap");
    let carries = || History { backfills: true, ..lost() };
    assert_eq!(kinds(&without(carries(), 1, &[3])), [ViolationKind::Divergence], "another region has it");
    assert_eq!(kinds(&without(without(carries(), 1, &[3]), 2, &[3])), []);
}

#[test]
fn a_failed_over_subscription_gets_unacked_messages_and_only_recently_acked_ones() {
    let mut history = good();
    history.moved.push(Moved { from: sub(0, MOVER), to: sub(1, MOVER) });
    history.lost.push(Lost { region: 0, synced_until: Some(100) });
    for number in 0..2 {
        history.delivered.push(delivered(0, MOVER, number, 10));
        history.ack_sent.push(AckSent { sub: sub(0, MOVER), position: position_of(0, number), part: None, at: 0 });
    }
    history.confirmed_acks.push(ack_confirmed(0, 0, 50));
    history.confirmed_acks.push(ack_confirmed(0, 1, 150));
    assert_eq!(kinds(&history), [ViolationKind::Lost], "it gets nothing");
    history.delivered.extend([2, 3].map(|number| delivered(1, MOVER, number, 200)));
    assert_eq!(kinds(&history), []);
    history.delivered.push(delivered(1, MOVER, 1, 201));
    assert_eq!(kinds(&history), [], "acknowledged too late to be known");
    history.delivered.push(Delivered { absent: vec![0], ..delivered(1, MOVER, 0, 202) });
    assert_eq!(kinds(&history), [], "only the rest of its batch came again");
    history.delivered.push(delivered(1, MOVER, 0, 203));
    assert_eq!(kinds(&history), [ViolationKind::AckForgotten]);
}

/// The subscription got everything, from the first region up to step 20 and from the second one later.
fn after_switchover() -> History {
    let mut history = History { has_primary: true, is_fault_free: true, followed: vec!["t".into()], ..good() };
    history.delivered.extend([0, 1].map(|number| delivered(0, MOVER, number, 10)));
    history.delivered.extend([2, 3].map(|number| delivered(1, MOVER, number, 30)));
    history.confirmed_acks.push(ack_confirmed(0, 0, 15));
    history.primary_updates.push(PrimaryUpdate {
        region: 0,
        boot: 0,
        step: 20,
        serves: false,
        ..PrimaryUpdate::default()
    });
    history.primary_updates.push(PrimaryUpdate {
        region: 1,
        boot: 1,
        step: 25,
        serves: true,
        ..PrimaryUpdate::default()
    });
    history
}

#[test]
fn delivery_by_a_region_that_knows_it_is_not_primary_is_found() {
    assert_eq!(kinds(&after_switchover()), []);
    let mut history = after_switchover();
    history.delivered.push(delivered(0, MOVER, 2, 21));
    assert_eq!(kinds(&history), [ViolationKind::Fence]);
    history.primary_updates.push(PrimaryUpdate {
        region: 0,
        boot: 0,
        step: 21,
        serves: true,
        ..PrimaryUpdate::default()
    });
    assert_eq!(kinds(&history), [], "it is the primary again from this step on");
    history.primary_updates.clear();
    assert_eq!(kinds(&history), [], "the region had not been notified");
}

#[test]
fn an_acknowledged_message_that_comes_again_after_a_planned_move_is_found() {
    let mut history = after_switchover();
    history.delivered.push(delivered(1, MOVER, 1, 31));
    assert_eq!(kinds(&history), [], "it was never acknowledged");
    history.delivered.push(delivered(1, MOVER, 0, 32));
    assert_eq!(kinds(&history), [ViolationKind::AckForgotten]);
    history.is_fault_free = false;
    assert_eq!(kinds(&history), []);
}

#[test]
fn a_message_that_a_client_discards_before_it_has_received_it_is_found() {
    let mut history = after_switchover();
    history.discarded.push(Delivered { step: 40, ..history.delivered.last().unwrap().clone() });
    assert_eq!(kinds(&history), [], "a redelivery");
    history.discarded[0].step = 26;
    assert_eq!(kinds(&history), [ViolationKind::Lost]);
}

#[test]
fn a_message_that_no_region_delivered_to_the_subscription_is_found() {
    let mut history = after_switchover();
    history.delivered.retain(|d| d.sub.name != MOVER || d.messages[0].number != 3);
    assert_eq!(kinds(&history), [ViolationKind::Lost]);
}

#[test]
fn a_receipt_may_name_either_position_of_a_message_resent_to_another_region() {
    let copy = |region: u8| {
        let position = Position::new(LedgerId::compose(RegionId(region + 1), 2), 0);
        Delivered { position, ..delivered(region, AUDIT, 1, 40) }
    };
    let mut history = History { is_fault_free: false, resent: [message(1)].into(), ..after_switchover() };
    history.delivered.extend([0, 1, 2].map(copy));
    assert_eq!(kinds(&history), []);
    history.acked[1].position = Some(position_of(0, 2));
    assert_eq!(kinds(&history), [ViolationKind::Position], "it names neither");
}
