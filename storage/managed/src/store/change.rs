//! The changes of a managed ledger's record, and the conditions and writes of each.

use crate::CheckpointRule;
use crate::context::{Context, encode_json};
use crate::deletion::LedgerReplicas;
use crate::record::attached::AttachedChange;
use crate::record::cut::Cut;
use crate::record::losses::summary_key;
use crate::record::offloaded::OffloadChange;
use crate::record::{LedgerRecord, LedgerStart, ManagedRecord};
use base::{Epoch, LedgerId, Loss, Position};
use crypt::KeyParams;
use ledger::LedgerMetadata;
use meta_api::{Compare, Write};

/// A requested change of the record.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    /// A new owner: raise the epoch. Creates the record when there is none.
    TakeOver,
    /// Append a new, open ledger to the chain. Its first entry will have the position `first`.
    StartLedger {
        ledger: LedgerId,
        first: Position,
        metadata: LedgerMetadata,
        key: Option<KeyParams>,
        start: Option<LedgerStart>,
    },
    /// A stored ledger is closed; an empty one leaves the chain. It keeps the key, the start and the position that it began with.
    EndLedger { record: LedgerRecord },
    /// Sets [`ManagedRecord::truncated`], after the `EndLedger` of that ledger.
    MarkTruncated,
    /// Records a loss that a recovery has accepted, before the `EndLedger` of that ledger.
    AddLoss(Box<Loss>),
    /// Registers the first cursor ledger, which is usable immediately because there is no earlier state.
    FirstCursorLedger { ledger: LedgerId, metadata: LedgerMetadata },
    /// A cursor ledger that will be filled with a snapshot.
    NextCursorLedger { ledger: LedgerId, metadata: LedgerMetadata },
    /// Replaces the current cursor ledger with the completed next one.
    SwitchCursorLedger,
    /// Removes a cursor ledger that an earlier owner did not complete.
    DropNextCursorLedger,
    /// Removes the oldest ledgers, up to and including `last`.
    Trim { last: Position, next_index: Option<u64> },
    /// Removes these ledgers, given in ascending order, from the middle of the chain; `last` is the end of the last one.
    Free { ledgers: Vec<LedgerId>, last: Position },
    /// One step of a cut, which removes these ledgers from the end.
    Cut { cut: Cut, removed: Vec<LedgerReplicas> },
    /// Changes the attached ledgers.
    Attached(AttachedChange),
    /// Moves an offload mark.
    Offload(OffloadChange),
    /// Removes the record and all its ledgers, together with these writes of the owner.
    Remove(Vec<Write>),
}

pub(super) fn starts_ledger(change: &Change) -> bool {
    matches!(change, Change::StartLedger { .. })
}

pub(super) fn grows_attached(change: &Change) -> bool {
    matches!(change, Change::Attached(change) if change.may_grow())
}

/// Removes the stored ledgers that begin at or before `up_to`, and the pages that become empty.
fn trim_ledgers(up_to: Position, cx: &Context, proposed: &mut ManagedRecord, writes: &mut Vec<Write>) {
    let trimmed = proposed.all_ledgers().take_while(|ledger| ledger.first_position() <= up_to);
    let ledgers: Vec<_> = trimmed.map(|ledger| ledger.id).collect();
    let Some(&last) = ledgers.last() else { return };
    proposed.addresses.iter_mut().for_each(|addresses| addresses.trimmed = last);
    proposed.delete_ledgers(&ledgers, writes);
    proposed.ledgers.retain(|ledger| ledger.id > last);
    proposed.pages.iter_mut().for_each(|pages| pages.trim(&cx.key, last, writes));
    proposed.pages.take_if(|pages| pages.is_empty());
}

fn free_ledgers(
    ledgers: &[LedgerId],
    last: Position,
    cx: &Context,
    proposed: &mut ManagedRecord,
    writes: &mut Vec<Write>,
) {
    let parts = ledgers.iter().flat_map(|ledger| proposed.parts_of(*ledger));
    let addresses: Vec<_> = parts.map(|part| part.id).collect();
    proposed.delete_ledgers(&addresses, writes);
    proposed.ledgers.retain(|ledger| addresses.binary_search(&ledger.id).is_err());
    proposed.pages.iter_mut().for_each(|pages| pages.remove(&cx.key, &addresses, writes));
    proposed.pages.take_if(|pages| pages.is_empty());
    proposed.freed = proposed.freed.max(last);
}

