//! The producers of one client: one for a topic, or one for each of its partitions.
//!
//! **Invariants**
//! - I1  messages of one key go to one partition.
//! - I2  each message that was handed over is settled once, by the number that its producer gave it.

use crate::answer::Refusal;
use crate::draft::{Draft, Origin};
use crate::id::MessageId;
use crate::query::Query;
use crate::session::Want;
use crate::text::unbase64;
use base::{Effects, Now, Position, TopicName};
use broker::ask::{Ask, ProduceAsk, PublishAsk};
use broker::fact::ProducerReady;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::payload::murmur3_32;
use wire::pulsar::{EncryptionKeys, KeyValue, Schema};

/// Where messages without a key go.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Routing {
    /// All to one partition: they keep their order.
    #[default]
    Single,
    /// To one after the other.
    RoundRobin,
}

/// The hash that leads a key to its partition: all producers of a topic must use the same.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Hashing {
    /// Of Java's strings.
    #[default]
    Java,
    Murmur3,
}

/// How a client wants to produce.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProducerSpec {
    pub name: Option<String>,
    /// The number before the first message's.
    pub initial_sequence_id: Option<u64>,
    pub routing: Routing,
    pub hashing: Hashing,
    pub schema: Option<Schema>,
    /// The client encrypts its payloads with these.
    pub keys: Vec<EncryptionKeys>,
}

impl ProducerSpec {
    /// # Errors
    /// A value that its parameter does not take.
    pub(crate) fn of(query: &Query, routing: Routing) -> Result<Self, Refusal> {
        let modes = [
            ("SinglePartition", Routing::Single),
            ("RoundRobinPartition", Routing::RoundRobin),
            ("CustomPartition", routing),
        ];
        let hashes = [("JavaStringHash", Hashing::Java), ("Murmur3_32Hash", Hashing::Murmur3)];
        Ok(Self {
            name: query.text("producerName").map(str::to_owned),
            // -1 is the default of Pulsar's clients, and means none.
            initial_sequence_id: query
                .number("initialSequenceId", -1..=i64::MAX)?
                .and_then(|id| u64::try_from(id).ok()),
            routing: query.choice("messageRoutingMode", &modes)?.unwrap_or(routing),
            hashing: query.choice("hashingScheme", &hashes)?.unwrap_or_default(),
            schema: None,
            keys: Vec::new(),
        })
    }

    /// The same for a client that encrypts its payloads itself, when it names the keys.
    ///
    /// # Errors
    /// They are not written as Pulsar's clients write them.
    pub(crate) fn with_keys(mut self, query: &Query) -> Result<Self, Refusal> {
        if let Some(text) = query.base64("encryptionKeys") {
            let keys = unbase64(&text).ok().and_then(|json| serde_json::from_slice(&json).ok());
            let keys: BTreeMap<String, ClientKey> = keys.filter(|keys: &BTreeMap<_, _>| !keys.is_empty()).ok_or_else(|| {
                let text = "encryptionKeys is no Base64 of {\"NAME\":{\"keyValue\":\"…\"}}: the server has no keys of its own";
                Refusal::bad(text)
            })?;
            self.keys = keys.into_iter().map(|(name, key)| key.named(name)).collect::<Result<_, _>>()?;
        }
        Ok(self)
    }
}

/// A data key, encrypted by one of the reader's.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ClientKey {
    key_value: String,
    #[serde(default)]
    metadata: Option<BTreeMap<String, String>>,
}

impl ClientKey {
    fn named(self, name: String) -> Result<EncryptionKeys, Refusal> {
        let value = unbase64(&self.key_value);
        let value = value.map_err(|_| Refusal::bad("keyValue of an encryption key is no Base64"))?.into();
        let metadata = self.metadata.unwrap_or_default().into_iter().map(|(key, value)| KeyValue { key, value });
        Ok(EncryptionKeys { key: name, value, metadata: metadata.collect() })
    }
}

