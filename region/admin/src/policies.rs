//! Endpoints for namespace and topic policies, permissions and resource groups, and the validation of their values.

pub(crate) mod acls;
pub(crate) mod all_policies;
pub(crate) mod applied;
pub(crate) mod backlog_quota;
pub(crate) mod mqtt_permissions;
pub(crate) mod mqtt_shards;
pub(crate) mod namespace_policies;
pub(crate) mod no_effect;
pub(crate) mod offload;
pub(crate) mod permissions;
pub(crate) mod policy;
pub(crate) mod replication;
pub(crate) mod resource_groups;
pub(crate) mod rules;
pub(crate) mod scope;
pub(crate) mod topic_policies;
