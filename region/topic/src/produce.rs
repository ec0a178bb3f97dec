//! Producer admission and removal.

use crate::call::{ClientHandle, TopicCall};
use crate::producers::{Admission, ProducerSpec};
use crate::takeover::ConnSet;
use crate::{Topic, TopicEnv};
use api::client::ProducerKey;
use api::event::{BrokerError, ClientEvent, ErrorCode, ProducerReady};
use api::io::BrokerEffect;
use base::{SubscriptionName, TopicName};
use context::broker_context::LOG_FULL;
use context::limits::throttle_history::ThrottleReason;
use std::collections::VecDeque;
use tenancy::{Backlog, BacklogAction};

/// Admitted producers whose success response waits until their epoch (by record change number) and earlier messages under their
/// name are durable. A producer given a sequence id below a pending one would reuse it and lose the message.
#[derive(Debug, Default)]
pub(crate) struct PendingProducers {
    list: VecDeque<(u64, Box<ProducerSpec>)>,
    /// The record is durable up to this change.
    stored: u64,
}

impl PendingProducers {
    pub(crate) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }
}

impl Topic {
    /// Handles a request to create a producer.
    pub fn handle_produce(&mut self, spec: ProducerSpec, probed: &ConnSet, env: &mut TopicEnv<'_>) {
        if !env.out.is_open(spec.key.conn) {
            return; // The connection closed while the topic was opening.
        }
        if self.redirect_new_producer(&spec, env) {
            return;
        }
        if let Err(text) = env.core.check_storage_quota(self.name.tenant()) {
            env.limits.throttles.record(env.now, &self.name, ThrottleReason::Stored, env.now.mono);
            return self.reject_producer(&spec, ErrorCode::BacklogQuotaExceeded, &text, env);
        }
        if let Err((code, text)) = self.check_producer(&spec, env) {
            if matches!(code, ErrorCode::BacklogQuotaHold | ErrorCode::BacklogQuotaExceeded) {
                env.limits.throttles.record(env.now, &self.name, ThrottleReason::Backlog, env.now.mono);
            }
            return self.reject_producer(&spec, code, &text, env);
        }
        if let Some(name) = &spec.initial_subscription
            && let Err(text) = self.ensure_subscription(name.clone(), env)
        {
            return self.reject_producer(&spec, ErrorCode::NotAllowed, &text, env);
        }
        self.producers.raise_epoch_floor(env.core.epoch_floor(self.name.namespace()));
        match self.producers.check(&spec) {
            Err(busy) => self.try_takeover(TopicCall::Produce(Box::new(spec)), busy, probed, env),
            Ok(Admission::Queued) => {
                // Probe the producers ahead of it: if their connections are dead, it is next.
                self.probe_holders(&self.producers.holders_to_probe(), env);
                let queued = ClientEvent::ProducerQueued { request_id: spec.request_id, name: spec.name.clone() };
                env.out.emit(spec.key.conn, queued);
                self.producers.enqueue(spec);
            }
            Ok(Admission::Now { epoch: None, .. }) => self.admit(spec, None, env),
            Ok(Admission::Now { epoch: Some(epoch), fenced }) => {
                self.fence(&fenced, env);
                self.admit_exclusive(spec, epoch, env);
            }
        }
    }

