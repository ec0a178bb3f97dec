//! Weighted fair shares of in-flight publish bytes while several tenants publish on this node.
//!
//! Disks and inter-node connections are FIFO, so a message waits for everything in flight before it, and a tenant's throughput is
//! proportional to its in-flight bytes. A window bounds both; active tenants divide it by weight. One tenant may use the spare
//! capacity while no other waits.
//!
//! **Invariants**
//! - I1  a tenant with less than its share in flight never waits; in particular, one with nothing in flight.
//! - I2  `bytes` and `weights` are the sums over the accounts; every account has bytes in flight or a waiting producer.
//! - I3  bytes of a topic that makes no progress for [`STUCK_AFTER`] do not block other publishes.
//! - I4  the waiting producers of a tenant are served in FIFO order.
//!
//! **Out of scope**  The queued messages (`session::throttle_queue`).
//!
//! **Tests**  `region/broker/src/session/tests/shares.rs`.

use crate::scheduling::SHARED_FOR;
use api::client::ProducerKey;
use base::{FixedMap, Mono, OwnerId, TenantName};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

const STUCK_AFTER: Duration = Duration::from_millis(250);

/// A message's claim on its tenant's share.
pub struct ShareClaim<'a> {
    pub tenant: &'a TenantName,
    pub weight: u32,
    pub slot: OwnerId,
    pub producer: ProducerKey,
    pub bytes: u64,
}

/// A topic's in-flight bytes, and when they last decreased.
#[derive(Debug)]
pub struct InFlight {
    bytes: u64,
    progress_at: Mono,
}

#[derive(Debug, Default)]
pub struct Account {
    pub weight: u64,
    pub bytes: u64,
    in_flight: BTreeMap<OwnerId, InFlight>,
    waiting: VecDeque<ProducerKey>,
}

/// The accounts of all tenants; empty while only one tenant publishes.
#[derive(Debug, Default)]
pub struct Shares {
    /// 0 disables the limit.
    window: u64,
    is_always_limited: bool,
    last: Option<(TenantName, Mono)>,
    shared_until: Mono,
    accounts: BTreeMap<TenantName, Account>,
    bytes: u64,
    weights: u64,
    /// Tenants with waiting producers.
    waiting: BTreeSet<TenantName>,
    turn: Option<ProducerKey>,
    /// Topics that make no progress, with their in-flight bytes (I3).
    stuck: FixedMap<OwnerId, u64>,
    check_at: Option<Mono>,
}

impl Shares {
    /// Shares whose window also limits a tenant that publishes alone.
    pub(super) fn always_limited() -> Self {
        Self { is_always_limited: true, ..Self::default() }
    }

    /// Counts the message if it may proceed; otherwise queues its producer.
    pub fn try_take(&mut self, now: Mono, window: u64, claim: &ShareClaim<'_>) -> bool {
        self.window = window;
        self.record_publisher(now, claim.tenant);
        if !self.is_shared(now) || self.stuck.contains_key(&claim.slot) {
            return true;
        }
        let account = self.accounts.entry(claim.tenant.clone()).or_default();
        let weight = u64::from(claim.weight);
        self.weights = self.weights + weight - std::mem::replace(&mut account.weight, weight);
        let is_next = account.waiting.is_empty() || self.turn == Some(claim.producer); // I4
        let may_go = is_next && self.has_room(now, claim.tenant);
        let Some(account) = self.accounts.get_mut(claim.tenant) else { return true };
        if may_go {
            account.in_flight.entry(claim.slot).or_insert(InFlight { bytes: 0, progress_at: now }).bytes += claim.bytes;
            account.bytes += claim.bytes;
            self.bytes += claim.bytes;
        } else {
            account.waiting.push_back(claim.producer);
            self.waiting.insert(claim.tenant.clone());
            self.check_at.get_or_insert(now + STUCK_AFTER);
        }
        may_go
    }

