//! Persistent topic: its log, producers, subscriptions and replication links, from opening to closing.
//!
//! **States**  Record → Log → Replay → Ready → Closing | Deleting → Gone. On an unrecoverable error a topic goes straight to
//! Gone; the broker drops it, and the next use reopens it from the log.
//!
//! **Invariants**
//! - I1  nothing is served before Ready: at most [`WAITERS_MAX`] calls wait.
//! - I2  a topic that is Gone sends nothing more to storage.
//!
//! **Out of scope**  Commands and permissions (`session`), the protocol between log and bookies (`managed`).
//!
//! **Tests**  `session/tests/` drives whole brokers; `chaos/sim` crashes them.

pub mod account;
pub mod accounting;
mod ack_check;
pub mod admin;
mod admin_reads;
pub mod admin_routing;
pub mod any;
pub mod backfill;
pub mod backlog;
mod backlog_age;
pub mod call;
pub mod checkpoint;
pub mod clients;
pub mod close;
pub mod compaction;
pub mod confirmation;
pub mod consume;
mod creations;
pub mod cursor_replies;
pub mod data_path;
pub mod declined;
pub mod dedup;
pub mod dedup_geo;
mod dedup_policy;
pub mod deletion;
pub mod digest;
mod dispatch_rates;
pub mod divergence;
pub mod drain_status;
mod encryption;
pub mod foreign_ids;
mod id_claims;
pub mod inactivity;
pub mod incoming;
pub mod inputs;
mod insight;
pub mod lags;
mod link_rates;
pub mod links;
mod log_ops;
pub mod log_state;
pub mod meters;
pub mod non_persistent;
pub mod open;
pub mod policies;
pub mod produce;
pub mod producers;
pub mod publish;
pub mod publishing;
pub mod receipts;
pub mod record;
pub mod redirects;
pub mod replay;
pub mod replicas;
pub mod replicated;
pub mod replication;
pub mod reply;
pub mod revoke;
pub mod seek;
pub mod senders;
pub mod settings;
pub mod settle;
pub mod spans;
pub mod spec;
pub mod stats;
mod stats_job;
pub mod subscribe;
mod subscription_index;
pub mod subscriptions;
pub mod takeover;
pub mod termination;
pub mod time_search;
pub mod topic_log;
mod truncation;
mod unsubscribe;

use crate::account::Account;
use crate::admin::Admin;
use crate::backlog::BacklogGuard;
use crate::backlog_age::StatsRequests;
use crate::checkpoint::Checkpointing;
use crate::clients::Clients;
use crate::compaction::Compaction;
use crate::open::SubscriptionLoad;
use crate::publishing::Publishing;
use crate::replication::Replication;
use crate::settings::SharedSettings;
use crate::topic_log::TopicLog;
use base::Now;
use context::BrokerContext;
use context::close_limiter::CloseLimiter;
use context::ingress::Ingress;
use context::limits::Limits;
use context::outbox::Outbox;

pub use subscriptions::Subscriptions;
pub use topic_log::Phase;

/// Maximum calls that wait for a topic to open.
pub const WAITERS_MAX: usize = 10_000;

/// The broker state available to a topic while it handles one input.
pub struct TopicEnv<'a> {
    pub now: Now,
    pub core: &'a BrokerContext,
    pub out: &'a mut Outbox,
    pub ingress: &'a mut Ingress,
    pub limits: &'a mut Limits,
    pub settings: &'a mut SharedSettings,
    pub close_limiter: &'a mut CloseLimiter,
}

/// One loaded topic. It routes inputs to its components, and opens, settles and closes them.
pub struct Topic {
    pub log: TopicLog,
    pub subs: Subscriptions,
    pub compaction: Compaction,
    pub account: Box<Account>,
    pub replication: Replication,
    checkpointing: Checkpointing,
    pub publishing: Publishing,
    pub backlog: BacklogGuard,
    pub clients: Clients,
    stats_requests: StatsRequests,
    pub admin: Admin,
    /// Set while the subscriptions are loaded in several steps.
    loading: Option<Box<SubscriptionLoad>>,
    /// Whether the topic is among those that may keep spare buffer capacity (`Topics` I4).
    pub has_spare_capacity: bool,
}
