//! CONNECT, PING, and commands that nobody answers.

use crate::bed::{Bed, options};
use crate::io::{BrokerInput, ClientEffect, ClientInput, ConnId};
use crate::{BrokerOptions, io::BrokerEffect};
use bytes::Bytes;
use std::time::Duration;
use wire::frame::RawFrame;
use wire::pulsar::base_command::Command;
use wire::pulsar::{
    BaseCommand, CommandAddPartitionToTxn, CommandAddSubscriptionToTxn, CommandConnect, CommandEndTxn,
    CommandEndTxnOnPartition, CommandLookupTopic, CommandNewTxn, CommandPing, CommandPong, CommandSuccess,
    CommandTcClientConnectRequest,
};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn connected_names_the_lower_version_and_the_largest_message() {
    let mut bed = Bed::new(BrokerOptions { message_bytes_max: 1_000_000, ..options() }, |_| ());
    for (conn, theirs, agreed) in [(1, Some(12), 12), (2, Some(21), 21), (3, Some(99), 21), (4, None, 0)] {
        bed.open(conn);
        bed.say(conn, CommandConnect { protocol_version: theirs, ..CommandConnect::default() });
        let heard = bed.taken(conn);
        let [Command::Connected(connected)] = &heard[..] else { panic!("{heard:?}") };
        assert_eq!((connected.protocol_version(), connected.max_message_size()), (agreed, 1_000_000));
        assert_eq!(connected.server_version, options().server_version);
        let flags = connected.feature_flags.unwrap();
        assert!(flags.supports_get_partitioned_metadata_without_auto_creation());
        assert!(flags.supports_topic_watchers() && flags.supports_topic_watcher_reconcile());
        assert!(flags.supports_scalable_topics() && !flags.supports_tc_metadata_discovery());
    }
}

#[test]
fn a_ping_is_answered_at_any_time_and_a_pong_never() {
    let mut bed = Bed::new(options(), |_| ());
    bed.open(1);
    bed.say(1, CommandPing {});
    bed.say(1, CommandPong {});
    assert_eq!(bed.said(1), ["pong"]);
    bed.connect(2);
    bed.say(2, CommandPong {});
    bed.say(2, CommandPing {});
    assert_eq!(bed.said(2), ["pong"]);
}

#[test]
fn a_client_that_is_silent_twice_as_long_as_keep_alive_is_closed() {
    let mut bed = Bed::new(BrokerOptions { keep_alive: 30 * SECOND, ..options() }, |_| ());
    bed.connect(1);
    bed.connect(2);
    bed.dead.insert(2);
    bed.pass(59 * SECOND);
    assert!(bed.ended.is_empty());
    bed.pass(3 * SECOND);
    assert_eq!(bed.ended[&2], "no answer to a ping");
    bed.pass(600 * SECOND);
    assert!(!bed.ended.contains_key(&1), "whoever answers stays");
}

#[test]
fn one_connection_too_many_is_told_the_limit_and_closed() {
    let mut bed = Bed::new(BrokerOptions { connections_max: 2, ..options() }, |_| ());
    (1..=3).for_each(|conn| bed.open(conn));
    assert_eq!(bed.refusal(3, &["limit of 2 connections"]), "error - TooManyRequests");
    assert!(bed.ended.contains_key(&3));
    bed.say(3, CommandConnect::default());
    assert!(bed.said(3).is_empty(), "it is closed");
    bed.close(2);
    bed.close(3);
    bed.connect(4);
    bed.say(4, CommandPing {});
    assert_eq!(bed.said(4), ["pong"], "there is room again");
}

#[test]
fn bytes_that_are_no_command_end_the_connection_with_the_reason() {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    bed.hear(BrokerInput::Client(ClientInput::Garbage { conn: ConnId(1), reason: "a frame of 3 GiB".to_owned() }));
    assert_eq!(bed.refusal(1, &["malformed frame", "a frame of 3 GiB"]), "error - UnknownError");
    bed.connect(2);
    let frame = RawFrame { command: Bytes::from_static(&[0xff, 0xff, 0xff]), payload: None };
    bed.hear(BrokerInput::Client(ClientInput::Frames { conn: ConnId(2), frames: vec![frame] }));
    assert_eq!(bed.refusal(2, &["malformed frame"]), "error - UnknownError");
    assert_eq!(Vec::from_iter(bed.ended.keys()), [&1, &2]);
    bed.say(2, CommandPing {});
    assert!(bed.said(2).is_empty(), "nothing is answered after that");
}

#[test]
fn a_command_of_the_future_is_refused_by_its_number_and_the_connection_goes_on() {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    let frame = RawFrame { command: Bytes::from_static(&[0x08, 0xc8, 0x01]), payload: None };
    bed.hear(BrokerInput::Client(ClientInput::Frames { conn: ConnId(1), frames: vec![frame] }));
    assert_eq!(bed.refusal(1, &["command type 200"]), "error - NotAllowedError");
    bed.say(1, CommandPing {});
    assert_eq!(bed.said(1), ["pong"]);
}

#[test]
fn what_is_not_built_is_refused_in_answer_to_its_request() {
    const TRANSACTIONS: &str = "Transactions are not enabled.";
    let request_id = 7;
    let commands: [(BaseCommand, &str); 5] = [
        (CommandNewTxn { request_id, ..Default::default() }.into(), TRANSACTIONS),
        (CommandTcClientConnectRequest { request_id, ..Default::default() }.into(), TRANSACTIONS),
        (CommandAddPartitionToTxn { request_id, ..Default::default() }.into(), TRANSACTIONS),
        (CommandAddSubscriptionToTxn { request_id, ..Default::default() }.into(), TRANSACTIONS),
        (CommandEndTxn { request_id, ..Default::default() }.into(), TRANSACTIONS),
    ];
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    for (command, words) in commands {
        bed.say(1, command);
        assert_eq!(bed.refusal(1, &[words]), "error 7 NotAllowedError");
    }
    let unanswerable: [BaseCommand; 2] = [
        CommandEndTxnOnPartition { request_id, ..Default::default() }.into(),
        CommandSuccess { request_id, ..Default::default() }.into(),
    ];
    for command in unanswerable {
        bed.say(1, command);
        assert_eq!(bed.refusal(1, &["not built in Meridian"]), "error - NotAllowedError");
    }
    assert!(bed.ended.is_empty());
}

#[test]
fn frames_may_have_their_full_size_before_the_client_hears_that_it_is_connected() {
    let mut bed = Bed::new(options(), |_| ());
    bed.open(1);
    let command = BaseCommand::from(CommandConnect::default());
    let frame = RawFrame { command: wire::frame::encode_command(&command).slice(8..), payload: None };
    bed.broker.handle(bed.now, BrokerInput::Client(ClientInput::Frames { conn: ConnId(1), frames: vec![frame] }));
    let effects = bed.broker.take_effects();
    assert!(
        matches!(
            &effects[..],
            [
                BrokerEffect::Client(ClientEffect::Authenticated { conn: ConnId(1) }),
                BrokerEffect::Client(ClientEffect::Send { .. })
            ]
        ),
        "{effects:?}"
    );
}

#[test]
fn nothing_of_a_connection_that_ended_is_answered() {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    bed.close(1);
    bed.say(1, CommandLookupTopic { topic: crate::bed::TOPIC.to_owned(), ..CommandLookupTopic::default() });
    assert!(bed.said(1).is_empty());
}
