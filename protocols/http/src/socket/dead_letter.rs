//! The dead letter queue: messages that were redelivered too often move to a separate topic.
//!
//! As in Pulsar's clients, a message that is negatively acknowledged or times out is redelivered up to a limit, and then a copy
//! is published to the dead letter topic. That topic is opened on first use.
//!
//! **States**  unused → partition lookup → its producers are opened, like those of a moved topic → publishing.
//!
//! **Invariants**
//! - I1  a message is acknowledged only when its copy is stored.
//! - I2  at most [`IN_FLIGHT_MAX`] copies are in flight, and no more start once they total [`IN_FLIGHT_BYTES_MAX`].
//!
//! **Out of scope**  Redelivery counts, which the broker keeps for Shared and Key_Shared subscriptions.

use crate::handler::HandlerAction;
use crate::id::MessageId;
use crate::outgoing::{OutgoingMessage, PayloadEncryption};
use crate::publish::{ProducerSpec, Publisher, Routing};
use crate::response::WebError;
use crate::target::PARTITIONS_MAX;
use crate::unpack::Message;
use api::event::ClientEvent;
use api::request::ClientRequest;
use base::{Effects, Now, TopicName};
use wire::pulsar::CompressionType;

const IN_FLIGHT_MAX: usize = 100;
const IN_FLIGHT_BYTES_MAX: usize = 4 << 20;

/// The properties in which Pulsar's clients record a dead letter's origin.
const REAL_TOPIC: &str = "REAL_TOPIC";
const ORIGIN_MESSAGE_ID: &str = "ORIGIN_MESSAGE_ID";

/// The dead letter topic and the redelivery limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DeadLetterPolicy {
    pub topic: TopicName,
    pub redeliveries_max: u32,
}

/// The source of a dead letter: its consumer, its id and its payload size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Original {
    pub consumer: u64,
    pub id: MessageId,
    bytes: usize,
}

/// The effect of a broker event on the dead letters.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum DeadLetterUpdate {
    Nothing,
    /// Open these topics under these ids.
    Open(Vec<(u64, TopicName)>),
    /// The copy is stored.
    Stored(Original),
    NotStored(Original),
    /// The broker closed this producer.
    Closed(u64),
}

/// Publishes dead letters.
#[derive(Debug)]
pub(crate) struct DeadLetters {
    policy: DeadLetterPolicy,
    /// The id of the first producer; lower ids belong to consumers.
    first_id: u64,
    lookup_started: bool,
    publisher: Option<Publisher<Original>>,
    /// Held until the producers are ready.
    waiting: Vec<(Original, OutgoingMessage)>,
    open: usize,
    in_flight_bytes: usize,
}

impl DeadLetters {
    /// For a client whose consumer ids are below `first`.
    pub(crate) fn new(policy: DeadLetterPolicy, first_id: u64) -> Self {
        Self {
            policy,
            first_id,
            lookup_started: false,
            publisher: None,
            waiting: Vec::new(),
            open: 0,
            in_flight_bytes: 0,
        }
    }

    /// Whether a message has exceeded the redelivery limit. Chunks are useless alone, so they are never diverted.
    pub(crate) fn should_divert(&self, message: &Message) -> bool {
        let is_chunk = message.raw.as_ref().is_some_and(|sealed| sealed.chunk.is_some());
        message.redeliveries > self.policy.redeliveries_max && !is_chunk
    }

    /// I2
    pub(crate) fn has_room(&self) -> bool {
        self.open < IN_FLIGHT_MAX && self.in_flight_bytes < IN_FLIGHT_BYTES_MAX
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.open == 0
    }

    pub(crate) fn publish(
        &mut self,
        now: Now,
        (consumer, source): (u64, &TopicName),
        message: Message,
        fx: &mut Effects<HandlerAction>,
    ) {
        let original = Original { consumer, id: message.id, bytes: message.payload.len() };
        self.open += 1;
        self.in_flight_bytes += original.bytes;
        self.waiting.push((original, Self::copy_of(source, message)));
        if !std::mem::replace(&mut self.lookup_started, true) {
            let topic = self.policy.topic.to_string();
            fx.push(HandlerAction::Request(ClientRequest::GetPartitions {
                request_id: self.first_id,
                topic,
                create: true,
            }));
        }
        self.flush(now, fx);
    }

