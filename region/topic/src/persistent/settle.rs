//! The settle loop after every input: forwards the log's effects, handles its events, and wakes subscriptions and links.
//!
//! **Invariants**
//! - I1  the loop terminates: each iteration handles the effects of the previous one, and waking stops when permits, windows,
//!   limits or entries run out.
//! - I2  the log's effects are forwarded in the order in which it emitted them.

use crate::admin::TrimHolders;
use crate::call::takeover::ConnSet;
use crate::data_path::DataPath;
use crate::log::replay::Opening;
use crate::log::requests::Completion;
use crate::log::{Phase, group_hold};
use crate::stats::missing_data::report_missing_data;
use crate::{Topic, TopicEnv};
use api::event::ErrorCode;
use api::io::BrokerEffect;
use base::{Mono, RequestId, earliest};
use context::work::SUBSCRIPTIONS_PER_STEP;
use managed::{ManagedEffect, ManagedEvent};
use subscription::env::SubId;

/// Work that settling leaves to the broker.
#[derive(Debug, Default)]
pub struct Settled {
    /// Requests for a fresh ledger id.
    pub ledger_ids: Vec<RequestId>,
}

impl Topic {
    /// Applies received acks and sends new ones. True if the log has effects to settle as a result.
    fn settle_replicated(&mut self, env: &mut TopicEnv<'_>) -> bool {
        let DataPath { log, subs, replication, .. } = &mut self.path;
        let is_syncing = replication.replicated.prepare_sync(log, subs, &replication.links, env);
        for spec in self.path.replication.replicated.settle_sequence_queries(&self.path.log, env) {
            self.clients.handle_produce(spec, &ConnSet::new(), &mut self.path, &self.backlog, env);
        }
        for spec in self.path.replication.replicated.settle_forwarded(&self.path.log, &self.path.subs, env) {
            self.clients.handle_subscribe(spec, &ConnSet::new(), &mut self.path, env);
        }
        if is_syncing {
            self.path.settle_acks(env);
        }
        self.path.log.has_effects()
    }

    /// Forwards the log's effects and handles its events until nothing is left to do.
    pub fn settle(&mut self, env: &mut TopicEnv<'_>) -> Settled {
        let mut settled = Settled::default();
        if matches!(self.path.log.phase(), Phase::Opening(Opening::Record { .. })) {
            return settled;
        }
        loop {
            let effects = self.path.log.take_effects();
            // The components wait until the log has no effects left, so that a batch of durable entries wakes each of them once.
            if effects.is_empty() {
                let must_repeat = self.settle_components(env);
                if !must_repeat {
                    return settled;
                }
            }
            // I2
            for effect in effects {
                if self.path.log.is_gone() {
                    return settled;
                }
                match effect {
                    ManagedEffect::Bookie { to, request } => env.out.effect(BrokerEffect::Bookie { to, request }),
                    ManagedEffect::Meta { id, request } => env.out.effect(BrokerEffect::Meta { id, request }),
                    ManagedEffect::NeedLedgerId { id } => settled.ledger_ids.push(id),
                    ManagedEffect::Offload { id, mut request } => {
                        self.path.log.describe_offload(&mut request, env);
                        self.path.log.meters_mut().offload_mut().record_request(id, &request);
                        env.out.effect(BrokerEffect::Offload { id, request });
                    }
                    ManagedEffect::Log(mut record) => {
                        record.topic = Some(self.path.log.name().clone());
                        env.out.effect(BrokerEffect::Log(record));
                    }
                    ManagedEffect::Event(event) => self.handle_event(event, env),
                }
            }
        }
    }

