//! Attached ledgers: ledgers that a log owns beside its chain, in named sets, for compacted data and indexes.
//!
//! **States** (of a ledger)  creating → open → closed → committed → replaced; open or closed → discarded.
//!
//! **Invariants**
//! - I1  only closed ledgers are committed, so a new owner recovers none: it deletes the uncommitted ones.
//! - I2  replicas are deleted only after the record has stopped listing their ledger.
//! - I3  every request completes exactly once while the log is open, and no failure stops the log.
//!
//! **Out of scope**  The stored form (`record/attached`), the transaction (`store`), the meaning of entries, caching.
//!
//! **Tests**  `machine/tests/attachments.rs` checks I1, I2 and I3 with a crash between any two effects.

mod reader;
mod writer;

use crate::context::{Context, Fx, is_due};
use crate::record::attached::AttachedChange;
use crate::store::{Change, RecordStore};
use crate::{
    AttachedLedger, AttachedSet, AttachmentError, AttachmentRequest, AttachmentResponse, ManagedEffect, ManagedEvent,
    SET_LEDGERS_MAX, SET_STATE_BYTES_MAX, SetCommit, SetName, UNCOMMITTED_LEDGERS_MAX,
};
use base::{LedgerId, Mono, NodeId, Now, RequestId};
use crypt::LedgerCipher;
use ledger::{MetadataOutcome, VersionedMetadata};
use reader::{AttachedReader, PendingRead};
use std::collections::{BTreeMap, BTreeSet};
use wire::bookie::BookieResponse;
use writer::{AttachedWriter, WriterInput, WriterOutcome};

/// The parts of the managed ledger that attachments need.
pub(crate) struct AttachmentEnv<'a> {
    pub(crate) now: Now,
    pub(crate) cx: &'a mut Context,
    pub(crate) store: &'a mut RecordStore,
    pub(crate) fx: &'a mut Fx,
}

/// An uncommitted ledger.
#[derive(Debug)]
enum Draft {
    Registering(Option<Box<LedgerCipher>>),
    Open(Box<AttachedWriter>),
    Closed(AttachedLedger),
}

/// The attached ledgers that are being written, committed or read.
#[derive(Debug, Default)]
pub(crate) struct Attachments {
    /// Create requests that wait for a ledger id, with their contexts.
    allocating: Vec<(RequestId, u64, SetName)>,
    drafts: BTreeMap<LedgerId, (SetName, Draft)>,
    /// The sets whose commit is in flight, with their new ledgers.
    committing: BTreeMap<SetName, Vec<LedgerId>>,
    readers: BTreeMap<LedgerId, AttachedReader>,
}

impl Attachments {
    // ---- requests ----

    pub(crate) fn request(&mut self, ctx: u64, request: AttachmentRequest, env: &mut AttachmentEnv<'_>) {
        let started = match request {
            AttachmentRequest::Create { set } => self.create(ctx, set, env),
            AttachmentRequest::Append { ledger, data } => self
                .writer(ledger)
                .and_then(|writer| writer.append(env.now, ctx, data, env.cx, env.fx))
                .map(|outcome| self.finish_writer(ledger, outcome, env)),
            AttachmentRequest::Close { ledger } => self
                .writer(ledger)
                .and_then(|writer| writer.close(env.now, ctx, env.cx, env.fx))
                .map(|outcome| self.finish_writer(ledger, outcome, env)),
            AttachmentRequest::Read { ledger, first, entries_max, bytes_max } => {
                self.read(ledger, PendingRead { ctx, first, entries_max, bytes_max, has_failed: false }, env)
            }
            AttachmentRequest::Commit { sets } => self.commit(ctx, sets, env.store),
            AttachmentRequest::Discard { ledger } if self.committing.values().flatten().any(|id| *id == ledger) => {
                Err(AttachmentError::Busy)
            }
            AttachmentRequest::Discard { ledger } if committed(env.store, ledger).is_some() => {
                Err(AttachmentError::invalid(format!("ledger {ledger} is committed")))
            }
            AttachmentRequest::Discard { ledger } => {
                self.discard(ledger, &AttachmentError::NoSuchLedger { ledger }, env);
                return complete(ctx, Ok(AttachmentResponse::Discarded), env.fx);
            }
        };
        if let Err(error) = started {
            complete(ctx, Err(error), env.fx);
        }
    }

