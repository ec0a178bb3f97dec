//! Waits for the transactions that are open at a backup's cut.
//!
//! An open transaction holds back all later entries of its topic, also acknowledged ones. Without the wait, a backup could have
//! the acknowledgement of an input and lack its committed output.
//!
//! **Tests**  `chaos/live/python/transactions/backup.py`.

use super::cut::LogSnapshot;
use super::region::{REQUESTS_MAX, Region};
use base::TopicName;
use client::clock;
use exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::BTreeMap;
use std::time::Duration;

/// The default timeout of a transaction.
const WAIT: Duration = Duration::from_secs(60);
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// Updates the snapshots with the outcomes of their transactions. One that stays open ends its log; the result has a note on each.
pub(super) async fn await_outcomes(
    region: &Region,
    snapshots: &mut BTreeMap<TopicName, LogSnapshot>,
) -> Result<Vec<String>, Failure> {
    let (started, mut pause) = (clock::now(), FIRST_PAUSE);
    while clock::now() - started < WAIT && snapshots.values().any(LogSnapshot::has_open_transaction) {
        tokio::time::sleep(pause).await;
        if pause < PAUSE_MAX && pause * 2 >= PAUSE_MAX {
            super::note(&format!("waiting up to {} s for open transactions", WAIT.as_secs()));
        }
        pause = PAUSE_MAX.min(pause * 2);
        let open = snapshots.iter_mut().filter(|(_, snapshot)| snapshot.has_open_transaction());
        let updates = stream::iter(open).map(async |(name, snapshot)| {
            match region.snapshot(name).await?.filter(|now| now.created_ms == snapshot.created_ms) {
                Some(now) => (snapshot.stable, snapshot.aborted) = (now.stable, now.aborted),
                None => snapshot.stable = None, // The topic was deleted, which the copy notices.
            }
            Ok::<_, Failure>(())
        });
        updates.buffer_unordered(REQUESTS_MAX).try_collect::<()>().await?;
    }
    let dropped = snapshots.iter_mut().map(|(name, snapshot)| (name, snapshot.end_at_stable()));
    let note = |(name, entries)| {
        let (entries, seconds) = (parity::pluralize(entries, "entry"), WAIT.as_secs());
        format!("{name} lacks its last {entries}: a transaction that holds them back did not end within {seconds} s")
    };
    Ok(dropped.filter(|(_, entries)| *entries > 0).map(note).collect())
}