    /// Lets the components react once the log has no effects left. True if the loop must run again.
    fn settle_components(&mut self, env: &mut TopicEnv<'_>) -> bool {
        let may_close = self.path.publishing.queue.settle_receipts(&self.path.log, &self.path.replication.links, env);
        if may_close {
            self.close_log(env);
            return true;
        }

        // Each step can end the topic, so each checks the phase again.
        if self.is_ready() {
            self.settle_presence(env);
            self.path.publishing.queue.withhold_unconfirmed(&mut self.path.log);
            self.clients.resume_subscribers(&mut self.path, env);
            report_missing_data(&mut self.path, env);
            self.settle_features(env);
            self.settle_conversion(env);
            let DataPath { log, subs, replication, .. } = &mut self.path;
            replication.replicated.settle_id_claims(log, subs, &replication.links, env);
        }
        if self.is_ready() {
            let has_progressed = self.clients.settle_takeovers(&mut self.path, &self.backlog, env);
            if has_progressed {
                return true;
            }
            let has_effects = self.settle_replicated(env);
            if has_effects {
                return true;
            }
        }
        if self.is_ready() {
            // I1: only entries that become readable request another wake-up.
            let has_new_entries = self.path.log.take_wake_request();
            if has_new_entries {
                self.wake_all(env);
                self.path.log.evict_consumed();
                return true;
            }
        }

        let must_close = self.account.settle_account(&mut self.path.log, env);
        if must_close {
            self.begin_close(env);
        }
        if self.account.end_for_deletion(&self.path.log, env.now.mono) {
            self.admin.delete_now(&mut self.path.log, &self.account, env);
        }
        if self.path.log.has_effects() {
            return true;
        }
        self.path.replication.replicated.settle_drain(&mut self.path.log, &mut self.path.subs, env);
        self.send_progress(env);
        false
    }

    fn handle_event(&mut self, event: ManagedEvent, env: &mut TopicEnv<'_>) {
        let DataPath { log, subs, replication, publishing } = &mut self.path;
        match event {
            ManagedEvent::Opened { checkpoint } => {
                if !self.end_without_key(env) {
                    let progress = self.path.log.start_replay(checkpoint, env);
                    self.handle_replay(progress, env);
                }
            }
            ManagedEvent::OpenFailed { error } => {
                let reason = format!("topic {} cannot be opened: {error}", log.name());
                if self.delete_stuck(env) {
                    return;
                }
                if matches!(error, managed::OpenError::Recovery { .. }) {
                    env.out.alarm(reason.clone());
                }
                let code = match error.class() {
                    base::ErrorClass::Retry { .. } => ErrorCode::NotReady,
                    base::ErrorClass::Reject | base::ErrorClass::Fatal => ErrorCode::Storage,
                };
                self.end(code, reason, env);
            }
            ManagedEvent::Persisted { position, .. } if log.is_copy_standby() => self.handle_copy_stored(position, env),
            ManagedEvent::Persisted { ctx, position } => {
                publishing.handle_persisted(ctx, position, log, &mut self.account, &mut replication.links, env);
                self.coordinator.handle_persisted(position, log);
                self.groups.handle_persisted(position, log);
                self.admin.settle_termination(&mut self.path, env);
            }
            ManagedEvent::AddsUnknown { .. } => publishing.handle_adds_unknown(log, env),
            ManagedEvent::Fenced { reason } => self.abort(format!("the log was taken over: {reason}"), env),
            ManagedEvent::ReadDone { read, result } => self.complete(Completion::Read { read, result }, env),
            ManagedEvent::CursorDone { ctx, result } => self.complete(Completion::Cursor { ctx, result }, env),
            ManagedEvent::Attachment { ctx, result } => {
                log.adopt_compacted(env.now); // A read may fail because a commit has just replaced its ledger.
                self.complete(Completion::Attachment { ctx, result }, env);
            }
            ManagedEvent::Checkpointed { ctx } => {
                self.checkpointing.handle_done(ctx);
                self.complete(Completion::Cursor { ctx, result: Ok(()) }, env);
            }
            ManagedEvent::Trimmed { .. } => replication.replicated.trim_origin_index(log, subs, &replication.links),
            ManagedEvent::Deleted { result: Ok(()) } => {
                self.admin.record_deleted();
                self.end_if_deleted(env);
            }
            ManagedEvent::Deleted { result: Err(error) } => {
                self.abort(format!("the log could not be deleted: {error}"), env);
            }
            ManagedEvent::Closed => {
                let reason = "the topic was unloaded; look it up again".to_owned();
                publishing.disconnect_producers(env);
                self.admin.unloaded(env.out);
                self.end(ErrorCode::NotReady, reason, env);
            }
        }
    }

    /// Wakes subscriptions and links after new entries, a writable connection or a raised limit.
    pub fn wake_all(&mut self, env: &mut TopicEnv<'_>) {
        // A round wakes as many subscriptions as this step's budget allows, and the rest in later steps.
        if self.path.subs.index.consumers() > 0 {
            self.path.subs.index.or_default().request_round(env.now.mono);
            self.path.subs.continue_waking(&mut self.path.log, env);
        }
        self.checkpointing.consider_checkpoint(&mut self.path, env);
        self.compaction.consider_compaction(&mut self.path.log, env);
        self.backlog.arm_backlog(&self.path.log, &self.path.subs, env);
        self.path.wake_links(env);
    }

