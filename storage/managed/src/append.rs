//! The append path: the open ledger, the queue of adds in front of it, and ledger rollover.
//!
//! **States**  None → Creating → Open → Closing → None. The next ledger's id may be allocated in any of them.
//!
//! **Invariants**
//! - I1  entries are confirmed in the order of the adds: a ledger takes entries only after the previous one is closed and
//!   its end is in the metadata, and within a ledger confirmations come in entry order.
//! - I2  unconfirmed adds ≤ `pending_adds_max`, their bytes ≤ `pending_bytes_max` (one add is always accepted).
//! - I3  a new ledger's address and position are greater than all that the log has had.
//! - I4  an entry goes only to a ledger with the newest key version; in plaintext only while the log has no keys.
//! - I5  a copy is stored at its given position, and no entry of this log's own is added to a copied ledger.
//!
//! **Out of scope**  Replication (`ledger`), the readable range (`chain`), trimming of consumed ledgers (`trim`).
//!
//! **Tests**  `machine` property tests.

use crate::chain::Chain;
use crate::context::{Context, Fx, relay_all};
use crate::record::addresses::{ledger_after, position_in};
use crate::record::{LedgerRecord, LedgerStart};
use crate::store::{Change, RecordStore};
use crate::{AddRejected, ManagedEffect};
use base::{Effects, EntryData, EntryId, LedgerId, Mono, NodeId, Now, Position, RequestId};
use crypt::LedgerCipher;
use ledger::{LedgerMetadata, LedgerWriter, MetadataOutcome, VersionedMetadata, WriterEffects, WriterEvent};
use std::collections::VecDeque;
use std::time::Duration;
use wire::bookie::BookieResponse;
use wire::stored::StoredHead;

/// How an entry is added.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AddKind {
    /// At the log's next position, and confirmed after its fsync.
    Synced,
    /// The same, but it may be confirmed before.
    Cached,
    /// At the position that it has in another region's log.
    Copy(Position),
}

/// One add that is not confirmed.
#[derive(Debug)]
pub(crate) struct PendingAdd {
    pub(crate) ctx: u64,
    pub(crate) data: EntryData,
    kind: AddKind,
}

impl PendingAdd {
    fn copied_position(&self) -> Option<Position> {
        match self.kind {
            AddKind::Copy(position) => Some(position),
            AddKind::Synced | AddKind::Cached => None,
        }
    }
}

/// What is decided about a ledger when its creation begins.
#[derive(Debug)]
struct NewLedger {
    cipher: Option<Box<LedgerCipher>>,
    is_copy: bool,
}

/// The ledger that is written.
#[derive(Debug)]
struct CurrentLedger {
    writer: LedgerWriter,
    /// The position of its first entry.
    first: Position,
    is_copy: bool,
    cipher: Option<Box<LedgerCipher>>,
    /// Entries and bytes given to the writer.
    entries: u64,
    bytes: u64,
    opened: Mono,
}

#[derive(Debug)]
enum Tail {
    None,
    Creating(Box<NewLedger>),
    Open(Box<CurrentLedger>),
    Closing(Box<CurrentLedger>),
}

/// The id of the next ledger.
#[derive(Debug)]
enum NextLedgerId {
    None,
    Requested(RequestId),
    Allocated(LedgerId),
}

/// The writing end of the log.
#[derive(Debug)]
pub struct Appender {
    tail: Tail,
    next_id: NextLedgerId,
    /// Given to the writer, oldest first.
    sent: VecDeque<PendingAdd>,
    /// Waiting for a ledger.
    queued: VecDeque<PendingAdd>,
    bytes: u64,
}

impl Appender {
    pub(crate) fn new() -> Self {
        Self { tail: Tail::None, next_id: NextLedgerId::None, sent: VecDeque::new(), queued: VecDeque::new(), bytes: 0 }
    }

    /// Whether a ledger is being created, and whether one is being closed.
    pub(crate) fn creates_and_closes(&self) -> (bool, bool) {
        (matches!(self.tail, Tail::Creating(_)), matches!(self.tail, Tail::Closing(_)))
    }

