//! The settle loop after every input: forwards the log's effects, handles its events, and wakes subscriptions and links.
//!
//! **Invariants**
//! - I1  the loop terminates: each iteration handles the effects of the previous one, and waking stops when permits, windows,
//!   limits or entries run out.
//! - I2  the log's effects are forwarded in the order in which it emitted them.

use crate::admin::respond_found;
use crate::call::takeover::ConnSet;
use crate::data_path::data_path;
use crate::log::Phase;
use crate::log::completion::Completion;
use crate::log::replay::Opening;
use crate::persistent::features;
use crate::subscriptions::time_search::{SearchOutcome, SearchPurpose};
use crate::{Topic, TopicEnv};
use api::event::ErrorCode;
use api::io::BrokerEffect;
use base::{Mono, RequestId, earliest};
use context::work::SUBSCRIPTIONS_PER_STEP;
use managed::{Entry, ManagedEffect, ManagedEvent, ReadError, ReadId};
use subscription::env::{StorageRequests, SubId};

/// Bytes of fully acknowledged entries that stay cached. The rest is freed for new entries while the memory is warm.
const CONSUMED_BYTES_KEPT: u64 = 1 << 20;

/// Work that settling leaves to the broker.
#[derive(Debug, Default)]
pub struct Settled {
    /// Requests for a fresh ledger id.
    pub ledger_ids: Vec<RequestId>,
}

impl Topic {
    /// Applies received acks and sends new ones. True if the log has effects to settle as a result.
    fn settle_replicated(&mut self, env: &mut TopicEnv<'_>) -> bool {
        let is_syncing =
            self.replication.replicated.prepare_sync(&self.log, &mut self.subs, &self.replication.links, env);
        for spec in self.replication.replicated.settle_sequence_queries(&self.log, env) {
            self.clients.handle_produce(spec, &ConnSet::new(), &mut data_path!(self), &self.backlog, env);
        }
        for spec in self.replication.replicated.settle_forwarded(&self.log, &self.subs, env) {
            self.clients.handle_subscribe(spec, &ConnSet::new(), &mut data_path!(self), env);
        }
        if is_syncing {
            data_path!(self).settle_acks(env);
        }
        !self.log.ledger_fx.is_empty()
    }

    /// Forwards the log's effects and handles its events until nothing is left to do.
    pub fn settle(&mut self, env: &mut TopicEnv<'_>) -> Settled {
        let mut settled = Settled::default();
        if matches!(self.log.phase, Phase::Opening(Opening::Record { .. })) {
            return settled;
        }
        loop {
            let effects = self.log.ledger_fx.take();
            if effects.is_empty() {
                if self.publishing.queue.settle_receipts(&self.log, &self.replication.links, env) {
                    self.close_log(env);
                    continue;
                }
                if self.log.is_ready() {
                    self.settle_features(env);
                    self.replication.replicated.settle_id_claims(
                        &mut self.log,
                        &mut self.subs,
                        &self.replication.links,
                        env,
                    );
                }
                if self.log.is_ready()
                    && (self.clients.settle_takeovers(&mut data_path!(self), &self.backlog, env)
                        || self.settle_replicated(env))
                {
                    continue;
                }
                if !self.log.has_grown || !self.log.is_ready() {
                    if self.account.settle_account(&mut self.log, env) {
                        self.begin_close(env);
                    }
                    if !self.log.ledger_fx.is_empty() {
                        continue;
                    }
                    self.replication.replicated.settle_drain(&mut self.log, &mut self.subs, env);
                    return settled;
                }
                self.log.has_grown = false; // I1: only another durable entry sets it.
                self.wake_all(env);
                self.log.ledger.evict_consumed(CONSUMED_BYTES_KEPT);
                continue;
            }
            for effect in effects {
                // I2
                if self.log.is_gone() {
                    return settled;
                }
                match effect {
                    ManagedEffect::Bookie { to, request } => env.out.effect(BrokerEffect::Bookie { to, request }),
                    ManagedEffect::Meta { id, request } => env.out.effect(BrokerEffect::Meta { id, request }),
                    ManagedEffect::NeedLedgerId { id } => settled.ledger_ids.push(id),
                    ManagedEffect::Offload { id, mut request } => {
                        self.log.describe_offload(&mut request, env);
                        self.log.meters.offload_mut().record_request(id, &request);
                        env.out.effect(BrokerEffect::Offload { id, request });
                    }
                    ManagedEffect::Log(mut record) => {
                        record.topic = Some(self.log.name.clone());
                        env.out.effect(BrokerEffect::Log(record));
                    }
                    ManagedEffect::Event(event) => self.handle_event(event, env),
                }
            }
        }
    }

