//! The PostgreSQL sessions of this node: their number per account, and the keys that cancel their queries.

use api::budget::TenantBudget;
use postgres_wire::{Error, sql_state};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// An account is a tenant, or a role that has no permissions in the tenant that it names.
const SESSIONS_PER_ACCOUNT_MAX: u64 = 300;

pub(super) struct Sessions(Mutex<State>);

struct State {
    by_key: BTreeMap<u64, Arc<Notify>>,
    by_account: TenantBudget<String>,
}

/// Dropping it removes the session.
pub(super) struct Registered<'a> {
    pub key: u64,
    pub canceled: Arc<Notify>,
    account: String,
    sessions: &'a Sessions,
}

impl Sessions {
    pub(super) fn new() -> Self {
        Self(Mutex::new(State { by_key: BTreeMap::new(), by_account: TenantBudget::new(SESSIONS_PER_ACCOUNT_MAX) }))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn register(&self, account: &str) -> Result<Registered<'_>, Error> {
        let random = ring::rand::generate::<[u8; 8]>(&ring::rand::SystemRandom::new()).map_err(Error::unavailable)?;
        // Clients take the first half for a process ID, which is positive.
        let key = u64::from_be_bytes(random.expose()) >> 1;
        let mut state = self.state();
        let account = account.to_owned();
        if !state.by_account.try_take(&account, 1) {
            let reason =
                format!("'{account}' has too many SQL connections to this node; close some, or use a smaller pool");
            return Err(Error::new(sql_state::TOO_MANY_CONNECTIONS, reason));
        }
        Ok(Registered { key, canceled: Arc::clone(state.by_key.entry(key).or_default()), account, sessions: self })
    }

    /// Has no effect on an idle session.
    pub(super) fn cancel(&self, key: u64) {
        if let Some(canceled) = self.state().by_key.get(&key) {
            canceled.notify_waiters();
        }
    }
}

impl Drop for Registered<'_> {
    fn drop(&mut self) {
        let mut state = self.sessions.state();
        state.by_key.remove(&self.key);
        state.by_account.release(&self.account, 1);
    }
}
