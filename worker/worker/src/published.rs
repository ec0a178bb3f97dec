//! Compares a copy's sequence numbers with those that its sources have committed. No later event reveals the loss of the last ones.

use crate::source_states::SourceState;
use crate::worker::Worker;
use client::error::ClientError;
use client::pulsar::Consumer;
use functions::positions;
use functions::sequence::{self, Sequences};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const OPEN_TIMEOUT: Duration = Duration::from_secs(2);

/// The sources and functions that publish to one reader.
#[derive(Default)]
pub(crate) struct Published(BTreeMap<String, Arc<SourceState>>);

impl Published {
    /// The number of committed events that the consumer will never get. `applied` must have all that it has returned, and moves
    /// past the missed ones.
    pub(crate) async fn missed(
        &mut self,
        worker: &Worker,
        consumer: &Consumer,
        partition: &str,
        applied: &mut Sequences,
    ) -> Result<u64, ClientError> {
        self.0.retain(|_, state| state.follower.is_open());
        let mut missed = 0u64;
        let mut published = Sequences::default();
        for (stream, last) in applied.streams() {
            let committed = self.last_number(worker, partition, stream).await.unwrap_or(0).max(last);
            published.follow(stream, committed);
            missed = missed.saturating_add(committed - last);
        }
        // Events are stored before their numbers commit, so the backlog is read second. It includes open transactions.
        let is_lost = missed > 0 && consumer.backlog_entries().await? == 0 && consumer.buffered_bytes() == 0;
        if is_lost {
            *applied = published;
        }
        Ok(if is_lost { missed } else { 0 })
    }

    /// It may be outdated, or unavailable until a later call.
    async fn last_number(&mut self, worker: &Worker, partition: &str, stream: &str) -> Option<u64> {
        let id = sequence::source_id(stream);
        if !self.0.contains_key(id) {
            let open = Box::pin(worker.sources.open(&worker.catalogs, &worker.region, id));
            let state = tokio::time::timeout(OPEN_TIMEOUT, open).await.ok()??;
            self.0.insert(id.to_owned(), state);
        }
        let SourceState { source, follower } = &**self.0.get(id)?;
        // The numbers of another region can arrive before its events.
        let local = sequence::stream(id, partition, &worker.region.position_writer(&source.name.namespace));
        stream.starts_with(&local).then(|| positions::last_number(&follower.rows.lock(), stream))
    }
}
