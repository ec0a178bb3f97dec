//! The producers of one client: one per topic or partition.
//!
//! **Invariants**
//! - I1  messages of one key go to one partition.
//! - I2  each published message is completed once, by its sequence id.

use crate::handler::HandlerAction;
use crate::id::MessageId;
use crate::outgoing::{OutgoingMessage, ProducerInfo};
use crate::query::Query;
use crate::response::WebError;
use crate::text::decode_base64;
use api::event::ProducerReady;
use api::publish::{MessagePublish, PublishKind};
use api::request::{ClientRequest, CreateProducer, PublishRequest};
use base::{Effects, Now, Position, TopicName};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::payload::{Partitioner, murmur3_32};
use wire::pulsar::{EncryptionKeys, KeyValue, Schema};

/// The routing of messages without a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Routing {
    /// All to one partition: they keep their order.
    #[default]
    Single,
    /// To each partition in turn.
    RoundRobin,
}

/// A client's producer settings.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProducerSpec {
    pub name: Option<String>,
    /// The sequence id before that of the first message.
    pub initial_sequence_id: Option<u64>,
    pub routing: Routing,
    /// `None` for the default of the topic.
    pub partitioner: Option<Partitioner>,
    pub schema: Option<Schema>,
    /// The client encrypts its payloads with these.
    pub keys: Vec<EncryptionKeys>,
}

impl ProducerSpec {
    /// # Errors
    /// When a parameter has an invalid value.
    pub(crate) fn of(query: &Query, routing: Routing) -> Result<Self, WebError> {
        let modes = [
            ("SinglePartition", Routing::Single),
            ("RoundRobinPartition", Routing::RoundRobin),
            ("CustomPartition", routing),
        ];
        let hashes = [
            ("JavaStringHash", Partitioner::JavaString),
            ("Murmur3_32Hash", Partitioner::Murmur3),
            ("Murmur2", Partitioner::Murmur2),
        ];
        Ok(Self {
            name: query.text("producerName").map(str::to_owned),
            // -1 is the default of Pulsar's clients, and means none.
            initial_sequence_id: query
                .number("initialSequenceId", -1..=i64::MAX)?
                .and_then(|id| u64::try_from(id).ok()),
            routing: query.choice("messageRoutingMode", &modes)?.unwrap_or(routing),
            partitioner: query.choice("hashingScheme", &hashes)?,
            schema: None,
            keys: Vec::new(),
        })
    }

    /// Chooses the topic's partitioner, unless the client has named one.
    pub(crate) fn adapt_to_topic(&mut self, is_kafka: bool) {
        self.partitioner.get_or_insert_with(|| Partitioner::default().unless_kafka(is_kafka));
    }

    /// Adds the keys of a client that encrypts its payloads itself, if it names any.
    ///
    /// # Errors
    /// When they are not in the format of Pulsar's clients.
    pub(crate) fn with_keys(mut self, query: &Query) -> Result<Self, WebError> {
        if let Some(text) = query.base64("encryptionKeys") {
            let keys = decode_base64(&text).ok().and_then(|json| serde_json::from_slice(&json).ok());
            let keys: BTreeMap<String, ClientKey> = keys.filter(|keys: &BTreeMap<_, _>| !keys.is_empty()).ok_or_else(|| {
                let text = "encryptionKeys is not valid Base64 of {\"NAME\":{\"keyValue\":\"…\"}}: the server has no keys \
                     of its own";
                WebError::bad_request(text)
            })?;
            self.keys = keys.into_iter().map(|(name, key)| key.named(name)).collect::<Result<_, _>>()?;
        }
        Ok(self)
    }
}

/// A data key, encrypted with one of the consumer's keys.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ClientKey {
    key_value: String,
    #[serde(default)]
    metadata: Option<BTreeMap<String, String>>,
}

impl ClientKey {
    fn named(self, name: String) -> Result<EncryptionKeys, WebError> {
        let value = decode_base64(&self.key_value);
        let value =
            value.map_err(|_| WebError::bad_request("keyValue of an encryption key is not valid Base64"))?.into();
        let metadata = self.metadata.unwrap_or_default().into_iter().map(|(key, value)| KeyValue { key, value });
        Ok(EncryptionKeys { key: name, value, metadata: metadata.collect() })
    }
}