    fn handle_event(&mut self, event: ManagedEvent, env: &mut TopicEnv<'_>) {
        match event {
            ManagedEvent::Opened { checkpoint } => {
                if !self.end_without_key(env) {
                    let progress = self.log.start_replay(checkpoint, env);
                    self.handle_replay(progress, env);
                }
            }
            ManagedEvent::OpenFailed { error } => {
                let reason = format!("topic {} cannot be opened: {error}", self.log.name);
                let code = match error.class() {
                    base::ErrorClass::Retry { .. } => ErrorCode::NotReady,
                    base::ErrorClass::Reject | base::ErrorClass::Fatal => ErrorCode::Storage,
                };
                self.end(code, reason, env);
            }
            ManagedEvent::Persisted { ctx, position } => {
                self.publishing.handle_persisted(
                    ctx,
                    position,
                    &mut self.log,
                    &mut self.account,
                    &mut self.replication.links,
                    env,
                );
                self.admin.settle_termination(&mut self.log, &mut self.publishing, env);
            }
            ManagedEvent::AddsUnknown { .. } => self.publishing.handle_adds_unknown(&mut self.log, env),
            ManagedEvent::Fenced { reason } => self.abort(format!("the log was taken over: {reason}"), env),
            ManagedEvent::ReadDone { read, result } => self.handle_read(read, result, env),
            ManagedEvent::CursorDone { ctx, result } => self.handle_cursor_done(ctx, result, env),
            ManagedEvent::Attachment { ctx, result } => {
                self.complete(Completion::Attachment { ctx, result }, env);
            }
            ManagedEvent::Checkpointed { ctx } => {
                self.checkpointing.handle_done(ctx);
                self.log.cursor_replies.complete(ctx, &Ok(()), env.out);
            }
            ManagedEvent::Trimmed { .. } => {
                self.replication.replicated.trim_origin_index(&mut self.log, &self.subs, &self.replication.links)
            }
            ManagedEvent::Deleted { result: Ok(()) } => {
                self.admin.handle_log_deleted(&mut self.log, &self.account, env)
            }
            ManagedEvent::Deleted { result: Err(error) } => {
                self.abort(format!("the log could not be deleted: {error}"), env);
            }
            ManagedEvent::Closed => {
                let reason = "the topic was unloaded; look it up again".to_owned();
                self.publishing.disconnect_producers(env);
                self.admin.unloaded(env.out);
                self.end(ErrorCode::NotReady, reason, env);
            }
        }
    }

    fn handle_read(&mut self, read: ReadId, result: Result<Vec<Entry>, ReadError>, env: &mut TopicEnv<'_>) {
        let mut result = Some(result);
        if self.stats_requests.handle_age_read(read, &mut result, &mut self.log, env) {
            return;
        }
        if let Some(progress) = self.log.handle_replay_read(read, &mut result, env) {
            return self.handle_replay(progress, env);
        }
        if let Some((outcome, purpose)) = self.subs.handle_search_read(read, &mut result, &mut self.log, env) {
            return self.handle_found(outcome, purpose, env);
        }
        if result.is_none() || self.backlog.handle_oldest_read(read, &mut result, &self.log) {
            return;
        }
        if self.replication.handle_link_read(read, &mut result, &mut self.log, &mut self.subs, env)
            || self.admin.handle_admin_read(read, &mut result, env)
        {
            return;
        }
        if self.admin.handle_digest_read(read, &mut result, &self.log, env) {
            return;
        }
        if self.admin.handle_query_read(read, &mut result, &mut self.log, &mut self.subs, &mut self.replication, env)
            || self.account.handle_account_read(read, &mut result, &mut self.log, env)
        {
            return;
        }
        let Some(result) = result else { return };
        if let Some(id) = self.log.requests.take_read(read) {
            let result = result.map(|entries| self.log.cut_unstable(entries));
            self.subs.with_sub(id, &mut self.log, env, |sub, sub_env| sub.handle_read_done(read, result, sub_env));
        } else {
            self.complete(Completion::Read { read, result }, env);
        }
    }

    /// Continues the request that has waited for a search by time.
    pub(super) fn handle_found(&mut self, outcome: SearchOutcome, purpose: SearchPurpose, env: &mut TopicEnv<'_>) {
        match purpose {
            SearchPurpose::Start(start) => self.clients.handle_start_found(outcome, start, &mut data_path!(self), env),
            SearchPurpose::Expire(expire) => {
                self.backlog.handle_expire_found(outcome, expire, &mut self.log, &mut self.subs, env)
            }
            SearchPurpose::Report(id) => respond_found(outcome, id, &self.log, env),
        }
    }