#[derive(Debug)]
struct Lane<T> {
    partition: i32,
    /// Messages may go there.
    is_used: bool,
    /// `None` until the broker lets it send.
    name: Option<String>,
    next_sequence_id: u64,
    schema_version: Option<u64>,
    /// Handed over and not settled: number and ticket.
    sent: VecDeque<(u64, T)>,
}

/// Producers, numbered by partition. A ticket says whose message it is.
#[derive(Debug)]
pub(crate) struct Publisher<T> {
    spec: ProducerSpec,
    topics: Vec<TopicName>,
    /// The number of the first one.
    first: u64,
    lanes: Vec<Lane<T>>,
    next_lane: usize,
}

impl<T> Publisher<T> {
    /// Asks for all producers; their answers come with their numbers.
    pub(crate) fn open(now: Now, topics: &[TopicName], spec: ProducerSpec, fx: &mut Effects<Want>) -> Self {
        let publisher = Self::new(now, topics, spec);
        (0..topics.len() as u64).for_each(|lane| publisher.produce(lane, fx));
        publisher
    }

    /// The same for these messages alone, in this order: partitions that none of them goes to are left in peace.
    pub(crate) fn open_for(
        now: Now,
        topics: &[TopicName],
        spec: ProducerSpec,
        drafts: &[Draft],
        fx: &mut Effects<Want>,
    ) -> Self {
        let mut publisher = Self::new(now, topics, spec);
        let first = publisher.next_lane;
        let used: BTreeSet<usize> = drafts.iter().map(|draft| publisher.lane_of(draft.key.as_deref())).collect();
        publisher.next_lane = first;
        for (index, lane) in publisher.lanes.iter_mut().enumerate() {
            lane.is_used = used.contains(&index);
        }
        used.into_iter().for_each(|lane| publisher.produce(lane as u64, fx));
        publisher
    }

    fn new(now: Now, topics: &[TopicName], spec: ProducerSpec) -> Self {
        // Different clients begin with different partitions, and one that comes back with its own.
        let seed =
            spec.name.as_ref().map_or_else(|| now.mono.0.to_le_bytes().to_vec(), |name| name.clone().into_bytes());
        let next_lane = murmur3_32(&seed) as usize % topics.len().max(1);
        let lanes = topics.iter().map(|topic| {
            let partition = topic.partition().and_then(|index| i32::try_from(index).ok()).unwrap_or(-1);
            Lane {
                partition,
                is_used: true,
                name: None,
                next_sequence_id: 0,
                schema_version: None,
                sent: VecDeque::new(),
            }
        });
        Self { lanes: lanes.collect(), spec, topics: topics.to_vec(), first: 0, next_lane }
    }

    /// Producers beside others of the same client, which are asked for one by one.
    pub(crate) fn numbered_from(first: u64, now: Now, topics: &[TopicName], spec: ProducerSpec) -> Self {
        Self { first, ..Self::new(now, topics, spec) }
    }

    /// Asks for one producer, also anew.
    pub(crate) fn produce(&self, lane: u64, fx: &mut Effects<Want>) {
        let Some(topic) = self.index(lane).and_then(|index| self.topics.get(index)) else { return };
        fx.push(Want::Ask(Ask::Produce(Box::new(ProduceAsk {
            request_id: lane,
            producer_id: lane,
            topic: topic.to_string(),
            name: self.spec.name.clone(),
            schema: self.spec.schema.clone(),
            encrypted: !self.spec.keys.is_empty(),
            ..ProduceAsk::default()
        }))));
    }

    /// One producer is gone: the tickets of messages of which nobody knows whether they are stored.
    pub(crate) fn lose(&mut self, lane: u64) -> Vec<T> {
        let Some(lane) = self.lane(lane) else { return Vec::new() };
        lane.name = None;
        std::mem::take(&mut lane.sent).into_iter().map(|(_, ticket)| ticket).collect()
    }

    /// Whether all producers may send.
    pub(crate) fn is_open(&self) -> bool {
        self.lanes.iter().all(|lane| lane.name.is_some() || !lane.is_used)
    }