    fn create(&mut self, ctx: u64, set: SetName, env: &mut AttachmentEnv<'_>) -> Result<(), AttachmentError> {
        let names = self.allocating.iter().map(|(_, _, name)| name).chain(self.drafts.values().map(|(name, _)| name));
        if names.filter(|name| **name == set).count() >= UNCOMMITTED_LEDGERS_MAX {
            let reason = format!("a set has at most {UNCOMMITTED_LEDGERS_MAX} uncommitted ledgers");
            return Err(AttachmentError::invalid(reason));
        }
        let id = env.cx.request_id();
        self.allocating.push((id, ctx, set));
        env.fx.push(ManagedEffect::NeedLedgerId { id });
        Ok(())
    }

    fn writer(&mut self, ledger: LedgerId) -> Result<&mut AttachedWriter, AttachmentError> {
        match self.drafts.get_mut(&ledger) {
            Some((_, Draft::Open(writer))) => Ok(writer),
            Some(_) => Err(AttachmentError::invalid(format!("ledger {ledger} is not open"))),
            None => Err(AttachmentError::NoSuchLedger { ledger }),
        }
    }

    fn read(
        &mut self,
        ledger: LedgerId,
        read: PendingRead,
        env: &mut AttachmentEnv<'_>,
    ) -> Result<(), AttachmentError> {
        let key = match self.drafts.get(&ledger) {
            Some((_, Draft::Closed(closed))) => closed.key,
            Some(_) => return Err(AttachmentError::invalid(format!("ledger {ledger} is not closed"))),
            None => committed(env.store, ledger).ok_or(AttachmentError::NoSuchLedger { ledger })?.key,
        };
        let reader = self.readers.entry(ledger).or_insert_with(|| AttachedReader::new(ledger, key));
        if reader.pending() >= env.cx.options.pending_requests_max {
            return Err(AttachmentError::Busy);
        }
        reader.read(env.now, read, env.cx, env.fx);
        Ok(())
    }

    fn commit(&mut self, ctx: u64, commits: Vec<SetCommit>, store: &mut RecordStore) -> Result<(), AttachmentError> {
        let mut sets = BTreeMap::new();
        let mut listed = BTreeSet::new();
        for SetCommit { set, ledgers, state } in commits {
            if self.committing.contains_key(&set) {
                return Err(AttachmentError::Busy);
            }
            if ledgers.len() > SET_LEDGERS_MAX || state.len() > SET_STATE_BYTES_MAX {
                let reason =
                    format!("a set has at most {SET_LEDGERS_MAX} ledgers and {SET_STATE_BYTES_MAX} bytes of state");
                return Err(AttachmentError::invalid(reason));
            }
            if sets.contains_key(&set) || !ledgers.iter().all(|ledger| listed.insert(*ledger)) {
                return Err(AttachmentError::invalid("a commit lists a set or a ledger twice"));
            }
            let ledgers = ledgers.iter().map(|id| self.closed(set, *id, store)).collect::<Result<_, _>>()?;
            sets.insert(set, AttachedSet { ledgers, state });
        }
        self.committing.extend(sets.iter().map(|(name, set)| (*name, set.ledgers.iter().map(|l| l.id).collect())));
        store.change(Change::Attached(AttachedChange::Commit { ctx, sets: sets.into_iter().collect() }));
        Ok(())
    }