    fn handle_cursor_done(&mut self, ctx: u64, result: Result<(), managed::CursorError>, env: &mut TopicEnv<'_>) {
        let id = StorageRequests::owner(ctx);
        if self.clients.handle_created(
            id,
            ctx,
            &result,
            (&mut self.log, &mut self.subs, &mut self.replication.replicated),
            env,
        ) {
            return;
        }
        if id != SubId(0) {
            self.subs.with_sub(id, &mut self.log, env, |sub, sub_env| sub.handle_cursor_done(ctx, result, sub_env));
        } else if !self.log.cursor_replies.complete(ctx, &result, env.out)
            && let Some(Completion::Cursor { result, .. }) = self.complete(Completion::Cursor { ctx, result }, env)
        {
            self.replication.handle_link_cursor_done(ctx, &result, &mut self.log, &mut self.subs, env);
        }
    }

    /// Wakes subscriptions and links after new entries, a writable connection or a raised limit.
    pub fn wake_all(&mut self, env: &mut TopicEnv<'_>) {
        if self.subs.index.consumers() > 0 {
            self.subs.index.request_round(env.now.mono);
            self.subs.continue_waking(&mut self.log, env);
        }
        self.checkpointing.consider_checkpoint(&mut self.log, &self.subs, &self.replication, env);
        self.compaction.consider_compaction(&mut self.log, env);
        self.backlog.arm_backlog(&self.log, &self.subs, env);
        self.replication.wake_links(&mut self.log, &mut self.subs, env);
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        match self.log.phase {
            Phase::Gone { .. } | Phase::Opening(Opening::Record { .. }) => return None,
            Phase::Opening(Opening::Subscriptions { due }) => {
                return earliest(self.log.ledger.next_deadline(), Some(due));
            }
            // Ignore the deadlines that only a Ready topic handles.
            Phase::Opening(_) | Phase::Closing => return self.log.ledger.next_deadline(),
            Phase::Deleting => return earliest(self.log.ledger.next_deadline(), self.account.next_deadline()),
            Phase::Ready => (),
        }
        let mut next = earliest(self.log.ledger.next_deadline(), self.backlog.next_deadline());
        next = earliest(next, earliest(self.checkpointing.next_deadline(), self.log.dedup_expiry));
        next = earliest(next, earliest(self.compaction.next_deadline(), self.account.next_deadline()));
        next = earliest(
            next,
            earliest(self.replication.links.next_deadline(), self.replication.replicated.drain_deadline(&self.subs)),
        );
        next = earliest(next, earliest(self.admin.next_deadline(), self.features_deadline()));
        next = earliest(next, earliest(self.publishing.queue.next_deadline(), self.stats_requests.next_deadline()));

        next =
            earliest(next, self.replication.replicated.next_deadline(&self.log.state.origin_index, &self.subs.active));
        debug_assert!(self.subs.by_id.values().take(4).all(|sub| self.subs.index.covers(sub)), "SubscriptionIndex I1");
        earliest(next, self.subs.index.next_deadline())
    }

    pub fn on_deadline(&mut self, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        if self.log.ledger.next_deadline().is_some_and(|at| at <= now) {
            self.log.ledger.on_deadline(env.now, &mut self.log.ledger_fx);
        }
        if !self.log.is_ready() {
            return self.load_subscriptions(env);
        }
        let due: Vec<SubId> = self.subs.index.due(now).take(SUBSCRIPTIONS_PER_STEP).collect();
        for id in due {
            self.subs.with_sub(id, &mut self.log, env, |sub, sub_env| sub.on_deadline(sub_env));
            self.subs.drop_volatile_if_idle(id, &mut self.log, env);
            if env.out.work.is_spent() {
                break;
            }
        }
        self.subs.continue_waking(&mut self.log, env);
        self.clients.continue_joining(&mut data_path!(self), env);
        self.backlog.continue_expiry(&mut self.log, &mut self.subs, env);
        self.backlog.on_backlog_deadline(
            &mut self.log,
            &mut self.subs,
            &mut self.publishing,
            &mut self.clients.takeovers,
            env,
        );
        self.checkpointing.on_checkpoint_deadline(&mut self.log, &self.subs, &self.replication, env);
        self.stats_requests.continue_collecting(&mut data_path!(self), &self.compaction, env);
        self.stats_requests.expire_age_requests(now, &self.log, env);
        self.publishing.on_dedup_deadline(&mut self.log, env);
        self.on_features_deadline(env);
        self.compaction.on_compaction_deadline(&mut self.log, &self.subs, env);
        let Self { log, subs, compaction, account, replication, checkpointing, .. } = self;
        self.admin.on_truncation_deadline((log, subs, compaction, account, replication, checkpointing), env);
        if let Some(reason) = self.log.rollover_error() {
            self.fail_overdue(&reason, env);
        }
        self.replication.on_links_deadline(&mut self.log, &mut self.subs, env);
        self.replication.replicated.settle_drain(&mut self.log, &mut self.subs, env);
        self.publishing.queue.on_receipts_deadline(&self.log, env);
    }
}