    /// One producer may send; true when that was the last one.
    pub(crate) fn handle_ready(&mut self, ready: &ProducerReady) -> bool {
        let initial = self.spec.initial_sequence_id.map(|last| last + 1);
        if let Some(lane) = self.lane(ready.request_id) {
            let last = ready.last_sequence_id.filter(|last| *last < u64::MAX >> 1);
            lane.next_sequence_id = last.map(|last| last + 1).or(initial).unwrap_or(0);
            lane.schema_version = ready.schema_version;
            lane.name = Some(ready.name.clone());
        }
        self.is_open()
    }

    /// Hands a message over.
    pub(crate) fn publish(&mut self, now: Now, draft: Draft, ticket: T, fx: &mut Effects<Want>) {
        let index = self.lane_of(draft.key.as_deref());
        let lane = &mut self.lanes[index];
        let sequence_id = draft.sequence_id.unwrap_or(lane.next_sequence_id);
        lane.next_sequence_id = lane.next_sequence_id.max(sequence_id.saturating_add(1));
        lane.sent.push_back((sequence_id, ticket));
        let origin = Origin {
            producer_name: lane.name.as_deref().unwrap_or_default(),
            sequence_id,
            schema_version: lane.schema_version,
            keys: &self.spec.keys,
        };
        let (producer_id, body) = (self.first + index as u64, draft.into_body(now, &origin));
        fx.push(Want::Ask(Ask::Publish(PublishAsk { producer_id, sequence_id, highest_sequence_id: None, body })));
    }

    /// I1
    fn lane_of(&mut self, key: Option<&str>) -> usize {
        let lanes = self.lanes.len();
        match (key, self.spec.hashing, self.spec.routing) {
            (Some(key), Hashing::Java, _) => java_hash(key) as usize % lanes,
            (Some(key), Hashing::Murmur3, _) => (murmur3_32(key.as_bytes()) & 0x7fff_ffff) as usize % lanes,
            (None, _, Routing::Single) => self.next_lane,
            (None, _, Routing::RoundRobin) => {
                self.next_lane = (self.next_lane + 1) % lanes;
                self.next_lane
            }
        }
    }

    /// The ticket of a message that was stored or refused (I2).
    pub(crate) fn settle(&mut self, producer_id: u64, sequence_id: u64) -> Option<T> {
        let sent = &mut self.lane(producer_id)?.sent;
        let place = sent.iter().position(|(number, _)| *number == sequence_id)?;
        sent.remove(place).map(|(_, ticket)| ticket)
    }

    /// The id of what this producer stored; `None` for a message that had been stored before.
    pub(crate) fn id_of(&self, producer_id: u64, position: Option<Position>) -> MessageId {
        let lane = self.index(producer_id).and_then(|index| self.lanes.get(index));
        MessageId::new(position.unwrap_or(Position::EARLIEST), lane.map_or(-1, |lane| lane.partition))
    }

    pub(crate) fn schema_version(&self) -> Option<u64> {
        self.lanes.iter().find_map(|lane| lane.schema_version)
    }

    fn index(&self, id: u64) -> Option<usize> {
        usize::try_from(id.checked_sub(self.first)?).ok()
    }

    fn lane(&mut self, id: u64) -> Option<&mut Lane<T>> {
        let index = self.index(id)?;
        self.lanes.get_mut(index)
    }

    /// Whether nothing is under way.
    pub(crate) fn is_idle(&self) -> bool {
        self.lanes.iter().all(|lane| lane.sent.is_empty())
    }
}

/// `String.hashCode()` without its sign.
fn java_hash(text: &str) -> u32 {
    text.encode_utf16().fold(0u32, |hash, unit| hash.wrapping_mul(31).wrapping_add(u32::from(unit))) & 0x7fff_ffff
}

#[cfg(test)]
mod tests {
    use super::java_hash;

    #[test]
    fn a_key_goes_where_javas_clients_send_it() {
        assert_eq!(java_hash(""), 0);
        assert_eq!(java_hash("hello"), 99_162_322);
        assert_eq!(java_hash("polygenelubricants"), 0, "the smallest of all numbers, without its sign");
        assert_eq!(java_hash("ß→😀"), java_hash("ß→😀"));
    }
}
