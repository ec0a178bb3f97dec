//! Tests of a log that another node fences, which leaves the outcome of in-flight writes unknown.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TestBroker, options};
use std::time::Duration;
use wire::pulsar::command_subscribe::SubType;

fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |policies| policies.deduplication_enabled = Some(true));
    broker.connect(1);
    broker.connect(2);
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.publish(1, 0, "a");
    broker.take_commands(1);
    broker.take_commands(2);
    broker
}

#[test]
fn there_is_no_receipt_and_clients_find_each_message_once_after_they_came_back() {
    let mut broker = fixture();
    broker.fence();
    broker.publish(1, 1, "b");
    broker.advance(Duration::from_secs(1));
    assert_eq!(
        (broker.lines(1), broker.lines(2)),
        (vec!["close producer 1".to_owned()], vec!["close consumer 1".to_owned()])
    );
    assert!(broker.closed.is_empty(), "the connections stay open");
    broker.produce(1, named(7, "p"));
    broker.publish(1, 1, "b");
    broker.subscribe(2, earliest(8, SubType::Shared));
    broker.flow(2, 10);
    assert_eq!(broker.lines(1), ["producer 7 p last 0", "receipt 1:1 at 0"]);
    assert_eq!(broker.lines(2), ["success 8", "message 1 at 0 a", "message 1 at 0 b"]);
}

#[test]
fn an_in_flight_acknowledgement_is_not_confirmed() {
    let mut broker = fixture();
    broker.flow(2, 10);
    broker.take_commands(2);
    broker.fence();
    broker.ack(2, &[0], Some(9));
    broker.advance(Duration::from_secs(1));
    let said = broker.lines(2);
    assert!(!said.contains(&"acked 1 9".to_owned()), "{said:?}");
    assert!(said.contains(&"close consumer 1".to_owned()), "{said:?}");
    broker.subscribe(2, earliest(8, SubType::Shared));
    broker.flow(2, 10);
    assert_eq!(broker.lines(2), ["success 8", "message 1 at 0 a"]);
}
