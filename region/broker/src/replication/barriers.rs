//! Replication barriers: progress waits until another region has all messages that were stored before it (ADR 0042).
//!
//! The topics of a shard that wait for the same [`Scope`] share a round. The shard asks every shard that owns a bundle in that scope,
//! and each responds once its links have passed the ends that it saw (`scans`). Any message may be lost, so topics repeat their
//! requests, and rounds repeat theirs.
//!
//! **Invariants**
//! - I1  a round is passed only if all shards have seen the same owners, so every topic was scanned by its owner.
//! - I2  a topic passes only with a round that began after its request.
//!
//! **Tests**  `topic_tests/recovery_point.rs`; the simulator's Kafka workload.

mod scans;

use crate::broker_message::BrokerMessage;
use crate::broker_message::barrier::{BarrierMessage, BarrierRound, Scope, Stage};
use crate::router::TopicRouter;
use base::{Mono, NamespaceName, NodeId, Now, RegionName, TopicName, earliest};
use context::BrokerContext;
use context::outbox::{BarrierRequest, Progress};
use context::primary::Routing;
use membership::Owner;
use scans::Scans;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The least time from the start of a round to that of the next one.
const ROUND_INTERVAL: Duration = Duration::from_millis(10);
/// A round lists the bundles of its scope, so a large tenant's rounds are further apart.
const INTERVAL_PER_BUNDLE: Duration = Duration::from_micros(50);
const RESEND_INTERVAL: Duration = Duration::from_millis(200);
/// A round or scan that was not requested again for this long is dropped.
const UNREQUESTED_MAX: Duration = Duration::from_secs(5);

/// A standby has everything that the namespace had stored when the round `began`.
#[derive(Debug)]
pub(crate) struct CatchUp {
    pub namespace: NamespaceName,
    pub region: RegionName,
    /// Of the automatic failover, in all shards.
    pub revision: u64,
    pub began: Now,
    pub took: Duration,
    /// It was barred, and only its messages were checked.
    pub is_partial: bool,
}

impl Stage {
    fn of(progress: Progress) -> Self {
        match progress {
            Progress::Commits => Self::Commits,
            Progress::FunctionState => Self::FunctionState,
            Progress::Acks | Progress::GroupOffsets | Progress::Report => Self::Rest,
            Progress::RedoCursor => Self::RedoCursor,
        }
    }
}

impl Scope {
    /// A namespace that is being moved waits only for itself: a long transaction in another one would prevent every switchover.
    fn of(request: &BarrierRequest, core: &BrokerContext) -> Self {
        let namespace = request.topic.namespace();
        let is_alone =
            !core.orders_progress(namespace) || matches!(core.producer_routing(namespace), Routing::Switchover(..));
        Self {
            tenant: request.topic.tenant().clone(),
            namespace: is_alone.then(|| namespace.clone()),
            before: Stage::of(request.progress),
            region: request.region.clone(),
            is_catch_up: false,
        }
    }

    fn covers_namespace(&self, namespace: &NamespaceName, core: &BrokerContext) -> bool {
        self.namespace.as_ref().map_or_else(|| core.orders_progress(namespace), |own| own == namespace)
    }

    /// For a topic of the scope's tenant.
    fn covers(&self, topic: &TopicName, core: &BrokerContext) -> bool {
        self.covers_namespace(topic.namespace(), core)
            && Progress::ordered_as(topic, core).map_or(Stage::Messages, Stage::of) < self.before
    }

    fn namespaces(&self, core: &BrokerContext) -> Vec<NamespaceName> {
        if let Some(namespace) = &self.namespace {
            return vec![namespace.clone()];
        }
        let all = core.directory.namespaces_of(&self.tenant).map(|(namespace, _)| namespace);
        all.filter(|namespace| core.orders_progress(namespace)).cloned().collect()
    }

    /// The revision of the automatic failover that a catch-up is for; 0 if none is running.
    fn revision(&self, core: &BrokerContext) -> Option<u64> {
        let namespace = self.namespace.as_ref().filter(|_| self.is_catch_up)?;
        Some(core.own_failover(namespace).map_or(0, |auto| auto.revision))
    }

