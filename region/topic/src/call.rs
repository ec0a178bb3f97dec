//! Requests to a topic that may have to wait until it is open.

pub mod group;
mod kafka_admin;
pub mod offsets;
pub mod reply;
pub mod spec;
pub mod takeover;
pub mod txn;

use crate::call::spec::{ProducerSpec, SubscribeSpec};
use api::admin_command::TopicOp;
use api::client::{ConsumerKey, ProducerKey};
use api::event::ErrorCode;
use api::io::{AdminId, BrokerEffect, ConnId};
use api::request::AckedId;
use base::{RegionId, RegionName, SubscriptionName};
use context::outbox::{Outbox, TopicEvent};
use wire::region::RegionFrame;

/// A producer or consumer of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientHandle {
    Producer(ProducerKey),
    Consumer(ConsumerKey),
}

impl ClientHandle {
    pub fn conn(self) -> ConnId {
        match self {
            Self::Producer(key) => key.conn,
            Self::Consumer(key) => key.conn,
        }
    }
}

/// A request that waits while the topic opens.
#[derive(Debug)]
pub enum TopicCall {
    Produce(Box<ProducerSpec>),
    Subscribe(Box<SubscribeSpec>),
    /// An acknowledgement without a consumer.
    AckFor {
        conn: ConnId,
        request_id: u64,
        subscription: SubscriptionName,
        ids: Vec<AckedId>,
    },
    /// A last-message-id request. It must wait, because an opening topic would wrongly appear empty.
    LastMessage {
        key: ConsumerKey,
        request_id: u64,
        subscription: SubscriptionName,
    },
    Offsets(offsets::OffsetsCall),
    Admin {
        id: AdminId,
        op: TopicOp,
    },
    /// A message from a transaction's coordinator, or for it.
    Txn(Box<api::txn::TxnMessage>),
    Coordinator(Box<txn::CoordinatorCall>),
    Group(Box<group::GroupCall>),
    /// A frame from the group coordinator of another region, which repeats it until it is confirmed.
    GroupSync(RegionId, bytes::Bytes),
    /// A remote region opens a replication link for this topic.
    LinkOpen {
        from: RegionName,
        link: u64,
        kind: LinkKind,
    },
}

/// Which entries a link carries.
#[derive(Debug)]
pub enum LinkKind {
    /// Those that its sender has published.
    Own,
    /// Those that this third region has published.
    Backfill(RegionId),
    /// The standbys are exact copies: all entries if it comes from the primary, and otherwise none.
    Copy(Box<wire::region::CopyOffer>),
}

impl TopicCall {
    /// The producer or consumer that the call is about.
    pub fn handle(&self) -> Option<ClientHandle> {
        match self {
            Self::Produce(spec) => Some(ClientHandle::Producer(spec.key)),
            Self::Subscribe(spec) => Some(ClientHandle::Consumer(spec.consumer.key)),
            Self::AckFor { .. }
            | Self::LastMessage { .. }
            | Self::Offsets(_)
            | Self::GroupSync(..)
            | Self::Admin { .. }
            | Self::Txn(_)
            | Self::Coordinator(_)
            | Self::Group(_)
            | Self::LinkOpen { .. } => None,
        }
    }

    /// Whether responses about other topics may wait for this one. A Kafka client's first call to a topic is one of these.
    pub(crate) fn delays_connection(&self, out: &Outbox) -> bool {
        match self {
            Self::Produce(spec) => out.is_kafka(spec.key.conn),
            Self::Offsets(call) => !call.requester.is_admin(),
            _ => false,
        }
    }

    /// Sends an error to the requester, in its protocol.
    pub fn reject(self, code: ErrorCode, reason: &str, out: &mut Outbox) {
        match self {
            Self::Produce(spec) => spec::reject_producer(&spec, code, reason, out),
            Self::Subscribe(spec) => spec::reject_consumer(&spec.consumer, code, reason, out),
            Self::AckFor { conn, request_id, .. }
            | Self::LastMessage { key: ConsumerKey { conn, .. }, request_id, .. } => {
                out.reject(conn, request_id, (code, reason.to_owned()));
            }
            Self::GroupSync(..) => (),
            Self::Offsets(call) => call.respond(Err((code, reason.to_owned())), out),
            Self::Admin { id, .. } => reply::fail(out, id, code.into(), reason),
            Self::Coordinator(request) => txn::respond_moved(request.call.requester, request.txn, reason, out),
            // For a listing, `NotCoordinator` becomes an empty list without an error.
            Self::Group(call) if call.request.op == api::group::GroupOp::List => {
                call.fail(api::group::GroupError::Unavailable, out)
            }
            Self::Group(call) => call.fail(api::group::GroupError::NotCoordinator, out),
            // After any other error the sender repeats the message.
            Self::Txn(message) => {
                let is_final =
                    code == ErrorCode::TopicNotFound || matches!(message.signal, api::txn::Signal::Request(_));
                if let Some(reply) = message.refused(reason).filter(|_| is_final) {
                    out.notify(TopicEvent::Txn(Box::new(reply)));
                }
            }
            Self::LinkOpen { from, link, .. } => {
                // After a final rejection, the other region stops retaining entries for this one.
                let retry = code != ErrorCode::TopicNotFound;
                let frame = RegionFrame::Refused { link, retry, reason: reason.to_owned() };
                out.effect(BrokerEffect::Region { to: from, group: link, frame });
            }
        }
    }
}
