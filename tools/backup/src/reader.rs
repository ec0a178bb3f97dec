//! Reader for ranges of raw entries of one log, using a non-durable subscription.
//!
//! **Invariants**
//! - I1  entries are returned in order and exactly once, also across reconnects.
//! - I2  an entry is skipped only if the region reports that its ledger or the topic was deleted.
//! - I3  an aborted entry is returned with an empty body, without reading it.

use super::cut::{LogSnapshot, Span};
use super::index::Row;
use super::region::{RETRY_DELAY, RETRY_TIMEOUT, Region, classify_error};
use super::segment::EntrySummary;
use api::request::{BACKUP_READER, STORED_FORMAT};
use base::{Position, TopicName};
use bytes::Bytes;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Connection, Incoming};
use entry::with_head;
use std::collections::VecDeque;
use std::time::Duration;
use wire::commands;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandFlow, CommandSubscribe, KeyValue};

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
    connection: Option<Connection>,
    /// Permits used since the last flow command.
    spent: u32,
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
    let mut whole = bytes::BytesMut::with_capacity(replicated.body_bytes());
    replicated.put_start(&mut whole);
    whole.extend_from_slice(&replicated.payload());
    whole.freeze()
}

impl<'a> Reader<'a> {
    /// Connects lazily, on the first read.
    pub(super) fn new(
        region: &'a Region,
        topic: &'a TopicName,
        snapshot: &'a LogSnapshot,
        wanted: VecDeque<Span>,
    ) -> Self {
        Self { region, topic, snapshot, wanted, connection: None, spent: 0 }
    }

    pub(super) async fn next(&mut self) -> Result<Option<Entry>, Failure> {
        let mut stuck_since = None;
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
                    self.connection = None;
                    // An admin may have moved this reader forward, e.g. by clearing the backlog; resubscribe.
                    Failure::unreachable(format!("the server sent entry {} in place of {}", entry.position, span.next))
                }
                Ok(None) => Failure::unreachable(format!(
                    "entry {} was not delivered: is a dispatch rate limit exhausted?",
                    span.next
                )),
                Err(failure) => {
                    self.connection = None;
                    failure
                }
            };
            if Box::pin(self.skip_deleted()).await? {
                self.connection = None;
                continue;
            }
            if !problem.is_unreachable() || clock::now() - *stuck_since.get_or_insert_with(clock::now) >= RETRY_TIMEOUT
            {
                return Err(problem);
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
        self.connection = None;
        Ok(None)
    }

    /// `None` on an idle timeout.
    async fn receive(&mut self, next: Position) -> Result<Option<Entry>, Failure> {
        let connection = match &mut self.connection {
            Some(connection) => connection,
            None => {
                self.spent = PERMITS;
                self.connection.insert(Box::pin(subscribe(self.region, self.topic, next, View::Log)).await?)
            }
        };
        if self.spent >= PERMITS / 2 {
            let flow = CommandFlow { consumer_id: 1, message_permits: std::mem::take(&mut self.spent) };
            connection.send(&flow.into()).await?;
        }
        loop {
            let Ok(incoming) = tokio::time::timeout(IDLE_TIMEOUT, connection.next()).await else { return Ok(None) };
            match incoming? {
                Incoming::Message { id, body, .. } => {
                    let entry = Entry::new(commands::position(&id), body);
                    self.spent += entry.summary.messages();
                    return Ok(Some(entry));
                }
                Incoming::Closed(_) => return Err(ClientError::Closed.into()),
                Incoming::Receipt { .. } | Incoming::SendError { .. } | Incoming::Other(_) => (),
            }
        }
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
) -> Result<Connection, Failure> {
    let mut connection = region.connect(topic).await?;
    let keys = [STORED_FORMAT, with_head::CONSUMER_KEY]
        .into_iter()
        .chain((!region.apply_tenant_limits).then_some(BACKUP_READER));
    let command = CommandSubscribe {
        metadata: keys.map(|key| KeyValue { key: key.to_owned(), value: "true".to_owned() }).collect(),
        topic: topic.to_string(),
        subscription: format!("meridian-backup-{}-{}", std::process::id(), clock::wall_us()),
        durable: Some(false),
        read_compacted: Some(view == View::Compacted),
        start_message_id: Some(commands::message_id(from)),
        ..CommandSubscribe::default()
    };
    join(&mut connection, command).await?;
    Ok(connection)
}

/// Subscribes as consumer 1, with a subscription type that delivers every entry in order. Creates no topic.
pub async fn join(connection: &mut Connection, command: CommandSubscribe) -> Result<(), Failure> {
    let mut subscribe_as = async |kind: SubType| {
        let (request_id, force_topic_creation) = (connection.next_request(), Some(false));
        let command = CommandSubscribe {
            sub_type: kind as i32,
            consumer_id: 1,
            request_id,
            force_topic_creation,
            ..command.clone()
        };
        connection.call(&command.into(), request_id).await
    };
    let is_disabled = |error: &ClientError| matches!(error, ClientError::Refused { message, .. } if message.contains("is not enabled"));
    let response = match subscribe_as(SubType::Exclusive).await {
        Err(error) if is_disabled(&error) => subscribe_as(SubType::Failover).await,
        response => response,
    };
    response.map(drop).map_err(|error| match is_disabled(&error) {
        true => classify_error(error)
            .hint("add Exclusive or Failover to subscriptionTypesEnabled: only these read everything in order"),
        false => classify_error(error),
    })
}
