//! The clients of the MQTT and AMQP services: admits them, keeps their permissions current, and routes the bytes of those
//! that another node forwards (`api::hosted`).
//!
//! **Invariants**
//! - I1  an attached client has some permission in the namespace, and counts as a connection of its tenant on the host's node.
//!   During a takeover, two clients may count as one.
//! - I2  an idle client causes no periodic work: its service keeps it alive.
//!
//! **Tests**  `tests/services.rs`.

mod evicted;
pub(crate) mod hosts;
mod placement;
mod takeovers;

use crate::session::env::SessionEnv;
use crate::session::table::{HostRoute, Session};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::hosted::{HostEvent, ServiceEvent, ServiceId, ServiceInput, ServiceRequest};
use api::io::{BrokerEffect, ConnId};
use auth::{AuditEvent, AuthMethod};
use base::{Mono, NamespaceName, TopicName};
use bytes::Bytes;
use hosts::Hosts;
use placement::NotHosted;
use service::{ClientInfo, Kind, Permissions, Refusal, Shard};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use takeovers::{SessionKey, Takeovers};
use tenancy::object_limits::ObjectLimit;
use tenancy::{Object, Operation, ServiceTopic, TenantInfo};

/// Clients whose permissions are computed in one step.
const RECHECKS_PER_STEP: usize = 64;
/// The time in which a service tells a client that its credentials have expired, and closes it.
const EXPIRY_GRACE_MS: u64 = 1000;

struct Client {
    host: ConnId,
    kind: Kind,
    permissions: Arc<Permissions>,
    is_forwarded: bool,
    session_key: Option<SessionKey>,
    /// Once `is_expired`, the end of the grace period.
    expires_at_ms: Option<u64>,
    is_expired: bool,
}

#[derive(Default)]
pub(crate) struct Services {
    pub(crate) hosts: Hosts,
    clients: BTreeMap<ConnId, Client>,
    /// When credentials expire, in Unix milliseconds.
    expiries: BTreeSet<(u64, ConnId)>,
    /// Clients whose new token is being verified.
    renewals: Vec<ConnId>,
    takeovers: Takeovers,
    /// The permissions computed last. Many devices have the same ones, and share this allocation.
    recent: Arc<Permissions>,
}

impl Services {
    pub(crate) fn handle(&mut self, conn: ConnId, request: ServiceRequest, env: &mut SessionEnv<'_>) {
        match (request, self.clients.get(&conn)) {
            (ServiceRequest::Attach { service, hello, is_forwarded, client_id }, None) => {
                let event = match self.attach(conn, &service, hello, client_id, is_forwarded, env) {
                    Ok(event) => event,
                    Err(NotHosted::Elsewhere(node)) => ServiceEvent::HostedBy(node),
                    Err(NotHosted::Refused(refusal, reason)) => ServiceEvent::Refused { refusal, reason },
                };
                if !matches!(event, ServiceEvent::Refused { .. }) {
                    env.sessions.stop_polling(conn); // I2
                    if let Some(session) = env.sessions.get_mut(&conn) {
                        let forwarded = self.clients.get(&conn).filter(|client| client.is_forwarded);
                        session.host_route =
                            Some(forwarded.map_or(HostRoute::Connection, |client| HostRoute::Direct(client.host)));
                    }
                }
                env.router.out.emit(conn, ClientEvent::Service(event));
                if is_forwarded && !self.clients.contains_key(&conn) {
                    env.end_connection(conn, "the client was not attached");
                }
            }
            (ServiceRequest::Input(input), Some(client)) => {
                hosts::emit(client.host, HostEvent::Client(conn, input), env)
            }
            _ => env.reject_connection(conn, ErrorCode::NotAllowed, "a client must attach first, and only once"),
        }
    }

