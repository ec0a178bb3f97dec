//! Rows of what Pulsar has and Meridian does not.

use crate::routes::{Route, unbuilt};

/// The rest of Pulsar's surface: known, and honestly not here. Any proven role is told so.
pub(super) const UNBUILT: &[Route] = rows! { "admin";
    Post "/v2/clusters/:cluster/migrate" any unbuilt;
    Get "/v2/clusters/:cluster/migrate" any unbuilt;
    Get "/v2/clusters/:cluster/failureDomains" any unbuilt;
    Get "/v2/clusters/:cluster/failureDomains/*" any unbuilt;
    Post "/v2/clusters/:cluster/failureDomains/*" any unbuilt;
    Delete "/v2/clusters/:cluster/failureDomains/*" any unbuilt;
    Get "/v2/clusters/:cluster/namespaceIsolationPolicies" any unbuilt;
    Get "/v2/clusters/:cluster/namespaceIsolationPolicies/*" any unbuilt;
    Post "/v2/clusters/:cluster/namespaceIsolationPolicies/*" any unbuilt;
    Delete "/v2/clusters/:cluster/namespaceIsolationPolicies/*" any unbuilt;
    Get "/v2/bookies/*" any unbuilt;
    Post "/v2/bookies/*" any unbuilt;
    Delete "/v2/bookies/*" any unbuilt;
    Get "/v2/resource-quotas" any unbuilt;
    Post "/v2/resource-quotas" any unbuilt;
    Get "/v2/resource-quotas/*" any unbuilt;
    Post "/v2/resource-quotas/*" any unbuilt;
    Delete "/v2/resource-quotas/*" any unbuilt;
    Get "/v2/worker/*" any unbuilt;
    Put "/v2/worker/*" any unbuilt;
    Get "/v2/worker-stats/*" any unbuilt;
    Get "/v2/functions/*" any unbuilt;
    Put "/v2/functions/*" any unbuilt;
    Post "/v2/functions/*" any unbuilt;
    Delete "/v2/functions/*" any unbuilt;
    Get "/v2/scalable/*" any unbuilt;
    Put "/v2/scalable/*" any unbuilt;
    Post "/v2/scalable/*" any unbuilt;
    Delete "/v2/scalable/*" any unbuilt;
    Get "/v3/*" any unbuilt;
    Put "/v3/*" any unbuilt;
    Post "/v3/*" any unbuilt;
    Delete "/v3/*" any unbuilt;
};
