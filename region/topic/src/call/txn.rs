//! A client's request to a transaction coordinator, and the responses to it.

use crate::call::reply::{fail, reply};
pub use ::txn::coordinator::{Call, Member, Requester};
use api::admin_command::{AdminReply, FailureKind};
use api::client_library::ClientLibrary;
use api::event::{BrokerError, ClientEvent, ErrorCode, TxnResponse};
use api::io::{BrokerEffect, ClientEffect};
use api::producer_txn::{ProducerOutcome, ProducerReply, ReplyTo};
use api::txn::{COORDINATORS, Outcome, Signal, TxnActionKind, TxnMessage, coordinator_topic};
use base::TxnId;
use context::outbox::{Outbox, TopicEvent};

/// A request whose topics are parsed and authorized.
#[derive(Debug)]
pub struct CoordinatorCall {
    pub call: Call,
    pub txn: TxnId,
    pub action: Action,
}

#[derive(Debug)]
pub enum Action {
    Connect,
    Begin { timeout_ms: u64 },
    Add(Vec<Member>),
    End(Outcome),
}

pub fn respond(to: Requester, txn: TxnId, result: Result<(), BrokerError>, out: &mut Outbox) {
    match (to, result) {
        (Requester::Admin(id), Ok(())) => reply(out, id, AdminReply::Done),
        (Requester::Admin(id), Err((code, text))) => {
            let kind = match code {
                ErrorCode::TxnNotFound => FailureKind::NotFound,
                ErrorCode::InvalidTxnStatus => FailureKind::Precondition,
                ErrorCode::CoordinatorNotFound => FailureKind::Unavailable,
                other => other.into(),
            };
            fail(out, id, kind, text);
        }
        (Requester::Producer(to, next), result) => {
            respond_to_producer(to, txn, result.map(|()| ProducerReply::Done(next)), out)
        }
        // The Go client looks a coordinator up again only when its connection closes, and then repeats the request.
        (Requester::Client { conn, kind, .. }, Err((ErrorCode::CoordinatorNotFound, reason)))
            if kind != TxnActionKind::Connect && out.library(conn) == ClientLibrary::Go =>
        {
            out.effect(BrokerEffect::Client(ClientEffect::Close { conn, reason }));
        }
        (Requester::Client { conn, request_id, kind }, result) => {
            out.emit(conn, ClientEvent::Txn(Box::new(TxnResponse { request_id, kind, txn, result })));
        }
    }
}

pub(crate) fn respond_to_producer(to: ReplyTo, txn: TxnId, outcome: ProducerOutcome, out: &mut Outbox) {
    // Only `to` decides where a response goes.
    if let Some(topic) = coordinator_topic(txn.coordinator % COORDINATORS as u64) {
        let signal = Signal::Response(to, outcome);
        out.notify(TopicEvent::Txn(Box::new(TxnMessage { txn, topic, log: None, signal })));
    }
}

/// Tells the requester to find the coordinator again. The request may have taken effect, and can be repeated.
pub fn respond_moved(to: Requester, txn: TxnId, reason: &str, out: &mut Outbox) {
    let text = format!("transaction coordinator {} is not available here: {reason}", txn.coordinator);
    respond(to, txn, Err((ErrorCode::CoordinatorNotFound, text)), out);
}
