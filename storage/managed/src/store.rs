//! The writer of a managed ledger's metadata record, and of the ledger metadata that changes with it.
//!
//! Procedures queue changes. The store batches all queued changes into one compare-and-put transaction and reports when they are
//! durable.
//!
//! **States**  Idle ⇄ Sent ⇄ Pausing (the response was "unavailable" or timed out).
//!
//! **Invariants**
//! - I1  at most one transaction is in flight; a change is reported only after its transaction committed.
//! - I2  every transaction compares the record's version: an owner with a superseded epoch can change nothing.
//! - I3  a transaction with an unknown outcome is resent unchanged; a conflict with its own write, identified by epoch and
//!   serial, proves that it committed. The takeover is the exception: before it, no epoch is ours alone.
//! - I4  every transaction carries the owner's guard, right after the record's version: a node that no longer owns the log
//!   can change nothing.
//! - I5  a new ledger that a full metadata store rejects is retried later and delays no other change, so trimming continues. A
//!   rejected change of attached ledgers fails alone.
//!
//! **Out of scope**  How the procedures react to the changes.
//!
//! **Tests**  `machine` property tests (unavailable metadata, takeover at every step).

mod change;

pub(crate) use change::Change;

use crate::ManagedEffect;
use crate::context::{Context, Fx, META_PAUSE, META_TIMEOUT};
use crate::deletion::LedgerReplicas;
use crate::record::ManagedRecord;
use crate::record::attached::{AttachedChange, AttachedSet, SetName};
use crate::record::pages::Pages;
use base::{Epoch, LedgerId, Mono, Now, Position, RequestId, earliest};
use change::{apply_change, delete_ledger, grows_attached, starts_ledger};
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use std::num::NonZeroU64;
use std::time::Duration;

/// A record with more ledgers is paged in any case: it would come near the limit of one value.
const INLINE_LEDGERS_MAX: usize = 20_000;
/// The newest ledgers stay in the record: the one being written, which disappears if it stays empty, and one more.
const UNPAGED_LEDGERS_MIN: usize = 2;
/// Backoff before a rejected ledger is requested again; doubles with each rejection.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(30);

/// The outcome of a transaction.
#[derive(Debug)]
pub(crate) enum StoreOutcome {
    /// Durable; new ledger records have this version. `released` are the attached ledgers that are no longer listed.
    Done { changes: Vec<Change>, version: u64, released: Vec<LedgerReplicas> },
    /// The record belongs to another owner, or is gone.
    Superseded,
    /// The store rejected the transaction permanently.
    Refused { reason: String },
    /// A new ledger was refused and will be requested again; the other changes are queued again (I5).
    Postponed,
    /// These changes were refused; the others are queued again (I5).
    AttachedRefused { changes: Vec<AttachedChange>, reason: String },
}

/// A new ledger that the metadata store has refused.
#[derive(Debug)]
struct Postponed {
    reason: String,
    pause: Duration,
    /// The change and when to queue it; `None` while it is queued or sent.
    retry: Option<(Change, Mono)>,
}

#[derive(Debug)]
struct Transaction {
    changes: Vec<Change>,
    proposed: ManagedRecord,
    removes: Removes,
    released: Vec<LedgerReplicas>,
    request: MetaRequest,
    /// Whether condition 1 is the owner's guard.
    guarded: bool,
    /// The id of the outstanding request; `None` while pausing.
    sent: Option<RequestId>,
    due: Mono,
}

/// Whether a transaction deletes the record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Removes {
    Record,
    Nothing,
}

/// The writer of the record.
#[derive(Debug)]
pub struct RecordStore {
    record: ManagedRecord,
    /// `None`: the record does not exist yet.
    version: Option<NonZeroU64>,
    queued: Vec<Change>,
    in_flight: Option<Box<Transaction>>,
    /// What the last committed transaction did.
    removes: Removes,
    postponed: Option<Box<Postponed>>,
    /// Ledgers in the record when this owner read it.
    ledgers_at_open: u32,
    was_stateless: bool,
}

