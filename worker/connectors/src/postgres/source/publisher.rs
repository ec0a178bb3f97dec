//! Writes batches, and tracks the LSN up to which they are durable.

use super::events::Encoder;
use super::progress::Progress;
use crate::framework::{Error, SourceWriter};
use client::task::lock;
use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard};

/// Reached only while a standby region is far behind.
const PENDING_MAX: usize = 4096;

pub(super) struct Publisher<'a> {
    pub(super) writer: &'a dyn SourceWriter,
    /// The numbers and LSNs of the last durable batch and of those after it.
    batches: Mutex<VecDeque<(u64, u64)>>,
}

impl<'a> Publisher<'a> {
    pub(super) fn new(writer: &'a dyn SourceWriter) -> Self {
        Self { writer, batches: Mutex::new([(0, 0)].into()) }
    }

    fn batches(&self) -> MutexGuard<'_, VecDeque<(u64, u64)>> {
        lock(&self.batches)
    }

    pub(super) async fn flush(&self, progress: &mut Progress) -> Result<(), Error> {
        let number = self.writer.write(progress.take_batch()).await?;
        let mut batches = self.batches();
        batches.truncate(PENDING_MAX);
        batches.push_back((number, progress.position.commit_lsn));
        Ok(())
    }

    /// Precedes an encoder's messages. A batch has one schema for each topic.
    pub(super) async fn use_schema(&self, encoder: &Encoder, progress: &mut Progress) -> Result<(), Error> {
        let Some(schema) = &encoder.schema else { return Ok(()) };
        if progress.has_messages() && progress.replaces_schema(&encoder.topic, schema) {
            self.flush(progress).await?;
        }
        progress.set_schema(encoder.topic.clone(), schema.clone());
        Ok(())
    }

    pub(super) fn written_lsn(&self) -> u64 {
        self.batches().back().map_or(0, |(_, lsn)| *lsn)
    }

    /// 0 until a batch of this run is durable.
    pub(super) fn durable_lsn(&self) -> u64 {
        let durable = *self.writer.durable().borrow();
        let mut batches = self.batches();
        while batches.get(1).is_some_and(|(number, _)| *number <= durable) {
            batches.pop_front();
        }
        batches.front().map_or(0, |(_, lsn)| *lsn)
    }
}
