//! Reads an uploaded ledger back, before its replicas are deleted.

use super::env::{Env, Outcome, Task};
use crate::call::{Event, MetaCall};
use base::{Mono, RequestId};
use meta_api::{MetaRequest, MetaResponse};
use offload::{Job, Location, OffloadResponse, StoreError, StoreErrorKind, StoreRequest, keys};
use std::sync::Arc;

#[derive(Debug)]
enum State {
    Loading(MetaCall),
    Reading { id: RequestId, location: Arc<Location>, version: u64 },
}

#[derive(Debug)]
pub(super) struct Verification {
    job: Job,
    state: State,
}

impl Verification {
    pub(super) fn start(job: Job, env: &mut Env<'_>) -> Self {
        let call = MetaCall::start(MetaRequest::Get { key: keys::location(job.description.ledger) }, env);
        Self { job, state: State::Loading(call) }
    }

    /// False once the verification has ended.
    pub(super) fn handle(&mut self, event: &Event, env: &mut Env<'_>) -> bool {
        let ledger = self.job.description.ledger;
        let outcome = match (&mut self.state, event) {
            (State::Loading(call), _) => match call.poll(event, env) {
                None => return true,
                Some(MetaResponse::Value(Some(stored))) => match self.decode(&stored.value) {
                    Some(location) => {
                        let id = env.store(StoreRequest::Verify(Arc::clone(&location)));
                        self.state = State::Reading { id, location, version: stored.version };
                        return true;
                    }
                    None => Outcome::Done(ledger, Err(StoreError::unavailable("its location record is damaged"))),
                },
                Some(_) => Outcome::Again(Task::new(self.job.clone())),
            },
            (State::Reading { id: sent, location, version }, Event::Store(id, result)) if id == sent => match result {
                Ok(_) => Outcome::Done(ledger, Ok(OffloadResponse::Verified { version: *version })),
                Err(error) if error.kind == StoreErrorKind::Damaged => {
                    let replaces = Some((Location::clone(location), *version));
                    Outcome::Damaged(Task { replaces, ..Task::new(self.job.clone()) }, error.message.clone())
                }
                Err(error) => Outcome::Done(ledger, Err(error.clone())),
            },
            (State::Reading { .. }, _) => return true,
        };
        env.outcomes.push(outcome);
        false
    }

    /// A stored location, if it has exactly the ledger's entries.
    fn decode(&self, stored: &[u8]) -> Option<Arc<Location>> {
        let location: Location = serde_json::from_slice(stored).ok()?;
        let follow = |next, extent: &offload::Extent| (extent.first_entry == next).then(|| next + extent.entries);
        let entries = location.extents.iter().try_fold(0, follow)?;
        (entries == self.job.description.entries).then(|| Arc::new(location))
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        if let State::Loading(call) = &self.state { Some(call.due) } else { None }
    }
}
