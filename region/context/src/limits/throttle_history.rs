//! Recent throttle events per tenant, for `explain throttle`.
//!
//! **Invariants**
//! - I1  a tenant has at most [`THROTTLE_EVENTS_MAX`] events; the one that ended first is evicted.
//!
//! **Out of scope**  The limits' values and the remedy texts (`quotas`).

use base::{Mono, Now, TenantName, TopicName};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tenancy::LimitLevel;

pub const THROTTLE_EVENTS_MAX: usize = 16;
/// Throttling after a gap of this length starts a new event.
pub const EVENT_ENDS_AFTER: Duration = Duration::from_secs(5);
pub const RETENTION: Duration = Duration::from_secs(300);

/// The level at which a limit applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LimitScope {
    Node,
    Group,
    Tenant,
    Role,
    Namespace,
    Topic,
    /// One producer or subscription.
    Client,
}

impl From<LimitLevel> for LimitScope {
    fn from(level: LimitLevel) -> Self {
        match level {
            LimitLevel::Tenant => Self::Tenant,
            LimitLevel::Namespace => Self::Namespace,
            LimitLevel::Topic => Self::Topic,
        }
    }
}

/// The limit that throttled a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ThrottleReason {
    Publish(LimitScope),
    Dispatch(LimitScope),
    Share,
    Cpu,
    Backlog,
    Stored,
    Lookups,
    Connects,
}

impl ThrottleReason {
    pub fn scope(self) -> LimitScope {
        match self {
            Self::Publish(place) | Self::Dispatch(place) => place,
            Self::Share | Self::Cpu | Self::Stored | Self::Lookups | Self::Connects => LimitScope::Tenant,
            Self::Backlog => LimitScope::Topic,
        }
    }
}

/// A period during which one limit was throttling.
#[derive(Debug)]
pub struct ThrottleEvent {
    pub reason: ThrottleReason,
    /// The first topic affected.
    pub topic: TopicName,
    /// For [`LimitScope::Role`].
    pub role: Option<Arc<str>>,
    pub since_ms: u64,
    /// The end of the last wait.
    pub until: Mono,
    pub count: u64,
    pub longest: Duration,
}

impl ThrottleEvent {
    fn matches(&self, reason: ThrottleReason, topic: &TopicName, role: Option<&Arc<str>>) -> bool {
        self.reason == reason
            && match reason.scope() {
                LimitScope::Node | LimitScope::Tenant => true,
                LimitScope::Role => self.role.as_ref() == role,
                LimitScope::Group | LimitScope::Namespace => self.topic.namespace() == topic.namespace(),
                LimitScope::Topic | LimitScope::Client => self.topic == *topic,
            }
    }
}

/// The throttle events of all tenants.
#[derive(Debug, Default)]
pub struct ThrottleHistory(BTreeMap<TenantName, Vec<ThrottleEvent>>);

impl ThrottleHistory {
    /// Records that a client of this topic was delayed until `until`, or rejected.
    pub fn record(&mut self, now: Now, topic: &TopicName, reason: ThrottleReason, until: Mono) {
        self.record_with_role(now, topic, None, reason, until);
    }

    pub(super) fn record_with_role(
        &mut self,
        now: Now,
        topic: &TopicName,
        role: Option<&Arc<str>>,
        reason: ThrottleReason,
        until: Mono,
    ) {
        let events = self.0.entry(topic.tenant().clone()).or_default();
        let wait = until.since(now.mono);
        events.retain(|event| !event.matches(reason, topic, role) || now.mono < event.until + EVENT_ENDS_AFTER);
        if let Some(event) = events.iter_mut().find(|event| event.matches(reason, topic, role)) {
            event.count += 1;
            event.until = event.until.max(until);
            event.longest = event.longest.max(wait);
            return;
        }
        if events.len() >= THROTTLE_EVENTS_MAX {
            events.sort_by_key(|event| event.until);
            events.remove(0);
        }
        events.push(ThrottleEvent {
            reason,
            topic: topic.clone(),
            role: role.cloned(),
            since_ms: now.wall_ms,
            until,
            count: 1,
            longest: wait,
        });
        assert!(events.len() <= THROTTLE_EVENTS_MAX, "ThrottleHistory I1");
    }

    pub fn of(&self, tenant: &TenantName) -> &[ThrottleEvent] {
        self.0.get(tenant).map_or(&[], Vec::as_slice)
    }

    pub fn remove_namespace(&mut self, namespace: &base::NamespaceName) {
        if let Some(events) = self.0.get_mut(namespace.tenant()) {
            events.retain(|event| event.topic.namespace() != namespace);
        }
    }

    pub fn expire(&mut self, now: Mono) {
        self.0.retain(|_, events| {
            events.retain(|event| now < event.until + RETENTION);
            !events.is_empty()
        });
    }
}
