//! Routes for namespaces, and for namespace and topic policies.

use crate::namespaces;
use crate::namespaces::{bundles, operations, properties};
use crate::policies::{acls, all_policies, backlog_quota, namespace_policies, permissions, topic_policies};
use crate::table::Route;
use crate::topics::list;

pub(super) const ACLS: &[Route] = rows! { "admin/v2/meridian/acls/:tenant/:namespace";
    Get "" (Namespace ReadAcls) acls::list => "List a namespace's ACLs";
    Post "" (Namespace WriteAcls) acls::change => "Change a namespace's ACLs";
};

pub(super) const BATCHES: &[Route] = rows! { "admin/v2/namespaces";
    Post "/grantPermissionsOnTopics" (Batch WriteNamespacePermissions) permissions::grant_topics => "Grant permissions on several topics";
    Post "/revokePermissionsOnTopics" (Batch WriteNamespacePermissions) permissions::revoke_topics => "Revoke permissions on several topics";
};

pub(super) const NAMESPACES: &[Route] = rows! { "admin/v2/namespaces/:tenant";
    Get "" (Tenant ListNamespaces) namespaces::list => "List a tenant's namespaces";
    Get "/:namespace" (Namespace ReadNamespacePolicies) namespaces::get => "Get all policies of a namespace";
    Put "/:namespace" (Namespace CreateNamespace) namespaces::create => "Create a namespace";
    Delete "/:namespace" (Namespace DeleteNamespace) namespaces::delete => "Delete a namespace";
    Get "/:namespace/topics" (Namespace ListVisibleTopics) list::of_namespace => "List a namespace's topics";
    Get "/:namespace/bundles" (Namespace ReadNamespacePolicies) namespaces::bundles => "List a namespace's bundles";
    Get "/:namespace/permissions" (Namespace ReadNamespacePermissions) permissions::of_namespace => "Get the permissions on a namespace";
    Get "/:namespace/permissions/subscription" (Namespace ReadNamespacePermissions) permissions::of_subscriptions => "Get the allowed roles of subscriptions";
    Post "/:namespace/permissions/subscription/:subscription" (Namespace WriteNamespacePermissions) permissions::grant_subscription => "Allow roles to use a subscription";
    Post "/:namespace/permissions/:role" (Namespace WriteNamespacePermissions) permissions::grant_namespace => "Grant a role permissions on a namespace";
    Delete "/:namespace/permissions/:role" (Namespace WriteNamespacePermissions) permissions::revoke_namespace => "Revoke a role's permissions on a namespace";
    Delete "/:namespace/permissions/:subscription/:role" (Namespace WriteNamespacePermissions) permissions::revoke_subscription => "Remove a role from a subscription's list";
    Get "/:namespace/properties" (Namespace ReadNamespacePolicies) properties::of_namespace => "Get a namespace's properties";
    Put "/:namespace/properties" (Namespace WriteNamespacePolicies) properties::add_to_namespace => "Add properties to a namespace";
    Delete "/:namespace/properties" (Namespace WriteNamespacePolicies) properties::clear_namespace => "Remove all properties of a namespace";
    Get "/:namespace/property/:key" (Namespace ReadNamespacePolicies) properties::one_of_namespace => "Get a property of a namespace";
    Put "/:namespace/property/:key/:value" (Namespace WriteNamespacePolicies) properties::set_one_of_namespace => "Set a property of a namespace";
    Delete "/:namespace/property/:key" (Namespace WriteNamespacePolicies) properties::remove_one_of_namespace => "Remove a property of a namespace";
};

