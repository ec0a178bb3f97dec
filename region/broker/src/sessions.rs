//! The table of client sessions, and the state that they share.
//!
//! **Invariants**
//! - I1  generated producer names are unique: they contain the region, the node, its boot id and a counter.
//!
//! **Out of scope**  A single session's behaviour (`session`), its in-flight bytes (`outbox`, `ingress`).

use crate::liveness::Liveness;
use crate::pending_meta::PendingMeta;
use crate::resource_usage::ResourceUsage;
use crate::session::error_pacing::DelayedErrors;
use crate::session::issuer_keys::KeyWaiters;
use crate::session::layouts::LayoutSessions;
use crate::session::listing::ListingJob;
use crate::session::listing_queue::ListingQueue;
use crate::session::lookup::Creation;
use crate::session::revocation::RecheckQueue;
use crate::session::teardown::Teardown;
use crate::session::throttle_queue::ThrottleQueues;
use crate::session::watchers::Watchers;
use crate::session::{RedirectedConsumer, Session, lookup};
use api::client::HANDLES_MAX;
use api::event::BrokerError;
use api::io::ConnId;
use api::protocol::WireProtocol;
use base::{Mono, Now, TenantName, earliest};
use context::{BrokerContext, BrokerOptions};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{Denied, Directory, Object, Operation, Resource};

/// The digits of generated names, and how many of them 32 bits need.
const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const BOOT_DIGITS: usize = 6;

/// All sessions, by connection id.
pub(crate) struct Sessions {
    by_conn: BTreeMap<ConnId, Session>,
    /// The protocol of connections that send frames.
    pub(crate) protocol: Option<&'static dyn WireProtocol>,
    /// Each tenant's open producers, consumers and connections.
    pub(crate) usage: ResourceUsage,
    /// Throttled publishes.
    pub(crate) throttled: ThrottleQueues,
    /// Delayed error responses.
    pub(crate) delayed_errors: DelayedErrors,
    /// Credentials waiting for their issuers' keys.
    pub(crate) key_waiters: KeyWaiters,
    /// Connections that a revocation may affect.
    pub(crate) rechecks: RecheckQueue,
    /// Running liveness checks.
    pub(crate) liveness: Liveness,
    /// Producers and consumers of closed connections that are still on topics.
    pub(crate) teardown: Teardown,
    /// Requests that wait for the topics of a namespace.
    pub(crate) listings: ListingQueue<ListingJob>,
    /// Topic list watchers.
    pub(crate) watchers: Watchers,
    /// Open scalable-topic lookups.
    pub(crate) layouts: LayoutSessions,
    /// Partitioned topics that are being created.
    pub(crate) creations: PendingMeta<Creation>,
    /// When all connections are checked next.
    pub(crate) housekeeping: Mono,
    /// Distinguishes this start's producer names from those of earlier starts.
    boot_id: u64,
    names_given: u64,
}

impl Sessions {
    /// `boot` is a number that no other start of this node has.
    pub(crate) fn new(boot_id: u64) -> Self {
        Self {
            by_conn: BTreeMap::new(),
            protocol: None,
            usage: ResourceUsage::default(),
            throttled: ThrottleQueues::default(),
            delayed_errors: DelayedErrors::default(),
            key_waiters: KeyWaiters::default(),
            rechecks: RecheckQueue::default(),
            liveness: Liveness::default(),
            teardown: Teardown::default(),
            listings: ListingQueue::default(),
            watchers: Watchers::default(),
            layouts: LayoutSessions::default(),
            creations: lookup::pending_creations(),
            housekeeping: Mono(0),
            boot_id,
            names_given: 0,
        }
    }

    pub(crate) fn get(&self, conn: &ConnId) -> Option<&Session> {
        self.by_conn.get(conn)
    }

    pub(crate) fn get_mut(&mut self, conn: &ConnId) -> Option<&mut Session> {
        self.by_conn.get_mut(conn)
    }

    pub(crate) fn has(&self, conn: &ConnId) -> bool {
        self.by_conn.contains_key(conn)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&ConnId, &Session)> {
        self.by_conn.iter()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_conn.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.by_conn.len()
    }

    pub(crate) fn insert(&mut self, now: Now, conn: ConnId, session: Session) {
        if self.by_conn.is_empty() {
            self.housekeeping = now.mono;
        }
        self.by_conn.insert(conn, session);
    }

