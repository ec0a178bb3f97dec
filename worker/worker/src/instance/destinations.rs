//! The producers of a connector: one for each topic and schema.

use super::Instance;
use super::router::Router;
use crate::environment::Environment;
use crate::tables::mirror::{self, Mirror};
use base::{Domain, TopicName};
use client::clock::now;
use client::error::ClientError;
use client::pulsar::{Client, Receipt, Transaction};
use connectors::framework::{Barrier, Batch, Context, TopicSchema};
use functions::message::{Output, Schema};
use functions::sequence::Numbering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::pulsar::ServerError::IncompatibleSchema;

/// Beyond this number, all are closed after a commit.
const PRODUCERS_MAX: usize = 4096;
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(30);
const CAUSE: &str = "CONNECTOR_ERROR";
const CAUSE_BYTES_MAX: usize = 1024;

/// For each topic that a batch names, the index of its producer, or why the name is invalid.
type Routes = BTreeMap<Option<String>, Result<usize, String>>;

struct Producer {
    topic: TopicName,
    schema: Option<Arc<Schema>>,
    publisher: Router,
}

pub(super) struct Destinations<'a> {
    instance: &'a Instance,
    environment: &'a Environment,
    client: &'a Client,
    producers: Vec<Producer>,
    by_topic: BTreeMap<TopicName, Vec<usize>>,
    queued: BTreeSet<usize>,
    discovered: Instant,
    mirror: Option<Mirror>,
    pub numbering: Option<Numbering>,
    /// The owner resets it when they are durable.
    pub dead_letters: u64,
}

impl<'a> Destinations<'a> {
    pub(super) fn new(instance: &'a Instance, environment: &'a Environment, client: &'a Client) -> Self {
        let (producers, by_topic, queued) = Default::default();
        // `open` reports invalid settings.
        let mirror = Mirror::parse(&instance.function.record.config).unwrap_or_default();
        Self {
            instance,
            environment,
            client,
            producers,
            by_topic,
            queued,
            discovered: now(),
            mirror,
            numbering: None,
            dead_letters: 0,
        }
    }

    /// Opens the producers of a batch. A topic that refuses them fails the session, so its messages wait for the remedy.
    pub(super) async fn route(&mut self, batch: &Batch) -> Result<Routes, ClientError> {
        let mut routes = Routes::new();
        for Output { topic: name, .. } in &batch.messages {
            if !routes.contains_key(name) {
                let route = match self.resolve(name.as_deref()) {
                    Ok(topic) => Ok(match batch.topic_schemas.get(name) {
                        Some(own) => Box::pin(self.open_evolving(&topic, own)).await?,
                        None => self.open(&topic, batch.schema.as_ref()).await?,
                    }),
                    Err(reason) => Err(reason),
                };
                routes.insert(name.clone(), route);
            }
        }
        Ok(routes)
    }

    fn resolve(&self, name: Option<&str>) -> Result<TopicName, String> {
        let own = &self.instance.function.name;
        let topic = match (name, &self.instance.spec().output) {
            (None, Some(topic)) => Ok(topic.clone()),
            (Some(full), _) if full.contains('/') => TopicName::parse(full),
            (short, _) => TopicName::new(Domain::Persistent, own.namespace.clone(), short.unwrap_or(&own.local)),
        };
        match topic {
            Ok(topic) if topic.is_system() || !topic.is_persistent() => {
                Err(format!("topic {topic} is reserved or not persistent"))
            }
            other => other.map_err(|error| error.to_string()),
        }
    }

    async fn open_evolving(&mut self, topic: &TopicName, own: &TopicSchema) -> Result<usize, ClientError> {
        let refusal = match self.open(topic, Some(&own.schema)).await {
            Err(error) if error.is(IncompatibleSchema) => error,
            result => return result,
        };
        let transition = match self.open(topic, Some(&own.transition)).await {
            Err(error) if error.is(IncompatibleSchema) => {
                return Err(format!(
                    "{refusal}; allow schema updates, delete the topic's schema, or use another topic"
                )
                .into());
            }
            result => result?,
        };
        match self.open(topic, Some(&own.schema)).await {
            // The strategy is transitive. Later batches must find this producer without another attempt.
            Err(error) if error.is(IncompatibleSchema) => {
                self.producers[transition].schema = Some(Arc::clone(&own.schema));
                Ok(transition)
            }
            result => result,
        }
    }

