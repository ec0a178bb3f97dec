//! The cursor log: persists cursor operations and checkpoints in the cursor ledger.
//!
//! Operations accumulate in one record while the previous record is being written (group commit). The ledger is created on the
//! first operation. When it has grown, and after every open, a snapshot in a new ledger replaces it.
//!
//! **States**  Absent → Open;  Sealed (recovered at open) → Open;  Open → Open (roll);  Open → Closing → Sealed. The roll is a
//! separate procedure: `roll`.
//!
//! **Invariants**
//! - I1  an operation completes only after its record and all earlier ones are durable.
//! - I2  a snapshot contains every operation that earlier records have completed or may still complete.
//! - I3  the metadata record points to a cursor ledger only when its snapshot is durable (or there was no earlier state).
//! - I4  one record is in flight at a time; none while a roll drains, fills or switches.
//!
//! **Out of scope**  Applying operations to cursors (`cursor_set`), reading them back (`replay`).
//!
//! **Tests**  `machine` property tests (crash at every step, acks never lost).

mod outcome;
mod phase;

pub(crate) use outcome::LogOutcome;
pub(crate) use phase::Unsynced;

use crate::context::{Context, Fx, relay_all};
use crate::cursor_record::CursorOp;
use crate::cursor_set::CursorSet;
use crate::durable_mark::DurableMark;
use crate::owner_records::PURGE_DELAY;
use crate::pending_ops::{CommitGroup, PendingOps, Waiter};
use crate::roll::{Roll, RollTarget, SNAPSHOT, SnapshotLedger};
use crate::store::RecordStore;
use crate::summary::{SUMMARY_BYTES_MAX, last_summary_entry, summary};
use crate::{Checkpoint, CursorId};
use base::{Effects, EntryData, LedgerId, Mono, NodeId, Now, Position, RequestId, earliest};
use bytes::Bytes;
use ledger::{LedgerMetadata, LedgerWriter, MetadataOutcome, VersionedMetadata, WriterEffects, WriterEvent};
use phase::{OpenLedger, Phase};
use wire::bookie::BookieResponse;

/// The durable state of the cursors.
#[derive(Debug)]
pub(crate) struct CursorLog {
    phase: Phase,
    roll: Option<Box<Roll>>,
    pending: PendingOps,
    /// The newest submitted checkpoint.
    /// Boxed, since few topics have one.
    checkpoint: Option<Box<Checkpoint>>,
    /// The position that checkpoints cover; `Position::EARLIEST` before the first one.
    checkpoint_mark: DurableMark,
    written_bytes: u64,
    roll_bytes: u64,
    /// The last snapshot has the packed form. It is replaced as soon as no cursor needs that, so that a rollback works again.
    is_packed: bool,
    /// The queued operations change owner records.
    has_owner_ops: bool,
    /// `purge_at` has passed.
    is_purge_due: bool,
    /// Some changes in memory are not among the queued operations, so only a snapshot may be written next.
    needs_snapshot: bool,
}

impl CursorLog {
    /// No cursor ledger yet.
    pub(crate) fn absent() -> Self {
        Self {
            phase: Phase::Absent,
            roll: None,
            pending: PendingOps::default(),
            checkpoint: None,
            checkpoint_mark: DurableMark::new(Position::EARLIEST),
            written_bytes: 0,
            roll_bytes: 0,
            is_packed: false,
            has_owner_ops: false,
            is_purge_due: false,
            needs_snapshot: false,
        }
    }

    /// A closed cursor ledger whose content was replayed.
    pub(crate) fn sealed(ledger: LedgerId, bookies: Vec<NodeId>, checkpoint: Option<Checkpoint>) -> Self {
        let covered = checkpoint.as_ref().map_or(Position::EARLIEST, |checkpoint| checkpoint.position);
        let checkpoint_mark = DurableMark::new(covered);
        let checkpoint = checkpoint.map(Box::new);
        Self { phase: Phase::Sealed { ledger, bookies }, checkpoint, checkpoint_mark, ..Self::absent() }
    }

    // ---- operations ----

    /// Queues operations on one cursor, already applied in memory, for the next record.
    pub(crate) fn submit(&mut self, cursor: CursorId, ops: &[CursorOp], waiter: Waiter) {
        self.pending.push(cursor, ops, waiter);
    }