fn end_ledger(record: &LedgerRecord, cx: &Context, proposed: &mut ManagedRecord, writes: &mut Vec<Write>) {
    let Some(before) = proposed.ledger(record.id).cloned() else { return };
    proposed.truncated &= before.closed_ms.is_some();
    let record = LedgerRecord { key: before.key, start: before.start, first: before.first.clone(), ..record.clone() };
    proposed.marks.iter_mut().for_each(|marks| marks.offloaded.resize(&before, record.plain_bytes()));
    match proposed.ledgers.iter_mut().rfind(|ledger| ledger.id == record.id) {
        Some(ledger) => *ledger = record,
        None => proposed.pages.iter_mut().for_each(|pages| pages.replace(&cx.key, record.clone(), writes)),
    }
}

fn put_ledger(ledger: LedgerId, metadata: &LedgerMetadata, compare: &mut Vec<Compare>, writes: &mut Vec<Write>) {
    let key = ledger.key();
    compare.push(Compare::Absent { key: key.clone() });
    writes.push(Write::Put { key, value: encode_json(metadata) });
}

pub(super) fn delete_ledger(ledger: LedgerId, writes: &mut Vec<Write>) {
    writes.push(Write::Delete { key: ledger.key() });
}

fn take_over(cx: &Context, proposed: &mut ManagedRecord) {
    proposed.epoch = Epoch(proposed.epoch.0 + 1);
    proposed.serial = 0;
    proposed.stateless &= cx.options.checkpoint == CheckpointRule::Unused;
}

/// Applies one change to the proposed record and the transaction.
pub(super) fn apply_change(
    change: &Change,
    cx: &Context,
    proposed: &mut ManagedRecord,
    compare: &mut Vec<Compare>,
    writes: &mut Vec<Write>,
) {
    match change {
        // Seeded bug (RecordStore I2): opening does not raise the epoch.
        Change::TakeOver if base::seeded::is_active("Managed(TakeoverWithoutEpoch)") => (),
        Change::TakeOver => take_over(cx, proposed),
        Change::StartLedger { ledger, first, metadata, key, start } => {
            put_ledger(*ledger, metadata, compare, writes);
            let bookies = metadata.journal().into_iter().collect();
            let key = *key;
            let start = *start;
            let first = (*first != Position::new(*ledger, 0)).then(|| Box::new(*first));
            proposed.ledgers.reserve_exact(1);
            proposed.push_ledger(LedgerRecord {
                id: *ledger,
                entries: 0,
                bytes: 0,
                closed_ms: None,
                bookies,
                key,
                start,
                first,
            });
        }
        Change::EndLedger { record } if record.entries == 0 => {
            proposed.ledgers.retain(|ledger| ledger.id != record.id);
            delete_ledger(record.id, writes);
        }
        Change::EndLedger { record } => end_ledger(record, cx, proposed, writes),
        Change::MarkTruncated => proposed.truncated = true,
        Change::AddLoss(loss) => proposed.add_losses(&cx.key, &[**loss], writes),
        Change::FirstCursorLedger { ledger, metadata } => {
            assert!(proposed.cursor_ledger.is_none(), "CursorLog I3: a cursor ledger is replaced only by a snapshot");
            put_ledger(*ledger, metadata, compare, writes);
            proposed.cursor_ledger = Some(*ledger);
        }
        Change::NextCursorLedger { ledger, metadata } => {
            put_ledger(*ledger, metadata, compare, writes);
            proposed.cursor_ledger_next = Some(*ledger);
        }
        Change::SwitchCursorLedger => {
            proposed.cursor_ledger.iter().for_each(|ledger| delete_ledger(*ledger, writes));
            proposed.cursor_ledger = proposed.cursor_ledger_next.take();
        }
        Change::DropNextCursorLedger => {
            proposed.cursor_ledger_next.take().iter().for_each(|ledger| delete_ledger(*ledger, writes));
        }
        Change::Trim { last, next_index } => {
            trim_ledgers(*last, cx, proposed, writes);
            proposed.trimmed = proposed.trimmed.max(*last);
            proposed.next_index = next_index.unwrap_or(proposed.next_index);
        }
        Change::Free { ledgers, last } => free_ledgers(ledgers, *last, cx, proposed, writes),
        Change::Cut { cut, removed } => proposed.cut(*cut, removed, &cx.key, writes),
        Change::Attached(change) => {
            proposed.attached.get_or_insert_default().apply(change, compare, writes);
            proposed.attached.take_if(|attached| attached.is_empty());
        }
        Change::Offload(change) => change.apply(proposed, compare, writes),
        Change::Remove(of_owner) => {
            writes.extend(of_owner.iter().cloned());
            if !proposed.losses().is_empty() {
                writes.push(Write::Delete { key: summary_key(&cx.key) });
            }
            proposed.attached = None;
            trim_ledgers(Position::LATEST, cx, proposed, writes);
            let cursors = proposed.cursor_ledger.iter().chain(proposed.cursor_ledger_next.iter());
            cursors.for_each(|ledger| delete_ledger(*ledger, writes));
        }
    }
}
