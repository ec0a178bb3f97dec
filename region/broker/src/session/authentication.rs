//! The handshake and keep-alive.
//!
//! **States**  CONNECT → (fetch the issuer's keys, or wait for a password check →) CONNECTED, or an error that names the rule,
//! followed by a close.

pub(crate) mod identity;
pub(crate) mod issuer_keys;
pub(crate) mod password_queue;
mod relayed;
mod renewal;

use crate::addresses::is_advertised_as;
use crate::session::admission::suspension;
use crate::session::authentication::identity::{ConnIdentity, audit_caller, claimed_caller};
use crate::session::authentication::issuer_keys::{KeyWaiters, PendingAuth};
use crate::session::authentication::password_queue::{PasswordQueue, WaitingLogin};
use crate::session::env::SessionEnv;
use crate::session::handles::revocation::RecheckQueue;
use crate::session::table::Phase;
use api::event::{BrokerError, BrokerUrls, ClientEvent, ErrorCode};
use api::io::{BrokerEffect, ClientEffect, ConnId};
use api::protocol::ClientProfile;
use api::request::{ClientRequest, ConnectRequest, Credentials};
use auth::{AuthError, RefreshSupport, ScramHash};
use base::ErrorClass;
use context::BrokerContext;
use std::time::Duration;
use tenancy::{Authorization, CallerError, Interface};

/// Interval between connection checks.
const HOUSEKEEPING: Duration = Duration::from_secs(1);
/// Handshake timeout; limits how long an unauthenticated client holds a socket.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);

/// Authenticates connections, and closes those whose credentials expire or whose client is silent.
#[derive(Debug, Default)]
pub(crate) struct Authentication {
    /// Credentials waiting for their issuers' keys.
    pub(super) key_waiters: KeyWaiters,
    pub(crate) passwords: PasswordQueue,
}

/// The outcome of verifying credentials.
#[expect(clippy::large_enum_variant, reason = "a return value that is never stored")]
enum AuthOutcome {
    Authenticated(ConnIdentity),
    /// Undecided until the issuer's keys are fetched.
    KeysWanted {
        issuer: String,
    },
    /// Undecided until the node has time to check the password.
    Throttled,
    /// The client was sent an error and its connection is closing.
    Rejected,
}

impl Authentication {
    /// Handles a frame that arrives before the handshake; `None` is a command that is no request.
    pub(crate) fn handle_handshake(&mut self, conn: ConnId, request: Option<ClientRequest>, env: &mut SessionEnv<'_>) {
        match request {
            Some(ClientRequest::Connect(_)) if Self::waits_for_keys(conn, env) || self.passwords.has(conn) => {
                env.reject_connection(conn, ErrorCode::NotAllowed, "a connection may send CONNECT only once");
            }
            Some(ClientRequest::Connect(connect)) => self.on_connect(conn, connect, env),
            Some(ClientRequest::Ping) => env.router.out.emit(conn, ClientEvent::Pong),
            Some(ClientRequest::Pong) => (),
            _ => {
                let text = "the first command of a connection must be CONNECT";
                env.reject_connection(conn, ErrorCode::NotAllowed, text);
            }
        }
    }

    /// Handles a wire protocol's handshake; called again when the keys for its token arrive, or its password has been checked.
    pub(crate) fn on_connect(&mut self, conn: ConnId, connect: Box<ConnectRequest>, env: &mut SessionEnv<'_>) {
        let refresh = match connect.supports_refresh {
            true => RefreshSupport::Supported,
            false => RefreshSupport::Unsupported,
        };
        match Self::authenticate(conn, &connect.credentials, refresh, env) {
            AuthOutcome::Authenticated(identity) => match Self::check_connect(&connect, &identity, env) {
                Ok(()) => Self::accept_connect(conn, &connect, identity, env),
                Err((code, text)) => env.reject_auth(conn, audit_caller(Some(identity.caller())), code, &text),
            },
            AuthOutcome::KeysWanted { issuer } => self.fetch_keys(conn, issuer, PendingAuth::Connect(connect), env),
            AuthOutcome::Throttled => self.passwords.push(WaitingLogin::Connect(conn, connect), env),
            AuthOutcome::Rejected => (),
        }
    }

    /// Like `on_connect`, for an API client.
    pub(crate) fn on_authenticate(&mut self, conn: ConnId, credentials: Box<Credentials>, env: &mut SessionEnv<'_>) {
        match Self::authenticate(conn, &credentials, RefreshSupport::Unsupported, env) {
            AuthOutcome::Authenticated(identity) => {
                // Only Kafka's connections name a namespace.
                if let Some(namespace) = &credentials.namespace {
                    if let Some(reason) = suspension(namespace, identity.caller(), env.router.core) {
                        return env.reject_connection(conn, ErrorCode::Unauthorized, &reason);
                    }
                    Self::send_lifetime(conn, identity.caller().principal.expires_at_ms, env);
                }
                Self::accept_api_client(conn, identity, env);
                if let Some(namespace) = &credentials.namespace {
                    env.count_login(conn, namespace);
                    env.router.out.set_awaits_handovers(conn);
                    if let Some(session) = env.sessions.get_mut(&conn) {
                        session.misrouting = Some(Box::new(super::misrouting::Misrouting::new(namespace.clone())));
                    }
                }
            }
            AuthOutcome::KeysWanted { issuer } => {
                self.fetch_keys(conn, issuer, PendingAuth::Authenticate(credentials), env)
            }
            AuthOutcome::Throttled => self.passwords.push(WaitingLogin::Authenticate(conn, credentials), env),
            AuthOutcome::Rejected => (),
        }
    }

