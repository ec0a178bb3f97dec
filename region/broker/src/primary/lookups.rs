//! Lookups of topics that are served in another region, or nowhere for a moment.
//!
//! **What**  A lookup does not say what for. Where all subscriptions are replicated everybody who asks belongs home and is sent
//! there. Otherwise a client that can be sent later stays for now: its reader, or a subscription that this region has for itself,
//! is served here, and what is not is sent home by name (`topics`). While a namespace moves, lookups wait for the end of it: a client
//! that is refused comes back after a pause that doubles each time.
//!
//! **Invariants**
//! - I3  at most [`PARKED_MAX`] lookups wait, each at most [`PARKED_TIME_MAX`]; each is answered once.

use crate::broker::Broker;
use crate::client_library::ClientLibrary;
use crate::event::{ClientEvent, ErrorCode, LookupResult};
use crate::io::ConnId;
use crate::primary::{Routing, pick_address};
use crate::session::Session;
use base::{Mono, NamespaceName, Now, RegionName, TopicName};
use std::collections::VecDeque;
use std::time::Duration;

/// Lookups that may wait.
const PARKED_MAX: usize = 100_000;
/// A move takes 10 s at most, and the home needs a moment to take its namespace back.
const PARKED_TIME_MAX: Duration = Duration::from_secs(12);
/// The first version of Pulsar's protocol that can send a producer or consumer to another region.
pub(crate) const MIGRATION_VERSION: i32 = 20;

/// A lookup that waits.
#[derive(Debug)]
struct ParkedLookup {
    conn: ConnId,
    request_id: u64,
    topic: TopicName,
    until: Mono,
}

/// All of them, in the order in which they came.
#[derive(Debug, Default)]
pub(crate) struct ParkedLookups(VecDeque<ParkedLookup>);

impl ParkedLookups {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.0.front().map(|first| first.until)
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }
}

/// Whether a producer or consumer of this client can be sent to another region.
fn supports_migration(session: &Session) -> bool {
    session.protocol_version >= MIGRATION_VERSION
}

impl Broker {
    /// Answers a lookup of a topic that is not served here, or keeps it; false when it is to be answered as any other.
    pub(crate) fn redirect_lookup(&mut self, now: Now, conn: ConnId, request_id: u64, topic: &TopicName) -> bool {
        let namespace = topic.namespace();
        match self.core.consumer_routing(namespace) {
            Routing::Local => self.respond_with_registered_url(conn, request_id, namespace),
            Routing::Remote(home) => {
                let stays =
                    self.sessions.get(&conn).is_some_and(supports_migration) && !self.core.replicates_all(topic);
                if stays {
                    return false;
                }
                let outcome = self.primary_lookup(conn, &home.clone(), namespace);
                self.primaries.redirected += u64::from(outcome.is_ok());
                self.out.emit(conn, ClientEvent::Lookup { request_id, outcome });
                true
            }
            Routing::Switchover(..) | Routing::Unconfirmed if self.primaries.parked.len() < PARKED_MAX => {
                let until = now.mono + PARKED_TIME_MAX; // I3
                self.primaries.parked.0.push_back(ParkedLookup { conn, request_id, topic: topic.clone(), until });
                true
            }
            routing => {
                let outcome = Err((ErrorCode::NotReady, routing.reason(namespace, true)));
                self.out.emit(conn, ClientEvent::Lookup { request_id, outcome });
                true
            }
        }
    }

    /// A lone server that found its name by itself has clients come back by the address that they used. The Go client takes for that
    /// any one of the addresses that it was given, also that of another region: it is told the one that is registered.
    fn respond_with_registered_url(&mut self, conn: ConnId, request_id: u64, namespace: &NamespaceName) -> bool {
        let is_go = self
            .sessions
            .get(&conn)
            .is_some_and(|session| ClientLibrary::of(&session.client_version) == ClientLibrary::Go);
        if !is_go || !self.core.keep_client_address || self.core.primary_record(namespace).is_none() {
            return false;
        }
        let urls = self.core.broker_urls(&self.core.options.region_name, conn);
        if urls.plain.is_none() && urls.tls.is_none() {
            return false;
        }
        let home = LookupResult { urls, ..self.core.local_lookup_result() };
        self.out.emit(conn, ClientEvent::Lookup { request_id, outcome: Ok(home) });
        true
    }

    fn primary_lookup(
        &self,
        conn: ConnId,
        home: &RegionName,
        namespace: &NamespaceName,
    ) -> Result<LookupResult, (ErrorCode, String)> {
        let urls = self.core.broker_urls(home, conn);
        let tls = self.sessions.get(&conn).is_some_and(|session| session.info.tls);
        // A client that speaks TLS reads that URL alone, and the other way round.
        let known = if tls { &urls.tls } else { &urls.plain };
        if known.is_none() {
            return Err((ErrorCode::NotReady, Routing::Remote(home).reason(namespace, false)));
        }
        let data = self.core.directory.cluster(home);
        let http_url = pick_address(data.and_then(|data| data.service_url.as_ref()), conn);
        let https_url = pick_address(data.and_then(|data| data.service_url_tls.as_ref()), conn);
        Ok(LookupResult {
            is_local: false,
            keep_address: false,
            region: Some(Box::new(home.clone())),
            urls,
            http_url,
            https_url,
        })
    }

    /// It is known again where a namespace is served: lookups that waited are answered.
    pub(crate) fn release_lookups(&mut self, now: Now, namespace: &NamespaceName) {
        let parked = std::mem::take(&mut self.primaries.parked.0);
        let (released, rest) = parked.into_iter().partition(|parked| parked.topic.namespace() == namespace);
        self.primaries.parked.0 = rest;
        self.retry_lookups(now, released);
    }

    fn retry_lookups(&mut self, now: Now, released: VecDeque<ParkedLookup>) {
        for ParkedLookup { conn, request_id, topic, .. } in released {
            if self.sessions.has(&conn) {
                self.handle_lookup(now, conn, request_id, &topic.to_string());
            }
        }
    }

    /// Answers the lookups that have waited long enough with what is known.
    pub(crate) fn expire_parked(&mut self, now: Now) {
        while self.primaries.parked.next_deadline().is_some_and(|due| due <= now.mono) {
            let Some(ParkedLookup { conn, request_id, topic, .. }) = self.primaries.parked.0.pop_front() else {
                return;
            };
            let reason = self.core.consumer_routing(topic.namespace()).reason(topic.namespace(), true);
            self.out.emit(conn, ClientEvent::Lookup { request_id, outcome: Err((ErrorCode::NotReady, reason)) });
        }
    }
}
