//! Tests of deduplication when a producer restarts under its name and continues from the sequence id that it is given.

use super::replicated::{EAST, Regions, WEST};
use crate::fixture::clients::named;
use crate::fixture::{TestBroker, options};
use api::admin_command::TopicOp;
use std::ops::Range;
use wire::payload::build_body;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandProducer, CommandSend, MessageMetadata};

const CONN: u64 = 3;

/// Connects the producer `app`; epoch 0 is a new instance, a higher one a reconnect.
fn connect(broker: &mut TestBroker, epoch: u64) -> Vec<String> {
    broker.close(CONN);
    broker.connect(CONN);
    broker.produce(CONN, CommandProducer { epoch: Some(epoch), ..named(7, "app") });
    broker.lines(CONN)
}

fn send_as_of(broker: &mut TestBroker, publish_time: u64, prefix: &str, ids: Range<u64>) {
    for sequence_id in ids {
        let metadata =
            MessageMetadata { producer_name: "app".to_owned(), sequence_id, publish_time, ..Default::default() };
        let body = build_body(&metadata, format!("{prefix}{sequence_id}").as_bytes());
        broker.frame(CONN, CommandSend { producer_id: 1, sequence_id, ..CommandSend::default() }, Some(body));
    }
}

/// Returns the publish time.
fn send(regions: &mut Regions, at: usize, prefix: &str, ids: Range<u64>) -> u64 {
    let publish_time = regions.brokers[at].now.wall_ms;
    send_as_of(&mut regions.brokers[at], publish_time, prefix, ids);
    regions.settle();
    publish_time
}

/// East has 0..6 and west 0..2, where the producer has restarted. Returns the publish time of the stranded messages.
fn fail_over() -> (Regions, u64) {
    let mut regions = Regions::deduplicating();
    connect(&mut regions.brokers[EAST], 0);
    send(&mut regions, EAST, "old", 0..2);
    regions.cut();
    let stranded_ms = send(&mut regions, EAST, "old", 2..6);
    regions.brokers[EAST].close(CONN);
    assert_eq!(connect(&mut regions.brokers[WEST], 0), ["producer 7 app last 1"]);
    (regions, stranded_ms)
}

fn stored(regions: &mut Regions, at: usize, prefix: &str) -> Vec<String> {
    let mut texts = regions.consume(at, 2, SubType::Shared, false);
    texts.retain(|text| text.starts_with(prefix));
    texts
}

#[test]
fn new_messages_with_the_ids_of_stranded_ones_are_stored_wherever_the_producer_reconnects() {
    for (to, sent_in_west, is_healed, restarts) in (0..16).map(|n| (n & 1, n as u64 & 2, n & 4 > 0, n & 8 > 0)) {
        let (mut regions, _) = fail_over();
        let next = 2 + sent_in_west;
        send(&mut regions, WEST, "new", 2..next);
        regions.settle();
        if is_healed {
            regions.connect();
            regions.settle();
        }
        if restarts {
            regions.brokers[to].restart();
        }
        connect(&mut regions.brokers[to], 1);
        send(&mut regions, to, "new", next..7);
        regions.cut();
        regions.connect();
        regions.settle();
        let case = format!("to {to}, {sent_in_west} sent in west, healed {is_healed}, restarts {restarts}");
        let mut got = stored(&mut regions, to, "new");
        got.sort();
        assert_eq!(got, ["new2", "new3", "new4", "new5", "new6"], "{case}");
    }
}

#[test]
fn resends_are_stored_once_before_and_after_the_ids_went_back() {
    let (mut regions, stranded_ms) = fail_over();
    let west_ms = send(&mut regions, WEST, "new", 2..4);
    regions.connect();
    regions.settle();
    connect(&mut regions.brokers[EAST], 1);
    send_as_of(&mut regions.brokers[EAST], stranded_ms, "again", 5..6);
    send_as_of(&mut regions.brokers[EAST], west_ms, "new", 2..5);
    regions.brokers[EAST].restart();
    assert_eq!(connect(&mut regions.brokers[EAST], 2), ["producer 7 app last 4"]);
    send_as_of(&mut regions.brokers[EAST], west_ms, "new", 3..6);
    assert_eq!(stored(&mut regions, EAST, "")[6..], ["new2", "new3", "new4", "new5"]);
}

#[test]
fn an_application_that_repeats_a_sequence_id_is_deduplicated_while_replication_keeps_up() {
    let mut regions = Regions::deduplicating();
    connect(&mut regions.brokers[EAST], 0);
    send(&mut regions, EAST, "m", 0..3);
    regions.brokers[EAST].topic_op(TopicOp::Unload);
    connect(&mut regions.brokers[EAST], 1);
    regions.settle();
    send(&mut regions, EAST, "m", 1..4);
    connect(&mut regions.brokers[WEST], 2);
    send(&mut regions, WEST, "m", 2..5);
    assert_eq!(stored(&mut regions, WEST, "m"), ["m0", "m1", "m2", "m3", "m4"]);
}

#[test]
fn a_new_instance_that_replays_its_own_ids_is_deduplicated_after_an_outage() {
    let (mut regions, _) = fail_over();
    assert_eq!(connect(&mut regions.brokers[EAST], 0), ["producer 7 app last 5"]);
    send(&mut regions, EAST, "new", 0..7);
    assert_eq!(stored(&mut regions, EAST, "new"), ["new6"]);
}

#[test]
fn stranded_messages_are_not_taken_for_a_second_producer() {
    let (mut regions, _) = fail_over();
    regions.connect();
    regions.settle();
    send(&mut regions, WEST, "new", 2..4);
    assert_eq!(stored(&mut regions, WEST, "new"), ["new2", "new3"]);
    assert_eq!(regions.brokers[WEST].alarms, [""; 0]);
}

#[test]
fn a_producer_gets_its_last_id_only_when_earlier_messages_of_its_name_are_durable() {
    for is_fenced in [false, true] {
        let mut broker = TestBroker::new(options(), |policies| policies.deduplication_enabled = Some(true));
        connect(&mut broker, 0);
        send_as_of(&mut broker, 1, "old", 0..2);
        broker.hold_storage = true;
        send_as_of(&mut broker, 1, "old", 2..4);
        broker.close(CONN);
        broker.connect(4);
        broker.produce(4, named(7, "app"));
        assert_eq!(broker.lines(4), [""; 0]);
        if is_fenced {
            broker.fence();
        }
        broker.release_storage();
        if is_fenced {
            broker.error_line(4, &["look it up again"]);
        } else {
            assert_eq!(broker.lines(4), ["producer 7 app last 3"]);
        }
    }
}
