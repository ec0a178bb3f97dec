//! Creating a producer through a standby region while deduplication is on.
//!
//! A producer takes its next sequence id from its first success response, and only the primary region knows that id. Most clients
//! follow a redirect that comes with an error. The Go client gives up instead, so the standby region fetches the id for it,
//! and for a Java client that keeps coming back.
//!
//! **Invariants**
//! - I1  a success response carries the primary region's last sequence id, read while no producer there had the name.
//!
//! **Tests**  `region/broker/src/topic_tests/standby.rs`.

use crate::call::spec::{ProducerSpec, reject_producer};
use crate::log::TopicLog;

use crate::replication::replicated::redirects::{LastSequenceId, redirect_if_remote};
use crate::replication::replicated::{ReplicatedSubs, send_sync, send_sync_reply};
use crate::{TopicEnv, WAITERS_MAX};
use api::client::ProducerKey;
use api::event::ErrorCode;
use base::{Mono, RegionName, earliest};
use context::outbox::Outbox;
use context::primary::Routing;
use link::cursors::ControlFrame;
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a producer waits for the primary region before it is refused.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(5);
/// Interval between requests that get no response.
const RETRY: Duration = Duration::from_millis(500);

/// The producers of one topic that wait for the primary region.
#[derive(Debug, Default)]
pub(crate) struct SequenceQueries {
    /// Deadline and producer by request number, so the first one expires first.
    waiting: BTreeMap<u64, (Mono, ProducerSpec)>,
    last_request: u64,
    /// The last request that was sent, and when all are sent again.
    sent: u64,
    resend_at: Option<Mono>,
}

impl SequenceQueries {
    /// False when too many producers wait.
    pub(crate) fn add(&mut self, now: Mono, spec: &ProducerSpec) -> bool {
        if self.waiting.len() >= WAITERS_MAX {
            return false;
        }
        self.last_request += 1;
        self.waiting.insert(self.last_request, (now + TIMEOUT, spec.clone()));
        true
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(Some(self.waiting.values().next()?.0), self.resend_at)
    }

    pub(crate) fn reject_all(&mut self, reason: &str, out: &mut Outbox) {
        for (_, spec) in std::mem::take(&mut self.waiting).into_values() {
            reject_producer(&spec, ErrorCode::NotReady, reason, out);
        }
    }

    fn pop_expired(&mut self, now: Mono) -> Option<ProducerSpec> {
        self.waiting.first_entry().filter(|first| first.get().0 <= now).map(|first| first.remove().1)
    }

    /// The requests that are due; none while no link is open.
    fn poll(&mut self, now: Mono, is_linked: bool) -> Vec<ControlFrame> {
        if !is_linked {
            self.resend_at = None;
            return Vec::new();
        }
        if self.resend_at.is_none_or(|at| at <= now) {
            self.sent = 0;
            self.resend_at = Some(now + RETRY);
        }
        let unsent = self.waiting.range(std::mem::replace(&mut self.sent, self.last_request) + 1..);
        unsent.map(|(&request, (_, spec))| ControlFrame::GetSequence { request, producer: spec.name.clone() }).collect()
    }
}

impl ReplicatedSubs {
    /// Sends the requests that are due. After a failover or during a switchover, the waiting producers are returned to start over.
    pub(crate) fn settle_sequence_queries(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) -> Vec<ProducerSpec> {
        if self.state.sequence_queries.waiting.is_empty() {
            return Vec::new();
        }
        let core = env.core;
        let replicated = self.state.or_default();
        let Routing::Remote(primary) = core.producer_routing(log.name().namespace()) else {
            return std::mem::take(&mut replicated.sequence_queries.waiting)
                .into_values()
                .map(|(_, spec)| spec)
                .collect();
        };
        while let Some(spec) = replicated.sequence_queries.pop_expired(env.now.mono) {
            redirect_if_remote(log.name(), LastSequenceId::Unknown, &spec, env);
        }
        let link = replicated.links.get(primary).copied();
        let requests = replicated.sequence_queries.poll(env.now.mono, link.is_some());
        if let Some(link) = link {
            requests.iter().for_each(|request| send_sync(env.out, primary, link, request.encode()));
        }
        Vec::new()
    }

    /// Handles the response in the standby region.
    pub(crate) fn handle_sequence_response(
        &mut self,
        from: &RegionName,
        request: u64,
        last: Option<u64>,
        in_use: bool,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        if env.core.producer_routing(log.name().namespace()) != Routing::Remote(from) {
            return;
        }
        let Some((_, spec)) = self.state.or_default().sequence_queries.waiting.remove(&request) else { return };
        if in_use {
            let text = format!(
                "producer {} is already connected to topic {} in the primary region {from}: close it, or use another name",
                spec.name,
                log.name()
            );
            return reject_producer(&spec, ErrorCode::ProducerBusy, &text, env.out); // I1
        }
        redirect_if_remote(log.name(), LastSequenceId::Known(last), &spec, env);
    }

    /// The producers that wait for the primary region.
    pub(crate) fn querying_producers(&self) -> impl Iterator<Item = &ProducerSpec> {
        self.state.sequence_queries.waiting.values().map(|(_, spec)| spec)
    }

    /// A waiting producer has closed.
    pub(crate) fn forget_sequence_query(&mut self, key: ProducerKey) {
        if let Some(state) = self.state.if_used() {
            state.sequence_queries.waiting.retain(|_, (_, spec)| spec.key != key);
        }
    }
}

/// Handles a query in the primary region. Any other region does not respond, and the query is resent. `in_use`: a producer of
/// this name is connected.
pub(crate) fn handle_sequence_request(
    from: &RegionName,
    link: u64,
    request: u64,
    producer: &str,
    log: &TopicLog,
    in_use: bool,
    env: &mut TopicEnv<'_>,
) {
    if env.core.producer_routing(log.name().namespace()) == Routing::Local && !log.state().dedup.is_in_flight(producer)
    {
        let last = log.state().dedup.last_persisted(producer);
        send_sync_reply(env.out, from, link, ControlFrame::Sequence { request, last, in_use }.encode());
    }
}
