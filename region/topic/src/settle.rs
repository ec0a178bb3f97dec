//! The settle loop after every input: forwards the log's effects, handles its events, and wakes subscriptions and links.
//!
//! **Invariants**
//! - I1  the loop terminates: each iteration handles the effects of the previous one, and waking stops when permits, windows,
//!   limits or entries run out.
//! - I2  the log's effects are forwarded in the order in which it emitted them.

use crate::open::Opening;
use crate::{Phase, Topic, TopicEnv};
use api::event::ErrorCode;
use api::io::BrokerEffect;
use base::{LedgerId, Mono, NodeId, RequestId, earliest};
use context::work::SUBSCRIPTIONS_PER_STEP;
use managed::{Entry, ManagedEffect, ManagedEvent, ReadError, ReadId};
use meta_api::MetaResponse;
use subscription::env::{StorageRequests, SubId};
use wire::bookie::BookieResponse;

/// Bytes of fully acknowledged entries that stay cached. The rest is freed for new entries while the memory is warm.
const CONSUMED_BYTES_KEPT: u64 = 1 << 20;

/// Work that settling leaves to the broker.
#[derive(Debug, Default)]
pub struct Settled {
    /// Requests for a fresh ledger id.
    pub ledger_ids: Vec<RequestId>,
}

impl Topic {
    /// Forwards the log's effects and handles its events until nothing is left to do.
    pub fn settle(&mut self, env: &mut TopicEnv<'_>) -> Settled {
        let mut settled = Settled::default();
        if matches!(self.phase, Phase::Opening(Opening::Record { .. })) {
            return settled;
        }
        loop {
            let effects = self.ledger_fx.take();
            if effects.is_empty() {
                if self.settle_receipts(env) {
                    continue;
                }
                if self.is_ready() {
                    self.settle_id_claims(env);
                }
                if self.is_ready() && (self.settle_takeovers(env) || self.settle_replicated(env)) {
                    continue;
                }
                if !self.log_grew || !self.is_ready() {
                    if self.settle_account(env) {
                        continue;
                    }
                    self.settle_drain(env);
                    return settled;
                }
                self.log_grew = false; // I1: only another durable entry sets it.
                self.wake_all(env);
                self.ledger.evict_consumed(CONSUMED_BYTES_KEPT);
                continue;
            }
            for effect in effects {
                // I2
                if self.is_gone() {
                    return settled;
                }
                match effect {
                    ManagedEffect::Bookie { to, request } => env.out.effect(BrokerEffect::Bookie { to, request }),
                    ManagedEffect::Meta { id, request } => env.out.effect(BrokerEffect::Meta { id, request }),
                    ManagedEffect::NeedLedgerId { id } => settled.ledger_ids.push(id),
                    ManagedEffect::Log(mut record) => {
                        record.topic = Some(self.name.clone());
                        env.out.effect(BrokerEffect::Log(record));
                    }
                    ManagedEffect::Event(event) => self.handle_event(event, env),
                }
            }
        }
    }

    fn handle_event(&mut self, event: ManagedEvent, env: &mut TopicEnv<'_>) {
        match event {
            ManagedEvent::Opened { checkpoint } => self.handle_log_opened(checkpoint, env),
            ManagedEvent::OpenFailed { error } => {
                let reason = format!("topic {} cannot be opened: {error}", self.name);
                let code = match error.class() {
                    base::ErrorClass::Retry { .. } => ErrorCode::NotReady,
                    base::ErrorClass::Reject | base::ErrorClass::Fatal => ErrorCode::Storage,
                };
                self.end(code, reason, env);
            }
            ManagedEvent::Persisted { ctx, position } => self.handle_persisted(ctx, position, env),
            ManagedEvent::AddsUnknown { .. } => self.handle_adds_unknown(env),
            ManagedEvent::Fenced { reason } => self.abort(format!("the log was taken over: {reason}"), env),
            ManagedEvent::ReadDone { read, result } => self.handle_read(read, result, env),
            ManagedEvent::CursorDone { ctx, result } => self.handle_cursor_done(ctx, result, env),
            ManagedEvent::Checkpointed { ctx } => self.checkpointing.handle_done(ctx),
            ManagedEvent::Trimmed { .. } => self.trim_origin_index(),
            ManagedEvent::Deleted { result } => self.handle_log_deleted(result, env),
            ManagedEvent::Closed => {
                let reason = "the topic was unloaded; look it up again".to_owned();
                self.disconnect_producers(env);
                self.admin.unloaded(env.out);
                self.end(ErrorCode::NotReady, reason, env);
            }
        }
    }

    fn handle_read(&mut self, read: ReadId, result: Result<Vec<Entry>, ReadError>, env: &mut TopicEnv<'_>) {
        let mut result = Some(result);
        if self.handle_age_read(read, &mut result, env) {
            return;
        }
        if self.handle_replay_read(read, &mut result, env) || self.handle_search_read(read, &mut result, env) {
            return;
        }
        if self.handle_link_read(read, &mut result, env) || self.handle_admin_read(read, &mut result, env) {
            return;
        }
        if self.handle_digest_read(read, &mut result, env) || self.handle_compaction_read(read, &mut result, env) {
            return;
        }
        if self.handle_query_read(read, &mut result, env) || self.handle_account_read(read, &mut result, env) {
            return;
        }
        if let (Some(id), Some(result)) = (self.requests.take_read(read), result) {
            self.with_sub(id, env, |sub, sub_env| sub.handle_read_done(read, result, sub_env));
        }
    }

