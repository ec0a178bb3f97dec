//! A producer whose quota is used up.

use super::shares::acme;
use crate::MemoryBudgets;
use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use crate::session::admission::CONNECTIONS_RESERVED;
use crate::session::handles::throttle_queue::{CONN_BYTES_MAX, TENANT_BYTES_MAX};
use api::admin_command::TopicOp;
use std::time::Duration;
use tenancy::{Policies, PublishRate};
use wire::pulsar::base_command::Command;
use wire::pulsar::{
    CommandCloseProducer, CommandPartitionedTopicMetadata, CommandPing, CommandProducer, CommandSubscribe,
    MessageMetadata,
};

const SECOND: Duration = Duration::from_secs(1);

fn one_message_per_second(policies: &mut Policies) {
    let rate = PublishRate { publish_throttling_rate_in_msg: 1, ..PublishRate::default() };
    policies.namespace_publish_rate = Some(rate);
}

fn setup() -> TestBroker {
    let mut fixture = TestBroker::new(options(), one_message_per_second);
    for conn in [1, 2] {
        fixture.connect(conn);
        fixture.produce(conn, CommandProducer::default());
        fixture.take_commands(conn);
    }
    fixture
}

/// Publishes until a message must wait; returns how many passed.
fn exhaust(fixture: &mut TestBroker) -> u64 {
    for sequence in 0..100 {
        fixture.publish(1, sequence, "x");
        if fixture.lines(1).is_empty() {
            return sequence;
        }
    }
    panic!("nothing is held back");
}

#[test]
fn requests_of_a_throttled_producer_keep_their_order_and_others_overtake() {
    let mut fixture = setup();
    let held = exhaust(&mut fixture);
    fixture.publish(1, held + 1, "y");
    fixture.send_command(
        1,
        CommandPartitionedTopicMetadata { topic: TOPIC.to_owned(), request_id: 8, ..Default::default() },
    );
    fixture.send_command(1, CommandCloseProducer { producer_id: 1, request_id: 9, ..CommandCloseProducer::default() });
    fixture.produce(1, named(10, "again"));
    fixture.send_command(1, CommandPing {});
    assert_eq!(fixture.lines(1), ["partitions 8 0", "pong"]);
    assert!(!fixture.paused.contains(&1), "its socket is read on");
    fixture.advance(SECOND);
    assert_eq!(fixture.lines(1), [format!("receipt 1:{held} at {held}")]);
    fixture.advance(SECOND);
    let next = format!("receipt 1:{} at {}", held + 1, held + 1);
    assert_eq!(
        fixture.lines(1),
        ["producer 10 again", &next, "success 9"],
        "I1; a receipt waits for storage, as always"
    );
}

#[test]
fn at_the_memory_limit_producers_are_slowed_and_new_connections_are_refused() {
    let mut fixture = setup();
    let budgets = MemoryBudgets {
        cache_bytes: 0,
        pending_publish_bytes: 2,
        throttle_queue_bytes: 1,
        dispatch_buffer_bytes: 1,
        key_index_bytes: 1,
        idle_topic_bytes: u64::MAX,
        is_exhausted: true,
    };
    budgets.apply(&mut fixture.broker);
    let held = exhaust(&mut fixture);
    assert!(fixture.paused.contains(&1) && !fixture.paused.contains(&2));
    fixture.advance(SECOND);
    assert_eq!(fixture.lines(1), [format!("receipt 1:{held} at {held}")]);
    assert!(!fixture.paused.contains(&1));

    // The first two connections belong to a tenant.
    let refused = CONNECTIONS_RESERVED as u64 + 3;
    (3..=refused).for_each(|conn| fixture.open(conn));
    assert_eq!(fixture.error_line(refused, &["memory limit"]), "error - TooManyRequests");
    MemoryBudgets { is_exhausted: false, ..budgets }.apply(&mut fixture.broker);
    fixture.connect(refused + 1);
    assert_eq!(Vec::from_iter(fixture.closed.keys()), [&refused]);
}

#[test]
fn one_tenant_fills_at_most_half_of_a_small_queue() {
    let mut fixture = setup();
    fixture.broker.clients.handles.producers.throttled.total_max = Some(4 << 20);
    let held = exhaust(&mut fixture);
    for mebibytes in 1..=2 {
        fixture.send(1, held + mebibytes, MessageMetadata::default(), &vec![0; 1 << 20]);
        assert_eq!(fixture.paused.contains(&1), mebibytes == 2);
    }
}

