//! Background work for tenants' users: notices ended secrets, stores the last use of secrets, and deletes old tombstones.
//!
//! **Tests**  `topic_tests/users.rs`.

use api::io::BrokerEffect;
use auth::UserName;
use base::{Mono, Now, RequestId};
use context::BrokerContext;
use context::logins::SecretUses;
use context::outbox::Outbox;
use context::owners::NO_REPLY;
use meta_api::{Compare, MetaRequest, Write};
use std::ops::Bound;
use std::time::Duration;
use tenancy::{USER_TOMBSTONES_MAX, keys};

const TICK: Duration = Duration::from_secs(1);
/// Limits the load on the metadata store when many users log in at once.
const WRITES_PER_TICK: usize = 50;

#[derive(Debug, Default)]
pub(crate) struct UserMaintenance {
    due: Option<Mono>,
    /// The wall clock at the last tick.
    checked_ms: u64,
    is_check_requested: bool,
    /// The next tick continues after this user.
    written: Option<UserName>,
}

impl UserMaintenance {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// Called when a user has changed. So each deleted tombstone leads to the next.
    pub(crate) fn handle_change(&mut self, now: Mono, user: &UserName, core: &BrokerContext, out: &mut Outbox) {
        self.due.get_or_insert(now + TICK);
        let tenant = user.tenant();
        core.user_logins.iter().for_each(|logins| logins.pending.release(tenant, user));
        let surplus =
            core.directory.users().oldest_tombstone(tenant, USER_TOMBSTONES_MAX + 1).filter(|_| core.is_gateway);
        if let Some(user) = surplus.and_then(|(_, name)| UserName::new(tenant.clone(), name).ok()) {
            write_if_unchanged(&user, |key| Write::Delete { key }, core, out);
        }
    }

    /// A check visits every connection, so a tenant that changes many users causes only one per tick.
    pub(crate) fn request_check(&mut self) {
        self.is_check_requested = true;
    }

    /// Returns whether the secret of a connection may have ended.
    pub(crate) fn on_deadline(&mut self, now: Now, core: &BrokerContext, out: &mut Outbox) -> bool {
        if self.due.take_if(|due| *due <= now.mono).is_none() {
            return false;
        }
        self.due = core.directory.users().tenants().next().map(|_| now.mono + TICK);
        self.store_uses(core, out);
        let since = std::mem::replace(&mut self.checked_ms, now.wall_ms);
        std::mem::take(&mut self.is_check_requested)
            || core.directory.users().next_expiry(since).is_some_and(|at| at <= now.wall_ms)
    }

    /// A use is written again until the view has it.
    fn store_uses(&mut self, core: &BrokerContext, out: &mut Outbox) {
        let Some(mut all) = core.user_logins.as_ref().map(|logins| logins.uses.borrow_mut()) else { return };
        let after = (self.written.take().map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded);
        let page: Vec<_> = all
            .range(after)
            .take(WRITES_PER_TICK)
            .map(|(user, uses)| (user.clone(), with_uses(user, uses, core)))
            .collect();
        self.written = page.get(WRITES_PER_TICK - 1).map(|(user, _)| user.clone());
        for (user, record) in page {
            match record {
                Some(record) => write_if_unchanged(&user, |key| Write::Put { key, value: record.into() }, core, out),
                None => _ = all.remove(&user),
            }
        }
    }
}

/// The record to write; `None` if it has these uses.
fn with_uses(user: &UserName, uses: &SecretUses, core: &BrokerContext) -> Option<Vec<u8>> {
    let stored = core.directory.users().get(user)?;
    let mut record = stored.clone();
    for secret in &mut record.secrets {
        secret.last_used_at = secret.last_used_at.max(uses.get(secret.hashes.id()).copied());
    }
    (record != *stored).then(|| serde_json::to_vec(&record).ok())?
}

fn write_if_unchanged(user: &UserName, write: impl FnOnce(String) -> Write, core: &BrokerContext, out: &mut Outbox) {
    let key = keys::user_key(user);
    let compare = vec![Compare::unchanged(key.clone(), core.version_of(&key))];
    let request = MetaRequest::Txn { compare, writes: vec![write(key)] };
    out.effect(BrokerEffect::Meta { id: RequestId::new(NO_REPLY, 0), request });
}
