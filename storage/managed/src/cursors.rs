//! The cursors of a log. An operation is validated, applied in memory, persisted, then completed.
//!
//! The `ops_` methods validate a request and change nothing; [`Cursors::apply`] executes their result.
//!
//! **Out of scope**  The cursors in memory (`cursor_set`), their ledger (`cursor_log`), whether the log is open (`machine`).
//!
//! **Tests**  `machine/tests/cursors.rs`, `machine/tests/annotations.rs`.

mod sharing;

use crate::annotation::{ANNOTATION_CURSOR, Annotation};
use crate::barrier::Barrier;
use crate::chain::Chain;
use crate::context::{Context, Fx};
use crate::cursor_log::{CursorLog, LogOutcome, Unsynced};
use crate::cursor_record::{CursorOp, RecordWriter};
use crate::cursor_set::CursorSet;
use crate::pending_ops::{CommitGroup, Waiter};
use crate::progress::Progress;
use crate::store::RecordStore;
use crate::{
    ACK_SET_WORDS_MAX, AckSet, Cursor, CursorError, CursorId, CursorKind, ManagedEffect, ManagedEvent, ManagedOptions,
    RecordChange,
};
use base::{EntryId, LedgerId, Now, Position};
use bytes::Bytes;
use std::collections::BTreeMap;

/// Longest cursor name, in bytes.
const NAME_BYTES_MAX: usize = 4 << 10;
/// Operations are rejected once this many bytes are queued, so that the next record fits in one entry.
const RECORD_BYTES_MAX: usize = 1 << 20;
/// One write of owner records, in bytes.
const OWNER_WRITE_BYTES_MAX: usize = 2 << 20;
/// All properties of one cursor, in bytes.
const PROPERTIES_BYTES_MAX: usize = 64 << 10;
/// The number of a cursor's ranges that are encoded to estimate the size of all of them.
const RANGES_SAMPLED_MAX: usize = 256;
/// The usual size of a range in the packed form.
const PACKED_RANGE_BYTES: u64 = 2;

/// The operations that execute a request, or the reason why it is rejected.
pub(crate) type CheckedOps = Result<Vec<CursorOp>, CursorError>;

/// The state of a request after its operations were applied in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Applied {
    /// Nothing has to be persisted.
    Done,
    /// It completes when the cursor log has persisted it.
    Queued,
}

/// A log's cursors and the ledger that persists them.
#[derive(Debug)]
pub struct Cursors {
    set: CursorSet,
    pub(crate) log: CursorLog,
    /// Cursor records are held back until the owner supplies its annotation.
    holds_records: bool,
    pub(crate) barrier: Barrier,
    rewinds: u32,
    /// `None` unless the log is copied between regions.
    progress: Option<Box<Progress>>,
}

impl Cursors {
    pub(crate) fn new() -> Self {
        Self {
            set: CursorSet::new(),
            log: CursorLog::absent(),
            holds_records: false,
            barrier: Barrier::Idle,
            rewinds: 0,
            progress: None,
        }
    }

    /// Whether a checkpoint that covers any entry would survive a crash now.
    pub fn has_durable_checkpoint(&self) -> bool {
        self.log.checkpoint_floor() > Position::EARLIEST
    }

    /// The position that a checkpoint covers even after a crash.
    pub fn durable_checkpoint(&self) -> Position {
        self.log.checkpoint_floor()
    }

    /// Adopts the state that the open has recovered.
    pub(crate) fn restore(&mut self, set: CursorSet, log: CursorLog) {
        self.set = set;
        self.log = log;
    }

    // ---- queries ----

    pub(crate) fn set(&self) -> &CursorSet {
        &self.set
    }

