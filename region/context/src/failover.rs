//! What a shard knows of automatic failovers: its leases, and the standbys that receipts no longer wait for (ADR 0044).
//!
//! **Out of scope**  Keeping that up to date (`broker::replication::failover`).

use crate::BrokerContext;
use base::{NamespaceName, RegionName};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::{AutoFailover, PrimaryRecord};

#[derive(Debug, Default)]
pub struct FailoverView {
    /// The namespaces whose lease this shard holds during the current step.
    pub leased: BTreeSet<NamespaceName>,
    /// The standbys whose bar a majority has stored.
    pub barred: BTreeMap<NamespaceName, BTreeSet<RegionName>>,
    /// On a standby's gateway: why it does not replace a silent primary.
    pub blocked: BTreeMap<NamespaceName, String>,
}

impl BrokerContext {
    /// The running automatic failover of a namespace whose primary is this region.
    pub fn own_failover(&self, namespace: &NamespaceName) -> Option<&AutoFailover> {
        let record =
            self.primary_record(namespace).filter(|record| record.home.as_ref() == Some(&self.options.region_name));
        record?.running_failover()
    }

    /// Whether this region is the primary of a namespace, and must not serve it because another region may have been elected.
    pub fn is_fenced(&self, namespace: &NamespaceName) -> bool {
        self.primary_record(namespace).is_some_and(|record| self.lacks_lease(namespace, record))
    }

    pub(crate) fn lacks_lease(&self, namespace: &NamespaceName, record: &PrimaryRecord) -> bool {
        record.running_failover().is_some_and(AutoFailover::needs_lease)
            && record.home.as_ref() == Some(&self.options.region_name)
            && !self.failover.leased.contains(namespace)
            && !base::seeded::is_active("LeaseIgnored")
    }

    pub fn is_barred(&self, namespace: &NamespaceName, region: &RegionName) -> bool {
        self.failover.barred.get(namespace).is_some_and(|barred| barred.contains(region))
    }

    /// The registered witnesses.
    pub fn witnesses(&self) -> impl Iterator<Item = &RegionName> {
        self.directory.clusters().filter(|(_, data)| data.witness).map(|(name, _)| name)
    }
}
