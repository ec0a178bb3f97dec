//! A producer whose quota is used up.

use super::shares::acme;
use crate::admin_command::TopicOp;
use crate::bed::clients::named;
use crate::bed::{Bed, TOPIC, options};
use crate::session::lanes::{CONN_BYTES_MAX, TENANT_BYTES_MAX};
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

fn bed() -> Bed {
    let mut bed = Bed::new(options(), one_message_per_second);
    for conn in [1, 2] {
        bed.connect(conn);
        bed.produce(conn, CommandProducer::default());
        bed.taken(conn);
    }
    bed
}

/// Sends until a message must wait; answers how many passed.
fn exhaust(bed: &mut Bed) -> u64 {
    for sequence in 0..100 {
        bed.publish(1, sequence, "x");
        if bed.said(1).is_empty() {
            return sequence;
        }
    }
    panic!("nothing is held back");
}

#[test]
fn what_names_a_held_producer_keeps_its_order_and_everything_else_overtakes() {
    let mut bed = bed();
    let held = exhaust(&mut bed);
    bed.publish(1, held + 1, "y");
    bed.say(1, CommandPartitionedTopicMetadata { topic: TOPIC.to_owned(), request_id: 8, ..Default::default() });
    bed.say(1, CommandCloseProducer { producer_id: 1, request_id: 9, ..CommandCloseProducer::default() });
    bed.produce(1, named(10, "again"));
    bed.say(1, CommandPing {});
    assert_eq!(bed.said(1), ["partitions 8 0", "pong"]);
    assert!(!bed.paused.contains(&1), "its socket is read on");
    bed.pass(SECOND);
    assert_eq!(bed.said(1), [format!("receipt 1:{held} at {held}")]);
    bed.pass(SECOND);
    let next = format!("receipt 1:{} at {}", held + 1, held + 1);
    assert_eq!(bed.said(1), ["producer 10 again", &next, "success 9"], "I1; a receipt waits for storage, as always");
}

#[test]
fn sockets_are_not_read_while_their_connection_or_their_tenant_has_too_much_held_back() {
    let mut bed = bed();
    bed.connect(3);
    bed.produce(3, CommandProducer::default());
    let held = exhaust(&mut bed);
    let large = vec![0; 1 << 20];
    for conn in [1, 2] {
        for sequence in 1..=CONN_BYTES_MAX >> 20 {
            assert!(!bed.paused.contains(&conn));
            bed.send(conn, held + sequence, MessageMetadata::default(), &large);
        }
        assert!(bed.paused.contains(&conn) && !bed.paused.contains(&3), "Lanes I3");
    }
    assert!(bed.broker.sessions.lanes.bytes_of(&acme()) > TENANT_BYTES_MAX);
    bed.publish(3, 0, "x");
    assert!(bed.paused.contains(&3));
    bed.close(2);
    bed.pass(20 * SECOND);
    assert_eq!((bed.paused.contains(&1), bed.paused.contains(&3)), (false, false));
    assert_eq!(bed.said(1).len() as u64, 1 + (CONN_BYTES_MAX >> 20));
    assert!(bed.broker.sessions.lanes.is_empty() && bed.broker.sessions.lanes.bytes_of(&acme()) == 0, "Lanes I2");
}

#[test]
fn what_was_held_for_a_topic_that_is_unloaded_is_dropped_and_its_producer_comes_back() {
    let mut bed = bed();
    let held = exhaust(&mut bed);
    bed.ask(TopicOp::Unload);
    bed.produce(1, named(7, "p"));
    bed.pass(SECOND);
    bed.publish(1, held, "again");
    let said = bed.said(1);
    assert_eq!((said.len(), &said[..2]), (3, &["close producer 1".to_owned(), "producer 7 p".to_owned()][..]));
    assert!(said[2].starts_with(&format!("receipt 1:{held} ")) && bed.ended.is_empty(), "{said:?}");
}

#[test]
fn a_connection_that_ends_while_it_waits_publishes_nothing_more() {
    let mut bed = bed();
    let held = exhaust(&mut bed);
    bed.close(1);
    bed.pass(3 * SECOND);
    bed.publish(2, 0, "x");
    bed.pass(3 * SECOND);
    assert_eq!(bed.said(2), [format!("receipt 1:0 at {held}")]);
}

#[test]
fn what_a_client_acknowledged_while_it_waited_counts_though_it_leaves() {
    let mut bed = bed();
    bed.subscribe(1, CommandSubscribe::default());
    bed.flow(1, 1000);
    bed.taken(1);
    let held = exhaust(&mut bed);
    bed.ack(1, &[0], None);
    bed.close(1);
    bed.subscribe(2, CommandSubscribe::default());
    bed.flow(2, 1000);
    let again = bed.taken(2).into_iter().filter_map(|command| match command {
        Command::Message(message) => Some(message.message_id.entry_id),
        _ => None,
    });
    assert_eq!(again.collect::<Vec<_>>(), (1..held).collect::<Vec<_>>());
}

#[test]
fn a_raised_quota_holds_within_a_second_however_long_the_wait_was() {
    for raised in [1 << 30, -1] {
        let per_second = |bytes| PublishRate { publish_throttling_rate_in_byte: bytes, ..PublishRate::default() };
        let mut bed = bed();
        bed.set_policies(|policies| policies.namespace_publish_rate = Some(per_second(1)));
        (0..20).for_each(|sequence| bed.publish(1, sequence, &"x".repeat(1_000)));
        bed.pass(10 * SECOND);
        assert_eq!(bed.said(1).len(), 1);
        bed.set_policies(|policies| policies.namespace_publish_rate = Some(per_second(raised)));
        bed.pass(SECOND);
        assert_eq!(bed.said(1).len(), 19);
    }
}
