//! The client against a fake broker.

mod broker;
mod worker_chunks;

use super::decode::{Decoder, Unreadable};
use super::inbox::{Inbox, Overflow};
use super::routes::Routes;
use super::*;
use crate::access::{Caller, ServiceUrl};
use crate::error::ClientError;
use base::TopicName;
use broker::{Broker, MESSAGE_BYTES_MAX, id};
use bytes::Bytes;
use entry::message::Batching;
use std::collections::VecDeque;
use std::sync::Arc;
use std::task::{Context, Waker};
use std::time::Duration;
use wire::payload::build_body;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::InitialPosition;
use wire::pulsar::{self, CommandSend, CompressionType, MessageMetadata, ServerError, TxnAction};

const TOPIC: &str = "persistent://public/default/t";

/// The next command of a type that the broker receives, and its body.
macro_rules! next {
    ($broker:ident, $kind:ident) => {
        $broker.next(|command| if let Command::$kind(found) = command { Some(found) } else { None }).await
    };
}

// After the macro, which it uses.
mod recovery;

fn batch_body(size: usize) -> Vec<u8> {
    let send = CommandSend { num_messages: Some(size as i32), ..Default::default() };
    let entry = encode::entry(send, Default::default(), &vec![Outgoing::default(); size], CompressionType::None);
    [&entry.prefix[..], &entry.payload].concat()
}

fn delivery(body: Bytes) -> Delivery {
    Delivery { partition: 0, command: Default::default(), body }
}

async fn subscriber(broker: &mut Broker, durable: bool) -> Subscriber {
    let options = ConsumerOptions { durable, from: InitialPosition::Earliest, ..Default::default() };
    subscriber_of(broker, &[TOPIC], options).await
}

async fn subscriber_of(broker: &mut Broker, topics: &[&str], options: ConsumerOptions) -> Subscriber {
    let topics = topics.iter().copied().map(full_topic).collect();
    let selection = Selection { topics, permits: 100, ..Default::default() };
    let url = broker.url.clone();
    broker.serve(Subscriber::open(&url, &Caller::anonymous(), selection, &options)).await.unwrap().0
}

async fn consumer(broker: &mut Broker, client: &Client) -> Consumer {
    let mut consumer = Consumer::new(client.clone(), ConsumerOptions::default());
    broker.serve(consumer.subscribe(&TopicName::parse(TOPIC).unwrap(), 100)).await.unwrap();
    consumer
}

async fn receive(consumer: &mut Consumer) -> Result<Received, ClientError> {
    loop {
        consumer.wait(true).await?;
        if let Some(received) = consumer.try_next() {
            return Ok(received);
        }
    }
}

#[test]
fn short_topic_names_are_completed() {
    assert_eq!(full_topic("orders"), "persistent://public/default/orders");
    assert_eq!(full_topic("a/b/c"), "persistent://a/b/c");
    assert_eq!(full_topic("non-persistent://a/b/c"), "non-persistent://a/b/c");
}

#[tokio::test]
async fn a_lookup_follows_redirects_and_gives_up_on_a_cycle() {
    let mut first = Broker::start().await;
    let mut second = Broker::start().await;
    first.redirect = Some(second.url.clone());
    let client = Client::new(&first.url, &Caller::anonymous());
    assert_eq!(first.serve(second.serve(client.owner(TOPIC))).await.unwrap().url(), &second.url);
    second.redirect = Some(first.url.clone());
    assert!(first.serve(second.serve(client.owner(TOPIC))).await.unwrap_err().to_string().contains("redirects"));
}

#[test]
fn a_lookup_never_downgrades_to_plaintext() {
    let current = ServiceUrl::parse("pulsar+ssl://a").unwrap();
    let choose = |with_tls| settings::choose_url(&current, with_tls, Some("pulsar://b"));
    assert_eq!(choose(Some("pulsar+ssl://b")).unwrap().to_string(), "pulsar+ssl://b:6651");
    for with_tls in [None, Some(""), Some("pulsar://b")] {
        assert!(matches!(choose(with_tls), Err(ClientError::Config(_))), "{with_tls:?}");
    }
}

#[tokio::test]
async fn an_idle_connection_responds_to_pings_and_sends_its_new_token() {
    let mut broker = Broker::start().await;
    let client = broker.worker();
    broker.serve(client.connect()).await.unwrap();
    client.set_token("renewed");
    broker.send(pulsar::CommandPing {}, &[]).await;
    broker.send(pulsar::CommandAuthChallenge::default(), &[]).await;
    next!(broker, Pong);
    assert_eq!(next!(broker, AuthResponse).0.response.unwrap().auth_data.unwrap(), "renewed");
}