    /// Queues one add; `flush` sends it.
    pub(crate) fn add(
        &mut self,
        ctx: u64,
        data: EntryData,
        kind: AddKind,
        chain: &Chain,
        cx: &Context,
    ) -> Result<(), AddRejected> {
        if let AddKind::Copy(position) = kind {
            let last = self.last_copied(chain).ok_or(AddRejected::Mixed)?;
            if position <= last || position.entry < EntryId(0) {
                return Err(AddRejected::OutOfOrder { position, last }); // I3
            }
        }
        let pending = self.pending();
        let bytes = self.bytes + data.len() as u64;
        let pending_max = cx.options.pending_adds_max;
        let bytes_max = cx.options.pending_bytes_max;
        // I2. An add to an empty queue is accepted whatever its size, because waiting would not help it.
        if pending > 0 && (pending >= pending_max || bytes > bytes_max) {
            return Err(AddRejected::Busy { pending, bytes: self.bytes, pending_max, bytes_max });
        }
        self.bytes = bytes;
        self.queued.push_back(PendingAdd { ctx, data, kind });
        Ok(())
    }

    /// The position that the next copy must follow; `None` while the last pending add is the log's own, which has none yet.
    pub fn last_copied(&self, chain: &Chain) -> Option<Position> {
        match self.queued.back().or_else(|| self.sent.back()) {
            Some(add) => add.copied_position(),
            None => Some(chain.last_stored()),
        }
    }

    /// Sends queued adds to the open ledger, closes it if it is full, and creates the next one.
    pub(crate) fn flush(
        &mut self,
        now: Now,
        cx: &mut Context,
        chain: &Chain,
        store: &mut RecordStore,
        fx: &mut Fx,
    ) -> Vec<WriterEvent> {
        let mut inner = Effects::new();
        if let Some(current) = self.current_mut() {
            current.writer.require_acks(now, cx.options.acks_min, &mut inner);
        }
        self.send_queued(now, cx, store, &mut inner);

        // A ledger is created only for a waiting add, so an idle log has none. Its id is allocated while the previous one closes.
        if !self.queued.is_empty() && !matches!(self.tail, Tail::Open(_)) {
            self.begin_ledger(now, cx, chain, store, fx);
        }
        relay_all(&mut inner, fx)
    }

    /// Gives the queued adds to the writer of the open ledger, until none is left or the ledger must close.
    fn send_queued(&mut self, now: Now, cx: &Context, store: &RecordStore, inner: &mut WriterEffects) {
        while let Tail::Open(current) = &mut self.tail {
            // A new key or class causes a rollover only on the next add; otherwise a rotation would roll all idle logs at once.
            let suits = |add: &PendingAdd| current.has_position_for(add, cx) && current.has_key_and_class(cx);
            let is_outdated = self.queued.front().is_some_and(|add| !suits(add));
            if is_outdated || current.is_full(now, cx, store) {
                self.begin_close(now, inner);
                return;
            }
            let Some(add) = self.queued.pop_front() else { return };

            // The cipher needs the entry id before the writer assigns it. `add` keeps the plaintext, for the tail cache.
            let next = EntryId(current.entries.cast_signed());
            let stored = match &current.cipher {
                Some(cipher) => cipher.encrypt(next, &add.data),
                None => add.data.clone(),
            };
            // A journal has no page cache: it responds only when the entry is in the object store.
            let cached = add.kind == AddKind::Cached && cx.options.journal.is_none();
            let Ok(entry) = current.writer.add(now, add.ctx, stored, cached, inner) else {
                // Only a fenced writer rejects adds; its `Fenced` event stops this log.
                self.queued.push_front(add);
                return;
            };
            assert!(entry == next, "Appender I1: entry {entry} is the next, {next}");
            current.entries += 1;
            current.bytes += add.data.len() as u64;
            self.sent.push_back(add);
        }
    }

    /// Allocates an id, then registers the next ledger once the previous one is closed.
    fn begin_ledger(&mut self, now: Now, cx: &mut Context, chain: &Chain, store: &mut RecordStore, fx: &mut Fx) {
        let ledger = match self.next_id {
            NextLedgerId::None => return self.request_ledger_id(cx, fx),
            NextLedgerId::Requested(_) => return,
            NextLedgerId::Allocated(ledger) => ledger,
        };
        if !matches!(self.tail, Tail::None) {
            return; // I1
        }
        debug_assert!(self.sent.is_empty(), "Appender I1: the previous ledger has confirmed all its adds");
        let Some(add) = self.queued.front() else { return };

        // Without a key (I4) or enough bookies the adds wait; every later input retries.
        let cipher = cx.new_cipher(ledger);
        if cx.keys.is_some() && cipher.is_none() {
            return;
        }
        let Some(metadata) = cx.new_data_ledger(now) else { return };

        // The record gets the first entry's offset and time, so that a search can choose a ledger without reading it.
        let start = StoredHead::decode(&add.data.head).ok().map(LedgerStart::of);
        let key = cipher.as_ref().map(LedgerCipher::params);
        let copied = add.copied_position();
        let first = copied.unwrap_or_else(|| Position::new(own_ledger(ledger, chain, cx), 0));
        store.change(Change::StartLedger { ledger, first, metadata, key, start });
        self.tail = Tail::Creating(Box::new(NewLedger { cipher: cipher.map(Box::new), is_copy: copied.is_some() }));
        self.next_id = NextLedgerId::None;
    }

