//! Producers that send each message again until it is confirmed.

use super::client::{Client, Connection, Next, TIMEOUT, TOPIC, payload_of, place_of};
use crate::apps::connection::{Failure, retry};
use crate::history::apps::http::{Message, Place};
use crate::http_frame::Body;
use crate::queue::SECOND;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    /// Posts JSON with a producer name and sequence ids.
    Deduplicated,
    /// Posts one message as the whole body.
    Raw,
    WebSocket,
}

struct Producer {
    client: Client,
    number: usize,
    style: Style,
    /// With a name, the server continues the sequence ids of the previous connection.
    query: String,
    unconfirmed: Vec<usize>,
    websocket: Option<Connection>,
}

/// Publishes until the faults have ended, and once more.
pub(super) async fn run(client: Client, number: usize) {
    let app = client.app.clone();
    let style =
        [Style::Deduplicated, Style::Deduplicated, Style::Raw, Style::WebSocket, Style::WebSocket][app.index(5)];
    let query = if app.percent(50) { format!("producerName=http-{number}") } else { String::new() };
    let mut producer = Producer { client, number, style, query, unconfirmed: Vec::new(), websocket: None };
    while !app.is_healed() {
        producer.publish_batch().await;
        app.pause(SECOND).await;
    }
    producer.publish_batch().await;
}

impl Producer {
    async fn publish_batch(&mut self) {
        let app = self.client.app.clone();
        let style = self.style;
        for _ in 0..if style == Style::Raw { 1 } else { app.range(1, 4) } {
            let key = format!("key-{}", app.index(5));
            let is_deduplicated = style == Style::Deduplicated;
            let messages = &mut app.history().http.messages;
            self.unconfirmed.push(messages.len());
            messages.push(Message {
                producer: self.number,
                key,
                is_deduplicated,
                continues_sequence: !is_deduplicated && !self.query.is_empty(),
                step: app.step(),
                ..Message::default()
            });
        }
        let attempt = async || {
            if style == Style::WebSocket {
                self.send_on_websocket().await?
            } else {
                self.post().await?
            }
            if self.unconfirmed.is_empty() { Ok(()) } else { Err(format!("{:?} were not stored", self.unconfirmed)) }
        };
        retry(&app, attempt).await;
    }

    async fn post(&mut self) -> Result<(), Failure> {
        let sent = self.unconfirmed.clone();
        let (query, content_type, text) = if self.style == Style::Raw {
            (format!("key={}&{}", self.key(sent[0]), self.query), "text/plain", payload_of(sent[0]))
        } else {
            let json_of =
                |&message| json!({ "payload": payload_of(message), "key": self.key(message), "sequenceId": message });
            let messages: Vec<Value> = sent.iter().map(json_of).collect();
            let envelope = json!({ "producerName": format!("http-{}", self.number), "messages": messages });
            (String::new(), "application/json", envelope.to_string())
        };
        let target = format!("/topics/{TOPIC}?{query}");
        let body = Body { content_type: content_type.to_owned(), text };
        let (connection, response) =
            self.client.request(&target, Some(body), |region| self.record_attempt(region)).await?;
        let results = response["messagePublishResults"].as_array().filter(|results| results.len() == sent.len());
        let results = results.ok_or_else(|| connection.invalid(format!("{sent:?} got the results {response}")))?;
        for (message, result) in sent.into_iter().zip(results).filter(|(_, result)| result["errorCode"] == 0) {
            self.confirm(message, place_of(connection.region(), &result["messageId"]));
        }
        Ok(())
    }

    async fn send_on_websocket(&mut self) -> Result<(), Failure> {
        let mut connection = match self.websocket.take() {
            Some(connection) => connection,
            None => self.client.open(&format!("/ws/v2/producer/{TOPIC}?{}", self.query)).await?,
        };
        self.record_attempt(connection.region());
        let mut pending = self.unconfirmed.clone();
        for &message in &pending {
            let payload = BASE64_STANDARD.encode(payload_of(message));
            connection.send(&json!({ "payload": payload, "key": self.key(message), "context": message.to_string() }));
        }
        while !pending.is_empty() {
            let Next::Item(response) = connection.next_json(self.client.app.now() + TIMEOUT).await? else {
                return Err(format!("{pending:?} got no response"));
            };
            let context = response["context"].as_str().and_then(|context| context.parse().ok());
            let index = pending.iter().position(|message| Some(*message) == context);
            let message = pending.remove(index.ok_or_else(|| connection.invalid(format!("unexpected {response}")))?);
            if response["result"] == "ok" {
                self.confirm(message, place_of(connection.region(), &response["messageId"]));
            }
        }
        self.websocket = Some(connection);
        Ok(())
    }

    fn key(&self, message: usize) -> String {
        self.client.app.history().http.messages[message].key.clone()
    }

    fn record_attempt(&self, region: usize) {
        let messages = &mut self.client.app.history().http.messages;
        self.unconfirmed.iter().for_each(|message| messages[*message].attempts.push(region));
    }

    fn confirm(&mut self, message: usize, place: Option<Place>) {
        self.unconfirmed.retain(|other| *other != message);
        let mut history = self.client.app.history();
        history.confirmed += 1;
        let sent = &mut history.http.messages[message];
        sent.is_confirmed = true;
        sent.place = place;
    }
}
