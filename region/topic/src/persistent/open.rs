//! Opening a topic: record, log, replay.
//!
//! **States**  Record (read the metadata record, or create it together with the log's) → Log (the managed ledger recovers, unless
//! it is new) → Replay (rebuild the state derived from the log) → Subscriptions (one per cursor, in several steps if there are
//! thousands) → Ready.

use crate::admin::Admin;
use crate::backlog::BacklogGuard;
use crate::checkpoint::Checkpointing;
use crate::clients::Clients;
use crate::compaction::Compaction;
use crate::data_path::DataPath;
use crate::log::record::RecordEvent;
use crate::log::replay::{CreateTopic, Opening, ReplayProgress};
use crate::log::{COMPACTION_CURSOR, Phase, TopicLog};
use crate::publishing::producers::Producers;
use crate::publishing::queue::PublishQueue;
use crate::replication::links::CURSOR_PREFIX;
use crate::stats::requests::StatsRequests;
use crate::subscriptions::Subscriptions;
use crate::subscriptions::creation::make_subscription;
use crate::{Topic, TopicEnv};
use api::client::Durability;
use api::event::ErrorCode;
use api::offsets::SLOW_STORAGE;
use base::{OwnerId, RequestId, Rng, SubscriptionName, TopicName};
use context::work::{STEP_UNITS_MAX, SUBSCRIPTIONS_PER_STEP};
use managed::{Cursor, CursorId, SetName};
use meta_api::MetaResponse;
use storage_index::compacted::CompactedLog;
use subscription::SubscriptionOptions;
use tenancy::accounts::MemoryKind;

/// The subscriptions built from the log's cursors so far. Kept separate until the topic is ready, so that no request finds them.
#[derive(Debug)]
pub(crate) struct SubscriptionLoad {
    subs: Subscriptions,
    remaining: std::vec::IntoIter<CursorId>,
    /// The options at the start of loading; policies may change before it ends.
    options: SubscriptionOptions,
}

impl Topic {
    /// Starts opening a topic.
    pub fn open(slot: OwnerId, name: TopicName, create: CreateTopic, rng: Rng, env: &mut TopicEnv<'_>) -> Self {
        Self {
            memory: env.core.accounts.of(name.tenant()).charge(MemoryKind::Topics, crate::TOPIC_BYTES),
            path: DataPath::new(TopicLog::open(slot, name, create, rng, env)),
            limit_usage: None,
            compaction: Compaction::default(),
            transactions: Default::default(),
            delayed: Default::default(),
            coordinator: Default::default(),
            legacy_groups: Default::default(),
            locator: Default::default(),
            groups: Default::default(),
            offset_sync: Default::default(),
            mirror: Default::default(),
            rejoin: Default::default(),
            offsets: Default::default(),
            account: Box::default(),
            checkpointing: Checkpointing::default(),
            backlog: BacklogGuard::default(),
            clients: Clients::default(),
            stats_requests: StatsRequests::default(),
            admin: Admin::default(),
            loading: None,
            has_spare_capacity: false,
            is_listed_for_eviction: false,
            expected: None,
        }
    }

    pub fn is_loading(&self) -> bool {
        matches!(self.path.log.phase(), Phase::Opening(_))
    }

    /// Whether a waiting call delays the other topics of its connection.
    pub fn delays_connections(&self, env: &TopicEnv<'_>) -> bool {
        !self.path.log.name().is_system() && self.clients.waiters.iter().any(|call| call.delays_connection(env.out))
    }

    /// Fails those calls with a retriable error.
    pub fn release_connections(&mut self, env: &mut TopicEnv<'_>) {
        let reason = format!("topic {} is still loading: {SLOW_STORAGE}", self.path.log.name());
        for call in std::mem::take(&mut self.clients.waiters) {
            if call.delays_connection(env.out) {
                call.reject(ErrorCode::StorageSlow, &reason, env.out);
            } else {
                self.clients.waiters.push(call);
            }
        }
    }

    /// Handles a metadata response for the topic's own record.
    pub fn handle_record(&mut self, id: RequestId, response: MetaResponse, env: &mut TopicEnv<'_>) {
        let Some(event) = self.path.log.handle_record(id, response, env) else { return };
        match event {
            RecordEvent::Loaded | RecordEvent::Created { .. } => {
                self.path.publishing.producers = Producers::with_epoch(self.path.log.record().epoch)
            }
            RecordEvent::LogExists => (),
            RecordEvent::Stored { change } => {
                self.confirm_progress(env);
                self.path.publishing.confirm_stored_epochs(change, &self.path.log, env);
                self.admin.handle_terminated_stored(change, &mut self.path, env);
                self.admin.handle_properties_stored(change, env);
                self.path.replication.replicated.handle_id_claim_stored(
                    change,
                    &mut self.path.log,
                    &mut self.path.subs,
                    env,
                );
            }
            RecordEvent::Lost { reason } if matches!(self.path.log.phase(), Phase::Opening(Opening::Record { .. })) => {
                self.end(
                    ErrorCode::TopicNotFound,
                    format!("topic {} cannot be opened: {reason}", self.path.log.name()),
                    env,
                )
            }
            RecordEvent::Rejected { reason } => self.end(
                ErrorCode::NotAllowed,
                format!("topic {} cannot be created: {reason}", self.path.log.name()),
                env,
            ),
            RecordEvent::Lost { reason } | RecordEvent::Retry { reason } => self.abort(reason, env),
        }
    }