#[tokio::test]
async fn every_field_survives_alone_in_a_compressed_batch_and_in_chunks() {
    let mut broker = Broker::start().await;
    let client = broker.worker();
    let mut producer = broker.serve(Producer::open(&client, TOPIC.to_owned(), None, None)).await.unwrap();
    let mut consumer = consumer(&mut broker, &client).await;
    let empty = Outgoing { is_copy: true, ..Outgoing::default() };
    let full = Outgoing {
        key: Some("a2V5".into()),
        key_is_binary: true,
        ordering_key: Some("order".into()),
        value: Some(vec![7; 999].into()),
        properties: vec![("name".into(), "é".repeat(200))],
        event_time_ms: 5,
        ..empty.clone()
    };
    let large = Outgoing { value: Some((0..=MESSAGE_BYTES_MAX).map(|at| at as u8).collect()), ..full.clone() };
    let all = [full, empty.clone(), Outgoing { value: Some(Bytes::new()), ..empty.clone() }, large];
    for (messages_max, entries) in [(1, 6), (10, 4)] {
        let batching = Batching { messages_max, compression: "LZ4", ..Default::default() };
        assert_eq!(producer.send(&all, &batching, 1, None).len(), entries);
        for _ in 0..entries {
            let (send, body) = next!(broker, Send);
            wire::payload::verify_checksum(&body).unwrap();
            broker.deliver(send.sequence_id, &[], &body).await;
        }
        for sent in &all {
            let Message { key, key_is_binary, ordering_key, value, properties, event_time_ms, .. } =
                receive(&mut consumer).await.unwrap().message;
            assert_eq!(
                Outgoing { key, key_is_binary, ordering_key, value, properties, event_time_ms, ..empty.clone() },
                *sent
            );
        }
    }
}

#[tokio::test]
async fn a_reconnect_resends_exactly_the_unconfirmed_batches() {
    let mut broker = Broker::start().await;
    let url = broker.url.clone();
    let mut producer = broker.serve(ResendingProducer::open(&url, &Caller::anonymous(), TOPIC, None)).await.unwrap();
    for byte in 0..2 {
        producer.send(Batch::single(vec![byte])).await.unwrap();
    }
    let (first, _) = next!(broker, Send);
    let (_, second_body) = next!(broker, Send);
    broker.confirm(&first).await;
    broker.disconnect();
    assert_eq!(producer.receipt().await.unwrap().messages().next().unwrap().1.to_string(), "7:10:-1");
    assert!(producer.receipt().await.unwrap_err().is_disconnect());
    broker.serve(producer.reconnect()).await.unwrap();
    producer.send(Batch::single(vec![2])).await.unwrap();
    assert_eq!(next!(broker, Producer).0.producer_name(), "assigned");
    let (resent, body) = next!(broker, Send);
    assert_eq!((resent.sequence_id, body), (11, second_body));
    assert_eq!((next!(broker, Send).0.sequence_id, producer.unconfirmed()), (12, 2));
    broker.confirm(&resent).await;
    assert!(broker.serve(producer.receipt()).await.is_ok());
}

#[tokio::test]
async fn a_reconnect_keeps_the_receipts_and_rejections_that_have_arrived() {
    let mut broker = Broker::start().await;
    let url = broker.url.clone();
    let mut producer = broker.serve(ResendingProducer::open(&url, &Caller::anonymous(), TOPIC, None)).await.unwrap();
    // More than the runtime's cooperative budget.
    for byte in 0..200 {
        producer.send(Batch::single(vec![byte])).await.unwrap();
    }
    let (CommandSend { producer_id, sequence_id, .. }, _) = next!(broker, Send);
    let error = ServerError::NotAllowedError as i32;
    broker.send(pulsar::CommandSendError { producer_id, sequence_id, error, message: "no".into() }, &[]).await;
    for _ in 0..198 {
        let (send, _) = next!(broker, Send);
        broker.confirm(&send).await;
    }
    broker.ping().await;
    broker.serve(producer.reconnect()).await.unwrap();
    let (resent, _) = next!(broker, Send);
    assert_eq!(resent.sequence_id, 209);
    broker.confirm(&resent).await;
    assert!(broker.serve(producer.receipt()).await.unwrap_err().is(ServerError::NotAllowedError));
    for entry in 11..=209 {
        assert_eq!(broker.serve(producer.receipt()).await.unwrap().messages().next().unwrap().1.entry, entry);
    }
    assert_eq!(producer.unconfirmed(), 0);
}

