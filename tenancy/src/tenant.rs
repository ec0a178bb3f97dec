//! The tenant record: admin roles, allowed clusters and quotas.
//!
//! Pulsar's TenantInfo plus Meridian's optional limits, which are omitted from the JSON while unset, so that Pulsar's tools read
//! back what they know.

use crate::field_merge::{FieldVersion, FieldVersions, MergeMode, merge};
use crate::lenient;
use crate::lineage::{Lineage, Predecessor};
use crate::local_settings::{PolicyScope, is_local};
use crate::rates::{DispatchRate, PublishRate};
use crate::role_quotas::RoleQuotas;
use crate::usage::TenantLimits;
use crate::values::PolicyError;
use base::RegionName;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

const WEIGHT_MAX: u32 = 1_000;
const BURST_SECONDS_MAX: u32 = 60;

/// The metadata record of a tenant.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct TenantInfo {
    #[serde(deserialize_with = "lenient::or_default")]
    pub admin_roles: BTreeSet<String>,
    #[serde(deserialize_with = "lenient::or_default")]
    pub allowed_clusters: BTreeSet<RegionName>,
    /// What all of the tenant's producers together may publish in this region.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub publish_rate: Option<PublishRate>,
    /// What all of the tenant's consumers together are sent in this region.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dispatch_rate: Option<DispatchRate>,
    /// What all of the tenant's topics together send from this region to others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replication_rate: Option<DispatchRate>,
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_topics: Option<u32>,
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_producers: Option<u32>,
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_consumers: Option<u32>,
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_connections: Option<u32>,
    /// The users that its admins may create; [`crate::USERS_DEFAULT_MAX`] if unset.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_users: Option<u32>,
    /// In all of its namespaces; [`crate::acl::ACLS_DEFAULT_MAX`] if unset.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_acls: Option<u32>,
    /// Storage quota for all its topics in this region, counting one replica.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_stored_bytes: Option<u64>,
    /// Memory of its state and clients on each node; a share of the node's limit if unset ([`crate::accounts`]).
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_memory_bytes: Option<u64>,
    /// CPU of all its function instances, in thousandths of a core. Workers enforce this and the next.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_function_cpu_millis: Option<u64>,
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_function_memory_bytes: Option<u64>,
    /// This and the next two limit the SQL queries of its topics, in place of a worker's defaults.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_sql_memory_bytes: Option<u64>,
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_sql_seconds: Option<u32>,
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_sql_queries: Option<u32>,
    /// Publish limit of each of its producers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub producer_publish_rate: Option<PublishRate>,
    /// The only field that the tenant's admins change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role_quotas: Option<RoleQuotas>,
    /// Burst allowance of `publish_rate`, in seconds of unused rate.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub publish_burst_seconds: Option<u32>,
    /// Lookups per second on each node.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub lookup_rate: Option<u32>,
    /// Connections per second on each node that start producing or consuming for the tenant.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub connection_rate: Option<u32>,
    /// Admin requests per second on each node.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub admin_rate: Option<u32>,
    /// This and the next two cap the policies of its namespaces and topics.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_message_size: Option<u32>,
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_subscriptions_per_topic: Option<u32>,
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub max_unacked_messages_per_subscription: Option<u32>,
    /// Its weight relative to other tenants when a node is the bottleneck; 1 by default.
    #[serde(deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    pub share_weight: Option<u32>,
    /// Whether its publish and dispatch rates and its client counts are shared across all its regions.
    #[serde(deserialize_with = "lenient::maybe_flag", skip_serializing_if = "Option::is_none")]
    pub quotas_over_all_regions: Option<bool>,
    /// Whether an update keeps the quotas that it omits. Set when the tenant gets the region's default quotas.
    #[serde(deserialize_with = "lenient::maybe_flag", skip_serializing_if = "Option::is_none")]
    pub keep_quotas: Option<bool>,
    /// While set, no client produces or consumes, and all data is kept.
    #[serde(deserialize_with = "lenient::maybe_flag", skip_serializing_if = "Option::is_none")]
    pub suspended: Option<bool>,
    /// Unix time of its creation in this region, which tells it from earlier tenants of its name; not for clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub created_ms: Option<u64>,
    /// Set if other regions may still have an earlier tenant of its name; not for clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub predecessor: Option<Predecessor>,
    /// Which administrators were added or removed, and when; not for clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fields: Option<FieldVersions>,
    /// Set by `geo protect`; not for clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mirror: Option<Box<TenantMirror>>,
}

/// How a tenant with protected namespaces is mirrored. Only `fields` is replicated: each region's operator decides the rest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct TenantMirror {
    /// The regions that share its quotas and its suspension.
    pub regions: BTreeSet<RegionName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_namespaces: Option<NewNamespaces>,
    /// When each quota was changed.
    pub fields: FieldVersions,
}

/// The protection of the namespaces that a tenant creates from now on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NewNamespaces {
    /// Applies while the tenant has no protected namespace. Otherwise a new one joins most of the others.
    pub primary: RegionName,
    pub regions: BTreeSet<RegionName>,
    /// All those regions were able to have exact copies when the tenant was protected.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_copies: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub holds_late_messages: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub geo_durability: Option<crate::GeoDurability>,
}

