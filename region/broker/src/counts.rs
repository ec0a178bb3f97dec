//! How many producers, consumers and connections a tenant has at other nodes, and when those hear of this one's.
//!
//! **What**  Nobody is asked before a client is let in: nodes tell each other of the tenants that have such limits, after each change and
//! at every beat. Clients that come to two nodes in the same moment can both get the last place.
//!
//! **Invariants**
//! - I1  what a node said counts until it is lost, or has been silent for [`SharedRate::HEARD_FOR`].
//!
//! **Not here**  This node's own (`usage`), the words (`limits::telling`).
//!
//! **Tests**  `session/tests/far_quotas.rs`.

use base::{Mono, NodeId, TenantName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::{Directory, Resource, SharedRate, Sharer};

pub(crate) const COUNTED: [Resource; 3] = [Resource::Producers, Resource::Consumers, Resource::Connections];
/// Changes are told no more often.
const TOLD_EVERY: Duration = Duration::from_millis(10);

type Heard = BTreeMap<(Resource, Sharer), (Mono, u32)>;

#[derive(Debug, Default)]
pub(crate) struct Counts {
    /// Tenants with such limits that have had a client here since the last beat.
    limited: BTreeSet<TenantName>,
    changed: BTreeSet<TenantName>,
    heard: BTreeMap<TenantName, Heard>,
    told_at: Mono,
    beat_due: Mono,
}

impl Counts {
    /// The tenant's record changed, or it gets a client.
    pub(crate) fn follow(&mut self, tenant: &TenantName, directory: &Directory) {
        let limits = directory.tenant(tenant).map(tenancy::TenantInfo::limits).unwrap_or_default();
        if COUNTED.iter().any(|what| limits.of(*what).is_some()) {
            self.limited.insert(tenant.clone());
            self.changed.insert(tenant.clone());
        } else {
            self.limited.remove(tenant);
        }
    }

    pub(crate) fn note_released(&mut self, tenant: &TenantName) {
        if self.limited.contains(tenant) {
            self.changed.insert(tenant.clone());
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        if !self.changed.is_empty() {
            return Some(self.told_at + TOLD_EVERY);
        }
        (!self.limited.is_empty() || !self.heard.is_empty()).then_some(self.beat_due)
    }

    /// The tenants of which the others are to hear now.
    pub(crate) fn take_due(&mut self, now: Mono, has_clients: impl Fn(&TenantName) -> bool) -> BTreeSet<TenantName> {
        let mut due = std::mem::take(&mut self.changed);
        self.told_at = now;
        if self.beat_due <= now {
            self.beat_due = now + SharedRate::BEAT;
            due.extend(self.limited.iter().cloned());
            self.limited.retain(has_clients);
            self.keep(|_, at| now.since(at) < SharedRate::HEARD_FOR); // I1
        }
        due
    }

    pub(crate) fn handle_count(&mut self, now: Mono, from: Sharer, tenant: TenantName, what: Resource, count: u32) {
        self.heard.entry(tenant).or_default().insert((what, from), (now, count));
    }

    /// Its clients come to the others now (I1).
    pub(crate) fn forget_node(&mut self, node: NodeId) {
        self.keep(|from, _| *from != (None, node));
    }

    pub(crate) fn elsewhere(&self, tenant: &TenantName, what: Resource) -> u32 {
        let heard = self.heard.get(tenant).into_iter().flatten().filter(|((counted, _), _)| *counted == what);
        heard.map(|(_, (_, count))| *count).fold(0, u32::saturating_add)
    }

    fn keep(&mut self, counts: impl Fn(&Sharer, Mono) -> bool) {
        self.heard.retain(|_, heard| {
            heard.retain(|(_, from), (at, _)| counts(from, *at));
            !heard.is_empty()
        });
    }
}
