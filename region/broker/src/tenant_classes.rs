//! What the node reads from the broker about tenants: scheduling classes, shares and throttles.

use crate::broker::Broker;
use crate::quotas::QuotaView;
use api::io::ConnId;
use api::throttling::Throttling;
use base::Now;
use base::{Mono, OwnerId, TenantName, TopicName};
use context::owners::TOPIC_RECORD_BIT;
use context::scheduling::{SchedulingClass, Share};

impl Broker {
    /// Whether several tenants are active on this node, so that fair scheduling applies.
    pub fn is_shared(&self, now: Mono) -> bool {
        self.limits.classes.is_shared(now, &self.core.directory)
    }

    pub fn share_of_connection(&self, conn: ConnId) -> Share {
        self.limits.classes.share(self.sessions.class_of(conn))
    }

    /// The tenant of a scheduling class. Scans all tenants.
    pub fn tenant_of(&self, class: SchedulingClass) -> Option<&TenantName> {
        self.limits.classes.by_name.iter().find(|(_, known)| **known == class).map(|(tenant, _)| tenant)
    }

    /// Of the topics touched since the last call, the one with the most subscriptions and producers: the likely cause of a slow step.
    pub fn take_largest_touched_topic(&mut self) -> Option<TopicName> {
        self.topics.largest_touched.take()
    }

    /// The share charged for a topic's storage or metadata request; `None` if it is not a topic's or fair scheduling is off.
    pub fn share_of_request(&mut self, now: Mono, OwnerId(owner): OwnerId) -> Option<Share> {
        let class = self.limits.classes.of_topic(OwnerId(owner & !TOPIC_RECORD_BIT));
        self.limits.classes.record_activity(now, class);
        (class != SchedulingClass::UNASSIGNED && self.is_shared(now)).then(|| self.limits.classes.share(class))
    }

    /// `None` for a tenant that does not exist.
    pub fn throttling(&self, now: Now, tenant: &TenantName) -> Option<Throttling> {
        let info = self.core.directory.tenant(tenant)?;
        let class = self.limits.classes.of_tenant(tenant);
        let view = QuotaView { core: &self.core, limits: &self.limits, usage: &self.sessions.usage };
        Some(Throttling {
            unstored_bytes: class.map_or(0, |class| self.ingress.pending_of(class)),
            cached_bytes: class.map_or(0, |class| self.topics.cache_bytes_of(class)),
            unsent_bytes: class.map_or(0, |class| self.out.unsent_of(class)),
            suspended: info.is_suspended(),
            held_bytes: self.clients.handles.producers.throttled.bytes_of(tenant),
            memory: view.memory(tenant),
            quotas: view.quotas(tenant, info),
            throttles: view.throttles(now, tenant, info),
        })
    }
}
