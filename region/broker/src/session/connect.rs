//! The handshake and keep-alive.
//!
//! **States**  CONNECT → (fetch the issuer's keys →) CONNECTED, or an error that names the rule, followed by a close.

use crate::broker::Broker;
use crate::session::Phase;
use crate::session::identity::{ConnIdentity, audit_caller, claimed_caller};
use crate::session::issuer_keys::PendingAuth;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::{BrokerEffect, ClientEffect, ConnId};
use api::request::Credentials;
use auth::{AuditCaller, AuthError, RefreshSupport};
use base::{ErrorClass, Now};
use context::outbox::Protocol;
use pulsar_protocol::decoder;
use std::time::Duration;
use tenancy::{Authorization, CallerError, Interface};
use wire::commands;
use wire::commands::BrokerUrls;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandConnect, FeatureFlags};

/// Newest protocol version that this broker speaks.
const PROTOCOL_VERSION: i32 = 21;
/// Interval between connection checks.
const HOUSEKEEPING: Duration = Duration::from_secs(1);
/// Handshake timeout; limits how long an unauthenticated client holds a socket.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);

/// The outcome of verifying credentials.
#[expect(clippy::large_enum_variant, reason = "a return value that is never stored")]
enum AuthOutcome {
    Authenticated(ConnIdentity),
    /// Undecided until the issuer's keys are fetched.
    KeysWanted {
        issuer: String,
    },
    /// The client was sent an error and its connection is closing.
    Rejected,
}

impl Broker {
    pub(crate) fn handle_handshake(&mut self, now: Now, conn: ConnId, command: Command) {
        match command {
            Command::Connect(_) if self.waits_for_keys(conn) => {
                self.reject_connection(conn, ErrorCode::NotAllowed, "a connection may send CONNECT only once");
            }
            Command::Connect(connect) => self.on_connect(now, conn, connect),
            Command::Ping(_) => self.out.command(conn, &commands::pong()),
            Command::Pong(_) => (),
            _ => {
                let text = "the first command of a connection must be CONNECT";
                self.reject_connection(conn, ErrorCode::NotAllowed, text);
            }
        }
    }

    /// Handles a Pulsar client's CONNECT; called again when the keys for its token arrive.
    pub(crate) fn on_connect(&mut self, now: Now, conn: ConnId, connect: Box<CommandConnect>) {
        let credentials = decoder::credentials(&connect);
        let refresh = match connect.feature_flags.as_ref().is_some_and(|flags| flags.supports_auth_refresh()) {
            true => RefreshSupport::Supported,
            false => RefreshSupport::Unsupported,
        };
        match self.authenticate(now, conn, &credentials, refresh) {
            AuthOutcome::Authenticated(identity) => match self.check_connect(now, &connect, &identity) {
                Ok(()) => self.accept_pulsar(now, conn, &connect, identity),
                Err((code, text)) => self.reject_auth(conn, audit_caller(Some(identity.caller())), code, &text),
            },
            AuthOutcome::KeysWanted { issuer } => self.fetch_keys(conn, issuer, PendingAuth::Connect(connect)),
            AuthOutcome::Rejected => (),
        }
    }

    /// Like `on_connect`, for a non-Pulsar client.
    pub(crate) fn on_authenticate(&mut self, now: Now, conn: ConnId, credentials: Box<Credentials>) {
        match self.authenticate(now, conn, &credentials, RefreshSupport::Unsupported) {
            AuthOutcome::Authenticated(identity) => self.accept_api_client(now, conn, identity),
            AuthOutcome::KeysWanted { issuer } => self.fetch_keys(conn, issuer, PendingAuth::Authenticate(credentials)),
            AuthOutcome::Rejected => (),
        }
    }

    pub(super) fn accept_api_client(&mut self, now: Now, conn: ConnId, identity: ConnIdentity) {
        match self.check_admission(now, &identity) {
            Ok(()) => {
                self.activate_session(now, conn, identity);
                self.out.emit(conn, ClientEvent::Connected);
            }
            Err((code, text)) => self.reject_auth(conn, audit_caller(Some(identity.caller())), code, &text),
        }
    }

