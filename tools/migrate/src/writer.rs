//! Appends stamped entries to a partition of the target.
//!
//! The server stores the entries behind one that it rejects. So each entry is validated here, and nothing follows one of a new
//! largest size until it is stored.

use crate::endpoint::classify;
use crate::stamped::Entry;
use crate::target_log::{Checkpoint, TargetLog};
use crate::verify::mismatch;
use api::publish::{ImportOffsets, Numbering};
use client::exit::Failure;
use client::pulsar::EntryWriter;

pub(crate) struct Writer {
    entries: EntryWriter,
    pub(crate) sent: Checkpoint,
    /// The end of the log after the entries in flight, if they keep their offsets.
    end: Option<u64>,
    largest: usize,
}

impl Writer {
    /// The producer's name keeps other runs out, so the log is refreshed once it is connected.
    pub(crate) async fn open(log: &mut TargetLog<'_>) -> Result<Self, Failure> {
        let busy = || Failure::unreachable("another producer is writing to the topic in the target");
        let entries = log.target.produce(&log.topic, log.offsets.is_some()).await?.ok_or_else(busy)?;
        if log.refresh().await?["pendingAddEntriesCount"] != 0 {
            return Err(busy());
        }
        log.check_appendable()?;
        Ok(Self { entries, sent: log.copied, end: log.offsets.as_ref().map(|kept| kept.end), largest: 1024 })
    }

    /// Calls `count` with the entry's size before it is sent, since a send that fails may still store it.
    pub(crate) async fn send(&mut self, entry: &Entry, count: impl FnOnce(usize)) -> Result<(), Failure> {
        let offset = self.end.map(|_| entry.start().entry.0.cast_unsigned());
        if offset < self.end {
            return Err(mismatch(entry.start()));
        }
        let index = offset.unwrap_or(self.sent.messages);
        let body = entry.encode(index);
        let numbering = match self.end {
            Some(end) => Numbering::Offsets(ImportOffsets { expected_end: end, first_offset: offset }),
            None => Numbering::single(index),
        };
        entry::tagged::view(&body).map_err(|error| {
            Failure::refused(format!("the target cannot store entry {}: {error}; use --exclude", entry.start()))
        })?;
        let bytes = body.len();
        count(bytes);
        let written = self.entries.send(numbering, body).await;
        self.sent = Checkpoint { next: entry.end(), messages: index + u64::from(entry.messages()) };
        self.end = self.end.and(Some(self.sent.messages));
        if bytes > self.largest {
            self.largest = bytes;
            let explain = |reason: &str| {
                format!("{reason}, at an entry of {bytes} bytes; if it recurs, check the target's maxMessageSize")
            };
            self.drain().await.map_err(|failure| failure.map_reason(explain))?;
        }
        written?;
        while self.entries.is_full() {
            self.entries.receipt().await.map_err(classify)?;
        }
        Ok(())
    }

    async fn drain(&mut self) -> Result<(), Failure> {
        while self.entries.receipt().await.map_err(classify)?.is_some() {}
        Ok(())
    }

    /// Waits until everything is stored, and checks that the log ends with it.
    pub(crate) async fn close(mut self, log: &mut TargetLog<'_>) -> Result<(), Failure> {
        self.drain().await?;
        self.entries.producer.close().await.map_err(classify)?;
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
