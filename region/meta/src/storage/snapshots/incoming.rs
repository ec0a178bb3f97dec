//! Writes the chunks of another voter's snapshot to a draft. Raft gets the snapshot only when it is complete and valid, so neither
//! a full disk nor a damaged snapshot stops Raft.
//!
//! **States**  idle → receiving → complete → idle
//!
//! **Invariants**
//! - I1  while Raft has a received snapshot no other is accepted: its draft would truncate the same file.
//!
//! **Tests**  `snapshots/tests.rs`.

use super::draft::{CompleteDraft, Draft, Origin, Target};
use crate::error::IoFailure;
use crate::raft_types::{LogId, SnapshotChunk};
use crate::snapshot_data::SnapshotData;
use std::sync::Arc;

/// What has become of a chunk.
#[derive(Debug)]
pub(crate) enum ChunkOutcome {
    Stored,
    /// It was the last one.
    Complete(SnapshotData),
    /// It does not continue a transfer; the sender starts again.
    OutOfOrder,
    /// The previous snapshot is still being installed (I1); the sender retries.
    Busy,
}

#[derive(Debug, Default)]
enum Transfer {
    #[default]
    Idle,
    Receiving(Box<Draft>),
    Complete(CompleteDraft),
}

/// The snapshot that another voter is sending.
#[derive(Debug, Default)]
pub(super) struct Incoming {
    transfer: Transfer,
    /// Raft's reference to the complete snapshot (I1).
    in_use: Arc<()>,
    /// So many bytes of the last transfer did not fit. The next one needs space for them at its first chunk.
    rejected_bytes: u64,
}

impl Incoming {
    /// Blocks.
    ///
    /// # Errors
    /// The failed file operation. The transfer has ended then.
    pub(super) fn receive(&mut self, target: &Target, chunk: &SnapshotChunk) -> Result<ChunkOutcome, IoFailure> {
        if Arc::strong_count(&self.in_use) > 1 {
            return Ok(ChunkOutcome::Busy); // I1
        }
        let end = chunk.offset.saturating_add(chunk.data.len() as u64);
        let outcome = self.write(target, chunk, end);
        match &outcome {
            Ok(ChunkOutcome::Complete(_)) => self.rejected_bytes = 0,
            Err(failure) if failure.is_full() => self.rejected_bytes = self.rejected_bytes.max(end),
            Ok(_) | Err(_) => (),
        }
        outcome
    }

    fn write(&mut self, target: &Target, chunk: &SnapshotChunk, end: u64) -> Result<ChunkOutcome, IoFailure> {
        if chunk.offset == 0 {
            // First, because the old draft removes the file when it is dropped.
            self.transfer = Transfer::Idle;
            let draft = Draft::create(target, Origin::Received, &chunk.meta, end.max(self.rejected_bytes))?;
            self.transfer = Transfer::Receiving(Box::new(draft));
        }
        let mut draft = match std::mem::take(&mut self.transfer) {
            Transfer::Receiving(draft) if *draft.meta() == chunk.meta && draft.state_bytes() == chunk.offset => draft,
            other => {
                // The sender repeats a chunk whose response was lost.
                let has_chunk = |draft: &Draft| *draft.meta() == chunk.meta && draft.state_bytes() >= end;
                let is_repeated = !chunk.done && matches!(&other, Transfer::Receiving(draft) if has_chunk(draft));
                self.transfer = other;
                return Ok(if is_repeated { ChunkOutcome::Stored } else { ChunkOutcome::OutOfOrder });
            }
        };
        draft.append(&chunk.data)?;
        if !chunk.done {
            self.transfer = Transfer::Receiving(draft);
            return Ok(ChunkOutcome::Stored);
        }
        let complete = draft.complete()?;
        let data = SnapshotData::new(Arc::clone(&complete.stored.state), &self.in_use);
        self.transfer = Transfer::Complete(complete);
        Ok(ChunkOutcome::Complete(data))
    }

    /// The draft of the snapshot that Raft has.
    pub(super) fn take_complete(&mut self) -> Option<CompleteDraft> {
        match std::mem::take(&mut self.transfer) {
            Transfer::Complete(complete) => Some(complete),
            Transfer::Idle | Transfer::Receiving(_) => None,
        }
    }

    /// Removes a complete draft that Raft has ignored, or an incomplete one that has no entries after `covered`.
    pub(super) fn discard_unneeded(&mut self, covered: Option<LogId>) {
        let is_unneeded = match &self.transfer {
            Transfer::Idle => false,
            Transfer::Receiving(draft) => draft.meta().last_log_id <= covered,
            Transfer::Complete(_) => Arc::strong_count(&self.in_use) == 1,
        };
        if is_unneeded {
            self.transfer = Transfer::Idle;
        }
    }
}