    fn owners(&self, core: &BrokerContext) -> Owners {
        let mut epochs = Vec::new();
        let mut shards = BTreeSet::from([core.options.node]);
        let namespaces = self.namespaces(core);
        for namespace in &namespaces {
            let Some((view, policies)) = core.cluster.view().zip(core.directory.namespace(namespace)) else { continue };
            for bundle in policies.bundles.ranges().map(|range| (namespace.clone(), range)) {
                epochs.push((bundle.1.lower, view.epoch(&bundle)));
                if let Owner::Remote(shard) = view.owner(&bundle) {
                    shards.insert(shard);
                }
            }
        }
        let bundles = u32::try_from(epochs.len().max(namespaces.len())).unwrap_or(u32::MAX);
        Owners { digest: tenancy::digest_of(&(namespaces, epochs, self.revision(core))), shards, bundles }
    }
}

struct Owners {
    /// Of the scope's namespaces and the epochs of their bundles (I1).
    digest: u64,
    /// The shards that own them, and this one.
    shards: BTreeSet<NodeId>,
    bundles: u32,
}

/// The ticket of each topic that waits.
type Waiters = BTreeMap<(TopicName, Progress), u64>;

#[derive(Debug)]
struct Round {
    request: BarrierRound,
    awaited: BTreeSet<NodeId>,
    waiters: Waiters,
    resend_at: Mono,
    began: Now,
    revision: Option<u64>,
}

/// The topics of this shard that wait for one scope.
#[derive(Debug, Default)]
struct Queue {
    running: Option<Round>,
    /// Those that asked after the running round began (I2).
    next: Waiters,
    /// A catch-up was requested since the last round began.
    is_requested: bool,
    next_at: Mono,
    expires_at: Mono,
}