    fn authenticate(
        &mut self,
        now: Now,
        conn: ConnId,
        credentials: &Credentials,
        refresh: RefreshSupport,
    ) -> AuthOutcome {
        let Some(session) = self.sessions.get(&conn) else { return AuthOutcome::Rejected };
        let certificate = session.info.tls_common_name.as_deref();
        let core = &self.core;
        let identity = ConnIdentity::authenticate(
            &core.authenticator,
            credentials,
            refresh,
            &session.info,
            &core.proxies,
            now.wall_ms,
        );
        match identity {
            Ok(identity) => AuthOutcome::Authenticated(identity),
            Err(AuthError::KeysNeeded { issuer }) => AuthOutcome::KeysWanted { issuer },
            Err(error) => {
                let (caller, text) =
                    (claimed_caller(credentials, certificate), auth_error_message(&error, credentials, certificate));
                self.reject_auth(conn, caller, auth_error_code(&error), &text);
                AuthOutcome::Rejected
            }
        }
    }

    fn reject_auth(&mut self, conn: ConnId, caller: AuditCaller, code: ErrorCode, text: &str) {
        self.audit_auth_failure(conn, caller, text);
        self.reject_connection(conn, code, text);
    }

    /// Checks whether an authenticated client may connect.
    fn check_admission(&self, now: Now, identity: &ConnIdentity) -> Result<(), BrokerError> {
        self.core.admit(identity.caller(), Interface::Binary, now.wall_ms).map_err(|error| {
            let code = match error {
                CallerError::Revoked(_) => ErrorCode::Unauthenticated,
                CallerError::NoOriginalPrincipal { .. }
                | CallerError::OriginalIsProxy { .. }
                | CallerError::NotAProxy { .. } => ErrorCode::Unauthorized,
            };
            (code, error.to_string())
        })
    }

    /// Also checks the other fields of CONNECT. A wrong target broker is reported first: the role may be valid there.
    fn check_connect(&self, now: Now, connect: &CommandConnect, identity: &ConnIdentity) -> Result<(), BrokerError> {
        let core = &self.core;
        let wanted = connect.proxy_to_broker_url.as_deref().filter(|url| !url.is_empty());
        if let Some(wanted) = wanted.filter(|url| !is_own_address(url, &core.options.urls)) {
            let own = core.options.urls.plain.as_ref().or(core.options.urls.tls.as_ref());
            let text = format!(
                "this connection asks to be passed on to {wanted}, but this is the broker {}, which passes nothing on: \
                 connect to {wanted} itself, or to a Pulsar proxy",
                own.map_or("of another address", String::as_str)
            );
            return Err((ErrorCode::NotAllowed, text));
        }
        self.check_admission(now, identity)?;
        let role = &identity.caller().principal.role;
        let enforced = core.authorization != Authorization::Off;
        if connect.proxy_version.is_some() && enforced && !core.proxies.roles.contains(role) {
            let text = format!(
                "role '{role}' connects as a proxy (it names a proxy version), but is not one of proxyRoles: add it to \
                 proxyRoles of the server"
            );
            return Err((ErrorCode::Unauthorized, text));
        }
        Ok(())
    }

    fn activate_session(&mut self, now: Now, conn: ConnId, identity: ConnIdentity) {
        if let Some(session) = self.sessions.get_mut(&conn) {
            session.phase = Phase::Active(Box::new(identity));
            session.next_auth_check = now.mono + self.core.options.auth_check;
            self.out.effect(BrokerEffect::Client(ClientEffect::Authenticated { conn }));
        }
    }

