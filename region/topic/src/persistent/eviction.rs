//! Evicting a topic that has no clients: it finishes its work, is described by a [`Summary`], and closes (ADR 0070).
//!
//! **Invariants**
//! - I1  a topic is evicted only if it would do nothing before the time in its summary.
//! - I2  a valid summary agrees with what the next load finds, unless data was lost meanwhile.
//!
//! **Out of scope**  Which topics are evicted, and when they are loaded again (`broker::topics::eviction`).
//!
//! **Tests**  `region/broker/src/topic_tests/eviction.rs`; `chaos/sim` checks I2 at every load.

use crate::data_path::DataPath;
use crate::log::group_hold;
use crate::stats::drain_status::local_subscriptions;
use crate::stats::job::StatsJob;
use crate::summary::{
    Idle, REDELIVERY_COUNTS_MAX, RedeliveryCounts, SUBSCRIPTIONS_MAX, SubscriptionSummary, Summary, may_be_evicted,
};
use crate::{Topic, TopicEnv, offsets};
use api::io::AdminId;
use api::stats::BacklogAgeScope;
use context::BrokerContext;
use std::collections::BTreeSet;
use std::num::NonZeroU64;

/// A topic that has work within this time stays loaded for it.
const IDLE_MS_MIN: u64 = 15_000;

impl Topic {
    /// Whether it has no clients in any region, and is of a kind that can be evicted. This runs after every input.
    pub fn is_evictable(&self, core: &BrokerContext) -> bool {
        let log = &self.path.log;
        self.has_no_clients()
            && (may_be_evicted(log.name()) || self.groups.may_be_evicted(log, core))
            && self.regions_allow_eviction(core)
    }

    pub(super) fn has_no_clients(&self) -> bool {
        let DataPath { log, subs, publishing, .. } = &self.path;
        publishing.producers.is_empty()
            && subs.index.consumers() == 0
            && publishing.producers.waiting() == 0
            && log.is_ready()
            && !publishing.queue.is_closing()
            && subs.by_id.len() <= SUBSCRIPTIONS_MAX
            && !self.coordinator.is_hosted()
    }

    /// Reads the oldest message of each backlog, for the lags in the summary.
    pub fn read_lags(&mut self, env: &mut TopicEnv<'_>) {
        let DataPath { log, subs, .. } = &self.path;
        if subs.by_id.values().any(|sub| sub.backlog(log.ledger()) > 0) {
            let job = StatsJob::stats(AdminId(0), Some(BacklogAgeScope::Lag));
            self.stats_requests.start(job, &mut self.path, &self.compaction, env);
        }
    }

    /// Starts the work that a loaded topic postpones. Retention counts from the end of a ledger, so that ends too.
    pub fn prepare_eviction(&mut self, env: &mut TopicEnv<'_>) {
        self.path.log.roll_over(env.now);
        self.path.log.trim_now(env.now);
        self.checkpointing.checkpoint_unsaved(&mut self.path, env);
        if !self.account.is_counted(&self.path.log) {
            self.account.request_flush();
        }
    }

    /// `None` while the topic has work (I1). It must be settled and [evictable](Self::is_evictable).
    pub fn summarize(&mut self, env: &mut TopicEnv<'_>) -> Option<Summary> {
        let due_ms = match self.idle(env) {
            Idle::Forever => None,
            Idle::Until(due_ms) if due_ms >= env.now.wall_ms + IDLE_MS_MIN => NonZeroU64::new(due_ms),
            Idle::Until(_) | Idle::No => return None,
        };
        let groups = self.groups.summarize(&self.path.log, env);
        let DataPath { log, subs, .. } = &self.path;
        let is_replicated = !log.settings().remote_regions.is_empty() || log.copy_role().is_some();
        let replication = if is_replicated { Some(Box::new(self.summarize_replication(env)?)) } else { None };
        let storage = crate::stats::storage_stats(log, subs);
        let bounds = offsets::durable_bounds(log);
        Some(Summary {
            due_ms,
            rules: env.settings.rules_for(log.settings(), env.core),
            is_unused: self.is_unused(),
            has_dense_offsets: offsets::are_dense(log),
            start_offset: bounds.start,
            end_offset: bounds.end,
            storage_bytes: storage.storage_size,
            offloaded_bytes: storage.offloaded_storage_size,
            backlog_bytes: storage.backlog_size,
            subscriptions: self.summarize_subscriptions(env),
            replication,
            groups,
        })
    }

    /// Closes the topic. If that succeeds, the summary is stored with its usage, and [`Self::take_summary`] returns it.
    pub fn evict(&mut self, summary: Summary, env: &mut TopicEnv<'_>) {
        env.debug(self.path.log.name(), format_args!("topic is evicted"));
        self.account.summary = Some(Box::new(summary));
        self.path.replication.links.report_eviction(env.out);
        self.begin_close(env);
    }

    /// The summary of a topic that closes for its eviction.
    pub fn closing_summary(&self) -> Option<&Summary> {
        self.account.summary.as_deref()
    }

