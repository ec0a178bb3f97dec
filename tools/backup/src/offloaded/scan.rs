//! Learns from a topic's entries in the journals which transactions they belong to, and which offsets its gaps have.
//!
//! The region reads them, because only it can decrypt them. It changes nothing.

use super::ledger::{Ledger, Stored};
use super::logs::join_runs;
use super::pieces::Pieces;
use super::requests::{Requests, Stop};
use base::{Loss, Position, TxnId};
use offload::LedgerDescription;
use offload::checkpoint::{Image, TopicState};
use offload::journal::{Copied, CopyRequest, CopyTarget};
use serde_json::Value;
use std::ops::Range;

#[derive(Debug)]
pub(super) struct Scan<'a> {
    pub(super) requests: Requests<'a>,
    pub(super) image: &'a Image,
    pub(super) state: Option<&'a TopicState>,
    pub(super) tenant_key: Option<Value>,
}

impl Scan<'_> {
    /// Hides the transactions without a known commit. Returns each gap with Kafka's offsets in it.
    pub(super) async fn run(&self, ledgers: &mut [Ledger]) -> Result<Vec<(Loss, String)>, Stop> {
        let mut gaps = Vec::new();
        for Ledger { description, stored, undecided } in ledgers {
            let Stored::Journal(pieces) = stored else { continue };
            let mut runs = Vec::new();
            for (entries, pieces) in pieces.split(&unstable_entries(description, self.state)) {
                let request = CopyRequest::new(description, entries, pieces, CopyTarget::Scan);
                let Copied::Transactions(found) = self.send(request).await? else {
                    return Err(self.requests.unexpected());
                };
                runs.extend(found);
            }
            *undecided = hide_undecided(description, &runs, self.state, self.image);
            for loss in &description.lost {
                gaps.extend(self.describe_offsets(description, pieces, loss).await?.map(|text| (*loss, text)));
            }
        }
        Ok(gaps)
    }

    async fn send(&self, request: CopyRequest) -> Result<Copied, Stop> {
        self.requests.copy(&CopyRequest { tenant_key: self.tenant_key.clone(), ..request }).await
    }

    async fn describe_offsets(
        &self,
        description: &LedgerDescription,
        pieces: &Pieces,
        loss: &Loss,
    ) -> Result<Option<String>, Stop> {
        let first = match loss.first_entry.checked_sub(1) {
            Some(before) => self.offsets_of(description, pieces, before).await?.map(|offsets| offsets.end),
            None => description.first_index,
        };
        let after = self.offsets_of(description, pieces, loss.entries().end).await?;
        let next = after.map(|offsets| offsets.start).or(loss.next_offset);
        Ok(first.map(|first| match next {
            Some(next) => format!("Kafka's offsets {first} to {}", next.saturating_sub(1)),
            None => format!("Kafka's offsets from {first} on"),
        }))
    }

    /// `None` if the ledger lacks this entry.
    async fn offsets_of(
        &self,
        description: &LedgerDescription,
        pieces: &Pieces,
        entry: u64,
    ) -> Result<Option<Range<u64>>, Stop> {
        if entry >= description.entries || description.loss_of(entry).is_some() {
            return Ok(None);
        }
        let Some((entries, pieces)) = pieces.split(&(entry..entry + 1)).pop() else { return Ok(None) };
        let request = CopyRequest::new(description, entries, pieces, CopyTarget::Offsets);
        match self.send(request).await? {
            Copied::Offsets(offsets) => Ok(Some(offsets)),
            _ => Err(self.requests.unexpected()),
        }
    }
}

/// The entries of a ledger in a journal that may belong to a transaction of which the saved state has no outcome.
pub(super) fn unstable_entries(description: &LedgerDescription, state: Option<&TopicState>) -> Range<u64> {
    let stable = state.map_or(Position::EARLIEST, |state| state.stable);
    description.entries_up_to(stable)..description.entries
}

/// Hides those runs of transactions whose commit is not known (`logs` I3). Returns how many entries that are, without those known to be
/// aborted.
pub(super) fn hide_undecided(
    description: &mut LedgerDescription,
    runs: &[(TxnId, i64, i64)],
    state: Option<&TopicState>,
    image: &Image,
) -> u64 {
    let size = |runs: &[(i64, i64)]| runs.iter().map(|(first, last)| (last - first + 1).cast_unsigned()).sum::<u64>();
    let has_ended = |txn: &TxnId, first: i64| {
        let is_known = |state: &TopicState| first.cast_unsigned() < description.entries_up_to(state.last);
        state.is_some_and(|state| is_known(state) && !state.open.contains(txn))
    };
    let undecided = runs.iter().filter(|(txn, first, _)| !has_ended(txn, *first) && !image.is_committed(*txn));
    let mut aborted = description.topic.aborted.clone();
    let before = size(&aborted);
    aborted.extend(undecided.map(|(_, first, last)| (*first, *last)));
    description.topic.aborted = join_runs(aborted);
    size(&description.topic.aborted) - before
}