    /// Like `submit`, for operations on any cursors and owner records.
    pub(crate) fn submit_together(&mut self, ops: &[CursorOp], waiter: Waiter) {
        self.has_owner_ops |= ops.iter().any(|op| matches!(op, CursorOp::Owner(_)));
        self.pending.push_together(ops, waiter);
    }

    /// Like `submit`, for changes that are too large for a record. A snapshot stores them.
    pub(crate) fn submit_snapshot(&mut self, waiter: Waiter) {
        self.needs_snapshot = true;
        self.pending.attach(waiter);
    }

    /// Makes a no-op wait for all operations submitted before it. Returns false if there is nothing to wait for.
    pub(crate) fn attach(&mut self, waiter: Waiter) -> bool {
        if !self.pending.is_empty() {
            self.pending.attach(waiter);
            return true;
        }
        let rolling = self.roll.as_mut().and_then(|roll| roll.group_mut());
        let writing = match &mut self.phase {
            Phase::Open(writing) => writing.group.as_mut(),
            Phase::Absent | Phase::Sealed { .. } | Phase::Closing(_) => None,
        };
        let Some(group) = rolling.or(writing) else { return false };
        group.waiters.push(waiter);
        true
    }

    pub(crate) fn save_checkpoint(&mut self, checkpoint: Checkpoint, waiter: Waiter) {
        self.checkpoint_mark.lower(checkpoint.position);
        self.pending.push_checkpoint(checkpoint.position, waiter);
        self.checkpoint = Some(Box::new(checkpoint));
    }

    /// The number of operations that have not completed.
    pub(crate) fn pending_count(&self) -> usize {
        self.pending.waiters() + self.groups().map(|group| group.waiters.len()).sum::<usize>()
    }

    /// Bytes queued for the next record.
    pub(crate) fn pending_bytes(&self) -> usize {
        self.pending.bytes()
    }

