//! The messages that an instance publishes with its next commit, and their producers.

use super::router::Router;
use crate::region::Region;
use base::TopicName;
use client::error::ClientError;
use client::pulsar::{Client, LatestSchema, Receipt, Transaction};
use functions::message::{Message, Output, Schema};
use functions::sequence::Relay;
use functions::spec::{Order, Spec};
use std::collections::BTreeMap;
use std::sync::Arc;

/// For one invocation. Beyond this number, producers are also closed after a commit.
const TOPICS_MAX: usize = 256;

/// Why messages were not taken.
pub(super) enum Refusal {
    /// The invocation fails.
    Message(String),
    /// The session ends.
    Session(ClientError),
}

pub(super) struct Outbox<'a> {
    spec: &'a Spec,
    region: &'a Region,
    client: Client,
    output_schema: Option<Arc<Schema>>,
    /// Set if the output is JSON that the topic's latest schema describes.
    latest: Option<LatestSchema>,
    /// By full name; `None` is the output topic.
    publishers: BTreeMap<Option<String>, Router>,
    /// Set once an input has had a sequence number.
    pub relay: Option<Relay>,
    pub bytes: usize,
}

impl<'a> Outbox<'a> {
    /// `defined` is the schema that the function's code has for its output.
    pub(super) async fn open(
        spec: &'a Spec,
        region: &'a Region,
        client: &Client,
        defined: Option<Schema>,
    ) -> Result<Self, ClientError> {
        let mut outbox = Self {
            spec,
            region,
            client: client.clone(),
            latest: (defined.is_none() && spec.output_schema == Some("JSON")).then(LatestSchema::default),
            output_schema: defined.map(Arc::new),
            publishers: BTreeMap::new(),
            relay: None,
            bytes: 0,
        };
        let Some(topic) = spec.output.as_ref().filter(|_| !spec.forwards_schema) else { return Ok(outbox) };
        if let (None, Some(kind)) = (&outbox.output_schema, spec.output_schema) {
            outbox.output_schema = Some(Arc::new(match client.schema(&topic.to_string(), None).await? {
                Some(registered) if registered.kind == kind => registered,
                _ if matches!(kind, "JSON" | "AVRO" | "PROTOBUF" | "PROTOBUF_NATIVE") => {
                    return Err(format!(
                        "{topic} has no {kind} schema; register one with `meridian admin schemas upload`"
                    )
                    .into());
                }
                _ => Schema { kind: kind.to_owned(), definition: String::new() },
            }));
        }
        let publisher = outbox.router(topic, outbox.output_schema.as_deref()).await?;
        outbox.publishers.insert(None, publisher);
        Ok(outbox)
    }

    async fn router(&self, topic: &TopicName, schema: Option<&Schema>) -> Result<Router, ClientError> {
        Box::pin(Router::open(self.region, &self.client, topic, schema, self.relay.is_some())).await
    }

    /// Nothing may be queued or in flight.
    pub(super) fn start_numbering(&mut self, relay: Relay) {
        self.relay = Some(relay);
        self.publishers.clear();
    }

    /// The output topic's JSON schema, if it has changed. Under the old one, readers would drop the new fields of queued messages.
    pub(super) async fn changed_schema(&mut self) -> Result<Option<Schema>, ClientError> {
        let Some(latest) = &mut self.latest else { return Ok(None) };
        let queued = self.publishers.get(&None).and_then(|publisher| publisher.queued_partitions().next());
        let Some(partition) = queued else { return Ok(None) };
        let found = Box::pin(latest.read(&self.client, &partition)).await?;
        Ok(found.filter(|schema| schema.kind == "JSON" && Some(schema) != self.output_schema.as_deref()))
    }

    /// Also applies to the queued messages. Nothing may be in flight.
    pub(super) async fn set_schema(&mut self, schema: Schema) -> Result<(), ClientError> {
        if let Some((old, topic)) = self.publishers.remove(&None).zip(self.spec.output.as_ref()) {
            let mut publisher = self.router(topic, Some(&schema)).await?;
            publisher.adopt(old);
            self.publishers.insert(None, publisher);
        }
        self.output_schema = Some(Arc::new(schema));
        Ok(())
    }

    pub(super) fn lacks_schema_of(&self, input: &Message) -> bool {
        self.spec.forwards_schema && self.output_schema != input.schema
    }

