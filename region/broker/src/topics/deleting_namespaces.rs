//! Namespaces that are being deleted with their topics.
//!
//! Clients of a deleted topic reconnect at once and would recreate it, so the namespace would never become empty. The deleting
//! node owns all of the namespace's active bundles and rejects clients meanwhile.
//!
//! **Invariants**
//! - I1  a deletion that makes no progress for [`CLOSED_FOR`] stops blocking clients.
//!
//! **Tests**  `session/tests/storms.rs`.

use api::event::{BrokerError, ErrorCode};
use base::{Mono, NamespaceName};
use std::collections::BTreeMap;
use std::time::Duration;

const CLOSED_FOR: Duration = Duration::from_secs(10);

/// The time until which each namespace rejects clients.
#[derive(Debug, Default)]
pub(crate) struct DeletingNamespaces(BTreeMap<NamespaceName, Mono>);

impl DeletingNamespaces {
    pub(crate) fn begin(&mut self, now: Mono, namespace: NamespaceName) {
        self.0.retain(|_, until| now < *until);
        self.0.insert(namespace, now + CLOSED_FOR);
    }

    /// Records that one of the namespace's topics was deleted.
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
