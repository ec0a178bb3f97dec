//! Topics: their logs, producers, subscriptions and replication links, from opening to closing.
//!
//! A persistent [`Topic`] consists of components that own their state. A component receives the ones that it needs as parameters,
//! and only those of lower levels; work for a higher one is a return value. `log` is the lowest level, and `persistent` routes all
//! inputs. `docs/internals/components.md` lists the components in order.
//!
//! `non_persistent` is the non-persistent topic, and `any` the interface to both kinds.
//!
//! **Out of scope**  Commands and permissions (`session`), the protocol between log and bookies (`managed`).
//!
//! **Tests**  The broker's `session/tests/` and `topic_tests/` drive whole brokers; `chaos/sim` crashes them.

pub mod accounting;
pub mod admin;
pub mod any;
pub mod backlog;
pub mod call;
pub mod checkpoint;
pub mod clients;
pub mod compaction;
pub mod coordinator;
pub mod data_path;
pub mod delayed;
pub mod group_host;
mod group_migration;
mod locate;
pub mod log;
mod memory;
mod mirror;
pub mod non_persistent;
mod offset_sync;
mod offsets;
mod persistent;
pub mod publishing;
mod rejoin;
pub mod replication;
pub mod settings;
pub mod stats;
pub mod subscriptions;
pub mod summary;
mod table_log;
pub mod transactions;

use crate::settings::SharedSettings;
use base::Now;
use context::BrokerContext;
use context::close_limiter::CloseLimiter;
use context::ingress::Ingress;
use context::limits::Limits;
use context::outbox::Outbox;

pub use log::Phase;
pub use persistent::Topic;
pub use subscriptions::Subscriptions;

/// Maximum calls that wait for a topic to open.
pub const WAITERS_MAX: usize = 10_000;

/// Roughly the memory of an idle topic, and of each of its subscriptions.
const TOPIC_BYTES: usize = 6 << 10;
const SUBSCRIPTION_BYTES: usize = 2 << 10;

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

impl TopicEnv<'_> {
    /// Emits a debug record about a topic if debug logging is on.
    pub(crate) fn debug(&mut self, topic: &base::TopicName, message: std::fmt::Arguments<'_>) {
        if self.core.options.debug_log {
            let record = base::LogRecord { topic: Some(topic.clone()), ledger: None, message: message.to_string() };
            self.out.effect(api::io::BrokerEffect::Log(Box::new(record)));
        }
    }
}

/// The producers whose sequence numbers a topic keeps whatever its tenant's memory use, so that applications can restart.
const SEQUENCES_MIN: usize = 100;