    pub fn wake_subscription(&mut self, id: subscription::env::SubId, env: &mut TopicEnv<'_>) {
        if self.is_ready() {
            self.path.subs.with_sub(id, &mut self.path.log, env, |sub, env| sub.wake(env));
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let log = &self.path.log;
        match log.phase() {
            Phase::Gone { .. } | Phase::Opening(Opening::Record { .. }) => return None,
            Phase::Opening(Opening::Subscriptions { due }) => {
                return earliest(log.ledger().next_deadline(), Some(*due));
            }
            // Ignore the deadlines that only a Ready topic handles.
            Phase::Opening(_) | Phase::Closing => return log.ledger().next_deadline(),
            Phase::Deleting => return earliest(log.ledger().next_deadline(), self.account.next_deadline()),
            Phase::Ready => (),
        }
        let deadlines = [
            log.ledger().next_deadline(),
            log.dedup_expiry(),
            self.backlog.next_deadline(),
            self.compaction.next_deadline(),
            self.offsets.next_deadline(log),
            group_hold::next_deadline(log),
            self.groups.next_deadline(),
            self.path.replication.copies.retention_deadline(),
        ];
        deadlines.into_iter().fold(self.work_deadline(), earliest)
    }

    /// The deadline of the work that keeps a ready topic loaded. The others follow from its policies, and outlast an eviction.
    pub(super) fn work_deadline(&self) -> Option<Mono> {
        let DataPath { log, subs, replication, publishing } = &self.path;
        let deadlines = [
            subs.index.next_deadline(),
            publishing.queue.next_deadline(),
            replication.links.next_deadline(),
            replication.copies.next_deadline(),
            replication.replicated.drain_deadline(subs),
            replication.replicated.next_deadline(&log.state().origin_index, &subs.active),
            self.checkpointing.next_deadline(),
            self.account.next_deadline(),
            self.admin.next_deadline(),
            self.stats_requests.next_deadline(),
            self.rejoin.as_used().and_then(crate::rejoin::Rejoin::next_deadline),
            self.features_deadline(),
        ];
        debug_assert!(subs.by_id.values().take(4).all(|sub| subs.index.covers(sub)), "SubscriptionIndex I1");
        deadlines.into_iter().fold(None, earliest)
    }

    pub fn on_deadline(&mut self, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        self.path.log.on_deadline(env.now);
        if !self.path.log.is_ready() {
            // A log without a deadline has just failed to open, and its event follows.
            if self.path.log.ledger().next_deadline().is_some() {
                self.delete_stuck(env);
            }
            return self.load_subscriptions(env);
        }
        let due: Vec<SubId> = self.path.subs.index.due(now).take(SUBSCRIPTIONS_PER_STEP).collect();
        for id in due {
            self.path.with_sub(id, env, |sub, sub_env| sub.on_deadline(sub_env));
            self.path.subs.drop_volatile_if_idle(id, &mut self.path.log, env);
            if env.out.work.is_spent() {
                break;
            }
        }
        self.path.subs.continue_waking(&mut self.path.log, env);
        self.clients.continue_joining(&mut self.path, env);
        self.backlog.continue_expiry(&mut self.path.log, &mut self.path.subs, env);
        self.backlog.on_backlog_deadline(&mut self.path, &mut self.clients.takeovers, env);
        self.checkpointing.on_checkpoint_deadline(&mut self.path, env);
        self.stats_requests.continue_collecting(&mut self.path, &self.compaction, env);
        self.stats_requests.expire_age_requests(now, &self.path.log, env);
        self.path.log.expire_idle_producers(|name| self.path.publishing.producers.has_name(name), env);
        self.on_features_deadline(env);
        self.compaction.on_compaction_deadline(&mut self.path.log, &self.path.subs, env);
        let Self { path, compaction, account, checkpointing, .. } = self;
        self.admin.on_truncation_deadline(path, TrimHolders { compaction, account, checkpointing }, env);
        if let Some(reason) = self.path.log.rollover_error() {
            self.fail_overdue(&reason, env);
        }
        self.path.on_links_deadline(env);
        self.confirm_progress(env);
        self.path.replication.replicated.settle_drain(&mut self.path.log, &mut self.path.subs, env);
        self.path.publishing.queue.on_receipts_deadline(&self.path.log, env);
    }
}