impl Queue {
    fn deadline(&self) -> Mono {
        match &self.running {
            Some(round) => round.resend_at,
            None if self.next.is_empty() && !self.is_requested => self.expires_at,
            None => self.next_at,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Barriers {
    queues: BTreeMap<Scope, Queue>,
    scans: Scans,
    last_round: u64,
    due: Option<Mono>,
    catch_ups: Vec<CatchUp>,
}

impl Barriers {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.due, self.scans.next_deadline())
    }

    /// Adds a topic to the next round, unless it repeats a request that the running one covers.
    pub(crate) fn request(&mut self, request: BarrierRequest, now: Mono, core: &BrokerContext) {
        let queue = self.queues.entry(Scope::of(&request, core)).or_default();
        let waiter = (request.topic, request.progress);
        if queue.running.as_ref().and_then(|round| round.waiters.get(&waiter)) != Some(&request.ticket) {
            queue.next.insert(waiter, request.ticket);
        }
        queue.expires_at = now + UNREQUESTED_MAX;
        self.due = earliest(self.due, Some(queue.deadline().max(now)));
    }

    /// Begins a round that shows whether a standby has caught up, or keeps the running one from expiring.
    pub(crate) fn request_catch_up(
        &mut self,
        namespace: &NamespaceName,
        region: &RegionName,
        now: Mono,
        core: &BrokerContext,
    ) {
        let before = match core.log_copies(namespace) {
            // Lifting a bar only makes receipts wait again. Each further stage would add round trips to the time that this may take.
            Some(_) if core.is_barred(namespace, region) => Stage::FunctionState,
            Some(_) => Stage::RedoCursor,
            None => Stage::Rest,
        };
        let tenant = namespace.tenant().clone();
        let namespace = Some(namespace.clone());
        let region = region.clone();
        let queue = self.queues.entry(Scope { tenant, namespace, before, region, is_catch_up: true }).or_default();
        queue.is_requested = queue.running.is_none();
        queue.expires_at = now + UNREQUESTED_MAX;
        self.due = earliest(self.due, Some(queue.deadline().max(now)));
    }

    pub(crate) fn take_catch_ups(&mut self) -> Vec<CatchUp> {
        std::mem::take(&mut self.catch_ups)
    }

    pub(crate) fn receive(&mut self, message: BarrierMessage, router: &mut TopicRouter<'_>) {
        match message {
            BarrierMessage::Request(request) => {
                if let Some(passed) = self.scans.request(request, router) {
                    self.respond(passed, router);
                }
            }
            BarrierMessage::Passed(response) => {
                self.record_passed(&response, router);
            }
        }
    }

    pub(crate) fn on_deadline(&mut self, router: &mut TopicRouter<'_>) {
        for passed in self.scans.on_deadline(router) {
            self.respond(passed, router);
        }
        let now = router.now.mono;
        if self.due.take_if(|due| *due <= now).is_none() {
            return;
        }
        self.queues.retain(|_, queue| now < queue.expires_at);
        let due = self.queues.iter().filter(|(_, queue)| queue.deadline() <= now);
        for scope in due.map(|(scope, _)| scope.clone()).collect::<Vec<_>>() {
            self.send_requests(scope, router);
        }
        self.due = self.queues.values().map(Queue::deadline).min();
    }

    /// Begins the next round, or repeats the requests of the running one. A change of owners begins it again (I1).
    fn send_requests(&mut self, scope: Scope, router: &mut TopicRouter<'_>) {
        let now = router.now;
        let from = router.core.options.node;
        let owners = scope.owners(router.core);
        let Some(queue) = self.queues.get_mut(&scope) else { return };
        let pause = INTERVAL_PER_BUNDLE * owners.bundles;
        if let Some(stale) = queue.running.take_if(|round| round.request.owners != owners.digest) {
            queue.next = stale.waiters.into_iter().chain(std::mem::take(&mut queue.next)).collect();
        }
        let round = queue.running.get_or_insert_with(|| {
            // A response to an earlier process of this node must not match.
            self.last_round = (self.last_round + 1).max(now.wall_ms << 10);
            queue.next_at = now.mono + ROUND_INTERVAL.max(pause);
            queue.is_requested = false;
            Round {
                began: now,
                revision: scope.revision(router.core),
                request: BarrierRound { scope, round: self.last_round, owners: owners.digest, from },
                // A node of an older version never responds.
                awaited: if router.core.is_format_12_enabled() { owners.shards } else { [from].into() },
                waiters: std::mem::take(&mut queue.next),
                resend_at: now.mono,
            }
        });
        round.resend_at = now.mono + RESEND_INTERVAL.max(pause);
        let request = round.request.clone();
        for shard in round.awaited.clone() {
            self.send(shard, BarrierMessage::Request(request.clone()), router);
        }
    }

    fn respond(&mut self, request: BarrierRound, router: &mut TopicRouter<'_>) {
        if request.scope.owners(router.core).digest == request.owners {
            let to = request.from;
            let response = BarrierRound { from: router.core.options.node, ..request };
            self.send(to, BarrierMessage::Passed(response), router); // I1
        }
    }

    fn send(&mut self, to: NodeId, message: BarrierMessage, router: &mut TopicRouter<'_>) {
        if to == router.core.options.node {
            return self.receive(message, router);
        }
        router.out.effect(BrokerMessage::Barrier(message).into_effect(to));
    }

    fn record_passed(&mut self, response: &BarrierRound, router: &mut TopicRouter<'_>) -> Option<()> {
        let queue = self.queues.get_mut(&response.scope)?;
        queue.running.as_mut().filter(|round| round.request.round == response.round)?.awaited.remove(&response.from);
        let passed = queue.running.take_if(|round| round.awaited.is_empty())?;
        self.due = earliest(self.due, Some(queue.deadline().max(router.now.mono)));
        if let Some((revision, namespace)) = passed.revision.zip(passed.request.scope.namespace) {
            let began = passed.began;
            let region = passed.request.scope.region;
            self.catch_ups.push(CatchUp {
                namespace,
                region,
                revision,
                began,
                took: router.now.mono.since(began.mono),
                is_partial: passed.request.scope.before == Stage::FunctionState,
            });
        }
        for ((topic, progress), ticket) in passed.waiters {
            let Some(slot) = router.topics.slot_of(&topic) else { continue };
            router.with_persistent(slot, |topic, env| {
                topic.handle_barrier(&response.scope.region, progress, ticket, env)
            });
        }
        Some(())
    }
}