    fn copy_of(source: &TopicName, message: Message) -> OutgoingMessage {
        let mut properties = message.properties;
        properties.entry(REAL_TOPIC.to_owned()).or_insert_with(|| source.partitioned().to_string());
        properties.entry(ORIGIN_MESSAGE_ID.to_owned()).or_insert_with(|| message.id.plain());
        let encryption = message.raw.map(|encryption| PayloadEncryption {
            keys: encryption.keys,
            param: encryption.param,
            algorithm: Some(encryption.algorithm).filter(|name| !name.is_empty()),
            compression: CompressionType::from_str_name(encryption.compression).unwrap_or_default(),
            uncompressed_size: Some(encryption.uncompressed_size),
            batch_size: encryption.batch_size,
        });
        let event_ms = Some(message.event_ms).filter(|ms| *ms > 0);
        OutgoingMessage {
            payload: message.payload,
            key: message.key,
            properties,
            event_ms,
            encryption,
            ..OutgoingMessage::default()
        }
    }

    /// Publishes the waiting copies, if all producers are ready.
    fn flush(&mut self, now: Now, fx: &mut Effects<HandlerAction>) {
        if let Some(publisher) = self.publisher.as_mut().filter(|publisher| publisher.is_open()) {
            for (original, copy) in self.waiting.drain(..) {
                publisher.publish(now, copy, original, fx);
            }
        }
    }

    /// `None` when the event does not concern dead letters.
    ///
    /// # Errors
    /// When the dead letter topic does not exist and may not be created.
    pub(crate) fn handle_event(
        &mut self,
        now: Now,
        event: &ClientEvent,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<Option<DeadLetterUpdate>, WebError> {
        Ok(Some(match event {
            ClientEvent::Partitions { outcome, is_kafka, .. } => {
                let partitions = outcome.clone().map_err(|(code, text)| self.explain((code, text).into()))?;
                DeadLetterUpdate::Open((self.first_id..).zip(self.open(now, partitions, *is_kafka)?).collect())
            }
            ClientEvent::ProducerReady(ready) => {
                if self.publisher.as_mut().is_some_and(|publisher| publisher.handle_ready(ready)) {
                    self.flush(now, fx);
                }
                DeadLetterUpdate::Nothing
            }
            ClientEvent::SendReceipt { producer_id, sequence_id, .. } => {
                self.complete(*producer_id, *sequence_id).map_or(DeadLetterUpdate::Nothing, DeadLetterUpdate::Stored) // I1
            }
            ClientEvent::SendError { producer_id, sequence_id, .. } => {
                self.complete(*producer_id, *sequence_id).map_or(DeadLetterUpdate::Nothing, DeadLetterUpdate::NotStored)
            }
            ClientEvent::ProducerClosed { producer_id } => DeadLetterUpdate::Closed(*producer_id),
            _ => return Ok(None),
        }))
    }

    fn explain(&self, error: WebError) -> WebError {
        let reason = format!("messages cannot go to the dead letter topic {}: {}", self.policy.topic, error.reason);
        WebError { reason, ..error }
    }

    fn open(&mut self, now: Now, partitions: u32, is_kafka: bool) -> Result<Vec<TopicName>, WebError> {
        if partitions > PARTITIONS_MAX {
            let text = format!("it has {partitions} partitions, and {PARTITIONS_MAX} are served over a WebSocket");
            return Err(self.explain(WebError::new(412, text)));
        }
        let mut topics: Vec<TopicName> = (0..partitions).map(|index| self.policy.topic.with_partition(index)).collect();
        if topics.is_empty() {
            topics.push(self.policy.topic.clone());
        }
        let mut spec = ProducerSpec { routing: Routing::RoundRobin, ..ProducerSpec::default() };
        spec.adapt_to_topic(is_kafka);
        self.publisher = Some(Publisher::numbered_from(self.first_id, now, &topics, spec));
        Ok(topics)
    }

    fn complete(&mut self, producer_id: u64, sequence_id: u64) -> Option<Original> {
        let original = self.publisher.as_mut()?.complete(producer_id, sequence_id)?;
        self.forget(original);
        Some(original)
    }

    fn forget(&mut self, original: Original) {
        self.open -= 1;
        self.in_flight_bytes -= original.bytes;
    }

    /// Whether this id belongs to a dead letter producer.
    pub(crate) fn owns_id(&self, id: u64) -> bool {
        id >= self.first_id
    }

    /// Handles a lost producer. Returns the originals whose copies may or may not be stored.
    pub(crate) fn handle_lost(&mut self, id: u64) -> Vec<Original> {
        let lost = self.publisher.as_mut().map(|publisher| publisher.handle_lost(id)).unwrap_or_default();
        lost.iter().for_each(|original| self.forget(*original));
        lost
    }

    pub(crate) fn reopen(&self, id: u64, fx: &mut Effects<HandlerAction>) {
        if let Some(publisher) = &self.publisher {
            publisher.create_producer(id, fx);
        }
    }
}
