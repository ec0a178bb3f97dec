//! Confirmation of admitted producers, once their epoch and the earlier messages under their name are durable.

use crate::TopicEnv;
use crate::call::spec::{ProducerSpec, reject_producer};
use crate::log::TopicLog;
use crate::publishing::Publishing;
use api::client::ProducerKey;
use api::event::ErrorCode;
use base::TopicName;
use std::collections::VecDeque;

/// Admitted producers whose success response waits until their epoch (by record change number) and earlier messages under their
/// name are durable. A producer given a sequence id below a pending one would reuse it and lose the message.
#[derive(Debug, Default)]
pub(crate) struct PendingProducers {
    list: VecDeque<(u64, Box<ProducerSpec>)>,
    /// The record is durable up to this change.
    stored: u64,
}

base::untouched!(PendingProducers);

impl PendingProducers {
    pub(crate) fn specs(&self) -> impl Iterator<Item = &ProducerSpec> {
        self.list.iter().map(|(_, spec)| &**spec)
    }

    pub(crate) fn forget(&mut self, key: ProducerKey) {
        self.list.retain(|(_, spec)| spec.key != key);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }
}

impl Publishing {
    /// The epoch is stored before the producer learns it (Producers I3). It already holds exclusive access meanwhile.
    pub(crate) fn admit_exclusive(
        &mut self,
        spec: ProducerSpec,
        epoch: u64,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        if log.record().epoch == Some(epoch) {
            return self.admit(spec, Some(epoch), log, env);
        }
        let change = log.update_record(env, |record| record.epoch = Some(epoch));
        log.mark_producer_connected(&spec.name);
        self.producers.add(spec.clone(), Some(epoch));
        self.unconfirmed.or_default().list.push_back((change, Box::new(spec)));
    }

    /// The record is durable up to `change`.
    pub(crate) fn confirm_stored_epochs(&mut self, change: u64, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let Some(pending) = self.unconfirmed.if_used() else { return };
        pending.stored = change;
        self.confirm_pending_producers(log, env);
    }

    pub(crate) fn admit(&mut self, spec: ProducerSpec, epoch: Option<u64>, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        log.mark_producer_connected(&spec.name);
        self.producers.add(spec.clone(), epoch);
        self.confirm_or_wait(0, Box::new(spec), log, env);
    }

    pub(crate) fn confirm_pending_producers(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        for (change, spec) in std::mem::take(&mut self.unconfirmed.or_default().list) {
            self.confirm_or_wait(change, spec, log, env);
        }
    }

    fn confirm_or_wait(&mut self, change: u64, spec: Box<ProducerSpec>, log: &TopicLog, env: &mut TopicEnv<'_>) {
        if change > self.unconfirmed.stored || log.state().dedup.is_in_flight(&spec.name) {
            self.unconfirmed.or_default().list.push_back((change, spec));
        } else {
            self.send_ready(&spec, log, env);
        }
    }

    fn send_ready(&mut self, spec: &ProducerSpec, log: &TopicLog, env: &mut TopicEnv<'_>) {
        if self.producers.get(spec.key).is_none() {
            return; // It disconnected while its epoch was being stored.
        }
        let last = log.state().dedup.last_persisted(&spec.name).filter(|_| log.is_dedup_enabled());
        self.queue.send_producer_ready(spec.key, spec.ready(last, self.producers.epoch()), log, env);
    }

    /// Resends the success response to a producer; false if it belongs to another topic or is not admitted yet.
    pub fn repeat_producer(
        &mut self,
        key: ProducerKey,
        name: &TopicName,
        request_id: u64,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let waits = self.unconfirmed.list.iter().any(|(_, spec)| spec.key == key);
        let Some(producer) = self.producers.get(key).filter(|_| !waits && log.name() == name) else { return false };
        let spec = ProducerSpec { request_id, ..producer.spec.clone() };
        self.send_ready(&spec, log, env);
        true
    }

    /// Turns down the producers that still wait for exclusive access or for their epoch.
    pub(crate) fn reject_unconfirmed(&mut self, text: &str, env: &mut TopicEnv<'_>) {
        self.reject_pending_producers(text, env);
        self.disconnect_waiting_producers(env);
    }

    pub(crate) fn reject_pending_producers(&mut self, text: &str, env: &mut TopicEnv<'_>) {
        for (_, spec) in std::mem::take(&mut self.unconfirmed.or_default().list) {
            self.producers.remove(spec.key);
            reject_producer(&spec, ErrorCode::NotReady, text, env.out);
        }
    }
}