#[tokio::test]
async fn a_rejection_fails_later_entries_only_in_a_worker() {
    for is_worker in [false, true] {
        let mut broker = Broker::start().await;
        let client = if is_worker { broker.worker() } else { Client::new(&broker.url, &Caller::anonymous()) };
        let producer = broker.serve(Producer::open(&client, TOPIC.to_owned(), None, None)).await.unwrap();
        let send =
            |sequence_id| producer.send_body(CommandSend { sequence_id, ..Default::default() }, batch_body(1).into());
        let [rejected, later] = [0, 1].map(send);
        let producer_id = next!(broker, Send).0.producer_id;
        let error = ServerError::NotAllowedError as i32;
        broker.send(pulsar::CommandSendError { producer_id, sequence_id: 0, error, message: "no".into() }, &[]).await;
        let (second, _) = next!(broker, Send);
        broker.confirm(&second).await;
        assert_eq!(rejected.await.unwrap_err().describe(), "the server rejected the request: no (NotAllowedError)");
        assert_eq!((later.await.is_ok(), producer.is_open()), (!is_worker, !is_worker));
    }
}

#[tokio::test]
async fn the_last_unacknowledged_message_completes_its_entry_and_closing_acknowledges_a_part() {
    let mut broker = Broker::start().await;
    let mut subscriber = subscriber(&mut broker, true).await;
    broker.deliver(0, &[1, 2], &batch_body(70)).await;
    broker.deliver(1, &[], &batch_body(3)).await;
    for expected in ["7:0:-1:0", "7:0:-1:65", "7:1:-1:0"] {
        let Received { message, ticket } = subscriber.next(None).await.unwrap().unwrap();
        assert_eq!(message.id.to_string(), expected);
        subscriber.ack(&ticket).await.unwrap();
    }
    broker.serve(subscriber.close()).await.unwrap();
    assert_eq!(next!(broker, Ack).0.message_id, [id(0)]);
    assert_eq!(next!(broker, Ack).0.message_id[0].ack_set, [0b110]);
}

#[tokio::test]
async fn closing_reports_acknowledgements_lost_to_an_unload_and_closes_the_other_topics() {
    for (durable, acknowledges) in [(true, true), (true, false), (false, true)] {
        let mut broker = Broker::start().await;
        let options = ConsumerOptions { durable, ..Default::default() };
        let mut subscriber = subscriber_of(&mut broker, &["unloaded", "other"], options).await;
        let consumer_id = next!(broker, Subscribe).0.consumer_id;
        let other = broker.consumer_id;
        broker.consumer_id = consumer_id;
        broker.deliver(0, &[], &batch_body(1)).await;
        broker.send(pulsar::CommandCloseConsumer { consumer_id, ..Default::default() }, &[]).await;
        broker.ping().await;
        let ticket = subscriber.next(None).await.unwrap().unwrap().ticket;
        if acknowledges {
            subscriber.ack(&ticket).await.unwrap();
        }
        let error = broker.serve(subscriber.close()).await.err();
        assert_eq!(error.map(|error| error.is_disconnect()), (durable && acknowledges).then_some(true));
        assert_eq!(next!(broker, CloseConsumer).0.consumer_id, other);
    }
}

#[tokio::test]
async fn only_a_persistent_topic_is_asked_for_its_start() {
    let mut broker = Broker::start().await;
    let options = ConsumerOptions { from: InitialPosition::Latest, ..Default::default() };
    let _subscriber = subscriber_of(&mut broker, &["non-persistent://public/default/t", TOPIC], options).await;
    next!(broker, Subscribe);
    let (persistent, _) = next!(broker, Subscribe);
    assert_eq!(persistent.topic, TOPIC);
    assert_eq!(next!(broker, GetLastMessageId).0.consumer_id, persistent.consumer_id);
}

#[tokio::test]
async fn a_non_durable_subscriber_resumes_after_its_last_entry() {
    let mut broker = Broker::start().await;
    let mut subscriber = subscriber(&mut broker, false).await;
    assert_eq!(next!(broker, Flow).0.message_permits, 100);
    broker.deliver(4, &[], &batch_body(1)).await;
    broker.send(pulsar::CommandCloseConsumer { consumer_id: broker.consumer_id, ..Default::default() }, &[]).await;
    assert_eq!(subscriber.next(None).await.unwrap().unwrap().message.id.entry, 4);
    assert!(matches!(subscriber.next(None).await, Err(ClientError::Detached(_))));
    // The second reconnect follows no message.
    for _ in 0..2 {
        broker.serve(subscriber.reconnect()).await.unwrap();
        assert_eq!(next!(broker, Subscribe).0.start_message_id, Some(id(5)));
    }
}

