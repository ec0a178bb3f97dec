//! Namespaces that are being deleted with their topics.
//!
//! **What**  Clients of a deleted topic come back at once and would create it again, so that the namespace is never empty. The node that
//! deletes serves all bundles of the namespace that are in use, and lets nobody in meanwhile.
//!
//! **Invariants**
//! - I1  a deletion that makes no progress for [`CLOSED_FOR`] keeps nobody out.
//!
//! **Tests**  `session/tests/storms.rs`.

use crate::event::{BrokerError, ErrorCode};
use base::{Mono, NamespaceName};
use std::collections::BTreeMap;
use std::time::Duration;

const CLOSED_FOR: Duration = Duration::from_secs(10);

/// Until when each is closed.
#[derive(Debug, Default)]
pub(crate) struct DeletingNamespaces(BTreeMap<NamespaceName, Mono>);

impl DeletingNamespaces {
    pub(crate) fn begin(&mut self, now: Mono, namespace: NamespaceName) {
        self.0.retain(|_, until| now < *until);
        self.0.insert(namespace, now + CLOSED_FOR);
    }

    /// One of its topics is gone.
    pub(crate) fn record_progress(&mut self, now: Mono, namespace: &NamespaceName) {
        if let Some(until) = self.0.get_mut(namespace).filter(|until| now < **until) {
            *until = now + CLOSED_FOR;
        }
    }

    pub(crate) fn end(&mut self, namespace: &NamespaceName) {
        self.0.remove(namespace);
    }

    /// # Errors
    /// The namespace is being deleted (I1).
    pub(crate) fn require_open(&self, now: Mono, namespace: &NamespaceName) -> Result<(), BrokerError> {
        match self.0.get(namespace) {
            Some(until) if now < *until => {
                Err((ErrorCode::NotReady, format!("namespace {namespace} is being deleted")))
            }
            Some(_) | None => Ok(()),
        }
    }
}
