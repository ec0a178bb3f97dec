//! What a log stores about its tail (ADR 0065): the set with the entries that it has set aside, and the late transactions.
//!
//! An entry of the set has the original's body. Its head is, big-endian:
//!
//! | Bytes | Content |
//! |---|---|
//! | 16, 16 | the position before the original one, and the original one |
//! | 16 | the original position of its message's last chunk |
//! | 1 | flags: 1 of a transaction, 2 judged by a primary |
//! | 1 | 0, or the number of the reason to hold it |
//! | the rest | the original's head |

use crate::log::TopicLog;
use crate::log::requests::{Requester, Ticket};
use api::late::{HeldMessages, HoldReason};
use base::{EntryData, LedgerId, Now, Position, Tenure, TxnId};
use bytes::{Buf, BufMut, Bytes};
use managed::{AttachmentRequest, CursorError, RecordChange, SetCommit, SetName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::stored::{LateOrigin, StoredHead};

/// Followed by a late transaction's id. The value is 1 if it has acknowledged input, and otherwise 0.
pub(super) const LATE_TXN_PREFIX: &[u8] = b"q";

const IN_TXN: u8 = 1;
const IS_JUDGED: u8 = 2;

/// An entry that is set aside.
#[derive(Clone, Debug)]
pub(crate) struct TailEntry {
    pub origin: LateOrigin,
    /// The original position of the entry that completes its message; [`Position::LATEST`] if the tail lacks that.
    pub message_end: Position,
    pub is_in_txn: bool,
    /// A primary has found that it lacks the entry, and that the entry must be held.
    pub is_judged: bool,
    pub hold: Option<HoldReason>,
    pub data: EntryData,
}

impl TailEntry {
    pub(crate) fn encode(&self) -> EntryData {
        let mut head = Vec::new();
        self.origin.write(&mut head);
        head.put_u64(self.message_end.ledger.0);
        head.put_i64(self.message_end.entry.0);
        let flags = [(self.is_in_txn, IN_TXN), (self.is_judged, IS_JUDGED)];
        head.put_u8(flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| flag).sum());
        let number = HoldReason::ALL.into_iter().zip(1..).find(|(reason, _)| Some(*reason) == self.hold);
        head.put_u8(number.map_or(0, |(_, number)| number));
        head.put_slice(&self.data.head);
        EntryData::new(head.into(), self.data.body.clone())
    }

    pub(crate) fn decode(mut head: Bytes, body: Bytes) -> Option<Self> {
        let origin = LateOrigin::read(&mut head)?;
        let message_end = Position::new(LedgerId(head.try_get_u64().ok()?), head.try_get_i64().ok()?);
        let flags = head.try_get_u8().ok()?;
        let hold = match head.try_get_u8().ok()?.checked_sub(1) {
            Some(index) => Some(*HoldReason::ALL.get(usize::from(index))?),
            None => None,
        };
        Some(Self {
            origin,
            is_in_txn: flags & IN_TXN != 0,
            message_end,
            is_judged: flags & IS_JUDGED != 0,
            hold,
            data: EntryData::new(head, body),
        })
    }

    pub(crate) fn messages(&self) -> u64 {
        StoredHead::decode(&self.data.head).map_or(1, |head| head.messages.into())
    }
}

/// A cut that has begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PendingCut {
    pub last: Position,
    /// The primary's tenure. An entry of it, or of a later one, was added after the cut.
    pub tenure: Tenure,
    /// See [`managed::Cut::divided_bytes`].
    #[serde(default)]
    pub divided_bytes: Option<u64>,
}

/// The state of the set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct TailState {
    /// Until the log is cut, and its derived state is stored again.
    pub cut: Option<PendingCut>,
    /// The tenure of the last failover whose tail is in the set.
    pub failover: Tenure,
    /// No primary has judged some of its entries.
    pub has_unsent: bool,
    /// The others.
    pub held: BTreeMap<HoldReason, HeldMessages>,
}

impl TailState {
    pub(crate) fn held_messages(&self) -> u64 {
        self.held.values().map(|held| held.messages).sum()
    }

