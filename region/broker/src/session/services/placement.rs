//! Whether a service may run on this node now.

use crate::session::env::SessionEnv;
use api::admin_command::{AdminFailure, FailureCause, FailureKind};
use api::hosted::ServiceId;
use base::{NamespaceName, NodeId, TenantName, TopicName};
use context::primary::Routing;
use membership::Owner;
use service::{Refusal, Shard};
use tenancy::TenantInfo;

/// Why a service does not run on this node now.
pub(super) enum NotHosted {
    Elsewhere(NodeId),
    Refused(Refusal, String),
}

impl NotHosted {
    pub(super) fn reason(self, service: &ServiceId) -> String {
        match self {
            Self::Elsewhere(node) => format!("{service} has moved to node {node}; try again"),
            Self::Refused(_, reason) => reason,
        }
    }

    /// The reply to an admin request, for which the host could not be started. `revision` is that of this node's metadata.
    pub(super) fn into_failure(self, service: &ServiceId, revision: u64) -> AdminFailure {
        let (kind, cause) = match self {
            Self::Elsewhere(_) => (FailureKind::Moved { revision }, FailureCause::Other),
            // The admin API has authorized the caller, so only `check_namespace` refuses it.
            Self::Refused(Refusal::Unauthorized, _) => (FailureKind::Unavailable, FailureCause::TenantSuspended),
            Self::Refused(Refusal::OtherRegion, _) => (FailureKind::Unavailable, FailureCause::PrimaryElsewhere),
            Self::Refused(..) => (FailureKind::Unavailable, FailureCause::Other),
        };
        AdminFailure::new(kind, self.reason(service)).with_cause(cause)
    }
}

pub(super) fn suspended(tenant: &TenantName) -> String {
    format!("tenant {tenant} is suspended; a super user ends that with `meridian admin tenants resume {tenant}`")
}

pub(super) fn missing(namespace: &NamespaceName) -> String {
    format!("namespace {namespace} does not exist; create it first")
}

/// Whether this region serves the namespace now.
pub(super) fn check_namespace(namespace: &NamespaceName, env: &SessionEnv<'_>) -> Result<(), NotHosted> {
    let directory = &env.router.core.directory;
    let routing = env.router.core.consumer_routing(namespace);
    let (refusal, reason) = match routing {
        // A region on empty disks has not received the namespace yet.
        _ if directory.namespace(namespace).is_none() && !matches!(routing, Routing::Emptied) => {
            (Refusal::UnknownNamespace, missing(namespace))
        }
        _ if directory.tenant(namespace.tenant()).is_some_and(TenantInfo::is_suspended) => {
            (Refusal::Unauthorized, suspended(namespace.tenant()))
        }
        Routing::Remote(_) => (Refusal::OtherRegion, routing.reason(namespace, true)),
        Routing::Switchover(..) | Routing::Unconfirmed | Routing::Emptied => {
            (Refusal::Unavailable, routing.reason(namespace, true))
        }
        Routing::Local if directory.is_restoring_services(namespace) => {
            (Refusal::Unavailable, format!("namespace {namespace} is being restored; try again afterwards"))
        }
        Routing::Local => match env.router.deleting_namespaces.require_open(env.now.mono, namespace) {
            Ok(()) => return Ok(()),
            Err((_, reason)) => (Refusal::Unavailable, reason),
        },
    };
    Err(NotHosted::Refused(refusal, reason))
}

pub(super) fn check_owner(service: &ServiceId, topic: &TopicName, env: &SessionEnv<'_>) -> Result<(), NotHosted> {
    if let Owner::Remote(node) = env.router.core.owner_of(topic) {
        return Err(NotHosted::Elsewhere(node));
    }
    let unowned = |_| NotHosted::Refused(Refusal::Unavailable, format!("no node hosts {service} now; try again"));
    env.router.bundles.require_owned(env.router.core, topic).map_err(unowned)
}

pub(super) fn assign_owner(topic: &TopicName, env: &mut SessionEnv<'_>) {
    if env.router.core.owner_of(topic) == Owner::Unowned
        && let Some(bundle) = env.router.core.bundle_of(topic)
    {
        env.router.with_bundles(|bundles, env| bundles.assign(&bundle, env));
    }
}

/// Whether a host has started with the current number of shards.
pub(super) fn check_shards(service: &ServiceId, shard: Shard, env: &SessionEnv<'_>) -> Result<(), NotHosted> {
    match env.router.core.service_shards(service.kind, &service.namespace) {
        count if count == shard.count => Ok(()),
        count => {
            Err(NotHosted::Refused(Refusal::Unavailable, format!("{service} restarts with {count} shards; try again")))
        }
    }
}
