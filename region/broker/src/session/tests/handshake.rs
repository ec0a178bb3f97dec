//! CONNECT, PING, and unsupported commands.

use crate::fixture::{TestBroker, options};
use api::io::{BrokerEffect, BrokerInput, ClientEffect, ClientInput, ConnId};
use bytes::Bytes;
use context::BrokerOptions;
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
    let mut fixture = TestBroker::new(BrokerOptions { message_bytes_max: 1_000_000, ..options() }, |_| ());
    for (conn, theirs, agreed) in [(1, Some(12), 12), (2, Some(21), 21), (3, Some(99), 21), (4, None, 0)] {
        fixture.open(conn);
        fixture.send_command(conn, CommandConnect { protocol_version: theirs, ..CommandConnect::default() });
        let received = fixture.take_commands(conn);
        let [Command::Connected(connected)] = &received[..] else { panic!("{received:?}") };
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
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.open(1);
    fixture.send_command(1, CommandPing {});
    fixture.send_command(1, CommandPong {});
    assert_eq!(fixture.lines(1), ["pong"]);
    fixture.connect(2);
    fixture.send_command(2, CommandPong {});
    fixture.send_command(2, CommandPing {});
    assert_eq!(fixture.lines(2), ["pong"]);
}

#[test]
fn a_client_that_is_silent_twice_as_long_as_keep_alive_is_closed() {
    let mut fixture = TestBroker::new(BrokerOptions { keep_alive: 30 * SECOND, ..options() }, |_| ());
    fixture.connect(1);
    fixture.connect(2);
    fixture.dead.insert(2);
    fixture.advance(59 * SECOND);
    assert!(fixture.closed.is_empty());
    fixture.advance(3 * SECOND);
    assert_eq!(fixture.closed[&2], "no answer to a ping");
    fixture.advance(600 * SECOND);
    assert!(!fixture.closed.contains_key(&1), "a client that answers pings stays connected");
}

#[test]
fn a_connection_over_the_limit_is_rejected_and_closed() {
    let mut fixture = TestBroker::new(BrokerOptions { connections_max: 2, ..options() }, |_| ());
    (1..=3).for_each(|conn| fixture.open(conn));
    assert_eq!(fixture.error_line(3, &["limit of 2 connections"]), "error - TooManyRequests");
    assert!(fixture.closed.contains_key(&3));
    fixture.send_command(3, CommandConnect::default());
    assert!(fixture.lines(3).is_empty(), "it is closed");
    fixture.close(2);
    fixture.close(3);
    fixture.connect(4);
    fixture.send_command(4, CommandPing {});
    assert_eq!(fixture.lines(4), ["pong"], "there is room again");
}

#[test]
fn a_malformed_frame_closes_the_connection_with_the_reason() {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    fixture
        .handle(BrokerInput::Client(ClientInput::Malformed { conn: ConnId(1), reason: "a frame of 3 GiB".to_owned() }));
    assert_eq!(fixture.error_line(1, &["malformed frame", "a frame of 3 GiB"]), "error - UnknownError");
    fixture.connect(2);
    let frame = RawFrame { command: Bytes::from_static(&[0xff, 0xff, 0xff]), payload: None };
    fixture.handle(BrokerInput::Client(ClientInput::Frames { conn: ConnId(2), frames: vec![frame] }));
    assert_eq!(fixture.error_line(2, &["malformed frame"]), "error - UnknownError");
    assert_eq!(Vec::from_iter(fixture.closed.keys()), [&1, &2]);
    fixture.send_command(2, CommandPing {});
    assert!(fixture.lines(2).is_empty(), "nothing is answered after that");
}

#[test]
fn an_unknown_command_is_rejected_and_the_connection_stays_open() {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    let frame = RawFrame { command: Bytes::from_static(&[0x08, 0xc8, 0x01]), payload: None };
    fixture.handle(BrokerInput::Client(ClientInput::Frames { conn: ConnId(1), frames: vec![frame] }));
    assert_eq!(fixture.error_line(1, &["command type 200"]), "error - NotAllowedError");
    fixture.send_command(1, CommandPing {});
    assert_eq!(fixture.lines(1), ["pong"]);
}

#[test]
fn disabled_and_unsupported_commands_are_rejected_with_their_request_id() {
    const TRANSACTIONS: &str = "Transactions are not enabled.";
    let request_id = 7;
    let commands: [(BaseCommand, &str); 5] = [
        (CommandNewTxn { request_id, ..Default::default() }.into(), TRANSACTIONS),
        (CommandTcClientConnectRequest { request_id, ..Default::default() }.into(), TRANSACTIONS),
        (CommandAddPartitionToTxn { request_id, ..Default::default() }.into(), TRANSACTIONS),
        (CommandAddSubscriptionToTxn { request_id, ..Default::default() }.into(), TRANSACTIONS),
        (CommandEndTxn { request_id, ..Default::default() }.into(), TRANSACTIONS),
    ];
    let defaults = tenancy::BrokerDefaults { transactions: false, ..tenancy::BrokerDefaults::standalone() };
    let mut fixture = TestBroker::with_defaults(options(), defaults, |_| ());
    fixture.connect(1);
    for (command, text) in commands {
        fixture.send_command(1, command);
        assert_eq!(fixture.error_line(1, &[text]), "error 7 NotAllowedError");
    }
    let unanswerable: [BaseCommand; 2] = [
        CommandEndTxnOnPartition { request_id, ..Default::default() }.into(),
        CommandSuccess { request_id, ..Default::default() }.into(),
    ];
    for command in unanswerable {
        fixture.send_command(1, command);
        assert_eq!(fixture.error_line(1, &["not supported by Meridian"]), "error - NotAllowedError");
    }
    assert!(fixture.closed.is_empty());
}

#[test]
fn the_frame_size_limit_is_raised_before_connected_is_sent() {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.open(1);
    let command = BaseCommand::from(CommandConnect::default());
    let frame = RawFrame { command: wire::frame::encode_command(&command).slice(8..), payload: None };
    fixture
        .broker
        .handle(fixture.now, BrokerInput::Client(ClientInput::Frames { conn: ConnId(1), frames: vec![frame] }));
    let effects = fixture.broker.take_effects();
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
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    fixture.close(1);
    fixture.send_command(
        1,
        CommandLookupTopic { topic: crate::fixture::TOPIC.to_owned(), ..CommandLookupTopic::default() },
    );
    assert!(fixture.lines(1).is_empty());
}
