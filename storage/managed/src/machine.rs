//! The managed ledger state machine: routes inputs to its components and passes their outcomes between them.
//!
//! Entries are appended to a chain of ledgers, read from memory or from bookies, consumed by cursors, and trimmed when no longer
//! needed. All state that outlives the owner is in the ledgers and in one metadata record.
//!
//! **States**  Opening → Open → Closing → Stopped;  Open → Deleting → Stopped;  any → Stopped (fenced, failed).
//!
//! **Invariants**
//! - I1  an entry becomes readable, and is reported, only when it is confirmed; reports come in the order of the adds.
//! - I2  after Stopped no event is emitted and no request is sent.
//! - I3  when fenced, every pending add and cursor operation completes as unknown, exactly once.
//! - I4  neither the record nor the cursor ledger refers to a cached entry that is not durable.
//!
//! **Out of scope**  The components, which own the state: `chain`, `store`, `append`, `read_path`, `cursors`, `trimmer`,
//! `attachments`, `offloading`, `deletion`; opening (`open`) and removal (`removal`). The owner's requests by subject:
//! `machine/{accessors,adds,attachments,cursors,keys,maintenance,metering,offload,progress}`.
//!
//! **Tests**  `machine/tests`: seeded crashes between any two effects against a reference model, takeovers, seeded bugs.

mod accessors;
mod adds;
mod attachments;
mod cursors;
pub(crate) mod internal_stats;
mod keys;
pub(crate) mod maintenance;
mod metering;
pub(crate) mod offload;
mod phase;
mod progress;
#[cfg(test)]
mod tests;

use crate::append::Appender;
use crate::attachments::Attachments;
use crate::chain::Chain;
use crate::context::{Context, Fx, encode_json, is_due, metadata_outcome};
use crate::cursor_log::LogOutcome;
use crate::cursors::Cursors;
use crate::deletion::LedgerDeletions;
use crate::offloading::Offloading;
use crate::open::{OpenOutcome, Opened, Opening};
use crate::read_path::{ReadEnv, ReadPath};
use crate::record::{CreateTxn, ManagedRecord};
use crate::store::{RecordStore, StoreOutcome};
use crate::trimmer::Trimmer;
use crate::{CheckpointRule, ManagedEffect, ManagedEvent, ManagedOptions, OpenError, OpenMode};
use base::{LedgerId, Mono, NodeId, Now, OwnerId, Position, RequestId, earliest};
use meta_api::{Compare, MetaResponse, Write};
use phase::{Phase, Stop};
use std::sync::Arc;
use wire::bookie::BookieResponse;

/// A topic's log: a chain of ledgers with cursors.
///
/// `owner` must differ for every open, so that responses to an earlier instance's requests are not mistaken for ours.
#[derive(Debug)]
pub struct ManagedLedger {
    cx: Context,
    phase: Phase,
    store: RecordStore,
    chain: Chain,
    appender: Appender,
    read_path: ReadPath,
    cursors: Cursors,
    trimmer: Trimmer,
    deletions: LedgerDeletions,
    /// `None` until the first request, and again when the log is idle or no longer open.
    attachments: Option<Box<Attachments>>,
    /// `None` until the log has a rule or a request.
    offloading: Option<Box<Offloading>>,
    /// The last step of closing.
    cut: Option<Box<crate::Cut>>,
}

impl ManagedLedger {
    /// Starts opening. `key` is the metadata key of the record (`/ml/…`), `bookies` the nodes that may take new
    /// ledgers. [`ManagedEvent::Opened`] or [`ManagedEvent::OpenFailed`] follows.
    pub fn open(
        owner: OwnerId,
        key: String,
        mode: OpenMode,
        options: impl Into<Arc<ManagedOptions>>,
        bookies: Vec<NodeId>,
        now: Now,
        fx: &mut Fx,
    ) -> Self {
        let mut cx = Context::new(owner, key, options.into(), bookies);
        let record = ManagedRecord::empty();
        let chain = Chain::new(&record);
        let phase = Phase::Opening(Box::new(Opening::start(mode, now, &mut cx, fx)));
        Self {
            cx,
            phase,
            store: RecordStore::new(record, None),
            chain,
            appender: Appender::new(),
            read_path: ReadPath::default(),
            cursors: Cursors::new(),
            trimmer: Trimmer::new(),
            deletions: LedgerDeletions::default(),
            attachments: None,
            offloading: None,
            cut: None,
        }
    }

