//! Tests of messages at the maximum size, with several KiB of metadata.

use crate::fixture::{TestBroker, options};
use context::BrokerOptions;
use wire::frame::body_bytes_max;
use wire::payload::PayloadView;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandProducer, CommandSubscribe, KeyValue, MessageMetadata, ServerError};

const MESSAGE_MAX: usize = 5 << 20;

/// A producer and a consumer of a broker that allows messages of 5 MiB.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(BrokerOptions { message_bytes_max: 5 << 20, ..options() }, |_| ());
    broker.connect(1);
    broker.produce(1, CommandProducer::default());
    broker.subscribe(1, CommandSubscribe::default());
    broker.flow(1, 10);
    broker.take_commands(1);
    broker
}

/// Metadata padded with a property so that the body has exactly `body_bytes`.
fn padded_metadata(body_bytes: usize, payload: &[u8]) -> MessageMetadata {
    let with = |length: usize| MessageMetadata {
        partition_key: Some("k".repeat(1000)),
        properties: vec![KeyValue { key: "trace".to_owned(), value: "v".repeat(length) }],
        ..MessageMetadata::default()
    };
    let full = MessageMetadata { producer_name: "p".to_owned(), ..with(6000) };
    let missing = body_bytes - wire::payload::build_body(&full, payload).len();
    with(6000 + missing)
}

#[test]
fn a_message_of_exactly_the_permitted_size_passes_with_its_metadata() {
    let mut broker = fixture();
    let payload = vec![7; MESSAGE_MAX];
    let most = usize::try_from(body_bytes_max(5 << 20)).unwrap();
    assert!(most >= MESSAGE_MAX + 9 * 1024, "clients allow for 10 KiB around the payload");
    broker.send(1, 0, padded_metadata(most, &payload), &payload);
    assert!(matches!(&broker.take_commands(1)[..], [Command::SendReceipt(_), Command::Message(_)]));
    let [body] = &broker.delivered[..] else { panic!("{} messages", broker.delivered.len()) };
    assert_eq!(body.len(), most);
    assert_eq!(PayloadView::parse(body).unwrap().payload.len(), MESSAGE_MAX);
}

#[test]
fn one_byte_more_is_refused_with_the_limit_and_its_setting() {
    let mut broker = fixture();
    let payload = vec![7; MESSAGE_MAX];
    let most = usize::try_from(body_bytes_max(5 << 20)).unwrap();
    broker.send(1, 0, padded_metadata(most + 1, &payload), &payload);
    let answers = broker.take_commands(1);
    let [Command::SendError(error)] = &answers[..] else { panic!("{answers:?}") };
    assert_eq!(error.error, ServerError::NotAllowedError as i32);
    assert!(error.message.contains("maxMessageSize") && error.message.contains("5242880"), "{}", error.message);
    assert!(broker.closed.is_empty(), "the connection stays open");
}

/// The Java client fails only that message on this code, and resends it for ever on any other.
#[test]
fn a_message_with_too_many_properties_is_not_allowed() {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    broker.produce(1, crate::fixture::clients::named(1, "p"));
    broker.lines(1);
    let properties = vec![wire::pulsar::KeyValue { key: "k".to_owned(), value: "v".repeat(70_000) }];
    broker.send(1, 0, MessageMetadata { properties, ..Default::default() }, b"x");
    assert_eq!(broker.error_line(1, &["65536 bytes"]), "refused 1:0 NotAllowedError");
}
