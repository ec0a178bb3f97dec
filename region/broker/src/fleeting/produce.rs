//! Letting producers of a non-persistent topic in and out: as for a topic with a log, but epochs are not stored.

use crate::fact::{Fact, Moved, ProducerReady, Refusal, Why};
use crate::fleeting::Fleeting;
use crate::home::Stand;
use crate::home::topics::{LastSequenceId, turn_producer_away, way_to};
use crate::io::ConnId;
use crate::outbox::Note;
use crate::topic::TopicEnv;
use crate::topic::call::{Handle, TopicCall};
use crate::topic::contest::Silent;
use crate::topic::producers::{Admission, ProducerKey, ProducerSpec};
use base::TopicName;

/// Ends a producer from the broker's side; its client looks the topic up again.
pub(super) fn close(key: ProducerKey, env: &mut TopicEnv<'_>) {
    env.out.tell(key.conn, Fact::ProducerClosed { producer_id: key.producer_id });
    env.out.note(Note::ProducerGone { conn: key.conn, producer_id: key.producer_id });
}

fn refuse(spec: &ProducerSpec, refusal: Refusal, env: &mut TopicEnv<'_>) {
    env.out.refuse(spec.key.conn, spec.request_id, refusal);
    env.out.note(Note::ProducerGone { conn: spec.key.conn, producer_id: spec.key.producer_id });
}

/// Clients log an error that answers nothing; that their producer or consumer is closed has no room for a reason.
pub(super) fn explain(conn: ConnId, reason: Option<&str>, env: &mut TopicEnv<'_>) {
    if let Some(reason) = reason {
        env.out.tell(conn, Fact::Trouble { why: Why::Unauthorized, text: reason.to_owned() });
    }
}

impl Fleeting {
    /// A client wants to produce.
    pub(super) fn handle_produce(&mut self, spec: ProducerSpec, asked: &Silent, env: &mut TopicEnv<'_>) {
        if !env.out.is_open(spec.key.conn) || turn_producer_away(&self.name, LastSequenceId::Known(None), &spec, env) {
            return;
        }
        if let Err(refusal) = self.check_producer(&spec) {
            return refuse(&spec, refusal, env);
        }
        self.producers.raise_floor(env.core.epoch_floor(self.name.namespace()));
        match self.producers.check(&spec) {
            Err(busy) => self.contests.contest(self.slot, TopicCall::Produce(Box::new(spec)), busy, asked, env.out),
            Ok(Admission::Queued) => {
                // It is the next when those before it are dead.
                self.contests.ask_holders(self.slot, &self.producers.first_holders(), env.out);
                let queued = Fact::ProducerQueued { request_id: spec.request_id, name: spec.name.clone() };
                env.out.tell(spec.key.conn, queued);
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

    fn check_producer(&self, spec: &ProducerSpec) -> Result<(), Refusal> {
        let limit = self.settings.policies.limits.producers_per_topic;
        if limit.is_some_and(|max| self.producers.len() >= max as usize) {
            let text = format!("topic {} has reached its limit of {} producers", self.name, limit.unwrap_or(0));
            return Err((Why::ProducerBusy, text));
        }
        if self.settings.policies.encryption_required && !spec.encrypted {
            let text = format!("namespace {} requires encryption; use an encrypting producer", self.name.namespace());
            return Err((Why::Invalid, text));
        }
        Ok(())
    }

    fn fence(&mut self, fenced: &[ProducerKey], env: &mut TopicEnv<'_>) {
        for waiter in self.producers.take_waiting() {
            let text = "another producer took over with fencing".to_owned();
            refuse(&waiter, (Why::ProducerFenced, text), env);
        }
        for key in fenced {
            self.producers.remove(*key);
            self.dropped_of.remove(key);
            close(*key, env);
        }
        self.contests.note_left();
    }

    fn admit(&mut self, spec: ProducerSpec, epoch: Option<u64>, env: &mut TopicEnv<'_>) {
        self.producers.add(spec.clone(), epoch);
        self.welcome(&spec, env);
    }

    fn welcome(&mut self, spec: &ProducerSpec, env: &mut TopicEnv<'_>) {
        let ready = ProducerReady {
            request_id: spec.request_id,
            name: spec.name.clone(),
            last_sequence_id: None,
            schema_version: spec.schema_version,
            topic_epoch: self.producers.epoch(),
        };
        env.out.tell(spec.key.conn, Fact::ProducerReady(Box::new(ready)));
    }

    /// Welcomes a producer of this topic again; false when it is another topic's, or not admitted yet.
    pub(crate) fn repeat_producer(
        &mut self,
        key: ProducerKey,
        name: &TopicName,
        request_id: u64,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Some(producer) = self.producers.get(key).filter(|_| self.name == *name) else { return false };
        let spec = ProducerSpec { request_id, ..producer.spec.clone() };
        self.welcome(&spec, env);
        true
    }

    /// A producer closed or its connection is gone; the next waiter may come in.
    pub(crate) fn remove_producer(&mut self, key: ProducerKey, env: &mut TopicEnv<'_>) {
        self.producers.remove(key);
        self.dropped_of.remove(&key);
        self.forget_waiting(Handle::Producer(key));
        self.contests.note_left();
        if !self.is_ready() {
            return;
        }
        if let Some(next) = self.producers.next_waiting() {
            let epoch = self.producers.next_epoch();
            self.admit(next, Some(epoch), env);
        }
    }

    /// Closes a producer whose role has lost its right; false while the topic is not ready to.
    pub(crate) fn expel_producer(&mut self, key: ProducerKey, reason: Option<&str>, env: &mut TopicEnv<'_>) -> bool {
        if !self.is_ready() {
            return false;
        }
        let waiting = self.contests.producers().chain(self.producers.queued()).find(|spec| spec.key == key).cloned();
        self.remove_producer(key, env);
        match waiting {
            // Its client waits for the answer to that request.
            Some(spec) => {
                let reason = reason.unwrap_or("the right to produce was taken back");
                refuse(&spec, (Why::Unauthorized, reason.to_owned()), env);
            }
            None => {
                explain(key.conn, reason, env);
                close(key, env);
            }
        }
        true
    }

    /// Producers of a namespace that is served in another region are sent there. Consumers stay: what is published there comes here.
    pub(crate) fn follow_home(&mut self, env: &mut TopicEnv<'_>) {
        let core = env.core;
        let to = match core.producers_stand(self.name.namespace()) {
            Stand::Here => return,
            Stand::By(to) => Some(to),
            Stand::Moving(_, to) => to,
            Stand::Doubtful => None,
        };
        let way = way_to(&self.name, to, env);
        let waiting = self.producers.take_waiting().into_iter().map(|spec| spec.key);
        for key in waiting.chain(self.producers.take_all()) {
            let what = Moved::Producer(key.producer_id);
            env.out.tell(key.conn, Fact::Moved { what, urls: way.clone() });
            close(key, env);
        }
    }
}