    async fn open(&mut self, topic: &TopicName, schema: Option<&Arc<Schema>>) -> Result<usize, ClientError> {
        let indexes = self.by_topic.entry(topic.clone()).or_default();
        if let Some(index) = indexes.iter().find(|index| self.producers[**index].schema.as_ref() == schema) {
            return Ok(*index);
        }
        Box::pin(super::inputs::keep_unprocessed(self.client, self.instance.spec(), topic)).await?;
        let target = Box::pin(mirror::prepare_topic(&self.instance.worker, &self.instance.function, topic)).await?;
        let region = &self.instance.worker.region;
        let is_numbered = self.numbering.is_some();
        let publisher =
            Box::pin(Router::open(region, self.client, &target, schema.map(Arc::as_ref), is_numbered)).await;
        let publisher = publisher.map_err(|error| match format!("cannot publish to {topic}: {error}") {
            reason if error.is(IncompatibleSchema) => ClientError::Refused(IncompatibleSchema, reason),
            reason => reason.into(),
        })?;
        indexes.push(self.producers.len());
        self.producers.push(Producer { topic: topic.clone(), schema: schema.cloned(), publisher });
        Ok(self.producers.len() - 1)
    }

    /// Whether one of these topics has messages of another schema queued. Two producers would not keep the order.
    pub(super) fn would_reorder(&self, routes: &Routes) -> bool {
        routes.values().flatten().any(|index| {
            self.by_topic[&self.producers[*index].topic]
                .iter()
                .any(|other| other != index && self.queued.contains(other))
        })
    }

    /// Queues the messages, and returns those that the broker would refuse.
    pub(super) fn queue(
        &mut self,
        messages: Vec<Output>,
        routes: &Routes,
        barrier: Option<Barrier>,
    ) -> Vec<(Output, String)> {
        self.queued.extend(routes.values().flatten());
        let mut refused = Vec::new();
        for mut message in messages {
            message.is_copy = true;
            if let Some(mirror) = &self.mirror {
                mirror.mark(&mut message);
            }
            let check = |index: usize| self.producers[index].publisher.check(&message).map(|()| index);
            let route = routes[&message.topic].clone().and_then(check);
            match route {
                Ok(index) if barrier == Some(Barrier::EveryPartition) => {
                    self.producers[index].publisher.queue_for_every_partition(&message, self.numbering.as_mut());
                }
                Ok(index) => self.producers[index].publisher.queue(message, self.numbering.as_mut()),
                Err(reason) => {
                    if let (Some(_), Ok(index)) = (&self.mirror, &routes[&message.topic]) {
                        self.producers[*index].publisher.queue(mirror::stop_event(&message, &reason), None);
                    }
                    refused.push((message, reason));
                }
            }
        }
        refused
    }

    pub(super) async fn queue_dead_letter(&mut self, message: Output, cause: &str) -> Result<(), ClientError> {
        self.environment.warn(&format!("dead letter: {cause}"));
        let mut cause = self.environment.redact(cause);
        cause.truncate(cause.floor_char_boundary(CAUSE_BYTES_MAX));
        let (_, topic) = self.instance.spec().dead_letters.as_ref().ok_or_else(|| cause.clone())?;
        let index = self.open(topic, None).await?;
        let publisher = &mut self.producers[index].publisher;
        let mut letter = Output { is_copy: true, deliver_at_ms: 0, ..message };
        if let Some(topic) = letter.topic.take() {
            letter.set_property("REAL_TOPIC", topic);
        }
        letter.set_property(CAUSE, cause.clone());
        if publisher.check(&letter).is_err() {
            letter = Output { value: letter.value, input: letter.input, is_copy: true, ..Output::default() };
            letter.set_property(CAUSE, cause + " (the key and the properties are too large, and are left out)");
            publisher.check(&letter)?;
        }
        publisher.queue(letter, None);
        self.queued.insert(index);
        self.dead_letters += 1;
        Ok(())
    }

    pub(super) fn queued_partitions(&self) -> Vec<String> {
        self.queued.iter().flat_map(|index| self.producers[*index].publisher.queued_partitions()).collect()
    }

    pub(super) fn flush(&mut self, transaction: Option<&Transaction>) -> Vec<Receipt> {
        let queued = std::mem::take(&mut self.queued);
        let batching = &self.instance.spec().batching;
        queued.into_iter().flat_map(|index| self.producers[index].publisher.flush(batching, transaction)).collect()
    }

    /// Closes the producers if one has failed or lacks new partitions. Nothing may be queued or in flight.
    pub(super) async fn prune(&mut self) -> Result<(), ClientError> {
        let mut are_usable =
            self.producers.len() <= PRODUCERS_MAX && self.producers.iter().all(|one| one.publisher.is_open());
        if self.discovered.elapsed() > DISCOVERY_INTERVAL {
            for producer in &self.producers {
                are_usable = are_usable && producer.publisher.has_all_partitions(self.client).await?;
            }
            self.discovered = now();
        }
        if !are_usable {
            (self.producers, self.by_topic) = Default::default();
        }
        Ok(())
    }
}
