//! Cursor replay: rebuilds the cursors from the closed cursor ledger.
//!
//! **Invariants**
//! - I1  the last summary and all later records (or, without a summary, all records) are applied in order;
//!   a corrupt one fails the open rather than losing acks.
//!
//! **Out of scope**  Recovering the ledger (`recover`), applying operations (`cursor_set`).

use crate::chain::Chain;
use crate::context::{Context, Fx, relay_all};
use crate::cursor_record::{CursorOp, decode};
use crate::cursor_set::CursorSet;
use crate::summary::last_summary_entry;
use crate::{Checkpoint, CursorId};
use base::{Effects, EntryData, EntryId, LedgerId, Mono, NodeId, Now};
use ledger::{LedgerMetadata, LedgerReader, ReaderEffects, ReaderEvent};
use wire::bookie::BookieResponse;

/// Maximum records per read.
const RECORDS_MAX: u32 = 10_000;
/// Maximum bytes per read: they are applied in one step, and may hold one range per two bytes.
const BYTES_MAX: u32 = 128 << 10;
/// How often a failed read is repeated.
const ATTEMPTS_MAX: u32 = 5;

/// The result of one step.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ReplayOutcome {
    Pending,
    Done,
    Failed { ledger: LedgerId, reason: String },
    Damaged { reason: String },
}

/// The state of a replay in progress.
#[derive(Debug)]
pub(crate) struct Replay {
    reader: LedgerReader,
    next: EntryId,
    last: EntryId,
    /// The entry whose summary is applied first.
    summary_at: Option<EntryId>,
    bytes_max: u32,
    attempts: u32,
    chain: Chain,
    cursors: CursorSet,
    checkpoint: Option<Checkpoint>,
}

impl Replay {
    /// Starts reading a closed cursor ledger.
    pub(crate) fn start(
        ledger: LedgerId,
        metadata: LedgerMetadata,
        chain: Chain,
        now: Now,
        cx: &mut Context,
        fx: &mut Fx,
    ) -> (Self, ReplayOutcome) {
        let mut last = metadata.closed().map_or(EntryId::NONE, |(last, _)| last);
        // Seeded bug (Replay I1): the last record of the cursor ledger is left out.
        if base::seeded::is_active("Managed(ReplayStopsEarly)") {
            last = last.previous();
        }
        let options = cx.reader_options(&metadata);
        let reader = LedgerReader::new(cx.machine_ids(), ledger, metadata, options);
        let summary_at = last_summary_entry(last, cx.options.summary_every);
        let mut replay = Self {
            reader,
            next: summary_at.unwrap_or(EntryId(0)),
            last,
            summary_at,
            bytes_max: cx.options.read_block_bytes.min(BYTES_MAX),
            attempts: 0,
            chain,
            cursors: CursorSet::new(),
            checkpoint: None,
        };
        let outcome = replay.read(now, fx);
        (replay, outcome)
    }

    fn read(&mut self, now: Now, fx: &mut Fx) -> ReplayOutcome {
        if self.next > self.last {
            self.cursors.set_all_durable();
            return ReplayOutcome::Done;
        }
        let records = u32::try_from(self.last.count() - self.next.previous().count()).unwrap_or(u32::MAX);
        let mut inner = ReaderEffects::new();
        let started = self.reader.read(now, self.next, records.min(RECORDS_MAX), self.bytes_max, &mut inner);
        relay_all(&mut inner, fx);
        match started {
            Ok(_) => ReplayOutcome::Pending,
            Err(error) => ReplayOutcome::Failed { ledger: self.reader.ledger(), reason: error.to_string() },
        }
    }

    pub(crate) fn handle_bookie(
        &mut self,
        now: Now,
        from: NodeId,
        response: BookieResponse,
        fx: &mut Fx,
    ) -> ReplayOutcome {
        let mut inner = Effects::new();
        self.reader.handle_bookie(now, from, response, &mut inner);
        self.handle_events(now, relay_all(&mut inner, fx), fx)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.reader.next_deadline()
    }

    pub(crate) fn on_deadline(&mut self, now: Now, fx: &mut Fx) -> ReplayOutcome {
        let mut inner = Effects::new();
        self.reader.on_deadline(now, &mut inner);
        self.handle_events(now, relay_all(&mut inner, fx), fx)
    }

    fn handle_events(&mut self, now: Now, events: Vec<ReaderEvent>, fx: &mut Fx) -> ReplayOutcome {
        // One read is in flight at a time, so there is at most one event.
        let Some(ReaderEvent::ReadDone { result, .. }) = events.into_iter().next() else {
            return ReplayOutcome::Pending;
        };
        match result {
            Ok(records) => {
                if let Err(reason) = self.apply(records) {
                    return ReplayOutcome::Damaged { reason };
                }
                self.attempts = 0;
            }
            Err(error) if self.attempts >= ATTEMPTS_MAX => {
                return ReplayOutcome::Failed { ledger: self.reader.ledger(), reason: error.to_string() };
            }
            Err(_) => self.attempts += 1,
        }
        self.read(now, fx)
    }

    fn apply(&mut self, records: Vec<(EntryId, EntryData)>) -> Result<(), String> {
        for (entry, data) in records {
            assert!(entry == self.next, "Replay I1: record {entry} follows {}", self.next);
            let record = match self.summary_at.take() {
                Some(_) if data.head.is_empty() => {
                    self.next = EntryId(0);
                    return Ok(());
                }
                Some(_) => &data.head,
                None => &data.body,
            };
            let damaged = |reason: String| format!("cursor ledger {} entry {entry}: {reason}", self.reader.ledger());
            for op in decode(record).map_err(|error| damaged(error.to_string()))? {
                match &op {
                    CursorOp::Create { id, .. } if !self.cursors.is_fresh(CursorId(*id)) => {
                        return Err(damaged(format!("cursor {id} is created twice")));
                    }
                    CursorOp::Checkpoint(checkpoint) => self.checkpoint = Some(checkpoint.clone()),
                    CursorOp::Create { .. }
                    | CursorOp::MarkDelete { .. }
                    | CursorOp::Ack { .. }
                    | CursorOp::Bitmap { .. }
                    | CursorOp::Partial { .. }
                    | CursorOp::Reset { .. }
                    | CursorOp::Properties { .. }
                    | CursorOp::Delete { .. }
                    | CursorOp::Owner(_) => (),
                }
                self.cursors.apply(&self.chain, &op);
            }
            self.next = entry.next();
        }
        Ok(())
    }

    /// Returns the rebuilt state.
    pub(crate) fn finish(self) -> (LedgerId, Vec<NodeId>, Chain, CursorSet, Option<Checkpoint>) {
        let bookies = self.reader.metadata().bookies().into_iter().collect();
        (self.reader.ledger(), bookies, self.chain, self.cursors, self.checkpoint)
    }
}