    /// All cursors, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = (CursorId, &Cursor)> + '_ {
        self.set.iter()
    }

    pub fn get(&self, id: CursorId) -> Option<&Cursor> {
        self.set.get(id)
    }

    /// The durable cursors with their mark-deletes, slowest first.
    pub fn slowest_durable(&self) -> impl Iterator<Item = (Position, CursorId)> + '_ {
        self.set.slowest_durable()
    }

    /// The annotation that the next owner would recover.
    pub fn durable_annotation(&self) -> Option<&str> {
        self.set.annotation().map(Annotation::durable).filter(|text| !text.is_empty())
    }

    /// The owner records whose keys start with `prefix`, in key order, including changes that are not durable yet.
    pub fn owner_records<'a>(&'a self, prefix: &'a [u8]) -> impl Iterator<Item = (&'a Bytes, &'a Bytes)> {
        self.set.owner_records(prefix)
    }

    pub fn durable_named(&self, name: &str) -> Option<CursorId> {
        self.set().durable_named(name)
    }

    pub fn owner_record(&self, key: &[u8]) -> Option<&Bytes> {
        self.set.owner_record(key)
    }

    /// Whether ledgers wait only for [`crate::FreeRule::Paused`] to end. They stay the same until then.
    pub fn has_freeable_ledgers(&self) -> bool {
        self.barrier == Barrier::Passed
    }

    /// Changes whenever a durable cursor is created or reset.
    pub fn rewinds(&self) -> u32 {
        self.rewinds
    }

    /// The cursor ledger, if it is closed.
    pub fn sealed_ledger(&self) -> Option<LedgerId> {
        self.log.sealed_ledger()
    }

    /// The creation time and last entry of the open cursor ledger.
    pub fn open_ledger(&self) -> Option<(u64, EntryId)> {
        self.log.open_writer().map(|writer| (writer.metadata().created_ms, writer.last_confirmed()))
    }

    /// Bytes that the acknowledged ranges of a cursor take in the cursor ledger.
    pub fn range_bytes(&self, id: CursorId, options: &ManagedOptions) -> u64 {
        let Some(cursor) = self.get(id).filter(|cursor| cursor.range_count() > 0) else { return 0 };
        if cursor.item_count() > options.cursor_plain_max {
            return (PACKED_RANGE_BYTES * cursor.range_count() as u64).min(16 * cursor.weight() as u64);
        }
        let mut record = RecordWriter::default();
        for (ledger, start, end) in cursor.individually_acked().take(RANGES_SAMPLED_MAX) {
            record.push(&CursorOp::Ack { id: id.0, ledger, start, end });
        }
        (record.len() * cursor.range_count() / cursor.range_count().min(RANGES_SAMPLED_MAX)) as u64
    }

    // ---- validation ----

    pub(crate) fn ops_create(
        &self,
        id: CursorId,
        name: &str,
        mark_delete: Position,
        properties: BTreeMap<String, String>,
        options: &ManagedOptions,
    ) -> CheckedOps {
        self.check_room(options)?;
        self.check_new(name, &properties, options)?;
        if self.progress.is_some() {
            self.check_writable(&Cursor::new(name.to_owned(), CursorKind::Durable, mark_delete, properties.clone()))?;
        }
        Ok(vec![CursorOp::Create { id: id.0, name: name.to_owned(), mark_delete, properties }])
    }

    pub(crate) fn ops_up_to(
        &self,
        id: CursorId,
        position: Position,
        partial: Option<AckSet>,
        chain: &Chain,
        options: &ManagedOptions,
    ) -> CheckedOps {
        let cursor = self.check_cursor(id, options)?;
        if position <= cursor.mark_delete() {
            return Ok(Vec::new());
        }
        check_entry(chain, cursor, position, partial.as_ref())?;
        Ok(match partial.filter(|left| !left.is_empty()) {
            None => vec![CursorOp::MarkDelete { id: id.0, position }],
            Some(left) => {
                let before = chain.previous(position);
                let mut ops = vec![CursorOp::Partial { id: id.0, position, left }];
                if before > cursor.mark_delete() {
                    ops.insert(0, CursorOp::MarkDelete { id: id.0, position: before });
                }
                ops
            }
        })
    }

    pub(crate) fn ops_each(
        &self,
        id: CursorId,
        acks: &[(Position, Option<AckSet>)],
        chain: &Chain,
        options: &ManagedOptions,
    ) -> CheckedOps {
        let cursor = self.check_cursor(id, options)?;
        let mut ops: Vec<CursorOp> = Vec::new();
        for (position, partial) in acks.iter().filter(|(position, _)| !cursor.is_acked(*position)) {
            check_entry(chain, cursor, *position, partial.as_ref())?;
            let position = *position;
            let id = id.0;
            let Position { ledger, entry: EntryId(entry) } = position;
            match (ops.last_mut(), partial.as_ref().filter(|left| !left.is_empty())) {
                (_, Some(left)) => ops.push(CursorOp::Partial { id, position, left: left.clone() }),
                (Some(CursorOp::Ack { ledger: last, end, .. }), None) if *last == ledger && *end + 1 == entry => {
                    *end = entry;
                }
                (_, None) => ops.push(CursorOp::Ack { id, ledger, start: entry, end: entry }),
            }
        }
        Ok(ops)
    }

    pub(crate) fn ops_reset(&self, id: CursorId, to: Position, options: &ManagedOptions) -> CheckedOps {
        self.check_cursor(id, options)?;
        Ok(vec![CursorOp::Reset { id: id.0, to }])
    }

    /// Unlike the other requests, a deletion is never rejected as busy.
    pub(crate) fn ops_delete(&self, id: CursorId) -> CheckedOps {
        let cursor = self.set.get(id).ok_or(CursorError::NoSuchCursor { id: id.0 })?;
        self.check_writable(cursor)?;
        Ok(vec![CursorOp::Delete { id: id.0 }])
    }

    pub(crate) fn ops_properties(
        &self,
        id: CursorId,
        properties: BTreeMap<String, String>,
        options: &ManagedOptions,
    ) -> CheckedOps {
        self.check_cursor(id, options)?;
        check_properties(&properties)?;
        Ok(vec![CursorOp::Properties { id: id.0, properties }])
    }

    fn check_room(&self, options: &ManagedOptions) -> Result<(), CursorError> {
        let pending = self.log.pending_count();
        let pending_max = options.pending_requests_max;
        let full = pending >= pending_max || self.log.pending_bytes() >= RECORD_BYTES_MAX;
        if full { Err(CursorError::Busy { pending, pending_max }) } else { Ok(()) }
    }

    fn check_cursor(&self, id: CursorId, options: &ManagedOptions) -> Result<&Cursor, CursorError> {
        self.check_room(options)?;
        let cursor = self.set.get(id).ok_or(CursorError::NoSuchCursor { id: id.0 })?;
        self.check_writable(cursor)?;
        Ok(cursor)
    }

    fn check_new(
        &self,
        name: &str,
        properties: &BTreeMap<String, String>,
        options: &ManagedOptions,
    ) -> Result<(), CursorError> {
        let cursors_max = options.cursors_max;
        if self.set.len() >= cursors_max {
            return Err(CursorError::TooManyCursors { cursors_max });
        }
        check_size("a cursor name", name.len(), NAME_BYTES_MAX)?;
        check_properties(properties)?;
        if self.set.durable_named(name).is_some() {
            return Err(CursorError::NameTaken { name: name.to_owned() });
        }
        Ok(())
    }

    // ---- changes ----

    /// A fresh id.
    pub(crate) fn allocate(&mut self) -> CursorId {
        self.set.allocate()
    }

    pub(crate) fn create_volatile(
        &mut self,
        name: &str,
        mark_delete: Position,
        properties: BTreeMap<String, String>,
    ) -> CursorId {
        let id = self.set.allocate();
        self.set.insert(id, Cursor::new(name.to_owned(), CursorKind::Volatile, mark_delete, properties));
        id
    }

    /// Applies validated operations in memory, and queues those of a durable cursor for the next record.
    pub(crate) fn apply(&mut self, id: CursorId, ops: &[CursorOp], ctx: u64, chain: &Chain) -> Applied {
        let volatile = self.set.get(id).is_some_and(|cursor| cursor.kind() == CursorKind::Volatile);
        if let Some(progress) = self.progress.as_mut().filter(|_| !volatile) {
            progress.record_ops(id, self.set.get(id), ops);
        }
        ops.iter().for_each(|op| self.set.apply(chain, op));
        if volatile {
            return Applied::Done;
        }
        self.observe_rewinds(ops);
        if !ops.is_empty() {
            self.log.submit(id, ops, Waiter::Cursor(ctx));
        } else if !self.log.attach(Waiter::Cursor(ctx)) {
            // Nothing changed and everything before is durable.
            return Applied::Done;
        }
        Applied::Queued
    }

    fn observe_rewinds(&mut self, ops: &[CursorOp]) {
        if ops.iter().any(|op| matches!(op, CursorOp::Create { .. } | CursorOp::Reset { .. })) {
            self.barrier.invalidate();
            self.rewinds = self.rewinds.wrapping_add(1);
        }
    }

    /// Validates changes of owner records, applies them in memory, and queues them for the next record.
    pub(crate) fn write_owner_records(
        &mut self,
        changes: Vec<RecordChange>,
        ctx: u64,
        chain: &Chain,
        options: &ManagedOptions,
    ) -> Result<(), CursorError> {
        assert!(!changes.is_empty(), "a write of owner records changes something");
        self.check_room(options)?;
        check_size("a write of owner records", changes.iter().map(RecordChange::bytes).sum(), OWNER_WRITE_BYTES_MAX)?;
        self.progress.iter_mut().for_each(|progress| progress.record_changes(&changes));
        let ops: Vec<CursorOp> = changes.into_iter().map(CursorOp::Owner).collect();
        ops.iter().for_each(|op| self.set.apply(chain, op));
        self.log.submit_together(&ops, Waiter::Cursor(ctx));
        Ok(())
    }

    /// Advances all cursors past trimmed ledgers.
    pub(crate) fn skip_trimmed(&mut self, chain: &Chain) {
        self.set.skip_trimmed(chain);
    }

    /// Drops the acknowledgements of freed ledgers.
    pub(crate) fn forget_ledgers(&mut self, ledgers: &[LedgerId], chain: &Chain) {
        self.set.forget_ledgers(ledgers, chain);
    }

    // ---- persistence ----

    /// Places the barrier after all operations so far.
    pub(crate) fn raise_barrier(&mut self) {
        self.barrier = if self.log.attach(Waiter::Barrier) { Barrier::Pending } else { Barrier::Passed };
    }

    pub(crate) fn hold_records(&mut self) {
        self.holds_records = true;
    }

    /// Resumes writing records; the next one includes `annotation`.
    pub(crate) fn release_records(&mut self, annotation: Option<String>, chain: &Chain) {
        self.holds_records = false;
        if let Some(op) = annotation.map(Annotation::op) {
            self.set.apply(chain, &op);
            self.log.submit(ANNOTATION_CURSOR, &[op], Waiter::Annotation);
        }
    }

    /// Starts the cursor log's next write, unless records are held back.
    pub(crate) fn pump(
        &mut self,
        now: Now,
        unsynced: Unsynced,
        cx: &mut Context,
        store: &mut RecordStore,
        fx: &mut Fx,
    ) -> Vec<LogOutcome> {
        if self.holds_records { Vec::new() } else { self.log.pump(now, unsynced, cx, store, &mut self.set, fx) }
    }

    /// Completes the requests of a durable record.
    pub(crate) fn handle_durable(&mut self, group: CommitGroup, fx: &mut Fx) {
        self.set.set_durable(&group.marks);
        for waiter in group.waiters {
            match waiter {
                Waiter::Cursor(ctx) => fx.push(cursor_done(ctx, Ok(()))),
                Waiter::Checkpoint(ctx) => fx.push(ManagedEffect::Event(ManagedEvent::Checkpointed { ctx })),
                Waiter::Annotation => (),
                Waiter::Barrier => self.barrier.handle_durable(),
            }
        }
    }

    /// Stops the cursor log and completes every pending cursor request with an unknown outcome.
    pub(crate) fn stop(&mut self, state: &'static str, fx: &mut Fx) {
        for waiter in self.log.stop() {
            if let Waiter::Cursor(ctx) = waiter {
                fx.push(cursor_done(ctx, Err(CursorError::Unknown { state })));
            }
        }
    }
}

pub(crate) fn cursor_done(ctx: u64, result: Result<(), CursorError>) -> ManagedEffect {
    ManagedEffect::Event(ManagedEvent::CursorDone { ctx, result })
}

fn check_entry(
    chain: &Chain,
    cursor: &Cursor,
    position: Position,
    partial: Option<&AckSet>,
) -> Result<(), CursorError> {
    check_size("an ack set in words", partial.map_or(0, |left| left.words().len()), ACK_SET_WORDS_MAX)?;
    if chain.contains(position) {
        return Ok(());
    }
    let name = cursor.name().to_owned();
    let first = chain.first();
    let last = chain.last_confirmed();
    Err(CursorError::NoSuchEntry { name, position, first, last })
}

fn check_size(what: &'static str, size: usize, size_max: usize) -> Result<(), CursorError> {
    if size > size_max { Err(CursorError::TooLarge { what, size, size_max }) } else { Ok(()) }
}

fn check_properties(properties: &BTreeMap<String, String>) -> Result<(), CursorError> {
    let size = properties.iter().map(|(key, value)| key.len() + value.len() + 8).sum();
    check_size("cursor properties", size, PROPERTIES_BYTES_MAX)
}