    /// The conditions and write that create the log as part of the owner's own transaction; not for an open log. After the
    /// commit, [`Self::open_created`] opens the log with the transaction's version.
    pub fn create_txn(&self) -> CreateTxn {
        let key = self.cx.key.clone();
        let compare = std::iter::once(Compare::Absent { key: key.clone() }).chain(self.cx.options.guard.clone());
        CreateTxn { compare: compare.collect(), write: Write::Put { key, value: encode_json(&self.first_record()) } }
    }

    fn first_record(&self) -> ManagedRecord {
        ManagedRecord { stateless: self.cx.options.checkpoint == CheckpointRule::Unused, ..ManagedRecord::created() }
    }

    /// Opens a log whose [`Self::create_txn`] was committed at this version. The caller must discard the effects of
    /// [`Self::open`]. [`ManagedEvent::Opened`] follows.
    ///
    /// # Panics
    /// If the regular open has made progress meanwhile.
    pub fn open_created(&mut self, now: Now, version: u64, fx: &mut Fx) {
        let Phase::Opening(opening) = &self.phase else { panic!("open_created is called only while opening") };
        let opened = opening.created();
        self.store = RecordStore::new(self.first_record(), Some(version));
        self.finish_open(now, Some(opened), fx);
        self.settle(now, fx);
    }

    // ---- inputs ----

    /// Handles a response of the metadata store; unexpected ones are ignored.
    pub fn handle_meta(&mut self, now: Now, id: RequestId, response: MetaResponse, fx: &mut Fx) {
        let stored = self.store.handle_meta(now, id, &response, &self.cx);
        match &mut self.phase {
            Phase::Stopped(_) => return,
            Phase::Opening(opening) => {
                let cx = &mut self.cx;
                let store = &mut self.store;
                let outcome = match stored {
                    Some(StoreOutcome::Done { .. }) => opening.handle_stored(now, cx, store, fx),
                    Some(failed) => Some(OpenOutcome::Failed(open_error(&failed, cx))),
                    None => opening.handle_meta(now, id, response, cx, store, fx),
                };
                self.finish_open(now, outcome, fx);
            }
            Phase::Open | Phase::Closing { .. } | Phase::Deleting(_) => match stored {
                Some(outcome) => self.handle_stored(now, outcome, fx),
                None => self.route_meta(now, id, response, fx),
            },
        }
        self.settle(now, fx);
    }

    /// Routes a metadata response to the ledger state machine that requested it.
    fn route_meta(&mut self, now: Now, id: RequestId, response: MetaResponse, fx: &mut Fx) {
        if self.attachments.as_ref().is_some_and(|attachments| attachments.owns(id)) {
            let outcome = metadata_outcome(response);
            return self.with_attachments(now, fx, |attachments, env| attachments.handle_meta(id, outcome, env));
        }
        let (read_path, env) = self.read_env(now, fx);
        read_path.handle_meta(id, &response, env);
        let outcome = metadata_outcome(response);
        if let Some(events) = self.appender.handle_meta(now, id, &outcome, fx) {
            return self.handle_writer(now, events, fx);
        }
        let log = self.cursors.log.handle_meta(now, id, outcome, &mut self.store, fx);
        self.handle_log(now, log.unwrap_or_default(), fx);
    }

    /// Handles a bookie's response; unexpected ones are ignored.
    pub fn handle_bookie(&mut self, now: Now, from: NodeId, response: BookieResponse, fx: &mut Fx) {
        match &mut self.phase {
            Phase::Stopped(_) => return,
            Phase::Opening(opening) => {
                let outcome = opening.handle_bookie(now, from, response, &mut self.cx, &mut self.store, fx);
                self.finish_open(now, outcome, fx);
            }
            Phase::Open | Phase::Closing { .. } | Phase::Deleting(_) => match response {
                _ if self.attachments.as_ref().is_some_and(|attachments| attachments.owns(response.id())) => {
                    self.with_attachments(now, fx, |attachments, env| attachments.handle_bookie(from, response, env));
                }
                BookieResponse::Added { .. } => self.handle_added(now, from, &response, fx),
                BookieResponse::Read { .. } => {
                    self.read_path.evict_consumed_blocks(self.cursors.set(), &self.chain);
                    let (read_path, env) = self.read_env(now, fx);
                    read_path.handle_bookie(from, response, env);
                }
                BookieResponse::Deleted { id, .. } => self.deletions.handle_deleted(id),
                BookieResponse::Lac { .. }
                | BookieResponse::Repaired { .. }
                | BookieResponse::Limbo { .. }
                | BookieResponse::Missing { .. } => (),
            },
        }
        self.settle(now, fx);
    }

