//! The rules of a region that has started on empty or old disks, in the namespaces that it has marked for that (`primary` I3).
//!
//! **Out of scope**  Noticing empty disks (`server::emptied`); removing the mark (`broker::replication::failover::rebuilds`).
//!
//! **Tests**  `region/broker/src/topic_tests/auto_failover/rebuilds.rs`.

use crate::BrokerContext;
use crate::primary::Routing;
use base::{Mono, NamespaceName, RegionName, TenantName};
use meta_api::Write;
use parity::{NamespaceInventory, StateKind};
use std::collections::BTreeSet;
use tenancy::{PrimaryRecord, keys};

pub fn mark(namespace: &NamespaceName) -> Write {
    Write::Put { key: keys::emptied_key(namespace), value: "true".into() }
}

impl BrokerContext {
    /// Whether this region had the tenant before it lost its disks. One that was restored from its bucket does not rejoin its peers.
    pub fn has_lost_tenant(&self, tenant: &TenantName) -> bool {
        self.emptied.iter().any(|namespace| namespace.tenant() == tenant && !self.is_from_bucket(namespace))
    }

    fn is_from_bucket(&self, namespace: &NamespaceName) -> bool {
        self.directory.namespace_record(namespace).is_some_and(|record| !record.former_peers.is_empty())
    }

    /// The error text for a missing topic, if this region was the namespace's primary and has lost its data. Another region may
    /// still have the topic, so the response must not be "not found".
    pub fn lost_topics_reason(&self, namespace: &NamespaceName) -> Option<String> {
        let is_lost = self.consumer_routing(namespace) == Routing::Emptied && !self.is_from_bucket(namespace);
        is_lost.then(|| Routing::Emptied.reason(namespace, true))
    }

    /// Like [`Self::lost_topics_reason`], but also while this region is copying the namespace from its new primary.
    pub fn missing_data_reason(&self, namespace: &NamespaceName) -> Option<String> {
        if !self.emptied.contains(namespace) || self.is_from_bucket(namespace) {
            return None;
        }
        match self.consumer_routing(namespace) {
            Routing::Remote(primary) => Some(format!(
                "this region has started on old or empty disks, and is still copying namespace {namespace}: ask region {primary}"
            )),
            _ => self.lost_topics_reason(namespace),
        }
    }

    /// Whether a record that is newer than the stored one shows that this region is the primary, and has lost its own writes.
    pub fn has_lost_record(&self, namespace: &NamespaceName, newer: &PrimaryRecord) -> bool {
        let own = Some(&self.options.region_name);
        // Only the primary changes a record without a step.
        let version = |record: &PrimaryRecord| (record.term, record.step, record.writer.clone());
        let stored = self.directory.primary(namespace);
        let has_same_step = stored.is_some_and(|stored| version(stored) == version(newer));
        // The target of a switchover has followed the tenure before it.
        let copies = stored.and_then(|stored| stored.copies.zip(newer.copies));
        let has_missed_move = copies.is_some_and(|(stored, newer)| newer.skips_a_move_since(stored));
        let was_known = newer.writer.as_ref() == own || has_same_step || has_missed_move;
        newer.copies.is_some() && newer.home.as_ref() == own && was_known
    }

    /// # Errors
    /// The reason why this region takes no link of a marked namespace from that region yet.
    pub fn admit_rebuild(&self, now: Mono, namespace: &NamespaceName, from: &RegionName) -> Result<(), String> {
        if !self.emptied.contains(namespace) {
            return Ok(());
        }
        let own = &self.options.region_name;
        if self.consumer_routing(namespace) == Routing::Emptied {
            return Err(format!(
                "region {own} has lost its data of namespace {namespace}, and waits for a new primary"
            ));
        }

        // The region has also lost the tenant's key, and would store its messages in plaintext.
        let Some(theirs) = self.inventories.get(now, namespace, from) else {
            return Err(format!("region {own} waits for the state of namespace {namespace} in region {from}"));
        };
        if is_encrypted(&theirs.namespace) && self.keyring.tenant(namespace.tenant()).is_none() {
            return Err(format!(
                "region {own} has no key of tenant {}, and creates one once all its nodes have a master key",
                namespace.tenant()
            ));
        }
        Ok(())
    }

    /// The tenants of the marked namespaces that another region encrypts.
    pub fn lost_encrypted_tenants(&self) -> BTreeSet<&TenantName> {
        let lost = self.inventories.namespaces().filter(|theirs| self.emptied.contains(&theirs.name));
        lost.filter(|theirs| is_encrypted(theirs)).map(|theirs| theirs.name.tenant()).collect()
    }
}

fn is_encrypted(namespace: &NamespaceInventory) -> bool {
    namespace.needs.iter().any(|needed| needed.0 == StateKind::Keys)
}