    fn check_producer(&mut self, spec: &ProducerSpec, env: &TopicEnv<'_>) -> Result<(), BrokerError> {
        if self.terminated.is_some() {
            return Err((ErrorCode::Terminated, format!("topic {} is terminated", self.name)));
        }
        let limit = self.settings.policies.limits.producers_per_topic;
        if limit.is_some_and(|max| self.producers.len() >= max as usize) {
            let text = format!("topic {} has reached its limit of {} producers", self.name, limit.unwrap_or(0));
            return Err((ErrorCode::ProducerBusy, text));
        }
        if self.settings.policies.encryption_required && !spec.encrypted {
            let text = format!("namespace {} requires encryption; use an encrypting producer", self.name.namespace());
            return Err((ErrorCode::Invalid, text));
        }
        if env.core.is_log_full() {
            // Clients retry this error silently until their send times out.
            return Err((ErrorCode::NotReady, LOG_FULL.to_owned()));
        }
        if let Some(reason) = self.rollover_error() {
            return Err((ErrorCode::NotReady, reason));
        }
        match self.check_backlog_quota(env) {
            BacklogAction::HoldProducers(excess) => {
                let text = format!("topic {}: {excess}", self.name);
                Err((ErrorCode::BacklogQuotaHold, text))
            }
            BacklogAction::RejectProducers(excess) => {
                let text = format!("ProducerBlockedQuotaExceededException: topic {}: {excess}", self.name);
                Err((ErrorCode::BacklogQuotaExceeded, text))
            }
            BacklogAction::Within | BacklogAction::Evict { .. } => Ok(()),
        }
    }

    pub(crate) fn check_backlog_quota(&self, env: &TopicEnv<'_>) -> BacklogAction {
        let policies = &self.settings.policies;
        let backlog = Backlog { bytes: self.backlog_bytes(), oldest_age_s: self.backlog.oldest_age_s(env.now.wall_ms) };
        tenancy::check_backlog(&policies.backlog_by_bytes, &policies.backlog_by_age, backlog)
    }

    fn reject_producer(&mut self, spec: &ProducerSpec, code: ErrorCode, text: &str, env: &mut TopicEnv<'_>) {
        env.out.reject(spec.key.conn, spec.request_id, (code, text.to_owned()));
        let (conn, producer_id) = (spec.key.conn, spec.key.producer_id);
        env.out.notify(context::outbox::TopicEvent::ProducerGone { conn, producer_id });
    }

    fn fence(&mut self, fenced: &[ProducerKey], env: &mut TopicEnv<'_>) {
        for waiter in self.producers.take_waiting() {
            self.reject_producer(&waiter, ErrorCode::ProducerFenced, "another producer took over with fencing", env);
        }
        for key in fenced {
            self.drop_producer(*key, env);
            self.send_close_producer(*key, env);
        }
        self.takeovers.record_departure();
    }

    /// The epoch is stored before the producer learns it (Producers I3). It already holds exclusive access meanwhile.
    fn admit_exclusive(&mut self, spec: ProducerSpec, epoch: u64, env: &mut TopicEnv<'_>) {
        if self.record.value.epoch == Some(epoch) {
            return self.admit(spec, Some(epoch), env);
        }
        self.record.value.epoch = Some(epoch);
        let (change, request) = self.record.changed();
        if let Some((id, request)) = request {
            env.out.effect(BrokerEffect::Meta { id, request });
        }
        self.log.dedup.producer_connected(&spec.name);
        self.producers.add(spec.clone(), Some(epoch));
        self.awaiting_epoch.list.push_back((change, Box::new(spec)));
    }

    /// The record is durable up to `change`.
    pub(crate) fn handle_record_stored(&mut self, change: u64, env: &mut TopicEnv<'_>) {
        self.awaiting_epoch.stored = change;
        self.confirm_pending_producers(env);
        self.handle_terminated_stored(change, env);
        self.handle_properties_stored(change, env);
        self.handle_id_claim_stored(change, env);
    }

    fn admit(&mut self, spec: ProducerSpec, epoch: Option<u64>, env: &mut TopicEnv<'_>) {
        self.log.dedup.producer_connected(&spec.name);
        self.producers.add(spec.clone(), epoch);
        self.confirm_or_wait(0, Box::new(spec), env);
    }

    pub(super) fn confirm_pending_producers(&mut self, env: &mut TopicEnv<'_>) {
        for (change, spec) in std::mem::take(&mut self.awaiting_epoch.list) {
            self.confirm_or_wait(change, spec, env);
        }
    }

    fn confirm_or_wait(&mut self, change: u64, spec: Box<ProducerSpec>, env: &mut TopicEnv<'_>) {
        if change > self.awaiting_epoch.stored || self.log.dedup.is_in_flight(&spec.name) {
            self.awaiting_epoch.list.push_back((change, spec));
        } else {
            self.send_ready(&spec, env);
        }
    }