    fn accept_pulsar(&mut self, now: Now, conn: ConnId, connect: &CommandConnect, identity: ConnIdentity) {
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        session.client_version = connect.client_version.chars().filter(|c| !c.is_control()).take(100).collect();
        session.protocol_version = connect.protocol_version().clamp(0, PROTOCOL_VERSION);
        session.features = connect.feature_flags.unwrap_or_default();
        let (version, tls) = (session.protocol_version, session.info.tls);
        self.activate_session(now, conn, identity);
        self.out.open_window(conn, Protocol::Pulsar { version, tls });
        self.out.set_client_version(conn, &connect.client_version);
        let flags = FeatureFlags {
            supports_topic_watchers: Some(true),
            supports_topic_watcher_reconcile: Some(true),
            supports_get_partitioned_metadata_without_auto_creation: Some(true),
            supports_scalable_topics: Some(true),
            // Omitted when false: no released client knows the field.
            supports_key_ordered_negative_ack: self.core.options.ordered_negative_ack.then_some(true),
            ..FeatureFlags::default()
        };
        let options = &self.core.options;
        let connected = commands::connected(&options.server_version, version, options.message_bytes_max, flags);
        self.out.command(conn, &connected);
    }

    /// Checks keep-alives, handshake timeouts and credential expiry.
    pub(crate) fn check_sessions(&mut self, now: Now) {
        self.sessions.housekeeping = now.mono + HOUSEKEEPING;
        let conns: Vec<ConnId> = self.sessions.iter().map(|(conn, _)| *conn).collect();
        for conn in conns {
            self.check_session(now, conn);
        }
    }

    fn check_session(&mut self, now: Now, conn: ConnId) {
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        session.closed_producers.retain(|_, until| *until > now.mono);
        session.redirected.retain(|_, consumer| consumer.until > now.mono);
        match &session.phase {
            Phase::Closing => (),
            Phase::Handshaking { since } => {
                if now.mono.since(*since) > HANDSHAKE_MAX {
                    let (code, text) = match &session.pending_auth {
                        None => {
                            let text = format!("no CONNECT within {} s", HANDSHAKE_MAX.as_secs());
                            (ErrorCode::Unauthenticated, text)
                        }
                        Some(waiting) => (ErrorCode::NotReady, waiting.timeout_message()),
                    };
                    self.reject_connection(conn, code, &text);
                }
            }
            Phase::Active(_) => {
                if session.next_auth_check <= now.mono {
                    session.next_auth_check = now.mono + self.core.options.auth_check;
                    self.check_credentials(now, conn);
                }
                self.check_keep_alive(now, conn);
            }
        }
    }

    fn check_keep_alive(&mut self, now: Now, conn: ConnId) {
        let keep_alive = self.core.options.keep_alive;
        let session = self.sessions.get_mut(&conn).filter(|session| matches!(session.phase, Phase::Active(_)));
        let Some(session) = session else { return };
        match session.pong_deadline {
            Some(deadline) if deadline <= now.mono && self.ingress.is_paused(conn) => {
                // The pong may be waiting in the paused socket.
                session.pong_deadline = Some(now.mono + keep_alive);
            }
            Some(deadline) if deadline <= now.mono => {
                self.end_connection(conn, "no answer to a ping");
            }
            Some(_) => (),
            None if now.mono.since(session.last_received) >= keep_alive => {
                session.pong_deadline = Some(now.mono + keep_alive);
                self.out.emit(conn, ClientEvent::Ping);
            }
            None => (),
        }
    }
}

/// Whether a client's proxy target, usually `host:port`, is this node's own address.
fn is_own_address(wanted: &str, urls: &BrokerUrls) -> bool {
    let address = |url: &str| {
        let (_, address) = url.split_once("://").unwrap_or(("", url));
        // Some clients leave the brackets of an IPv6 address out.
        address.trim_end_matches('/').replace(['[', ']'], "").to_ascii_lowercase()
    };
    urls.plain.iter().chain(&urls.tls).any(|own| address(own) == address(wanted))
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
            "no credentials were given: the certificate of this connection names '{name}', but the client must ask to log \
             in by it (its authentication is AuthenticationTls, the method 'tls')"
        ),
        _ => error.to_string(),
    }
}
