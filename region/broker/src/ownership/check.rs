//! A client was sent here for a topic that is not ours as far as we know, or wants a partition that its topic does not have: it may
//! know more than we do.
//!
//! **What**  A lookup answers with the new owner as soon as the owner record is committed, and the client may arrive before the change does;
//! so may one that was told of new partitions. A refusal costs it a pause and another lookup (`session::speech`), or is the last
//! word. So the command is held while the records are read from the metadata itself, and then decided once.
//!
//! **States**  held: the partitions are asked, if they matter → the same for the owner's record, and our own life → decided.
//!
//! **Invariants**
//! - I4  a held command is decided exactly once, or dropped when its connection or its handle closes; at most
//!   [`HELD_MAX`] are held.
//!
//! **Not here**  Who owns what (`cluster`).

use crate::broker::OWNERSHIP_CHECKS;
use crate::context::BrokerContext;
use crate::io::ConnId;
use crate::ownership::{BundleEnv, Bundles, OwnershipAction};
use crate::pending_meta::PendingMeta;
use crate::request::{CreateProducer, SubscribeRequest};
use crate::subscription::ConsumerKey;
use crate::topic::call::ClientHandle;
use crate::topic::producers::ProducerKey;
use base::{RequestId, TopicName};
use cluster::{Owner, Ownership};
use meta_api::{MetaRequest, MetaResponse};
use tenancy::keys;

/// Commands held at the same time; more are decided by what is known.
pub(crate) const HELD_MAX: usize = 10_000;

/// A client's command that waits for the proof.
#[derive(Debug)]
pub(crate) enum HeldRequest {
    Produce(Box<CreateProducer>),
    Subscribe(Box<SubscribeRequest>),
}

/// Whether what is known of a topic was compared with the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OwnershipCheck {
    NotDone,
    Done,
    /// The metadata did not answer.
    Failed,
}

/// A held command and what is still to be read for it, the next at the end.
#[derive(Debug)]
pub(crate) struct PendingCheck {
    conn: ConnId,
    command: HeldRequest,
    keys: Vec<String>,
    check: OwnershipCheck,
}

pub(super) fn pending_checks() -> PendingMeta<PendingCheck> {
    PendingMeta::new(OWNERSHIP_CHECKS, HELD_MAX) // I4
}

impl PendingCheck {
    /// The producer or consumer that the command asks for.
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

/// The records that speak against serving a topic here, as far as they are known; the first to be read at the end.
fn keys_to_check(core: &BrokerContext, topic: &TopicName) -> Vec<String> {
    let mut to_check = Vec::new();
    if let (Some(bundle), Ownership::Shared(view)) = (core.bundle_of(topic), &core.cluster)
        && matches!(core.cluster.owner(&bundle), Owner::Remote(_) | Owner::Unowned)
    {
        to_check.extend([keys::alive_key(view.me()), keys::owner_key(&bundle.0, bundle.1)]);
    }
    if core.is_surplus_partition(topic) {
        to_check.push(keys::partitioned_key(&topic.partitioned()));
    }
    to_check
}

impl Bundles {
    /// Whether the metadata must be asked before a topic's client is refused.
    pub(crate) fn needs_check(&self, core: &BrokerContext, topic: &TopicName, check: OwnershipCheck) -> bool {
        if core.cluster.view().is_some_and(|view| view.is_isolated()) {
            return false; // The metadata would not answer.
        }
        check == OwnershipCheck::NotDone && !keys_to_check(core, topic).is_empty() && !self.checks.is_full() // I4
    }

    /// Holds a command until the records that speak against it were read.
    pub(crate) fn begin_check(
        &mut self,
        conn: ConnId,
        topic: &TopicName,
        command: HeldRequest,
        env: &mut BundleEnv<'_>,
    ) {
        let keys = keys_to_check(env.core, topic);
        self.check_next(PendingCheck { conn, command, keys, check: OwnershipCheck::Done }, env);
    }

    /// Reads the next record, or has the command decided when none is left to be read.
    fn check_next(&mut self, pending: PendingCheck, env: &mut BundleEnv<'_>) {
        let finished = match pending.keys.last().cloned() {
            Some(key) => self.checks.send(MetaRequest::Get { key }, pending, env.out).err(),
            None => Some(pending),
        };
        if let Some(PendingCheck { conn, command, check, .. }) = finished {
            env.push(OwnershipAction::Decide { conn, command, check }); // I4
        }
    }

    /// One of the records was read.
    pub(crate) fn handle_check_response(&mut self, id: RequestId, response: &MetaResponse, env: &mut BundleEnv<'_>) {
        let Some(mut pending) = self.checks.take(id) else { return };
        let Some(key) = pending.keys.pop() else { return };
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
        self.check_next(pending, env);
    }

    /// Producers and consumers that ended: their held commands are dropped (I4).
    pub(crate) fn drop_held(&mut self, has_ended: impl Fn(ClientHandle) -> bool) {
        self.checks.retain(|pending| !has_ended(pending.handle()));
    }
}
