//! Dead letters: messages that were delivered too often leave their subscription for a topic of their own.
//!
//! **What**  As with Pulsar's clients: a message that is refused, or not answered in time, comes again so many times, and then its
//! copy is published to the other topic. That is opened when it is needed first.
//!
//! **States**  unused → its partitions are counted → its producers are opened, like those of a topic that moves → publishing.
//!
//! **Invariants**
//! - I1  a message is acknowledged only when its copy is stored.
//! - I2  at most [`IN_FLIGHT_MAX`] copies are under way, and no more begin when these have [`IN_FLIGHT_BYTES_MAX`].
//!
//! **Not here**  How often a message was delivered: the broker counts that for Shared and Key_Shared subscriptions.

use crate::id::MessageId;
use crate::lookup::PARTITIONS_MAX;
use crate::outgoing::{OutgoingMessage, PayloadEncryption};
use crate::publish::{ProducerSpec, Publisher, Routing};
use crate::response::WebError;
use crate::session::HandlerAction;
use crate::unpack::Message;
use base::{Effects, Now, TopicName};
use broker::event::ClientEvent;
use broker::request::ClientRequest;
use wire::pulsar::CompressionType;

const IN_FLIGHT_MAX: usize = 100;
const IN_FLIGHT_BYTES_MAX: usize = 4 << 20;

/// Where a message came from, by the names that Pulsar's clients give to that.
const REAL_TOPIC: &str = "REAL_TOPIC";
const ORIGIN_MESSAGE_ID: &str = "ORIGIN_MESSAGE_ID";

/// What becomes of messages that nobody can use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DeadLetterPolicy {
    pub topic: TopicName,
    /// A message comes again so many times.
    pub redeliveries_max: u32,
}

/// The original of a copy: its consumer, itself, and the bytes of the copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Original {
    pub consumer: u64,
    pub id: MessageId,
    bytes: usize,
}

/// What the broker said of dead letters.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum DeadLetterUpdate {
    Nothing,
    /// These topics are to be opened, under these numbers.
    Open(Vec<(u64, TopicName)>),
    /// The copy is stored.
    Stored(Original),
    NotStored(Original),
    /// The broker ended this producer.
    Closed(u64),
}

/// Copies on their way.
#[derive(Debug)]
pub(crate) struct DeadLetters {
    policy: DeadLetterPolicy,
    /// The number of the first producer: those before belong to consumers.
    first_id: u64,
    lookup_started: bool,
    publisher: Option<Publisher<Original>>,
    /// Until the producers are ready.
    waiting: Vec<(Original, OutgoingMessage)>,
    open: usize,
    in_flight_bytes: usize,
}

impl DeadLetters {
    /// For a client whose consumers have numbers below `first`.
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

    /// Whether a message is not for its reader any more. Pieces of a larger one make no sense alone, and stay.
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

    /// Hands over what waits, if all producers may send.
    fn flush(&mut self, now: Now, fx: &mut Effects<HandlerAction>) {
        if let Some(publisher) = self.publisher.as_mut().filter(|publisher| publisher.is_open()) {
            for (original, copy) in self.waiting.drain(..) {
                publisher.publish(now, copy, original, fx);
            }
        }
    }

    /// `None` when it does not concern dead letters.
    ///
    /// # Errors
    /// Their topic does not exist, and may not be created.
    pub(crate) fn handle_event(
        &mut self,
        now: Now,
        event: &ClientEvent,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<Option<DeadLetterUpdate>, WebError> {
        Ok(Some(match event {
            ClientEvent::Partitions { outcome, .. } => {
                let partitions = outcome.clone().map_err(|(code, text)| self.explain((code, text).into()))?;
                DeadLetterUpdate::Open((self.first_id..).zip(self.open(now, partitions)?).collect())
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

    fn open(&mut self, now: Now, partitions: u32) -> Result<Vec<TopicName>, WebError> {
        if partitions > PARTITIONS_MAX {
            let text = format!("it has {partitions} partitions, and {PARTITIONS_MAX} are served over a WebSocket");
            return Err(self.explain(WebError::new(412, text)));
        }
        let mut topics: Vec<TopicName> = (0..partitions).map(|index| self.policy.topic.with_partition(index)).collect();
        if topics.is_empty() {
            topics.push(self.policy.topic.clone());
        }
        let spec = ProducerSpec { routing: Routing::RoundRobin, ..ProducerSpec::default() };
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

    /// Whether a number is that of a producer here.
    pub(crate) fn owns_id(&self, id: u64) -> bool {
        id >= self.first_id
    }

    /// A producer is gone: the originals of which nobody knows whether their copies are stored.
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
