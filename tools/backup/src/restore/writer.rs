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
use api::request::{IMPORTER, KEEPS_OFFSETS};
use base::{Position, TopicName};
use bytes::{Bytes, BytesMut};
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Connection, Incoming};
use entry::EntryView;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use wire::commands;
use wire::frame::encode_send_start;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandProducer, CommandSend, KeyValue};

const PLAIN: u64 = 1;
const REPLICATOR: u64 = 2;
/// Limits on entries and bytes awaiting a receipt.
const PENDING_MAX: usize = 4096;
const PENDING_BYTES_MAX: usize = 8 << 20;
const WRITE_BYTES: usize = 256 << 10;

#[derive(Debug)]
pub(super) struct Writer {
    /// The positions of the topic's entries.
    pub(super) positions: PositionMap,
    connection: Connection,
    /// `None` without deduplication.
    dedup: Option<DedupModel>,
    producer: u64,
    sequence_id: u64,
    /// The end of the log after the entries in flight, if they keep their offsets.
    pub(super) end: Option<u64>,
    frames: BytesMut,
    /// The size of each entry in flight.
    pending: VecDeque<usize>,
    pending_bytes: usize,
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
        let (mut connection, mut sequence_id) = (region.connect(topic).await?, 0);
        for (producer_id, name) in [(PLAIN, "meridian-restore"), (REPLICATOR, "pulsar.repl-meridian-restore")] {
            let request_id = connection.next_request();
            let keys = [IMPORTER].into_iter().chain(keeps_offsets.then_some(KEEPS_OFFSETS));
            let command = CommandProducer {
                topic: topic.to_string(),
                producer_id,
                request_id,
                producer_name: Some(name.to_owned()),
                user_provided_producer_name: Some(true),
                // If encryption is required, the server still checks each message.
                encrypted: Some(true),
                metadata: keys.map(|key| KeyValue { key: key.to_owned(), value: "true".to_owned() }).collect(),
                ..CommandProducer::default()
            };
            if let Command::ProducerSuccess(created) =
                connection.call(&command.into(), request_id).await.map_err(producer_error)?
            {
                sequence_id =
                    sequence_id.max(created.last_sequence_id.and_then(|last| u64::try_from(last).ok()).unwrap_or(0));
            }
        }
        let (positions, dedup, frames) =
            (PositionMap::default(), deduplicates.then(DedupModel::default), BytesMut::new());
        Ok(Self {
            positions,
            connection,
            dedup,
            producer: PLAIN,
            end: keeps_offsets.then_some(0),
            sequence_id,
            frames,
            pending: VecDeque::new(),
            pending_bytes: 0,
        })
    }

    /// Records an entry that the topic has or gets next, and returns the producer to send it with.
    pub(super) fn record(&mut self, body: &Bytes) -> u64 {
        let is_new =
            self.dedup.as_mut().is_some_and(|dedup| entry::tagged::view(body).is_ok_and(|hints| dedup.push(&hints)));
        if is_new { REPLICATOR } else { PLAIN }
    }

    pub(super) async fn send(&mut self, body: &Bytes, offsets: &Range<u64>) -> Result<(), Failure> {
        let producer_id = self.record(body);
        if std::mem::replace(&mut self.producer, producer_id) != producer_id {
            self.drain().await?; // I1
        }
        self.sequence_id += 1;
        let (sequence_id, highest_sequence_id) = match &mut self.end {
            Some(end) => (std::mem::replace(end, offsets.end), Some(offsets.start)),
            None => (self.sequence_id, None),
        };
        let send = CommandSend { producer_id, sequence_id, highest_sequence_id, ..CommandSend::default() };
        encode_send_start(&send, body.len(), &mut self.frames);
        self.frames.extend_from_slice(body);
        self.pending.push_back(body.len());
        self.pending_bytes += body.len();
        if self.frames.len() >= WRITE_BYTES || self.pending.len() >= PENDING_MAX {
            self.flush().await?;
            while self.pending.len() > PENDING_MAX / 2 || self.pending_bytes > PENDING_BYTES_MAX {
                self.receipt().await?;
            }
        }
        Ok(())
    }

    /// Waits until everything is stored.
    pub(super) async fn drain(&mut self) -> Result<(), Failure> {
        self.flush().await?;
        while !self.pending.is_empty() {
            self.receipt().await?;
        }
        Ok(())
    }

    /// Answers the server's pings while `work` runs. Nothing may be in flight.
    pub(super) async fn keep_alive_during(
        &mut self,
        work: impl Future<Output = Result<(), Failure>>,
    ) -> Result<(), Failure> {
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return done,
                incoming = self.connection.next() => if let Incoming::Closed(_) = incoming? {
                    return Err(ClientError::Closed.into());
                },
            }
        }
    }

    async fn flush(&mut self) -> Result<(), Failure> {
        self.connection.send_bytes(&self.frames).await?;
        self.frames.clear();
        Ok(())
    }

    async fn receipt(&mut self) -> Result<(), Failure> {
        match self.connection.next_with_timeout(clock::now()).await? {
            Incoming::Receipt { id, .. } => {
                let position = id
                    .as_ref()
                    .map(commands::position)
                    .filter(|at| *at != Position::EARLIEST && self.positions.is_before(*at));
                let dropped = "the server took a message for a duplicate: turn the topic's deduplication off until it is restored";
                self.positions.push(position.ok_or_else(|| Failure::refused(dropped))?);
                self.pending_bytes -= self.pending.pop_front().unwrap_or(0);
                Ok(())
            }
            Incoming::SendError { code, message, .. } => Err(classify_error(ClientError::Refused { code, message })),
            Incoming::Closed(_) => Err(ClientError::Closed.into()),
            Incoming::Message { .. } | Incoming::Other(_) => Ok(()),
        }
    }
}

fn producer_error(error: ClientError) -> Failure {
    match &error {
        ClientError::Refused { code, .. } if code == "ProducerBusy" => {
            classify_error(error).hint("is another restore or a producer connected to the topic?")
        }
        _ => classify_error(error),
    }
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
