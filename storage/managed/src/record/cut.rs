//! Removes the end of a log whose entries its primary region lacks (ADR 0065).
//!
//! **Invariants**
//! - I1  after each step the record is that of a shorter log, so a crash between two steps leaves a log that opens.
//! - I2  a log that has trimmed or freed an entry after the cut is emptied, and takes any position again.

use crate::deletion::LedgerReplicas;
use crate::record::addresses::Addresses;
use crate::record::attached::SetName;
use crate::record::{LedgerRecord, ManagedRecord};
use base::Position;
use crypt::TAG_BYTES;
use meta_api::Write;

/// Stored ledgers that one metadata transaction removes.
const STEP_LEDGERS_MAX: usize = if cfg!(test) { 2 } else { 128 };

/// The end that a log is cut to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cut {
    /// The last entry that stays. [`Position::EARLIEST`] also removes the compacted log.
    pub last: Position,
    /// The message index that an emptied log continues at.
    pub next_index: u64,
    /// The plaintext bytes after `last` in the stored ledger that has it. If the owner has not read them, the average size counts.
    pub divided_bytes: Option<u64>,
}

impl ManagedRecord {
    /// The first position of the stored ledger that follows the one with this position.
    pub fn next_ledger_start(&self, position: Position) -> Option<Position> {
        self.all_ledgers().map(LedgerRecord::first_position).find(|first| *first > position)
    }

    /// Whether [`Self::cut`] has a step left. All ledgers must be closed.
    pub(crate) fn needs_cut(&self, cut: Cut) -> bool {
        self.last_position().max(self.freed) > cut.last
    }

    /// The stored ledgers that the next step removes, newest first.
    pub(crate) fn next_cut_step(&self, cut: Cut) -> Vec<LedgerReplicas> {
        let last = self.effective_end(cut);
        let after: Vec<_> = self.all_ledgers().skip_while(|ledger| ledger.first_position() <= last).collect();
        after.into_iter().rev().take(STEP_LEDGERS_MAX).map(|ledger| self.replicas(ledger)).collect()
    }

    /// I2
    fn effective_end(&self, cut: Cut) -> Position {
        if self.trimmed.max(self.freed) > cut.last { Position::EARLIEST } else { cut.last }
    }

    /// Takes one step for the log with the key `log`, and adds its writes (I1).
    pub(crate) fn cut(&mut self, cut: Cut, removed: &[LedgerReplicas], log: &str, writes: &mut Vec<Write>) {
        let last = self.effective_end(cut);
        // The index of keys may name an entry that is cut. The store deletes the ledgers that are no longer listed.
        let mut derived = vec![SetName::Keys];
        if last == Position::EARLIEST {
            derived.push(SetName::Compacted);
            self.next_index = self.next_index.max(cut.next_index);
        }
        self.drop_attached(&derived, &mut Vec::new());
        self.truncated = false;

        for (ledger, _) in removed {
            self.delete_ledgers(&[*ledger], writes);
            self.ledgers.pop();
            if self.ledgers.is_empty()
                && let Some(pages) = &mut self.pages
            {
                self.ledgers = pages.pop(log, writes);
                self.pages.take_if(|pages| pages.is_empty());
            }
        }

        match self.ledgers.last() {
            Some(newest) if newest.first_position() > last => (),
            Some(newest) if newest.last_position() > last => self.shorten_newest(last, cut.divided_bytes),
            None if last == Position::EARLIEST => {
                self.addresses = Some(Box::new(Addresses { trimmed: self.trimmed_address() }));
                self.trimmed = Position::EARLIEST;
                self.freed = Position::EARLIEST;
                self.restored = None;
            }
            Some(_) | None => (),
        }
    }

    /// Its replicas keep the later entries, which nothing reads.
    fn shorten_newest(&mut self, last: Position, removed_bytes: Option<u64>) {
        let Some(before) = self.ledgers.pop() else { return };
        let entries = before.address_of(last).entry.count();
        let bytes = match removed_bytes {
            Some(plain) => {
                let tags = before.key.map_or(0, |_| (before.entries - entries) * TAG_BYTES as u64);
                before.bytes.saturating_sub(plain + tags)
            }
            None => {
                let share = u128::from(before.bytes) * u128::from(entries) / u128::from(before.entries);
                u64::try_from(share).unwrap_or(before.bytes)
            }
        };
        let shortened = LedgerRecord { entries, bytes, ..before.clone() };
        self.marks.iter_mut().for_each(|marks| marks.offloaded.resize(&before, shortened.plain_bytes()));
        self.ledgers.push(shortened);
    }
}
