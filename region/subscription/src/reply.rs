//! The response to a command that moves or deletes a cursor.

use crate::env::Env;
use api::admin_command::{AdminFailure, AdminReply, FailureKind};
use api::client::ConsumerKey;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::{AdminId, BrokerEffect, ConnId};
use base::ErrorClass;
use context::outbox::Outbox;
use managed::CursorError;

/// The requester of a cursor move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveReply {
    /// A client command, which gets Success or Error.
    Client {
        conn: ConnId,
        request_id: u64,
    },
    /// An Unsubscribe command. The consumer is removed in any case, so on failure the client must also be notified of that, or it
    /// would wait for messages forever.
    Unsubscribe {
        key: ConsumerKey,
        request_id: u64,
    },
    /// An admin command, which gets [`BrokerEffect::Admin`].
    Admin(AdminId),
    Ignore,
}

impl MoveReply {
    /// Responds with success or the cursor error.
    pub(super) fn send(self, failure: Option<&CursorError>, env: &mut Env<'_>) {
        let kind = |failure: &CursorError| match failure.class() {
            ErrorClass::Retry { .. } => FailureKind::Unavailable,
            ErrorClass::Reject => FailureKind::Precondition,
            ErrorClass::Fatal => FailureKind::Internal,
        };
        self.respond(failure.map(|failure| (kind(failure), failure.to_string())), env);
    }

    /// Rejects a client's command.
    pub(super) fn reject(self, error: BrokerError, env: &mut Env<'_>) {
        if let Self::Client { conn, request_id } = self {
            env.out.reject(conn, request_id, error);
        }
    }

    pub(super) fn respond(self, failure: Option<(FailureKind, String)>, env: &mut Env<'_>) {
        match (self, failure) {
            (Self::Client { conn, request_id }, None) => env.out.emit(conn, ClientEvent::Success { request_id }),
            (Self::Client { conn, request_id }, Some((_, text))) => {
                let text = format!("Error when resetting subscription: {text}");
                env.out.reject(conn, request_id, (ErrorCode::Failed, text));
            }
            (Self::Unsubscribe { key, request_id }, failure) => {
                respond_unsubscribe(key, request_id, failure.map(|(_, text)| text), env.out);
            }
            (Self::Admin(id), None) => env.out.effect(BrokerEffect::Admin { id, reply: AdminReply::Done }),
            (Self::Admin(id), Some((kind, text))) => {
                let reply = AdminReply::Failed(AdminFailure::new(kind, text));
                env.out.effect(BrokerEffect::Admin { id, reply });
            }
            (Self::Ignore, _) => {}
        }
    }
}

/// Responds to an Unsubscribe command.
pub fn respond_unsubscribe(key: ConsumerKey, request_id: u64, failure: Option<String>, out: &mut Outbox) {
    let ConsumerKey { conn, consumer_id } = key;
    match failure {
        None => out.emit(conn, ClientEvent::Success { request_id }),
        Some(text) => {
            out.reject(conn, request_id, (ErrorCode::Failed, text));
            out.emit(conn, ClientEvent::ConsumerClosed { consumer_id });
        }
    }
}