#[derive(Debug)]
struct PartitionProducer<T> {
    partition: i32,
    /// Messages may be routed to this partition.
    is_used: bool,
    /// `None` until the producer is ready.
    name: Option<String>,
    next_sequence_id: u64,
    schema_version: Option<u64>,
    /// Sequence id and ticket of each message that awaits its receipt.
    in_flight: VecDeque<(u64, T)>,
}

/// Producers, numbered by partition. A ticket of type `T` identifies each message for the caller.
#[derive(Debug)]
pub(crate) struct Publisher<T> {
    spec: ProducerSpec,
    topics: Vec<TopicName>,
    /// The id of the first producer.
    first_id: u64,
    producers: Vec<PartitionProducer<T>>,
    next_partition: usize,
}

impl<T> Publisher<T> {
    /// Requests all producers; each response carries its producer's id.
    pub(crate) fn open(now: Now, topics: &[TopicName], spec: ProducerSpec, fx: &mut Effects<HandlerAction>) -> Self {
        let publisher = Self::new(now, topics, spec);
        (0..topics.len() as u64).for_each(|producer| publisher.create_producer(producer, fx));
        publisher
    }

    /// Requests only the producers that these messages, in this order, are routed to.
    pub(crate) fn open_for(
        now: Now,
        topics: &[TopicName],
        spec: ProducerSpec,
        messages: &[OutgoingMessage],
        fx: &mut Effects<HandlerAction>,
    ) -> Self {
        let mut publisher = Self::new(now, topics, spec);
        let first = publisher.next_partition;
        let used: BTreeSet<usize> = messages.iter().map(|message| publisher.route(message)).collect();
        publisher.next_partition = first;
        for (index, producer) in publisher.producers.iter_mut().enumerate() {
            producer.is_used = used.contains(&index);
        }
        used.into_iter().for_each(|producer| publisher.create_producer(producer as u64, fx));
        publisher
    }

    fn new(now: Now, topics: &[TopicName], spec: ProducerSpec) -> Self {
        // Different clients start on different partitions, and a named producer always on the same one.
        let seed =
            spec.name.as_ref().map_or_else(|| now.mono.0.to_le_bytes().to_vec(), |name| name.clone().into_bytes());
        let next_partition = murmur3_32(&seed) as usize % topics.len().max(1);
        let producers = topics.iter().map(|topic| {
            let partition = topic.partition().and_then(|index| i32::try_from(index).ok()).unwrap_or(-1);
            PartitionProducer {
                partition,
                is_used: true,
                name: None,
                next_sequence_id: 0,
                schema_version: None,
                in_flight: VecDeque::new(),
            }
        });
        Self { producers: producers.collect(), spec, topics: topics.to_vec(), first_id: 0, next_partition }
    }

    /// A publisher whose ids follow the client's other ids; the caller creates each producer.
    pub(crate) fn numbered_from(first_id: u64, now: Now, topics: &[TopicName], spec: ProducerSpec) -> Self {
        Self { first_id, ..Self::new(now, topics, spec) }
    }

    /// Creates or recreates one producer.
    pub(crate) fn create_producer(&self, producer: u64, fx: &mut Effects<HandlerAction>) {
        let Some(topic) = self.index(producer).and_then(|index| self.topics.get(index)) else { return };
        fx.push(HandlerAction::Request(ClientRequest::CreateProducer(Box::new(CreateProducer {
            request_id: producer,
            producer_id: producer,
            topic: topic.to_string(),
            name: self.spec.name.clone(),
            schema: self.spec.schema.clone(),
            encrypted: !self.spec.keys.is_empty(),
            ..CreateProducer::default()
        }))));
    }