#[tokio::test]
async fn a_transaction_acknowledges_cumulatively_and_its_consumer_refuses_a_redelivery() {
    let mut broker = Broker::start().await;
    let client = broker.worker();
    let mut consumer = consumer(&mut broker, &client).await;
    let coordinator = broker.serve(Coordinator::find(&client, 0)).await.unwrap();
    let transaction = broker.serve(coordinator.begin(Duration::from_secs(1), &[], "s", &[])).await.unwrap();
    broker.deliver(3, &[], &batch_body(1)).await;
    let ticket = receive(&mut consumer).await.unwrap().ticket;
    broker.serve(consumer.ack(vec![ticket], Some(&transaction))).await.unwrap();
    let (ack, _) = next!(broker, Ack);
    assert_eq!((ack.ack_type(), ack.txnid_least_bits, ack.message_id), (AckType::Cumulative, Some(5), vec![id(3)]));
    broker.deliver(3, &[], &batch_body(1)).await;
    assert!(receive(&mut consumer).await.is_err_and(|error| error.to_string().contains("rewound")));
    drop((transaction, coordinator, consumer, client));
    assert_eq!(next!(broker, EndTxn).0.txn_action(), TxnAction::Abort);
}

#[test]
fn a_full_inbox_pauses_reading_unless_a_response_is_awaited() {
    let mut routes = Routes::default();
    let inbox = Arc::new(Inbox::new(Overflow::Pause));
    let may_read = |routes: &mut Routes| routes.poll_may_read(&Context::from_waker(Waker::noop())).is_ready();
    routes.add_handle(1);
    routes.deliver_to(1, Arc::clone(&inbox), 0);
    routes.route(
        Command::Message(pulsar::CommandMessage { consumer_id: 1, ..Default::default() }),
        vec![0; 1 << 20].into(),
    );
    assert!(!may_read(&mut routes));
    routes.add_request(2, tokio::sync::oneshot::channel().0).unwrap();
    assert!(may_read(&mut routes));
    assert!(routes.remove(2) && !may_read(&mut routes));
    assert!(inbox.pop().is_some() && may_read(&mut routes));
}

#[tokio::test]
async fn an_inbox_that_has_overflowed_takes_no_entry_after_the_gap() {
    let inbox = Inbox::new(Overflow::Fail(3));
    inbox.push(delivery("kept".into()));
    inbox.push(delivery("dropped".into()));
    assert_eq!(inbox.pop().unwrap().body, "kept");
    inbox.push(delivery("later".into()));
    assert!(inbox.pop().is_none() && inbox.wait(true).await.is_err());
}

#[test]
fn a_first_chunk_restarts_its_message_and_keeps_the_earlier_entries() {
    let mut decoder = Decoder::default();
    let mut out = VecDeque::new();
    let mut template = Message::default();
    for (entry, name) in (0..).zip(["a1", "a2", "A0", "A1", "A2"]) {
        let chunk_id = name[1..].parse().ok();
        let metadata = MessageMetadata { chunk_id, num_chunks_from_msg: Some(3), ..Default::default() };
        template.id.ledger = 7;
        template.id.entry = entry;
        assert!(decoder.decode(&delivery(build_body(&metadata, name.as_bytes())), &template, &mut out).is_ok());
    }
    let Received { message, ticket } = out.pop_front().unwrap();
    assert_eq!(message.value.unwrap(), "A0A1A2");
    assert_eq!(ticket.entry.earlier_chunks, [(7, 0), (7, 1), (7, 2), (7, 3)]);
    assert_eq!((out.len(), decoder.bytes()), (0, 0));
}

#[test]
fn the_memory_for_chunks_is_bounded() {
    let mut decoder = Decoder::default();
    let mut out = VecDeque::new();
    let mut add = |number: usize, index, total_chunk_msg_size| {
        let metadata = MessageMetadata {
            uuid: Some(number.to_string()),
            chunk_id: Some(index),
            num_chunks_from_msg: Some(2),
            total_chunk_msg_size,
            ..Default::default()
        };
        decoder.decode(
            &delivery(build_body(&metadata, format!("{number}.{index} ").as_bytes())),
            &Message::default(),
            &mut out,
        )
    };
    assert!((0..=1000).all(|number| add(number, 0, None).is_ok()));
    assert!(add(1, 1, None).is_ok() && add(0, 1, None).is_ok());
    assert!(matches!(add(0, 0, Some(i32::MAX)), Err(Unreadable::TooLarge)));
    assert_eq!(out.into_iter().map(|whole| whole.message.value.unwrap()).collect::<Vec<_>>(), ["1.0 1.1 "]);
}
