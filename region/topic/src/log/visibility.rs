//! Which entries of the log may be shown, given its open and aborted transactions.

use crate::log::TopicLog;
use base::{EntryId, Position};
use managed::Entry;
use wire::stored::StoredHead;

impl TopicLog {
    /// The last entry at or before the stable position; [`Position::EARLIEST`] if there is none.
    pub fn last_stable_entry(&self) -> Position {
        Some(self.stable_position()).filter(|stable| stable.entry > EntryId::NONE).unwrap_or(Position::EARLIEST)
    }

    /// Lets no client read beyond `last`; `None` ends that. Nothing that was readable is withheld again.
    pub(crate) fn withhold_after(&mut self, last: Option<Position>) {
        let before = self.txns.as_used().and_then(txn::participant::Participant::confirmed);
        let floor = before.unwrap_or_else(|| self.ledger.chain().last_confirmed());
        let next = last.map(|last| last.max(floor));
        if next != before {
            self.txns.or_default().set_confirmed(next);
            self.request_wake();
        }
    }

    /// Called when the topic opens: it is not known yet what its standbys have.
    pub(crate) fn withhold_all(&mut self) {
        self.txns.or_default().set_confirmed(Some(Position::EARLIEST));
    }

    /// Whether this entry waits for the standbys.
    pub(crate) fn withholds(&self, position: Position) -> bool {
        let confirmed = self.txns.as_used().and_then(txn::participant::Participant::confirmed);
        confirmed.is_some_and(|confirmed| confirmed < position) && self.ledger.chain().contains(position)
    }

    pub fn is_aborted(&self, position: Position) -> bool {
        self.txns.as_used().is_some_and(|txns| txns.is_aborted_at(position))
    }

    /// The last entry that a reader gets, with its batch index if that is known.
    pub(crate) fn last_visible(&self) -> Option<(Position, Option<i32>)> {
        let last = self.last_committed()?;
        let Some(skipped) = self.state.placeholders.as_deref().filter(|skipped| skipped.contains(last.0)) else {
            return Some(last);
        };
        let position = match self.txns.as_used() {
            Some(txns) => txns.last_not_aborted(skipped.after, self.ledger.chain())?,
            None => skipped.after,
        };
        Some((position, skipped.batch_index.filter(|_| position == skipped.after)))
    }

    /// The last entry that is neither open nor aborted, with its batch index if that is known.
    fn last_committed(&self) -> Option<(Position, Option<i32>)> {
        let newest = self.state.last.map(|last| (last.position, last.batch_index));
        let Some(txns) = self.txns.as_used() else {
            // If all later entries are lost, the last one may be only in the object store, which the replay does not read.
            let chain = self.ledger.chain();
            let unread = Some((chain.last_confirmed(), None)).filter(|(last, _)| chain.contains(*last));
            return newest.map(|(position, index)| (position, Some(index))).or(unread);
        };
        let position = txns.last_visible(self.ledger.chain())?;
        let known = newest.into_iter().chain(txns.last_batch_index).find(|(own, _)| *own == position);
        Some((position, known.map(|(_, index)| index)))
    }

    /// The last entry after the stable position that is not aborted.
    pub(crate) fn last_unstable(&self) -> Option<Position> {
        let chain = self.ledger.chain();
        let last = self.txns.as_used()?.last_not_aborted(chain.last_confirmed(), chain)?;
        (last > self.stable_position()).then_some(last)
    }

    /// Removes the entries after the stable position from the result of a read.
    pub(crate) fn cut_unstable(&self, mut entries: Vec<Entry>) -> Vec<Entry> {
        if let Some(txns) = self.txns.as_used() {
            txns.cut_unstable(&mut entries);
        }
        entries
    }

    /// Whether the entry is aborted in all regions. One of another region is only hidden here.
    pub(crate) fn is_aborted_everywhere(&self, entry: &Entry) -> bool {
        let is_replicated = || StoredHead::decode(&entry.data.head).is_ok_and(|head| head.origin.is_some());
        self.is_aborted(entry.position) && (entry.position <= self.common_end() || !is_replicated())
    }

    /// Why the entry at `position` may not be shown, if so.
    pub(crate) fn hidden_reason(&self, position: Position) -> Option<String> {
        let txns = self.txns.as_used()?;
        if txns.is_aborted_at(position) {
            return Some(format!("Message not found: entry {position} belongs to an aborted transaction"));
        }
        txns.first_unstable().filter(|first| *first <= position)?;
        if txns.first_unconfirmed().is_some_and(|first| first <= position) {
            return Some(format!(
                "Message not found: entry {position} cannot be read until the standby regions have it"
            ));
        }
        let name =
            txns.oldest().map_or_else(|| "a transaction".to_owned(), |(open, _)| format!("transaction {}", open.txn));
        Some(format!("Message not found: entry {position} cannot be read until {name} ends"))
    }
}
