//! Ownership checks: re-reading the metadata before rejecting a client that may have a newer view than this node.
//!
//! A lookup returns a new owner as soon as its record is committed, so the client may arrive before the change does. The same
//! holds for new partitions and namespaces. A rejection would cost the client a backoff and another lookup, or be final. So
//! the request is held while the records are read from the metadata store, and is then decided once.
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
use api::request::{CreateProducer, SubscribeRequest};
use base::{RequestId, TopicName};
use context::BrokerContext;
use context::owners::Component;
use membership::{Owner, Ownership};
use meta_api::{MetaRequest, MetaResponse};
use tenancy::keys;
use topic::call::ClientHandle;

/// Maximum number of held requests; further ones are decided from the local view.
pub(crate) const HELD_MAX: usize = 10_000;

/// A client request that waits for an ownership check.
#[derive(Debug)]
pub(crate) enum HeldRequest {
    Produce(Box<CreateProducer>),
    Subscribe(Box<SubscribeRequest>),
}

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
    pub command: HeldRequest,
    keys: Vec<String>,
    pub check: OwnershipCheck,
}

pub(super) fn pending_checks() -> PendingMeta<PendingCheck> {
    PendingMeta::new(Component::OwnershipChecks.id(), HELD_MAX) // I4
}

impl PendingCheck {
    /// The producer or consumer that the request creates.
    pub(crate) fn handle(&self) -> ClientHandle {
        let conn = self.conn;
        match &self.command {
            HeldRequest::Produce(request) => {
                ClientHandle::Producer(ProducerKey { conn, producer_id: request.producer_id })
            }
            HeldRequest::Subscribe(request) => {
                ClientHandle::Consumer(ConsumerKey { conn, consumer_id: request.consumer_id })
            }
        }
    }
}

/// Keys of the records whose local view would reject the topic; they are read last first.
fn keys_to_check(core: &BrokerContext, topic: &TopicName) -> Vec<String> {
    let mut to_check = Vec::new();
    if let (Some(bundle), Ownership::Shared(view)) = (core.bundle_of(topic), &core.cluster)
        && !matches!(view.owner(&bundle), Owner::Local { .. })
    {
        to_check.extend([keys::alive_key(view.me().node()), keys::owner_key(&bundle.0, bundle.1)]);
    }
    if let (None, Some(view)) = (core.directory.namespace(topic.namespace()), core.cluster.view()) {
        // Any read will do: its response follows all earlier changes.
        to_check.push(keys::alive_key(view.me().node()));
    }
    if core.is_surplus_partition(topic) || core.is_deleted_partition(topic) || core.is_partition_of_plain_topic(topic) {
        to_check.push(keys::partitioned_key(&topic.partitioned()));
    }
    to_check
}

impl Bundles {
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
        command: HeldRequest,
        env: &mut BundleEnv<'_>,
    ) {
        let keys = keys_to_check(env.core, topic);
        let finished = self.check_next(PendingCheck { conn, command, keys, check: OwnershipCheck::Done }, env);
        assert!(finished.is_none(), "I4: `needs_check` found a record to read and room to hold the request");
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
        self.checks.retain(|pending| !has_ended(pending.handle()));
    }
}
