//! Transactions at a backup's cut: waits for those that are open, and finds those that it has only in part.
//!
//! An open transaction holds back all later entries of its topic, also acknowledged ones. Without the wait, a backup could have
//! the acknowledgement of an input and lack its committed output.
//!
//! A transaction that is open during the cut can also have entries after the end of a log. Its other entries are then excluded. It
//! was not committed at the first pass, so the backup has none of its acknowledgements, and no consumer had got its messages.
//!
//! **Tests**  `chaos/live/python/transactions/backup.py`.

use super::cut::LogSnapshot;
use super::manifest::{Log, Run};
use super::missing::Omission;
use super::reader::Reader;
use super::region::{REQUESTS_MAX, Region, in_topic};
use base::{Backoff, Position, TopicName, TxnId};
use client::clock;
use client::exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The default timeout of a transaction.
pub(super) const WAIT: Duration = Duration::from_secs(60);
const BACKOFF: Backoff = Backoff::from_millis(50, 2_000);
/// About three seconds.
const POLLS_BEFORE_NOTE: u32 = 6;

pub(super) type Snapshots = BTreeMap<TopicName, LogSnapshot>;
/// The entries of committed transactions in each log, in order.
pub(super) type Committed = BTreeMap<TopicName, Vec<(TxnId, Run)>>;

/// Updates the snapshots with the outcomes of their transactions. One that stays open ends its log, which the result reports.
pub(super) async fn await_outcomes(
    region: &Region,
    snapshots: &mut Snapshots,
    wait: Duration,
) -> Result<Vec<Omission>, Failure> {
    let started = clock::now();
    let mut polls = 0;
    while clock::now() - started < wait && snapshots.values().any(LogSnapshot::has_open_transaction) {
        tokio::time::sleep(BACKOFF.record_failure(&mut polls)).await;
        if polls == POLLS_BEFORE_NOTE {
            super::note(&format!("waiting up to {} s for open transactions", WAIT.as_secs()));
        }
        let open = snapshots.iter_mut().filter(|(_, snapshot)| snapshot.has_open_transaction());
        let updates = stream::iter(open).map(async |(name, snapshot)| {
            match region.snapshot(name).await?.filter(|now| now.created_ms == snapshot.created_ms) {
                Some(now) => {
                    snapshot.stable = now.stable;
                    snapshot.aborted = now.aborted;
                }
                None => snapshot.stable = None, // The topic was deleted, which the copy notices.
            }
            Ok::<_, Failure>(())
        });
        updates.buffer_unordered(REQUESTS_MAX).try_collect::<()>().await?;
    }
    let dropped = snapshots.iter_mut().map(|(name, snapshot)| (name, snapshot.end_at_stable()));
    let note = |(name, entries): (&TopicName, u64)| {
        let entries = parity::pluralize(entries, "entry");
        let seconds = WAIT.as_secs();
        let cause = format!("a transaction that holds them back did not end within {seconds} s");
        Omission::of(
            name,
            format!("{name} lacks its last {entries}, which may be parts of committed transactions: {cause}"),
        )
    };
    Ok(dropped.filter(|(_, entries)| *entries > 0).map(note).collect())
}

/// Reads what `later` has after the last entry that `earlier` could deliver. Only logs that have grown are read.
pub(super) async fn committed_between(
    region: &Region,
    earlier: &Snapshots,
    later: &Snapshots,
) -> Result<Committed, Failure> {
    let reads = stream::iter(later).map(async |(name, snapshot)| {
        let before = earlier.get(name).filter(|before| before.created_ms == snapshot.created_ms);
        let after =
            before.and_then(|before| before.stable.map_or_else(|| before.end(), |at| before.end().min(Some(at))));
        let mut reader = Reader::new(region, name, snapshot, snapshot.spans_after(after));
        let mut runs = Vec::new();
        while let Some(entry) = Box::pin(reader.next()).await.map_err(in_topic(name))? {
            entry.row.and_then(|row| row.txn).into_iter().for_each(|txn| push(&mut runs, txn, entry.position));
        }
        Ok::<_, Failure>((name.clone(), runs))
    });
    let mut all: Committed = reads.buffer_unordered(region.jobs).try_collect().await?;
    all.retain(|_, runs| !runs.is_empty());
    Ok(all)
}

fn push(runs: &mut Vec<(TxnId, Run)>, txn: TxnId, at: Position) {
    match runs.last_mut() {
        Some((own, (ledger, _, last))) if *own == txn && Position::new(*ledger, *last).next() == at => *last += 1,
        _ => runs.push((txn, (at.ledger, at.entry.0, at.entry.0))),
    }
}

/// Keeps the entries of the transactions that `tail` has too.
pub(super) fn continued_in(mut inside: Committed, tail: &Committed) -> Committed {
    let continued: BTreeSet<TxnId> = tail.values().flatten().map(|(txn, _)| *txn).collect();
    inside.values_mut().for_each(|runs| runs.retain(|(txn, _)| continued.contains(txn)));
    inside
}

/// Excludes these entries, unless a compaction has passed one: the value that it replaced may be gone.
pub(super) fn exclude(partial: &Committed, logs: &mut BTreeMap<TopicName, Log>) -> Option<Omission> {
    let is_compacted = |(name, runs): (&TopicName, &Vec<(TxnId, Run)>)| {
        let horizon = logs.get(name).and_then(|log| log.horizon);
        runs.first().is_some_and(|&(_, (ledger, first, _))| horizon >= Some(Position::new(ledger, first)))
    };
    if partial.iter().any(is_compacted) {
        return Some(may_be_partial("a topic was compacted meanwhile"));
    }
    for (name, log) in logs {
        log.excluded = partial.get(name).into_iter().flatten().map(|(_, run)| *run).collect();
    }
    None
}

pub(super) fn may_be_partial(cause: &str) -> Omission {
    Omission::general(format!("transactions that committed during the backup may be included in part: {cause}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::topic;
    use base::LedgerId;

    fn at(entry: i64) -> Position {
        Position::new(LedgerId(7), entry)
    }

    /// The sequence number of the transaction of each entry, from entry 0 on.
    fn log(name: &str, txns: &[u64]) -> (TopicName, Vec<(TxnId, Run)>) {
        let mut runs = Vec::new();
        (0..).zip(txns).for_each(|(entry, &sequence)| push(&mut runs, TxnId { coordinator: 0, sequence }, at(entry)));
        (topic(name), runs)
    }

    #[test]
    fn a_transaction_that_continues_after_any_end_is_excluded_from_all_logs_or_reported() {
        let partial = continued_in([log("a", &[1, 2, 2, 3, 2]), log("b", &[3, 2])].into(), &[log("c", &[2, 4])].into());
        let mut logs: BTreeMap<_, _> = ["a", "b"].map(|name| (topic(name), Log::default())).into();
        let mut compacted = logs.clone();
        assert_eq!(exclude(&partial, &mut logs), None);
        let excluded = |name| (0..6).filter(|entry| logs[&topic(name)].excludes(at(*entry))).collect::<Vec<_>>();
        assert_eq!((excluded("a"), excluded("b")), (vec![1, 2, 4], vec![1]));
        compacted.get_mut(&topic("b")).unwrap().horizon = Some(at(1));
        assert!(exclude(&partial, &mut compacted).is_some() && compacted.values().all(|log| log.excluded.is_empty()));
    }
}