    pub(crate) fn send_scram_verifiers(conn: ConnId, user: &str, hash: ScramHash, env: &mut SessionEnv<'_>) {
        let verifiers = env.router.core.scram_verifiers(user, hash);
        env.router.out.emit(conn, ClientEvent::ScramVerifiers(verifiers));
    }

    fn accept_api_client(conn: ConnId, identity: ConnIdentity, env: &mut SessionEnv<'_>) {
        match Self::check_admission(&identity, env) {
            Ok(()) => {
                Self::activate_session(conn, identity, env);
                env.router.out.emit(conn, ClientEvent::Connected);
                env.assign_to_users_tenant(conn);
            }
            Err((code, text)) => env.reject_auth(conn, audit_caller(Some(identity.caller())), code, &text),
        }
    }

    fn authenticate(
        conn: ConnId,
        credentials: &Credentials,
        refresh: RefreshSupport,
        env: &mut SessionEnv<'_>,
    ) -> AuthOutcome {
        let Some(session) = env.sessions.get(&conn) else { return AuthOutcome::Rejected };
        let certificate = session.info.tls_common_name.as_deref();
        let core = &*env.router.core;
        let identity = ConnIdentity::authenticate(core, credentials, refresh, &session.info, env.now.wall_ms);
        match identity {
            Ok(identity) => AuthOutcome::Authenticated(identity),
            Err(AuthError::KeysNeeded { issuer }) => AuthOutcome::KeysWanted { issuer },
            Err(AuthError::PasswordThrottled) => AuthOutcome::Throttled,
            Err(error) => {
                let caller = claimed_caller(credentials, certificate);
                let text = auth_error_message(&error, credentials, certificate);
                env.reject_auth(conn, caller, auth_error_code(&error), &text);
                AuthOutcome::Rejected
            }
        }
    }

    /// Checks whether an authenticated client may connect.
    fn check_admission(identity: &ConnIdentity, env: &SessionEnv<'_>) -> Result<(), BrokerError> {
        env.router.core.admit(identity.caller(), Interface::Binary, env.now.wall_ms).map_err(|error| {
            let code = match error {
                CallerError::Revoked(_) | CallerError::SecretEnded { .. } => ErrorCode::Unauthenticated,
                CallerError::NoOriginalPrincipal { .. }
                | CallerError::OriginalIsProxy { .. }
                | CallerError::NotAProxy { .. } => ErrorCode::Unauthorized,
            };
            (code, error.to_string())
        })
    }

    /// Also checks the other fields of CONNECT. A wrong target broker is reported first: the role may be valid there.
    fn check_connect(
        connect: &ConnectRequest,
        identity: &ConnIdentity,
        env: &SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        let core = &*env.router.core;
        let wanted = connect.target_broker.as_deref();
        if let Some(wanted) = wanted.filter(|url| !is_own_address(url, core)) {
            let own = core.options.urls.plain.as_ref().or(core.options.urls.tls.as_ref());
            let text = format!(
                "this connection asks to be proxied to {wanted}, but broker {} is not a proxy: \
                 connect to {wanted} itself, or to a Pulsar proxy",
                own.map_or("of another address", String::as_str)
            );
            return Err((ErrorCode::NotAllowed, text));
        }
        Self::check_admission(identity, env)?;
        let role = &identity.caller().principal.role;
        let enforced = core.authorization != Authorization::Off;
        if connect.is_proxy && enforced && !core.proxies.roles.contains(role) {
            let text = format!(
                "role '{role}' connects as a proxy (it names a proxy version), but is not one of proxyRoles: add it to \
                 proxyRoles of the server"
            );
            return Err((ErrorCode::Unauthorized, text));
        }
        Ok(())
    }

    fn activate_session(conn: ConnId, identity: ConnIdentity, env: &mut SessionEnv<'_>) {
        if let Some(session) = env.sessions.get_mut(&conn) {
            session.next_auth_check = identity.next_check(env.now, env.router.core.options.auth_check);
            session.phase = Phase::Active(Box::new(identity));
            env.router.out.effect(BrokerEffect::Client(ClientEffect::Authenticated { conn }));
        }
    }

