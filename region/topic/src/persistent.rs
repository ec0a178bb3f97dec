//! The persistent topic: it owns the components, routes inputs to them, and opens, settles and closes them.
//!
//! **States**  Record → Log → Replay → Ready → Closing | Deleting → Gone. On an unrecoverable error a topic goes straight to
//! Gone; the broker drops it, and the next use reopens it from the log.
//!
//! **Invariants**
//! - I1  nothing is served before Ready: at most [`crate::WAITERS_MAX`] calls wait.
//! - I2  a topic that is Gone sends nothing more to storage.
//!
//! **Tests**  `session/tests/` drives whole brokers; `chaos/sim` crashes them.

mod admin_routing;
mod close;
mod commits;
mod completions;
mod copies;
mod encryption;
mod eviction;
mod features;
mod inactivity;
mod inputs;
mod kafka_admin;
mod open;
mod policies;
mod rejoin;
mod replica_eviction;
mod settle;
mod store_outage;
mod txn_log;
mod unreadable;

use crate::accounting::account::Account;
use crate::admin::Admin;
use crate::backlog::BacklogGuard;
use crate::checkpoint::Checkpointing;
use crate::clients::Clients;
use crate::compaction::Compaction;
use crate::data_path::DataPath;
use crate::persistent::open::SubscriptionLoad;
use crate::stats::requests::StatsRequests;
use context::BrokerContext;
use tenancy::object_limits::{LimitUsage, ObjectLimit};

/// Roughly the memory of one producer's sequence numbers.
const SEQUENCE_BYTES: usize = 384;
/// The same for a ledger in the log's list and in the metadata store. [`crate::TOPIC_BYTES`] covers the first two.
const LEDGER_BYTES: usize = 384;
/// A topic reports its subscriptions once they exceed this fraction (1/n) of their limit.
const REPORTED_FRACTION: usize = 10;

/// One loaded topic. Calls wait in `clients` until it is ready (I1), and `end` drops the effects of its log (I2).
pub struct Topic {
    pub path: DataPath,
    pub compaction: Compaction,
    pub transactions: crate::transactions::Transactions,
    pub delayed: crate::delayed::Delayed,
    pub coordinator: crate::coordinator::CoordinatorHost,
    legacy_groups: crate::group_migration::LegacyGroups,
    locator: crate::locate::Locator,
    groups: crate::group_host::GroupHost,
    offsets: crate::offsets::OffsetQueries,
    offset_sync: crate::offset_sync::OffsetSync,
    mirror: crate::mirror::Mirror,
    rejoin: base::lazy_box::LazyBox<crate::rejoin::Rejoin>,
    pub account: Box<Account>,
    memory: tenancy::accounts::Charge,
    limit_usage: Option<LimitUsage>,
    pub(crate) checkpointing: Checkpointing,
    pub backlog: BacklogGuard,
    pub clients: Clients,
    stats_requests: StatsRequests,
    pub admin: Admin,
    /// Set while the subscriptions are loaded in several steps.
    loading: Option<Box<SubscriptionLoad>>,
    /// Whether the topic is among those that may keep spare buffer capacity (`Topics` I4).
    pub has_spare_capacity: bool,
    /// Whether the broker lists the topic among those that it may evict.
    pub is_listed_for_eviction: bool,
    /// While an evicted topic is loaded again: its summary.
    pub expected: Option<Box<crate::summary::Summary>>,
}

impl Topic {
    /// Reports the topic's size to its tenant's account.
    pub fn charge_memory(&mut self) {
        self.memory.set(self.memory_bytes());
    }

    /// Reports the use of the limit on subscriptions, unless the topic has few.
    pub fn report_limit_usage(&mut self, core: &BrokerContext) {
        let limits = core.accounts.limits();
        let used = self.path.subs.by_id.len();
        if used <= limits.values[ObjectLimit::TopicSubscriptions] / REPORTED_FRACTION {
            self.limit_usage = None;
            return;
        }
        let usage = self.limit_usage.get_or_insert_with(|| limits.register(format!("topic {}", self.path.log.name())));
        usage.set(ObjectLimit::TopicSubscriptions, used);
    }

    pub fn tenant_account(&self) -> &tenancy::accounts::Account {
        self.memory.account()
    }

    /// Roughly its size, without the cached entries.
    pub fn memory_bytes(&self) -> usize {
        let subs = &self.path.subs;
        let state = self.path.log.state();
        let subscriptions = (subs.by_id.len() + subs.creating.len()) * crate::SUBSCRIPTION_BYTES;
        let sequences = (state.dedup.producer_count() + state.idempotence.producer_count()) * SEQUENCE_BYTES;
        let ledgers = self.path.log.chain().ledgers().len().saturating_sub(2) * LEDGER_BYTES;
        crate::TOPIC_BYTES + subscriptions + sequences + ledgers
    }
}
