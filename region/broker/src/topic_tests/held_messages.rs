//! Tests of the ledgers behind a message that stays unacknowledged.

use super::delayed_backlog::{ack, backlog, fixture, publish, received, small_ledgers, stored_entries};
use super::replicated::{EAST, Regions};
use super::txn_fixture::{self, KINDS, Txn};
use crate::fixture::TestBroker;
use crate::fixture::clients::{earliest, named};
use std::time::Duration;
use tenancy::{Policies, Retention};
use wire::pulsar::CommandSubscribe;
use wire::pulsar::command_subscribe::SubType;

/// Long enough for the usage to be recorded, which freeing waits for.
const LATER: Duration = Duration::from_secs(70);

/// Publishes 31 messages, and acknowledges all but the first.
fn hold_first(broker: &mut TestBroker) {
    publish(broker, 0..31);
    let ids = received(broker);
    ack(broker, ids[1..].to_vec(), None);
}

#[test]
fn a_held_message_keeps_only_its_own_ledger_and_is_delivered_after_a_restart() {
    for kind in KINDS {
        let mut broker = TestBroker::new(small_ledgers(), |_| ());
        broker.connect(1);
        broker.produce(1, named(1, "p"));
        txn_fixture::consume(&mut broker, 2, kind);
        hold_first(&mut broker);
        broker.advance(LATER);
        assert_eq!((stored_entries(&mut broker), backlog(&mut broker)), (4, 1), "{kind:?}");
        broker.restart();
        assert_eq!(txn_fixture::consume(&mut broker, 2, kind).len(), 1, "{kind:?}");
    }
}

#[test]
fn retention_another_subscription_a_reader_and_compaction_keep_the_later_ledgers() {
    type Case = (&'static str, fn(&mut Policies), Option<bool>);
    let cases: [Case; 4] = [
        ("retention", |policies| policies.retention = Some(Retention::new(10, -1)), None),
        ("compaction", |policies| policies.compaction_threshold_bytes = Some(1 << 30), None),
        ("subscription", |_| (), Some(true)),
        ("reader", |_| (), Some(false)),
    ];
    for (name, set, durable) in cases {
        let mut broker = fixture(set);
        broker.connect(3);
        if durable.is_some() {
            let other =
                CommandSubscribe { subscription: "other".to_owned(), durable, ..earliest(3, SubType::Exclusive) };
            broker.subscribe(3, other);
        }
        hold_first(&mut broker);
        broker.advance(LATER);
        assert_eq!(stored_entries(&mut broker), 31, "{name}");
        broker.close(3);
        broker.advance(10 * LATER);
        let is_released = ["retention", "reader"].contains(&name);
        assert_eq!(stored_entries(&mut broker), if is_released { 4 } else { 31 }, "{name}");
    }
}

#[test]
fn an_acknowledgement_of_an_open_transaction_keeps_its_ledger() {
    let mut broker = fixture(|_| ());
    txn_fixture::enable(&mut broker);
    publish(&mut broker, 0..31);
    let mut ids = received(&mut broker);
    broker.advance(LATER);
    let txn = Txn::begin(&mut broker);
    let pending = ids.remove(10);
    txn.ack_id(&mut broker, 2, wire::pulsar::command_ack::AckType::Individual, pending.clone());
    ack(&mut broker, ids[1..].to_vec(), None);
    broker.advance(Duration::from_secs(10));
    assert_eq!(stored_entries(&mut broker), 7);
    txn.abort(&mut broker);
    assert_eq!(received(&mut broker), [pending]);
}

#[test]
fn ledgers_stay_until_the_other_region_has_their_messages_and_acknowledgements() {
    let mut regions = Regions::with_options(&small_ledgers());
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.cut();
    hold_first(&mut regions.brokers[EAST]);
    regions.brokers.iter_mut().for_each(|broker| broker.advance(LATER));
    assert_eq!(stored_entries(&mut regions.brokers[EAST]), 31);
    regions.connect();
    for _ in 0..2 {
        (0..8).for_each(|_| regions.settle());
        regions.brokers.iter_mut().for_each(|broker| broker.advance(LATER));
    }
    assert_eq!(regions.brokers.each_mut().map(|broker| (stored_entries(broker), backlog(broker))), [(4, 1); 2]);
}
