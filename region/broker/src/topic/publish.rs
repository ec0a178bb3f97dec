//! From a message that a client sent to its receipt.
//!
//! **What**  A message is checked, charged to quotas, decided by deduplication, handed to the log, and answered when the
//! log says it is durable. Answers leave in the order of the sends, per topic; where the policy wants more than that, when other
//! regions have confirmed enough (`regions`).
//!
//! **Invariants**
//! - I1  `pending` is in the order of the adds; the log confirms in that order, so a confirmed entry is the first stored one.
//! - I2  a receipt leaves only after the log confirmed the entry, or, for a duplicate, after everything before it; so does the
//!   refusal of a message.
//! - I3  every byte charged to a connection is released once.
//! - I4  no entry is stored with an earlier time than the one before it, whichever node's clock gave that: what is searched by
//!   time is in order, and an entry never looks older than it is because its node's clock was slow.

mod overdue;
mod passing;
pub(super) mod regions;

use crate::ask::PublishAsk;
use crate::core::{Core, LOG_FULL};
use crate::fact::{Fact, Refusal, Why};
use crate::limits::{Charge, Wait};
use crate::spans::Traced;
use crate::topic::dedup::{Chunk, DedupVerdict, Sequence};
use crate::topic::log_state::{LastEntry, StoredNow, batch_index, sequence_of};
use crate::topic::moved::was_delayed;
use crate::topic::producers::ProducerKey;
use crate::topic::receipts::Receipts;
use crate::topic::{Topic, TopicEnv};
use base::{EntryData, Mono, Position, RegionName};
use bytes::{Bytes, BytesMut};
use regions::{Answer, What};
use std::collections::VecDeque;
use wire::payload::body_bytes_max;
use wire::payload::{self, PayloadHints};
use wire::stored::{EntryFormat, Origin, SentAs, StoredHead};

/// What the head of an entry takes at most, in bytes.
const HEAD_BYTES: usize = 40;

/// What a refused message counts at least while its producer waits to hear of it, in bytes.
const REFUSED_BYTES_MIN: u64 = 256;

/// How the producers of Pulsar's replicators are called.
const REPLICATOR: &str = "pulsar.repl";

/// Who waits for the outcome of an add.
#[derive(Clone, Debug)]
pub(crate) enum Source {
    Client {
        key: ProducerKey,
        sequence_id: u64,
        highest_sequence_id: Option<u64>,
        /// The regions that get it, where the message names them and that matters.
        only: Option<Box<[RegionName]>>,
    },
    /// A client whose message is not taken: it hears so behind the answers to what it sent before.
    Turned {
        key: ProducerKey,
        refusal: Box<Fact>,
    },
    Link,
    /// A client that got an error instead; the entry may still be stored.
    Refused,
}

impl Source {
    /// The producer that waits for an answer.
    fn asker(&self) -> Option<ProducerKey> {
        match self {
            Self::Client { key, .. } | Self::Turned { key, .. } => Some(*key),
            Self::Link | Self::Refused => None,
        }
    }
}

/// One publish under way.
#[derive(Debug)]
struct Pending {
    source: Source,
    bytes: u64,
    stored: Option<Stored>,
    since: Mono,
    /// The answer to the producer's close, which waits for this one.
    then: Option<Box<Fact>>,
}

/// What the log state needs when the entry is durable; absent for a duplicate, which is not stored.
#[derive(Debug)]
struct Stored {
    ctx: u64,
    head: StoredHead,
    batch_index: i32,
    sequence: Option<OwnedSequence>,
    traced: Option<Box<Traced>>,
}

#[derive(Debug)]
pub(super) struct OwnedSequence {
    producer: String,
    highest: u64,
    published_ms: u64,
    chunk: Option<(String, i32, i32)>,
    /// The message does not say this of itself: the head of its entry has to.
    is_untold: bool,
}

impl OwnedSequence {
    pub(super) fn new(sequence: Sequence<'_>) -> Self {
        Self {
            producer: sequence.producer.to_owned(),
            highest: sequence.highest,
            published_ms: sequence.published_ms,
            chunk: sequence.chunk.map(|chunk| (chunk.uuid.to_owned(), chunk.id, chunk.count)),
            is_untold: false,
        }
    }

