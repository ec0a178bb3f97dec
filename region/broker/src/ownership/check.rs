//! Ownership checks: re-reading the metadata before rejecting a client that may have a newer view than this node.
//!
//! A lookup returns a new owner as soon as its record is committed, so the client may arrive before the change does. The same
//! holds for new partitions, namespaces, permissions and policies. A rejection would cost the client a backoff and another lookup,
//! or be final. So the request is held while the records are read from the metadata store, and is then decided once.
//!
//! **States**  held: read the partition count, if relevant → read the owner record and this node's liveness record → decided.
//!
//! **Invariants**
//! - I4  a held request is decided exactly once, or dropped when its connection or handle closes; at most [`HELD_MAX`] are held.
//!
//! **Out of scope**  The ownership view (`cluster`).

use crate::ownership::{BundleEnv, Bundles};
use crate::pending_meta::PendingMeta;
use api::client::{ConsumerKey, ProducerKey};
use api::io::ConnId;
use api::request::ClientRequest;
use base::{RequestId, TopicName};
use context::BrokerContext;
use context::owners::Component;
use membership::{Owner, Ownership};
use meta_api::{MetaRequest, MetaResponse};
use tenancy::keys;
use topic::call::ClientHandle;

/// Maximum number of held requests; further ones are decided from the local view.
pub(crate) const HELD_MAX: usize = 10_000;

/// Whether the local view of a topic was checked against the metadata store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OwnershipCheck {
    NotDone,
    Done,
    /// The metadata store did not respond.
    Failed,
}

/// A held request and the keys still to read, last first.
#[derive(Debug)]
pub(crate) struct PendingCheck {
    pub conn: ConnId,
    pub request: ClientRequest,
    keys: Vec<String>,
    pub check: OwnershipCheck,
}

pub(super) fn pending_checks() -> PendingMeta<PendingCheck> {
    PendingMeta::new(Component::OwnershipChecks.id(), HELD_MAX) // I4
}

impl PendingCheck {
    /// The producer or consumer that the request creates.
    fn handle(&self) -> Option<ClientHandle> {
        let conn = self.conn;
        match &self.request {
            ClientRequest::CreateProducer(request) => {
                Some(ClientHandle::Producer(ProducerKey { conn, producer_id: request.producer_id }))
            }
            ClientRequest::Subscribe(request) => {
                Some(ClientHandle::Consumer(ConsumerKey { conn, consumer_id: request.consumer_id }))
            }
            _ => None,
        }
    }
}

/// The key to read so that this node's view has every change that another node has acknowledged. Any key will do, because the
/// response follows all earlier changes. `None` on a standalone node, and while the metadata store is unreachable.
pub(crate) fn refresh_key(core: &BrokerContext) -> Option<String> {
    let view = core.cluster.view().filter(|view| !view.is_isolated())?;
    Some(keys::alive_key(view.me().node()))
}

/// Keys of the records whose local view would reject the topic; they are read last first.
fn keys_to_check(core: &BrokerContext, topic: &TopicName) -> Vec<String> {
    let mut to_check = Vec::new();
    if let (Some(bundle), Ownership::Shared(view)) = (core.bundle_of(topic), &core.cluster)
        && !matches!(view.owner(&bundle), Owner::Local { .. })
    {
        to_check.extend([keys::alive_key(view.me().node()), keys::owner_key(&bundle.0, bundle.1)]);
    }
    if core.directory.namespace(topic.namespace()).is_none() {
        to_check.extend(refresh_key(core));
    }
    if core.is_surplus_partition(topic) || core.is_deleted_partition(topic) || core.is_partition_of_plain_topic(topic) {
        to_check.push(keys::partitioned_key(&topic.partitioned()));
    }
    to_check
}

impl Bundles {
    /// Whether a request may still be held for a read of the metadata store.
    pub(crate) fn can_check(&self, core: &BrokerContext, check: OwnershipCheck) -> bool {
        let is_reachable = core.cluster.view().is_some_and(|view| !view.is_isolated());
        check == OwnershipCheck::NotDone && is_reachable && !self.checks.is_full() // I4
    }

    /// Whether the metadata store must be read before rejecting a topic's client.
    pub(crate) fn needs_check(&self, core: &BrokerContext, topic: &TopicName, check: OwnershipCheck) -> bool {
        if core.cluster.view().is_some_and(|view| view.is_isolated()) {
            return false; // The metadata store is unreachable.
        }
        check == OwnershipCheck::NotDone && !keys_to_check(core, topic).is_empty() && !self.checks.is_full() // I4
    }

    /// Holds a request until the records that would reject it have been read. Call only if `needs_check` is true.
    pub(crate) fn begin_check(
        &mut self,
        conn: ConnId,
        topic: &TopicName,
        request: ClientRequest,
        env: &mut BundleEnv<'_>,
    ) {
        let keys = keys_to_check(env.core, topic);
        self.hold(conn, request, keys, env);
    }

    /// Holds a request until the view is current. Call only if `can_check` is true.
    pub(crate) fn begin_refresh(&mut self, conn: ConnId, request: ClientRequest, env: &mut BundleEnv<'_>) {
        let keys = Vec::from_iter(refresh_key(env.core));
        self.hold(conn, request, keys, env);
    }

    fn hold(&mut self, conn: ConnId, request: ClientRequest, keys: Vec<String>, env: &mut BundleEnv<'_>) {
        let finished = self.check_next(PendingCheck { conn, request, keys, check: OwnershipCheck::Done }, env);
        assert!(finished.is_none(), "I4: the caller found a record to read and room to hold the request");
    }

    /// Reads the next record, or returns the request when none is left.
    fn check_next(&mut self, pending: PendingCheck, env: &mut BundleEnv<'_>) -> Option<PendingCheck> {
        match pending.keys.last().cloned() {
            Some(key) => self.checks.send(MetaRequest::Get { key }, pending, env.out).err(),
            None => Some(pending),
        }
    }

    /// Handles the read of one record. After the last one, returns the request for its session to decide (I4).
    pub(crate) fn handle_check_response(
        &mut self,
        id: RequestId,
        response: &MetaResponse,
        env: &mut BundleEnv<'_>,
    ) -> Option<PendingCheck> {
        let mut pending = self.checks.take(id)?;
        let key = pending.keys.pop()?;
        match response {
            MetaResponse::Value(found) if key.starts_with(keys::PARTITIONED) => {
                env.core.directory.apply(&key, found.as_ref().map(|found| &found.value[..]));
            }
            MetaResponse::Value(Some(found)) => {
                self.handle_record(&key, found.version, Some(&found.value), env);
            }
            MetaResponse::Value(None) => (),
            _ => pending.check = OwnershipCheck::Failed,
        }
        self.check_next(pending, env)
    }

    /// Drops the held requests of closed producers and consumers (I4).
    pub(crate) fn drop_held(&mut self, has_ended: impl Fn(ClientHandle) -> bool) {
        self.checks.retain(|pending| !pending.handle().is_some_and(&has_ended));
    }
}
