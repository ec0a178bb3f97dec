//! Background loading of topics that have work to do without a client: after a restart, an unload or a policy change.
//!
//! A round scans the region's topics and loads this node's topics that have time-based policies or are geo-replicated. The leader
//! assigns owners to such topics if they have none. It skips evicted topics, so it waits until the sweep has read their summaries.
//!
//! **Invariants**
//! - I1  at most [`OPENING_MAX`] topics are opened at a time, to leave storage capacity for topics with clients.
//! - I2  rounds stop when no namespace needs them and no topic has topic-level policies.

use crate::router::TopicRouter;
use crate::topics::suspended::is_dormant;
use api::admin_command::TopicScope;
use base::{Domain, Mono, NamespaceName, OwnerId, TopicName, earliest};
use context::BrokerContext;
use membership::Owner;
use std::time::Duration;
use tenancy::{BacklogPolicy, BacklogQuota, EffectivePolicies};
use topic::Phase;
use topic::accounting::sweep::Sweep;

/// Delay from a change to the round that it triggers.
pub(crate) const START_DELAY: Duration = Duration::from_secs(2);
/// Interval between rounds.
const ROUND_INTERVAL: Duration = Duration::from_secs(60);
/// A round that has scanned many topics is followed by a longer pause: this much for each.
const INTERVAL_PER_TOPIC: Duration = Duration::from_millis(2);
/// Interval between the rounds that also load the topics of suspended tenants, which close again.
const SUSPENDED_INTERVAL: Duration = Duration::from_secs(600);
/// Pause between two steps of a round.
const STEP_INTERVAL: Duration = Duration::from_millis(20);
/// How long the next step waits for topics that are still opening.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
pub(super) const OPENING_MAX: usize = 16;
/// Namespaces and topics scanned per step.
const SCANNED_MAX: usize = 512;

/// The running round and the start of the next one.
#[derive(Debug, Default)]
pub(crate) struct BackgroundLoader {
    next: Option<Mono>,
    round: Option<LoadRound>,
    /// When the next round is due even without a change.
    repeat_at: Option<Mono>,
    suspended_due: Mono,
    /// A round has skipped a topic that may have a summary.
    awaits_summaries: bool,
}

#[derive(Debug, Default)]
struct LoadRound {
    due: Mono,
    loads_suspended: bool,
    scanned: u32,
    /// The last namespace that is done.
    done: Option<NamespaceName>,
    /// The last scanned topic.
    seen: Option<TopicName>,
    /// Topics that are opening, each with its timeout.
    opening: Vec<(OwnerId, Mono)>,
}

/// Whether a topic with these policies has work to do without a client.
pub(crate) fn has_work(policies: &EffectivePolicies, core: &BrokerContext) -> bool {
    let storage = &policies.storage;
    let evicts = |quota: BacklogQuota| {
        quota.policy == BacklogPolicy::ConsumerBacklogEviction && quota.limit_bytes.or(quota.limit_s).is_some()
    };
    storage.message_ttl_s.is_some()
        || storage.subscription_expiration_minutes.is_some()
        || storage.retention.minutes > 0
        || storage.retention.megabytes > 0
        || context::offload_rules::is_automatic(core, &storage.offload)
        || policies.storage_class == tenancy::StorageClass::Object
        || policies.inactive_topics.delete_while_inactive
        || evicts(policies.backlog_by_age)
        || evicts(policies.backlog_by_bytes)
        || policies.replication_clusters.iter().any(|region| region != core.directory.cluster_name())
}

/// Without a budget for idle topics, replication does not wait for the sweep.
fn may_have_summary(name: &TopicName, core: &BrokerContext) -> bool {
    (topic::summary::may_be_evicted(name) && core.options.evicts_topics()) || !core.is_replicated(name)
}

fn may_have_work(namespace: &NamespaceName, core: &BrokerContext) -> bool {
    core.directory.has_topic_policies(namespace)
        || core.directory.has_kafka_topics(namespace)
        || core.directory.effective_of_namespace(namespace).is_some_and(|policies| has_work(&policies, core))
}

