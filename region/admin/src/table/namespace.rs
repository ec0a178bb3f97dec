//! Routes for namespaces, and for namespace and topic policies.

use crate::namespaces;
use crate::namespaces::{bundles, operations, properties};
use crate::policies::{acls, all_policies, backlog_quota, namespace_policies, permissions, topic_policies};
use crate::table::Route;
use crate::topics::list;

pub(super) const ACLS: &[Route] = rows! { "admin/v2/meridian/acls/:tenant/:namespace";
    Get "" (Namespace ReadAcls) acls::list;
    Post "" (Namespace WriteAcls) acls::change;
};

pub(super) const BATCHES: &[Route] = rows! { "admin/v2/namespaces";
    Post "/grantPermissionsOnTopics" (Batch WriteNamespacePermissions) permissions::grant_topics;
    Post "/revokePermissionsOnTopics" (Batch WriteNamespacePermissions) permissions::revoke_topics;
};

pub(super) const NAMESPACES: &[Route] = rows! { "admin/v2/namespaces/:tenant";
    Get "" (Tenant ListNamespaces) namespaces::list;
    Get "/:namespace" (Namespace ReadNamespacePolicies) namespaces::get;
    Put "/:namespace" (Namespace CreateNamespace) namespaces::create;
    Delete "/:namespace" (Namespace DeleteNamespace) namespaces::delete;
    Get "/:namespace/topics" (Namespace ListVisibleTopics) list::of_namespace;
    Get "/:namespace/bundles" (Namespace ReadNamespacePolicies) namespaces::bundles;
    Get "/:namespace/permissions" (Namespace ReadNamespacePermissions) permissions::of_namespace;
    Get "/:namespace/permissions/subscription" (Namespace ReadNamespacePermissions) permissions::of_subscriptions;
    Post "/:namespace/permissions/subscription/:subscription" (Namespace WriteNamespacePermissions) permissions::grant_subscription;
    Post "/:namespace/permissions/:role" (Namespace WriteNamespacePermissions) permissions::grant_namespace;
    Delete "/:namespace/permissions/:role" (Namespace WriteNamespacePermissions) permissions::revoke_namespace;
    Delete "/:namespace/permissions/:subscription/:role" (Namespace WriteNamespacePermissions) permissions::revoke_subscription;
    Get "/:namespace/properties" (Namespace ReadNamespacePolicies) properties::of_namespace;
    Put "/:namespace/properties" (Namespace WriteNamespacePolicies) properties::add_to_namespace;
    Delete "/:namespace/properties" (Namespace WriteNamespacePolicies) properties::clear_namespace;
    Get "/:namespace/property/:key" (Namespace ReadNamespacePolicies) properties::one_of_namespace;
    Put "/:namespace/property/:key/:value" (Namespace WriteNamespacePolicies) properties::set_one_of_namespace;
    Delete "/:namespace/property/:key" (Namespace WriteNamespacePolicies) properties::remove_one_of_namespace;
};

pub(super) const NAMESPACE_OPS: &[Route] = rows! { "admin/v2/namespaces/:tenant/:namespace";
    Put "/unload" (Namespace UnloadNamespace) namespaces::unload;
    Put "/:bundle/unload" (Namespace UnloadNamespace) bundles::unload;
    Put "/:bundle/split" (Namespace UnloadNamespace) bundles::split;
    Get "/:bundle/topicHashPositions" (Namespace ReadNamespacePolicies) bundles::hash_positions;
    Post "/clearBacklog" (Namespace ClearNamespaceBacklog) operations::clear_backlog;
    Post "/clearBacklog/:subscription" (Namespace ClearNamespaceBacklog) operations::clear_backlog;
    Post "/:bundle/clearBacklog" (Namespace ClearNamespaceBacklog) operations::clear_backlog;
    Post "/:bundle/clearBacklog/:subscription" (Namespace ClearNamespaceBacklog) operations::clear_backlog;
    Post "/unsubscribe/:subscription" (Namespace ClearNamespaceBacklog) operations::unsubscribe;
    Post "/:bundle/unsubscribe/:subscription" (Namespace ClearNamespaceBacklog) operations::unsubscribe;
    Post "/resourcegroup/:name" (Broker WriteBroker) operations::set_resource_group;
    Delete "/removeOffloadPolicies" (Namespace WriteNamespacePolicies) operations::remove_offload_policies;
    Get "/scanOffloadedLedgers" (Namespace ReadNamespacePolicies) operations::scan_offloaded;
};

pub(super) const NAMESPACE_POLICIES: &[Route] = rows! { "admin/v2/namespaces/:tenant/:namespace";
    Get "/replication" (Namespace ReadNamespacePolicies) namespaces::replication;
    Post "/replication" (Namespace WriteNamespacePolicies) namespaces::set_replication;
    Get "/allowedClusters" (Namespace ReadNamespacePolicies) namespaces::allowed_clusters;
    Post "/allowedClusters" (Namespace WriteNamespacePolicies) namespaces::set_allowed_clusters;
    Get "/backlogQuotaMap" (Namespace ReadNamespacePolicies) backlog_quota::of_namespace;
    Post "/backlogQuota" (Namespace WriteNamespacePolicies) backlog_quota::set_of_namespace;
    Delete "/backlogQuota" (Namespace WriteNamespacePolicies) backlog_quota::remove_of_namespace;
    Get "/:policy" (Namespace ReadNamespacePolicies) namespace_policies::get;
    Post "/:policy" (Namespace WriteNamespacePolicies) namespace_policies::post;
    Put "/:policy" (Namespace WriteNamespacePolicies) namespace_policies::put;
    Delete "/:policy" (Namespace WriteNamespacePolicies) namespaces::remove_policy_or_bundle;
};

pub(super) const TOPIC_POLICIES: &[Route] = rows! { "admin/v2/:domain/:tenant/:namespace/:topic";
    Get "/policies" (Topic ReadTopicPolicies) all_policies::get;
    Delete "/policies" (Topic WriteTopicPolicies) topic_policies::remove_all;
    Get "/backlogQuotaMap" (Topic ReadTopicPolicies) backlog_quota::of_topic;
    Post "/backlogQuota" (Topic WriteTopicPolicies) backlog_quota::set_of_topic;
    Delete "/backlogQuota" (Topic WriteTopicPolicies) backlog_quota::remove_of_topic;
    Get "/:subscription/dispatchRate" (Topic ReadTopicPolicies) topic_policies::subscription_rate;
    Post "/:subscription/dispatchRate" (Topic WriteTopicPolicies) topic_policies::set_subscription_rate;
    Delete "/:subscription/dispatchRate" (Topic WriteTopicPolicies) topic_policies::remove_subscription_rate;
    Get "/:policy" (Topic ReadTopicPolicies) topic_policies::get;
    Post "/:policy" (Topic WriteTopicPolicies) topic_policies::post;
    Put "/:policy" (Topic WriteTopicPolicies) topic_policies::put;
    Delete "/:policy" (Topic WriteTopicPolicies) topic_policies::remove;
};
