//! Lookup quotas, resent chunks and reconnects.

use super::*;
use wire::pulsar::command_subscribe::SubType;

fn shared(durable: bool) -> ConsumerOptions {
    ConsumerOptions { durable, kind: SubType::Shared, from: InitialPosition::Earliest, ..Default::default() }
}

fn chunk(index: i32) -> Bytes {
    build_body(&MessageMetadata { chunk_id: Some(index), num_chunks_from_msg: Some(3), ..Default::default() }, b"x")
}

/// The entries that the client has acknowledged since the last ping.
async fn acknowledged(broker: &mut Broker) -> Vec<u64> {
    broker.send(pulsar::CommandPing {}, &[]).await;
    let mut entries = Vec::new();
    loop {
        match broker.next(Some).await.0 {
            Command::Ack(ack) => entries.extend(ack.message_id.iter().map(|id| id.entry_id)),
            Command::Pong(_) => return entries,
            _ => (),
        }
    }
}

#[tokio::test]
async fn each_lookup_waits_for_the_quota() {
    for is_worker in [false, true] {
        let mut broker = Broker::start().await;
        let mut is_over = false;
        broker.reject = Box::new(move |command| {
            let request_id = match command {
                Command::LookupTopic(request) => request.request_id,
                Command::PartitionMetadata(request) => request.request_id,
                _ => return None,
            };
            is_over = !is_over;
            let message = "tenant public has reached its limit lookupRate of 1 a second".into();
            is_over.then_some(pulsar::CommandError { request_id, error: ServerError::MetadataError as i32, message })
        });
        let client = if is_worker { broker.worker() } else { Client::new(&broker.url, &Caller::anonymous()) };
        assert!(broker.serve(Publisher::open(&client, &TopicName::parse(TOPIC).unwrap(), None)).await.is_ok());
        assert!(broker.serve(client.without_quota_wait().owner(TOPIC)).await.unwrap_err().is_over_lookup_quota());
    }
}

#[tokio::test]
async fn a_worker_acknowledges_only_the_chunks_that_no_redelivery_needs() {
    let mut broker = Broker::start().await;
    let mut consumer = Consumer::new(broker.worker(), shared(true));
    broker.serve(consumer.subscribe(&TopicName::parse(TOPIC).unwrap(), 100)).await.unwrap();
    let message = [(0, 0), (1, 1), (2, 2)];
    let resent = [(3, 1), (4, 2)];
    let redelivered = [(2, 2)];
    let same_uuid = [(5, 0), (6, 1), (7, 2)];
    for (entry, index) in [&message[..], &resent, &redelivered, &same_uuid].concat() {
        broker.deliver(entry, &[], &chunk(index)).await;
    }
    for entry in [2, 7] {
        assert_eq!(receive(&mut consumer).await.unwrap().message.id.entry, entry);
    }
    assert_eq!(acknowledged(&mut broker).await, [3, 4]);
}

#[tokio::test]
async fn a_subscriber_acknowledges_a_resent_chunk_only_if_it_acknowledges_messages() {
    for expected in [vec![], vec![0, 1, 2, 3]] {
        let mut broker = Broker::start().await;
        let mut subscriber = subscriber(&mut broker, true).await;
        for (entry, body) in (0..).zip([chunk(0), chunk(1), chunk(2), chunk(2), batch_body(1).into()]) {
            broker.deliver(entry, &[], &body).await;
        }
        let ticket = subscriber.next(None).await.unwrap().unwrap().ticket;
        if !expected.is_empty() {
            subscriber.ack(&ticket).await.unwrap();
        }
        assert_eq!(subscriber.next(None).await.unwrap().unwrap().message.id.entry, 4);
        assert_eq!(acknowledged(&mut broker).await, expected);
    }
}

#[tokio::test]
async fn a_non_durable_shared_subscriber_resumes_before_a_delayed_message_and_repeats_nothing() {
    let mut broker = Broker::start().await;
    let mut subscriber = subscriber_of(&mut broker, &[TOPIC], shared(false)).await;
    broker.mark_delete = Some(id(0));
    for entry in [0, 2, 3] {
        broker.deliver(entry, &[], &batch_body(1)).await;
        let ticket = broker.serve(subscriber.next(None)).await.unwrap().unwrap().ticket;
        subscriber.ack(&ticket).await.unwrap();
    }
    let unload = async {
        let consumer_id = next!(broker, GetLastMessageId).0.consumer_id;
        broker.send(pulsar::CommandCloseConsumer { consumer_id, ..Default::default() }, &[]).await;
    };
    assert!(tokio::join!(subscriber.next(None), unload).0.is_err());
    broker.serve(subscriber.reconnect()).await.unwrap();
    assert_eq!(next!(broker, Subscribe).0.start_message_id, Some(id(1)));
    for entry in [2, 3, 1] {
        broker.deliver(entry, &[], &batch_body(1)).await;
    }
    assert_eq!(broker.serve(subscriber.next(None)).await.unwrap().unwrap().message.id.entry, 1);
    assert_eq!(acknowledged(&mut broker).await, [2, 3]);
}

#[tokio::test]
async fn a_reconnect_timeout_names_the_last_error() {
    let held = ClientError::Refused(ServerError::ProducerBlockedQuotaExceededError, "backlog quota".into());
    let mut reconnector = Reconnector::new(Duration::from_millis(300));
    let error = reconnector.recover(ClientError::Closed, None, async || Err(held.clone())).await.unwrap_err();
    assert!(error.is_disconnect() && error.describe().ends_with(&held.describe()), "{error}");
}

#[tokio::test]
async fn the_error_for_a_subscription_that_another_region_lacks_names_replication() {
    let mut old = Broker::start().await;
    let mut new = Broker::start().await;
    let mut subscriber = subscriber(&mut old, true).await;
    new.reject = Box::new(|command| {
        let Command::Subscribe(request) = command else { return None };
        let error = ServerError::SubscriptionNotFound as i32;
        Some(pulsar::CommandError { request_id: request.request_id, error, message: String::new() })
    });
    let broker_service_url = Some(new.url.to_string());
    old.send(pulsar::CommandTopicMigrated { broker_service_url, ..Default::default() }, &[]).await;
    old.ping().await;
    let error = new.serve(subscriber.reconnect()).await.unwrap_err().to_string();
    assert!(error.contains("was not replicated") && error.contains(&new.url.to_string()), "{error}");
}
