//! Authentication that waits for a token issuer's signing keys.
//!
//! The client's command is kept while the keys are fetched, and retried when the fetch succeeds or fails. Admin API requests wait
//! here as well.
//!
//! **Invariants**
//! - I1  a connection holds at most one command, until its handshake times out or its next credential check.
//! - I2  each issuer has at most one fetch in flight, however many requests wait for it.
//! - I3  a command triggers at most [`FETCHES_MAX`] fetches and is then rejected.
//! - I4  at most [`ADMINS_MAX`] admin requests wait, so unauthenticated ones cannot use up the admin API's capacity.
//!
//! **Out of scope**  Fetching (`server`), rate limits on fetches (`auth`).

use crate::session::authentication::Authentication;
use crate::session::env::SessionEnv;
use crate::session::handles::revocation::RecheckQueue;
use crate::session::table::Phase;
use api::admin_command::{AdminReply, FailureKind};
use api::event::ErrorCode;
use api::io::{AdminId, BrokerEffect, ConnId};
use api::request::{ConnectRequest, Credentials};
use auth::FetchedKeys;
use std::collections::{BTreeMap, BTreeSet};
use topic::call::reply::fail;

/// A proxy's token and that of its client may come from two issuers.
const FETCHES_MAX: u8 = 2;
/// Maximum number of admin requests waiting for keys.
const ADMINS_MAX: usize = 64;

/// The command to retry when the keys arrive.
#[derive(Debug)]
pub(crate) enum PendingAuth {
    Connect(Box<ConnectRequest>),
    Authenticate(Box<Credentials>),
    AuthResponse(Box<Credentials>),
}

/// A command that waits for keys.
#[derive(Debug)]
pub(crate) struct KeyWait {
    /// `None` while it is being retried.
    command: Option<PendingAuth>,
    issuer: String,
    fetches: u8,
}

impl KeyWait {
    /// The error message if the handshake times out before the keys arrive.
    pub(crate) fn timeout_message(&self) -> String {
        format!("the keys of the issuer {} did not come in time: try again", self.issuer)
    }
}

/// The waiters of each issuer.
#[derive(Debug, Default)]
pub(crate) struct KeyWaiters {
    by_issuer: BTreeMap<String, Waiters>,
}

#[derive(Debug, Default)]
struct Waiters {
    conns: BTreeSet<ConnId>,
    admins: Vec<AdminId>,
}

impl Authentication {
    pub(crate) fn waits_for_keys(conn: ConnId, env: &SessionEnv<'_>) -> bool {
        env.sessions.get(&conn).is_some_and(|session| session.pending_auth.is_some())
    }

    /// Holds a command until the issuer's keys arrive.
    pub(crate) fn fetch_keys(&mut self, conn: ConnId, issuer: String, command: PendingAuth, env: &mut SessionEnv<'_>) {
        let Some(session) = env.sessions.get_mut(&conn) else { return };
        let fetches = session.pending_auth.take().map_or(0, |waiting| waiting.fetches);
        if fetches >= FETCHES_MAX {
            let text =
                format!("the issuer {issuer} has no key for this token, or does not answer: ask for a new token");
            return env.reject_connection(conn, ErrorCode::Unauthenticated, &text); // I3
        }
        session.pending_auth = Some(KeyWait { command: Some(command), issuer: issuer.clone(), fetches: fetches + 1 }); // I1
        self.waiters_of(issuer, env).conns.insert(conn);
    }

    /// Fetches the issuer's keys for an admin request.
    pub(crate) fn fetch_keys_for_admin(&mut self, id: AdminId, issuer: String, env: &mut SessionEnv<'_>) {
        let waiting: usize = self.key_waiters.by_issuer.values().map(|waiters| waiters.admins.len()).sum();
        if waiting >= ADMINS_MAX {
            let reason = format!("{ADMINS_MAX} requests wait for keys of issuers already: try again in a moment");
            return fail(env.router.out, id, FailureKind::Unavailable, reason); // I4
        }
        self.waiters_of(issuer, env).admins.push(id);
    }

    fn waiters_of(&mut self, issuer: String, env: &mut SessionEnv<'_>) -> &mut Waiters {
        if !self.key_waiters.by_issuer.contains_key(&issuer) {
            env.router.out.effect(BrokerEffect::FetchKeys { issuer: issuer.clone() }); // I2
        }
        self.key_waiters.by_issuer.entry(issuer).or_default()
    }

    /// Handles the result of a fetch, successful or not, and retries the waiters.
    pub(crate) fn handle_keys(
        &mut self,
        issuer: &str,
        fetched: FetchedKeys,
        rechecks: &mut RecheckQueue,
        env: &mut SessionEnv<'_>,
    ) {
        env.router.core.authenticator.set_keys(issuer, fetched, env.now.wall_ms);
        let Waiters { conns, admins } = self.key_waiters.by_issuer.remove(issuer).unwrap_or_default();
        for conn in conns {
            self.retry_auth(conn, rechecks, env);
        }
        for id in admins {
            env.router.out.effect(BrokerEffect::Admin { id, reply: AdminReply::Done });
        }
    }

    fn retry_auth(&mut self, conn: ConnId, rechecks: &mut RecheckQueue, env: &mut SessionEnv<'_>) {
        let Some(session) = env.sessions.get_mut(&conn) else { return };
        let command = session.pending_auth.as_mut().and_then(|waiting| waiting.command.take());
        match (command, &session.phase) {
            (Some(PendingAuth::Connect(connect)), Phase::Handshaking { .. }) => self.on_connect(conn, connect, env),
            (Some(PendingAuth::Authenticate(credentials)), Phase::Handshaking { .. }) => {
                self.on_authenticate(conn, credentials, env)
            }
            (Some(PendingAuth::AuthResponse(response)), Phase::Active(_)) => {
                self.on_auth_response(conn, response, rechecks, env)
            }
            _ => (),
        }
        let settled = |waiting: &mut KeyWait| waiting.command.is_none();
        if let Some(session) = env.sessions.get_mut(&conn) {
            session.pending_auth.take_if(settled);
        }
    }
}