    fn handle_added(&mut self, now: Now, from: NodeId, response: &BookieResponse, fx: &mut Fx) {
        if let Some(events) = self.appender.handle_added(now, from, response, fx) {
            return self.handle_writer(now, events, fx);
        }
        let log = self.cursors.log.handle_added(now, from, response, &mut self.store, fx);
        self.handle_log(now, log.unwrap_or_default(), fx);
    }

    /// Handles an allocated ledger id. If it is not above the log's ledgers, another is requested.
    pub fn handle_ledger_id(&mut self, now: Now, id: RequestId, ledger: LedgerId, fx: &mut Fx) {
        let newest = self.store.record().newest_address();
        if self.phase.is_running() && !self.appender.handle_ledger_id(id, ledger, newest, &mut self.cx, fx) {
            self.cursors.log.handle_ledger_id(id, ledger);
            self.with_attachments(now, fx, |attachments, env| attachments.handle_ledger_id(id, ledger, env));
        }
        self.settle(now, fx);
    }

    /// When `on_deadline` must be called at the latest.
    pub fn next_deadline(&self) -> Option<Mono> {
        let own = match &self.phase {
            Phase::Stopped(_) => return None,
            Phase::Opening(opening) => opening.next_deadline(),
            Phase::Open | Phase::Closing { .. } | Phase::Deleting(_) => {
                let writers = earliest(self.appender.next_deadline(), self.cursors.log.next_deadline());
                let others = earliest(self.read_path.next_deadline(), self.deletions.next_deadline());
                let attachments = self.attachments.as_ref().and_then(|attachments| attachments.next_deadline());
                let offloading = self.offloading.as_ref().filter(|_| self.is_open());
                let others = earliest(others, offloading.and_then(|offloading| offloading.next_deadline()));
                earliest(earliest(writers, others), earliest(self.trimmer.due(), attachments))
            }
        };
        earliest(own, self.store.next_deadline())
    }

    /// Drives timeouts. Calling it early or twice does nothing.
    pub fn on_deadline(&mut self, now: Now, fx: &mut Fx) {
        match &mut self.phase {
            Phase::Stopped(_) => return,
            Phase::Opening(opening) => {
                let outcome = opening.on_deadline(now, &mut self.cx, &mut self.store, fx);
                self.finish_open(now, outcome, fx);
            }
            Phase::Open | Phase::Closing { .. } | Phase::Deleting(_) => {
                if is_due(self.appender.next_deadline(), now) {
                    let events = self.appender.on_deadline(now, fx);
                    self.handle_writer(now, events, fx);
                }
                if is_due(self.cursors.log.next_deadline(), now) {
                    let outcomes = self.cursors.log.on_deadline(now, &mut self.store, fx);
                    self.handle_log(now, outcomes, fx);
                }
                if is_due(self.read_path.next_deadline(), now) {
                    let (read_path, env) = self.read_env(now, fx);
                    read_path.on_deadline(env);
                }
                self.with_attachments(now, fx, Attachments::on_deadline);
                self.deletions.on_deadline(now, &self.cx, fx);
                self.trimmer.recheck_if_due(now);
            }
        }
        self.store.on_deadline(now, &mut self.cx, fx);
        self.settle(now, fx);
    }

    // ---- after every input ----

    /// Starts any work that the input made possible.
    fn settle(&mut self, now: Now, fx: &mut Fx) {
        if let Phase::Open | Phase::Closing { .. } = self.phase {
            let events = self.appender.flush(now, &mut self.cx, &self.chain, &mut self.store, fx);
            self.handle_writer(now, events, fx);
        }
        if self.phase.is_running() {
            let unsynced = self.appender.first_unsynced().map(|first| (first, self.chain.last_confirmed()));
            let outcomes = self.cursors.pump(now, unsynced, &mut self.cx, &mut self.store, fx); // I4
            if unsynced.is_some() && self.cursors.log.awaits_sync() {
                self.request_sync(fx);
            }
            self.handle_log(now, outcomes, fx);
        }
        match &mut self.phase {
            Phase::Open => {
                // What may allow a trim may also allow an upload or a release.
                if let Some(offloading) = self.offloading.as_mut().filter(|_| self.trimmer.has_changes()) {
                    offloading.recheck();
                }
                self.trim(now, fx);
                self.advance_offload(now, fx);
            }
            Phase::Closing { close_requested: true } => self.advance_close(now, fx),
            Phase::Deleting(removal) => {
                if removal.advance(&self.chain, &mut self.store, &mut self.trimmer, &self.deletions, &self.cx.bookies) {
                    self.phase.finish_delete(Ok(()), fx);
                }
            }
            Phase::Opening(_) | Phase::Closing { .. } | Phase::Stopped(_) => (),
        }
        if !matches!(self.phase, Phase::Stopped(_)) {
            self.pump_store(now, fx);
        }
    }

