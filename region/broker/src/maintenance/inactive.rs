//! Expiry of inactive subscriptions and deletion of inactive topics.
//!
//! One transaction deletes a topic's log, record, policies and schemas. Unlike an explicit deletion it
//! leaves no tombstone, so a region that uses the topic again recreates it.
//!
//! **Invariants**
//! - I1  clients are told to retry until this node's directory shows the topic deleted and it can be recreated.
//! - I2  a partitioned topic is deleted only in a transaction that finds none of its partitions.
//!
//! **Out of scope**  When to delete (`topics::idle`).

use crate::router::TopicRouter;
use crate::topics::idle::{IdleAction, IdleTracker};
use api::admin_command::TopicOp;
use api::io::AdminId;
use api::log_command::LogOp;
use base::{Mono, OwnerId, TopicName};
use context::BrokerContext;
use meta_api::{Compare, MetaRequest, Write};
use std::time::Duration;
use tenancy::keys;
use topic::Topic;
use topic::call::TopicCall;

/// Maximum partitions per transaction; if there are more, their records are kept.
const TXN_KEYS_MAX: u32 = 1_000;
/// Subscriptions and topics deleted per step, and the pause between steps.
const DELETIONS_PER_STEP: usize = 16;
const STEP_INTERVAL: Duration = Duration::from_millis(20);

/// Executes the idle tracker's actions at a bounded rate.
#[derive(Debug, Default)]
pub(crate) struct InactiveCleanup {
    paused_until: Mono,
    /// Actions left in the current step.
    budget: usize,
}

impl InactiveCleanup {
    pub(crate) fn next_deadline(&self, idle: &IdleTracker) -> Option<Mono> {
        idle.next_deadline().map(|due| due.max(self.paused_until))
    }

    /// Handles the next topic that is due; returns false when the step is over. Topics must settle between two calls.
    pub(crate) fn expire_next(&mut self, router: &mut TopicRouter<'_>) -> bool {
        let now = router.now.mono;
        let idle = &mut router.topics.idle;
        if self.next_deadline(idle).is_some_and(|due| due <= now) {
            self.paused_until = now + STEP_INTERVAL;
            self.budget = DELETIONS_PER_STEP;
        }
        let due = if self.budget > 0 { idle.pop_due(now) } else { None };
        let Some(slot) = due else {
            self.budget = 0;
            return false;
        };
        self.budget -= 1;
        expire(slot, router);
        true
    }
}

/// Performs one due action on a topic: expires a subscription, truncates it, suspends its links or deletes it.
fn expire(slot: OwnerId, router: &mut TopicRouter<'_>) -> Option<()> {
    let name = router.with_persistent(slot, |topic, _| topic.path.log.name().clone())?;
    router.refresh_early(&name);
    let topic = router.topics.by_slot.get(&slot)?;
    let action = router.topics.idle.due_action(router.now.mono, topic, router.core)?;
    router.with_persistent(slot, |topic, env| match action {
        IdleAction::ExpireSubscription(expired) => topic.expire_subscription(expired, env),
        IdleAction::Truncate => {
            topic.handle_call(TopicCall::Admin { id: AdminId(0), op: TopicOp::Log(LogOp::Truncate) }, env)
        }
        IdleAction::SuspendLinks => topic.path.suspend_links(env),
        IdleAction::Delete => topic.delete_as_inactive(owned_key_deletions(&name, env.core), env),
    })
}

/// Called when the directory shows that a topic is deleted.
pub(crate) fn handle_topic_gone(name: &TopicName, router: &mut TopicRouter<'_>) {
    let is_inactive =
        |slot: &_| router.topics.by_slot.get(slot).is_some_and(|topic| topic.admin.is_deleting_inactive());
    let Some(slot) = router.topics.slot_of(name).filter(is_inactive) else { return };
    router.with_persistent(slot, Topic::end_if_deleted); // I1
    if let Some(request) = partitioned_deletion(&name.partitioned(), router.core) {
        router.out.send_unawaited(request);
    }
}

/// Deletes of the keys that only this topic uses. Partitions and regions share policies and schemas; the persistent and
/// non-persistent topics of a name share schemas. All regions delete a retired topic, so its policies go too.
fn owned_key_deletions(name: &TopicName, core: &BrokerContext) -> Vec<Write> {
    if name.partition().is_some() || core.is_replicated(name) {
        let is_retired = core.directory.is_retired_topic(name);
        return is_retired.then(|| Write::Delete { key: keys::topic_policies_key(name) }).into_iter().collect();
    }
    let mut writes = core.schema_deletions(name);
    writes.push(Write::Delete { key: keys::topic_policies_key(name) });
    writes
}

fn partitioned_deletion(name: &TopicName, core: &BrokerContext) -> Option<MetaRequest> {
    let directory = &core.directory;
    let count = directory.partitions(name).filter(|count| *count <= TXN_KEYS_MAX)?;
    let partitions = || (0..count).map(|index| name.with_partition(index));
    if !directory.defaults().delete_inactive_partitioned
        || core.is_replicated(name)
        || partitions().any(|partition| directory.has_topic(&partition))
    {
        return None;
    }
    let key = keys::partitioned_key(name);
    let mut compare = vec![Compare::Version { version: core.version_of(&key)?, key: key.clone() }];
    compare.extend(partitions().map(|partition| Compare::Absent { key: keys::topic_key(&partition) })); // I2
    let mut writes = owned_key_deletions(name, core);
    writes.push(Write::Delete { key });
    Some(MetaRequest::Txn { compare, writes })
}
