//! The WebSocket producer: each message gets a response with its context once it is durable.
//!
//! **Invariants**
//! - I1  at most [`IN_FLIGHT_MAX`] messages await a response or its delivery, and reading pauses once these
//!   messages total [`IN_FLIGHT_BYTES_MAX`].

use crate::handler::{Handler, HandlerAction, HandlerResult, Transition};
use crate::json::{ProducerAck, SendError};
use crate::outgoing::{OutgoingMessage, ProducerMessage};
use crate::publish::{ProducerSpec, Publisher};
use crate::text::{Json, decode_base64, strip_bom};
use api::event::ClientEvent;
use base::{Effects, Now, TopicName};
use std::collections::VecDeque;

/// Maximum messages whose responses are not yet delivered.
const IN_FLIGHT_MAX: usize = 1000;
/// Maximum total size of these messages.
const IN_FLIGHT_BYTES_MAX: usize = 16 << 20;

/// The context that the client gave to a message.
type Context = Option<String>;
/// A message's context and its size as received.
type Ticket = (Context, usize);

#[derive(Debug)]
pub(crate) struct ProduceSocket {
    publisher: Publisher<Ticket>,
    /// The client encrypts its payloads itself.
    is_encrypted: bool,
    begun: bool,
    in_flight: usize,
    /// Size of the messages whose responses are not yet delivered.
    in_flight_bytes: usize,
    /// Each with the size of its message.
    responses: VecDeque<(ProducerAck, usize)>,
}

impl ProduceSocket {
    pub(crate) fn open(now: Now, topics: &[TopicName], spec: ProducerSpec, fx: &mut Effects<HandlerAction>) -> Self {
        let is_encrypted = !spec.keys.is_empty();
        Self {
            publisher: Publisher::open(now, topics, spec, fx),
            is_encrypted,
            begun: false,
            in_flight: 0,
            in_flight_bytes: 0,
            responses: VecDeque::new(),
        }
    }

    /// Parses a client message, or returns the error response.
    fn parse(&self, now: Now, text: &[u8]) -> Result<(OutgoingMessage, Context), ProducerAck> {
        let message: ProducerMessage = serde_json::from_slice(strip_bom(text))
            .map_err(|error| ProducerAck::failed(SendError::NotJson, format!("invalid message JSON: {error}"), None))?;
        let context = message.context.clone();
        let refused = |text| ProducerAck::failed(SendError::BadPayload, text, context.clone());
        let Json::Text(payload) = &message.payload else {
            return Err(refused("payload is missing: a Base64 text".to_owned()));
        };
        let payload =
            decode_base64(payload).map_err(|error| refused(format!("payload is not valid Base64: {error}")))?;
        let encryption =
            self.is_encrypted.then(|| message.encryption()).transpose().map_err(|error| refused(error.reason))?;
        let outgoing = message.into_outgoing(now, payload.into()).map_err(|error| refused(error.reason))?;
        // As in Pulsar, the producer assigns sequence ids over WebSocket.
        Ok((OutgoingMessage { encryption, sequence_id: None, ..outgoing }, context))
    }
}

impl Handler for ProduceSocket {
    fn handle_event(&mut self, _now: Now, event: ClientEvent, fx: &mut Effects<HandlerAction>) -> HandlerResult {
        match event {
            ClientEvent::ProducerReady(ready) if self.publisher.handle_ready(&ready) && !self.begun => {
                self.begun = true;
                return Ok(Transition::Begin);
            }
            ClientEvent::SendReceipt { producer_id, sequence_id, position, .. } => {
                if let Some((context, bytes)) = self.publisher.complete(producer_id, sequence_id) {
                    let id = self.publisher.id_of(producer_id, position);
                    self.responses.push_back((ProducerAck::stored(id, context), bytes));
                }
            }
            ClientEvent::SendError { producer_id, sequence_id, text, .. } => {
                if let Some((context, bytes)) = self.publisher.complete(producer_id, sequence_id) {
                    self.responses.push_back((ProducerAck::failed(SendError::NotStored, text, context), bytes));
                }
            }
            ClientEvent::ProducerClosed { producer_id } => {
                self.handle_lost(producer_id, fx);
                return Ok(Transition::Lost(producer_id));
            }
            ClientEvent::Rejected { code, text, .. } | ClientEvent::ConnectionError { code, text } => {
                return Err((code, text).into());
            }
            _ => (),
        }
        Ok(Transition::Wait)
    }

    fn handle_message(&mut self, now: Now, text: &[u8], fx: &mut Effects<HandlerAction>) -> HandlerResult {
        self.in_flight += 1;
        self.in_flight_bytes += text.len();
        match self.parse(now, text) {
            Ok((outgoing, context)) => self.publisher.publish(now, outgoing, (context, text.len()), fx),
            Err(response) => self.responses.push_back((response, text.len())),
        }
        Ok(Transition::Wait)
    }

    fn may_read(&self) -> bool {
        let has_room = self.in_flight < IN_FLIGHT_MAX && self.in_flight_bytes < IN_FLIGHT_BYTES_MAX; // I1
        has_room && self.publisher.is_open()
    }

    fn can_reconnect(&self) -> bool {
        true
    }

    fn handle_lost(&mut self, id: u64, _fx: &mut Effects<HandlerAction>) {
        let text = "the topic moved before it was known whether this message is stored: send it again";
        let lost = self.publisher.handle_lost(id).into_iter();
        self.responses.extend(
            lost.map(|(context, bytes)| (ProducerAck::failed(SendError::NotStored, text.to_owned(), context), bytes)),
        );
    }

    fn reopen(&mut self, id: u64, fx: &mut Effects<HandlerAction>) {
        self.publisher.create_producer(id, fx);
    }

    fn is_drained(&self) -> bool {
        self.publisher.is_idle()
    }

    fn has_text(&self) -> bool {
        !self.responses.is_empty()
    }

    fn next_text(&mut self, _now: Now, _fx: &mut Effects<HandlerAction>) -> Option<String> {
        let (response, bytes) = self.responses.pop_front()?;
        assert!(self.in_flight > 0, "produce I1: a response without a message");
        self.in_flight -= 1;
        self.in_flight_bytes -= bytes;
        serde_json::to_string(&response).ok()
    }
}
