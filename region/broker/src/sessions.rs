//! All connections of clients, and what they hold or wait for together.
//!
//! **Invariants**
//! - I1  names given to producers are unique: they carry the region, the node, its start and a count.
//!
//! **Not here**  What one connection may do and does (`session`), bytes under way to it (`outbox`, `ingress`).

use crate::context::{BrokerContext, BrokerOptions};
use crate::event::BrokerError;
use crate::io::ConnId;
use crate::liveness::Liveness;
use crate::pending_meta::PendingMeta;
use crate::resource_usage::ResourceUsage;
use crate::session::error_pacing::DelayedErrors;
use crate::session::issuer_keys::KeyWaiters;
use crate::session::layouts::LayoutSessions;
use crate::session::listing::ListingJob;
use crate::session::listing_queue::ListingQueue;
use crate::session::lookup::{self, Creation};
use crate::session::revocation::RecheckQueue;
use crate::session::teardown::Teardown;
use crate::session::throttle_queue::ThrottleQueues;
use crate::session::watchers::Watchers;
use crate::session::{HANDLES_MAX, RedirectedConsumer, Session};
use base::{Mono, Now, TenantName, earliest};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{Denied, Directory, Object, Operation, Resource};

/// What names are written with, and how many of them any 32 bits need.
const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const BOOT_DIGITS: usize = 6;

/// Every connection, by its number.
pub(crate) struct Sessions {
    by_conn: BTreeMap<ConnId, Session>,
    /// What tenants hold open.
    pub(crate) usage: ResourceUsage,
    /// Messages that are held back.
    pub(crate) throttled: ThrottleQueues,
    /// Refusals that are held back.
    pub(crate) delayed_errors: DelayedErrors,
    /// Credentials that wait for keys of their issuers.
    pub(crate) key_waiters: KeyWaiters,
    /// Connections that may use what was taken back.
    pub(crate) rechecks: RecheckQueue,
    /// Connections that are asked whether they live.
    pub(crate) liveness: Liveness,
    /// What closed connections still hold on topics.
    pub(crate) teardown: Teardown,
    /// Requests that wait for the topics of a namespace.
    pub(crate) listings: ListingQueue<ListingJob>,
    /// Who hears of new topics.
    pub(crate) watchers: Watchers,
    /// Open scalable-topic lookups.
    pub(crate) layouts: LayoutSessions,
    /// Partitioned topics that are being created.
    pub(crate) creations: PendingMeta<Creation>,
    /// When all connections are looked at next.
    pub(crate) housekeeping: Mono,
    /// Tells names of this start from those of earlier ones.
    boot_id: u64,
    names_given: u64,
}

impl Sessions {
    /// `boot` is a number that no other start of this node has.
    pub(crate) fn new(boot_id: u64) -> Self {
        Self {
            by_conn: BTreeMap::new(),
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

    /// Whether it is time to look at all connections.
    pub(crate) fn are_due(&self, now: Now) -> bool {
        !self.by_conn.is_empty() && self.housekeeping <= now.mono
    }

    /// A name for a producer that brings none (I1). It is in each message, whose largest size counts it in: so it is short.
    pub(crate) fn name_producer(&mut self, options: &BrokerOptions) -> String {
        self.names_given += 1;
        let (boot, count) = (base62(self.boot_id, BOOT_DIGITS), base62(self.names_given, 1));
        format!("{}-{}-{boot}{count}", options.region_name, options.node)
    }

    /// Whether a connection may do something.
    ///
    /// # Errors
    /// Who, what and which grant is missing.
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
    /// The limit that stands in the way.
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

    /// A producer ended from the topic's side: what the client had sent to it by then is dropped for as long as `keep_alive`.
    pub(crate) fn forget_producer(&mut self, conn: ConnId, producer_id: u64, keep_alive: Duration) {
        let Some(session) = self.by_conn.get_mut(&conn) else { return };
        if let Some(handle) = session.producers.remove(&producer_id) {
            session.closed_producers.insert(producer_id, session.last_received + keep_alive);
            self.usage.release_producer(handle.topic.tenant());
        }
    }

    /// A consumer was sent to another region: what it got it may acknowledge here for as long as `keep_alive`.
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

/// A number in few characters, at least `width`.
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
