//! Producer admission and removal.

use crate::TopicEnv;
use crate::backlog::BacklogGuard;
use crate::call::spec::{ProducerSpec, reject_producer, send_close_producer};
use crate::call::takeover::ConnSet;
use crate::call::{ClientHandle, TopicCall};
use crate::clients::Clients;
use crate::data_path::DataPath;
use crate::publishing::producers::Admission;
use api::client::ProducerKey;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use context::broker_context::LOG_FULL;
use context::limits::throttle_history::ThrottleReason;
use tenancy::BacklogAction;
use tenancy::accounts::Growth;

impl Clients {
    /// Handles a request to create a producer.
    pub(crate) fn handle_produce(
        &mut self,
        spec: ProducerSpec,
        probed: &ConnSet,
        path: &mut DataPath,
        backlog: &BacklogGuard,
        env: &mut TopicEnv<'_>,
    ) {
        if !env.out.is_open(spec.key.conn) {
            return; // The connection closed while the topic was opening.
        }
        if path.replication.replicated.redirect_new_producer(&spec, &path.log, env) {
            return;
        }
        if let Err(text) = env.core.check_storage_quota(path.log.name().tenant())
            && super::is_held_to_storage_quota(&path.log)
            && !(spec.options.checks_storage_quota && super::may_exceed_storage_quota(&path.log, env.core))
        {
            env.limits.throttles.record(env.now, path.log.name(), ThrottleReason::Stored, env.now.mono);
            return reject_producer(&spec, ErrorCode::BacklogQuotaExceeded, &text, env.out);
        }
        if let Err((code, text)) = check_producer(&spec, path, backlog, env) {
            if matches!(code, ErrorCode::BacklogQuotaHold | ErrorCode::BacklogQuotaExceeded) {
                env.limits.throttles.record(env.now, path.log.name(), ThrottleReason::Backlog, env.now.mono);
            }
            return reject_producer(&spec, code, &text, env.out);
        }
        if let Some(name) = &spec.initial_subscription
            && let Err(text) = path.subs.ensure_subscription(name.clone(), &mut path.log, env)
        {
            return reject_producer(&spec, ErrorCode::NotAllowed, &text, env.out);
        }
        path.publishing.producers.raise_epoch_floor(env.core.epoch_floor(path.log.name().namespace()));
        match path.publishing.producers.check(&spec) {
            Err(busy) => self.try_takeover(TopicCall::Produce(Box::new(spec)), busy, probed, path, env),
            Ok(Admission::Queued) => {
                // Probe the producers ahead of it: if their connections are dead, it is next.
                self.takeovers.probe_holders(path.log.slot(), &path.publishing.producers.holders_to_probe(), env.out);
                let queued = ClientEvent::ProducerQueued { request_id: spec.request_id, name: spec.name.clone() };
                env.out.emit(spec.key.conn, queued);
                path.publishing.producers.enqueue(spec);
            }
            Ok(Admission::Now { epoch: None, .. }) => path.publishing.admit(spec, None, &mut path.log, env),
            Ok(Admission::Now { epoch: Some(epoch), fenced }) => {
                self.fence(&fenced, path, env);
                path.publishing.admit_exclusive(spec, epoch, &mut path.log, env);
            }
        }
    }

    fn fence(&mut self, fenced: &[ProducerKey], path: &mut DataPath, env: &mut TopicEnv<'_>) {
        for waiter in path.publishing.producers.take_waiting() {
            reject_producer(&waiter, ErrorCode::ProducerFenced, "another producer took over with fencing", env.out);
        }
        for key in fenced {
            path.publishing.drop_producer(*key, &mut path.log, env);
            send_close_producer(*key, env);
        }
        self.takeovers.record_departure();
    }

    /// The request id of a producer that still waits for admission or for its epoch to be stored.
    pub(crate) fn pending_request_id(&self, key: ProducerKey, path: &DataPath) -> Option<u64> {
        let storing = path.publishing.unconfirmed.specs();
        let mut waiting = self
            .takeovers
            .producers()
            .chain(path.publishing.producers.queued())
            .chain(storing)
            .chain(path.replication.replicated.querying_producers());
        waiting.find(|spec| spec.key == key).map(|spec| spec.request_id)
    }

    /// Removes a producer that closed or lost its connection, and admits the next waiting one.
    pub(crate) fn remove_producer(&mut self, key: ProducerKey, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        env.debug(path.log.name(), format_args!("producer left ({key:?})"));
        path.publishing.drop_producer(key, &mut path.log, env);
        path.publishing.queue.forget_receipts_of(key, &path.log, env);
        if let Some(pending) = path.publishing.unconfirmed.if_used() {
            pending.forget(key);
        }
        self.waiters.retain(|call| call.handle() != Some(ClientHandle::Producer(key)));
        self.takeovers.forget(ClientHandle::Producer(key));
        path.replication.replicated.forget_sequence_query(key);
        self.takeovers.record_departure();
        if !path.log.is_ready() {
            return;
        }
        if let Some(next) = path.publishing.producers.next_waiting() {
            let epoch = path.publishing.producers.next_epoch();
            path.publishing.admit_exclusive(next, epoch, &mut path.log, env);
        }
    }

    /// Closes a producer at its client's request. The response follows those to its earlier messages.
    pub(crate) fn close_producer(
        &mut self,
        key: ProducerKey,
        request_id: u64,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        self.remove_producer(key, path, env);
        let done = ClientEvent::Success { request_id };
        path.publishing.queue.close_in_order(key, done, env);
    }
}

fn check_producer(
    spec: &ProducerSpec,
    path: &DataPath,
    backlog: &BacklogGuard,
    env: &TopicEnv<'_>,
) -> Result<(), BrokerError> {
    if path.log.terminated().is_some() {
        return Err((ErrorCode::Terminated, format!("topic {} is terminated", path.log.name())));
    }
    let has_had_message =
        path.log.chain().last_stored().max(path.log.chain().dropped_up_to()) > base::Position::EARLIEST;
    if let Some(refusal) = spec.refusal_if_new.as_ref().filter(|_| !has_had_message) {
        return Err(refusal.clone());
    }
    spec.check(path.log.name(), &path.log.settings().policies, path.publishing.producers.len())?;
    let dedup = &path.log.state().dedup;
    if dedup.producer_count() >= crate::SEQUENCES_MIN && dedup.last_persisted(&spec.name).is_none() {
        env.core
            .check_growth(env.now.mono, path.log.name(), Growth::Traffic)
            .map_err(|text| (ErrorCode::NotAllowed, text))?;
    }
    if path.log.is_store_stalled(env) {
        return Err((ErrorCode::NotReady, path.log.stall_reason()));
    }
    if path.log.is_disk_full(env.core) {
        // Clients retry this error silently until their send times out.
        return Err((ErrorCode::NotReady, LOG_FULL.to_owned()));
    }
    if let Some(reason) = path.log.rollover_error() {
        return Err((ErrorCode::NotReady, reason));
    }
    match backlog.check_backlog_quota(&path.log, &path.subs, env) {
        BacklogAction::HoldProducers(excess) => {
            let text = format!("topic {}: {excess}", path.log.name());
            Err((ErrorCode::BacklogQuotaHold, text))
        }
        BacklogAction::RejectProducers(excess) => {
            let text = format!("ProducerBlockedQuotaExceededException: topic {}: {excess}", path.log.name());
            Err((ErrorCode::BacklogQuotaExceeded, text))
        }
        BacklogAction::Within | BacklogAction::Evict { .. } => Ok(()),
    }
}
