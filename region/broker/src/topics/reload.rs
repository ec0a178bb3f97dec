//! Moves topics between the loaded and the evicted ones (ADR 0070).
//!
//! **Out of scope**  Choosing the topics (`eviction`), loading them when their time has come (`maintenance::evicted`).

use crate::topics::Topics;
use crate::topics::evicted::EvictedTopic;
use crate::topics::eviction::{Departure, SELECTED_PER_STEP};
use crate::topics::idle::UnusedSince;
use api::admin_command::{AdminReply, TopicOp};
use api::group_admin::{HoldMessage, KafkaOp};
use base::{Mono, OwnerId, TopicName};
use context::BrokerContext;
use membership::{BundleId, Owner};
use std::num::NonZeroU64;
use std::time::Duration;
use topic::call::TopicCall;
use topic::settings::TopicSettings;
use topic::summary::{Summary, wall_ms_at};
use topic::{Topic, TopicEnv};

/// A topic stays loaded for an action of its inactivity policies that is due within this time.
const ACTION_WAIT: Duration = Duration::from_secs(15);

/// Whether a call keeps its topic loaded. Surveys and the group coordinator send theirs periodically.
pub(super) fn is_use(call: &TopicCall) -> bool {
    let TopicCall::Admin { op, .. } = call else { return true };
    let is_hold = matches!(op, TopicOp::Kafka(op) if matches!(**op, KafkaOp::Hold(HoldMessage::Response { .. })));
    !is_hold && !Summary::is_survey(op)
}

impl Topics {
    /// The reply of an evicted topic, if the operation does not need the topic itself.
    pub(super) fn reply_from_summary(&self, name: &TopicName, op: &TopicOp, env: &TopicEnv<'_>) -> Option<AdminReply> {
        let summary = &self.evicted.get(name)?.summary;
        match op {
            TopicOp::Drain => {
                let drain = self.replicated_summary(name, env.core)?.drain(name, env);
                Some(AdminReply::Drain(Box::new(drain)))
            }
            TopicOp::Heard if summary.replication.is_some() => {
                Some(AdminReply::Heard(summary.origin_watermarks(env.core)))
            }
            _ => summary.reply_to(name, op, env.core),
        }
    }

    /// Selects topics, and advances the selected ones.
    pub(crate) fn on_eviction_deadline(&mut self, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        self.eviction.review(now, &self.by_slot, env.core.options.idle_topic_bytes_max);
        for _ in 0..SELECTED_PER_STEP {
            let Some((slot, earlier_attempts)) = self.eviction.pop_due(now) else { return };
            if earlier_attempts == 0 {
                self.with(slot, env, Topic::read_lags);
            }
            if earlier_attempts == 0 || !self.try_evict(slot, env) {
                self.with(slot, env, Topic::prepare_eviction);
            }
        }
    }

    fn try_evict(&mut self, slot: OwnerId, env: &mut TopicEnv<'_>) -> bool {
        self.apply_primary_change(slot, env);
        let is_settled = !self.touched.contains(&slot) && !self.abandoned.has_any(slot);
        let Some(topic) = self.by_slot.get_mut(&slot).filter(|_| is_settled) else { return false };
        // Until the record of a new topic has arrived, only the loaded topic shows that it exists.
        if !env.core.directory.has_topic(topic.path.log.name()) {
            return false;
        }
        if !topic.is_evictable(env.core) {
            return false;
        }
        let unused = self.idle.save(topic);
        if unused.as_ref().is_some_and(|(_, due)| *due < env.now.mono + ACTION_WAIT) {
            return false;
        }
        let Some(summary) = topic.summarize(env) else { return false };
        topic.evict(summary, env);
        self.touched.insert(slot);
        self.eviction.begin_close(slot);
        self.unused_of_closing.extend(unused.map(|unused| (slot, unused)));
        true
    }