    fn attach(
        &mut self,
        conn: ConnId,
        service: &ServiceId,
        hello: Bytes,
        client_id: Option<String>,
        is_forwarded: bool,
        env: &mut SessionEnv<'_>,
    ) -> Result<ServiceEvent, NotHosted> {
        let gone = || NotHosted::Refused(Refusal::Unavailable, "the connection is closed".to_owned());
        // The node that forwards a client without an id knows it by the same address.
        let key = client_id.as_ref().or_else(|| Some(&env.sessions.get(&conn)?.info.peer)).ok_or_else(gone)?;
        let shard = Shard::of_client(key, env.router.core.service_shards(service.kind, &service.namespace));
        let topic = ServiceTopic::state_of_shard(service.kind, &service.namespace, shard.index).ok_or_else(gone)?;
        let permissions = self.permissions(conn, service.kind, &service.namespace, env);
        if *permissions == Permissions::default() {
            let (refusal, reason) = deny(conn, &service.namespace, env);
            return Err(NotHosted::Refused(refusal, reason)); // I1
        }
        let others = env.sessions.len().saturating_sub(1);
        let has_room = env.router.core.accounts.limits().values.check(ObjectLimit::ShardSessions, others);
        has_room.map_err(|reason| NotHosted::Refused(Refusal::QuotaExceeded, reason))?;
        env.set_class(conn, &topic);
        let host = self.hosts.find_or_start(service, &topic, env)?;
        let session = env.sessions.get(&conn).ok_or_else(gone)?;
        let principal = session.caller().ok_or_else(gone)?.principal;
        let info = ClientInfo {
            peer: session.info.peer.clone(),
            is_tls: session.info.tls,
            role: if env.router.core.authenticator.is_enabled() { principal.role.clone() } else { String::new() },
            permissions: Arc::clone(&permissions),
            hello,
            message_bytes_max: message_bytes_max(service, env),
        };
        let expires_at_ms = principal.expires_at_ms;
        let session_key = client_id.and_then(|id| takeovers::session_key(host, &info.role, &id));
        if let Err((code, reason)) = self.count_connection(conn, session_key.as_ref(), &topic, env) {
            // AMQP 0-9-1 has one code for a quota and a forbidden virtual host, and its clients do not retry that.
            let is_overload =
                code == ErrorCode::NotReady && env.router.core.accounts.of(topic.tenant()).is_restricted();
            let is_retriable = is_overload && service.kind == Kind::Amqp;
            return Err(NotHosted::Refused(
                if is_retriable { Refusal::Unavailable } else { Refusal::QuotaExceeded },
                reason,
            ));
        }
        let client = Client {
            host,
            kind: service.kind,
            permissions,
            is_forwarded,
            session_key,
            expires_at_ms: None,
            is_expired: false,
        };
        self.clients.insert(conn, client);
        self.set_expiry(conn, expires_at_ms);
        self.hosts.add_client(env.now.mono, host, conn);
        if !is_forwarded {
            return Ok(ServiceEvent::Admitted { host, info: Box::new(info) });
        }
        hosts::emit(host, HostEvent::Attached(conn, info), env);
        Ok(ServiceEvent::Attached)
    }

    fn count_connection(
        &mut self,
        conn: ConnId,
        key: Option<&SessionKey>,
        topic: &TopicName,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        env.take_connection(conn, topic)?;
        match (env.sessions.admit_connection(conn, &env.router.core.directory, topic), key) {
            (Ok(()), Some(key)) => self.takeovers.add_counted(key, conn),
            (Err(_), Some(key)) if self.takeovers.add_successor(key, conn) => (),
            (outcome, _) => return outcome,
        }
        Ok(())
    }

    fn set_expiry(&mut self, conn: ConnId, at_ms: Option<u64>) {
        let Some(client) = self.clients.get_mut(&conn) else { return };
        if let Some(old) = std::mem::replace(&mut client.expires_at_ms, at_ms) {
            self.expiries.remove(&(old, conn));
        }
        self.expiries.extend(at_ms.map(|at_ms| (at_ms, conn)));
    }

    /// Returns whether the caller must verify a new token. [`Self::finish_renewals`] follows in any case.
    pub(crate) fn begin_renewal(&mut self, host: ConnId, conn: ConnId, env: &SessionEnv<'_>) -> bool {
        if self.clients.get(&conn).is_none_or(|client| client.host != host || client.is_expired) {
            return false;
        }
        self.renewals.push(conn);
        env.sessions
            .get(&conn)
            .and_then(Session::caller)
            .is_some_and(|caller| caller.principal.method == AuthMethod::Token)
    }

    /// Applies the new tokens that do not wait for their issuer's keys. An invalid one has closed its session.
    pub(crate) fn finish_renewals(&mut self, env: &mut SessionEnv<'_>) {
        for conn in std::mem::take(&mut self.renewals) {
            let Some((client, session)) = self.clients.get(&conn).zip(env.sessions.get(&conn)) else { continue };
            let host = client.host;
            if session.pending_auth.is_some() {
                self.renewals.push(conn);
            } else if let Some(caller) = session.caller().filter(|_| !client.is_expired)
                && let Some(namespace) = self.hosts.namespace_of(host)
            {
                self.set_expiry(conn, caller.principal.expires_at_ms);
                self.recheck(conn, &namespace, env);
                hosts::emit(host, HostEvent::Client(conn, ServiceInput::CredentialsRenewed), env);
            }
        }
    }

    fn expire(&mut self, conn: ConnId, env: &mut SessionEnv<'_>) {
        let text = "the credentials of this connection have expired; connect again with fresh ones";
        let Some(client) = self.clients.get_mut(&conn).filter(|client| !client.is_expired) else {
            return env.reject_connection(conn, ErrorCode::Unauthenticated, text);
        };
        client.is_expired = true;
        let caller = env.sessions.get(&conn).map(Session::audit_caller).unwrap_or_default();
        env.audit_auth_failure(conn, caller, text);
        hosts::emit(client.host, HostEvent::Client(conn, ServiceInput::CredentialsExpired(text.to_owned())), env);
        self.set_expiry(conn, Some(env.now.wall_ms + EXPIRY_GRACE_MS));
    }

