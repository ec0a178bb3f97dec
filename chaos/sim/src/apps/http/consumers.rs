//! The consumers of two subscriptions: one reads streamed responses and posts its acknowledgements, and the other uses WebSockets.

use super::client::{Client, DEAD_LETTERS, Next, Received, TIMEOUT, TOPIC};
use crate::apps::connection::{Failure, retry};
use crate::history::apps::http::Source;
use crate::http_frame::Body;
use crate::queue::SECOND;
use serde_json::json;

pub(super) const STREAM_SUBSCRIPTION: &str = "stream";
pub(super) const SOCKET_SUBSCRIPTION: &str = "socket";
const SUBSCRIPTION_TYPES: [&str; 4] = ["Exclusive", "Failover", "Shared", "Key_Shared"];

pub(super) async fn consume_streams(client: Client) {
    let kind = SUBSCRIPTION_TYPES[client.app.index(4)];
    loop {
        retry(&client.app, async || consume_stream(&client, kind).await).await;
    }
}

async fn consume_stream(client: &Client, kind: &str) -> Result<(), Failure> {
    let app = &client.app;
    let path = format!("/topics/{TOPIC}/subscription/{STREAM_SUBSCRIPTION}");
    let max = 1 + app.index(20);
    let mut connection = client.open(&format!("{path}?type={kind}&max={max}&wait=2")).await?;
    connection.record_as(Source::Subscription(STREAM_SUBSCRIPTION));
    let mut received = Vec::new();
    while let Next::Item(message) = connection.next_message(app.now() + TIMEOUT).await? {
        received.push(message);
    }
    if received.len() > max {
        return Err(connection.invalid(format!("{} messages arrived with max={max}", received.len())));
    }
    // The others must be redelivered. An id means nothing in another region.
    received.retain(|_| app.is_healed() || app.percent(85));
    if received.is_empty() || app.region_or(client.region) != connection.region() {
        return Ok(());
    }
    let numbers = received.iter().map(|message| message.delivery.message);
    app.history().http.processed.entry(STREAM_SUBSCRIPTION).or_default().extend(numbers);
    let ids: Vec<_> = received.iter().map(|message| &message.id).collect();
    let body = Body { content_type: "application/json".to_owned(), text: json!({ "messageIds": ids }).to_string() };
    let (responder, _) = client.request(&format!("{path}/ack"), Some(body), |_| ()).await?;
    for Received { delivery, .. } in received.iter().filter(|_| responder.region() == connection.region()) {
        app.history().http.confirmed_acks.entry((STREAM_SUBSCRIPTION, delivery.place)).or_insert_with(|| app.step());
    }
    Ok(())
}

#[derive(Clone)]
pub(super) struct SocketConsumer {
    client: Client,
    target: String,
    count: u64,
    is_pulling: bool,
    has_ack_timeout: bool,
    pub(super) has_dead_letters: bool,
}

impl SocketConsumer {
    pub(super) fn draw(client: &Client) -> Self {
        let app = &client.app;
        let name_of = |path: &str| path.replacen('/', "://", 1);
        let kind = SUBSCRIPTION_TYPES[app.index(4)];
        let is_pulling = app.percent(30);
        let mut target = match app.index(4) {
            0 => format!("/ws/v3/consumer/{SOCKET_SUBSCRIPTION}?topics={}&", name_of(TOPIC)),
            1 => format!("/ws/v3/consumer/{SOCKET_SUBSCRIPTION}?topicsPattern={}.*&", name_of(TOPIC)),
            _ => format!("/ws/v2/consumer/{TOPIC}/{SOCKET_SUBSCRIPTION}?"),
        };
        target += &format!("subscriptionType={kind}&subscriptionInitialPosition=Earliest&pullMode={is_pulling}");
        target += &format!("&receiverQueueSize={}&negativeAckRedeliveryDelay=200", [1, 4, 1000][app.index(3)]);
        let has_ack_timeout = app.percent(40);
        let has_dead_letters = kind.ends_with("Shared") && app.percent(50);
        if has_ack_timeout {
            target += "&ackTimeoutMillis=1000";
        }
        if has_dead_letters {
            target += &format!("&maxRedeliverCount=2&deadLetterTopic={}", name_of(DEAD_LETTERS));
        }
        // A second exclusive consumer is refused, until it gets in while the topic moves.
        let count = app.range(1, 2);
        Self { client: client.clone(), target, count, is_pulling, has_ack_timeout, has_dead_letters }
    }

    pub(super) fn spawn(&self) {
        for number in 0..self.count {
            let consumer = self.clone();
            self.client.app.spawn(format!("WebSocket consumer {number}"), async move {
                loop {
                    retry(&consumer.client.app, async || consumer.consume().await).await;
                }
            });
        }
    }

    /// It has no time-out, so a WebSocket that stalls fails the run.
    async fn consume(&self) -> Result<(), Failure> {
        let app = &self.client.app;
        let misbehaves = |percent| !app.is_healed() && app.percent(percent);
        let mut connection = self.client.open(&self.target).await?;
        connection.record_as(Source::Subscription(SOCKET_SUBSCRIPTION));
        let mut permits = 0;
        // The subscription is not replicated, so a former primary region would go on serving it.
        while !misbehaves(2) && app.region_or(self.client.region) == connection.region() {
            if self.is_pulling && permits == 0 {
                if let Next::Item(_) = connection.next_message(app.now()).await? {
                    return Err(connection.invalid("a message arrived without a permit".to_owned()));
                }
                permits = app.range(1, 8);
                connection.send(&json!({ "type": "permit", "permitMessages": permits }));
            }
            let Received { delivery, id } = match connection.next_message(app.now() + SECOND).await? {
                Next::Item(received) => received,
                Next::TimedOut => continue,
                Next::End => return Err(connection.invalid("a consumer was closed with code 1000".to_owned())),
            };
            permits = permits.saturating_sub(1);
            if misbehaves(2) {
                app.pause(2 * SECOND).await;
            }
            // In push mode an ignored message would occupy the receiver queue for good, as in Pulsar.
            if self.has_ack_timeout && self.is_pulling && misbehaves(10) {
                continue;
            }
            if misbehaves(10) || self.has_dead_letters && delivery.message % 11 == 3 {
                connection.send(&json!({ "type": "negativeAcknowledge", "messageId": id }));
            } else {
                app.history().http.processed.entry(SOCKET_SUBSCRIPTION).or_default().insert(delivery.message);
                connection.send(&json!({ "messageId": id }));
            }
        }
        Ok(())
    }
}
