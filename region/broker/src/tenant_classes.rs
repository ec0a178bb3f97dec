//! The scheduling class and share of a broker's connections, topics and requests.

use crate::broker::Broker;
use api::io::ConnId;
use base::{Mono, OwnerId, TenantName, TopicName};
use context::owners::TOPIC_RECORD_BIT;
use context::scheduling::{SchedulingClass, Share};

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
        self.topics.largest_touched.take()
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
