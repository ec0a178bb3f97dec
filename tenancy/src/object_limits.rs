//! The limits on objects that accumulate. Each is a setting in `[limits]`, and its highest use on a node is a metric, which `doctor`
//! and an alert watch.
//!
//! To add one, give it a variant here and a row in the server's settings. Its holder refuses at [`ObjectLimits::values`], and
//! reports its count through a [`LimitUsage`].
//!
//! **Invariants**
//! - I1  a holder counts until it drops its [`LimitUsage`].
//!
//! **Out of scope**  Quotas of tenants (`accounts`, `tenant`), and the sizes of steps, pages and buffers.

use std::ops::{Index, IndexMut};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError, Weak};

/// From this use on, the log, `doctor` and the alert warn.
pub const WARNING_PERCENT: u64 = 80;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ObjectLimit {
    AmqpQueues,
    AmqpExchanges,
    AmqpBindings,
    AmqpBindingBytes,
    AmqpPolicies,
    AmqpConsumers,
    AmqpStreamConsumers,
    ShardSessions,
    Revocations,
    ResourceGroups,
    MetricSeries,
    MeteredTenants,
    TopicSubscriptions,
    ShareGroups,
}

struct Definition {
    limit: ObjectLimit,
    key: &'static str,
    default: usize,
    unit: &'static str,
}

const fn define(limit: ObjectLimit, key: &'static str, default: usize, unit: &'static str) -> Definition {
    Definition { limit, key, default, unit }
}

const COUNT: usize = 14;

/// In the order of [`ObjectLimit`].
const DEFINITIONS: [Definition; COUNT] = [
    define(ObjectLimit::AmqpQueues, "amqp_queues", 50_000, "queues per virtual host"),
    define(ObjectLimit::AmqpExchanges, "amqp_exchanges", 20_000, "exchanges per virtual host"),
    define(ObjectLimit::AmqpBindings, "amqp_bindings", 100_000, "bindings per virtual host"),
    define(ObjectLimit::AmqpBindingBytes, "amqp_binding_bytes", 256 << 20, "bytes of bindings per virtual host"),
    define(ObjectLimit::AmqpPolicies, "amqp_policies", 1_000, "policies per virtual host"),
    define(ObjectLimit::AmqpConsumers, "amqp_consumers", 200_000, "consumers per virtual host"),
    define(ObjectLimit::AmqpStreamConsumers, "amqp_stream_consumers", 2_000, "consumers of streams per virtual host"),
    define(ObjectLimit::ShardSessions, "shard_sessions", 250_000, "connections per shard"),
    define(ObjectLimit::Revocations, "revocations", 10_000, "revocations"),
    define(ObjectLimit::ResourceGroups, "resource_groups", 1_000, "resource groups"),
    define(ObjectLimit::MetricSeries, "series_per_metric", 1_000, "series per metric"),
    define(ObjectLimit::MeteredTenants, "tenants_in_metrics", 20_000, "tenants with usage metrics"),
    define(ObjectLimit::TopicSubscriptions, "topic_subscriptions", 50_000, "subscriptions per topic"),
    define(ObjectLimit::ShareGroups, "share_groups", 20_000, "share groups per namespace"),
];

impl ObjectLimit {
    pub fn all() -> impl Iterator<Item = Self> {
        DEFINITIONS.iter().map(|definition| definition.limit)
    }

    /// The key of its setting, and its label in the metric.
    pub fn key(self) -> &'static str {
        DEFINITIONS[self as usize].key
    }

    /// What it counts, such as "queues per virtual host".
    pub fn unit(self) -> &'static str {
        DEFINITIONS[self as usize].unit
    }
}

/// The value of each limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitValues([usize; COUNT]);

impl Default for LimitValues {
    fn default() -> Self {
        Self(DEFINITIONS.map(|definition| definition.default))
    }
}

impl Index<ObjectLimit> for LimitValues {
    type Output = usize;

    fn index(&self, limit: ObjectLimit) -> &usize {
        &self.0[limit as usize]
    }
}

impl IndexMut<ObjectLimit> for LimitValues {
    fn index_mut(&mut self, limit: ObjectLimit) -> &mut usize {
        &mut self.0[limit as usize]
    }
}

impl LimitValues {
    /// # Errors
    /// The text for the client, if `used` leaves no room for more.
    pub fn check(&self, limit: ObjectLimit, used: usize) -> Result<(), String> {
        let max = self[limit];
        if used < max {
            return Ok(());
        }
        let unit = limit.unit();
        let key = limit.key();
        Err(format!("the limit of {max} {unit} is reached; release some, or raise [limits] {key}"))
    }
}

#[derive(Debug)]
struct Counts {
    holder: String,
    used: [AtomicUsize; COUNT],
}

/// The counts of one holder, such as a virtual host (I1).
#[derive(Debug)]
pub struct LimitUsage(Arc<Counts>);

impl LimitUsage {
    pub fn set(&self, limit: ObjectLimit, used: usize) {
        self.0.used[limit as usize].store(used, Relaxed);
    }
}

/// The holder that is nearest to a limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HighestUse {
    pub limit: ObjectLimit,
    /// Empty if nothing is counted.
    pub holder: String,
    pub used: usize,
    pub max: usize,
}

impl HighestUse {
    pub fn percent(&self) -> u64 {
        self.used as u64 * 100 / self.max.max(1) as u64
    }
}

/// The limits of one process, and their use.
#[derive(Debug, Default)]
pub struct ObjectLimits {
    pub values: LimitValues,
    holders: Mutex<Vec<Weak<Counts>>>,
}

impl ObjectLimits {
    pub fn new(values: LimitValues) -> Self {
        Self { values, holders: Mutex::default() }
    }

    /// `holder` names it in warnings.
    pub fn register(&self, holder: String) -> LimitUsage {
        let counts = Arc::new(Counts { holder, used: Default::default() });
        let mut holders = self.holders.lock().unwrap_or_else(PoisonError::into_inner);
        if holders.len() == holders.capacity() {
            holders.retain(|holder| holder.strong_count() > 0);
        }
        holders.push(Arc::downgrade(&counts));
        LimitUsage(counts)
    }

    /// One entry for each limit.
    pub fn highest(&self) -> Vec<HighestUse> {
        let holders = self.holders.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let holders: Vec<_> = holders.iter().filter_map(Weak::upgrade).collect();
        let highest_of = |limit: ObjectLimit| {
            let counts =
                holders.iter().map(|counts| (counts.used[limit as usize].load(Relaxed), counts.holder.as_str()));
            let (used, holder) = counts.filter(|(used, _)| *used > 0).max().unwrap_or_default();
            HighestUse { limit, holder: holder.to_owned(), used, max: self.values[limit] }
        };
        ObjectLimit::all().map(highest_of).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_definitions_have_the_order_of_the_variants() {
        assert!(ObjectLimit::all().enumerate().all(|(index, limit)| limit as usize == index));
    }

    #[test]
    fn i1_the_highest_use_is_that_of_a_live_holder() {
        let limit = ObjectLimit::AmqpQueues;
        let mut values = LimitValues::default();
        values[limit] = 10;
        let limits = ObjectLimits::new(values);
        let highest = || limits.highest().swap_remove(limit as usize);
        let small = limits.register("small".to_owned());
        let large = limits.register("large".to_owned());
        small.set(limit, 2);
        large.set(limit, 9);
        assert_eq!((highest().holder.as_str(), highest().percent()), ("large", 90));
        drop(large);
        assert_eq!((highest().holder.as_str(), highest().percent()), ("small", 20));
    }
}