    /// The summary of a topic that is gone.
    pub fn take_summary(&mut self) -> Option<Summary> {
        self.account.summary.take().map(|summary| *summary)
    }

    /// Called when the topic has been loaded, before it serves a request.
    pub(super) fn resume_from_summary(&mut self) {
        let Some(summary) = self.expected.take() else { return };
        self.check_summary(&summary);
        let subs = &mut self.path.subs;
        for saved in &summary.subscriptions {
            let sub = subs.by_name.get(&saved.name).and_then(|id| subs.by_id.get_mut(id));
            if let Some((sub, counts)) = sub.zip(saved.redelivery_counts.as_ref()) {
                sub.restore_redelivery_counts(&counts.0);
            }
        }
    }

    /// I2
    fn check_summary(&self, summary: &Summary) {
        let DataPath { log, subs, .. } = &self.path;
        if !cfg!(debug_assertions) || log.was_truncated() || !log.ledger().store().record().losses().is_empty() {
            return;
        }
        let name = log.name();
        let end = log.state().next_index;
        // A new primary has just skipped the gap of its failover, or taken over the end of its predecessor. A former one has not
        // stored a gap that no entry follows.
        let lacks_gap = || (summary.end_offset - end).is_multiple_of(tenancy::ELECTION_GAP);
        let has_skipped = summary.replication.is_some() && (end > summary.end_offset || lacks_gap());
        assert!(end == summary.end_offset || has_skipped, "eviction I2: the end of {name} is {end} in {summary:?}");
        assert_eq!(summary.subscriptions.len(), subs.by_id.len(), "eviction I2: the subscriptions of {name}");
        for sub in &summary.subscriptions {
            let found = subs.by_name.get(&sub.name).and_then(|id| subs.by_id.get(id));
            let entries = found.map(|found| found.backlog(log.ledger()));
            assert_eq!(Some(sub.entries), entries, "eviction I2: the backlog of {} in {name}", sub.name);
        }
    }

    fn idle(&self, env: &TopicEnv<'_>) -> Idle {
        let DataPath { log, subs, .. } = &self.path;
        if self.has_pending_work(env) {
            return Idle::No;
        }
        // The expiry of producers' sequence numbers only frees memory, and needs no load.
        let components = [
            Idle::until(log.ledger().next_deadline(), env.now),
            self.backlog.idle(log, subs, env),
            self.compaction.idle(log, env.now),
            self.offsets.idle(),
            group_hold::idle(log, env.now),
            self.groups.idle(env.now),
        ];
        components.into_iter().min().unwrap_or(Idle::Forever)
    }

    fn has_pending_work(&self, env: &TopicEnv<'_>) -> bool {
        let DataPath { log, subs, publishing, .. } = &self.path;
        let has_requests = !self.clients.waiters.is_empty()
            || !self.admin.is_idle()
            || !subs.creating.is_empty()
            || !subs.searches.is_empty()
            || !publishing.unconfirmed.is_empty()
            || publishing.queue.unanswered() > 0;
        let has_writes = !log.ledger().is_idle() || !log.is_idle() || !self.account.is_counted(log);
        let has_transactions = log.txns().open().len() > 0 || !log.txns().is_settled();
        // Only the loaded topic knows of these, or reports them.
        let has_volatile_state = subs.index.has_volatile()
            || log.delays().as_used().is_some_and(|delays| delays.is_loading() || !delays.held().is_empty())
            || log.was_truncated()
            || !log.tail_state().held.is_empty()
            || subs.by_id.values().map(|sub| sub.redelivery_counts().len()).sum::<usize>() > REDELIVERY_COUNTS_MAX;
        // A new load would have the whole rate again.
        let is_throttled = env.limits.is_topic_throttled(env.now.mono, log.slot())
            || subs.by_id.values().any(|sub| sub.limiter.is_throttled(env.now.mono));
        has_requests
            || has_writes
            || has_transactions
            || has_volatile_state
            || is_throttled
            || self.work_deadline().is_some()
            || context::offload_rules::has_work(env.core, log.ledger().store().record())
    }

    fn summarize_subscriptions(&self, env: &TopicEnv<'_>) -> Box<[SubscriptionSummary]> {
        let lags = self.stats_requests.known_lags(&self.path, env.now);
        let local = local_subscriptions(&self.path);
        let local: BTreeSet<&str> = local.iter().map(|sub| sub.name.as_str()).collect();
        let summaries = lags.map(|(sub, lag)| SubscriptionSummary {
            is_local: local.contains(sub.name().as_str()),
            redelivery_counts: (sub.redelivery_counts().len() > 0)
                .then(|| Box::new(RedeliveryCounts(sub.redelivery_counts().collect()))),
            name: sub.name().clone(),
            entries: sub.backlog(self.path.log.ledger()),
            messages: lag.messages,
            since_ms: lag.since_ms.and_then(NonZeroU64::new),
        });
        summaries.collect()
    }
}
