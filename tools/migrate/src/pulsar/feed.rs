//! Reads a Pulsar partition: first the values that only its compacted log still has, then its ledgers.

use super::schemas::Schemas;
use crate::endpoint::{Endpoint, TIMEOUT};
use crate::reader::{PERMITS, Reader, View};
use crate::source::{Feed, Observation, Pending};
use crate::spans::advance;
use crate::stamped::Entry;
use backup::shared::live_part;
use base::{Position, TopicName};
use client::exit::Failure;
use client::pulsar::Delivery;
use std::time::Duration;
use wire::payload::PayloadView;

/// After this long without an entry, the broker may have filtered out the remaining ones.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1);
/// Limits on what one call returns.
const ENTRIES_MAX: usize = 128;
const BYTES_MAX: usize = 128 << 10;

pub(super) struct PulsarFeed<'a> {
    source: &'a Endpoint,
    schemas: &'a Schemas<'a>,
    topic: &'a TopicName,
    /// What remains to be read, last first, each with its end.
    parts: Vec<(View, Position)>,
    reader: Option<Reader>,
    next: Position,
    /// The last entry of this reader.
    received: Option<Position>,
}

impl<'a> PulsarFeed<'a> {
    pub(super) fn new(
        source: &'a Endpoint,
        schemas: &'a Schemas<'a>,
        topic: &'a TopicName,
        seen: &Observation,
        next: Position,
    ) -> Self {
        let log = (!seen.log.is_empty()).then_some((View::Log, seen.log.end));
        let parts = log.into_iter().chain(seen.is_compacted.then_some((View::Compacted, seen.log.start))).collect();
        Self { source, schemas, topic, parts, reader: None, next, received: None }
    }

    async fn receive(&mut self) -> Result<Option<Delivery>, Failure> {
        let mut waited = Duration::ZERO;
        while let Some((view, end)) = self.parts.last_mut() {
            if self.next >= *end {
                self.reader = None;
                self.received = None;
                self.parts.pop();
                continue;
            }
            let Some(reader) = &mut self.reader else {
                // Versions of Pulsar differ in whether they deliver the entry at the start.
                let start = if self.next.entry.0 < 0 { self.next } else { self.next.previous() };
                let reader =
                    self.reader.insert(Box::pin(Reader::open(self.source, self.topic, start, *view, PERMITS)).await?);
                *end = end_after(Box::pin(reader.last(None)).await?.0).min(*end);
                continue;
            };
            match reader.poll(IDLE_TIMEOUT).await? {
                Some(delivery) if delivery.position() >= *end => *end = self.next,
                Some(delivery) => {
                    self.received = Some(delivery.position());
                    if delivery.position() >= self.next {
                        self.next = advance(delivery.position(), 1);
                        return Ok(Some(delivery));
                    }
                }
                None if waited >= TIMEOUT => {
                    return Err(Failure::unreachable("the source delivers nothing; check its dispatch rates"));
                }
                None => {
                    waited += IDLE_TIMEOUT;
                    let (last, passed) = Box::pin(reader.last(self.received)).await?;
                    let is_filtered = *view == View::Log && passed.is_some_and(|passed| end_after(passed) >= *end);
                    *end = if is_filtered { self.next } else { end_after(last).min(*end) };
                }
            }
        }
        Ok(None)
    }

    /// Removes what has a meaning only in the source.
    async fn convert(&self, delivery: Delivery) -> Result<Entry, Failure> {
        let position = delivery.position();
        let body = delivery.body;
        let live = delivery.command.ack_set;
        let view = live_part(body, &live).and_then(|body| PayloadView::parse(&body).map_err(|error| error.to_string()));
        let mut view =
            Box::new(view.map_err(|reason| Failure::refused(format!("entry {position} of the source: {reason}")))?);
        let metadata = &mut view.metadata;
        metadata.txnid_most_bits = None;
        metadata.txnid_least_bits = None;
        metadata.replicate_to.retain(|cluster| cluster == "__local__");
        if let Some(Ok(version)) = metadata.schema_version.as_deref().map(<[u8; 8]>::try_from) {
            metadata.schema_version =
                self.schemas.translate(self.source, self.topic, u64::from_be_bytes(version)).await?;
        }
        Ok(Entry::Pulsar(position, view))
    }
}

/// An empty topic has the last entry −1.
fn end_after(last: Position) -> Position {
    if last.entry.0 < 0 { Position::EARLIEST } else { advance(last, 1) }
}

impl Feed for PulsarFeed<'_> {
    fn next(&mut self) -> Pending<'_, Vec<Entry>> {
        Box::pin(async {
            let mut entries = Vec::new();
            let mut bytes = 0;
            while entries.len() < ENTRIES_MAX
                && bytes < BYTES_MAX
                && let Some(delivery) = self.receive().await?
            {
                bytes += delivery.body.len();
                entries.push(self.convert(delivery).await?);
            }
            Ok(entries)
        })
    }
}