pub(super) const NAMESPACE_OPS: &[Route] = rows! { "admin/v2/namespaces/:tenant/:namespace";
    Put "/unload" (Namespace UnloadNamespace) namespaces::unload => "Unload a namespace";
    Put "/:bundle/unload" (Namespace UnloadNamespace) bundles::unload => "Unload a bundle";
    Put "/:bundle/split" (Namespace UnloadNamespace) bundles::split => "Split a bundle";
    Get "/:bundle/topicHashPositions" (Namespace ReadNamespacePolicies) bundles::hash_positions => "Get the hash positions of a bundle's topics";
    Post "/clearBacklog" (Namespace ClearNamespaceBacklog) operations::clear_backlog => "Clear a namespace's backlog";
    Post "/clearBacklog/:subscription" (Namespace ClearNamespaceBacklog) operations::clear_backlog => "Clear a subscription's backlog in a namespace";
    Post "/:bundle/clearBacklog" (Namespace ClearNamespaceBacklog) operations::clear_backlog => "Clear a bundle's backlog";
    Post "/:bundle/clearBacklog/:subscription" (Namespace ClearNamespaceBacklog) operations::clear_backlog => "Clear a subscription's backlog in a bundle";
    Post "/unsubscribe/:subscription" (Namespace ClearNamespaceBacklog) operations::unsubscribe => "Delete a subscription from a namespace's topics";
    Post "/:bundle/unsubscribe/:subscription" (Namespace ClearNamespaceBacklog) operations::unsubscribe => "Delete a subscription from a bundle's topics";
    Post "/resourcegroup/:name" (Broker WriteBroker) operations::set_resource_group => "Set a namespace's resource group";
    Delete "/removeOffloadPolicies" (Namespace WriteNamespacePolicies) operations::remove_offload_policies => "Remove a namespace's offload policies";
    Get "/scanOffloadedLedgers" (Namespace ReadNamespacePolicies) operations::scan_offloaded => "Scan offloaded ledgers, for compatibility with Pulsar";
};

pub(super) const NAMESPACE_POLICIES: &[Route] = rows! { "admin/v2/namespaces/:tenant/:namespace";
    Get "/replication" (Namespace ReadNamespacePolicies) namespaces::replication => "Get a namespace's regions";
    Post "/replication" (Namespace WriteNamespacePolicies) namespaces::set_replication => "Set a namespace's regions";
    Get "/allowedClusters" (Namespace ReadNamespacePolicies) namespaces::allowed_clusters => "Get a namespace's allowed regions";
    Post "/allowedClusters" (Namespace WriteNamespacePolicies) namespaces::set_allowed_clusters => "Set a namespace's allowed regions";
    Get "/backlogQuotaMap" (Namespace ReadNamespacePolicies) backlog_quota::of_namespace => "Get a namespace's backlog quotas";
    Post "/backlogQuota" (Namespace WriteNamespacePolicies) backlog_quota::set_of_namespace => "Set a namespace's backlog quota";
    Delete "/backlogQuota" (Namespace WriteNamespacePolicies) backlog_quota::remove_of_namespace => "Remove a namespace's backlog quota";
    Get "/:policy" (Namespace ReadNamespacePolicies) namespace_policies::get => "Get a namespace policy";
    Post "/:policy" (Namespace WriteNamespacePolicies) namespace_policies::post => "Set a namespace policy that takes POST";
    Put "/:policy" (Namespace WriteNamespacePolicies) namespace_policies::put => "Set a namespace policy that takes PUT";
    Delete "/:policy" (Namespace WriteNamespacePolicies) namespaces::remove_policy_or_bundle => "Remove a namespace policy, or delete a bundle";
};

pub(super) const TOPIC_POLICIES: &[Route] = rows! { "admin/v2/:domain/:tenant/:namespace/:topic";
    Get "/policies" (Topic ReadTopicPolicies) all_policies::get => "Get all policies of a topic";
    Delete "/policies" (Topic WriteTopicPolicies) topic_policies::remove_all => "Remove all policies of a topic";
    Get "/backlogQuotaMap" (Topic ReadTopicPolicies) backlog_quota::of_topic => "Get a topic's backlog quotas";
    Post "/backlogQuota" (Topic WriteTopicPolicies) backlog_quota::set_of_topic => "Set a topic's backlog quota";
    Delete "/backlogQuota" (Topic WriteTopicPolicies) backlog_quota::remove_of_topic => "Remove a topic's backlog quota";
    Get "/:subscription/dispatchRate" (Topic ReadTopicPolicies) topic_policies::subscription_rate => "Get a subscription's dispatch rate";
    Post "/:subscription/dispatchRate" (Topic WriteTopicPolicies) topic_policies::set_subscription_rate => "Set a subscription's dispatch rate";
    Delete "/:subscription/dispatchRate" (Topic WriteTopicPolicies) topic_policies::remove_subscription_rate => "Remove a subscription's dispatch rate";
    Get "/:policy" (Topic ReadTopicPolicies) topic_policies::get => "Get a topic policy";
    Post "/:policy" (Topic WriteTopicPolicies) topic_policies::post => "Set a topic policy that takes POST";
    Put "/:policy" (Topic WriteTopicPolicies) topic_policies::put => "Set a topic policy that takes PUT";
    Delete "/:policy" (Topic WriteTopicPolicies) topic_policies::remove => "Remove a topic policy";
};
