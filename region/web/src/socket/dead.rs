//! Dead letters: messages that were delivered too often leave their subscription for a topic of their own.
//!
//! **What**  As with Pulsar's clients: a message that is refused, or not answered in time, comes again so many times, and then its
//! copy is published to the other topic. That is opened when it is needed first.
//!
//! **States**  unused → its partitions are counted → its producers are opened, like those of a topic that moves → publishing.
//!
//! **Invariants**
//! - I1  a message is acknowledged only when its copy is stored.
//! - I2  at most [`OPEN_MAX`] copies are under way, and no more begin when these have [`OPEN_BYTES_MAX`].
//!
//! **Not here**  How often a message was delivered: the broker counts that for Shared and Key_Shared subscriptions.

use crate::answer::Refusal;
use crate::draft::{Draft, SealedDraft};
use crate::find::PARTITIONS_MAX;
use crate::id::MessageId;
use crate::open::Message;
use crate::publish::{ProducerSpec, Publisher, Routing};
use crate::session::Want;
use base::{Effects, Now, TopicName};
use broker::ask::Ask;
use broker::fact::Fact;
use wire::pulsar::CompressionType;

const OPEN_MAX: usize = 100;
const OPEN_BYTES_MAX: usize = 4 << 20;

/// Where a message came from, by the names that Pulsar's clients give to that.
const REAL_TOPIC: &str = "REAL_TOPIC";
const ORIGIN_MESSAGE_ID: &str = "ORIGIN_MESSAGE_ID";

/// What becomes of messages that nobody can use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DeadLetterWish {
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
pub(crate) enum News {
    Nothing,
    /// These topics are to be opened, under these numbers.
    Opens(Vec<(u64, TopicName)>),
    /// The copy is stored.
    Stored(Original),
    NotStored(Original),
    /// The broker ended this producer.
    Closed(u64),
}

/// Copies on their way.
#[derive(Debug)]
pub(crate) struct DeadLetters {
    wish: DeadLetterWish,
    /// The number of the first producer: those before belong to consumers.
    first: u64,
    is_asked_for: bool,
    publisher: Option<Publisher<Original>>,
    /// Until the producers are ready.
    waiting: Vec<(Original, Draft)>,
    open: usize,
    open_bytes: usize,
}

impl DeadLetters {
    /// For a client whose consumers have numbers below `first`.
    pub(crate) fn new(wish: DeadLetterWish, first: u64) -> Self {
        Self { wish, first, is_asked_for: false, publisher: None, waiting: Vec::new(), open: 0, open_bytes: 0 }
    }

    /// Whether a message is not for its reader any more. Pieces of a larger one make no sense alone, and stay.
    pub(crate) fn takes(&self, message: &Message) -> bool {
        let is_piece = message.sealed.as_ref().is_some_and(|sealed| sealed.chunk.is_some());
        message.redeliveries > self.wish.redeliveries_max && !is_piece
    }

    /// I2
    pub(crate) fn has_room(&self) -> bool {
        self.open < OPEN_MAX && self.open_bytes < OPEN_BYTES_MAX
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.open == 0
    }

    pub(crate) fn publish(
        &mut self,
        now: Now,
        (consumer, source): (u64, &TopicName),
        message: Message,
        fx: &mut Effects<Want>,
    ) {
        let original = Original { consumer, id: message.id, bytes: message.payload.len() };
        self.open += 1;
        self.open_bytes += original.bytes;
        self.waiting.push((original, Self::copy_of(source, message)));
        if !std::mem::replace(&mut self.is_asked_for, true) {
            let topic = self.wish.topic.to_string();
            fx.push(Want::Ask(Ask::Partitions { request_id: self.first, topic, create: true }));
        }
        self.go_on(now, fx);
    }