    pub(crate) fn remove(&mut self, conn: &ConnId) -> Option<Session> {
        self.by_conn.remove(conn)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let housekeeping = if self.by_conn.is_empty() { None } else { Some(self.housekeeping) };
        let next = earliest(self.rechecks.next_deadline(), self.liveness.next_deadline());
        let next = earliest(next, earliest(self.teardown.next_deadline(), self.listings.next_deadline()));
        let next = earliest(next, self.layouts.next_deadline());
        earliest(earliest(housekeeping, next), self.watchers.next_deadline())
    }

    /// Whether the periodic check of all connections is due.
    pub(crate) fn are_due(&self, now: Now) -> bool {
        !self.by_conn.is_empty() && self.housekeeping <= now.mono
    }

    /// Generates a producer name (I1). It is short because it is in every message and counts towards the maximum size.
    pub(crate) fn name_producer(&mut self, options: &BrokerOptions) -> String {
        self.names_given += 1;
        let (boot, count) = (base62(self.boot_id, BOOT_DIGITS), base62(self.names_given, 1));
        format!("{}-{}-{boot}{count}", options.region_name, options.node)
    }

    /// Checks a connection's permission.
    ///
    /// # Errors
    /// The role, the operation and the missing grant.
    pub(crate) fn check_permission(
        &self,
        conn: ConnId,
        core: &BrokerContext,
        resource: Operation,
        on: Object<'_>,
    ) -> Result<(), Denied> {
        let caller = self.by_conn.get(&conn).and_then(Session::caller);
        tenancy::authorize(&core.directory, caller, &core.authorization, resource, on)
    }

    /// Counts a producer or consumer for the tenant of its topic.
    ///
    /// # Errors
    /// The exceeded limit.
    pub(crate) fn admit(
        &mut self,
        conn: ConnId,
        directory: &Directory,
        tenant: &TenantName,
        resource: Resource,
    ) -> Result<(), BrokerError> {
        let Some(session) = self.by_conn.get_mut(&conn) else { return Ok(()) };
        self.usage.admit(directory, &mut session.tenants, tenant, resource)
    }

    /// Removes a producer that its topic closed; its in-flight messages are dropped for `keep_alive`.
    pub(crate) fn forget_producer(&mut self, conn: ConnId, producer_id: u64, keep_alive: Duration) {
        let Some(session) = self.by_conn.get_mut(&conn) else { return };
        if let Some(handle) = session.producers.remove(&producer_id) {
            session.closed_producers.insert(producer_id, session.last_received + keep_alive);
            self.usage.release_producer(handle.topic.tenant());
        }
    }

    /// Removes a consumer redirected to another region; it may still acknowledge here for `keep_alive`.
    pub(crate) fn record_redirected(&mut self, conn: ConnId, consumer_id: u64, keep_alive: Duration) {
        let Some(session) = self.by_conn.get_mut(&conn) else { return };
        if let Some(handle) = session.consumers.remove(&consumer_id) {
            self.usage.release_consumer(&handle);
            let until = session.last_received + keep_alive;
            let sent = RedirectedConsumer { slot: handle.slot, subscription: handle.subscription, until };
            if session.redirected.len() < HANDLES_MAX {
                session.redirected.insert(consumer_id, sent);
            }
        }
    }

    pub(crate) fn forget_consumer(&mut self, conn: ConnId, consumer_id: u64) {
        let Some(session) = self.by_conn.get_mut(&conn) else { return };
        if let Some(handle) = session.consumers.remove(&consumer_id) {
            self.usage.release_consumer(&handle);
        }
    }
}

/// A number in base 62, padded to `width` digits.
fn base62(mut number: u64, width: usize) -> String {
    let mut digits = Vec::with_capacity(width);
    while number > 0 || digits.len() < width {
        digits.push(char::from(DIGITS[usize::try_from(number % 62).unwrap_or(0)]));
        number /= 62;
    }
    digits.into_iter().rev().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{RegionId, RegionName};
    use std::collections::BTreeSet;

    #[test]
    fn names_of_producers_are_short_and_never_given_twice() {
        let options = BrokerOptions::standard(RegionName::parse("standalone").unwrap(), RegionId(1));
        let starts = [0, 1, 62, u64::from(u32::MAX)];
        let names = starts.into_iter().flat_map(|boot| {
            let mut sessions = Sessions::new(boot);
            (0..3_000).map(|_| sessions.name_producer(&options)).collect::<Vec<_>>()
        });
        let names: BTreeSet<String> = names.collect();
        assert_eq!(names.len(), 12_000, "Sessions I1");
        // The C++ client's tests leave 32 bytes of the largest message for its metadata.
        assert!(names.iter().all(|name| name.len() <= 21), "{names:?}");
    }
}