impl BackgroundLoader {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.round.as_ref().map(|round| round.due).or_else(|| earliest(self.next, self.repeat_at))
    }

    pub(super) fn handle_policy_change(&mut self, now: Mono, scope: &TopicScope, core: &BrokerContext) {
        let is_needed = match scope {
            TopicScope::Region => has_work(&core.default_policies(), core),
            TopicScope::Tenant(_) => false,
            TopicScope::Namespace(namespace) => may_have_work(namespace, core),
            TopicScope::Topic(topic) => may_have_work(topic.namespace(), core),
        };
        if is_needed {
            self.begin_by(now + START_DELAY);
        }
    }

    /// Called when nodes or owners changed: this node may own other topics now.
    pub(crate) fn handle_owners_changed(&mut self, now: Mono) {
        if self.next.or(self.repeat_at).is_some() {
            self.begin_by(now + START_DELAY);
        }
    }

    /// Called when the sweep has read a page.
    pub(crate) fn handle_sweep_page(&mut self, now: Mono, sweep: &Sweep) {
        if self.awaits_summaries && sweep.has_read_summaries() {
            self.awaits_summaries = false;
            self.begin_by(now);
        }
    }

    /// Starts the next round no later than `at`.
    pub(crate) fn begin_by(&mut self, at: Mono) {
        self.next = earliest(self.next, Some(at));
    }

    pub(crate) fn is_due(&self, now: Mono) -> bool {
        self.next_deadline().is_some_and(|due| due <= now)
    }

    /// Runs one step of a round, starting a round if none is running.
    pub(crate) fn step(&mut self, router: &mut TopicRouter<'_>) {
        let now = router.now;
        let mut round = self.round.take().unwrap_or_else(|| {
            self.next = None;
            self.repeat_at = None;
            let loads_suspended = now.mono >= self.suspended_due;
            if loads_suspended {
                self.suspended_due = now.mono + SUSPENDED_INTERVAL;
            }
            LoadRound { loads_suspended, ..LoadRound::default() }
        });
        let is_opening = |slot: &OwnerId| {
            router.topics.by_slot.get(slot).is_some_and(|topic| matches!(topic.path.log.phase(), Phase::Opening(_)))
        };
        round.opening.retain(|(slot, until)| now.mono < *until && is_opening(slot));
        for _ in 0..SCANNED_MAX {
            if round.opening.len() >= OPENING_MAX || router.bundles.is_assigning_many() {
                break; // I1
            }
            let Some(namespace) = router.core.directory.namespace_after(round.done.as_ref()).cloned() else { return };
            let after = round.seen.take().filter(|topic| *topic.namespace() == namespace);
            if after.is_some() || may_have_work(&namespace, router.core) {
                round.scanned = round.scanned.saturating_add(1);
                self.repeat_at = Some(now.mono + ROUND_INTERVAL.max(INTERVAL_PER_TOPIC * round.scanned)); // I2
                let after = after.as_ref().map(TopicName::local);
                round.seen = router.core.directory.topics_of(&namespace, Domain::Persistent, after, 1).pop();
            }
            match &round.seen {
                Some(name) if !round.loads_suspended && is_dormant(name, router.core) => (),
                Some(name) => {
                    round.opening.extend(self.load_if_needed(name, router).map(|slot| (slot, now.mono + OPEN_TIMEOUT)))
                }
                None => round.done = Some(namespace),
            }
        }
        self.round = Some(LoadRound { due: now.mono + STEP_INTERVAL, ..round });
    }

    /// Returns the topic's slot if this call loads it.
    fn load_if_needed(&mut self, name: &TopicName, router: &mut TopicRouter<'_>) -> Option<OwnerId> {
        if router.topics.has(name) || router.topics.evicted.get(name).is_some() {
            return None;
        }
        let policies = router.core.directory.effective(name)?;
        // Kafka's configs start compactions without new records.
        let is_kafka_compacted =
            policies.storage.compaction_threshold_bytes.is_some() && router.core.directory.kafka_log(name).is_some();
        if !is_kafka_compacted && !has_work(&policies, router.core) {
            return None;
        }
        if router.core.owner_of(name) == Owner::Unowned {
            self.begin_by(router.now.mono + START_DELAY);
        } else if !router.topics.sweep.has_read_summaries() && may_have_summary(name, router.core) {
            self.awaits_summaries = true;
            return None;
        }
        router.load_or_assign(name)
    }
}