    /// A closed ledger of `set`, committed or not (I1).
    fn closed(&self, set: SetName, ledger: LedgerId, store: &RecordStore) -> Result<AttachedLedger, AttachmentError> {
        match self.drafts.get(&ledger) {
            Some((name, Draft::Closed(closed))) if *name == set => Ok(closed.clone()),
            Some(_) => Err(AttachmentError::invalid(format!("ledger {ledger} is not closed or of another set"))),
            None => (store.attached(set).and_then(|set| set.ledgers.iter().find(|known| known.id == ledger)).cloned())
                .ok_or(AttachmentError::NoSuchLedger { ledger }),
        }
    }

    /// Deletes an uncommitted ledger; its pending writes fail with `error`.
    fn discard(&mut self, ledger: LedgerId, error: &AttachmentError, env: &mut AttachmentEnv<'_>) {
        let Some((_, draft)) = self.drafts.remove(&ledger) else { return };
        if let Draft::Open(writer) = draft {
            writer.fail(error, env.fx);
        }
        self.handle_released(ledger, env.fx);
        env.store.change(Change::Attached(AttachedChange::Discard { ledger }));
    }

    // ---- inputs ----

    /// Registers a new ledger, if its id was requested here.
    pub(crate) fn handle_ledger_id(&mut self, id: RequestId, ledger: LedgerId, env: &mut AttachmentEnv<'_>) {
        let Some(index) = self.allocating.iter().position(|(requested, ..)| *requested == id) else { return };
        let (_, ctx, set) = self.allocating.remove(index);
        let cipher = env.cx.new_cipher(ledger);
        if env.cx.keys.is_some() && cipher.is_none() {
            return complete(ctx, Err(AttachmentError::unavailable("the encryption key is missing")), env.fx);
        }
        let Some(metadata) = env.cx.new_data_ledger(env.now) else {
            return complete(ctx, Err(AttachmentError::unavailable("too few bookies are writable")), env.fx);
        };
        self.drafts.insert(ledger, (set, Draft::Registering(cipher.map(Box::new))));
        env.store.change(Change::Attached(AttachedChange::Create { ctx, ledger, metadata }));
    }

    /// Handles a change that is durable with this version, or that the metadata store has refused.
    pub(crate) fn handle_change(
        &mut self,
        change: AttachedChange,
        result: Result<u64, &str>,
        env: &mut AttachmentEnv<'_>,
    ) {
        let result =
            result.map_err(|reason| AttachmentError::unavailable(format!("the metadata store refuses: {reason}")));
        match change {
            AttachedChange::Create { ctx, ledger, metadata } => {
                let created = result.map(|version| VersionedMetadata { metadata, version });
                if let (Some((set, Draft::Registering(cipher))), Ok(metadata)) = (self.drafts.remove(&ledger), &created)
                {
                    let writer = AttachedWriter::new(ledger, metadata.clone(), cipher.map(|cipher| *cipher), env.cx);
                    self.drafts.insert(ledger, (set, Draft::Open(Box::new(writer))));
                }
                complete(ctx, created.map(|_| AttachmentResponse::Created { ledger }), env.fx);
            }
            AttachedChange::Commit { ctx, sets } => {
                for (name, _) in sets {
                    let ledgers = self.committing.remove(&name).filter(|_| result.is_ok()).unwrap_or_default();
                    self.drafts.retain(|ledger, _| !ledgers.contains(ledger));
                }
                complete(ctx, result.map(|_| AttachmentResponse::Committed), env.fx);
            }
            AttachedChange::Discard { .. } | AttachedChange::DiscardAll => (),
        }
    }

    /// Fails the reads of a ledger that is being deleted.
    pub(crate) fn handle_released(&mut self, ledger: LedgerId, fx: &mut Fx) {
        if let Some(reader) = self.readers.remove(&ledger) {
            reader.fail(fx);
        }
    }

    /// Whether a writer or a reader awaits this response.
    pub(crate) fn owns(&self, id: RequestId) -> bool {
        self.writers().any(|(_, writer)| writer.owns(id)) || self.readers.values().any(|reader| reader.owns(id))
    }

