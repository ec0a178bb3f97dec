//! Responses to admin requests and cursor moves.

use api::admin_command::{AdminFailure, AdminReply, FailureKind};
use api::event::{ClientEvent, ErrorCode};
use api::io::{AdminId, BrokerEffect};
use context::outbox::Outbox;
use subscription::{MoveReply, respond_unsubscribe};

pub fn reply(out: &mut Outbox, id: AdminId, reply: AdminReply) {
    out.effect(BrokerEffect::Admin { id, reply });
}

pub fn fail(out: &mut Outbox, id: AdminId, kind: FailureKind, reason: impl Into<String>) {
    reply(out, id, AdminReply::Failed(AdminFailure::new(kind, reason)));
}

/// Responds to the requester of a cursor move or deletion.
pub fn respond_move(to: MoveReply, result: Result<(), String>, out: &mut Outbox) {
    match (to, result) {
        (MoveReply::Ignore, _) => (),
        (MoveReply::Client { conn, request_id }, Ok(())) => out.emit(conn, ClientEvent::Success { request_id }),
        (MoveReply::Client { conn, request_id }, Err(text)) => {
            out.reject(conn, request_id, (ErrorCode::Failed, text));
        }
        (MoveReply::Unsubscribe { key, request_id }, result) => respond_unsubscribe(key, request_id, result.err(), out),
        (MoveReply::Admin(id), Ok(())) => reply(out, id, AdminReply::Done),
        (MoveReply::Admin(id), Err(text)) => fail(out, id, FailureKind::Unavailable, text),
    }
}