    fn request_ledger_id(&mut self, cx: &mut Context, fx: &mut Fx) {
        let id = cx.request_id();
        self.next_id = NextLedgerId::Requested(id);
        fx.push(ManagedEffect::NeedLedgerId { id });
    }

    /// Closes the open ledger once its in-flight adds are confirmed.
    fn begin_close(&mut self, now: Now, inner: &mut WriterEffects) {
        self.tail = match std::mem::replace(&mut self.tail, Tail::None) {
            Tail::Open(mut current) => {
                current.writer.close(now, inner);
                Tail::Closing(current)
            }
            other @ (Tail::None | Tail::Creating(_) | Tail::Closing(_)) => other,
        };
    }

    /// Closes the current ledger, if one is open.
    pub(crate) fn roll_over(&mut self, now: Now, fx: &mut Fx) -> Vec<WriterEvent> {
        let mut inner = Effects::new();
        self.begin_close(now, &mut inner);
        relay_all(&mut inner, fx)
    }

    /// Handles an allocated id; false if it was not requested here. Requests another if it is not above `newest` (I3).
    pub(crate) fn handle_ledger_id(
        &mut self,
        id: RequestId,
        ledger: LedgerId,
        newest: LedgerId,
        cx: &mut Context,
        fx: &mut Fx,
    ) -> bool {
        if !matches!(self.next_id, NextLedgerId::Requested(requested) if requested == id) {
            return false;
        }
        if ledger > newest {
            self.next_id = NextLedgerId::Allocated(ledger);
        } else {
            self.request_ledger_id(cx, fx);
        }
        true
    }

    /// Called when the new ledger is registered in the metadata.
    pub(crate) fn handle_started(
        &mut self,
        now: Now,
        ledger: LedgerId,
        first: Position,
        metadata: VersionedMetadata,
        cx: &mut Context,
    ) {
        let Tail::Creating(new) = std::mem::replace(&mut self.tail, Tail::None) else {
            panic!("Appender I1: one ledger at a time")
        };
        let NewLedger { cipher, is_copy } = *new;
        let writer = cx.writer(ledger, metadata);
        let current = CurrentLedger { writer, first, is_copy, cipher, entries: 0, bytes: 0, opened: now.mono };
        self.tail = Tail::Open(Box::new(current));
    }

    /// Removes the oldest add, which the writer has confirmed as `entry`, and returns it with its position.
    pub(crate) fn take_confirmed(&mut self, ctx: u64, entry: EntryId) -> (Position, PendingAdd) {
        let (Some(add), Some(current)) = (self.sent.pop_front(), self.current()) else {
            panic!("Appender I1: a confirmation has its add and its ledger")
        };
        assert!(add.ctx == ctx, "Appender I1: confirmed {ctx} before {}", add.ctx);
        let position = position_in(current.first, entry);
        assert!(add.copied_position().is_none_or(|given| given == position), "Appender I5: a copy is at {position}");
        self.bytes -= add.data.len() as u64;
        (position, add)
    }

    /// Called when the ledger is closed; returns its final record.
    pub(crate) fn take_closed(&mut self, now: Now) -> LedgerRecord {
        let Tail::Closing(current) = std::mem::replace(&mut self.tail, Tail::None) else {
            panic!("Appender I1: a ledger closes only on request")
        };
        assert!(self.sent.is_empty(), "Appender I1: a ledger closes after its last confirmation");
        LedgerRecord {
            id: current.writer.ledger(),
            entries: current.writer.last_confirmed().count(),
            bytes: current.writer.length(),
            closed_ms: Some(now.wall_ms),
            bookies: current.writer.metadata().bookies().into_iter().collect(),
            key: None,
            start: None,
            first: Some(Box::new(current.first)),
        }
    }

