//! Logins that wait until the node has time to check their passwords (`auth::hash_budget`).
//!
//! Tenants take turns, so a tenant with many logins delays another's by one check. A login's tenant is the part of its user name before
//! the first dot. It need not exist, so a wait reveals nothing about tenants or users. In its turn a login is checked, which caches the
//! result, and is then handled again.
//!
//! **Invariants**
//! - I1  a login waits for at most [`WAIT_MAX`], and then gets a retryable error.
//! - I2  a connection has at most one login here, and none once it has closed.
//! - I3  the waiting admin requests of one tenant leave room for those of the others.
//!
//! **Tests**  `session/tests/password_queue.rs`.

use crate::session::authentication::Authentication;
use crate::session::authentication::identity::ConnIdentity;
use crate::session::env::SessionEnv;
use api::admin_command::AdminReply;
use api::budget::TenantBudget;
use api::event::ErrorCode;
use api::io::{AdminId, BrokerEffect, ConnId};
use api::request::{ConnectRequest, Credentials};
use auth::{AuthError, RefreshSupport};
use base::Mono;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Shorter than the 10 s that each port allows for a login.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(8);
/// Shorter than the budget's burst, so that none of the budget is lost.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);
/// Logins that one step tries. Most cost nothing, because an earlier one had the same password.
const ATTEMPTS_PER_STEP: usize = 256;
/// A step goes on after this many tenants have found the budget spent, because the passwords of the next ones may be cached.
const THROTTLED_PER_STEP: usize = 8;
const ADMIN_REQUESTS_PER_TENANT: u64 = 128;
/// Longer names are no tenant's.
const TENANT_BYTES_MAX: usize = 256;

/// What to handle again.
#[derive(Debug)]
pub(crate) enum WaitingLogin {
    Connect(ConnId, Box<ConnectRequest>),
    Authenticate(ConnId, Box<Credentials>),
    Admin { id: AdminId, credentials: Box<Credentials>, peer: String },
}

impl WaitingLogin {
    fn conn(&self) -> Option<ConnId> {
        match self {
            Self::Connect(conn, _) | Self::Authenticate(conn, _) => Some(*conn),
            Self::Admin { .. } => None,
        }
    }

    fn credentials(&self) -> &Credentials {
        match self {
            Self::Connect(_, connect) => &connect.credentials,
            Self::Authenticate(_, credentials) | Self::Admin { credentials, .. } => credentials,
        }
    }

    /// Behind a proxy, that of the original client.
    fn claimed_tenant(&self) -> ClaimedTenant {
        let Credentials { data, original_method, original_data, .. } = self.credentials();
        let original = original_data.as_deref().filter(|_| original_method.as_deref() == Some("basic"));
        let login = original.map_or(&data[..], str::as_bytes);
        login.iter().copied().take_while(|byte| !b".:".contains(byte)).take(TENANT_BYTES_MAX).collect()
    }

    /// Checks the password if the budget allows it. False if the login must go on waiting.
    fn try_check(&self, env: &SessionEnv<'_>) -> bool {
        let core = &*env.router.core;
        let wall_ms = env.now.wall_ms;
        let credentials = self.credentials();
        let error = match self {
            Self::Admin { peer, .. } => {
                core.authenticate(&credentials.method, &credentials.data, None, peer, wall_ms).err()
            }
            Self::Connect(conn, _) | Self::Authenticate(conn, _) => env.sessions.get(conn).and_then(|session| {
                ConnIdentity::authenticate(core, credentials, RefreshSupport::Unsupported, &session.info, wall_ms).err()
            }),
        };
        error != Some(AuthError::PasswordThrottled)
    }
}

type ClaimedTenant = Vec<u8>;

/// A position in an order; later ones are larger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Ticket(u64);

#[derive(Debug)]
struct Waiter {
    login: WaitingLogin,
    tenant: ClaimedTenant,
    expires: Mono,
}

#[derive(Debug)]
struct TenantLogins {
    /// Its key in [`PasswordQueue::turns`].
    turn: Ticket,
    tickets: BTreeSet<Ticket>,
}

#[derive(Debug)]
pub(crate) struct PasswordQueue {
    waiters: BTreeMap<Ticket, Waiter>,
    by_conn: BTreeMap<ConnId, Ticket>,
    by_tenant: BTreeMap<ClaimedTenant, TenantLogins>,
    turns: BTreeMap<Ticket, ClaimedTenant>,
    admin_requests: TenantBudget<ClaimedTenant>,
    last_ticket: Ticket,
    due: Option<Mono>,
}

impl Default for PasswordQueue {
    fn default() -> Self {
        Self {
            waiters: BTreeMap::new(),
            by_conn: BTreeMap::new(),
            by_tenant: BTreeMap::new(),
            turns: BTreeMap::new(),
            admin_requests: TenantBudget::new(ADMIN_REQUESTS_PER_TENANT),
            last_ticket: Ticket::default(),
            due: None,
        }
    }
}