impl RecordStore {
    pub(crate) fn new(record: ManagedRecord, version: Option<u64>) -> Self {
        let ledgers_at_open = u32::try_from(record.ledgers.len()).unwrap_or(u32::MAX);
        let removes = Removes::Nothing;
        let version = version.and_then(NonZeroU64::new);
        let was_stateless = record.stateless;
        Self {
            record,
            version,
            queued: Vec::new(),
            in_flight: None,
            removes,
            postponed: None,
            ledgers_at_open,
            was_stateless,
        }
    }

    /// Queues a change; `pump` sends it.
    pub(crate) fn change(&mut self, change: Change) {
        self.queued.push(change);
    }

    /// Drops the changes that were not sent yet.
    pub(crate) fn clear_queued(&mut self) {
        self.queued.clear();
        self.postponed = None;
    }

    pub(crate) fn can_send(&self) -> bool {
        self.in_flight.is_none() && !self.queued.is_empty()
    }

    /// Sends the queued changes, unless a transaction is in flight.
    pub(crate) fn pump(&mut self, now: Now, cx: &mut Context, fx: &mut Fx) {
        if !self.can_send() {
            return;
        }
        let changes = std::mem::take(&mut self.queued);
        let mut proposed = self.record.clone();
        proposed.serial += 1;
        let first = Compare::unchanged(cx.key.clone(), self.version.map(u64::from));
        let mut compare = vec![first];
        let mut writes = Vec::new();
        let mut removes = Removes::Nothing;
        compare.extend(cx.options.guard.clone()); // I4
        for change in &changes {
            if let Change::Remove(_) = change {
                removes = Removes::Record;
            }
            apply_change(change, cx, &mut proposed, &mut compare, &mut writes);
        }
        proposed.drop_unused_marks();
        let is_listed = |ledger| proposed.attached_replicas().any(|(id, _)| id == ledger);
        let released = self.record.attached_replicas().filter(|(ledger, _)| !is_listed(*ledger));
        let released: Vec<_> = released.map(|(ledger, bookies)| (ledger, bookies.to_vec())).collect();
        released.iter().for_each(|(ledger, _)| delete_ledger(*ledger, &mut writes));
        let creates =
            |change| starts_ledger(change) || matches!(change, Change::Attached(AttachedChange::Create { .. }));
        if removes == Removes::Nothing && cx.options.is_tenant_data && changes.iter().any(creates) {
            compare.push(Compare::growth());
        }
        if removes == Removes::Nothing && changes.iter().any(starts_ledger) {
            self.page_out(cx, &mut proposed, &mut writes);
        }
        let key = cx.key.clone();
        writes.push(match removes {
            Removes::Record => Write::Delete { key },
            Removes::Nothing => Write::Put { key, value: proposed.encode() },
        });
        let request = MetaRequest::Txn { compare, writes };
        let guarded = cx.options.guard.is_some();
        let mut transaction =
            Transaction { changes, proposed, removes, released, request, guarded, sent: None, due: now.mono };
        transaction.send(now, cx, fx);
        self.in_flight = Some(Box::new(transaction));
    }

    /// Moves the older ledgers of a long list into pages. Older versions cannot read pages, so a list gets its first only when it
    /// grows quickly or nears the size limit, never because of the length that it had at an upgrade.
    fn page_out(&self, cx: &Context, proposed: &mut ManagedRecord, writes: &mut Vec<Write>) {
        let inline_max = INLINE_LEDGERS_MAX.min(self.ledgers_at_open as usize + cx.options.inline_growth_max);
        let suits_older_versions = proposed.pages.is_none() && proposed.addresses.is_none();
        if suits_older_versions && proposed.ledgers.len() <= inline_max {
            return;
        }
        let size = cx.options.page_ledgers;
        let count = proposed.ledgers.len().saturating_sub(UNPAGED_LEDGERS_MIN) / size * size;
        for page in proposed.ledgers[..count].chunks(size) {
            proposed.pages.get_or_insert_default().push(&cx.key, page.into(), writes);
        }
        proposed.ledgers.drain(..count);
        proposed.ledgers.shrink_to_fit();
    }