/// The merge mode of each field between the regions of a [`TenantMirror`].
fn mirror_mode(key: &str) -> MergeMode {
    match key {
        // The admin roles have a merge of their own, and the others are no settings.
        "adminRoles" | "createdMs" | "predecessor" | "fields" | "mirror" => MergeMode::Local,
        _ if is_local(PolicyScope::Tenant, key) => MergeMode::Local,
        _ => MergeMode::Whole,
    }
}

/// The merge mode of each tenant field: only admin roles are replicated.
fn merge_mode(key: &str) -> MergeMode {
    match key {
        "adminRoles" => MergeMode::Sets,
        _ => MergeMode::Local,
    }
}

impl TenantInfo {
    /// Versions the changed fields, for a write by `region` that replaces `before`.
    #[must_use]
    pub fn versioned(mut self, before: &Self, region: &RegionName, now_ms: u64) -> Self {
        self.created_ms = before.created_ms;
        self.predecessor = before.predecessor;
        let mut fields = before.fields.clone().unwrap_or_default();
        let now = FieldVersion(now_ms.max(fields.newest().0 + 1), Some(region.clone()));
        let recorded = fields.record_changes(before, &self, &now, merge_mode);
        self.fields = recorded.ok().map(|()| fields).filter(|fields| !fields.is_uniform());
        self.mirror = before.mirror.clone().map(|mut mirror| {
            let now = FieldVersion(now_ms.max(mirror.fields.newest().0 + 1), Some(region.clone()));
            // Numbers and names always serialise.
            let _ = mirror.fields.record_changes(before, &self, &now, mirror_mode);
            mirror
        });
        self
    }

    pub fn lineage(&self) -> Lineage {
        Lineage { created_ms: self.created_ms, predecessor: self.predecessor }
    }

    pub fn is_mirrored_with(&self, region: &RegionName) -> bool {
        self.mirror.as_ref().is_some_and(|mirror| mirror.regions.contains(region))
    }

    /// Only the quotas and the suspension, which a mirrored tenant has in all of its regions.
    #[must_use]
    pub fn quotas(&self) -> Self {
        Self { admin_roles: BTreeSet::new(), allowed_clusters: BTreeSet::new(), ..self.for_clients() }
    }

    /// This record with the quotas and the suspension of another one.
    #[must_use]
    pub fn with_quotas(&self, other: &Self) -> Self {
        let Self { admin_roles, allowed_clusters, created_ms, predecessor, fields, mirror, .. } = self.clone();
        Self { admin_roles, allowed_clusters, created_ms, predecessor, fields, mirror, ..other.clone() }
    }

    /// Merges the quotas and the suspension of a region that the tenant is mirrored with: the newer value of each wins.
    ///
    /// # Errors
    /// The merged record does not deserialize.
    pub fn merged_quotas(&self, theirs: &Self) -> Result<Self, serde_json::Error> {
        let (Some(ours), Some(other)) = (&self.mirror, &theirs.mirror) else { return Ok(self.clone()) };
        let (merged, fields) = merge(self, &ours.fields, theirs, &other.fields, mirror_mode)?;
        let mirror = Some(Box::new(TenantMirror { fields, ..TenantMirror::clone(ours) }));
        Ok(Self { mirror, ..self.with_quotas(&merged) })
    }

    /// Merges another region's record: admin roles added or removed there are applied here. The initial admin roles, allowed
    /// clusters and quotas stay local to each region.
    ///
    /// # Errors
    /// The merged record does not deserialize.
    pub fn merged(&self, theirs: &Self) -> Result<Self, serde_json::Error> {
        let ours = self.fields.clone().unwrap_or_default();
        let other = theirs.fields.clone().unwrap_or_default();
        let (merged, fields): (Self, FieldVersions) = merge(self, &ours, theirs, &other, merge_mode)?;
        let fields = Some(fields).filter(|fields| !fields.is_uniform());
        Ok(Self { admin_roles: merged.admin_roles, fields, ..self.clone() })
    }

    /// The record as clients see it.
    #[must_use]
    pub fn for_clients(&self) -> Self {
        Self { created_ms: None, predecessor: None, fields: None, mirror: None, ..self.clone() }
    }

    /// The regions with which it shares its quotas, this one among them.
    pub fn quota_regions(&self) -> Option<&BTreeSet<RegionName>> {
        (self.quotas_over_all_regions == Some(true)).then_some(&self.allowed_clusters)
    }

    pub fn is_suspended(&self) -> bool {
        self.suspended == Some(true)
    }

    /// # Errors
    /// A number is beyond its bounds.
    pub fn check(&self) -> Result<(), PolicyError> {
        let bounded = [
            ("shareWeight", self.share_weight, 1, WEIGHT_MAX),
            ("publishBurstSeconds", self.publish_burst_seconds, 0, BURST_SECONDS_MAX),
        ];
        for (name, value, least, most) in bounded {
            if let Some(value) = value.filter(|value| !(least..=most).contains(value)) {
                return Err(PolicyError(format!("Invalid value for {name}: {value} is not from {least} to {most}")));
            }
        }
        self.role_quotas.as_ref().map_or(Ok(()), RoleQuotas::check)
    }

    /// The tenant's own limits on what it may hold open at once.
    pub fn limits(&self) -> TenantLimits {
        TenantLimits {
            topics_max: self.max_topics,
            producers_max: self.max_producers,
            consumers_max: self.max_consumers,
            connections_max: self.max_connections,
        }
    }
}
