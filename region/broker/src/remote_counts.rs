//! How many producers, consumers and connections a tenant has at other nodes, and when those hear of this one's.
//!
//! **What**  Nobody is asked before a client is let in: nodes tell each other of the tenants that have such limits, after each change and
//! at every beat. Clients that come to two nodes in the same moment can both get the last place.
//!
//! **Invariants**
//! - I1  what a node said counts until it is lost, or has been silent for [`SharedRate::REPORT_TTL`].
//!
//! **Not here**  This node's own (`usage`), the words (`limits::telling`).
//!
//! **Tests**  `session/tests/far_quotas.rs`.

use base::{Mono, NodeId, TenantName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::{Directory, PeerId, Resource, SharedRate};

pub(crate) const COUNTED: [Resource; 3] = [Resource::Producers, Resource::Consumers, Resource::Connections];
/// Changes are told no more often.
const REPORT_INTERVAL: Duration = Duration::from_millis(10);

type Reports = BTreeMap<(Resource, PeerId), (Mono, u32)>;

#[derive(Debug, Default)]
pub(crate) struct RemoteCounts {
    /// Tenants with such limits that have had a client here since the last beat.
    limited: BTreeSet<TenantName>,
    changed: BTreeSet<TenantName>,
    reports: BTreeMap<TenantName, Reports>,
    reported_at: Mono,
    heartbeat_due: Mono,
}

impl RemoteCounts {
    /// The tenant's record changed, or it gets a client.
    pub(crate) fn track(&mut self, tenant: &TenantName, directory: &Directory) {
        let limits = directory.tenant(tenant).map(tenancy::TenantInfo::limits).unwrap_or_default();
        if COUNTED.iter().any(|resource| limits.of(*resource).is_some()) {
            self.limited.insert(tenant.clone());
            self.changed.insert(tenant.clone());
        } else {
            self.limited.remove(tenant);
        }
    }

    pub(crate) fn record_released(&mut self, tenant: &TenantName) {
        if self.limited.contains(tenant) {
            self.changed.insert(tenant.clone());
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        if !self.changed.is_empty() {
            return Some(self.reported_at + REPORT_INTERVAL);
        }
        (!self.limited.is_empty() || !self.reports.is_empty()).then_some(self.heartbeat_due)
    }

    /// The tenants of which the others are to hear now.
    pub(crate) fn take_due(&mut self, now: Mono, has_clients: impl Fn(&TenantName) -> bool) -> BTreeSet<TenantName> {
        let mut due = std::mem::take(&mut self.changed);
        self.reported_at = now;
        if self.heartbeat_due <= now {
            self.heartbeat_due = now + SharedRate::REPORT_INTERVAL;
            due.extend(self.limited.iter().cloned());
            self.limited.retain(has_clients);
            self.retain(|_, at| now.since(at) < SharedRate::REPORT_TTL); // I1
        }
        due
    }

    pub(crate) fn handle_count(&mut self, now: Mono, from: PeerId, tenant: TenantName, resource: Resource, count: u32) {
        self.reports.entry(tenant).or_default().insert((resource, from), (now, count));
    }

    /// Its clients come to the others now (I1).
    pub(crate) fn forget_node(&mut self, node: NodeId) {
        self.retain(|from, _| *from != (None, node));
    }

    pub(crate) fn elsewhere(&self, tenant: &TenantName, resource: Resource) -> u32 {
        let reports = self.reports.get(tenant).into_iter().flatten().filter(|((counted, _), _)| *counted == resource);
        reports.map(|(_, (_, count))| *count).fold(0, u32::saturating_add)
    }

    fn retain(&mut self, counts: impl Fn(&PeerId, Mono) -> bool) {
        self.reports.retain(|_, reports| {
            reports.retain(|(_, from), (at, _)| counts(from, *at));
            !reports.is_empty()
        });
    }
}
