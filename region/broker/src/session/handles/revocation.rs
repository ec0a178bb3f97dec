//! Revocation of permissions and tokens on open connections.
//!
//! A metadata change that may affect a connection queues it for a recheck. A revoked token closes the connection; producers and
//! consumers that lost their permission are closed. Clients are sent the reason, and their retries are rejected. Every periodic
//! credential check also queues a recheck.
//!
//! **Invariants**
//! - I1  a connection is rechecked within [`STEPS`] × [`STEP`] of the change, however many are queued.
//! - I2  at most [`BATCH`] connections, or as many as I1 needs, are rechecked at once.
//!
//! **Out of scope**  Role permissions and the revocation list (`tenancy`), closing (`topic::clients::revoke`).

use crate::session::authentication::identity::audit_caller;
use crate::session::env::SessionEnv;
use crate::session::handles::Handles;
use crate::session::table::{Phase, Sessions};
use api::client::{ConsumerKey, ProducerKey};
use api::event::ErrorCode;
use api::io::ConnId;
use auth::Grants;
use base::{Mono, Now, OwnerId, SubscriptionName, TenantName};
use context::BrokerContext;
use context::owners::NO_REPLY;
use std::collections::BTreeSet;
use std::ops::Bound;
use std::time::Duration;
use tenancy::keys::Key;
use tenancy::{Authorization, Denied, Interface, Object, Operation, SubscriptionAuthMode, keys};

/// Connections rechecked per batch.
const BATCH: usize = 256;
/// The time between two batches.
const STEP: Duration = Duration::from_millis(50);
/// Maximum number of batches for all queued connections: 2 s.
const STEPS: usize = 40;
/// Closed producers and consumers per connection that get their own reason; the rest are closed without one.
const REASONS_MAX: usize = 16;

/// Connections that a change may have affected.
#[derive(Debug, Default)]
pub(crate) struct RecheckQueue {
    waiting: BTreeSet<ConnId>,
    batch: usize,
    /// The connection checked last; the scan continues after it, so that none starves.
    last: Option<ConnId>,
    due: Option<Mono>,
}

impl RecheckQueue {
    /// Queues connections for the next batch.
    pub(crate) fn add(&mut self, now: Now, conns: impl IntoIterator<Item = ConnId>) {
        self.waiting.extend(conns);
        if self.waiting.is_empty() {
            return;
        }
        self.batch = self.batch.max(BATCH).max(self.waiting.len().div_ceil(STEPS)); // I1
        self.due.get_or_insert(now.mono);
    }

    fn take_next(&mut self) -> Option<ConnId> {
        let behind = self.last.map_or(Bound::Unbounded, Bound::Excluded);
        let next = self.waiting.range((behind, Bound::Unbounded)).next().or_else(|| self.waiting.first()).copied()?;
        self.waiting.remove(&next);
        self.last = Some(next);
        self.last
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }
}

/// What a batch of metadata changes may have revoked.
#[derive(Debug, Default)]
pub(crate) struct RevocationScope {
    pub tokens: bool,
    /// Those of users.
    pub secrets: bool,
    pub tenants: BTreeSet<TenantName>,
}

/// The parts of one record that grant permissions.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Permissions {
    /// The admin roles, and whether their tenant is suspended.
    admins: Option<(BTreeSet<String>, bool)>,
    grants: Option<(Grants, SubscriptionAuthMode)>,
    /// The digest of a user's secrets.
    secrets: Option<u64>,
}

impl Permissions {
    /// The permissions that this key's record grants now; empty if no client can lose them.
    pub(crate) fn at(key: &str, core: &BrokerContext, sessions: &Sessions) -> Self {
        let has_grants = key.starts_with(keys::NAMESPACES) && core.authorization != Authorization::Off;
        if !(has_grants || key.starts_with(keys::TENANTS) || key.starts_with(keys::USERS)) || sessions.is_empty() {
            return Self::default();
        }
        let directory = &core.directory;
        let (admins, grants) = match Key::parse(key) {
            Some(Key::Tenant(tenant)) => {
                (directory.tenant(&tenant).map(|info| (info.admin_roles.clone(), info.is_suspended())), None)
            }
            Some(Key::Namespace(namespace)) => {
                let policies = directory.namespace(&namespace);
                (None, policies.map(|policies| (policies.grants.clone(), policies.subscription_auth_mode)))
            }
            Some(Key::User(user)) => {
                return Self {
                    secrets: directory.users().get(&user).map(|record| record.digest(user.name())),
                    ..Self::default()
                };
            }
            _ => (None, None),
        };
        Self { admins, grants, secrets: None }
    }
}

impl RevocationScope {
    /// Records what a change revoked, given the permissions before it.
    pub(crate) fn record(&mut self, key: &str, before: &Permissions, core: &BrokerContext, sessions: &Sessions) {
        self.tokens |= key.starts_with(keys::REVOKED_TOKENS);
        let of_acl = key.strip_prefix(keys::ACLS).and_then(|rest| TenantName::parse(rest.split_once('/')?.0).ok());
        self.tenants.extend(of_acl);
        if *before == Permissions::default() || *before == Permissions::at(key, core, sessions) {
            return;
        }
        match Key::parse(key) {
            Some(Key::User(_)) => self.secrets = true,
            Some(Key::Tenant(tenant)) => self.tenants.extend([tenant]),
            Some(Key::Namespace(namespace)) => self.tenants.extend([namespace.tenant().clone()]),
            _ => (),
        }
    }
}

