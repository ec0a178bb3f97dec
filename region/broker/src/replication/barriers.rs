//! Replication barriers: a topic waits until another region has all messages that its namespace has stored so far (ADR 0042).
//!
//! The topic's shard asks every shard that owns a bundle of the namespace. Each scans its topics, waits until their links have
//! passed the ends that it saw, and responds. Any message may be lost, so the topic repeats its request.
//!
//! **Invariants**
//! - I1  a barrier is passed only if all shards have seen the same owners, so every topic was scanned by its owner.
//! - I2  a topic that is not loaded may have a backlog, so the barrier waits for it.
//!
//! **Out of scope**  Links that wait for an operator: they count as passed, and `geo check` names them.
//!
//! **Tests**  The simulator's Kafka workload; `chaos/live/python/geo/drill.py`.

use crate::router::TopicRouter;
use api::io::BrokerEffect;
use base::{Domain, Mono, NamespaceName, NodeId, Position, RegionName, TopicName};
use context::BrokerContext;
use membership::Owner;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const TOPICS_PER_STEP: usize = 250;
const STEP_INTERVAL: Duration = Duration::from_millis(10);
/// A barrier that was not requested again for this long is dropped.
const UNREQUESTED_MAX: Duration = Duration::from_secs(5);

/// The waiting topic and the other region. Each pair has one barrier at a time.
type BarrierKey = (TopicName, RegionName);

/// A request to a shard, or its response. Between nodes it uses the frame of transaction messages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BarrierMessage {
    barrier: BarrierKey,
    ticket: u64,
    /// The epochs of the namespace's bundles (I1).
    owners: u64,
    from: NodeId,
    is_passed: bool,
}

/// A barrier that a topic of this shard has requested.
#[derive(Debug)]
struct Round {
    request: BarrierMessage,
    awaited: BTreeSet<NodeId>,
    expires_at: Mono,
}

/// This shard's part of a barrier.
#[derive(Debug)]
struct Scan {
    request: BarrierMessage,
    /// The local name after which the scan continues; `None` once it has seen all topics.
    after: Option<String>,
    /// The topics that the region lacks entries of, each with its end once it is loaded.
    behind: Vec<(TopicName, Option<Position>)>,
    expires_at: Mono,
}

#[derive(Debug, Default)]
pub(crate) struct Barriers {
    rounds: BTreeMap<BarrierKey, Round>,
    scans: BTreeMap<BarrierKey, Scan>,
    due: Option<Mono>,
}

/// The digest of a namespace's owners, and their shards with this one.
fn owners(namespace: &NamespaceName, core: &BrokerContext) -> (u64, BTreeSet<NodeId>) {
    let (mut epochs, mut shards) = (Vec::new(), BTreeSet::from([core.options.node]));
    if let Some((view, policies)) = core.cluster.view().zip(core.directory.namespace(namespace)) {
        for bundle in policies.bundles.ranges().map(|range| (namespace.clone(), range)) {
            epochs.push((bundle.1.lower, view.epoch(&bundle)));
            if let Owner::Remote(shard) = view.owner(&bundle) {
                shards.insert(shard);
            }
        }
    }
    (tenancy::digest_of(&epochs), shards)
}

impl Barriers {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// Starts a barrier, or repeats its requests.
    pub(crate) fn request(&mut self, barrier: BarrierKey, ticket: u64, router: &mut TopicRouter<'_>) {
        let (owners, mut awaited) = owners(barrier.0.namespace(), router.core);
        // A node of an older version never responds.
        if !router.core.is_format_11_enabled() {
            awaited = BTreeSet::from([router.core.options.node]);
        }
        let request = BarrierMessage { barrier, ticket, owners, from: router.core.options.node, is_passed: false };
        if let Some(round) = self.rounds.remove(&request.barrier).filter(|round| round.request == request) {
            awaited = round.awaited;
        }
        let round =
            Round { request: request.clone(), awaited: awaited.clone(), expires_at: router.now.mono + UNREQUESTED_MAX };
        self.rounds.insert(request.barrier.clone(), round);
        self.due.get_or_insert(router.now.mono + STEP_INTERVAL);
        for shard in awaited {
            self.send(shard, request.clone(), router);
        }
    }

    fn send(&mut self, to: NodeId, message: BarrierMessage, router: &mut TopicRouter<'_>) {
        if to == router.core.options.node {
            return self.receive(message, router);
        }
        // Names and numbers always serialise.
        let content = serde_json::to_vec(&message).unwrap_or_default().into();
        router.out.effect(BrokerEffect::TxnMessages { to, content });
    }