    /// Handles the response to a transaction; `None` if it is not ours, late or inconclusive.
    pub(crate) fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        response: &MetaResponse,
        cx: &Context,
    ) -> Option<StoreOutcome> {
        let transaction = self.in_flight.as_mut().filter(|transaction| transaction.sent == Some(id))?;
        match response {
            MetaResponse::Committed { revision } => Some(self.finish(*revision)),
            MetaResponse::Conflict { index: 0, actual } => match transaction.own_write_version(actual.as_ref()) {
                Some(version) => Some(self.finish(version)),
                None => Some(StoreOutcome::Superseded),
            },
            MetaResponse::Conflict { index: 1, .. } if transaction.guarded => {
                (!transaction.retry_with_new_guard(now, cx)).then_some(StoreOutcome::Superseded)
            }
            MetaResponse::Conflict { index, .. } => {
                let reason =
                    format!("condition {index} failed: a fresh ledger id is in use, or a location has changed");
                Some(StoreOutcome::Refused { reason })
            }
            MetaResponse::Refused { reason } if transaction.changes.iter().any(grows_attached) => {
                Some(StoreOutcome::AttachedRefused { changes: self.refuse_attached(), reason: reason.clone() })
            }
            MetaResponse::Refused { reason } if transaction.changes.iter().any(starts_ledger) => {
                self.postpone(now, reason.clone());
                Some(StoreOutcome::Postponed)
            }
            MetaResponse::Refused { reason } => Some(StoreOutcome::Refused { reason: reason.clone() }),
            MetaResponse::Value(_)
            | MetaResponse::Range { .. }
            | MetaResponse::Reserved { .. }
            | MetaResponse::Unavailable { .. } => {
                transaction.sent = None;
                transaction.due = now.mono + META_PAUSE;
                None
            }
        }
    }

    /// Takes the changes that add attached ledgers or state out of a refused transaction (I5).
    fn refuse_attached(&mut self) -> Vec<AttachedChange> {
        let changes = self.in_flight.take().map(|transaction| transaction.changes).unwrap_or_default();
        let (refused, others): (Vec<_>, Vec<_>) = changes.into_iter().partition(grows_attached);
        self.queued.splice(..0, others);
        self.record.serial += 1; // As in `postpone`.
        refused
            .into_iter()
            .filter_map(|change| if let Change::Attached(change) = change { Some(change) } else { None })
            .collect()
    }

    /// Queues the removal of all uncommitted attached ledgers, if there are any or their creation is in flight.
    pub(crate) fn discard_uncommitted(&mut self) {
        self.queued.retain(|change| !matches!(change, Change::Attached(AttachedChange::Create { .. })));
        let record = self.in_flight.as_ref().map_or(&self.record, |transaction| &transaction.proposed);
        if record.attached.as_ref().is_some_and(|attached| !attached.uncommitted.is_empty()) {
            self.change(Change::Attached(AttachedChange::DiscardAll));
        }
    }

    /// Takes the new ledger out of a refused transaction (I5).
    fn postpone(&mut self, now: Now, reason: String) {
        let changes = self.in_flight.take().map(|transaction| transaction.changes).unwrap_or_default();
        let (mut starts, others): (Vec<_>, Vec<_>) = changes.into_iter().partition(starts_ledger);
        self.queued.splice(..0, others);
        // An earlier attempt may still commit, and must not be mistaken for the next transaction (I3).
        self.record.serial += 1;
        let pause = self.postponed.as_ref().map_or(RETRY_MIN, |before| RETRY_MAX.min(2 * before.pause));
        let retry = starts.pop().map(|change| (change, now.mono + pause));
        self.postponed = Some(Box::new(Postponed { reason, pause, retry }));
    }

    /// The reason why the metadata store currently rejects new ledgers, if it does. Added entries wait meanwhile.
    pub fn rejection(&self) -> Option<&str> {
        self.postponed.as_ref().map(|postponed| postponed.reason.as_str())
    }

    fn finish(&mut self, version: u64) -> StoreOutcome {
        let Some(transaction) = self.in_flight.take() else {
            panic!("RecordStore I1: a response belongs to a transaction")
        };
        self.record = transaction.proposed;
        self.removes = transaction.removes;
        self.version = NonZeroU64::new(version);
        self.postponed.take_if(|_| transaction.changes.iter().any(starts_ledger));
        StoreOutcome::Done { changes: transaction.changes, version, released: transaction.released }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let retry = self.postponed.as_ref().and_then(|postponed| postponed.retry.as_ref());
        earliest(self.in_flight.as_ref().map(|transaction| transaction.due), retry.map(|(_, due)| *due))
    }

    /// Sends an unanswered transaction again (I3), and queues a postponed ledger (I5).
    pub(crate) fn on_deadline(&mut self, now: Now, cx: &mut Context, fx: &mut Fx) {
        if let Some(transaction) = self.in_flight.as_mut().filter(|transaction| transaction.due <= now.mono) {
            transaction.send(now, cx, fx);
        }
        let retry = self.postponed.as_mut().and_then(|postponed| postponed.retry.take_if(|(_, due)| *due <= now.mono));
        self.queued.extend(retry.map(|(change, _)| change));
    }

    /// Whether no change of the record is queued or in flight.
    pub fn is_idle(&self) -> bool {
        self.in_flight.is_none() && self.queued.is_empty()
    }

    /// Whether the record was removed.
    pub(crate) fn is_removed(&self) -> bool {
        self.removes == Removes::Record
    }

    /// The record as last committed.
    pub fn record(&self) -> &ManagedRecord {
        &self.record
    }

    /// A set of attached ledgers as last committed.
    pub fn attached(&self, set: SetName) -> Option<&AttachedSet> {
        self.record.attached(set)
    }

    /// The epoch under which this owner holds the log.
    pub fn epoch(&self) -> Epoch {
        self.record.epoch
    }

    /// The last entry whose trim is committed; [`Position::EARLIEST`] while there is none.
    pub fn trimmed_up_to(&self) -> Position {
        self.record.trimmed
    }

    /// The cursor ledger, when there is one.
    pub fn cursor_ledger(&self) -> Option<LedgerId> {
        self.record.cursor_ledger
    }

    /// The version of the metadata record as last committed. It changes with every takeover.
    pub fn committed_version(&self) -> u64 {
        self.version.map_or(0, NonZeroU64::get)
    }

    /// Whether every owner of this log has metered it.
    pub fn is_metered(&self) -> bool {
        self.record.metered
    }

    /// [`ManagedRecord::stateless`] before this owner's takeover.
    pub fn was_stateless(&self) -> bool {
        self.was_stateless
    }

    /// The pages of the record, for the open to load them.
    pub(crate) fn pages_mut(&mut self) -> Option<&mut Pages> {
        self.record.pages.as_deref_mut()
    }
}