    fn accept_connect(conn: ConnId, connect: &ConnectRequest, identity: ConnIdentity, env: &mut SessionEnv<'_>) {
        let Some(session) = env.sessions.get_mut(&conn) else { return };
        session.client_version = connect.client_version.chars().filter(|c| !c.is_control()).take(100).collect();
        let profile = ClientProfile { version: connect.version, tls: session.info.tls, library: connect.library };
        Self::activate_session(conn, identity, env);
        env.router.out.set_profile(conn, profile);
        let options = &env.router.core.options;
        let accepted = ClientEvent::HandshakeAccepted {
            server_version: options.server_version.clone(),
            message_bytes_max: options.message_bytes_max,
            supports_ordered_nack: options.ordered_negative_ack,
        };
        env.router.out.emit(conn, accepted);
        env.assign_to_users_tenant(conn);
    }

    /// Checks keep-alives, handshake timeouts and credential expiry.
    pub(crate) fn check_sessions(rechecks: &mut RecheckQueue, env: &mut SessionEnv<'_>) {
        env.sessions.housekeeping = env.now.mono + HOUSEKEEPING;
        let conns: Vec<ConnId> = env.sessions.polled().collect();
        for conn in conns {
            Self::check_session(conn, rechecks, env);
        }
    }

    fn check_session(conn: ConnId, rechecks: &mut RecheckQueue, env: &mut SessionEnv<'_>) {
        let Some(session) = env.sessions.get_mut(&conn) else { return };

        match &session.phase {
            Phase::Closing => (),
            Phase::Handshaking { since } => {
                if env.now.mono.since(*since) > HANDSHAKE_MAX {
                    let (code, text) = match &session.pending_auth {
                        // An overloaded node can be the cause, so the error must not say that the credentials are wrong.
                        None => (ErrorCode::NotReady, format!("no CONNECT within {} s", HANDSHAKE_MAX.as_secs())),
                        Some(waiting) => (ErrorCode::NotReady, waiting.timeout_message()),
                    };
                    env.reject_connection(conn, code, &text);
                }
            }
            Phase::Active(identity) => {
                if session.next_auth_check <= env.now.mono {
                    session.next_auth_check = identity.next_check(env.now, env.router.core.options.auth_check);
                    Self::check_credentials(conn, rechecks, env);
                }
                Self::check_keep_alive(conn, env);
            }
        }
    }

    fn check_keep_alive(conn: ConnId, env: &mut SessionEnv<'_>) {
        let keep_alive = env.router.core.options.keep_alive;
        let session = env.sessions.get_mut(&conn).filter(|session| matches!(session.phase, Phase::Active(_)));
        let Some(session) = session else { return };
        match session.pong_deadline {
            Some(deadline) if deadline <= env.now.mono && env.router.ingress.is_paused(conn) => {
                // The pong may be waiting in the paused socket.
                session.pong_deadline = Some(env.now.mono + keep_alive);
            }
            Some(deadline) if deadline <= env.now.mono => {
                env.end_connection(conn, "no answer to a ping");
            }
            Some(_) => (),
            None if env.now.mono.since(session.last_received) >= keep_alive => {
                session.pong_deadline = Some(env.now.mono + keep_alive);
                env.router.out.emit(conn, ClientEvent::Ping);
            }
            None => (),
        }
    }
}

/// Whether a client's proxy target, usually `host:port`, is this node's own address.
fn is_own_address(wanted: &str, core: &BrokerContext) -> bool {
    let BrokerUrls { plain, tls } = &core.options.urls;
    plain.iter().chain(tls).any(|own| is_advertised_as(core, own, wanted))
}

/// The error code for an authentication error; clients retry only after `NotReady`.
pub(crate) fn auth_error_code(error: &AuthError) -> ErrorCode {
    match error.class() {
        ErrorClass::Reject | ErrorClass::Fatal => ErrorCode::Unauthenticated,
        ErrorClass::Retry { .. } => ErrorCode::NotReady,
    }
}

/// The message for an authentication error, with a remedy if the client is not at fault for missing credentials.
fn auth_error_message(error: &AuthError, credentials: &Credentials, certificate: Option<&str>) -> String {
    let named = !credentials.method.is_empty() && credentials.method != "none";
    let original = credentials.original_principal.as_deref().filter(|_| named);
    match (error, original, certificate) {
        (AuthError::NoCredentials, Some(original), _) => format!(
            "the proxy did not pass on the credentials of '{original}', which are verified here: set \
             forwardAuthorizationCredentials=true at the proxy, or authenticateOriginalAuthData=false at the server"
        ),
        (AuthError::NoCertificate, Some(original), Some(_)) => format!(
            "'{original}' authenticates by certificate, which ends at the proxy and cannot be verified here: use a \
             token"
        ),
        (AuthError::NoCredentials, None, Some(name)) => format!(
            "no credentials were given: the certificate of this connection names '{name}', but the \
             client must select certificate authentication (its authentication is AuthenticationTls, the method 'tls')"
        ),
        _ => error.to_string(),
    }
}