    /// Called when a topic is gone, and no longer in the tables.
    pub(super) fn handle_departure(&mut self, topic: &mut Topic, env: &mut TopicEnv<'_>) {
        let name = topic.path.log.name().clone();
        let unused = self.unused_of_closing.remove(&topic.path.log.slot());
        self.closed_during_read.iter_mut().for_each(|closed| _ = closed.insert(name.clone()));
        match (self.eviction.forget(topic), topic.take_summary()) {
            (Departure::Evicted, Some(summary)) => {
                self.eviction.evictions_total += 1;
                let settings = TopicSettings::resolve(&name, env.core);
                self.list_evicted(&name, summary, unused, &settings, env);
            }
            (Departure::Succeeded(id, response), _) => self.handle_meta(id, response, env),
            // It has failed to load, so only a sweep would show its backlog again.
            _ if topic.expected.is_some() => self.sweep.schedule(env.now.mono),
            _ => (),
        }
        let is_owned = matches!(env.core.owner_of(&name), Owner::Local { .. }) && env.core.directory.has_topic(&name);
        if is_owned && !self.has(&name) {
            self.comparisons.add_unconfirmed(&name, env.core);
        }
    }

    /// Lists a topic that is not loaded, with a valid summary from the metadata store.
    pub(crate) fn adopt_summary(&mut self, name: &TopicName, summary: Summary, env: &mut TopicEnv<'_>) {
        let settings = TopicSettings::resolve(name, env.core);
        let unused = UnusedSince::from_now(env.now.mono, &summary, &settings.policies);
        self.comparisons.list_again(name.namespace(), env.core);
        self.list_evicted(name, summary, unused, &settings, env);
    }

    fn list_evicted(
        &mut self,
        name: &TopicName,
        mut summary: Summary,
        unused: Option<(Box<UnusedSince>, Mono)>,
        settings: &TopicSettings,
        env: &mut TopicEnv<'_>,
    ) {
        if !matches!(env.core.owner_of(name), Owner::Local { .. }) || !env.core.directory.has_topic(name) {
            return; // `evicted` I1
        }
        let (unused, action_at) = unused.unzip();
        let action_ms = action_at.map(|at| wall_ms_at(at, env.now));
        let outdated_ms = summary.is_outdated(name, settings, env.settings, env.core).then_some(env.now.wall_ms);
        let times = [summary.due_ms.map(NonZeroU64::get), action_ms, outdated_ms];
        summary.due_ms = times.into_iter().flatten().min().and_then(|due_ms| NonZeroU64::new(due_ms.max(1)));
        for (region, _) in summary.replicas(env.core) {
            self.comparisons.require_listing(name.namespace(), region, env.core);
        }
        self.evicted.insert(name, EvictedTopic { summary, unused }, env.core);
    }

    /// Called when a persistent topic starts to load. `closing` is its earlier instance, which is being evicted.
    pub(super) fn handle_arrival(&mut self, topic: &mut Topic, closing: Option<OwnerId>) {
        let slot = topic.path.log.slot();
        self.comparisons.forget_topic(topic.path.log.name());
        let unused = match (closing, self.evicted.remove(topic.path.log.name())) {
            (Some(closing), _) => {
                self.eviction.add_successor(closing, slot);
                let summary = self.by_slot.get(&closing).and_then(|closing| closing.closing_summary());
                topic.expected = summary.cloned().map(Box::new);
                self.unused_of_closing.remove(&closing).map(|(unused, _)| unused)
            }
            (None, Some(EvictedTopic { summary, unused })) => {
                self.evicted.reloads_total += 1;
                topic.expected = Some(Box::new(summary));
                unused
            }
            (None, None) => None,
        };
        if let Some(unused) = unused {
            self.idle.restore(slot, *unused);
        }
    }

    /// Called when another shard may load the topics of a bundle (`evicted` I1). A sweep lists those that stay here again.
    pub(crate) fn drop_summaries(&mut self, now: Mono, bundle: &BundleId, core: &BrokerContext) {
        self.evicted.drop_bundle(bundle);
        self.comparisons.list_again(&bundle.0, core);
        self.closed_during_read = None;
        self.sweep.handle_owners_changed(now);
    }

    /// Called when the log of a topic has changed without a load.
    pub(super) fn drop_summary(&mut self, now: Mono, name: &TopicName, core: &BrokerContext) {
        self.closed_during_read.iter_mut().for_each(|closed| _ = closed.insert(name.clone()));
        if self.evicted.remove(name).is_some() {
            self.comparisons.invalidate(name, core);
            self.sweep.schedule(now);
        }
    }
}