impl PasswordQueue {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    pub(crate) fn has(&self, conn: ConnId) -> bool {
        self.by_conn.contains_key(&conn)
    }

    pub(crate) fn close(&mut self, conn: ConnId) {
        if let Some(ticket) = self.by_conn.get(&conn).copied() {
            self.remove(ticket); // I2
        }
    }

    /// Queues a login that has found the budget spent.
    pub(crate) fn push(&mut self, login: WaitingLogin, env: &mut SessionEnv<'_>) {
        let tenant = login.claimed_tenant();
        let ticket = self.next_ticket();
        if let Some(conn) = login.conn() {
            self.close(conn); // I2
            self.by_conn.insert(conn, ticket);
        } else if !self.admin_requests.try_take(&tenant, 1) {
            return give_up(&login, env); // I3
        }
        let logins = self.by_tenant.entry(tenant.clone()).or_insert_with(|| {
            self.turns.insert(ticket, tenant.clone());
            TenantLogins { turn: ticket, tickets: BTreeSet::new() }
        });
        logins.tickets.insert(ticket);
        self.waiters.insert(ticket, Waiter { login, tenant, expires: env.now.mono + WAIT_MAX });
        self.due.get_or_insert(env.now.mono + RETRY_INTERVAL);
        env.router.core.set_logins_waiting(true);
    }

    /// Gives the tenants their turns, and returns the logins whose passwords have been checked.
    fn take_checked(&mut self, env: &mut SessionEnv<'_>) -> Vec<WaitingLogin> {
        env.router.core.set_logins_waiting(false);
        let mut checked = Vec::new();
        let mut throttled = 0;
        // The tenants that were throttled stay at the front.
        while throttled < THROTTLED_PER_STEP
            && checked.len() < ATTEMPTS_PER_STEP
            && let Some(tenant) = self.turns.values().nth(throttled).cloned()
            && let Some(ticket) = self.by_tenant[&tenant].tickets.first().copied()
        {
            if self.waiters[&ticket].login.try_check(env) {
                self.end_turn(&tenant);
                checked.extend(self.remove(ticket));
            } else {
                throttled += 1;
            }
        }
        self.expire(env);
        let has_waiters = !self.waiters.is_empty();
        env.router.core.set_logins_waiting(has_waiters);
        self.due = has_waiters.then_some(env.now.mono + RETRY_INTERVAL);
        checked
    }

    fn expire(&mut self, env: &mut SessionEnv<'_>) {
        while let Some((&ticket, oldest)) = self.waiters.first_key_value()
            && oldest.expires <= env.now.mono
            && let Some(login) = self.remove(ticket)
        {
            give_up(&login, env); // I1
        }
    }

    fn end_turn(&mut self, tenant: &ClaimedTenant) {
        let turn = self.next_ticket();
        if let Some(logins) = self.by_tenant.get_mut(tenant) {
            self.turns.remove(&logins.turn);
            self.turns.insert(turn, tenant.clone());
            logins.turn = turn;
        }
    }

    fn remove(&mut self, ticket: Ticket) -> Option<WaitingLogin> {
        let Waiter { login, tenant, .. } = self.waiters.remove(&ticket)?;
        if let Some(conn) = login.conn() {
            self.by_conn.remove(&conn);
        } else {
            self.admin_requests.release(&tenant, 1);
        }
        let logins = self.by_tenant.get_mut(&tenant)?;
        logins.tickets.remove(&ticket);
        if logins.tickets.is_empty() {
            self.turns.remove(&logins.turn);
            self.by_tenant.remove(&tenant);
        }
        Some(login)
    }

    fn next_ticket(&mut self) -> Ticket {
        self.last_ticket.0 += 1;
        self.last_ticket
    }
}

fn give_up(login: &WaitingLogin, env: &mut SessionEnv<'_>) {
    match login {
        WaitingLogin::Connect(conn, _) | WaitingLogin::Authenticate(conn, _) => {
            env.reject_connection(*conn, ErrorCode::NotReady, &AuthError::PasswordThrottled.to_string());
        }
        // The admin API tries once more, and then responds with the same error.
        WaitingLogin::Admin { id, .. } => resume_admin_request(*id, env),
    }
}

fn resume_admin_request(id: AdminId, env: &mut SessionEnv<'_>) {
    env.router.out.effect(BrokerEffect::Admin { id, reply: AdminReply::Done });
}

impl Authentication {
    pub(crate) fn continue_logins(&mut self, env: &mut SessionEnv<'_>) {
        if self.passwords.due.is_none_or(|due| due > env.now.mono) {
            return;
        }
        for login in self.passwords.take_checked(env) {
            match login {
                WaitingLogin::Admin { id, .. } => resume_admin_request(id, env),
                _ if !login.conn().is_some_and(|conn| env.sessions.is_handshaking(conn)) => (),
                WaitingLogin::Connect(conn, connect) => self.on_connect(conn, connect, env),
                WaitingLogin::Authenticate(conn, credentials) => self.on_authenticate(conn, credentials, env),
            }
        }
    }
}
