//! Scheduling classes: the tenant that a connection or topic is charged to, and whether several tenants are active.
//!
//! A connection belongs to the tenant of the last topic it was authorized for; before that it shares one class with all other
//! unassigned connections. Shares are tracked only while several tenants are active, so a single tenant has no overhead.
//!
//! **Invariants**
//! - I1  only existing tenants have a class, so names that clients make up cost nothing.
//!
//! **Tests**  `session/tests/storms.rs`.

use crate::broker::Broker;
use crate::io::ConnId;
use crate::topic::record::TOPIC_RECORD_BIT;
use base::{FixedMap, Mono, OwnerId, TenantName, TopicName};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::Directory;

/// A tenant counts as active for this long after its last activity.
pub(crate) const SHARED_FOR: Duration = Duration::from_secs(10);

/// A process-local tenant id that is cheap to compare.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SchedulingClass(pub(crate) u64);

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
pub(crate) struct LargestTopic(Option<(usize, TopicName)>);

impl LargestTopic {
    pub(crate) fn offer(&mut self, size: usize, name: &TopicName) {
        if self.0.as_ref().is_none_or(|(largest, _)| size > *largest) {
            self.0 = Some((size, name.clone()));
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct SchedulingClasses {
    by_name: BTreeMap<TenantName, SchedulingClass>,
    weights: FixedMap<SchedulingClass, u32>,
    of_topics: FixedMap<OwnerId, SchedulingClass>,
    last_id: u64,
    last_active: (SchedulingClass, Mono),
    shared_until: Mono,
}

impl SchedulingClasses {
    pub(crate) fn register(&mut self, tenant: &TenantName, directory: &Directory) -> SchedulingClass {
        if !self.by_name.contains_key(tenant) && directory.tenant(tenant).is_some() {
            self.last_id += 1;
            self.by_name.insert(tenant.clone(), SchedulingClass(self.last_id));
            self.update(tenant, directory);
        }
        self.of_tenant(tenant).unwrap_or(SchedulingClass::UNASSIGNED)
    }

    /// Applies a changed or deleted tenant record (I1).
    pub(crate) fn update(&mut self, tenant: &TenantName, directory: &Directory) {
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

    pub(crate) fn record_activity(&mut self, now: Mono, class: SchedulingClass) {
        if class != SchedulingClass::UNASSIGNED {
            let (before, at) = std::mem::replace(&mut self.last_active, (class, now));
            if before != class && before != SchedulingClass::UNASSIGNED {
                self.shared_until = at + SHARED_FOR;
            }
        }
    }

    pub(crate) fn of_tenant(&self, tenant: &TenantName) -> Option<SchedulingClass> {
        self.by_name.get(tenant).copied()
    }

    pub(crate) fn of_topic(&self, slot: OwnerId) -> SchedulingClass {
        self.of_topics.get(&slot).copied().unwrap_or(SchedulingClass::UNASSIGNED)
    }

    pub(crate) fn share(&self, class: SchedulingClass) -> Share {
        Share { class, weight: self.weights.get(&class).copied().unwrap_or(1) }
    }
}

impl Broker {
    /// Whether several tenants are active on this node, so that fair scheduling applies.
    pub fn is_shared(&self, now: Mono) -> bool {
        now < self.limits.classes.shared_until && self.core.directory.defaults().shared_window_bytes > 0
    }

    pub fn share_of_connection(&self, conn: ConnId) -> Share {
        self.limits.classes.share(self.sessions.get(&conn).map_or(SchedulingClass::UNASSIGNED, |session| session.class))
    }

    /// The tenant of a scheduling class. Scans all tenants.
    pub fn tenant_of(&self, class: SchedulingClass) -> Option<&TenantName> {
        self.limits.classes.by_name.iter().find(|(_, known)| **known == class).map(|(tenant, _)| tenant)
    }

    /// Of the topics touched since the last call, the one with the most subscriptions and producers: the likely cause of a slow step.
    pub fn take_largest_touched_topic(&mut self) -> Option<TopicName> {
        self.topics.largest_touched.0.take().map(|(_, name)| name)
    }

    /// The share charged for a topic's storage or metadata request; `None` if it is not a topic's or fair scheduling is off.
    pub fn share_of_request(&mut self, now: Mono, OwnerId(owner): OwnerId) -> Option<Share> {
        let class = self.limits.classes.of_topic(OwnerId(owner & !TOPIC_RECORD_BIT));
        self.limits.classes.record_activity(now, class);
        (class != SchedulingClass::UNASSIGNED && self.is_shared(now)).then(|| self.limits.classes.share(class))
    }

    /// Assigns a connection to the tenant of a topic that it was authorized for.
    pub(crate) fn set_class(&mut self, conn: ConnId, tenant: &TenantName) {
        let class = self.limits.classes.register(tenant, &self.core.directory);
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        if class != SchedulingClass::UNASSIGNED && std::mem::replace(&mut session.class, class) != class {
            self.out.set_class(conn, class);
            self.ingress.set_class(conn, class);
        }
    }

    pub(crate) fn record_activity(&mut self, now: Mono, conn: ConnId) {
        if let Some(session) = self.sessions.get(&conn) {
            self.limits.classes.record_activity(now, session.class);
        }
    }
}