/// A producer or consumer whose role has lost the permission for it.
struct DeniedHandle {
    slot: OwnerId,
    handle: HandleKey,
    operation: Operation,
    denied: Denied,
}

enum HandleKey {
    Producer(ProducerKey),
    Consumer(ConsumerKey, SubscriptionName),
}

/// Whether a connection must be checked again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Recheck {
    Done,
    /// One of its producers or consumers is still being opened.
    Again,
}

impl RecheckQueue {
    /// Queues the connections that the changes may affect.
    pub(crate) fn recheck_affected(&mut self, scope: &RevocationScope, handles: &Handles, env: &mut SessionEnv<'_>) {
        if !scope.tokens && scope.tenants.is_empty() {
            return;
        }
        let touched = env.sessions.iter().filter(|(_, session)| {
            let Phase::Active(identity) = &session.phase else { return false };
            scope.tokens && env.router.core.admit(identity.caller(), Interface::Binary, env.now.wall_ms).is_err()
                || scope.tenants.iter().any(|tenant| session.tenants.contains(tenant))
        });
        let touched: Vec<ConnId> = touched.map(|(conn, _)| *conn).collect();
        self.add(env.now, touched);
        self.run_rechecks(handles, env);
    }

    /// Runs the next batch if it is due.
    pub(crate) fn run_rechecks(&mut self, handles: &Handles, env: &mut SessionEnv<'_>) {
        if self.due.is_none_or(|due| due > env.now.mono) {
            return;
        }
        let mut again = Vec::new();
        for _ in 0..self.batch {
            let Some(conn) = self.take_next() else { break };
            if Self::recheck(conn, handles, env) == Recheck::Again {
                again.push(conn);
            }
        }
        self.waiting.extend(again);
        if self.waiting.is_empty() {
            *self = Self::default();
        } else {
            self.due = Some(env.now.mono + STEP); // I2
        }
    }

    fn recheck(conn: ConnId, handles: &Handles, env: &mut SessionEnv<'_>) -> Recheck {
        let Some(session) = env.sessions.get(&conn) else { return Recheck::Done };
        let Phase::Active(identity) = &session.phase else { return Recheck::Done };
        if let Err(error) = env.router.core.admit(identity.caller(), Interface::Binary, env.now.wall_ms) {
            let caller = audit_caller(Some(identity.caller()));
            let text = error.to_string();
            if !env.router.core.directory.users().has_expired(identity.caller().principal, env.now.wall_ms) {
                env.notify_host_of_revocation(conn);
            }
            env.reject_auth(conn, caller, ErrorCode::Unauthenticated, &text);
            return Recheck::Done;
        }
        let mut result = Recheck::Done;
        for (count, lost) in Self::denied_handles(conn, handles, env).into_iter().enumerate() {
            let reason = (count < REASONS_MAX).then(|| lost.denied.to_string());
            if !Self::expel(&lost, reason.as_deref(), env) {
                result = Recheck::Again;
            } else if reason.is_some() {
                env.audit_denied(conn, lost.operation, &lost.denied);
            }
        }
        result
    }

    fn denied_handles(conn: ConnId, handles: &Handles, env: &SessionEnv<'_>) -> Vec<DeniedHandle> {
        let producers = handles.producers.of(conn).filter_map(|(producer_id, own)| {
            let operation = Operation::Produce;
            let denied = env.check_permission(conn, operation, Object::Topic(&own.topic)).err()?;
            let handle = HandleKey::Producer(ProducerKey { conn, producer_id: *producer_id });
            Some(DeniedHandle { slot: own.slot, handle, operation, denied })
        });
        let consumers =
            handles.consumers.of(conn).filter(|(_, own)| !own.is_backup).filter_map(|(consumer_id, own)| {
                let operation = Operation::Consume;
                let denied = env.check_permission(conn, operation, own.object()).err()?;
                let handle =
                    HandleKey::Consumer(ConsumerKey { conn, consumer_id: *consumer_id }, own.subscription.clone());
                Some(DeniedHandle { slot: own.slot, handle, operation, denied })
            });
        producers.chain(consumers).collect()
    }

    /// Closes the producer or consumer; returns false if that is not possible yet.
    fn expel(lost: &DeniedHandle, reason: Option<&str>, env: &mut SessionEnv<'_>) -> bool {
        if lost.slot == NO_REPLY {
            return false; // Its schema is being registered.
        }
        let expelled = env.router.with_topic(lost.slot, |topic, env| match &lost.handle {
            HandleKey::Producer(key) => topic.revoke_producer(*key, reason, env),
            HandleKey::Consumer(key, name) => topic.revoke_consumer(name, *key, reason, env),
        });
        expelled.unwrap_or(true)
    }
}
