//! Reads the sequence numbers that sources have committed.

use crate::catalog::Catalogs;
use crate::follower::Follower;
use crate::region::Region;
use functions::catalog::Function;
use functions::name::SystemTopic;
use functions::positions::SEQUENCES;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use tokio::sync::Mutex;

/// The state of each source, by its ID. All copies on a worker share one reader of it.
#[derive(Default)]
pub(crate) struct SourceStates(Mutex<BTreeMap<String, Weak<SourceState>>>);

pub(crate) struct SourceState {
    pub source: Arc<Function>,
    pub follower: Follower,
}

impl SourceStates {
    pub(crate) async fn open(&self, catalogs: &Catalogs, region: &Region, id: &str) -> Option<Arc<SourceState>> {
        let (catalog, source) = catalogs.all(region).into_iter().find_map(|catalog| {
            let source = catalog.functions().into_iter().find(|source| source.record.id == id)?;
            Some((catalog, source))
        })?;
        let mut states = self.0.lock().await;
        states.retain(|_, state| state.upgrade().is_some_and(|state| state.follower.is_open()));
        if let Some(state) = states.get(id).and_then(Weak::upgrade) {
            return Some(state);
        }
        let topic = SystemTopic::state(&source.name.namespace, id);
        let bytes_max = source.spec.limits.memory_bytes;
        let follower = Follower::open(&catalog.client, &topic, SEQUENCES.to_owned(), bytes_max).await.ok()?;
        let state = Arc::new(SourceState { source, follower });
        states.insert(id.to_owned(), Arc::downgrade(&state));
        Some(state)
    }
}
