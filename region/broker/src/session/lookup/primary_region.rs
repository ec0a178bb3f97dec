//! Lookups of topics whose primary is another region, or is changing.
//!
//! A lookup does not state its purpose. If all subscriptions are replicated, every client is redirected to the primary region.
//! Otherwise a client that supports topic migration stays for now: its readers and local subscriptions are served here, and its
//! other producers and consumers are redirected individually (`topics`). During a switchover lookups are parked, because a
//! rejected client would retry with exponential backoff.
//!
//! **Invariants**
//! - I3  at most [`PARKED_MAX`] lookups wait, each at most [`PARKED_TIME_MAX`]; each gets exactly one response.

use crate::session::env::SessionEnv;
use crate::session::lookup::Lookups;
use api::client_library::ClientLibrary;
use api::event::{ClientEvent, ErrorCode, LookupResult};
use api::io::ConnId;
use base::{Mono, NamespaceName, RegionName, TopicName};
use context::primary::{Routing, pick_address};
use std::collections::VecDeque;
use std::time::Duration;

/// Maximum number of parked lookups.
const PARKED_MAX: usize = 100_000;
/// A switchover takes at most 10 s, and the old primary needs a moment more to roll it back.
const PARKED_TIME_MAX: Duration = Duration::from_secs(12);

/// A lookup that waits until the primary region is known.
#[derive(Debug)]
struct ParkedLookup {
    conn: ConnId,
    request_id: u64,
    topic: TopicName,
    until: Mono,
}

/// Parked lookups in arrival order.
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

impl Lookups {
    /// Responds to or parks the lookup of a topic that is not served here; false if it needs normal handling.
    pub(crate) fn redirect_lookup(
        &mut self,
        conn: ConnId,
        request_id: u64,
        topic: &TopicName,
        env: &mut SessionEnv<'_>,
    ) -> bool {
        let namespace = topic.namespace();
        match env.router.core.lookup_routing(namespace) {
            // Workers read them in every region.
            _ if tenancy::FunctionTopic::of(topic).is_some() => false,
            Routing::Local => Self::respond_with_registered_url(conn, request_id, namespace, env),
            Routing::Remote(primary) => {
                let stays =
                    env.router.out.wire_protocol(conn).is_some_and(|(wire, client)| wire.supports_redirects(client))
                        && !env.router.core.replicates_all(topic);
                if stays {
                    return false;
                }
                let outcome = Self::primary_lookup(conn, &primary.clone(), namespace, env);
                self.redirected += u64::from(outcome.is_ok());
                env.router.out.emit(conn, ClientEvent::Lookup { request_id, outcome });
                true
            }
            Routing::Switchover(..) | Routing::Unconfirmed if self.parked.len() < PARKED_MAX => {
                let until = env.now.mono + PARKED_TIME_MAX; // I3
                self.parked.0.push_back(ParkedLookup { conn, request_id, topic: topic.clone(), until });
                true
            }
            routing => {
                let outcome = Err((ErrorCode::NotReady, routing.reason(namespace, true)));
                env.router.out.emit(conn, ClientEvent::Lookup { request_id, outcome });
                true
            }
        }
    }

    /// A standalone server with an auto-detected hostname tells clients to reuse the address that they connected to. The Go
    /// client then picks any address of its service URL, even another region's, so it gets the registered URL instead.
    fn respond_with_registered_url(
        conn: ConnId,
        request_id: u64,
        namespace: &NamespaceName,
        env: &mut SessionEnv<'_>,
    ) -> bool {
        let is_go = env.router.out.library(conn) == ClientLibrary::Go;
        if !is_go || !env.router.core.keep_client_address || env.router.core.primary_record(namespace).is_none() {
            return false;
        }
        if env.router.core.options.shard_count() > 1 {
            return false; // The port depends on the owner.
        }
        let urls = env.router.core.broker_urls(&env.router.core.options.region_name, conn);
        if urls.plain.is_none() && urls.tls.is_none() {
            return false;
        }
        let primary = LookupResult { urls, ..env.router.core.local_lookup_result() };
        env.router.out.emit(conn, ClientEvent::Lookup { request_id, outcome: Ok(primary) });
        true
    }

    fn primary_lookup(
        conn: ConnId,
        primary: &RegionName,
        namespace: &NamespaceName,
        env: &SessionEnv<'_>,
    ) -> Result<LookupResult, (ErrorCode, String)> {
        let urls = env.router.core.broker_urls(primary, conn);
        let tls = env.sessions.get(&conn).is_some_and(|session| session.info.tls);
        // A TLS client reads only the TLS URL, and a plaintext client only the other one.
        let known = if tls { &urls.tls } else { &urls.plain };
        if known.is_none() {
            return Err((ErrorCode::NotReady, Routing::Remote(primary).reason(namespace, false)));
        }
        let data = env.router.core.directory.cluster(primary);
        let http_url = pick_address(data.and_then(|data| data.service_url.as_ref()), conn);
        let https_url = pick_address(data.and_then(|data| data.service_url_tls.as_ref()), conn);
        Ok(LookupResult {
            is_local: false,
            keep_address: false,
            region: Some(Box::new(primary.clone())),
            urls,
            http_url,
            https_url,
            relay_to: None,
        })
    }

    /// Responds to the parked lookups of a namespace whose primary is known again.
    pub(crate) fn release_lookups(&mut self, namespace: &NamespaceName, env: &mut SessionEnv<'_>) {
        let parked = std::mem::take(&mut self.parked.0);
        let (released, rest) = parked.into_iter().partition(|parked| parked.topic.namespace() == namespace);
        self.parked.0 = rest;
        self.retry_lookups(released, env);
    }

    fn retry_lookups(&mut self, released: VecDeque<ParkedLookup>, env: &mut SessionEnv<'_>) {
        for ParkedLookup { conn, request_id, topic, .. } in released {
            if env.sessions.has(&conn) {
                self.handle_lookup(conn, request_id, &topic.to_string(), env);
            }
        }
    }

    /// Rejects the lookups that have been parked for too long.
    pub(crate) fn expire_parked(&mut self, env: &mut SessionEnv<'_>) {
        while self.parked.next_deadline().is_some_and(|due| due <= env.now.mono) {
            let Some(ParkedLookup { conn, request_id, topic, .. }) = self.parked.0.pop_front() else {
                return;
            };
            let reason = env.router.core.consumer_routing(topic.namespace()).reason(topic.namespace(), true);
            env.router.out.emit(conn, ClientEvent::Lookup { request_id, outcome: Err((ErrorCode::NotReady, reason)) });
        }
    }
}
