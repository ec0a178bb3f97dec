//! Relay translation: requests to Pulsar commands, and commands to events.

use super::fixture::{at, entry};
use crate::Relay;
use api::event::{ClientEvent, ErrorCode};
use api::publish::{MessagePublish, PublishKind};
use api::request::{
    AckRequest, AckSubscriptionRequest, AckedId, AckedIds, ClientRequest, CreateProducer, Credentials, PublishRequest,
};
use bytes::{Bytes, BytesMut};
use wire::commands;
use wire::frame::{FrameLimits, FrameSplitter, decode_command, encode_message};
use wire::pulsar::base_command::Command;
use wire::pulsar::{BaseCommand, FeatureFlags, MessageIdData, ServerError};

/// The commands among these bytes.
fn written_commands(out: &mut Vec<Bytes>) -> Vec<Command> {
    let mut buffer = BytesMut::new();
    out.drain(..).for_each(|piece| buffer.extend_from_slice(&piece));
    let mut splitter = FrameSplitter::new(FrameLimits::connected(1 << 20));
    let frames = std::iter::from_fn(|| splitter.next(&mut buffer).unwrap());
    frames.map(|frame| decode_command(&frame.command).unwrap().command.unwrap()).collect()
}

fn receive(relay: &mut Relay, command: BaseCommand, out: &mut Vec<Bytes>) -> Option<ClientEvent> {
    relay.handle_command(command.command.unwrap(), None, out)
}

fn connected() -> Relay {
    let mut relay = Relay::default();
    let mut out = Vec::new();
    receive(&mut relay, commands::connected("x", 21, 1 << 20, FeatureFlags::default()), &mut out);
    relay
}

#[test]
fn requests_are_held_until_the_relay_is_connected() {
    let mut relay = Relay::default();
    let mut out = Vec::new();
    let credentials = Credentials { method: "token".to_owned(), data: "abc".into(), ..Credentials::default() };
    relay.encode_request(ClientRequest::Authenticate(Box::new(credentials)), &mut out);
    relay.encode_request(
        ClientRequest::CreateProducer(Box::new(CreateProducer { topic: "t".to_owned(), ..CreateProducer::default() })),
        &mut out,
    );
    assert!(matches!(&written_commands(&mut out)[..], [Command::Connect(c)] if c.auth_data.as_deref() == Some(b"abc")));
    receive(&mut relay, commands::connected("x", 21, 1 << 20, FeatureFlags::default()), &mut out);
    assert!(matches!(&written_commands(&mut out)[..], [Command::Producer(producer)] if producer.topic == "t"));
}

#[test]
fn remote_commands_become_the_same_events_as_local_ones() {
    let mut relay = connected();
    let mut out = Vec::new();
    let mut received = |command| receive(&mut relay, command, &mut out);
    assert_eq!(received(commands::success(3)), Some(ClientEvent::Success { request_id: 3 }));
    let refused = ClientEvent::Rejected { request_id: 3, code: ErrorCode::Unauthorized, text: "no".to_owned() };
    assert_eq!(received(commands::error(3, ServerError::AuthorizationError, "no")), Some(refused));
    let stored =
        |position| ClientEvent::SendReceipt { producer_id: 1, sequence_id: 2, highest_sequence_id: None, position };
    assert_eq!(received(commands::send_receipt(1, 2, None, Some(at(4)))), Some(stored(Some(at(4)))));
    assert_eq!(received(commands::send_receipt(1, 2, None, None)), Some(stored(None)));
    assert_eq!(received(commands::close_consumer(5)), Some(ClientEvent::ConsumerClosed { consumer_id: 5 }));
    assert!(matches!(received(commands::producer_success(0, "p", -1, None, None)),
        Some(ClientEvent::ProducerReady(ready)) if ready.last_sequence_id.is_none()));
    assert_eq!(received(commands::ping()), None);
    assert!(matches!(written_commands(&mut out)[..], [Command::Pong(_)]));
}

