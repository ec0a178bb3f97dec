//! The table of client sessions: each connection's phase and identity, and what it counts for in its tenants' limits.
//!
//! **Out of scope**  A connection's producers and consumers (`handles`), its in-flight bytes (`outbox`, `ingress`).

use crate::resource_usage::ResourceUsage;
use crate::session::authentication::identity::{ConnIdentity, audit_caller};
use crate::session::authentication::issuer_keys::KeyWait;
use crate::session::error_pacing::DelayedErrors;
use api::client::ConnInfo;
use api::event::BrokerError;
use api::io::ConnId;
use api::protocol::WireProtocol;
use auth::{AuditCaller, InternalIdentity};
use base::{Mono, Now, TenantName, TopicName};
use context::BrokerOptions;
use context::scheduling::SchedulingClass;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::accounts::{Accounts, Charge, MemoryKind};
use tenancy::{Caller, Directory, Resource};

/// Roughly the memory of an idle connection.
const CONNECTION_BYTES: usize = 8 << 10;
const TLS_CONNECTION_BYTES: usize = 48 << 10;

/// The state of a connection.
#[derive(Debug)]
pub(crate) enum Phase {
    Handshaking { since: Mono },
    Active(Box<ConnIdentity>),
    Closing,
}

/// How an event about an MQTT or AMQP client reaches its host before the end of the connection does.
#[derive(Clone, Copy, Debug)]
pub(crate) enum HostRoute {
    /// Through the client's task on this node.
    Connection,
    /// To this session of the host, for a client that another node forwards.
    Direct(ConnId),
}

/// One connection.
#[derive(Debug)]
pub(crate) struct Session {
    pub info: ConnInfo,
    pub phase: Phase,
    pub client_version: String,
    /// Tenants that count this connection.
    pub tenants: BTreeSet<TenantName>,
    pub class: SchedulingClass,
    /// The tenant of its class.
    pub tenant: Option<TenantName>,
    /// In that tenant's account.
    pub memory: Option<Charge>,
    /// The last one that it was authorized for. Its namespace is charged the CPU time.
    pub topic: Option<TopicName>,
    /// When it was last authorized for a topic, or else opened.
    pub last_authorized: Mono,
    pub last_received: Mono,
    pub pong_deadline: Option<Mono>,
    pub next_auth_check: Mono,
    pub since_ms: u64,
    /// Credentials waiting for their issuer's keys.
    pub pending_auth: Option<KeyWait>,
    pub host_route: Option<HostRoute>,
    /// Only for Kafka's connections.
    pub misrouting: Option<Box<super::misrouting::Misrouting>>,
    /// The topic that dispatches first when the window reopens.
    pub next_woken: base::OwnerId,
}

impl Session {
    pub(crate) fn new(now: Now, info: ConnInfo, options: &BrokerOptions) -> Self {
        Self {
            info,
            phase: Phase::Handshaking { since: now.mono },
            client_version: String::new(),
            tenants: BTreeSet::new(),
            class: SchedulingClass::UNASSIGNED,
            tenant: None,
            memory: None,
            topic: None,
            last_authorized: now.mono,
            last_received: now.mono,
            pong_deadline: None,
            next_auth_check: now.mono + options.auth_check,
            since_ms: now.wall_ms,
            pending_auth: None,
            host_route: None,
            misrouting: None,
            next_woken: base::OwnerId(0),
        }
    }

    pub(crate) fn idle_bytes(&self) -> usize {
        if self.info.tls { TLS_CONNECTION_BYTES } else { CONNECTION_BYTES }
    }

    /// Any input counts as the response to a ping.
    pub(crate) fn record_input(&mut self, now: Mono) {
        self.last_received = now;
        self.pong_deadline = None;
    }

    /// The authenticated caller, if any.
    pub(crate) fn caller(&self) -> Option<Caller<'_>> {
        match &self.phase {
            Phase::Active(identity) => Some(identity.caller()),
            Phase::Handshaking { .. } | Phase::Closing => None,
        }
    }

    pub(crate) fn audit_caller(&self) -> AuditCaller {
        audit_caller(self.caller())
    }
}

/// All sessions, by connection id.
#[derive(Default)]
pub(crate) struct Sessions {
    by_conn: BTreeMap<ConnId, Session>,
    /// The sessions that are checked every second, and count for `connections_max`: all but those of services.
    polled: BTreeSet<ConnId>,
    /// The polled sessions of each tenant's clients, except closing ones. No set is empty.
    by_tenant: BTreeMap<TenantName, BTreeSet<ConnId>>,
    /// Connections whose sessions are on other shards. They count for `connections_max` too.
    pub(crate) tunnels: BTreeSet<ConnId>,
    /// The number of sessions that are charged to a tenant.
    charged: usize,
    /// The protocol of connections that send frames.
    pub(crate) protocol: Option<&'static dyn WireProtocol>,
    /// Each tenant's open producers, consumers and connections.
    pub(crate) usage: ResourceUsage,
    /// Delayed error responses.
    pub(crate) delayed_errors: DelayedErrors,
    /// Connections that began to close during this input; `Clients` drops their watchers and layout sessions.
    pub(crate) closing: Vec<ConnId>,
    /// When all connections are checked next.
    pub(crate) housekeeping: Mono,
}

impl Sessions {
    pub(crate) fn new(accounts: Accounts) -> Self {
        let mut sessions = Self::default();
        sessions.usage.accounts = accounts;
        sessions
    }