#[test]
fn sockets_are_not_read_while_their_connection_or_their_tenant_has_too_much_held_back() {
    let mut fixture = setup();
    fixture.connect(3);
    fixture.produce(3, CommandProducer::default());
    let held = exhaust(&mut fixture);
    let large = vec![0; 1 << 20];
    for conn in [1, 2] {
        for sequence in 1..=CONN_BYTES_MAX >> 20 {
            assert!(!fixture.paused.contains(&conn));
            fixture.send(conn, held + sequence, MessageMetadata::default(), &large);
        }
        assert!(fixture.paused.contains(&conn) && !fixture.paused.contains(&3), "ThrottleQueues I3");
    }
    assert!(fixture.broker.clients.handles.producers.throttled.bytes_of(&acme()) > TENANT_BYTES_MAX);
    fixture.publish(3, 0, "x");
    assert!(fixture.paused.contains(&3));
    fixture.close(2);
    fixture.advance(20 * SECOND);
    assert_eq!((fixture.paused.contains(&1), fixture.paused.contains(&3)), (false, false));
    assert_eq!(fixture.lines(1).len() as u64, 1 + (CONN_BYTES_MAX >> 20));
    assert!(
        fixture.broker.clients.handles.producers.throttled.is_empty()
            && fixture.broker.clients.handles.producers.throttled.bytes_of(&acme()) == 0,
        "ThrottleQueues I2"
    );
}

#[test]
fn queued_messages_of_an_unloaded_topic_are_dropped_and_its_producer_reconnects() {
    let mut fixture = setup();
    let held = exhaust(&mut fixture);
    fixture.topic_op(TopicOp::Unload);
    fixture.produce(1, named(7, "p"));
    fixture.advance(SECOND);
    fixture.publish(1, held, "again");
    let lines = fixture.lines(1);
    assert_eq!((lines.len(), &lines[..2]), (3, &["close producer 1".to_owned(), "producer 7 p".to_owned()][..]));
    assert!(lines[2].starts_with(&format!("receipt 1:{held} ")) && fixture.closed.is_empty(), "{lines:?}");
}

#[test]
fn a_connection_that_ends_while_it_waits_publishes_nothing_more() {
    let mut fixture = setup();
    let held = exhaust(&mut fixture);
    fixture.close(1);
    fixture.advance(3 * SECOND);
    fixture.publish(2, 0, "x");
    fixture.advance(3 * SECOND);
    assert_eq!(fixture.lines(2), [format!("receipt 1:0 at {held}")]);
}

#[test]
fn acks_of_a_throttled_client_count_even_if_it_disconnects() {
    let mut fixture = setup();
    fixture.subscribe(1, CommandSubscribe::default());
    fixture.flow(1, 1000);
    fixture.take_commands(1);
    let held = exhaust(&mut fixture);
    fixture.ack(1, &[0], None);
    fixture.close(1);
    fixture.subscribe(2, CommandSubscribe::default());
    fixture.flow(2, 1000);
    let again = fixture.take_commands(2).into_iter().filter_map(|command| match command {
        Command::Message(message) => Some(message.message_id.entry_id),
        _ => None,
    });
    assert_eq!(again.collect::<Vec<_>>(), (1..held).collect::<Vec<_>>());
}

#[test]
fn a_raised_quota_holds_within_a_second_however_long_the_wait_was() {
    for raised in [1 << 30, -1] {
        let per_second = |bytes| PublishRate { publish_throttling_rate_in_byte: bytes, ..PublishRate::default() };
        let mut fixture = setup();
        fixture.set_policies(|policies| policies.namespace_publish_rate = Some(per_second(1)));
        (0..20).for_each(|sequence| fixture.publish(1, sequence, &"x".repeat(1_000)));
        fixture.advance(10 * SECOND);
        assert_eq!(fixture.lines(1).len(), 1);
        fixture.set_policies(|policies| policies.namespace_publish_rate = Some(per_second(raised)));
        fixture.advance(SECOND);
        assert_eq!(fixture.lines(1).len(), 19);
    }
}