    fn copy_of(source: &TopicName, message: Message) -> Draft {
        let mut properties = message.properties;
        properties.entry(REAL_TOPIC.to_owned()).or_insert_with(|| source.partitioned().to_string());
        properties.entry(ORIGIN_MESSAGE_ID.to_owned()).or_insert_with(|| message.id.plain());
        let sealed = message.sealed.map(|sealed| SealedDraft {
            keys: sealed.keys,
            param: sealed.param,
            algorithm: Some(sealed.algorithm).filter(|name| !name.is_empty()),
            compression: CompressionType::from_str_name(sealed.compression).unwrap_or_default(),
            uncompressed_size: Some(sealed.uncompressed_size),
            batch_size: sealed.batch_size,
        });
        let event_ms = Some(message.event_ms).filter(|ms| *ms > 0);
        Draft { payload: message.payload, key: message.key, properties, event_ms, sealed, ..Draft::default() }
    }

    /// Hands over what waits, if all producers may send.
    fn go_on(&mut self, now: Now, fx: &mut Effects<Want>) {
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
    pub(crate) fn hear(&mut self, now: Now, fact: &Fact, fx: &mut Effects<Want>) -> Result<Option<News>, Refusal> {
        Ok(Some(match fact {
            Fact::Partitions { outcome, .. } => {
                let partitions = outcome.clone().map_err(|(why, text)| self.explain((why, text).into()))?;
                News::Opens((self.first..).zip(self.open(now, partitions)?).collect())
            }
            Fact::ProducerReady(ready) => {
                if self.publisher.as_mut().is_some_and(|publisher| publisher.handle_ready(ready)) {
                    self.go_on(now, fx);
                }
                News::Nothing
            }
            Fact::Stored { producer_id, sequence_id, .. } => {
                self.settle(*producer_id, *sequence_id).map_or(News::Nothing, News::Stored) // I1
            }
            Fact::NotStored { producer_id, sequence_id, .. } => {
                self.settle(*producer_id, *sequence_id).map_or(News::Nothing, News::NotStored)
            }
            Fact::ProducerClosed { producer_id } => News::Closed(*producer_id),
            _ => return Ok(None),
        }))
    }

    fn explain(&self, refusal: Refusal) -> Refusal {
        let reason = format!("messages cannot go to the dead letter topic {}: {}", self.wish.topic, refusal.reason);
        Refusal { reason, ..refusal }
    }

    fn open(&mut self, now: Now, partitions: u32) -> Result<Vec<TopicName>, Refusal> {
        if partitions > PARTITIONS_MAX {
            let text = format!("it has {partitions} partitions, and {PARTITIONS_MAX} are served over a WebSocket");
            return Err(self.explain(Refusal::new(412, text)));
        }
        let mut topics: Vec<TopicName> = (0..partitions).map(|index| self.wish.topic.with_partition(index)).collect();
        if topics.is_empty() {
            topics.push(self.wish.topic.clone());
        }
        let spec = ProducerSpec { routing: Routing::RoundRobin, ..ProducerSpec::default() };
        self.publisher = Some(Publisher::numbered_from(self.first, now, &topics, spec));
        Ok(topics)
    }

    fn settle(&mut self, producer_id: u64, sequence_id: u64) -> Option<Original> {
        let original = self.publisher.as_mut()?.settle(producer_id, sequence_id)?;
        self.forget(original);
        Some(original)
    }

    fn forget(&mut self, original: Original) {
        self.open -= 1;
        self.open_bytes -= original.bytes;
    }

    /// Whether a number is that of a producer here.
    pub(crate) fn has(&self, lane: u64) -> bool {
        lane >= self.first
    }

    /// A producer is gone: the originals of which nobody knows whether their copies are stored.
    pub(crate) fn lose(&mut self, lane: u64) -> Vec<Original> {
        let lost = self.publisher.as_mut().map(|publisher| publisher.lose(lane)).unwrap_or_default();
        lost.iter().for_each(|original| self.forget(*original));
        lost
    }

    pub(crate) fn reopen(&self, lane: u64, fx: &mut Effects<Want>) {
        if let Some(publisher) = &self.publisher {
            publisher.produce(lane, fx);
        }
    }
}