    /// Nothing may be queued or in flight.
    pub(super) fn forward_schema(&mut self, schema: Option<Arc<Schema>>) {
        self.output_schema = schema;
        self.publishers.remove(&None);
    }

    /// Takes all messages or none, and leaves `outputs` empty. They complete the processing of `input`.
    pub(super) async fn add(&mut self, outputs: &mut Vec<Output>, input: Option<&Message>) -> Result<(), Refusal> {
        outputs.retain(|output| output.topic.is_some() || self.spec.output.is_some());
        if let Err(refusal) = self.prepare(outputs).await {
            outputs.clear();
            return Err(refusal);
        }
        let mut numbering = self.relay.as_mut().zip(input).and_then(|(relay, input)| relay.advance(input));
        for output in outputs.drain(..) {
            if let Some(publisher) = self.publishers.get_mut(&output.topic) {
                self.bytes += output.bytes();
                // A dead letter is no result, and a delayed message loses its place.
                let is_numbered = !output.is_copy && output.deliver_at_ms == 0;
                publisher.queue(output, numbering.as_deref_mut().filter(|_| is_numbered));
            }
        }
        Ok(())
    }

    async fn prepare(&mut self, outputs: &mut [Output]) -> Result<(), Refusal> {
        let publishers_max = self.publishers.len() + TOPICS_MAX;
        for output in outputs {
            let named = output
                .topic
                .as_deref()
                .map(TopicName::parse)
                .transpose()
                .map_err(|error| Refusal::Message(error.to_string()))?;
            if let Some(topic) = &named {
                self.check_destination(topic, output).map_err(Refusal::Message)?;
                // One producer per topic keeps the order.
                output.topic = (named != self.spec.output).then(|| topic.to_string());
            }
            if !self.publishers.contains_key(&output.topic)
                && let Some(topic) = named.as_ref().or(self.spec.output.as_ref())
            {
                if self.publishers.len() >= publishers_max {
                    return Err(Refusal::Message(format!("one invocation publishes to at most {TOPICS_MAX} topics")));
                }
                let schema = self.output_schema.as_deref().filter(|_| output.topic.is_none());
                let open = async {
                    // The topic may have been deleted since the deployment.
                    super::inputs::keep_unprocessed(&self.client, self.spec, topic).await?;
                    self.router(topic, schema).await
                };
                let publisher = Box::pin(open).await.map_err(|error| {
                    if error.is_permanent() && named.is_some() {
                        Refusal::Message(error.to_string())
                    } else {
                        Refusal::Session(error)
                    }
                })?;
                self.publishers.insert(output.topic.clone(), publisher);
            }
            self.publishers[&output.topic].check(output).map_err(Refusal::Message)?;
        }
        Ok(())
    }

    fn check_destination(&self, topic: &TopicName, output: &Output) -> Result<(), String> {
        if topic.is_system() {
            return Err(format!("topic {topic} is reserved; use another name"));
        }
        let ignores_delays = self.spec.order == Order::Partition && !self.spec.has_pipeline_order;
        if self.spec.consumes(topic) && (output.deliver_at_ms == 0 || ignores_delays) {
            return Err(format!(
                "the function would feed itself: it consumes {topic}; publish to another topic, or with a delay and without ordering"
            ));
        }
        Ok(())
    }

    pub(super) fn queued_partitions(&self) -> Vec<String> {
        self.publishers.values().flat_map(Router::queued_partitions).collect()
    }

    pub(super) fn flush(&mut self, transaction: Option<&Transaction>) -> Vec<Receipt> {
        self.bytes = 0;
        self.publishers.values_mut().flat_map(|publisher| publisher.flush(&self.spec.batching, transaction)).collect()
    }

    pub(super) fn has_too_many_topics(&self) -> bool {
        self.publishers.len() > TOPICS_MAX
    }

    pub(super) fn needs_pruning(&self) -> bool {
        self.has_too_many_topics() || !self.publishers.values().all(Router::is_open)
    }

    /// Closes the producers that have failed or lack new partitions. They open again on demand. Nothing may be in flight.
    pub(super) async fn prune(&mut self) -> Result<(), ClientError> {
        let keeps_some = !self.has_too_many_topics();
        for (name, publisher) in std::mem::take(&mut self.publishers) {
            if keeps_some && publisher.is_open() && publisher.has_all_partitions(&self.client).await? {
                self.publishers.insert(name, publisher);
            }
        }
        Ok(())
    }
}