    /// Frees the allocations of empty queues.
    pub(crate) fn shrink(&mut self) {
        base::release_if_empty(&mut self.sent);
        base::release_if_empty(&mut self.queued);
        if let Some(current) = self.current_mut() {
            current.writer.shrink();
        }
    }

    /// Stops the appender and returns the contexts of all unconfirmed adds, oldest first.
    pub(crate) fn stop(&mut self) -> Vec<u64> {
        let ctxs = self.sent.iter().chain(self.queued.iter()).map(|add| add.ctx).collect();
        *self = Self::new();
        ctxs
    }

    // ---- inputs of the writer ----

    fn current_mut(&mut self) -> Option<&mut CurrentLedger> {
        match &mut self.tail {
            Tail::Open(current) | Tail::Closing(current) => Some(current),
            Tail::None | Tail::Creating(_) => None,
        }
    }

    fn current(&self) -> Option<&CurrentLedger> {
        match &self.tail {
            Tail::Open(current) | Tail::Closing(current) => Some(current),
            Tail::None | Tail::Creating(_) => None,
        }
    }

    /// Handles a bookie's response to an add; `None` if it is not ours.
    pub(crate) fn handle_added(
        &mut self,
        now: Now,
        from: NodeId,
        response: &BookieResponse,
        fx: &mut Fx,
    ) -> Option<Vec<WriterEvent>> {
        let current = self.current_mut().filter(|current| current.writer.owns(response.id()))?;
        let mut inner = Effects::new();
        current.writer.handle_add_response(now, from, response, &mut inner);
        Some(relay_all(&mut inner, fx))
    }

    /// Handles a metadata response for the writer; `None` if it is not ours.
    pub(crate) fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        outcome: &MetadataOutcome,
        fx: &mut Fx,
    ) -> Option<Vec<WriterEvent>> {
        let current = self.current_mut().filter(|current| current.writer.owns(id))?;
        let mut inner = Effects::new();
        current.writer.handle_metadata(now, id, outcome.clone(), &mut inner);
        Some(relay_all(&mut inner, fx))
    }

    pub(crate) fn set_available(&mut self, now: Now, cx: &Context, fx: &mut Fx) -> Vec<WriterEvent> {
        let mut inner = Effects::new();
        if let Some(current) = self.current_mut() {
            current.writer.set_zones(cx.zones.clone());
            current.writer.set_available(now, cx.bookies.clone(), &mut inner);
        }
        relay_all(&mut inner, fx)
    }

    pub(crate) fn on_deadline(&mut self, now: Now, fx: &mut Fx) -> Vec<WriterEvent> {
        let mut inner = Effects::new();
        if let Some(current) = self.current_mut() {
            current.writer.on_deadline(now, &mut inner);
        }
        relay_all(&mut inner, fx)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.current()?.writer.next_deadline()
    }

    /// Has the cached entries fsynced now.
    pub(crate) fn request_sync(&mut self, fx: &mut Fx) {
        let Some(current) = self.current_mut() else { return };
        let mut inner = Effects::new();
        current.writer.request_sync(&mut inner);
        relay_all(&mut inner, fx);
    }

    /// Like [`Self::request_sync`], and confirms no further entry before its fsync until all cached ones are durable.
    pub(crate) fn pause_caching(&mut self, fx: &mut Fx) {
        let Some(current) = self.current_mut() else { return };
        let mut inner = Effects::new();
        current.writer.pause_caching(&mut inner);
        relay_all(&mut inner, fx);
    }

    // ---- getters ----

    /// The first readable entry that a power loss could take away.
    pub fn first_unsynced(&self) -> Option<Position> {
        let CurrentLedger { writer, first, .. } = self.current()?;
        writer.has_unsynced().then(|| position_in(*first, writer.last_confirmed().next()))
    }

    /// Adds accepted and not yet persisted.
    pub fn pending(&self) -> usize {
        self.sent.len() + self.queued.len()
    }

    /// Bytes of the pending adds.
    pub fn pending_bytes(&self) -> u64 {
        self.bytes
    }

    /// Like [`Self::pending_bytes`], but cached entries count until their fsync.
    pub fn in_flight_bytes(&self) -> u64 {
        let caching = self.current().filter(|current| current.writer.has_unsynced());
        self.bytes.max(caching.map_or(0, |current| current.writer.pending_bytes() as u64))
    }

    /// Whether no ledger is open, being created or being closed, and no add is queued.
    pub(crate) fn is_idle(&self) -> bool {
        matches!(self.tail, Tail::None) && self.queued.is_empty()
    }

    /// Whether a ledger is open and no add is queued, so that the log may close.
    pub(crate) fn may_close(&self) -> bool {
        matches!(self.tail, Tail::Open(_)) && self.queued.is_empty()
    }

    /// The ledger of the chain that is being written.
    pub(crate) fn open_ledger(&self) -> Option<LedgerId> {
        self.current().map(|current| current.first.ledger)
    }

    /// When the open ledger was opened.
    pub(crate) fn opened(&self) -> Option<Mono> {
        match &self.tail {
            Tail::Open(current) => Some(current.opened),
            Tail::None | Tail::Creating(_) | Tail::Closing(_) => None,
        }
    }

    /// The creation time of the open ledger, Unix milliseconds; `None` if none is open.
    pub fn open_ledger_created_ms(&self) -> Option<u64> {
        let (ledger, _) = self.bookies()?;
        Some(self.metadata_of(ledger)?.created_ms)
    }

    /// The metadata of the ledger being written, if it is this one.
    pub(crate) fn metadata_of(&self, ledger: LedgerId) -> Option<&LedgerMetadata> {
        self.current().map(|current| &current.writer).filter(|w| w.ledger() == ledger).map(LedgerWriter::metadata)
    }

    /// The bookies of the ledger being written.
    pub(crate) fn bookies(&self) -> Option<(LedgerId, Vec<NodeId>)> {
        let writer = &self.current()?.writer;
        Some((writer.ledger(), writer.metadata().bookies().into_iter().collect()))
    }
}