    /// Moves a connection and its memory to this tenant.
    pub(crate) fn charge_to(&mut self, conn: ConnId, tenant: &TenantName) {
        self.leave_tenant(conn);
        let Some(session) = self.by_conn.get_mut(&conn) else { return };
        let charge = self.usage.accounts.of(tenant).charge(MemoryKind::Clients, session.idle_bytes());
        self.charged += usize::from(session.memory.replace(charge).is_none());
        session.tenant = Some(tenant.clone());
        // The server's own sessions serve many tenants or clients, and so are never closed for one.
        let is_client = session.caller().is_some_and(|caller| {
            !matches!(
                caller.principal.internal.as_deref(),
                Some(InternalIdentity::Service(_) | InternalIdentity::Worker)
            )
        });
        if is_client && self.polled.contains(&conn) {
            self.by_tenant.entry(tenant.clone()).or_default().insert(conn);
        }
    }

    fn leave_tenant(&mut self, conn: ConnId) {
        if let Some(tenant) = self.by_conn.get(&conn).and_then(|session| session.tenant.as_ref())
            && let Some(conns) = self.by_tenant.get_mut(tenant)
        {
            conns.remove(&conn);
            if conns.is_empty() {
                self.by_tenant.remove(tenant);
            }
        }
    }

    pub(crate) fn by_tenant(&self) -> impl Iterator<Item = (&TenantName, &BTreeSet<ConnId>)> {
        self.by_tenant.iter()
    }

    pub(crate) fn of_tenant(&self, tenant: &TenantName) -> Option<&BTreeSet<ConnId>> {
        self.by_tenant.get(tenant)
    }

    pub(crate) fn record_closing(&mut self, conn: ConnId) {
        self.leave_tenant(conn);
        self.closing.push(conn);
    }

    /// The connections that count for `connections_max`.
    pub(crate) fn counted(&self) -> usize {
        self.polled.len() + self.tunnels.len()
    }

    pub(crate) fn without_tenant(&self) -> usize {
        self.by_conn.len().saturating_sub(self.charged)
    }

    pub(crate) fn is_active(&self, conn: ConnId) -> bool {
        self.get(&conn).is_some_and(|session| matches!(session.phase, Phase::Active(_)))
    }

    pub(crate) fn is_handshaking(&self, conn: ConnId) -> bool {
        self.get(&conn).is_some_and(|session| matches!(session.phase, Phase::Handshaking { .. }))
    }

    pub(crate) fn class_of(&self, conn: ConnId) -> SchedulingClass {
        self.get(&conn).map_or(SchedulingClass::UNASSIGNED, |session| session.class)
    }

    pub(crate) fn get(&self, conn: &ConnId) -> Option<&Session> {
        self.by_conn.get(conn)
    }

    pub(crate) fn get_mut(&mut self, conn: &ConnId) -> Option<&mut Session> {
        self.by_conn.get_mut(conn)
    }

    pub(crate) fn has(&self, conn: &ConnId) -> bool {
        self.by_conn.contains_key(conn)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&ConnId, &Session)> {
        self.by_conn.iter()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_conn.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.by_conn.len()
    }

    pub(crate) fn insert(&mut self, now: Now, conn: ConnId, session: Session) {
        if self.by_conn.is_empty() {
            self.housekeeping = now.mono;
        }
        self.by_conn.insert(conn, session);
        self.polled.insert(conn);
    }

    pub(crate) fn polled(&self) -> impl DoubleEndedIterator<Item = ConnId> {
        self.polled.iter().copied()
    }

    pub(crate) fn stop_polling(&mut self, conn: ConnId) {
        self.leave_tenant(conn);
        self.polled.remove(&conn);
    }

    /// Whether this is a session of a service's host, which acts for many clients.
    pub(crate) fn is_host(&self, conn: ConnId) -> bool {
        let identity = self.get(&conn).and_then(|session| session.caller()?.principal.internal.as_deref());
        matches!(identity, Some(InternalIdentity::Service(_)))
    }

    pub(crate) fn remove(&mut self, conn: &ConnId) -> Option<Session> {
        self.stop_polling(*conn);
        self.tunnels.remove(conn);
        let session = self.by_conn.remove(conn)?;
        if session.memory.is_some() {
            self.charged -= 1;
        }
        Some(session)
    }

    /// When the periodic check of all connections is due.
    pub(crate) fn housekeeping_deadline(&self) -> Option<Mono> {
        if self.by_conn.is_empty() { None } else { Some(self.housekeeping) }
    }

    /// Counts a producer or consumer for the tenant of its topic.
    ///
    /// A host is counted beyond a limit too, and that limit's error is returned as the value. Its queues must keep working after an
    /// eviction or a restart, so only the topic can decide.
    ///
    /// # Errors
    /// The exceeded limit.
    pub(crate) fn admit(
        &mut self,
        conn: ConnId,
        directory: &Directory,
        topic: &TopicName,
        resource: Resource,
    ) -> Result<Option<BrokerError>, BrokerError> {
        if !self.has(&conn) {
            return Ok(None);
        }
        if self.is_host(conn) && topic.is_persistent() {
            let refusal = self.usage.admit(directory, topic, resource, true).err();
            if refusal.is_some() {
                self.usage.take_beyond_limit(topic.tenant(), resource);
            }
            return Ok(refusal);
        }
        if !self.is_host(conn) {
            self.admit_connection(conn, directory, topic)?;
        }
        self.usage.admit(directory, topic, resource, false).map(|()| None)
    }

    /// Counts a connection at its first use of the topic's tenant.
    pub(crate) fn admit_connection(
        &mut self,
        conn: ConnId,
        directory: &Directory,
        topic: &TopicName,
    ) -> Result<(), BrokerError> {
        if let Some(session) = self.by_conn.get_mut(&conn).filter(|session| !session.tenants.contains(topic.tenant())) {
            self.usage.admit(directory, topic, Resource::Connections, false)?;
            session.tenants.insert(topic.tenant().clone());
        }
        Ok(())
    }
}