    /// The same of a message that a client sent.
    fn of_send(sequence: Sequence<'_>, hints: &PayloadHints) -> Self {
        let own = sequence_of(hints);
        let is_untold = (own.producer, own.highest) != (sequence.producer, sequence.highest);
        Self { is_untold, ..Self::new(sequence) }
    }

    fn untold(&self) -> Option<SentAs<'_>> {
        self.is_untold.then_some(SentAs { highest_sequence_id: self.highest, producer: &self.producer })
    }

    fn as_ref(&self) -> Sequence<'_> {
        let chunk = self.chunk.as_ref().map(|(uuid, id, count)| Chunk { uuid, id: *id, count: *count });
        Sequence { producer: &self.producer, highest: self.highest, published_ms: self.published_ms, chunk }
    }
}

/// Publishes of one topic that are not answered yet.
#[derive(Debug, Default)]
pub(crate) struct PublishQueue {
    pending: VecDeque<Pending>,
    next_ctx: u64,
    /// Message index after the last pending entry.
    next_index: u64,
    /// When the last pending entry was taken, by this region's clocks.
    taken_ms: u64,
    /// Of what is durable here, while other regions have not confirmed enough of it.
    receipts: Receipts<Answer>,
    /// A producer closes behind its receipts, or did.
    has_closers: bool,
    /// The topic closes when these have left, and then at the latest.
    leaving_by: Option<Mono>,
}

impl PublishQueue {
    /// Goes on behind what is stored.
    pub(crate) fn after(next_index: u64, last: Option<LastEntry>) -> Self {
        Self { next_index, taken_ms: last.map_or(0, |last| last.taken_ms), ..Self::default() }
    }

    /// Gives back the room of an empty queue.
    pub(crate) fn shrink(&mut self) {
        base::release_if_empty(&mut self.pending);
    }

    /// Messages of clients that are not answered yet.
    pub(crate) fn unanswered(&self) -> u64 {
        self.pending.iter().filter(|pending| matches!(pending.source, Source::Client { .. })).count() as u64
    }

    /// Whether a producer waits for an answer. Those that got an error instead are in front of all others.
    fn is_awaited(&self) -> bool {
        let mut of_clients = self.pending.iter().rev().filter(|pending| !matches!(pending.source, Source::Link));
        of_clients.next().is_some_and(|last| last.source.asker().is_some())
    }

    /// Keeps an answer back until the last publish of this producer is answered.
    ///
    /// # Errors
    /// The answer: none is under way.
    pub(crate) fn close_after(&mut self, key: ProducerKey, answer: Fact) -> Result<(), Fact> {
        self.has_closers = true;
        match self.pending.iter_mut().rev().find(|pending| pending.source.asker() == Some(key)) {
            Some(pending) => {
                pending.then = Some(Box::new(answer));
                Ok(())
            }
            None => self.close_after_receipts(key, answer),
        }
    }

    fn head(
        &self,
        wall_ms: u64,
        messages: u32,
        origin: Option<Origin>,
        sent: Option<SentAs<'_>>,
    ) -> (StoredHead, Bytes) {
        let index = self.next_index + u64::from(messages) - 1;
        let taken_ms = self.taken_ms.max(wall_ms); // I4
        let head = StoredHead { format: EntryFormat::Pulsar, broker_timestamp_ms: taken_ms, index, messages, origin };
        // Kept as long as the entry: of its own, and no larger than it is.
        let mut encoded = BytesMut::with_capacity(HEAD_BYTES);
        match sent {
            Some(sent) => head.encode_sent_as(sent, &mut encoded),
            None => head.encode(&mut encoded),
        }
        (head, encoded.freeze())
    }
}

/// What deduplication looks at: the numbers of the command, under the name that the producer has here. A replicator of Pulsar
/// passes on messages of many producers under its one name; theirs are in the messages.
fn sequence_of_send<'a>(producer: &'a str, ask: &PublishAsk, hints: &'a PayloadHints) -> Sequence<'a> {
    let stored = sequence_of(hints);
    if producer.starts_with(REPLICATOR) {
        return stored;
    }
    let highest = ask.sequence_id.max(ask.highest_sequence_id.unwrap_or(0));
    Sequence { producer, highest, ..stored }
}

