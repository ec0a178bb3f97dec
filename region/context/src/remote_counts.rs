//! Per-tenant counts of producers, consumers and connections on other nodes, and the schedule for reporting this node's.
//!
//! Admission needs no round trip: nodes report the counts of limited tenants after each change and at every heartbeat. Clients
//! that reach two nodes at the same moment can therefore both get the last slot.
//!
//! **Invariants**
//! - I1  a node's report counts until the node is lost or has been silent for [`SharedRate::REPORT_TTL`].
//!
//! **Out of scope**  This node's own counts (`usage`), the report format (`limits::reporting`).
//!
//! **Tests**  `region/broker/src/session/tests/remote_quotas.rs`.

use base::{Mono, NodeId, TenantName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::{Directory, PeerId, Resource, SharedRate};

pub const COUNTED: [Resource; 3] = [Resource::Producers, Resource::Consumers, Resource::Connections];
/// Minimum interval between change reports.
const REPORT_INTERVAL: Duration = Duration::from_millis(10);

type Reports = BTreeMap<(Resource, PeerId), (Mono, u32)>;

#[derive(Debug, Default)]
pub struct RemoteCounts {
    /// Tenants with count limits that have had a client here since the last heartbeat.
    limited: BTreeSet<TenantName>,
    changed: BTreeSet<TenantName>,
    reports: BTreeMap<TenantName, Reports>,
    reported_at: Mono,
    heartbeat_due: Mono,
}

impl RemoteCounts {
    /// Called when the tenant's record changes or the tenant gets a client.
    pub fn track(&mut self, tenant: &TenantName, directory: &Directory) {
        let limits = directory.tenant(tenant).map(tenancy::TenantInfo::limits).unwrap_or_default();
        if COUNTED.iter().any(|resource| limits.of(*resource).is_some()) {
            self.limited.insert(tenant.clone());
            self.changed.insert(tenant.clone());
        } else {
            self.limited.remove(tenant);
        }
    }

    pub fn record_released(&mut self, tenant: &TenantName) {
        if self.limited.contains(tenant) {
            self.changed.insert(tenant.clone());
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        if !self.changed.is_empty() {
            return Some(self.reported_at + REPORT_INTERVAL);
        }
        (!self.limited.is_empty() || !self.reports.is_empty()).then_some(self.heartbeat_due)
    }

    /// The tenants whose counts are due to be reported.
    pub fn take_due(&mut self, now: Mono, has_clients: impl Fn(&TenantName) -> bool) -> BTreeSet<TenantName> {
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

    pub fn handle_count(&mut self, now: Mono, from: PeerId, tenant: TenantName, resource: Resource, count: u32) {
        self.reports.entry(tenant).or_default().insert((resource, from), (now, count));
    }

    /// Drops a lost node's counts, since its clients now reconnect to other nodes (I1).
    pub fn forget_node(&mut self, node: NodeId) {
        self.retain(|from, _| from.0.is_some() || from.1.node() != node);
    }

    pub fn elsewhere(&self, tenant: &TenantName, resource: Resource) -> u32 {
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
