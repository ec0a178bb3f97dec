//! Tests of a namespace that has had exact copies, and whose regions all accept producers again.

use super::conversion::{convert, rewrite};
use super::transactions::{pipeline, process};
use super::{connect_producer, fail_over, positions, read, retaining, switch_over};
use crate::topic_tests::message_ids::Client;
use crate::topic_tests::mirror::run;
use crate::topic_tests::primary::change_primary;
use crate::topic_tests::replicated::{EAST, Regions, WEST};
use api::admin_command::TopicOp;
use api::late::LateOp;
use tenancy::{LogCopies, PrimaryRecord, PrimaryTransition};
use wire::pulsar::command_subscribe::SubType;
use wire::region::RegionFrame;

fn remove_primary(regions: &mut Regions, primary: usize) {
    change_primary(regions, primary, PrimaryTransition::Clear);
    run(regions, 8);
    connect_producer(regions, EAST);
    connect_producer(regions, WEST);
}

/// Each region has been the primary, and East is again.
fn moved() -> Regions {
    let mut regions = retaining();
    regions.publish(EAST, &["a"]);
    switch_over(&mut regions, EAST);
    regions.publish(WEST, &["b"]);
    switch_over(&mut regions, WEST);
    regions
}

#[test]
fn both_regions_publish_again_and_nothing_is_sent_twice() {
    let mut regions = moved();
    regions.drops = |frame| matches!(frame, RegionFrame::Entry { .. });
    regions.publish(EAST, &["c"]);
    rewrite(&mut regions, EAST, |record| record.with_protection(false).unwrap());
    regions.settle();
    regions.drops = |_| false;
    remove_primary(&mut regions, EAST);
    regions.publish(WEST, &["d"]);
    regions.publish(EAST, &["e"]);

    regions.cut();
    regions.brokers.iter_mut().for_each(|broker| broker.restart());
    regions.connect();
    for at in [EAST, WEST] {
        connect_producer(&mut regions, at);
    }
    regions.publish(WEST, &["f"]);
    run(&mut regions, 2);
    for at in [EAST, WEST] {
        assert_eq!(read(&mut regions, at, 5), ["a", "b", "c", "d", "e", "f"], "former_copy I1");
        assert_eq!(regions.brokers[at].alarms, Vec::<String>::new());
    }
}

#[test]
fn a_consumer_moves_between_the_regions_with_growing_ids_and_its_acknowledgements() {
    let mut regions = moved();
    remove_primary(&mut regions, EAST);
    regions.publish(EAST, &["c", "d", "e"]);
    let mut client = Client::consumer(SubType::Exclusive, true);
    client.connect(&mut regions, EAST);
    assert_eq!(client.process(&mut regions, 2), ["a", "b", "c", "d", "e"]);
    client.connect(&mut regions, WEST);
    assert_eq!(client.process(&mut regions, 1), ["d", "e"]);
    run(&mut regions, 1);
    client.connect(&mut regions, EAST);
    assert_eq!(client.receive(&mut regions), ["e"]);

    convert(&mut regions, EAST);
    connect_producer(&mut regions, EAST);
    regions.publish(EAST, &["f"]);
    client.connect(&mut regions, EAST);
    assert_eq!(client.process(&mut regions, 0), ["e", "f"]);
    regions.brokers[EAST].close(client.conn);
    switch_over(&mut regions, EAST);
    regions.publish(WEST, &["g"]);
    client.connect(&mut regions, WEST);
    assert_eq!(client.receive(&mut regions), ["g"]);
    assert_eq!(positions(&regions, WEST), positions(&regions, EAST));
}

#[test]
fn acknowledgements_of_the_common_entries_reach_the_other_region() {
    for (from, to) in [(EAST, WEST), (WEST, EAST)] {
        let mut regions = moved();
        regions.publish(EAST, &["c"]);
        remove_primary(&mut regions, EAST);
        regions.cut();
        let mut client = Client::consumer(SubType::Exclusive, true);
        client.connect(&mut regions, from);
        assert_eq!(client.process(&mut regions, 0), ["a", "b", "c"]);
        regions.connect();
        run(&mut regions, 8);
        assert_eq!(regions.consume(to, 7, SubType::Shared, true), Vec::<String>::new(), "from {from}");
    }
}

#[test]
fn a_second_protection_keeps_the_ids_of_a_topic_that_has_stored_nothing_meanwhile() {
    let mut regions = moved();
    regions.publish(EAST, &["c", "d", "e"]);
    remove_primary(&mut regions, EAST);
    let mut client = Client::consumer(SubType::Exclusive, true);
    client.connect(&mut regions, WEST);
    client.connect(&mut regions, EAST);
    assert_eq!(client.process(&mut regions, 2), ["a", "b", "c", "d", "e"]);

    convert(&mut regions, EAST);
    client.connect(&mut regions, EAST);
    assert_eq!(client.receive(&mut regions), ["d", "e"], "conversion I2");
}

#[test]
fn a_held_message_can_be_published_after_a_second_protection() {
    let mut regions = retaining();
    rewrite(&mut regions, EAST, |record| {
        let copies = record.copies.map(|copies| LogCopies { holds_late_messages: true, ..copies });
        PrimaryRecord { copies, ..record }
    });
    regions.publish(EAST, &["a"]);
    regions.hold_entries = true;
    regions.publish(EAST, &["held"]);
    fail_over(&mut regions);
    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 20);

    remove_primary(&mut regions, WEST);
    regions.publish(EAST, &["b"]);
    convert(&mut regions, WEST);
    regions.brokers[EAST].topic_op(TopicOp::Late(LateOp::Publish(None)));
    run(&mut regions, 2);
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b", "held"]);
}

#[test]
fn a_standby_shows_only_the_transactions_that_commit_afterwards() {
    let mut regions = pipeline();
    let committed = process(&mut regions, 0, "A");
    let aborted = process(&mut regions, 1, "B");
    regions.publish(EAST, &["c"]);
    rewrite(&mut regions, EAST, |record| record.with_protection(false).unwrap());
    run(&mut regions, 4);
    committed.commit(&mut regions.brokers[EAST]);
    aborted.abort(&mut regions.brokers[EAST]);
    run(&mut regions, 8);
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b", "A", "c"], "former_copy I2");
}