    fn groups(&self) -> impl Iterator<Item = &CommitGroup> + '_ {
        let writing = match &self.phase {
            Phase::Open(writing) | Phase::Closing(writing) => writing.group.as_ref(),
            Phase::Absent | Phase::Sealed { .. } => None,
        };
        writing.into_iter().chain(self.roll.as_ref().and_then(|roll| roll.group()))
    }

    /// Frees the allocations of empty queues.
    pub(crate) fn shrink(&mut self) {
        if let Phase::Open(writing) = &mut self.phase {
            writing.writer.shrink();
        }
    }

    /// Stops the log and returns all waiters, oldest first.
    pub(crate) fn stop(&mut self) -> Vec<Waiter> {
        let mut waiters: Vec<Waiter> = self.groups().flat_map(|group| group.waiters.iter().copied()).collect();
        waiters.extend(self.pending.take_waiters());
        *self = Self::absent();
        waiters
    }

    // ---- driving ----

    /// Starts any work that is possible now: the next record, the first ledger or a roll.
    pub(crate) fn pump(
        &mut self,
        now: Now,
        unsynced: Unsynced,
        cx: &mut Context,
        store: &mut RecordStore,
        cursors: &mut CursorSet,
        fx: &mut Fx,
    ) -> Vec<LogOutcome> {
        if let Phase::Open(writing) = &mut self.phase {
            writing.release(now, unsynced, fx);
        }
        let grown = self.written_bytes > self.roll_bytes.max(cx.options.cursor_log_bytes_max);
        let plain_max = cx.options.cursor_plain_max;
        let needs_roll = match &self.phase {
            Phase::Absent | Phase::Sealed { .. } => !self.pending.is_empty(),
            Phase::Open(_) if std::mem::take(&mut self.is_purge_due) || self.needs_snapshot => true,
            Phase::Open(_) => grown || (self.is_packed && cursors.larger_than(plain_max).next().is_none()),
            Phase::Closing(_) => false,
        };
        if needs_roll && self.roll.is_none() {
            self.roll = Some(Box::new(Roll::start(cx, fx)));
        }
        let target = match self.phase {
            Phase::Absent => RollTarget::First,
            Phase::Sealed { .. } | Phase::Open(_) | Phase::Closing(_) => RollTarget::Next,
        };
        if let Some(roll) = &mut self.roll {
            roll.register(now, target, cx, store);
        }
        if self.roll.as_ref().is_some_and(|roll| roll.is_registered()) {
            return self.fill_next(now, cx, store, cursors, fx);
        }
        self.write_record(now, unsynced, cx, cursors, fx)
    }

    /// Writes the pending operations as one record (I4).
    fn write_record(
        &mut self,
        now: Now,
        unsynced: Unsynced,
        cx: &Context,
        cursors: &mut CursorSet,
        fx: &mut Fx,
    ) -> Vec<LogOutcome> {
        let awaits_roll = self.needs_snapshot || self.roll.as_ref().is_some_and(|roll| roll.holds_records());
        if self.pending.is_empty() || awaits_roll {
            return Vec::new();
        }
        if !matches!(&self.phase, Phase::Open(writing) if writing.group.is_none()) {
            return Vec::new();
        }
        self.seal_checkpoint(self.pending.checkpoint());
        let Phase::Open(writing) = &mut self.phase else { return Vec::new() };
        let (record, group) = self.pending.take_record(self.checkpoint.as_deref(), cursors);
        if std::mem::take(&mut self.has_owner_ops) {
            writing.purge_at = cursors.owner_records(b"").next().is_none().then(|| now.mono + PURGE_DELAY);
        }
        let entry = writing.writer.last_added().next();
        let is_due = last_summary_entry(entry, cx.options.summary_every) == Some(entry);
        let head = if is_due { summary(cursors, self.checkpoint.as_deref()) } else { Some(Bytes::new()) };
        // An oversized summary still counts as written, so that the roll bounds the replay length.
        self.written_bytes += (record.len() + head.as_ref().map_or(SUMMARY_BYTES_MAX, Bytes::len)) as u64;
        writing.write(now, EntryData::new(head.unwrap_or_default(), record), unsynced, fx);
        // Seeded bug (CursorLog I1): a cursor operation completes before its record is durable.
        if base::seeded::is_active("Managed(CursorDoneBeforeDurable)") {
            writing.group = Some(CommitGroup::default());
            return vec![LogOutcome::Durable(group)];
        }
        writing.group = Some(group);
        Vec::new()
    }

    /// Writes a snapshot to the registered next ledger once no record is in flight (I2, I4).
    fn fill_next(
        &mut self,
        now: Now,
        cx: &mut Context,
        store: &mut RecordStore,
        cursors: &mut CursorSet,
        fx: &mut Fx,
    ) -> Vec<LogOutcome> {
        if matches!(&self.phase, Phase::Open(writing) if writing.group.is_some()) {
            return Vec::new();
        }
        let checkpoint = self.checkpoint.as_deref().map(|checkpoint| checkpoint.position);
        self.seal_checkpoint(checkpoint);
        let group = CommitGroup { waiters: self.pending.take_waiters(), marks: cursors.seal_all(), checkpoint };
        self.has_owner_ops = false;
        self.needs_snapshot = false;
        self.is_packed = cursors.larger_than(cx.options.cursor_plain_max).next().is_some();
        let events = match &mut self.roll {
            Some(roll) => roll.fill(now, group, cursors, self.checkpoint.as_deref(), cx, store, fx),
            None => Vec::new(),
        };
        self.handle_events(events)
    }

    /// Called when a new cursor ledger is registered, as the next one or (if it is the first) as the current one.
    pub(crate) fn handle_registered(
        &mut self,
        ledger: LedgerId,
        metadata: LedgerMetadata,
        version: u64,
        cx: &mut Context,
    ) {
        let Some(roll) = &mut self.roll else { return };
        let writer = cx.writer(ledger, VersionedMetadata { metadata, version });
        if let Phase::Absent = self.phase {
            self.phase = Phase::Open(OpenLedger::new(writer));
            self.written_bytes = 0;
            self.roll_bytes = 0;
            self.roll = None;
        } else {
            roll.registered(writer);
        }
    }

    /// Called when the metadata record has switched to the ledger with the snapshot.
    pub(crate) fn handle_switched(&mut self) -> Vec<LogOutcome> {
        let Some(SnapshotLedger { writer, group, bytes }) = self.roll.take().and_then(|roll| roll.finish()) else {
            panic!("CursorLog I3: a switch ends a roll")
        };
        let old = std::mem::replace(&mut self.phase, Phase::Open(OpenLedger::new(writer)));
        // The next roll waits until the log has doubled, so that a large snapshot is not rewritten constantly.
        self.written_bytes = bytes;
        self.roll_bytes = bytes * 2;
        let mut outcomes = Vec::new();
        match old {
            Phase::Absent => (),
            Phase::Sealed { ledger, bookies } => outcomes.push(LogOutcome::Discard { ledger, bookies }),
            Phase::Open(old) | Phase::Closing(old) => {
                let bookies = old.writer.metadata().bookies().into_iter().collect();
                outcomes.push(LogOutcome::Discard { ledger: old.writer.ledger(), bookies });
            }
        }
        outcomes.push(self.durable(group));
        outcomes
    }

    /// Records that a record or snapshot with this checkpoint position is in flight.
    fn seal_checkpoint(&mut self, position: Option<Position>) {
        if let Some(position) = position {
            self.checkpoint_mark.seal(position);
        }
    }

    fn durable(&mut self, group: CommitGroup) -> LogOutcome {
        if let Some(position) = group.checkpoint {
            self.checkpoint_mark.confirm(position);
        }
        LogOutcome::Durable(group)
    }

    fn handle_events(&mut self, events: Vec<WriterEvent>) -> Vec<LogOutcome> {
        let mut outcomes = Vec::new();
        for event in events {
            match event {
                WriterEvent::Confirmed { ctx: SNAPSHOT, .. } => (),
                WriterEvent::Confirmed { .. } => {
                    let Phase::Open(writing) = &mut self.phase else { continue };
                    let Some(group) = writing.group.take() else {
                        panic!("CursorLog I4: a confirmation has its record")
                    };
                    outcomes.push(self.durable(group));
                }
                WriterEvent::Fenced { .. } => outcomes.push(LogOutcome::Fenced),
                WriterEvent::EnsembleChanged => (),
                WriterEvent::Closed { .. } => {
                    let Phase::Closing(writing) = &self.phase else { continue };
                    let ledger = writing.writer.ledger();
                    let bookies = writing.writer.metadata().bookies();
                    self.phase = Phase::Sealed { ledger, bookies: bookies.into_iter().collect() };
                    outcomes.push(LogOutcome::Closed);
                }
            }
        }
        outcomes
    }

    /// Closes the ledger once nothing is in flight; returns whether it is closed.
    pub(crate) fn close(&mut self, now: Now, fx: &mut Fx) -> bool {
        if !self.pending.is_empty() || self.roll.is_some() {
            return false;
        }
        match std::mem::replace(&mut self.phase, Phase::Absent) {
            Phase::Open(mut writing) if writing.group.is_none() => {
                let mut inner = Effects::new();
                writing.writer.close(now, &mut inner);
                self.phase = Phase::Closing(writing);
                let events = relay_all(&mut inner, fx);
                self.handle_events(events);
            }
            other => self.phase = other,
        }
        matches!(self.phase, Phase::Absent | Phase::Sealed { .. })
    }

    // ---- inputs ----

    /// Handles an allocated ledger id; false if it was not requested here.
    pub(crate) fn handle_ledger_id(&mut self, id: RequestId, ledger: LedgerId) -> bool {
        self.roll.as_mut().is_some_and(|roll| roll.handle_ledger_id(id, ledger))
    }

    /// Passes an input to the writer that owns this request id.
    fn with_writer(
        &mut self,
        now: Now,
        id: RequestId,
        store: &mut RecordStore,
        fx: &mut Fx,
        input: impl FnOnce(&mut LedgerWriter, Now, &mut WriterEffects),
    ) -> Option<Vec<LogOutcome>> {
        let mut inner = Effects::new();
        if let Phase::Open(writing) | Phase::Closing(writing) = &mut self.phase
            && writing.writer.owns(id)
        {
            input(&mut writing.writer, now, &mut inner);
            let events = relay_all(&mut inner, fx);
            return Some(self.handle_events(events));
        }
        let roll = self.roll.as_mut()?;
        let writer = roll.writer_mut().filter(|writer| writer.owns(id))?;
        input(writer, now, &mut inner);
        let events = roll.handle_events(relay_all(&mut inner, fx), store);
        Some(self.handle_events(events))
    }

    /// Handles a bookie's response to an add; `None` if it is not ours.
    pub(crate) fn handle_added(
        &mut self,
        now: Now,
        from: NodeId,
        response: &BookieResponse,
        store: &mut RecordStore,
        fx: &mut Fx,
    ) -> Option<Vec<LogOutcome>> {
        self.with_writer(now, response.id(), store, fx, |writer, now, fx| {
            writer.handle_add_response(now, from, response, fx);
        })
    }

    /// Handles a metadata response for one of our writers; `None` if it is not ours.
    pub(crate) fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        outcome: MetadataOutcome,
        store: &mut RecordStore,
        fx: &mut Fx,
    ) -> Option<Vec<LogOutcome>> {
        self.with_writer(now, id, store, fx, |writer, now, fx| writer.handle_metadata(now, id, outcome, fx))
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let writing = match &self.phase {
            Phase::Open(writing) | Phase::Closing(writing) => {
                earliest(writing.writer.next_deadline(), writing.purge_at)
            }
            Phase::Absent | Phase::Sealed { .. } => None,
        };
        earliest(writing, self.roll.as_ref().and_then(|roll| roll.writer()?.next_deadline()))
    }

    pub(crate) fn on_deadline(&mut self, now: Now, store: &mut RecordStore, fx: &mut Fx) -> Vec<LogOutcome> {
        if let Phase::Open(writing) | Phase::Closing(writing) = &mut self.phase {
            self.is_purge_due |= writing.purge_at.take_if(|at| *at <= now.mono).is_some();
        }
        self.with_all_writers(now, store, fx, |writer, now, fx| writer.on_deadline(now, fx))
    }

    /// Passes an input to every writer.
    fn with_all_writers(
        &mut self,
        now: Now,
        store: &mut RecordStore,
        fx: &mut Fx,
        input: impl Fn(&mut LedgerWriter, Now, &mut WriterEffects),
    ) -> Vec<LogOutcome> {
        let mut inner = Effects::new();
        if let Phase::Open(writing) | Phase::Closing(writing) = &mut self.phase {
            input(&mut writing.writer, now, &mut inner);
        }
        let mut events = relay_all(&mut inner, fx);
        if let Some(roll) = &mut self.roll
            && let Some(writer) = roll.writer_mut()
        {
            input(writer, now, &mut inner);
            events.extend(roll.handle_events(relay_all(&mut inner, fx), store));
        }
        self.handle_events(events)
    }

    /// Passes the available bookies and their zones to every writer.
    pub(crate) fn set_available(
        &mut self,
        now: Now,
        store: &mut RecordStore,
        cx: &Context,
        fx: &mut Fx,
    ) -> Vec<LogOutcome> {
        self.with_all_writers(now, store, fx, |writer, now, fx| {
            writer.set_zones(cx.zones.clone());
            writer.set_available(now, cx.bookies.clone(), fx)
        })
    }

    // ---- getters ----

    /// Every cursor ledger that may have replicas, with its bookies.
    pub(crate) fn ledgers(&self) -> impl Iterator<Item = (LedgerId, Vec<NodeId>)> + '_ {
        let of = |writer: &LedgerWriter| (writer.ledger(), writer.metadata().bookies().into_iter().collect());
        let present = match &self.phase {
            Phase::Absent => None,
            Phase::Sealed { ledger, bookies } => Some((*ledger, bookies.clone())),
            Phase::Open(writing) | Phase::Closing(writing) => Some(of(&writing.writer)),
        };
        present.into_iter().chain(self.roll.as_ref().and_then(|roll| roll.writer()).map(of))
    }

    pub(crate) fn awaits_sync(&self) -> bool {
        matches!(&self.phase, Phase::Open(writing) if writing.held.is_some())
    }

    pub(crate) fn open_writer(&self) -> Option<&LedgerWriter> {
        if let Phase::Open(writing) = &self.phase { Some(&writing.writer) } else { None }
    }

    pub(crate) fn sealed_ledger(&self) -> Option<LedgerId> {
        if let Phase::Sealed { ledger, .. } = self.phase { Some(ledger) } else { None }
    }

    /// Whether a ledger is being created, and whether one is being closed.
    pub(crate) fn creates_and_closes(&self) -> (bool, bool) {
        (self.roll.is_some(), matches!(self.phase, Phase::Closing(_)))
    }

    /// Whether every operation is durable.
    pub(crate) fn is_idle(&self) -> bool {
        let is_writing = match &self.phase {
            Phase::Open(writing) => writing.group.is_some(),
            Phase::Closing(_) => true,
            Phase::Absent | Phase::Sealed { .. } => false,
        };
        !is_writing && self.pending.is_empty() && self.roll.is_none()
    }

    /// The position that the checkpoint covers even after a crash.
    pub(crate) fn checkpoint_floor(&self) -> Position {
        self.checkpoint_mark.lowest()
    }

    pub(crate) fn checkpoint(&self) -> Option<&Checkpoint> {
        self.checkpoint.as_deref()
    }
}