    pub(crate) fn handle_bookie(&mut self, from: NodeId, response: BookieResponse, env: &mut AttachmentEnv<'_>) {
        let id = response.id();
        match self.readers.values_mut().find(|reader| reader.owns(id)) {
            Some(reader) => reader.handle_bookie(env.now, from, response, env.cx, env.fx),
            None => self.drive_writers(|writer| writer.owns(id).then_some(WriterInput::Added(from, &response)), env),
        }
    }

    pub(crate) fn handle_meta(&mut self, id: RequestId, outcome: MetadataOutcome, env: &mut AttachmentEnv<'_>) {
        match self.readers.values_mut().find(|reader| reader.owns(id)) {
            Some(reader) => reader.handle_meta(env.now, outcome, env.cx, env.fx),
            None => {
                self.drive_writers(|writer| writer.owns(id).then(|| WriterInput::Metadata(id, outcome.clone())), env)
            }
        }
    }

    /// Passes the available bookies to the writers.
    pub(crate) fn set_available(&mut self, env: &mut AttachmentEnv<'_>) {
        self.drive_writers(|_| Some(WriterInput::BookiesChanged), env);
    }

    pub(crate) fn on_deadline(&mut self, env: &mut AttachmentEnv<'_>) {
        let now = env.now;
        self.drive_writers(|writer| is_due(writer.next_deadline(), now).then_some(WriterInput::Deadline), env);
        for reader in self.readers.values_mut().filter(|reader| is_due(reader.next_deadline(), now)) {
            reader.on_deadline(now, env.cx, env.fx);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let writers = self.writers().filter_map(|(_, writer)| writer.next_deadline());
        writers.chain(self.readers.values().filter_map(AttachedReader::next_deadline)).min()
    }

    /// Whether nothing would be lost by dropping this component.
    pub(crate) fn is_idle(&self) -> bool {
        let has_writes = !self.allocating.is_empty() || !self.drafts.is_empty() || !self.committing.is_empty();
        !has_writes && self.readers.values().all(|reader| reader.pending() == 0)
    }

    // ---- writers ----

    fn writers(&self) -> impl Iterator<Item = (LedgerId, &AttachedWriter)> {
        self.drafts.iter().filter_map(|(ledger, (_, draft))| match draft {
            Draft::Open(writer) => Some((*ledger, &**writer)),
            Draft::Registering(_) | Draft::Closed(_) => None,
        })
    }

    /// Gives each writer the input that `select` returns for it.
    fn drive_writers<'a>(
        &mut self,
        select: impl Fn(&AttachedWriter) -> Option<WriterInput<'a>>,
        env: &mut AttachmentEnv<'_>,
    ) {
        let inputs: Vec<_> = self.writers().filter_map(|(ledger, writer)| Some((ledger, select(writer)?))).collect();
        for (ledger, input) in inputs {
            let outcome = self.writer(ledger).ok().and_then(|writer| writer.handle(env.now, input, env.cx, env.fx));
            self.finish_writer(ledger, outcome, env);
        }
    }

    fn finish_writer(&mut self, ledger: LedgerId, outcome: Option<WriterOutcome>, env: &mut AttachmentEnv<'_>) {
        match outcome {
            None => (),
            Some(WriterOutcome::Failed(error)) => self.discard(ledger, &error, env), // I3
            Some(WriterOutcome::Closed(closed, metadata)) => {
                let mut reader = AttachedReader::new(ledger, closed.key);
                reader.set_metadata(metadata, env.cx);
                self.readers.insert(ledger, reader);
                self.drafts.entry(ledger).and_modify(|(_, draft)| *draft = Draft::Closed(closed));
            }
        }
    }
}

fn committed(store: &RecordStore, ledger: LedgerId) -> Option<&AttachedLedger> {
    store.record().attached_ledgers().find(|known| known.id == ledger)
}

/// Emits the result of a request.
pub(crate) fn complete(ctx: u64, result: Result<AttachmentResponse, AttachmentError>, fx: &mut Fx) {
    fx.push(ManagedEffect::Event(ManagedEvent::Attachment { ctx, result }));
}