    pub(crate) fn receive(&mut self, message: BarrierMessage, router: &mut TopicRouter<'_>) {
        if message.is_passed {
            self.record_passed(&message, router);
            return;
        }
        let expires_at = router.now.mono + UNREQUESTED_MAX;
        let scan = match self.scans.remove(&message.barrier).filter(|scan| scan.request == message) {
            Some(scan) => Scan { expires_at, ..scan },
            None => Scan { request: message, after: Some(String::new()), behind: Vec::new(), expires_at },
        };
        self.advance(scan, router);
    }

    fn record_passed(&mut self, response: &BarrierMessage, router: &mut TopicRouter<'_>) -> Option<()> {
        let is_current =
            |round: &&mut Round| (round.request.ticket, round.request.owners) == (response.ticket, response.owners);
        let round = self.rounds.get_mut(&response.barrier).filter(is_current)?;
        round.awaited.remove(&response.from);
        if !round.awaited.is_empty() {
            return None;
        }
        self.rounds.remove(&response.barrier);
        let (topic, region) = &response.barrier;
        let (slot, region) = (router.topics.slot_of(topic)?, router.core.region_number(region)?);
        router.with_persistent(slot, |topic, env| topic.handle_barrier(region, response.ticket, env))
    }

    pub(crate) fn on_deadline(&mut self, router: &mut TopicRouter<'_>) {
        let now = router.now.mono;
        if self.due.take_if(|due| *due <= now).is_none() {
            return;
        }
        self.rounds.retain(|_, round| now < round.expires_at);
        for scan in std::mem::take(&mut self.scans).into_values().filter(|scan| now < scan.expires_at) {
            self.advance(scan, router);
        }
        let expiry = self.rounds.values().map(|round| round.expires_at).min();
        self.due = base::earliest(self.due, expiry);
    }

    fn advance(&mut self, mut scan: Scan, router: &mut TopicRouter<'_>) {
        if !scan.step(router) {
            self.due = base::earliest(self.due, Some(router.now.mono + STEP_INTERVAL));
            self.scans.insert(scan.request.barrier.clone(), scan);
        } else if owners(scan.request.barrier.0.namespace(), router.core).0 == scan.request.owners {
            let response = BarrierMessage { from: router.core.options.node, is_passed: true, ..scan.request };
            self.send(scan.request.from, response, router); // I1
        }
    }
}

impl Scan {
    /// Scans the next topics, and drops those that the region has caught up with. True once none is left.
    fn step(&mut self, router: &mut TopicRouter<'_>) -> bool {
        let (waiting, region) = &self.request.barrier;
        if let Some(after) = self.after.take() {
            let page =
                router.core.directory.topics_of(waiting.namespace(), Domain::Persistent, Some(&after), TOPICS_PER_STEP);
            self.after = page.get(TOPICS_PER_STEP - 1).map(|last| last.local().to_owned());
            let mut page: Vec<_> = page.into_iter().map(|topic| (topic, None)).collect();
            page.retain_mut(|(topic, end)| !is_passed(topic, end, region, router));
            self.behind.append(&mut page);
        }
        for _ in 0..TOPICS_PER_STEP {
            if self.behind.pop_if(|(topic, end)| is_passed(topic, end, region, router)).is_none() {
                break;
            }
        }
        // One at a time, beside the background loader.
        if let Some((topic, _)) = self.behind.last() {
            router.load_or_assign(topic);
        }
        self.after.is_none() && self.behind.is_empty()
    }
}

/// Whether this shard need not wait for the topic any more. `end` is set when it is first seen loaded.
fn is_passed(name: &TopicName, end: &mut Option<Position>, region: &RegionName, router: &mut TopicRouter<'_>) -> bool {
    let topic = router.topics.slot_of(name).and_then(|slot| router.topics.by_slot.get(&slot));
    if let Some(path) = topic.filter(|topic| topic.is_ready()).map(|topic| &topic.path) {
        let end = *end.get_or_insert_with(|| path.log.chain().last_confirmed());
        return path.replication.links.has_sent(region, end, &path.log);
    }
    let core = &router.core;
    let is_replicated = || core.directory.effective(name).is_some_and(|own| own.replication_clusters.contains(region));
    matches!(core.owner_of(name), Owner::Remote(_)) || !core.directory.has_topic(name) || !is_replicated() // I2
}
