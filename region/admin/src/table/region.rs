//! Rows of the region: probes, clusters, tenants, brokers, other regions.

use crate::routes::{Route, unbuilt};
use crate::{brokers, clusters, geo, homes, leaving, metrics, nodes, probes, revoked, tenants};

pub(super) const PROBES: &[Route] = rows! { "";
    Get "metrics" metrics metrics::page;
    Get "status.html" open probes::status;
    Get "livez" open probes::ok;
    Get "readyz" open probes::ok;
    Get "admin/v2/brokers/health" open probes::ok;
    Get "admin/v2/brokers/ready" open probes::ok;
};

pub(super) const REGION: &[Route] = rows! { "admin/v2";
    Get "/clusters" (Broker ListClusters) clusters::list;
    Get "/clusters/:cluster" (Cluster ReadCluster) clusters::get;
    Put "/clusters/:cluster" (Cluster WriteCluster) clusters::create;
    Post "/clusters/:cluster" (Cluster WriteCluster) clusters::update;
    Delete "/clusters/:cluster" (Cluster WriteCluster) clusters::delete;
    Get "/clusters/:cluster/peers" (Cluster ReadCluster) clusters::peers;
    Post "/clusters/:cluster/peers" (Cluster WriteCluster) clusters::set_peers;
    Get "/tenants" (Broker ListTenants) tenants::list;
    Get "/tenants/:tenant" (Tenant ReadTenant) tenants::get;
    Put "/tenants/:tenant" (Tenant WriteTenant) tenants::create;
    Post "/tenants/:tenant" (Tenant WriteTenant) tenants::update;
    Delete "/tenants/:tenant" (Tenant WriteTenant) tenants::delete;
};

pub(super) const BROKERS: &[Route] = rows! { "admin/v2/brokers";
    Get "" (Broker ReadBroker) brokers::list;
    Get "/version" any brokers::version;
    Get "/leaderBroker" (Broker ReadBroker) brokers::leader;
    Get "/internal-configuration" (Broker ReadBroker) brokers::internal_configuration;
    Get "/backlog-quota-check" (Broker WriteBroker) unbuilt;
    Post "/shutdown" (Broker WriteBroker) unbuilt;
    Get "/configuration" (Broker ReadBroker) crate::settings::dynamic_names;
    Get "/configuration/values" (Broker ReadBroker) crate::settings::dynamic_values;
    Get "/configuration/runtime" (Broker ReadBroker) crate::settings::runtime_values;
    Post "/configuration/:name/:value" (Broker WriteBroker) crate::settings::set_dynamic;
    Delete "/configuration/:name" (Broker WriteBroker) crate::settings::remove_dynamic;
    Get "/:cluster" (Broker ReadBroker) brokers::list;
    Get "/:cluster/:broker/ownedNamespaces" (Broker ReadBroker) brokers::owned_namespaces;
};

pub(super) const NODES: &[Route] = rows! { "admin/v2/cluster";
    Get "/status" (Broker ReadBroker) nodes::status;
    Delete "/nodes/:node" (Broker WriteBroker) nodes::remove;
};

pub(super) const REVOKED: &[Route] = rows! { "admin/v2/meridian/revoked-tokens";
    Get "" (Broker ReadBroker) revoked::list;
    Put "" (Broker WriteBroker) revoked::revoke;
    Delete "" (Broker WriteBroker) revoked::restore;
};

pub(super) const GEO: &[Route] = rows! { "admin/v2/meridian/geo";
    Get "/status" (Broker ReadBroker) geo::of_region;
    Get "/status/:tenant" (Tenant ReadTenant) geo::of_tenant;
    Get "/status/:tenant/:namespace" (Namespace ReadNamespacePolicies) geo::of_namespace;
    Get "/status/:domain/:tenant/:namespace/:topic" (Topic ReadStats) geo::of_topic;
    Get "/homes" (Broker ReadBroker) homes::list;
    Get "/homes/:tenant/:namespace" (Namespace ReadNamespacePolicies) homes::get;
    Post "/homes/:tenant/:namespace" (Namespace WriteNamespacePolicies) homes::change;
    Get "/deleted/:tenant/:namespace" (Namespace ReadNamespacePolicies) geo::deleted;
    Get "/drain/:tenant/:namespace" (Namespace ReadNamespacePolicies) leaving::drain;
    Get "/heard/:tenant/:namespace" (Namespace ReadNamespacePolicies) leaving::heard;
    Post "/digest/:domain/:tenant/:namespace/:topic" (Topic ReadMessages) geo::digest;
    Post "/acked/:domain/:tenant/:namespace/:topic" (Topic ReadMessages) geo::acked;
};