impl Transaction {
    /// Schedules another attempt if the guard was replaced since this one was sent, and returns whether it was.
    fn retry_with_new_guard(&mut self, now: Now, cx: &Context) -> bool {
        let MetaRequest::Txn { compare, .. } = &mut self.request else { return false };
        let Some((sent, current)) = compare.get_mut(1).zip(cx.options.guard.as_ref()) else { return false };
        if sent == current {
            return false;
        }
        sent.clone_from(current);
        self.sent = None;
        self.due = now.mono;
        true
    }

    fn send(&mut self, now: Now, cx: &mut Context, fx: &mut Fx) {
        let id = cx.request_id();
        self.sent = Some(id);
        self.due = now.mono + META_TIMEOUT;
        fx.push(ManagedEffect::Meta { id, request: self.request.clone() });
    }

    /// The stored version, if the stored record is our own write (an earlier attempt committed).
    fn own_write_version(&self, actual: Option<&Versioned>) -> Option<u64> {
        if self.changes.iter().any(|change| matches!(change, Change::TakeOver)) {
            return None;
        }
        match (self.removes, actual) {
            (Removes::Record, None) => Some(0),
            (Removes::Nothing, None) | (Removes::Record, Some(_)) => None,
            (Removes::Nothing, Some(actual)) => {
                let record = ManagedRecord::decode(&actual.value).ok()?;
                record.is_same_write(&self.proposed).then_some(actual.version)
            }
        }
    }
}