#[test]
fn a_message_arrives_as_it_was_sent() {
    let mut relay = connected();
    let mut out = Vec::new();
    let sent = entry(3, 9, "hello");
    let message = commands::message(3, commands::message_id_in(at(9), None), 0, Vec::new(), None, 1);
    encode_message(&message, &sent.body, &mut out);
    let mut buffer = BytesMut::new();
    out.drain(..).for_each(|piece| buffer.extend_from_slice(&piece));
    let frame = FrameSplitter::new(FrameLimits::connected(1 << 20)).next(&mut buffer).unwrap().unwrap();
    let command = decode_command(&frame.command).unwrap().command.unwrap();
    assert_eq!(
        relay.handle_command(command, frame.payload, &mut out),
        Some(ClientEvent::Entry(Box::new(sent.clone())))
    );
    let kind = PublishKind::Message(MessagePublish::single(1, Default::default()));
    let publish = PublishRequest { producer_id: 0, body: sent.body, kind };
    relay.encode_request(ClientRequest::Publish(publish), &mut out);
    assert!(matches!(written_commands(&mut out)[..], [Command::Send(_)]));
}

#[test]
fn an_ack_without_a_consumer_uses_a_temporary_one() {
    let mut relay = connected();
    let mut out = Vec::new();
    let ids = vec![AckedId { position: at(1), ack_set: Vec::new() }];
    let topic = "t".to_owned();
    let subscription = "s".to_owned();
    relay.encode_request(
        ClientRequest::AckSubscription(Box::new(AckSubscriptionRequest { request_id: 4, topic, subscription, ids })),
        &mut out,
    );
    assert!(
        matches!(&written_commands(&mut out)[..], [Command::Subscribe(subscribe)] if !subscribe.metadata.is_empty())
    );
    assert_eq!(receive(&mut relay, commands::success(4), &mut out), None);
    assert!(matches!(&written_commands(&mut out)[..], [Command::Ack(ack)] if ack.request_id == Some(4)));
    assert_eq!(
        receive(&mut relay, commands::ack_response(4, 4), &mut out),
        Some(ClientEvent::Success { request_id: 4 })
    );
}

#[test]
fn a_relay_is_not_done_until_all_requests_are_sent() {
    let mut relay = Relay::default();
    let mut out = Vec::new();
    let ids = vec![AckedId { position: at(1), ack_set: Vec::new() }];
    let acked = AckedIds::Individual(ids.clone());
    relay.encode_request(
        ClientRequest::Ack(AckRequest { consumer_id: 0, request_id: None, acked, txn: None }),
        &mut out,
    );
    assert!(!relay.is_done(), "it waits for the other node to let the client in");
    receive(&mut relay, commands::connected("x", 21, 1 << 20, FeatureFlags::default()), &mut out);
    assert!(relay.is_done() && matches!(written_commands(&mut out)[..], [Command::Ack(_)]));
    let topic = "t".to_owned();
    let subscription = "s".to_owned();
    relay.encode_request(
        ClientRequest::AckSubscription(Box::new(AckSubscriptionRequest { request_id: 4, topic, subscription, ids })),
        &mut out,
    );
    assert!(!relay.is_done(), "it waits for a consumer");
    receive(&mut relay, commands::success(4), &mut out);
    assert!(relay.is_done());
}

#[test]
fn the_last_message_id_is_requested_and_returned() {
    let mut relay = connected();
    let mut out = Vec::new();
    relay.encode_request(ClientRequest::GetLastMessageId { request_id: 3, consumer_id: 5 }, &mut out);
    let written = written_commands(&mut out);
    assert!(matches!(&written[..], [Command::GetLastMessageId(get)] if (get.request_id, get.consumer_id) == (3, 5)));
    let id = MessageIdData { partition: Some(1), batch_index: Some(2), ..commands::message_id(at(9)) };
    let event = receive(&mut relay, commands::last_message_id(3, id, commands::message_id(at(4))), &mut out);
    let last = api::position::MessageIdView { position: at(9), partition: 1, batch_index: 2 };
    assert_eq!(event, Some(ClientEvent::LastMessage { request_id: 3, last, acknowledged: at(4) }));
}