/// Checks a message and reads what the broker needs of it.
pub(crate) fn check(ask: &PublishAsk, message_bytes_max: u32) -> Result<PayloadHints, Refusal> {
    let body = &ask.body;
    if let Some(highest) = ask.highest_sequence_id
        && highest != 0
        && ask.sequence_id > highest
    {
        let text = format!("sequence id {} is above the batch's highest sequence id {highest}", ask.sequence_id);
        return Err((Why::Invalid, text));
    }
    let most = body_bytes_max(message_bytes_max);
    if body.len() as u64 > u64::from(most) {
        let text = format!(
            "message of {} bytes exceeds the maximum message size: maxMessageSize of the broker, the tenant or the topic is \
             {message_bytes_max}, and with metadata {most} bytes are taken; send smaller messages, enable chunking or raise it",
            body.len()
        );
        return Err((Why::NotAllowed, text));
    }
    payload::verify_checksum(body).map_err(|error| (Why::Checksum, error.to_string()))?;
    let hints = PayloadHints::scan(body).map_err(|error| (Why::Invalid, error.to_string()))?;
    crate::message_size::check(body, &hints, message_bytes_max)?;
    Ok(hints)
}

impl Topic {
    /// A client sent a message. The session knows that the producer id belongs to this topic.
    ///
    /// # Errors
    /// What it has to wait for.
    pub(crate) fn handle_publish(
        &mut self,
        key: ProducerKey,
        ask: &PublishAsk,
        charge: Charge,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), Wait> {
        // While closing: the client will be told by CloseProducer and sends again after it reconnects.
        if !self.is_ready() || self.publishing.is_leaving() || self.producers.get(key).is_none() {
            return Ok(());
        }
        let hints = match self.check_publish(ask, env.core) {
            Ok(hints) => hints,
            Err(refusal) => {
                self.turn_away(key, ask, refusal, env);
                return Ok(());
            }
        };
        let bytes = ask.body.len() as u64;
        self.let_pass(key, hints.num_messages, bytes, charge, env)?;
        self.count_publish(key, &hints, bytes, env);
        let (sequence_id, highest_sequence_id) = (ask.sequence_id, ask.highest_sequence_id);
        let source = Source::Client { key, sequence_id, highest_sequence_id, only: self.named_regions(&hints) };
        let producer = self.producers.get(key).filter(|_| self.settings.policies.deduplication_enabled);
        let has_reconnected = producer.as_ref().is_some_and(|producer| producer.spec.epoch > 0);
        let sequence = producer.map(|producer| sequence_of_send(&producer.spec.name, ask, &hints));
        if let Some(sequence) = sequence.filter(|_| has_reconnected && !self.links.out.is_empty()) {
            self.log.dedup.rewind_if_reused(sequence, |arrival| was_delayed(&self.links, arrival));
        }
        let is_second = sequence.is_some_and(|sequence| self.log.dedup.finds_second(sequence));
        if let Some(sequence) = sequence
            && self.log.dedup.push(sequence) == DedupVerdict::Duplicate
        {
            self.answer_in_turn(source, bytes, env);
            return Ok(());
        }
        let stored = (batch_index(&hints), sequence.map(|sequence| OwnedSequence::of_send(sequence, &hints)));
        if is_second {
            self.keep_second(key, env);
        }
        self.append(source, hints.num_messages, None, ask.body.clone(), stored, env);
        Ok(())
    }

    fn check_publish(&self, ask: &PublishAsk, core: &Core) -> Result<PayloadHints, Refusal> {
        if self.terminated.is_some() {
            return Err((Why::Terminated, format!("topic {} is terminated", self.name)));
        }
        if core.is_log_full() {
            return Err((Why::Storage, LOG_FULL.to_owned()));
        }
        if let Some(reason) = self.rollover_refusal() {
            return Err((Why::Storage, reason));
        }
        let hints = check(ask, self.settings.policies.limits.message_bytes)?;
        if self.settings.policies.encryption_required && !hints.has_encryption_keys {
            let text = format!("namespace {} requires encrypted messages", self.name.namespace());
            return Err((Why::Invalid, text));
        }
        if let Some(deliver_at_ms) = hints.deliver_at_ms {
            self.settings.check_delay(deliver_at_ms.saturating_sub_unsigned(hints.publish_time_ms))?;
        }
        Ok(hints)
    }