    /// Borrows the read path together with the components that it needs.
    fn read_env<'a>(&'a mut self, now: Now, fx: &'a mut Fx) -> (&'a mut ReadPath, ReadEnv<'a>) {
        let record = self.store.record();
        let chain = &self.chain;
        let appender = &self.appender;
        (&mut self.read_path, ReadEnv { now, cx: &mut self.cx, record, chain, appender, fx })
    }

    // ---- outcomes ----

    fn finish_open(&mut self, now: Now, outcome: Option<OpenOutcome>, fx: &mut Fx) {
        match outcome {
            None => (),
            Some(OpenOutcome::Failed(error)) => {
                if let OpenError::Recovery { ledger, .. } = error {
                    self.cx.suspect(Position::new(ledger, 0));
                }
                let is_unreadable =
                    matches!(&self.phase, Phase::Opening(opening) if opening.awaits_ledgers_since().is_some());
                self.phase = Phase::Stopped(if is_unreadable { Stop::Unreadable } else { Stop::NotOpened });
                fx.push(ManagedEffect::Event(ManagedEvent::OpenFailed { error }));
            }
            Some(OpenOutcome::Opened(opened)) => {
                let Opened { chain, cursors, cursor_log, deletions } = *opened;
                self.chain = chain;
                self.cursors.restore(cursors, cursor_log);
                self.phase = Phase::Open;
                let checkpoint = self.cursors.log.checkpoint().cloned();
                fx.push(ManagedEffect::Event(ManagedEvent::Opened { checkpoint }));
                self.deletions.start_all(now, deletions, &mut self.cx, fx);
                self.store.discard_uncommitted();
                self.trimmer.recheck();
            }
        }
    }

    fn handle_log(&mut self, now: Now, outcomes: Vec<LogOutcome>, fx: &mut Fx) {
        for outcome in outcomes {
            match outcome {
                LogOutcome::Durable(group) => {
                    self.trimmer.recheck_after(&group, &self.chain);
                    self.cursors.handle_durable(group, fx);
                }
                LogOutcome::Fenced => {
                    return self.fence("another owner has fenced the cursor ledger".to_owned(), fx);
                }
                LogOutcome::Discard { ledger, bookies } => {
                    self.deletions.start(now, ledger, bookies, &mut self.cx, fx);
                }
                LogOutcome::Closed => (),
            }
        }
    }

    /// Stops the log because another node owns it; pending operations complete as unknown (I3).
    fn fence(&mut self, reason: String, fx: &mut Fx) {
        if let Phase::Stopped(_) = self.phase {
            return;
        }
        self.fail_pending("fenced", fx);
        self.phase = Phase::Stopped(Stop::Fenced);
        fx.push(ManagedEffect::Event(ManagedEvent::Fenced { reason }));
    }

    /// Completes every pending add, read and cursor operation with an unknown outcome.
    fn fail_pending(&mut self, state: &'static str, fx: &mut Fx) {
        let ctxs = self.appender.stop();
        if !ctxs.is_empty() {
            fx.push(ManagedEffect::Event(ManagedEvent::AddsUnknown { ctxs }));
        }
        self.cursors.stop(state, fx);
        self.attachments = None;
        self.read_path.stop(&self.chain, fx);
    }
}

fn open_error(outcome: &StoreOutcome, cx: &Context) -> OpenError {
    let name = cx.key.clone();
    match outcome {
        StoreOutcome::Refused { reason } | StoreOutcome::AttachedRefused { reason, .. } => {
            OpenError::Metadata { name, reason: reason.clone() }
        }
        StoreOutcome::Superseded | StoreOutcome::Done { .. } | StoreOutcome::Postponed => {
            OpenError::Superseded { name }
        }
    }
}