    /// Handles a lost producer. Returns the tickets of the messages whose outcome is unknown.
    pub(crate) fn handle_lost(&mut self, producer: u64) -> Vec<T> {
        let Some(producer) = self.producer_mut(producer) else { return Vec::new() };
        producer.name = None;
        std::mem::take(&mut producer.in_flight).into_iter().map(|(_, ticket)| ticket).collect()
    }

    /// Whether all producers are ready.
    pub(crate) fn is_open(&self) -> bool {
        self.producers.iter().all(|producer| producer.name.is_some() || !producer.is_used)
    }

    /// Marks one producer as ready. Returns whether all are.
    pub(crate) fn handle_ready(&mut self, ready: &ProducerReady) -> bool {
        let initial = self.spec.initial_sequence_id.map(|last| last + 1);
        if let Some(producer) = self.producer_mut(ready.request_id) {
            let last = ready.last_sequence_id.filter(|last| *last < u64::MAX >> 1);
            producer.next_sequence_id = last.map(|last| last + 1).or(initial).unwrap_or(0);
            producer.schema_version = ready.schema_version;
            producer.name = Some(ready.name.clone());
        }
        self.is_open()
    }

    /// Sends a message to its partition.
    pub(crate) fn publish(&mut self, now: Now, message: OutgoingMessage, ticket: T, fx: &mut Effects<HandlerAction>) {
        let index = self.route(&message);
        let producer = &mut self.producers[index];
        let chosen = message.sequence_id.filter(|_| !base::seeded::is_active("HttpSequenceIdIgnored"));
        let sequence_id = chosen.unwrap_or(producer.next_sequence_id);
        producer.next_sequence_id = producer.next_sequence_id.max(sequence_id.saturating_add(1));
        producer.in_flight.push_back((sequence_id, ticket));
        let origin = ProducerInfo {
            producer_name: producer.name.as_deref().unwrap_or_default(),
            sequence_id,
            schema_version: producer.schema_version,
            keys: &self.spec.keys,
        };
        let producer_id = self.first_id + index as u64;
        let body = message.into_body(now, &origin);
        let kind = PublishKind::Message(MessagePublish::single(sequence_id, entry::EntryFormat::Pulsar));
        fx.push(HandlerAction::Request(ClientRequest::Publish(PublishRequest { producer_id, body, kind })));
    }

    /// I1
    fn route(&mut self, message: &OutgoingMessage) -> usize {
        let producers = self.producers.len();
        let partitioner = self.spec.partitioner.unwrap_or_default();
        match (&message.key, self.spec.routing) {
            (Some(key), _) if message.is_key_base64 => partitioner.partition_of_base64(key, producers),
            (Some(key), _) => partitioner.partition(key, producers),
            (None, Routing::Single) => self.next_partition,
            (None, Routing::RoundRobin) => {
                self.next_partition = (self.next_partition + 1) % producers;
                self.next_partition
            }
        }
    }

    /// The ticket of a message that was stored or rejected (I2).
    pub(crate) fn complete(&mut self, producer_id: u64, sequence_id: u64) -> Option<T> {
        let sent = &mut self.producer_mut(producer_id)?.in_flight;
        let index = sent.iter().position(|(number, _)| *number == sequence_id)?;
        sent.remove(index).map(|(_, ticket)| ticket)
    }

    /// The id of a stored message; `position` is `None` for a duplicate.
    pub(crate) fn id_of(&self, producer_id: u64, position: Option<Position>) -> MessageId {
        let producer = self.index(producer_id).and_then(|index| self.producers.get(index));
        MessageId::new(position.unwrap_or(Position::EARLIEST), producer.map_or(-1, |producer| producer.partition))
    }

    pub(crate) fn schema_version(&self) -> Option<u64> {
        self.producers.iter().find_map(|producer| producer.schema_version)
    }

    fn index(&self, id: u64) -> Option<usize> {
        usize::try_from(id.checked_sub(self.first_id)?).ok()
    }

    fn producer_mut(&mut self, id: u64) -> Option<&mut PartitionProducer<T>> {
        let index = self.index(id)?;
        self.producers.get_mut(index)
    }

    /// Whether no message is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.producers.iter().all(|producer| producer.in_flight.is_empty())
    }
}