    fn permissions(
        &mut self,
        conn: ConnId,
        kind: Kind,
        namespace: &NamespaceName,
        env: &SessionEnv<'_>,
    ) -> Arc<Permissions> {
        let core = &*env.router.core;
        let caller = env.sessions.get(&conn).and_then(Session::caller);
        let permissions = tenancy::service_permissions(&core.directory, caller, &core.authorization, namespace);
        let permissions = permissions.for_service(kind);
        if *self.recent != permissions {
            self.recent = Arc::new(permissions);
        }
        Arc::clone(&self.recent)
    }

    /// Tells the host of a forwarded client that the close which follows is not the client's doing.
    pub(crate) fn interrupt(&self, conn: ConnId, env: &mut SessionEnv<'_>) {
        if let Some(client) = self.clients.get(&conn) {
            hosts::emit(client.host, HostEvent::Client(conn, ServiceInput::Interrupted), env);
        }
    }

    /// Called for every session that closes.
    pub(crate) fn close(&mut self, conn: ConnId, session: &mut Session, env: &mut SessionEnv<'_>) {
        self.set_expiry(conn, None);
        let Some(client) = self.clients.remove(&conn) else { return self.hosts.close(conn, env) };
        self.hosts.remove_client(env.now.mono, client.host, conn);
        let successor = client.session_key.and_then(|key| self.takeovers.remove(&key, conn));
        if let Some(successor) = successor.and_then(|conn| env.sessions.get_mut(&conn)) {
            successor.tenants.append(&mut session.tenants);
        }
        if client.is_forwarded {
            hosts::emit(client.host, HostEvent::Client(conn, ServiceInput::Detached), env);
        }
    }

    /// Hosts are checked every second, which is also enough for expiries.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.hosts.next_deadline()
    }

    pub(crate) fn on_deadline(&mut self, env: &mut SessionEnv<'_>) {
        self.hosts.on_deadline(env);
        while let Some(&(_, conn)) = self.expiries.first().filter(|(at_ms, _)| *at_ms <= env.now.wall_ms) {
            self.expiries.pop_first();
            self.expire(conn, env);
        }
        for _ in 0..RECHECKS_PER_STEP {
            let Some((conn, namespace)) = self.hosts.next_stale_client() else { break };
            if env.sessions.is_active(conn) {
                self.recheck(conn, &namespace, env);
            }
        }
    }

    fn recheck(&mut self, conn: ConnId, namespace: &NamespaceName, env: &mut SessionEnv<'_>) {
        let Some(kind) = self.clients.get(&conn).map(|client| client.kind) else { return };
        let permissions = self.permissions(conn, kind, namespace, env);
        let Some(client) = self.clients.get_mut(&conn).filter(|client| client.permissions != permissions) else {
            return;
        };
        client.permissions = Arc::clone(&permissions);
        if client.is_forwarded {
            hosts::emit(client.host, HostEvent::Client(conn, ServiceInput::PermissionsChanged(permissions)), env);
        } else {
            env.router.out.emit(conn, ClientEvent::Service(ServiceEvent::PermissionsChanged(permissions)));
        }
        if *client.permissions == Permissions::default() {
            let (_, reason) = deny(conn, namespace, env);
            env.reject_connection(conn, ErrorCode::Unauthorized, &reason); // I1
        }
    }
}

/// See [`ClientInfo::message_bytes_max`].
fn message_bytes_max(service: &ServiceId, env: &SessionEnv<'_>) -> Option<u32> {
    if service.kind != Kind::Mqtt {
        return None;
    }
    let topic = TopicName::new(base::Domain::Persistent, service.namespace.clone(), service::MQTT_TOPIC).ok()?;
    Some(env.router.core.directory.effective(&topic)?.limits.message_bytes)
}

/// Explains and audits the lack of any permission. Only a client that could use the namespace learns whether it exists.
fn deny(conn: ConnId, namespace: &NamespaceName, env: &mut SessionEnv<'_>) -> (Refusal, String) {
    let tenant = namespace.tenant();
    let reason = match env.check_permission(conn, Operation::ListTopics, Object::Namespace(namespace)) {
        Err(denied) => denied.with_verb("connect to").to_string(),
        Ok(()) if env.router.core.directory.tenant(tenant).is_some_and(TenantInfo::is_suspended) => {
            placement::suspended(tenant)
        }
        Ok(()) if env.router.core.directory.namespace(namespace).is_none() => {
            if env.router.core.emptied.contains(namespace) {
                return (Refusal::Unavailable, context::primary::Routing::Emptied.reason(namespace, true));
            }
            return (Refusal::UnknownNamespace, placement::missing(namespace));
        }
        Ok(()) => format!(
            "the role may neither produce nor consume in namespace {namespace} (a function's token gives no access here): grant it one, and check its ACLs"
        ),
    };
    if let Some(session) = env.sessions.get(&conn) {
        let object = Object::Namespace(namespace).to_string();
        let caller = session.audit_caller();
        let target = ("Connect".to_owned(), object.as_str());
        let event = AuditEvent::denied(&session.info.peer, caller, target, "AuthorizationError", &reason);
        env.router.out.effect(BrokerEffect::Audit(Box::new(event)));
    }
    (Refusal::Unauthorized, reason)
}
