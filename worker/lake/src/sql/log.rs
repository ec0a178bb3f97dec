//! Reads the messages of one partition that its table lacks.

use crate::schemas::Schemas;
use crate::sql::latest::Changes;
use crate::sql::pruning::Ranges;
use crate::sql::topic::Topic;
use crate::tables::{Converter, Effect, ErrorRows, SourceState};
use base::{LedgerId, TopicName};
use client::error::ClientError;
use client::http::encode;
use client::pulsar::{Consumer, ConsumerOptions, Position, Reader, Received, Start};
use client::task::lock;
use datafusion::arrow::array::RecordBatch;
use datafusion::arrow::datatypes::SchemaRef;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use wire::pulsar::command_subscribe::InitialPosition;

const BATCH_BYTES: usize = 2 << 20;

#[derive(Clone, Debug)]
pub(crate) struct LogRange {
    pub topic: Arc<Topic>,
    pub partition: TopicName,
    pub number: u32,
    pub ranges: Ranges,
}

impl LogRange {
    /// A position that precedes all matches, if it is after `start`.
    async fn seek(&self, start: Start) -> Option<Position> {
        let namespace = self.partition.namespace();
        let local = encode(self.partition.local());
        // A client that polls gives the last offset that exists.
        let offset =
            (self.ranges.offsets().0 > 0).then(|| format!("getMessageIdByIndex?index={}", self.ranges.offsets().0 - 1));
        let time = (self.ranges.times().0 > 1000).then(|| format!("messageid/{}", self.ranges.times().0 / 1000 - 1));
        let mut found = None;
        for route in offset.into_iter().chain(time) {
            let path = format!("/admin/v2/persistent/{namespace}/{local}/{route}");
            let id = Box::pin(self.topic.source.http.send("GET", &path, None)).await.ok()?.json();
            found = found
                .max(id["ledgerId"].as_u64().zip(id["entryId"].as_i64().map(|entry| entry.max(0).cast_unsigned())));
        }
        // The log's first entry is no bound: compacted messages can precede it.
        let found = found?;
        (self.resolve(start).await.ok()? < found).then_some(found)
    }

    async fn follows(&self, start: Start, position: Position) -> Result<bool, ClientError> {
        Ok(match start {
            Start::Earliest => false,
            Start::At(at) if LedgerId(at.0).region() == LedgerId(position.0).region() => at > position,
            _ => self.resolve(start).await? > position,
        })
    }

    /// Where a reader would start now, in this region's log.
    async fn resolve(&self, start: Start) -> Result<Position, ClientError> {
        let options = ConsumerOptions::reader(InitialPosition::Earliest)?;
        let mut consumer = Consumer::new(self.topic.source.client.clone(), options).with_heads();
        Box::pin(consumer.subscribe_at(&self.partition, 0, start)).await?;
        Ok(Box::pin(consumer.backlog(0)).await?.start)
    }
}

pub(crate) struct LogReader {
    range: LogRange,
    /// Reads the compacted log, up to the first position that the log itself still has.
    history: Option<(Reader, Position)>,
    /// `None` at the end.
    reader: Option<Reader>,
    has_skipped: bool,
    schemas: Schemas,
    pub rows: Converter,
    pub state: SourceState,
    errors: Option<ErrorRows>,
}

impl LogReader {
    pub(crate) async fn open(range: LogRange) -> Result<Self, ClientError> {
        let topic = &range.topic;
        let source = &range.topic.source;
        let start = topic.start(range.number).unwrap_or(Start::Earliest);
        let later = if source.may_seek.load(SeqCst) { range.seek(start).await } else { None };
        let first = range.resolve(Start::Earliest).await?;
        let reader = Reader::open(&source.client, &range.partition, later.map_or(start, Start::At), false).await?;
        let has_history = later.is_none() && !range.follows(start, first).await?;
        Ok(Self {
            history: if has_history {
                Some((Reader::open(&source.client, &range.partition, start, true).await?, first))
            } else {
                None
            },
            reader: Some(reader),
            has_skipped: later.is_some(),
            schemas: Schemas::new(source.client.clone(), source.http.clone()),
            rows: Converter::new(topic.columns.clone()),
            state: topic.source_state(range.number),
            errors: topic.error_columns.clone().map(ErrorRows::new).transpose()?,
            range,
        })
    }

    pub(crate) async fn next_message(&mut self) -> Result<Option<Received>, ClientError> {
        let LogRange { topic, ranges, number, .. } = &self.range;
        let Some(reader) = &mut self.reader else { return Ok(None) };
        loop {
            let mut next = None;
            if let Some((history, end)) = &mut self.history {
                next = history.next().await?.filter(|next| next.ticket.stored().is_some_and(|at| at.position < *end));
            }
            if next.is_none() {
                self.history = None;
                next = reader.next().await?;
            }
            if self.has_skipped && reader.has_seen_chunks() {
                topic.source.may_seek.store(false, SeqCst);
                topic.source.is_stale.store(true, SeqCst);
                return Err(ClientError::failed("the scan may have started within a chunked message"));
            }
            let Some(mut received) = next else { break };
            let stored = received
                .ticket
                .stored()
                .ok_or_else(|| ClientError::failed("its node sends no offsets; upgrade the node"))?;
            if stored.offset.cast_signed() > ranges.offsets().1
                || stored.time_ms.cast_signed() > ranges.times().1 / 1000
            {
                break;
            }
            if !topic.is_in_table(&received) {
                self.schemas.resolve(&mut received).await?;
                return Ok(Some(received));
            }
        }
        self.reader = None;
        if let Some(start) = topic.start(*number)
            && !self.range.follows(start, self.range.resolve(Start::Earliest).await?).await?
        {
            lock(&topic.possibly_trimmed).push(*number);
        }
        Ok(None)
    }

    /// Accepts the same messages as the table's writer.
    pub(crate) fn convert(&mut self, received: &Received) -> Result<Effect, String> {
        self.state.apply(self.range.topic.mode(), &mut self.rows, received)
    }

    /// Reads to the end, for a table with one row per key.
    pub(crate) async fn read_changes(&mut self, changes: &mut Changes) -> Result<(), ClientError> {
        while let Some(received) = self.next_message().await? {
            // An undecodable message changes nothing.
            if let Ok(effect) = self.convert(&received) {
                changes.record(self.range.number.cast_signed(), received, effect);
            }
            if self.rows.bytes() > BATCH_BYTES {
                changes.add_rows(self.rows.take()?)?;
            }
        }
        Ok(changes.add_rows(self.rows.take()?)?)
    }

    /// The rows of the next `messages_max` messages at most; `None` at the end.
    pub(crate) async fn next_batches(
        &mut self,
        schema: &SchemaRef,
        messages_max: usize,
    ) -> Result<Option<Vec<RecordBatch>>, ClientError> {
        if self.reader.is_none() {
            return Ok(None);
        }
        for _ in 0..messages_max {
            let Some(received) = self.next_message().await? else { break };
            if let (Err(reason), Some(errors)) = (self.convert(&received), &mut self.errors) {
                errors.push(&received, received.ticket.stored().unwrap_or_default(), &reason);
            }
            if self.rows.bytes() + self.errors.as_ref().map_or(0, |errors| errors.bytes) > BATCH_BYTES {
                break;
            }
        }
        let Some(errors) = &mut self.errors else { return Ok(Some(self.rows.finish(schema)?)) };
        self.rows = Converter::new(self.range.topic.columns.clone());
        Ok(Some(vec![errors.finish(schema)?]))
    }
}
