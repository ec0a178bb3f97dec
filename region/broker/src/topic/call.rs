//! What may be asked of a topic that is perhaps still opening.

use crate::admin_command::{AdminFailure, AdminReply, FailureKind, TopicOp};
use crate::ask::AckedId;
use crate::fact::Why;
use crate::io::{AdminId, BrokerEffect, ConnId};
use crate::outbox::{Note, Outbox};
use crate::subscription::ConsumerKey;
use crate::topic::producers::{ProducerKey, ProducerSpec};
use crate::topic::subscribe::SubscribeSpec;
use base::{RegionId, RegionName, SubscriptionName};
use wire::region::RegionFrame;

/// A producer or consumer of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Handle {
    Producer(ProducerKey),
    Consumer(ConsumerKey),
}

impl Handle {
    pub(crate) fn conn(self) -> ConnId {
        match self {
            Self::Producer(key) => key.conn,
            Self::Consumer(key) => key.conn,
        }
    }
}

/// A request that waits while the topic opens.
#[derive(Debug)]
pub(crate) enum TopicCall {
    Produce(Box<ProducerSpec>),
    Subscribe(Box<SubscribeSpec>),
    /// Somebody without a consumer acknowledges.
    AckFor {
        conn: ConnId,
        request_id: u64,
        subscription: SubscriptionName,
        ids: Vec<AckedId>,
    },
    /// A consumer asks which message is the last: a topic that is opening does not know yet, and is not empty.
    LastMessage {
        key: ConsumerKey,
        request_id: u64,
        subscription: SubscriptionName,
    },
    Admin {
        id: AdminId,
        op: TopicOp,
    },
    /// A remote region wants to forward this topic to us.
    LinkOpen {
        from: RegionName,
        link: u64,
        /// Whose entries; `None`: its own.
        origin: Option<RegionId>,
    },
}

impl TopicCall {
    /// The client's handle that the call is about.
    pub(crate) fn handle(&self) -> Option<Handle> {
        match self {
            Self::Produce(spec) => Some(Handle::Producer(spec.key)),
            Self::Subscribe(spec) => Some(Handle::Consumer(spec.consumer.key)),
            Self::AckFor { .. } | Self::LastMessage { .. } | Self::Admin { .. } | Self::LinkOpen { .. } => None,
        }
    }

    /// Tells who asked that it cannot be, in their protocol.
    pub(crate) fn refuse(self, why: Why, reason: &str, out: &mut Outbox) {
        match self {
            Self::Produce(spec) => {
                let conn = spec.key.conn;
                out.refuse(conn, spec.request_id, (why, reason.to_owned()));
                out.note(Note::ProducerGone { conn, producer_id: spec.key.producer_id });
            }
            Self::Subscribe(spec) => {
                let key = spec.consumer.key;
                out.tell(key.conn, spec.consumer.refused(why, reason));
                out.note(Note::ConsumerGone { conn: key.conn, consumer_id: key.consumer_id });
            }
            Self::AckFor { conn, request_id, .. }
            | Self::LastMessage { key: ConsumerKey { conn, .. }, request_id, .. } => {
                out.refuse(conn, request_id, (why, reason.to_owned()));
            }
            Self::Admin { id, .. } => {
                let reply = AdminReply::Failed(AdminFailure::new(failure_kind(why), reason));
                out.effect(BrokerEffect::Admin { id, reply });
            }
            Self::LinkOpen { from, link, .. } => {
                // Told that it is final, the other region keeps nothing more for this one.
                let retry = why != Why::NoTopic;
                let frame = RegionFrame::Refused { link, retry, reason: reason.to_owned() };
                out.effect(BrokerEffect::Region { to: from, group: link, frame });
            }
        }
    }
}

/// The operator's word for a client's.
pub(crate) fn failure_kind(why: Why) -> FailureKind {
    match why {
        Why::NoTopic | Why::NoSubscription | Why::NoConsumer => FailureKind::NotFound,
        Why::NotReady | Why::NodeApart | Why::Storage => FailureKind::Unavailable,
        Why::NotAllowed => FailureKind::NotAllowed,
        Why::ConsumerBusy | Why::ProducerBusy | Why::Terminated => FailureKind::Precondition,
        Why::TooMany => FailureKind::TooMany,
        _ => FailureKind::Internal,
    }
}
