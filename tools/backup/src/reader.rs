//! Reader for ranges of raw entries of one log, using a non-durable subscription.
//!
//! **Invariants**
//! - I1  entries are returned in order and exactly once, also across reconnects.
//! - I2  an entry is skipped only if the region reports that its ledger or the topic was deleted.
//! - I3  an aborted entry is returned with an empty body, without reading it.

use super::cut::{LogSnapshot, Span};
use super::index::Row;
use super::region::{Outage, Region, classify_error};
use super::segment::EntrySummary;
use api::request::{BACKUP_READER, STORED_FORMAT};
use base::{Position, TopicName};
use bytes::Bytes;
use client::cause::Cause;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Connection, EntryConsumer, flags};
use entry::with_head;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use wire::commands;
use wire::pulsar::CommandSubscribe;
use wire::pulsar::command_subscribe::SubType;

/// Flow permits, in messages; the socket bounds the bytes in flight.
const PERMITS: u32 = 200_000;
/// After this long without an entry, check whether the region still has it.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Reader<'a> {
    region: &'a Region,
    topic: &'a TopicName,
    pub(super) snapshot: &'a LogSnapshot,
    wanted: VecDeque<Span>,
    consumer: Option<EntryConsumer>,
}

/// What a subscription gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum View {
    Log,
    Compacted,
}

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) position: Position,
    pub(super) body: Bytes,
    pub(super) summary: EntrySummary,
    /// `None` for an aborted entry, and from a server that sends no heads.
    pub(super) row: Option<Row>,
}

impl Entry {
    /// `received` is what follows a MESSAGE command.
    pub(super) fn new(position: Position, received: Bytes) -> Self {
        let (head, body) =
            with_head::split(&received).map(|(head, origin, body)| (head, with_origin(body, origin))).unzip();
        let row = head.map(|head| Row {
            position,
            stored_ms: head.broker_timestamp_ms,
            first_offset: head.first_index(),
            end_offset: head.index + 1,
            txn: with_head::txn_of(&received),
            origin: head.origin.map_or(0, |origin| origin.region.0),
            is_displaced: !with_head::head_of(&received).is_some_and(entry::kafka::has_origin_offset),
        });
        let body = body.unwrap_or(received);
        Self { position, summary: EntrySummary::of(&body), body, row }
    }
}

/// The body as a consumer gets it without the head: with `replicated_from`, which compaction needs after a restore.
fn with_origin(body: Bytes, origin: &str) -> Bytes {
    let Some(Ok(replicated)) = (!origin.is_empty()).then(|| wire::payload::ReplicatedBody::new(&body, origin)) else {
        return body;
    };
    replicated.to_bytes()
}

impl<'a> Reader<'a> {
    /// Connects lazily, on the first read.
    pub(super) fn new(
        region: &'a Region,
        topic: &'a TopicName,
        snapshot: &'a LogSnapshot,
        wanted: VecDeque<Span>,
    ) -> Self {
        Self { region, topic, snapshot, wanted, consumer: None }
    }

    pub(super) async fn next(&mut self) -> Result<Option<Entry>, Failure> {
        let mut outage = Outage::default();
        while let Some(span) = self.wanted.front().copied() {
            let received = match self.snapshot.is_aborted(span.next) {
                // I3
                true => Ok(Some(Entry::new(span.next, Bytes::new()))),
                false => self.receive(span.next).await,
            };
            let problem = match received {
                // I1
                Ok(Some(entry)) if entry.position == span.next => {
                    self.wanted.pop_front();
                    if span.next < span.last {
                        self.wanted.push_front(Span { next: span.next.next(), ..span });
                    }
                    return Ok(Some(entry));
                }
                Ok(Some(entry)) => {
                    self.consumer = None;
                    // An admin may have moved this reader forward, e.g. by clearing the backlog; resubscribe.
                    Failure::unreachable(format!("the server sent entry {} in place of {}", entry.position, span.next))
                }
                Ok(None) => Failure::unreachable(format!(
                    "entry {} was not delivered: is a dispatch rate limit exhausted?",
                    span.next
                )),
                Err(failure) => {
                    self.consumer = None;
                    failure
                }
            };
            if Box::pin(self.skip_deleted()).await? {
                self.consumer = None;
                continue;
            }
            outage.back_off(problem).await?;
        }
        self.consumer = None;
        Ok(None)
    }

    /// `None` on an idle timeout.
    async fn receive(&mut self, next: Position) -> Result<Option<Entry>, Failure> {
        let consumer = match &mut self.consumer {
            Some(consumer) => consumer,
            None => self.consumer.insert(Box::pin(subscribe(self.region, self.topic, next, View::Log)).await?),
        };
        Ok(consumer.next(IDLE_TIMEOUT).await?.map(|delivery| Entry::new(delivery.position(), delivery.body)))
    }

    /// I2. Returns whether any entries were skipped.
    async fn skip_deleted(&mut self) -> Result<bool, Failure> {
        let snapshot = self.region.snapshot(self.topic).await?.filter(|now| now.created_ms == self.snapshot.created_ms);
        let before = self.wanted.len();
        self.wanted
            .retain(|span| snapshot.as_ref().is_some_and(|snapshot| snapshot.ledgers.contains_key(&span.next.ledger)));
        Ok(self.wanted.len() < before)
    }
}

pub(super) async fn subscribe(
    region: &Region,
    topic: &TopicName,
    from: Position,
    view: View,
) -> Result<EntryConsumer, Failure> {
    let keys = [STORED_FORMAT, with_head::CONSUMER_KEY]
        .into_iter()
        .chain((!region.apply_tenant_limits).then_some(BACKUP_READER));
    let command = CommandSubscribe {
        metadata: flags(keys),
        topic: topic.to_string(),
        subscription: format!("meridian-backup-{}-{}", std::process::id(), clock::wall_us()),
        durable: Some(false),
        read_compacted: Some(view == View::Compacted),
        start_message_id: Some(commands::message_id(from)),
        ..CommandSubscribe::default()
    };
    let mut consumer = join(&region.connect(topic).await?, command).await?;
    consumer.window = PERMITS;
    Ok(consumer)
}

/// Subscribes with a subscription type that delivers every entry in order. Creates no topic.
pub async fn join(connection: &Arc<Connection>, command: CommandSubscribe) -> Result<EntryConsumer, Failure> {
    let subscribe_as = |kind: SubType| {
        let command = CommandSubscribe { sub_type: kind as i32, force_topic_creation: Some(false), ..command.clone() };
        EntryConsumer::subscribe(connection, command)
    };
    let is_disabled = |error: &ClientError| error.cause() == Some(Cause::SubscriptionTypeDisabled);
    let response = match subscribe_as(SubType::Exclusive).await {
        Err(error) if is_disabled(&error) => subscribe_as(SubType::Failover).await,
        response => response,
    };
    response.map_err(|error| match is_disabled(&error) {
        true => classify_error(error)
            .hint("add Exclusive or Failover to subscriptionTypesEnabled: only these read everything in order"),
        false => classify_error(error),
    })
}