    /// An entry from another region, already found to be the exact successor.
    pub(crate) fn publish_replicated(&mut self, origin: Origin, body: Bytes, env: &mut TopicEnv<'_>) -> bool {
        let Ok(hints) = PayloadHints::scan(&body) else { return false };
        let stored = (batch_index(&hints), self.count_elsewhere(&hints, &body));
        self.append(Source::Link, hints.num_messages, Some(origin), body, stored, env)
    }

    fn count_publish(&mut self, key: ProducerKey, hints: &PayloadHints, bytes: u64, env: &mut TopicEnv<'_>) {
        let messages = hints.num_messages;
        env.ingress.charge(key.conn, bytes, env.out);
        self.meters.record_in(env.now.mono, messages, bytes);
        if let Some(producer) = self.producers.get(key) {
            producer.messages.record(env.now.mono, u64::from(messages));
            producer.bytes.record(env.now.mono, bytes);
            if let Some(chunk) = &hints.chunk {
                self.meters.note_chunk();
                producer.chunked.get_or_insert_default().record(env.now.mono, u64::from(chunk.id == 0));
            }
        }
    }

    fn append(
        &mut self,
        source: Source,
        messages: u32,
        origin: Option<Origin>,
        body: Bytes,
        (batch_index, sequence): (i32, Option<OwnedSequence>),
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let bytes = body.len() as u64;
        let sent = sequence.as_ref().and_then(OwnedSequence::untold);
        let (head, encoded) = self.publishing.head(env.now.wall_ms, messages, origin, sent);
        self.publishing.next_ctx += 1;
        let ctx = self.publishing.next_ctx;
        let traced = Traced::find(env.core, &body);
        let data = match source {
            Source::Client { .. } => payload::verified_entry(encoded, body),
            Source::Link | Source::Turned { .. } | Source::Refused => EntryData::new(encoded, body),
        };
        if let Err(refused) = self.ledger.add(env.now, ctx, data, &mut self.ledger_fx) {
            // The bounds of the log are above what clients and other regions may have pending, so this is a log that
            // stopped. Clients reconnect and send again; nothing of theirs was answered.
            self.release(&source, bytes, env);
            self.give_up(format!("the log takes no entry: {refused}"), env);
            return false;
        }
        (self.publishing.next_index, self.publishing.taken_ms) = (head.index + 1, head.broker_timestamp_ms);
        let stored = Some(Stored { ctx, head, batch_index, sequence, traced });
        self.publishing.pending.push_back(Pending { source, bytes, stored, since: env.now.mono, then: None });
        true
    }

    /// Clients look for the message of an error where their oldest one stands that has no answer: there it has to be.
    fn turn_away(&mut self, key: ProducerKey, ask: &PublishAsk, refusal: Refusal, env: &mut TopicEnv<'_>) {
        let refusal = Box::new(not_stored(key, ask, refusal));
        if !self.publishing.is_awaited() {
            return self.answer_when_due(Answer { key, what: What::Refused(refusal), then: None }, None, env);
        }
        let bytes = REFUSED_BYTES_MIN.max(ask.body.len() as u64);
        env.ingress.charge(key.conn, bytes, env.out);
        self.answer_in_turn(Source::Turned { key, refusal }, bytes, env);
    }

    /// Answers what is not stored (again) behind everything that was sent before it.
    fn answer_in_turn(&mut self, source: Source, bytes: u64, env: &mut TopicEnv<'_>) {
        let pending = Pending { source, bytes, stored: None, since: env.now.mono, then: None };
        if self.publishing.pending.is_empty() {
            self.answer(pending, None, env);
        } else {
            self.publishing.pending.push_back(pending);
        }
    }

