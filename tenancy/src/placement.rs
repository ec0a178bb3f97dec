//! Placement rules for bundles and replicas, in Pulsar's JSON. Each region has its own.
//!
//! **Out of scope**  Applying the rules (`cluster`).

use crate::lenient;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The isolation policies of a cluster, by their names.
pub type IsolationPolicies = BTreeMap<String, IsolationPolicy>;
/// The failure domains of a cluster, by their names.
pub type FailureDomains = BTreeMap<String, FailureDomain>;
/// Group → bookie → its location.
pub type Racks = BTreeMap<String, BTreeMap<String, BookieInfo>>;

/// Which nodes serve some namespaces; all three lists hold regular expressions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct IsolationPolicy {
    #[serde(deserialize_with = "lenient::or_default")]
    pub namespaces: Vec<String>,
    #[serde(deserialize_with = "lenient::or_default")]
    pub primary: Vec<String>,
    #[serde(deserialize_with = "lenient::or_default")]
    pub secondary: Vec<String>,
    #[serde(deserialize_with = "lenient::or_default")]
    pub auto_failover_policy: IsolationFailover,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unload_scope: Option<UnloadScope>,
}

/// When secondary nodes are used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct IsolationFailover {
    pub policy_type: String,
    #[serde(deserialize_with = "lenient::or_default")]
    pub parameters: BTreeMap<String, String>,
}

impl IsolationFailover {
    /// A parameter that is a whole number.
    pub fn number(&self, name: &str) -> Option<usize> {
        self.parameters.get(name)?.trim().parse().ok()
    }
}

/// What moves when an isolation policy is set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UnloadScope {
    /// Bundles on nodes that may not serve them.
    #[default]
    Changed,
    /// These, and all bundles of the policy's namespaces.
    AllMatching,
    /// No bundles.
    None,
}

/// Nodes that fail together.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailureDomain {
    #[serde(deserialize_with = "lenient::or_default")]
    pub brokers: BTreeSet<String>,
}

/// The location of a bookie.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BookieInfo {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rack: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hostname: Option<String>,
}

/// What a bundle is expected to need: messages and bytes per second, and megabytes. It limits nothing.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ResourceQuota {
    #[serde(default, deserialize_with = "lenient::float")]
    pub msg_rate_in: f64,
    #[serde(default, deserialize_with = "lenient::float")]
    pub msg_rate_out: f64,
    #[serde(default, deserialize_with = "lenient::float")]
    pub bandwidth_in: f64,
    #[serde(default, deserialize_with = "lenient::float")]
    pub bandwidth_out: f64,
    #[serde(default, deserialize_with = "lenient::float")]
    pub memory: f64,
    /// Whether measured traffic replaces the quota.
    #[serde(default = "dynamic", deserialize_with = "lenient::flag")]
    pub dynamic: bool,
}

fn dynamic() -> bool {
    true
}

impl Default for ResourceQuota {
    /// Pulsar's defaults.
    fn default() -> Self {
        let bandwidth_in = 100_000.0;
        let bandwidth_out = 300_000.0;
        Self { msg_rate_in: 40.0, msg_rate_out: 120.0, bandwidth_in, bandwidth_out, memory: 80.0, dynamic: true }
    }
}

impl ResourceQuota {
    /// Maximum weight of one bundle.
    const WEIGHT_MAX: f64 = 1e6;

    /// The bundle's weight relative to the `usual` quota, by traffic or by memory; at least 1.
    pub fn weight(&self, usual: &Self) -> usize {
        let units = |of: &Self| of.msg_rate_in + of.msg_rate_out + (of.bandwidth_in + of.bandwidth_out) / 1024.0;
        let times = (units(self) / units(usual).max(1.0)).max(self.memory / usual.memory.max(1.0));
        times.round().clamp(1.0, Self::WEIGHT_MAX) as usize
    }
}
