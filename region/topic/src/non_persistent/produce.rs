//! Producer admission on a non-persistent topic. As on a persistent topic, except that epochs are not stored.

use crate::TopicEnv;
use crate::call::spec::{ProducerSpec, reject_producer, send_close_producer, send_revoke_reason};
use crate::call::takeover::ConnSet;
use crate::call::{ClientHandle, TopicCall};
use crate::non_persistent::NonPersistentTopic;
use crate::publishing::producers::Admission;
use crate::replication::replicated::redirects::{LastSequenceId, redirect_if_remote, redirect_urls};
use api::client::ProducerKey;
use api::event::{ClientEvent, ErrorCode};
use base::TopicName;
use context::primary::Routing;

impl NonPersistentTopic {
    /// Handles a request to create a producer.
    pub(super) fn handle_produce(&mut self, spec: ProducerSpec, probed: &ConnSet, env: &mut TopicEnv<'_>) {
        if !env.out.is_open(spec.key.conn) || redirect_if_remote(&self.name, LastSequenceId::Known(None), &spec, env) {
            return;
        }
        if let Err((code, text)) = spec.check(&self.name, &self.settings.policies, self.producers.len()) {
            return reject_producer(&spec, code, &text, env.out);
        }
        self.producers.raise_epoch_floor(env.core.epoch_floor(self.name.namespace()));
        match self.producers.check(&spec) {
            Err(busy) => self.takeovers.add(self.slot, TopicCall::Produce(Box::new(spec)), busy, probed, env.out),
            Ok(Admission::Queued) => {
                // Probe the producers ahead of it: if their connections are dead, it is next.
                self.takeovers.probe_holders(self.slot, &self.producers.holders_to_probe(), env.out);
                let queued = ClientEvent::ProducerQueued { request_id: spec.request_id, name: spec.name.clone() };
                env.out.emit(spec.key.conn, queued);
                self.producers.enqueue(spec);
            }
            Ok(Admission::Now { epoch, fenced }) => {
                if epoch.is_some() {
                    self.fence(&fenced, env);
                }
                self.admit(spec, epoch, env);
            }
        }
    }

    fn fence(&mut self, fenced: &[ProducerKey], env: &mut TopicEnv<'_>) {
        for waiter in self.producers.take_waiting() {
            reject_producer(&waiter, ErrorCode::ProducerFenced, "another producer took over with fencing", env.out);
        }
        for key in fenced {
            self.producers.remove(*key);
            self.producer_drops.remove(key);
            send_close_producer(*key, env);
        }
        self.takeovers.record_departure();
    }

    fn admit(&mut self, spec: ProducerSpec, epoch: Option<u64>, env: &mut TopicEnv<'_>) {
        self.producers.add(spec.clone(), epoch);
        self.send_ready(&spec, env);
    }

    fn send_ready(&mut self, spec: &ProducerSpec, env: &mut TopicEnv<'_>) {
        env.out.emit(spec.key.conn, ClientEvent::ProducerReady(spec.ready(None, self.producers.epoch())));
    }

    /// Resends the success response to a producer; false if it belongs to another topic or is not admitted yet.
    pub fn repeat_producer(
        &mut self,
        key: ProducerKey,
        name: &TopicName,
        request_id: u64,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Some(producer) = self.producers.get(key).filter(|_| self.name == *name) else { return false };
        let spec = ProducerSpec { request_id, ..producer.spec.clone() };
        self.send_ready(&spec, env);
        true
    }

    /// Removes a producer that closed or lost its connection, and admits the next waiting one.
    pub fn remove_producer(&mut self, key: ProducerKey, env: &mut TopicEnv<'_>) {
        self.producers.remove(key);
        self.producer_drops.remove(&key);
        self.forget_waiting(ClientHandle::Producer(key));
        self.takeovers.record_departure();
        if !self.is_ready() {
            return;
        }
        if let Some(next) = self.producers.next_waiting() {
            let epoch = self.producers.next_epoch();
            self.admit(next, Some(epoch), env);
        }
    }

    /// Closes a producer whose role lost its permission; false if the topic is not ready.
    pub fn revoke_producer(&mut self, key: ProducerKey, reason: Option<&str>, env: &mut TopicEnv<'_>) -> bool {
        if !self.is_ready() {
            return false;
        }
        let waiting = self.takeovers.producers().chain(self.producers.queued()).find(|spec| spec.key == key).cloned();
        self.remove_producer(key, env);
        match waiting {
            // The client still waits for the response to its create request.
            Some(spec) => {
                let reason = reason.unwrap_or("the permission to produce was revoked");
                reject_producer(&spec, ErrorCode::Unauthorized, reason, env.out);
            }
            None => {
                send_revoke_reason(key.conn, reason, env);
                send_close_producer(key, env);
            }
        }
        true
    }

    /// Redirects producers if another region is primary. Consumers stay, since messages published there are replicated here.
    pub fn apply_primary(&mut self, env: &mut TopicEnv<'_>) {
        let core = env.core;
        let to = match core.producer_routing(self.name.namespace()) {
            Routing::Local => return,
            Routing::Remote(to) => Some(to),
            Routing::Switchover(_, to) => to,
            Routing::Unconfirmed | Routing::Emptied => None,
        };
        let redirect = redirect_urls(&self.name, to, env);
        let waiting = self.producers.take_waiting().into_iter().map(|spec| spec.key);
        for key in waiting.chain(self.producers.take_all()) {
            env.out.redirect_connected_producer(key.conn, key.producer_id, redirect.clone());
            send_close_producer(key, env);
        }
    }
}
