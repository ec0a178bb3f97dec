//! Decides which connections a shard keeps, by their tenants.
//!
//! A connection belongs to a tenant from the login of a tenant's user, and otherwise from its first authorized request. So a full shard
//! accepts a few connections beyond its limit, and decides once it knows their tenants.
//!
//! **Invariants**
//! - I1  a full shard refuses a connection only if no other tenant has more connections than its own.
//! - I2  a suspended tenant keeps no unused connection, and a tenant with a quota of connections only a bounded number.
//!
//! **Out of scope**  The quota of connections that produce or consume (`table`), and memory (`tenancy::accounts`).
//!
//! **Tests**  `tests/admission.rs`.

use crate::session::env::SessionEnv;
use crate::session::handles::Handles;
use crate::session::table::Session;
use api::event::ErrorCode;
use api::io::ConnId;
use base::{NamespaceName, TenantName};
use context::BrokerContext;
use context::scheduling::SchedulingClass;
use std::time::Duration;
use tenancy::{Caller, Object, Operation, Resource};

/// Connections that may be without a tenant at the limit of memory or connections.
pub(crate) const CONNECTIONS_RESERVED: usize = 100;
/// A connection is unused if it has no producers or consumers, and has made no authorized request for this long.
pub(crate) const UNUSED_AFTER: Duration = Duration::from_secs(5);
/// A tenant may have as many unused connections as its quota of connections, or this many.
const UNUSED_MIN: usize = 10;

impl SessionEnv<'_> {
    /// Closes a new connection if there is no room for it until its tenant is known.
    pub(super) fn admit_unknown(&mut self, conn: ConnId) {
        let max = self.connections_max();
        if self.sessions.counted() > max.saturating_add(CONNECTIONS_RESERVED.min(max / 10)) {
            self.refuse_at_limit(conn);
        } else if self.router.ingress.is_memory_exhausted && self.sessions.without_tenant() > CONNECTIONS_RESERVED {
            let text = "this broker is at its memory limit; retry later, or raise its --memory-limit";
            self.reject_connection(conn, ErrorCode::TooMany, text);
        }
    }

    /// Called after a login.
    pub(super) fn assign_to_users_tenant(&mut self, conn: ConnId) {
        let caller = self.sessions.get(&conn).and_then(Session::caller);
        if let Some(user) = caller.and_then(|caller| caller.original.unwrap_or(caller.principal).user()) {
            self.assign_to_tenant(conn, &user.tenant().clone());
        }
    }

    /// Schedules a connection as the tenant's, and charges it there. On a full shard this closes a connection, which can be this one.
    pub(super) fn assign_to_tenant(&mut self, conn: ConnId, tenant: &TenantName) {
        let class = self.router.limits.classes.register(tenant, &self.router.core.directory);
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        if class == SchedulingClass::UNASSIGNED || session.class == class {
            return;
        }
        let is_new = session.tenant.is_none();
        session.class = class;
        self.router.out.set_class(conn, class);
        self.router.ingress.set_class(conn, class);
        self.sessions.charge_to(conn, tenant);
        if is_new && self.sessions.counted() > self.connections_max() {
            self.close_one_of_largest_tenant(conn, tenant);
        }
    }

    fn close_one_of_largest_tenant(&mut self, conn: ConnId, tenant: &TenantName) {
        let Some(own) = self.sessions.of_tenant(tenant).filter(|own| own.contains(&conn)) else { return };
        let largest = self.sessions.by_tenant().map(|(_, conns)| conns).max_by_key(|conns| conns.len());
        let newest = largest.filter(|largest| largest.len() > own.len()).and_then(|largest| largest.last().copied());
        self.refuse_at_limit(newest.unwrap_or(conn)); // I1
    }

    fn refuse_at_limit(&mut self, conn: ConnId) {
        let max = self.connections_max();
        let text = format!("this broker has reached its limit of {max} connections; close some or connect to another");
        self.reject_connection(conn, ErrorCode::TooMany, &text);
    }

    fn connections_max(&self) -> usize {
        usize::try_from(self.router.core.options.connections_max).unwrap_or(usize::MAX)
    }

    /// Runs every second. A client opens such a connection again when it needs one.
    pub(super) fn close_unused(&mut self, handles: &Handles) {
        for conn in self.unused_beyond_limit(handles) {
            self.refuse_at_limit(conn);
        }
        let of_tenants = self.sessions.by_tenant().filter_map(|(tenant, _)| self.unused_of(tenant, handles));
        for (conns, code, text) in of_tenants.collect::<Vec<_>>() {
            for conn in conns {
                self.reject_connection(conn, code, &text); // I2
            }
        }
    }

    /// Those that were accepted beyond the shard's limit, and have named no tenant.
    fn unused_beyond_limit(&self, handles: &Handles) -> Vec<ConnId> {
        let excess = self.sessions.counted().saturating_sub(self.connections_max());
        let has_no_tenant = |conn: &ConnId| self.sessions.get(conn).is_some_and(|session| session.tenant.is_none());
        let newest_first = self.sessions.polled().rev();
        newest_first.filter(|conn| has_no_tenant(conn) && self.is_unused(*conn, handles)).take(excess).collect()
    }

    /// The connections that a tenant may not keep, and their error.
    fn unused_of(&self, tenant: &TenantName, handles: &Handles) -> Option<(Vec<ConnId>, ErrorCode, String)> {
        let info = self.router.core.directory.tenant(tenant)?;
        let conns = self.sessions.of_tenant(tenant)?.iter().copied();
        let unused = conns.filter(|conn| self.is_unused(*conn, handles) && !self.is_super_user(*conn));
        if info.is_suspended() {
            return Some((unused.collect(), ErrorCode::Unauthorized, suspension_text(tenant)));
        }
        let quota = info.limits().of(Resource::Connections)?;
        // Only Pulsar's clients keep a connection that the quota has refused, or has never counted.
        let is_uncounted = |conn: &ConnId| {
            let is_pulsar = self.router.out.wire_protocol(*conn).is_some();
            is_pulsar && self.sessions.get(conn).is_some_and(|session| session.tenants.is_empty())
        };
        let oldest: Vec<_> = unused.filter(is_uncounted).rev().skip(UNUSED_MIN.max(quota as usize)).collect();
        let text = format!(
            "tenant {tenant} has more unused connections than its limit maxConnections of {quota}; close the clients that it no \
             longer needs"
        );
        Some((oldest, ErrorCode::NotAllowed, text))
    }

    fn is_unused(&self, conn: ConnId, handles: &Handles) -> bool {
        let is_idle = |session: &Session| self.now.mono.since(session.last_authorized) >= UNUSED_AFTER;
        self.sessions.get(&conn).is_some_and(is_idle) && !handles.has_any(conn)
    }
}

fn suspension_text(tenant: &TenantName) -> String {
    format!("tenant {tenant} is suspended; have a super user run: meridian admin tenants resume {tenant}")
}

/// The reason to refuse a login that names this namespace, which would otherwise look empty. Only a role with access learns it.
pub(super) fn suspension(namespace: &NamespaceName, caller: Caller<'_>, core: &BrokerContext) -> Option<String> {
    let tenant = namespace.tenant();
    core.directory.tenant(tenant).filter(|info| info.is_suspended())?;
    let topic = api::group::coordinator_topic(namespace)?;
    let object = Object::Topic(&topic);
    let has_access =
        tenancy::is_permitted(&core.directory, Some(caller), &core.authorization, Operation::Lookup, object);
    (has_access && !core.authorization.is_super_user(Some(caller))).then(|| suspension_text(tenant))
}
