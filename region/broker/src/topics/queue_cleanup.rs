//! Deletes the subscriptions of AMQP queues that their service cannot delete, because it runs in another region. In a protected
//! namespace, all subscriptions follow the primary region's deletions in that way.
//!
//! **Invariants**
//! - I1  a replicated subscription is deleted only if the primary region has deleted the same or a later generation.
//! - I2  a subscription with a consumer stays.
//! - I3  only a namespace that uses AMQP reserves the names of queues' subscriptions.
//!
//! **Out of scope**  Their topics (`idle`).
//!
//! **Tests**  `chaos/live/python/services/queue_churn.py`.

use api::admin_command::{Force, TopicOp};
use api::io::AdminId;
use api::properties::{EPOCH_START, UNCONFIRMED};
use base::timers::Timers;
use base::{Mono, OwnerId, RegionName, SubscriptionName};
use context::outbox::TopicEvent;
use context::primary::Routing;
use link::cursors::EpochState;
use service::Kind;
use service::queue_names::{is_queue_subscription, is_temporary_subscription};
use std::collections::BTreeMap;
use std::time::Duration;
use subscription::env::SubId;
use topic::call::TopicCall;
use topic::{Topic, TopicEnv};

/// How long a temporary subscription waits for its service to reconnect, except in a standby region.
const RECONNECT_TIME: Duration = Duration::from_secs(120);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const CHECKS_PER_STEP: usize = 64;

/// I2
fn deletion(name: SubscriptionName) -> TopicOp {
    TopicOp::DeleteSubscription { name, force: Force::No }
}

/// Handles a region's report that it has deleted a subscription up to the generation `deleted`. It repeats that report for as
/// long as this region sends acknowledgements of the subscription.
pub(super) fn follow_primary(
    topic: &mut Topic,
    from: &RegionName,
    subscription: &str,
    deleted: u32,
    env: &mut TopicEnv<'_>,
) -> Option<()> {
    let namespace = topic.path.log.name().namespace();
    let name = SubscriptionName::parse(subscription).ok()?;
    // I3
    let is_queue = is_queue_subscription(subscription) && env.core.directory.has_state_topic(Kind::Amqp, namespace);
    let is_mirrored = is_queue || topic.path.log.settings().policies.is_protected;
    let is_from_primary = env.core.primary_record(namespace)?.home.as_ref() == Some(from);
    let sub = topic
        .path
        .subs
        .by_id
        .get(topic.path.subs.by_name.get(&name)?)
        .filter(|sub| sub.is_replicated() && !sub.reset.is_running())?;
    let properties = topic.path.log.ledger().cursor(sub.cursor())?.properties();
    let epoch = properties.get(EPOCH_START).and_then(|text| EpochState::parse(text)).unwrap_or_default().epoch;
    let is_unknown_there =
        properties.get(UNCONFIRMED).is_some_and(|list| list.split(',').any(|one| one == from.as_str()));
    if is_mirrored && is_from_primary && !is_unknown_there && epoch.generation() <= deleted {
        // I1. It is not queued, because the next frame may start a new generation.
        topic.handle_call(TopicCall::Admin { id: AdminId(0), op: deletion(name) }, env);
    }
    Some(())
}

/// The temporary subscriptions that have no consumer.
#[derive(Default)]
pub(crate) struct AbandonedSubscriptions {
    since: BTreeMap<(OwnerId, SubId), Mono>,
    checks: Timers<(OwnerId, SubId)>,
}

impl AbandonedSubscriptions {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.checks.next()
    }

    /// Whether a subscription of the topic may have to be deleted.
    pub(super) fn has_any(&self, slot: OwnerId) -> bool {
        self.since.range((slot, SubId(0))..).next().is_some_and(|((own, _), _)| *own == slot)
    }

    /// Called after a topic has settled, before the idle tracker takes its list of changes.
    pub(super) fn observe(&mut self, topic: &Topic, now: Mono) {
        for id in &topic.path.subs.index.changed {
            let key = (topic.path.log.slot(), *id);
            let unused = topic.path.subs.by_id.get(id).filter(|sub| !sub.is_active());
            if unused.is_some_and(|sub| is_temporary_subscription(topic.path.log.name().local(), sub.name().as_str())) {
                self.since.entry(key).or_insert(now);
                self.checks.set(key, Some(now + CHECK_INTERVAL));
            } else if self.since.remove(&key).is_some() {
                self.checks.set(key, None);
            }
        }
    }

    pub(crate) fn on_deadline(&mut self, topics: &BTreeMap<OwnerId, Box<Topic>>, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        for _ in 0..CHECKS_PER_STEP {
            let Some(key @ (slot, id)) = self.checks.pop_due(now) else { return };
            let topic = topics
                .get(&slot)
                .filter(|topic| env.core.directory.has_state_topic(Kind::Amqp, topic.path.log.name().namespace()));
            let Some((topic, sub)) =
                topic.and_then(|topic| Some((topic.path.log.name(), topic.path.subs.by_id.get(&id)?)))
            else {
                self.since.remove(&key);
                continue;
            };
            self.checks.set(key, Some(now + CHECK_INTERVAL));
            let is_standby = matches!(env.core.consumer_routing(topic.namespace()), Routing::Remote(_));
            if is_standby || self.since.get(&key).is_some_and(|since| *since + RECONNECT_TIME <= now) {
                env.out
                    .notify(TopicEvent::Command { topic: topic.clone(), op: Box::new(deletion(sub.name().clone())) });
            }
        }
    }
}
