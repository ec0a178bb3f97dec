//! Appends stamped entries to a partition of the target.
//!
//! The server stores the entries behind one that it rejects. So each entry is validated here, and nothing follows one of a new
//! largest size until it is stored.

use crate::endpoint::{HANDLE, classify};
use crate::stamped::Entry;
use crate::target_log::{Checkpoint, TargetLog};
use crate::verify::mismatch;
use bytes::BytesMut;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Connection, Incoming};
use std::collections::VecDeque;
use wire::frame::encode_send_start;
use wire::pulsar::{CommandCloseProducer, CommandSend};

/// Limits on what awaits a receipt.
const PENDING_MAX: usize = 8192;
const PENDING_BYTES_MAX: usize = 16 << 20;
/// Smaller entries are collected for one write.
const WRITE_BYTES: usize = 64 << 10;

pub(crate) struct Writer {
    connection: Connection,
    pub(crate) sent: Checkpoint,
    /// The end of the log after the entries in flight, if they keep their offsets.
    end: Option<u64>,
    frames: BytesMut,
    /// The size of each entry in flight.
    pending: VecDeque<usize>,
    pending_bytes: usize,
    largest: usize,
}

impl Writer {
    /// The producer's name keeps other runs out, so the log is refreshed once it is connected.
    pub(crate) async fn open(log: &mut TargetLog<'_>) -> Result<Self, Failure> {
        let busy = || Failure::unreachable("another producer is writing to the topic in the target");
        let connection = log.target.produce(&log.topic, log.offsets.is_some()).await?.ok_or_else(busy)?;
        if log.refresh().await?["pendingAddEntriesCount"] != 0 {
            return Err(busy());
        }
        log.check_appendable()?;
        Ok(Self {
            connection,
            sent: log.copied,
            end: log.offsets.as_ref().map(|kept| kept.end),
            frames: BytesMut::new(),
            pending: VecDeque::new(),
            pending_bytes: 0,
            largest: 1024,
        })
    }

    /// Returns the entry's size.
    pub(crate) async fn send(&mut self, entry: &Entry) -> Result<usize, Failure> {
        let offset = self.end.map(|_| entry.start().entry.0.cast_unsigned());
        if offset < self.end {
            return Err(mismatch(entry.start()));
        }
        let index = offset.unwrap_or(self.sent.messages);
        let (body, sequence_id) = (entry.encode(index), self.end.unwrap_or(index));
        entry::tagged::view(&body).map_err(|error| {
            Failure::refused(format!("the target cannot store entry {}: {error}; use --exclude", entry.start()))
        })?;
        let send =
            CommandSend { producer_id: HANDLE, sequence_id, highest_sequence_id: offset, ..CommandSend::default() };
        encode_send_start(&send, body.len(), &mut self.frames);
        self.sent = Checkpoint { next: entry.end(), messages: index + u64::from(entry.messages()) };
        self.end = self.end.and(Some(self.sent.messages));
        self.pending.push_back(body.len());
        self.pending_bytes += body.len();
        if body.len() > self.largest {
            self.largest = body.len();
            self.frames.extend_from_slice(&body);
            let explain = |reason: &str| {
                format!(
                    "{reason}, at an entry of {} bytes; if it recurs, check the target's maxMessageSize",
                    body.len()
                )
            };
            self.wait(0).await.map_err(|failure| failure.map_reason(explain))?;
        } else if self.frames.len() + body.len() < WRITE_BYTES {
            self.frames.extend_from_slice(&body);
        } else {
            self.connection.send_parts(&self.frames, &body).await?;
            self.frames.clear();
            self.wait(PENDING_MAX).await?;
        }
        Ok(body.len())
    }

    /// Waits until at most this many entries lack a receipt.
    async fn wait(&mut self, pending_max: usize) -> Result<(), Failure> {
        self.connection.send_bytes(&self.frames).await?;
        self.frames.clear();
        while self.pending.len() > pending_max || self.pending_bytes > PENDING_BYTES_MAX {
            match self.connection.next_with_timeout(clock::now()).await? {
                Incoming::Receipt { .. } => self.pending_bytes -= self.pending.pop_front().unwrap_or(0),
                Incoming::SendError { code, message, .. } => {
                    return Err(classify(ClientError::Refused { code, message }));
                }
                Incoming::Closed(_) => return Err(ClientError::Closed.into()),
                Incoming::Message { .. } | Incoming::Other(_) => (),
            }
        }
        Ok(())
    }

    /// Waits until everything is stored, and checks that the log ends with it.
    pub(crate) async fn close(mut self, log: &mut TargetLog<'_>) -> Result<(), Failure> {
        self.wait(0).await?;
        let request_id = self.connection.next_request();
        let close = CommandCloseProducer { producer_id: HANDLE, request_id, ..CommandCloseProducer::default() };
        self.connection.call(&close.into(), request_id).await.map_err(classify)?;
        log.refresh().await?;
        if log.copied == self.sent {
            log.offsets.iter_mut().for_each(|kept| kept.end = self.sent.messages);
            return Ok(());
        }
        log.check_appendable()?;
        Err(Failure::refused(
            "the target lacks what was published; check that --service-url and --admin-url name one region",
        ))
    }
}