    /// The log confirmed the oldest add.
    pub(crate) fn handle_persisted(&mut self, ctx: u64, position: Position, env: &mut TopicEnv<'_>) {
        let Some(pending) = self.publishing.pending.pop_front() else { return };
        let stored = pending.stored.as_ref();
        let expected = stored.map(|stored| stored.ctx);
        assert_eq!(expected, Some(ctx), "PublishQueue I1: the log confirms in the order of the adds");
        let looks = self.settings.policies.deduplication_enabled;
        if let Some(stored) = stored {
            let now = StoredNow {
                head: stored.head,
                batch_index: stored.batch_index,
                // Unless nobody looks at numbers any more.
                sequence: stored.sequence.as_ref().filter(|_| looks).map(OwnedSequence::as_ref),
            };
            self.log.observe_stored(position, &now);
            self.account.count_stored(position, &stored.head, pending.bytes);
            if let Some(traced) = &stored.traced {
                traced.stored(&self.name, position, &stored.head, env.now.mono.since(pending.since), env);
            }
        }
        self.meters.record_written(env.now.mono, env.now.mono.since(pending.since), pending.bytes);
        self.meters.last_publish_ms = env.now.wall_ms;
        let name = stored.and_then(|stored| stored.sequence.as_ref()).filter(|_| !self.awaiting_epoch.is_empty());
        let is_last_of_name = name.is_some_and(|sequence| !self.log.dedup.is_under_way(&sequence.producer));
        self.answer(pending, Some(position), env); // I2
        if is_last_of_name {
            self.welcome_waiting(env);
        }
        while self.publishing.pending.front().is_some_and(|next| next.stored.is_none()) {
            if let Some(unstored) = self.publishing.pending.pop_front() {
                self.answer(unstored, None, env);
            }
        }
        self.log_grew = true;
        self.settle_termination(env);
    }

    /// Whether these adds are stored is unknown: nobody is answered; clients send again, links rewind. A producer that closes does
    /// neither: it hears that it is closed.
    pub(crate) fn handle_adds_unknown(&mut self, env: &mut TopicEnv<'_>) {
        for pending in std::mem::take(&mut self.publishing.pending) {
            self.release(&pending.source, pending.bytes, env);
            if let (Some(key), Some(then)) = (pending.source.asker(), pending.then) {
                env.out.tell(key.conn, *then);
            }
        }
        self.log.dedup.forget_unpersisted();
        self.refuse_awaiting("the topic is reloading; look it up again", env);
    }

    fn answer(&mut self, pending: Pending, position: Option<Position>, env: &mut TopicEnv<'_>) {
        self.release(&pending.source, pending.bytes, env);
        match pending.source {
            Source::Client { key, sequence_id, highest_sequence_id, only } => {
                let what = What::Stored { sequence_id, highest_sequence_id, position };
                let answer = Answer { key, what, then: pending.then };
                self.answer_client(answer, only, pending.since, env);
            }
            Source::Turned { key, refusal } => {
                self.answer_when_due(Answer { key, what: What::Refused(refusal), then: pending.then }, None, env);
            }
            Source::Link => self.handle_link_stored(env),
            Source::Refused => (),
        }
    }

    fn release(&mut self, source: &Source, bytes: u64, env: &mut TopicEnv<'_>) {
        if let Some(key) = source.asker() {
            env.ingress.release(key.conn, bytes, env.out); // I3
        }
    }

    /// The newest durable entry.
    pub(crate) fn last_entry(&self) -> Option<LastEntry> {
        self.log.last
    }
}

/// Refuses a message of a topic that stores nothing, and so answers at once.
pub(crate) fn refuse(env: &mut TopicEnv<'_>, key: ProducerKey, ask: &PublishAsk, refusal: Refusal) {
    env.out.tell(key.conn, not_stored(key, ask, refusal));
}

fn not_stored(key: ProducerKey, ask: &PublishAsk, (why, text): Refusal) -> Fact {
    let sequence_id = ask.sequence_id.max(ask.highest_sequence_id.unwrap_or(0));
    Fact::NotStored { producer_id: key.producer_id, sequence_id, why, text }
}

#[cfg(test)]
mod tests;
