//! Scheduling classes: the tenant that a connection or topic is charged to, and whether several tenants are active.
//!
//! A connection belongs to the tenant of the last topic it was authorized for; before that it shares one class with all other
//! unassigned connections. Shares are tracked only while several tenants are active, so a single tenant has no overhead.
//!
//! **Invariants**
//! - I1  only existing tenants have a class, so names that clients make up cost nothing.
//!
//! **Tests**  `region/broker/src/session/tests/storms.rs`.

use base::{FixedMap, Mono, OwnerId, TenantName, TopicName};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::Directory;

/// A tenant counts as active for this long after its last activity.
pub const SHARED_FOR: Duration = Duration::from_secs(10);

/// A process-local tenant id that is cheap to compare.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SchedulingClass(pub u64);

impl SchedulingClass {
    /// All connections that have no tenant yet.
    pub const UNASSIGNED: Self = Self(0);
    /// All requests of the admin API.
    pub const ADMIN: Self = Self(u64::MAX);
}

/// A scheduling class and its weight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Share {
    pub class: SchedulingClass,
    pub weight: u32,
}

/// See [`Broker::take_largest_touched_topic`].
#[derive(Debug, Default)]
pub struct LargestTopic(Option<(usize, TopicName)>);

impl LargestTopic {
    pub fn take(&mut self) -> Option<TopicName> {
        self.0.take().map(|(_, name)| name)
    }

    pub fn offer(&mut self, size: usize, name: &TopicName) {
        if self.0.as_ref().is_none_or(|(largest, _)| size > *largest) {
            self.0 = Some((size, name.clone()));
        }
    }
}

#[derive(Debug, Default)]
pub struct SchedulingClasses {
    pub by_name: BTreeMap<TenantName, SchedulingClass>,
    weights: FixedMap<SchedulingClass, u32>,
    of_topics: FixedMap<OwnerId, SchedulingClass>,
    last_id: u64,
    last_active: (SchedulingClass, Mono),
    /// The active class before that one.
    previous: SchedulingClass,
    pub shared_until: Mono,
}

impl SchedulingClasses {
    /// Whether several tenants are active on this node, so that fair scheduling applies.
    pub fn is_shared(&self, now: Mono, directory: &Directory) -> bool {
        now < self.shared_until && directory.defaults().shared_window_bytes > 0
    }

    pub fn register(&mut self, tenant: &TenantName, directory: &Directory) -> SchedulingClass {
        if !self.by_name.contains_key(tenant) && directory.tenant(tenant).is_some() {
            self.last_id += 1;
            self.by_name.insert(tenant.clone(), SchedulingClass(self.last_id));
            self.update(tenant, directory);
        }
        self.of_tenant(tenant).unwrap_or(SchedulingClass::UNASSIGNED)
    }

    /// Applies a changed or deleted tenant record (I1).
    pub fn update(&mut self, tenant: &TenantName, directory: &Directory) {
        let Some(class) = self.of_tenant(tenant) else { return };
        if let Some(info) = directory.tenant(tenant) {
            self.weights.insert(class, info.share_weight.unwrap_or(1).max(1));
        } else {
            self.by_name.remove(tenant);
            self.weights.remove(&class);
        }
        assert!(self.weights.len() == self.by_name.len(), "SchedulingClasses I1: each class has one weight");
    }

    pub(crate) fn attach(&mut self, slot: OwnerId, tenant: &TenantName, directory: &Directory) {
        let class = self.register(tenant, directory);
        self.of_topics.insert(slot, class);
    }

    pub(crate) fn detach(&mut self, slot: OwnerId) {
        self.of_topics.remove(&slot);
    }

    pub fn record_activity(&mut self, now: Mono, class: SchedulingClass) {
        if class != SchedulingClass::UNASSIGNED {
            let (before, at) = std::mem::replace(&mut self.last_active, (class, now));
            if before != class && before != SchedulingClass::UNASSIGNED {
                self.shared_until = at + SHARED_FOR;
                self.previous = before;
            }
        }
    }

    /// The share of the most recently active class other than this one.
    pub fn competitor_of(&self, class: SchedulingClass) -> Share {
        self.share(if self.last_active.0 == class { self.previous } else { self.last_active.0 })
    }

    pub fn of_tenant(&self, tenant: &TenantName) -> Option<SchedulingClass> {
        self.by_name.get(tenant).copied()
    }

    pub fn of_topic(&self, slot: OwnerId) -> SchedulingClass {
        self.of_topics.get(&slot).copied().unwrap_or(SchedulingClass::UNASSIGNED)
    }

    pub fn share(&self, class: SchedulingClass) -> Share {
        Share { class, weight: self.weights.get(&class).copied().unwrap_or(1) }
    }
}
