//! Pipelines the encoded entries of an import, and returns their receipts in order.

use super::connection::Connection;
use super::flags;
use super::producer::{Producer, Receipt};
use crate::clock;
use crate::error::ClientError;
use api::publish::Numbering;
use api::request::{IMPORTER, KEEPS_OFFSETS};
use base::{Position, TopicName};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::Arc;
use wire::pulsar::{CommandProducer, CommandSend};

/// Limits on what awaits a receipt.
const PENDING_MAX: usize = 8192;
const PENDING_BYTES_MAX: usize = 16 << 20;
/// Smaller entries are collected for one write.
const WRITE_BYTES: usize = 128 << 10;

#[derive(Debug)]
pub struct EntryWriter {
    pub producer: Producer,
    /// With the size of each entry.
    pending: VecDeque<(Receipt, usize)>,
    pending_bytes: usize,
    unwritten_bytes: usize,
}

impl EntryWriter {
    pub async fn open(
        connection: &Arc<Connection>,
        topic: &TopicName,
        name: &str,
        keeps_offsets: bool,
    ) -> Result<Self, ClientError> {
        let command = CommandProducer {
            topic: topic.to_string(),
            producer_name: Some(name.to_owned()),
            // If encryption is required, the server still checks each message.
            encrypted: Some(true),
            metadata: flags([IMPORTER].into_iter().chain(keeps_offsets.then_some(KEEPS_OFFSETS))),
            ..CommandProducer::default()
        };
        let producer = Producer::create(connection, command).await?;
        Ok(Self { producer, pending: VecDeque::new(), pending_bytes: 0, unwritten_bytes: 0 })
    }

    /// `numbering` has offsets if and only if the writer was opened with `keeps_offsets`.
    pub async fn send(&mut self, numbering: Numbering, body: Bytes) -> Result<(), ClientError> {
        let ids = numbering.sequence_ids();
        let command = CommandSend { sequence_id: ids.first, highest_sequence_id: ids.highest, ..Default::default() };
        let bytes = body.len();
        self.pending.push_back((self.producer.send_body(command, body), bytes));
        self.pending_bytes += bytes;
        self.unwritten_bytes += bytes;
        if self.unwritten_bytes >= WRITE_BYTES {
            self.unwritten_bytes = 0;
            self.producer.connection().flush().await?;
        }
        Ok(())
    }

    /// Whether the caller should take a receipt before it sends more.
    pub fn is_full(&self) -> bool {
        self.pending.len() > PENDING_MAX || self.pending_bytes > PENDING_BYTES_MAX
    }

    /// Waits for the position of the oldest entry in flight; `None` if there is none.
    pub async fn receipt(&mut self) -> Result<Option<Position>, ClientError> {
        let Some((receipt, bytes)) = self.pending.pop_front() else { return Ok(None) };
        self.pending_bytes -= bytes;
        let position = self.producer.connection().with_timeout(clock::now(), receipt).await?;
        Ok(Some(wire::commands::position(&super::acks::whole(position))))
    }
}
