//! Publisher of raw entries that records their new positions.
//!
//! With deduplication, the topic must relearn the original producers' sequence ids. It takes them from messages sent by a
//! producer named like a Pulsar replicator, but drops those it considers duplicates. Such messages go through a second producer,
//! which has its own sequence ids.
//!
//! **Invariants**
//! - I1  only one of the two producers has entries in flight at a time: the server may throttle one and not the other.

use super::ordinals::PositionMap;
use crate::region::{Region, classify_error};
use api::publish::{ImportOffsets, Numbering};
use base::{Position, TopicName};
use bytes::Bytes;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::EntryWriter;
use entry::EntryView;
use std::collections::BTreeMap;
use std::ops::Range;
use wire::pulsar::ServerError;

/// Indexes of the two producers.
const PLAIN: usize = 0;
const REPLICATOR: usize = 1;

#[derive(Debug)]
pub(super) struct Writer {
    /// The positions of the topic's entries.
    pub(super) positions: PositionMap,
    writers: [EntryWriter; 2],
    /// `None` without deduplication.
    dedup: Option<DedupModel>,
    active: usize,
    sequence_id: u64,
    /// The end of the log after the entries in flight, if they keep their offsets.
    pub(super) end: Option<u64>,
}

/// Mirrors the topic's deduplication state by producer name: highest sequence id, last chunk of an incomplete message.
#[derive(Debug, Default)]
struct DedupModel(BTreeMap<Bytes, ProducerState>);

#[derive(Debug, Default)]
struct ProducerState {
    highest: Option<u64>,
    chunk: Option<(Bytes, i32)>,
}

impl Writer {
    /// The producer names are fixed, so a concurrent restore of the topic is rejected.
    pub(super) async fn open(
        region: &Region,
        topic: &TopicName,
        deduplicates: bool,
        keeps_offsets: bool,
    ) -> Result<Self, Failure> {
        let connection = region.connect(topic).await?;
        let open =
            async |name| EntryWriter::open(&connection, topic, name, keeps_offsets).await.map_err(producer_error);
        let writers = [open("meridian-restore").await?, open("pulsar.repl-meridian-restore").await?];
        Ok(Self {
            positions: PositionMap::default(),
            sequence_id: writers.iter().map(|writer| writer.producer.next_sequence.saturating_sub(1)).fold(0, u64::max),
            writers,
            dedup: deduplicates.then(DedupModel::default),
            active: PLAIN,
            end: keeps_offsets.then_some(0),
        })
    }

    /// Records an entry that the topic has or gets next, and returns the producer to send it with.
    pub(super) fn record(&mut self, body: &Bytes) -> usize {
        let Some(dedup) = &mut self.dedup else { return PLAIN };
        let Ok(hints) = entry::tagged::view(body) else { return PLAIN };
        let is_new = dedup.push(&hints);
        if is_new { REPLICATOR } else { PLAIN }
    }

    pub(super) async fn send(&mut self, body: &Bytes, offsets: &Range<u64>) -> Result<(), Failure> {
        let wanted = self.record(body);
        if self.active != wanted {
            self.drain().await?; // I1
            self.active = wanted;
        }
        self.sequence_id += 1;
        let mut numbering = Numbering::single(self.sequence_id);
        if let Some(end) = self.end {
            numbering = Numbering::Offsets(ImportOffsets { expected_end: end, first_offset: Some(offsets.start) });
            self.end = Some(offsets.end);
        }
        self.writers[self.active].send(numbering, body.clone()).await?;
        while self.writers[self.active].is_full() {
            self.take_receipt().await?;
        }
        Ok(())
    }

    /// Waits until everything is stored.
    pub(super) async fn drain(&mut self) -> Result<(), Failure> {
        while self.take_receipt().await? {}
        Ok(())
    }

    /// False if nothing is in flight.
    async fn take_receipt(&mut self) -> Result<bool, Failure> {
        let Some(position) = self.writers[self.active].receipt().await.map_err(classify_error)? else {
            return Ok(false);
        };
        if position == Position::EARLIEST || !self.positions.is_before(position) {
            return Err(Failure::refused(
                "the server took a message for a duplicate: turn the topic's deduplication off until it is restored",
            ));
        }
        self.positions.push(position);
        Ok(true)
    }
}

fn producer_error(error: ClientError) -> Failure {
    if error.is(ServerError::ProducerBusy) {
        return classify_error(error).hint("is another restore or a producer connected to the topic?");
    }
    classify_error(error)
}

impl DedupModel {
    /// Whether deduplication treats the entry as new, and so records it.
    fn push(&mut self, hints: &EntryView) -> bool {
        // Copy: a slice would keep its whole segment in memory.
        let state = self.0.entry(Bytes::copy_from_slice(&hints.producer_name)).or_default();
        let highest = Some(hints.last_sequence_id());
        if highest <= state.highest {
            return false;
        }
        match hints.chunk.as_ref().filter(|chunk| chunk.id < chunk.count.saturating_sub(1)) {
            Some(chunk) if state.chunk.as_ref().is_some_and(|(uuid, id)| *uuid == chunk.uuid && chunk.id <= *id) => {
                return false;
            }
            Some(chunk) => state.chunk = Some((Bytes::copy_from_slice(&chunk.uuid), chunk.id)),
            None => *state = ProducerState { highest, chunk: None },
        }
        true
    }
}
