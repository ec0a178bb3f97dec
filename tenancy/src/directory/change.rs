//! The result of applying one metadata change to the directory.

use crate::revocation::RevocationTarget;
use base::{NamespaceName, RegionName, TenantName, TopicName};

/// The object that an applied change affected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DirectoryChange {
    Tenant(TenantName),
    Cluster(RegionName),
    Namespace(NamespaceName),
    Partitioned(TopicName),
    Topic(TopicName),
    TopicPolicies(TopicName),
    DynamicConfig(String),
    ResourceGroup(String),
    RevokedTokens(RevocationTarget),
    Primary(NamespaceName),
    Generation(TopicName),
    User(auth::UserName),
    Acls(NamespaceName),
    /// A key that the directory does not track, or whose change needs no notification.
    Unrelated,
    /// The record is unreadable and counts as absent (I2); an unreadable revocation still applies.
    Damaged {
        key: String,
        reason: String,
    },
}