    pub(crate) fn count_held(&mut self, reason: HoldReason, entry: &TailEntry) {
        let stored_ms = StoredHead::decode(&entry.data.head).map_or(0, |head| head.broker_timestamp_ms);
        let held =
            self.held.entry(reason).or_insert_with(|| HeldMessages { oldest_ms: stored_ms, ..Default::default() });
        held.messages += entry.messages();
        held.bytes += entry.data.body.len() as u64;
        held.oldest_ms = held.oldest_ms.min(stored_ms);
        held.newest_ms = held.newest_ms.max(stored_ms);
    }
}

fn late_txn_key(txn: TxnId) -> Vec<u8> {
    [LATE_TXN_PREFIX, &txn.coordinator.to_be_bytes(), &txn.sequence.to_be_bytes()].concat()
}

impl TopicLog {
    pub(crate) fn tail_state(&self) -> TailState {
        let set = self.ledger.store().attached(SetName::Tail);
        set.and_then(|set| serde_json::from_slice(&set.state).ok()).unwrap_or_default()
    }

    /// The ledgers of the set, each with the number of its entries.
    pub(crate) fn tail_ledgers(&self) -> Vec<(LedgerId, u64)> {
        let ledgers = self.ledger.store().attached(SetName::Tail).into_iter().flat_map(|set| &set.ledgers);
        ledgers.map(|ledger| (ledger.id, ledger.entries)).collect()
    }

    /// Replaces the set. One without ledgers and without a cut is removed.
    pub(crate) fn commit_tail(&mut self, now: Now, ledgers: Vec<LedgerId>, state: &TailState) -> Ticket {
        let is_needed = !ledgers.is_empty() || state.cut.is_some();
        // Numbers and names always serialise.
        let state = if is_needed { serde_json::to_vec(state).unwrap_or_default().into() } else { Bytes::new() };
        let sets = vec![SetCommit { set: SetName::Tail, ledgers, state }];
        Ticket::Context(self.request_attachment(Requester::Rejoin, now, AttachmentRequest::Commit { sets }))
    }

    /// `Some` for a late transaction: whether it has acknowledged input.
    pub(crate) fn late_txn(&self, txn: TxnId) -> Option<bool> {
        Some(self.ledger.cursors().owner_record(&late_txn_key(txn))?[..] == [1])
    }

    pub(crate) fn add_late_txns(
        &mut self,
        now: Now,
        all: impl Iterator<Item = (TxnId, bool)>,
    ) -> Result<Ticket, CursorError> {
        let put = |(txn, has_input): (TxnId, bool)| RecordChange::Put {
            key: late_txn_key(txn).into(),
            value: vec![u8::from(has_input)].into(),
        };
        self.write_owner_records(Requester::Rejoin, now, all.map(put).collect())
    }

    /// If that fails, the next rejoin removes them.
    pub(crate) fn forget_late_txns(&mut self, now: Now) {
        if self.ledger.cursors().owner_records(LATE_TXN_PREFIX).next().is_some() {
            let removal = RecordChange::Remove { prefix: Bytes::from_static(LATE_TXN_PREFIX) };
            let _ = self.write_owner_records(Requester::Log, now, vec![removal]);
        }
    }

    /// The cut that the log has not completed. A region that has taken over meanwhile keeps what it still has.
    pub(crate) fn unfinished_cut(&self) -> Option<Position> {
        let cut = self.tail_state().cut.filter(|_| self.is_copy_standby())?;
        let end = self.chain().last_stored().max(self.chain().deleted_up_to());
        // A replica that is being converted has this region's entries of the same tenure.
        let own = self.state.origin_index.own();
        let is_earlier =
            |ledger: LedgerId| ledger.tenure() < cut.tenure || (ledger.tenure(), ledger.region()) == (cut.tenure, own);
        let is_left = |last: Position| last > cut.last && is_earlier(last.ledger);
        // A compaction may have ended after the cut was decided.
        if self.compacted.horizon().is_some_and(is_left) && end > Position::EARLIEST {
            return Some(Position::EARLIEST);
        }
        is_left(end).then_some(cut.last)
    }

    /// Makes the log cut itself when it is closed.
    pub(crate) fn cut_at_close(&mut self, last: Position) {
        let divided_bytes = self.tail_state().cut.filter(|cut| cut.last == last).and_then(|cut| cut.divided_bytes);
        self.ledger.cut_at_close(managed::Cut { last, next_index: self.state.next_index, divided_bytes });
    }
}