    fn handle_cursor_done(&mut self, ctx: u64, result: Result<(), managed::CursorError>, env: &mut TopicEnv<'_>) {
        let id = StorageRequests::owner(ctx);
        if self.handle_created(id, ctx, &result, env) || self.handle_own_cursor_done(ctx, &result, env) {
            return;
        }
        self.with_sub(id, env, |sub, sub_env| sub.handle_cursor_done(ctx, result, sub_env));
    }

    /// Wakes subscriptions and links after new entries, a writable connection or a raised limit.
    pub fn wake_all(&mut self, env: &mut TopicEnv<'_>) {
        if self.subs.index.consumers() > 0 {
            self.subs.index.request_round(env.now.mono);
            self.continue_waking(env);
        }
        self.wake_links(env);
    }

    /// Wakes at least one subscription, and more while the step's budget lasts.
    fn continue_waking(&mut self, env: &mut TopicEnv<'_>) {
        while let Some(id) = self.subs.index.if_used().and_then(|index| index.next_to_wake(env.now.mono)) {
            self.with_sub(id, env, |sub, sub_env| sub.wake(sub_env));
            if env.out.work.is_spent() {
                return;
            }
        }
    }

    pub fn handle_bookie(&mut self, from: NodeId, response: BookieResponse, env: &mut TopicEnv<'_>) {
        if !self.is_gone() {
            self.ledger.handle_bookie(env.now, from, response, &mut self.ledger_fx);
        }
    }

    /// Handles the response to a metadata request of the log.
    pub fn handle_log_meta(&mut self, id: RequestId, response: MetaResponse, env: &mut TopicEnv<'_>) {
        if !self.is_gone() {
            self.ledger.handle_meta(env.now, id, response, &mut self.ledger_fx);
        }
    }

    pub fn handle_ledger_id(&mut self, id: RequestId, ledger: LedgerId, env: &mut TopicEnv<'_>) {
        if !self.is_gone() {
            self.ledger.handle_ledger_id(env.now, id, ledger, &mut self.ledger_fx);
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        match self.phase {
            Phase::Gone { .. } | Phase::Opening(Opening::Record { .. }) => return None,
            Phase::Opening(Opening::Subscriptions(ref adoption)) => {
                return earliest(self.ledger.next_deadline(), Some(adoption.due));
            }
            // Ignore the deadlines that only a Ready topic handles.
            Phase::Opening(_) | Phase::Closing => return self.ledger.next_deadline(),
            Phase::Deleting => return earliest(self.ledger.next_deadline(), self.account.next_deadline()),
            Phase::Ready => (),
        }
        let mut next = earliest(self.ledger.next_deadline(), self.backlog.next_deadline());
        next = earliest(next, earliest(self.checkpointing.next_deadline(), self.dedup_deadline()));
        next = earliest(next, earliest(self.compaction.next_deadline(), self.account.next_deadline()));
        next = earliest(next, earliest(self.links.next_deadline(), self.drain_deadline()));
        next = earliest(next, self.admin.truncation.map(|truncation| truncation.due));
        next = earliest(next, earliest(self.publishing.next_deadline(), self.stats_requests.next_deadline()));
        next = earliest(next, self.replicated.id_claims.next_deadline());
        next = earliest(next, self.replicated.next_deadline(&self.log.origin_index));
        debug_assert!(self.subs.by_id.values().take(4).all(|sub| self.subs.index.covers(sub)), "SubscriptionIndex I1");
        earliest(next, self.subs.index.next_deadline())
    }

    pub fn on_deadline(&mut self, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        if self.ledger.next_deadline().is_some_and(|at| at <= now) {
            self.ledger.on_deadline(env.now, &mut self.ledger_fx);
        }
        if !self.is_ready() {
            return self.continue_subscription_load(env);
        }
        let due: Vec<SubId> = self.subs.index.due(now).take(SUBSCRIPTIONS_PER_STEP).collect();
        for id in due {
            self.with_sub(id, env, |sub, sub_env| sub.on_deadline(sub_env));
            self.drop_volatile_if_idle(id, env);
            if env.out.work.is_spent() {
                break;
            }
        }
        self.continue_waking(env);
        self.continue_joining(env);
        self.continue_expiry(env);
        self.on_backlog_deadline(env);
        self.on_checkpoint_deadline(env);
        self.continue_collecting(env);
        self.expire_age_requests(now, env);
        self.on_dedup_deadline(env);
        self.on_compaction_deadline(env);
        self.on_truncation_deadline(env);
        self.fail_waiting_for_ledger(env);
        self.on_links_deadline(env);
        self.settle_drain(env);
        self.on_receipts_deadline(env);
    }
}
