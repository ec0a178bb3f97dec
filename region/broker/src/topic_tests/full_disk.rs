//! Tests with a single bookie that runs out of space while publishes are in flight.

use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use std::time::Duration;
use wire::pulsar::CommandProducer;

/// A region with deduplication and a producer that had one message stored.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |policies| policies.deduplication_enabled = Some(true));
    broker.connect(1);
    broker.produce(1, CommandProducer { request_id: 7, producer_name: Some("p".to_owned()), ..Default::default() });
    broker.publish(1, 0, "x");
    assert_eq!(broker.lines(1), ["producer 7 p", "receipt 1:0 at 0"]);
    broker
}

fn seconds(broker: &mut TestBroker, count: u64) {
    broker.advance(Duration::from_secs(count));
}

fn stored(broker: &mut TestBroker) -> u64 {
    let replies = broker.topic_op(TopicOp::InternalStats);
    let [AdminReply::Internal(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.number_of_entries
}

#[test]
fn a_publish_pending_on_a_full_disk_fails_once_and_is_later_stored_in_order() {
    let mut broker = fixture();
    broker.is_bookie_full = true; // The broker is notified a moment later.
    broker.publish(1, 1, "x");
    broker.publish(1, 2, "x");
    broker.set_disk_full(true);
    seconds(&mut broker, 4);
    assert!(broker.lines(1).is_empty());
    seconds(&mut broker, 2);
    assert_eq!(
        broker.error_line(1, &["nearly full"]),
        "refused 1:1 PersistenceError, refused 1:2 PersistenceError",
        "overdue I2"
    );
    broker.publish(1, 3, "x");
    assert_eq!(
        broker.error_line(1, &["nearly full"]),
        "refused 1:3 PersistenceError",
        "new messages are refused at once"
    );
    seconds(&mut broker, 60);
    assert_eq!((broker.lines(1).len(), stored(&mut broker)), (0, 1), "overdue I1");
    broker.set_disk_full(false);
    broker.publish(1, 1, "x");
    assert!(broker.lines(1).is_empty(), "a message that is not stored yet has no receipt");
    seconds(&mut broker, 12);
    assert_eq!((broker.lines(1), stored(&mut broker)), (vec!["receipt 1:1 known".to_owned()], 3), "it is stored once");
    broker.publish(1, 2, "x");
    broker.publish(1, 3, "x");
    assert_eq!(broker.lines(1), ["receipt 1:2 known", "receipt 1:3 at 3"]);
}

#[test]
fn a_publish_gets_its_receipt_if_space_is_freed_in_time() {
    let mut broker = fixture();
    broker.is_bookie_full = true;
    broker.publish(1, 1, "x");
    broker.set_disk_full(true);
    seconds(&mut broker, 3);
    broker.set_disk_full(false);
    seconds(&mut broker, 12);
    assert_eq!(broker.lines(1), ["receipt 1:1 at 1"]);
}