    pub(crate) fn handle_replay(&mut self, progress: ReplayProgress, env: &mut TopicEnv<'_>) {
        let DataPath { log, .. } = &mut self.path;
        match progress {
            ReplayProgress::Waiting => (),
            ReplayProgress::Done => {
                // A topic is not served if this version cannot read its compacted log.
                if let Some(Err(error)) = log.ledger().store().attached(SetName::Compacted).map(CompactedLog::check) {
                    let reason = format!("topic {} cannot be opened: {error}", log.name());
                    return self.end(ErrorCode::Storage, reason, env);
                }
                let remaining = log.ledger().cursors().iter().map(|(id, _)| id).collect::<Vec<_>>().into_iter();
                let options = log.settings().subscription_options();
                self.loading = Some(Box::new(SubscriptionLoad { subs: Subscriptions::default(), remaining, options }));
                self.load_subscriptions(env);
            }
            ReplayProgress::Unreadable(_) | ReplayProgress::Corrupt(_) if self.delete_unreadable(env) => (),
            ReplayProgress::Unreadable(reason) => self.abort(reason, env),
            ReplayProgress::Corrupt(reason) => self.end(ErrorCode::Storage, reason, env),
        }
    }

    /// Runs the next step of loading the subscriptions, if the topic is at that stage.
    pub(crate) fn load_subscriptions(&mut self, env: &mut TopicEnv<'_>) {
        let Some(mut load) = self.loading.take().filter(|_| matches!(self.path.log.phase(), Phase::Opening(_))) else {
            return;
        };
        for cursor in load.remaining.by_ref().take(SUBSCRIPTIONS_PER_STEP) {
            let name = self.path.log.ledger().cursor(cursor).map(Cursor::name).filter(|name| !is_internal_cursor(name));
            let name = name.filter(|name| !crate::log::own_cursor::is_own_cursor(self.path.log.name(), name));
            if let Some(name) = name.and_then(|name| SubscriptionName::parse(name).ok()) {
                let id = load.subs.fresh_id();
                let sub = make_subscription(id, name, cursor, Durability::Durable, &self.path.log);
                load.subs.insert(sub, &self.path.log, env.core);
            }
        }
        if load.remaining.as_slice().is_empty() {
            self.become_ready(*load, env);
        } else {
            env.out.work.add(STEP_UNITS_MAX);
            self.path.log.resume_loading_at(env.now.mono);
            self.loading = Some(load);
        }
    }

    fn become_ready(&mut self, load: SubscriptionLoad, env: &mut TopicEnv<'_>) {
        if self.path.log.must_reopen_to_replicate() {
            return self.abort("the topic reopens to start replication".to_owned(), env);
        }
        if self.path.log.must_reopen_for_role(env) {
            return self.abort("the topic reopens because its primary region has changed".to_owned(), env);
        }
        env.debug(self.path.log.name(), format_args!("topic loaded"));
        self.path.log.become_ready(env.now);
        let open_txns_cut = self.path.log.cut_before_open_txns();
        crate::offsets::adoption::restore_end(&mut self.path.log, env.core);
        self.path.log.resume_after_power_loss(env);
        let repair = match self.repair_after_cut(env) {
            Ok(repair) => repair,
            Err(reason) => return self.abort(reason, env),
        };
        if !self.path.log.begin_tenure(env) {
            return self.abort("the start of this region's tenure cannot be stored".to_owned(), env);
        }
        self.compaction.open(&mut self.path.log, env);
        self.account.open_account(&mut self.path.log, env);
        self.path.publishing.queue = PublishQueue::after(self.path.log.state().next_index, self.path.log.state().last);
        self.path.subs = load.subs;
        let sealed = self.sealed_regions(env.core);
        self.resume_from_summary();
        self.path.replication.links.recover(&mut self.path.log, env.now, env.core);
        if load.options != self.path.log.settings().subscription_options() {
            self.path.subs.apply_subscription_options(&mut self.path.log, env);
        }
        self.open_features(env);
        self.path.publishing.queue.apply_durability(&self.path.log, env);
        if self.path.publishing.queue.withholds_entries(&self.path.log) {
            self.path.log.withhold_all();
            self.transactions.await_confirmation(&self.path.log);
        }
        self.checkpointing.init_dedup(&mut self.path, env);
        self.checkpointing.apply_failover(&mut self.path, env);
        self.path.replication.replicated.refresh_all_replicated(&self.path.log, &mut self.path.subs, env);
        self.path.replication.replicated.fence_service_acks(&mut self.path.log, &mut self.path.subs, env);
        for region in sealed {
            self.path.replication.links.create_link_at_end(region, &mut self.path.log, env.now);
        }
        self.path.reconcile_links(env);
        self.open_copy(env);
        self.checkpointing.shorten_replay(&mut self.path, env);
        self.await_commits_after_failover(env);
        self.open_txn_log_parts(env);
        self.compaction.consider_compaction(&mut self.path.log, env);
        self.open_rejoin(repair, env);
        if let Some(last) = open_txns_cut {
            self.path.log.cut_at_close(last);
            self.begin_close(env);
        }
        for call in std::mem::take(&mut self.clients.waiters) {
            // An earlier call may be an unload, after which the others must repeat the lookup.
            self.handle_call(call, env);
        }
    }
}

/// Whether the cursor belongs to a replication link or to compaction.
fn is_internal_cursor(name: &str) -> bool {
    name.starts_with(CURSOR_PREFIX) || name == COMPACTION_CURSOR
}
