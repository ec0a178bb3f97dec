//! The records in a namespace's catalog topic, as JSON. They are a data format: add only fields that have a default.

use crate::name::FunctionName;
use crate::spec::Spec;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

pub const FUNCTIONS: &str = "function/";
pub const PACKAGES: &str = "package/";
pub const DELETED: &str = "deleted/";
/// In a catalog or a state: the regions that have been sent all its rows.
pub const REGIONS: &str = "regions";

/// The size of a file's pieces in the code topic.
pub const PIECE_BYTES: usize = 512 << 10;

/// A file in the code topic. Functions and packages with the same content share it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Code {
    pub sha256: String,
    pub bytes: usize,
}

impl Code {
    pub fn piece_keys(&self) -> impl DoubleEndedIterator<Item = String> {
        (0..self.bytes.div_ceil(PIECE_BYTES)).map(|index| format!("{}/{index}", self.sha256))
    }
}

/// The topics that a function may use without a grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Scope {
    Namespace,
    Tenant,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FunctionRecord {
    /// New each time a function of this name is created.
    pub id: String,
    /// The time of the last update in Unix milliseconds, so that updates in two regions differ.
    pub version: u64,
    pub created_ms: u64,
    /// Where it runs while its namespace has no primary region.
    pub region: String,
    /// The term of its namespace when it was created.
    #[serde(default)]
    pub term: u64,
    pub scope: Scope,
    /// The caller that last deployed it, as the region describes it. `None` without authentication, and from older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Value>,
    /// Set once the owner's credentials are revoked: why it does not run until it is updated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revoked: Option<String>,
    /// Pulsar's FunctionConfig, SourceConfig or SinkConfig, normalized.
    pub config: Value,
    /// An empty file for a connector.
    pub code: Code,
    /// What a connector achieves with its settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guarantee: Option<String>,
    /// False if a version created it whose pipelines had no order.
    #[serde(default)]
    pub is_ordered_by_default: bool,
    pub stopped: BTreeSet<u32>,
    /// Requested restarts, by instance.
    pub restarts: BTreeMap<u32, u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PackageRecord {
    pub metadata: Value,
    pub code: Code,
}

/// What each region must remove after a function is deleted.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeletedRecord {
    pub id: String,
    pub name: FunctionName,
    pub scope: Scope,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Value>,
    /// Increases within a catalog.
    pub deleted_ms: u64,
    pub subscription: String,
    /// The partitions on which the subscription is deleted.
    pub topics: Vec<String>,
}

/// A record with its parsed settings.
#[derive(Debug)]
pub struct Function {
    pub name: FunctionName,
    pub record: FunctionRecord,
    pub spec: Spec,
}

impl Function {
    pub fn owner_role(&self) -> Option<&str> {
        self.record.owner.as_ref()?["role"].as_str()
    }

    pub fn is_stopped(&self) -> bool {
        self.record.stopped.len() == self.spec.parallelism as usize
    }

    /// Changes whenever the instance must be restarted.
    pub fn generation(&self, instance: u32) -> String {
        let record = &self.record;
        format!("{}/{}/{}", record.id, record.version, record.restarts.get(&instance).unwrap_or(&0))
    }
}