/// The ledger of the positions that a log gives to its own entries at this address. Its tenure is the owner's, or a later one if the
/// log has copied entries that would be above it (I3).
fn own_ledger(address: LedgerId, chain: &Chain, cx: &Context) -> LedgerId {
    ledger_after(address.with_tenure(cx.tenure), chain.last_stored().ledger)
}

/// The sizes and ages at which a ledger is closed under [`crate::ManagedOptions::rolls_early`].
const EARLY_ROLLOVERS: [(u64, Duration); 2] = [(16 << 20, Duration::ZERO), (1 << 20, Duration::from_secs(10))];
/// The same in a journal, whose directories are in memory until the ledger is closed and offloaded.
const JOURNAL_ROLLOVER: (u64, Duration) = (16 << 20, Duration::from_secs(600));
/// The size under [`crate::ManagedOptions::has_small_ledgers`].
const SMALL_LEDGER_BYTES: u64 = 512 << 10;

impl CurrentLedger {
    /// I5
    fn has_position_for(&self, add: &PendingAdd, cx: &Context) -> bool {
        match add.copied_position() {
            Some(position) => position == position_in(self.first, EntryId(self.entries.cast_signed())),
            None => !self.is_copy && self.first.ledger.tenure() >= cx.tenure,
        }
    }

    fn has_key_and_class(&self, cx: &Context) -> bool {
        let has_class = self.writer.metadata().journal() == cx.options.journal;
        let has_key = match (&cx.keys, &self.cipher) {
            (Some(keys), Some(cipher)) => keys.current_params() == Some(cipher.params()), // I4
            (None, None) => true,
            (Some(_), None) | (None, Some(_)) => false,
        };
        has_class && has_key
    }

    fn is_full(&self, now: Now, cx: &Context, store: &RecordStore) -> bool {
        let options = &cx.options;
        let age = now.mono.since(self.opened);
        if options.has_small_ledgers && self.bytes >= SMALL_LEDGER_BYTES {
            return true;
        }
        if options.journal.is_some() && self.bytes >= JOURNAL_ROLLOVER.0 && age >= JOURNAL_ROLLOVER.1 {
            return true;
        }
        if options.rolls_early && EARLY_ROLLOVERS.iter().any(|(bytes, after)| self.bytes >= *bytes && age >= *after) {
            return true;
        }
        if self.entries > 0 && age >= options.segment_age(self.bytes, store.record().ledger_count()) {
            return true;
        }
        if self.entries >= options.ledger_entries_max || self.bytes >= options.ledger_bytes_max {
            return age >= options.ledger_age_min;
        }
        let oldest_ms = || store.record().all_ledgers().next()?.closed_ms;
        self.entries > 0 && age >= options.ledger_age_max && age >= options.rollover_age(self.bytes, oldest_ms(), now)
    }
}
