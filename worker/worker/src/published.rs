//! Compares a copy's sequence numbers with those that its sources have committed. No later event reveals the loss of the last ones.

use crate::follower::Follower;
use crate::worker::Worker;
use client::error::ClientError;
use client::pulsar::Consumer;
use functions::catalog::Function;
use functions::name::SystemTopic;
use functions::positions::{self, SEQUENCES};
use functions::sequence::{self, Sequences};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::Mutex;

const OPEN_TIMEOUT: Duration = Duration::from_secs(2);

/// The state of each source, by its ID. All copies on a worker share one reader of it.
#[derive(Default)]
pub(crate) struct SourceStates(Mutex<BTreeMap<String, Weak<SourceState>>>);

struct SourceState {
    source: Arc<Function>,
    follower: Follower,
}

impl SourceStates {
    async fn open(&self, worker: &Worker, id: &str) -> Option<Arc<SourceState>> {
        let (catalog, source) = worker.catalogs.all(&worker.region).into_iter().find_map(|catalog| {
            let source = catalog.functions().into_iter().find(|source| source.record.id == id)?;
            Some((catalog, source))
        })?;
        let mut states = self.0.lock().await;
        states.retain(|_, state| state.upgrade().is_some_and(|state| state.follower.is_open()));
        if let Some(state) = states.get(id).and_then(Weak::upgrade) {
            return Some(state);
        }
        let (topic, bytes_max) = (SystemTopic::state(&source.name.namespace, id), source.spec.limits.memory_bytes);
        let follower = Follower::open(&catalog.client, &topic, SEQUENCES.to_owned(), bytes_max).await.ok()?;
        let state = Arc::new(SourceState { source, follower });
        states.insert(id.to_owned(), Arc::downgrade(&state));
        Some(state)
    }
}

/// The sources of one copy.
#[derive(Default)]
pub(crate) struct Published(BTreeMap<String, Arc<SourceState>>);

impl Published {
    /// The number of committed events that the consumer will never get. `applied` must have all that it has returned.
    pub(crate) async fn missed(
        &mut self,
        worker: &Worker,
        consumer: &Consumer,
        partition: &str,
        applied: &Sequences,
    ) -> Result<u64, ClientError> {
        self.0.retain(|_, state| state.follower.is_open());
        let mut missed = 0;
        for (stream, last) in applied.streams() {
            missed += self.last_number(worker, partition, stream).await.unwrap_or(0).saturating_sub(last);
        }
        // Events are stored before their numbers commit, so the backlog is read second. It includes open transactions.
        let is_lost = missed > 0 && consumer.backlog_entries().await? == 0 && consumer.buffered_bytes() == 0;
        Ok(if is_lost { missed } else { 0 })
    }

    /// It may be outdated, or unavailable until a later call.
    async fn last_number(&mut self, worker: &Worker, partition: &str, stream: &str) -> Option<u64> {
        let id = sequence::source_id(stream);
        if !self.0.contains_key(id) {
            let state = tokio::time::timeout(OPEN_TIMEOUT, Box::pin(worker.sources.open(worker, id))).await.ok()??;
            self.0.insert(id.to_owned(), state);
        }
        let SourceState { source, follower } = &**self.0.get(id)?;
        // The numbers of another region can arrive before its events.
        let local = sequence::stream(id, partition, &worker.region.position_writer(&source.name.namespace));
        (stream == local).then(|| positions::last_number(&follower.rows.lock(), stream))
    }
}
