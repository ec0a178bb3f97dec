//! Confirms ownership before a lookup by key, with a linearizable read of the bundle's owner record.
//!
//! A node that was replaced without noticing cannot write, but would go on answering with the values that it knows.
//!
//! **Tests**  `tests/late.rs`.

use crate::ownership::check::HELD_MAX;
use crate::ownership::{BundleEnv, Bundles};
use crate::pending_meta::PendingMeta;
use api::admin_command::{FailureKind, TopicOp};
use api::io::AdminId;
use base::{RequestId, TopicName};
use context::owners::Component;
use meta_api::{MetaRequest, MetaResponse};
use tenancy::keys;
use topic::call::reply::fail;

/// An admin request for a topic.
pub(crate) type TopicRequest = (AdminId, TopicName, TopicOp);

/// The requests that wait, each with the key that is read for it.
pub(super) type Confirmations = PendingMeta<(String, TopicRequest)>;

pub(super) fn confirmations() -> Confirmations {
    PendingMeta::new(Component::Confirmations.id(), HELD_MAX)
}

/// Holds a request for a topic that this node owns in a region of several nodes; returns any other.
pub(crate) fn begin(bundles: &mut Bundles, request: TopicRequest, env: &mut BundleEnv<'_>) -> Option<TopicRequest> {
    let (id, topic, _) = &request;
    let is_shared = env.core.cluster.view().is_some() && bundles.require_owned(env.core, topic).is_ok();
    let Some((namespace, range)) = env.core.bundle_of(topic).filter(|_| is_shared) else { return Some(request) };
    let (id, tenant, key) = (*id, topic.tenant().clone(), keys::owner_key(&namespace, range));
    let read = MetaRequest::Get { key: key.clone() };
    if let Err((_, (_, topic, _))) = bundles.confirmations.send_for(Some(tenant), read, (key, request), env.out) {
        fail(env.out, id, FailureKind::TooMany, format!("too many lookups wait on the owner of topic {topic}; retry"));
    }
    None
}

/// Updates the view of ownership with the record, and returns the request to be routed by that view.
pub(crate) fn finish(
    bundles: &mut Bundles,
    read: RequestId,
    response: &MetaResponse,
    env: &mut BundleEnv<'_>,
) -> Option<TopicRequest> {
    let (key, request) = bundles.confirmations.take(read)?;
    if let MetaResponse::Value(Some(found)) = response {
        bundles.handle_record(&key, found.version, Some(&found.value), env);
        return Some(request);
    }
    let (id, topic, _) = request;
    fail(env.out, id, FailureKind::Unavailable, format!("the owner of topic {topic} cannot be confirmed now; retry"));
    None
}