    /// Updates a topic's in-flight bytes after it has settled.
    pub fn observe(&mut self, now: Mono, tenant: &TenantName, slot: OwnerId, bytes: u64) {
        if let Some(before) = self.stuck.get_mut(&slot) {
            if bytes < std::mem::replace(before, bytes) || bytes == 0 {
                self.stuck.remove(&slot);
            }
            return;
        }
        let Some(account) = self.accounts.get_mut(tenant) else { return };
        let Some(flight) = account.in_flight.get_mut(&slot) else { return };
        let before = std::mem::replace(&mut flight.bytes, bytes);
        if bytes < before {
            flight.progress_at = now;
        }
        account.bytes = account.bytes + bytes - before;
        self.bytes = self.bytes + bytes - before;
        if bytes == 0 {
            account.in_flight.remove(&slot);
            self.close_if_empty(tenant);
        }
    }

    /// The next waiting producer. It may publish until its tenant's share is used up, or until [`Shares::end_turn`].
    pub fn begin_turn(&mut self, now: Mono) -> Option<(TenantName, ProducerKey)> {
        let tenant = self.waiting.iter().find(|tenant| self.has_room(now, tenant))?.clone();
        let account = self.accounts.get_mut(&tenant)?;
        self.turn = account.waiting.pop_front();
        if account.waiting.is_empty() {
            self.waiting.remove(&tenant);
        }
        Some((tenant, self.turn?))
    }

    pub fn end_turn(&mut self, tenant: &TenantName) {
        self.turn = None;
        self.close_if_empty(tenant);
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.check_at
    }

    /// Finds the topics that make no progress (I3).
    pub fn on_deadline(&mut self, now: Mono) {
        if self.check_at.is_none_or(|at| at > now) {
            return;
        }
        self.check_at = (!self.waiting.is_empty()).then_some(now + STUCK_AFTER);
        for tenant in self.accounts.keys().cloned().collect::<Vec<_>>() {
            let Some(account) = self.accounts.get_mut(&tenant) else { continue };
            for (slot, flight) in account.in_flight.extract_if(.., |_, flight| flight.progress_at + STUCK_AFTER <= now)
            {
                account.bytes -= flight.bytes;
                self.bytes -= flight.bytes;
                self.stuck.insert(slot, flight.bytes);
            }
            self.close_if_empty(&tenant);
        }
    }

    fn record_publisher(&mut self, now: Mono, tenant: &TenantName) {
        match &mut self.last {
            Some((last, at)) if last == tenant => *at = now,
            last => {
                if let Some((_, at)) = last.replace((tenant.clone(), now)) {
                    self.shared_until = at + SHARED_FOR;
                }
            }
        }
    }

    fn is_shared(&self, now: Mono) -> bool {
        self.window > 0 && (now < self.shared_until || self.is_always_limited)
    }

    /// Whether the tenant may soon have to wait. Cached entries count until their fsync, which must then not be deferred.
    pub fn is_half_used(&self, now: Mono, tenant: &TenantName) -> bool {
        self.is_shared(now)
            && self.bytes >= self.window / 2
            && self.accounts.get(tenant).is_some_and(|account| u128::from(account.bytes) >= self.share(account) / 2)
    }

    fn share(&self, account: &Account) -> u128 {
        u128::from(self.window) * u128::from(account.weight) / u128::from(self.weights.max(1))
    }

    fn has_room(&self, now: Mono, tenant: &TenantName) -> bool {
        let Some(account) = self.accounts.get(tenant).filter(|_| self.is_shared(now)) else { return true };
        let is_alone = self.waiting.iter().all(|waiting| waiting == tenant);
        u128::from(account.bytes) < self.share(account).max(1) || (is_alone && self.bytes < self.window) // I1
    }

    fn close_if_empty(&mut self, tenant: &TenantName) {
        let is_empty = |account: &Account| account.in_flight.is_empty() && account.waiting.is_empty();
        if self.accounts.get(tenant).is_some_and(is_empty)
            && let Some(account) = self.accounts.remove(tenant)
        {
            assert!(account.bytes == 0, "Shares I2: {} bytes of no topic", account.bytes);
            self.weights -= account.weight;
        }
    }
}