    fn send_ready(&mut self, spec: &ProducerSpec, env: &mut TopicEnv<'_>) {
        if self.producers.get(spec.key).is_none() {
            return; // It disconnected while its epoch was being stored.
        }
        let last = self.log.dedup.last_persisted(&spec.name).filter(|_| self.settings.policies.deduplication_enabled);
        let ready = ProducerReady {
            request_id: spec.request_id,
            name: spec.name.clone(),
            last_sequence_id: last,
            schema_version: spec.schema_version,
            topic_epoch: self.producers.epoch(),
        };
        self.send_producer_ready(spec.key, Box::new(ready), env);
    }

    /// Resends the success response to a producer; false if it belongs to another topic or is not admitted yet.
    pub fn repeat_producer(
        &mut self,
        key: ProducerKey,
        name: &TopicName,
        request_id: u64,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let waits = self.awaiting_epoch.list.iter().any(|(_, spec)| spec.key == key);
        let Some(producer) = self.producers.get(key).filter(|_| !waits && self.name == *name) else { return false };
        let spec = ProducerSpec { request_id, ..producer.spec.clone() };
        self.send_ready(&spec, env);
        true
    }

    /// The request id of a producer that still waits for admission or for its epoch to be stored.
    pub(crate) fn pending_request_id(&self, key: ProducerKey) -> Option<u64> {
        let storing = self.awaiting_epoch.list.iter().map(|(_, spec)| &**spec);
        let mut waiting = self
            .takeovers
            .producers()
            .chain(self.producers.queued())
            .chain(storing)
            .chain(self.replicated.sequence_queries.producers());
        waiting.find(|spec| spec.key == key).map(|spec| spec.request_id)
    }

    /// Removes a producer that closed or lost its connection, and admits the next waiting one.
    pub fn remove_producer(&mut self, key: ProducerKey, env: &mut TopicEnv<'_>) {
        self.drop_producer(key, env);
        self.forget_receipts_of(key, env);
        self.awaiting_epoch.list.retain(|(_, spec)| spec.key != key);
        self.waiters.retain(|call| call.handle() != Some(ClientHandle::Producer(key)));
        self.takeovers.forget(ClientHandle::Producer(key));
        if let Some(replicated) = self.replicated.if_used() {
            replicated.sequence_queries.forget(key);
        }
        self.takeovers.record_departure();
        if !self.is_ready() {
            return;
        }
        if let Some(next) = self.producers.next_waiting() {
            let epoch = self.producers.next_epoch();
            self.admit_exclusive(next, epoch, env);
        }
    }

    /// Closes a producer at its client's request. The response follows those to its earlier messages.
    pub fn close_producer(&mut self, key: ProducerKey, request_id: u64, env: &mut TopicEnv<'_>) {
        self.remove_producer(key, env);
        let done = ClientEvent::Success { request_id };
        if let Err(done) = self.publishing.close_after(key, done) {
            env.out.emit(key.conn, done);
        }
    }

    /// Turns down the producers that still wait for exclusive access or for their epoch.
    pub(crate) fn reject_unconfirmed(&mut self, text: &str, env: &mut TopicEnv<'_>) {
        self.reject_pending_producers(text, env);
        self.disconnect_waiting_producers(env);
    }

    pub(super) fn reject_pending_producers(&mut self, text: &str, env: &mut TopicEnv<'_>) {
        for (_, spec) in std::mem::take(&mut self.awaiting_epoch.list) {
            self.producers.remove(spec.key);
            self.reject_producer(&spec, ErrorCode::NotReady, text, env);
        }
    }

    fn ensure_subscription(&mut self, name: String, env: &mut TopicEnv<'_>) -> Result<(), String> {
        let name = SubscriptionName::parse(&name).map_err(|error| error.to_string())?;
        if !self.settings.policies.auto_subscription_creation {
            return Err(format!("subscription {name} cannot be created: automatic creation is off in this namespace"));
        }
        self.create_subscription_if_absent(name, env);
        Ok(())
    }
}
