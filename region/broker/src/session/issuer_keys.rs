//! Tokens whose issuer's keys are not here yet.
//!
//! **What**  What a client sent is kept while the keys are fetched, and looked at again when an answer comes, good or bad. Requests
//! of the admin API wait here as well.
//!
//! **Invariants**
//! - I1  a connection keeps at most one command; it waits within the time of its handshake, or until the next look at its
//!   credentials.
//! - I2  an issuer is asked once at a time, however many wait for it.
//! - I3  a command asks for keys at most [`FETCHES_MAX`] times: what they do not settle is refused.
//! - I4  at most [`ADMINS_MAX`] admin requests wait: strangers must not take the places of everybody else.
//!
//! **Not here**  Fetching (`server`), whether an issuer may be asked again so soon (`auth`).

use crate::admin_command::{AdminFailure, AdminReply, FailureKind};
use crate::broker::Broker;
use crate::event::ErrorCode;
use crate::io::{AdminId, BrokerEffect, ConnId};
use crate::request::Credentials;
use crate::session::Phase;
use ::auth::FetchedKeys;
use base::Now;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use wire::pulsar::{CommandAuthResponse, CommandConnect};

/// A proxy's token and that of its client may come from two issuers.
const FETCHES_MAX: u8 = 2;
/// Admin requests that wait for keys at once.
const ADMINS_MAX: usize = 64;

/// What is looked at again when keys have come.
pub(crate) enum PendingAuth {
    Connect(Box<CommandConnect>),
    Authenticate(Box<Credentials>),
    AuthResponse(CommandAuthResponse),
}

impl fmt::Debug for PendingAuth {
    /// Without the credentials.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Connect(_) => "Connect",
            Self::Authenticate(_) => "Login",
            Self::AuthResponse(_) => "Answer",
        })
    }
}

/// A command that waits for keys.
#[derive(Debug)]
pub(crate) struct KeyWait {
    /// `None` while it is being looked at again.
    command: Option<PendingAuth>,
    issuer: String,
    fetches: u8,
}

impl KeyWait {
    /// What is said when the handshake ended before the keys came.
    pub(crate) fn timeout_message(&self) -> String {
        format!("the keys of the issuer {} did not come in time: try again", self.issuer)
    }
}

/// Who waits for which issuer.
#[derive(Debug, Default)]
pub(crate) struct KeyWaiters {
    by_issuer: BTreeMap<String, Waiters>,
}

#[derive(Debug, Default)]
struct Waiters {
    conns: BTreeSet<ConnId>,
    admins: Vec<AdminId>,
}

impl Broker {
    pub(crate) fn waits_for_keys(&self, conn: ConnId) -> bool {
        self.sessions.get(&conn).is_some_and(|session| session.pending_auth.is_some())
    }

    /// Keeps a command until the keys of the issuer are here.
    pub(crate) fn fetch_keys(&mut self, conn: ConnId, issuer: String, command: PendingAuth) {
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        let fetches = session.pending_auth.take().map_or(0, |waiting| waiting.fetches);
        if fetches >= FETCHES_MAX {
            let text =
                format!("the issuer {issuer} has no key for this token, or does not answer: ask for a new token");
            return self.reject_connection(conn, ErrorCode::Unauthenticated, &text); // I3
        }
        session.pending_auth = Some(KeyWait { command: Some(command), issuer: issuer.clone(), fetches: fetches + 1 }); // I1
        self.waiters_of(issuer).conns.insert(conn);
    }

    /// An admin request needs the keys of the issuer.
    pub(crate) fn fetch_keys_for_admin(&mut self, id: AdminId, issuer: String) {
        let waiting: usize = self.sessions.key_waiters.by_issuer.values().map(|waiters| waiters.admins.len()).sum();
        if waiting >= ADMINS_MAX {
            let reason = format!("{ADMINS_MAX} requests wait for keys of issuers already: try again in a moment");
            let reply = AdminReply::Failed(AdminFailure::new(FailureKind::Unavailable, reason));
            return self.out.effect(BrokerEffect::Admin { id, reply }); // I4
        }
        self.waiters_of(issuer).admins.push(id);
    }

    fn waiters_of(&mut self, issuer: String) -> &mut Waiters {
        if !self.sessions.key_waiters.by_issuer.contains_key(&issuer) {
            self.out.effect(BrokerEffect::FetchKeys { issuer: issuer.clone() }); // I2
        }
        self.sessions.key_waiters.by_issuer.entry(issuer).or_default()
    }

    /// An issuer answered, or could not be asked: whoever waited is looked at again.
    pub(crate) fn handle_keys(&mut self, now: Now, issuer: &str, fetched: FetchedKeys) {
        self.core.authenticator.set_keys(issuer, fetched, now.wall_ms);
        let Waiters { conns, admins } = self.sessions.key_waiters.by_issuer.remove(issuer).unwrap_or_default();
        for conn in conns {
            self.retry_auth(now, conn);
        }
        for id in admins {
            self.out.effect(BrokerEffect::Admin { id, reply: AdminReply::Done });
        }
    }

    fn retry_auth(&mut self, now: Now, conn: ConnId) {
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        let command = session.pending_auth.as_mut().and_then(|waiting| waiting.command.take());
        match (command, &session.phase) {
            (Some(PendingAuth::Connect(connect)), Phase::Handshaking { .. }) => self.on_connect(now, conn, connect),
            (Some(PendingAuth::Authenticate(credentials)), Phase::Handshaking { .. }) => {
                self.on_authenticate(now, conn, credentials)
            }
            (Some(PendingAuth::AuthResponse(response)), Phase::Active(_)) => self.on_auth_response(now, conn, response),
            _ => (),
        }
        let settled = |waiting: &mut KeyWait| waiting.command.is_none();
        if let Some(session) = self.sessions.get_mut(&conn) {
            session.pending_auth.take_if(settled);
        }
    }
}
