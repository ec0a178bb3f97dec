//! Keeps a producer or consumer open at the owner of one log.
//!
//! **States**  Closed → LookingUp → Located → Opening → Open, and from each back to Closed. A consumer can also go Open → Reopening → Opening.
//!
//! **Invariants**
//! - I1  one of several shards opens a producer only in the session that has its exclusive consumer of that log. So a replaced host
//!   cannot add a QoS 2 message that its successor has searched for, which the other shards would deliver twice.

use crate::context::{Context, Ids, REQUEST_TIMEOUT, RETRY, error_of};
use crate::io::LOCAL;
use api::event::ClientEvent;
use api::request::ClientRequest;
use base::Mono;
use service::Error;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Closed,
    LookingUp,
    Located,
    Opening,
    Open,
    /// The broker has it open, and is about to get its request again.
    Reopening,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Producer,
    Consumer,
}

pub(crate) struct Handle {
    /// The local name.
    pub log: String,
    pub ids: Ids,
    /// Of the current attempt: its requests, and its producer or consumer.
    pub id: u64,
    pub session: usize,
    /// Why the last attempt failed.
    pub error: Option<Error>,
    role: Role,
    phase: Phase,
    was_lost: bool,
    /// The next attempt, or the time-out of this one.
    next_at: Mono,
    failures: u32,
}

impl Handle {
    pub(crate) fn new(role: Role, log: String, ids: Ids) -> Self {
        let phase = Phase::Closed;
        let next_at = Mono(0);
        let failures = 0;
        Self { log, ids, id: 0, session: LOCAL, error: None, role, phase, was_lost: false, next_at, failures }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.phase == Phase::Open
    }

    /// Whether the handle or an attempt has failed since the last call.
    pub(crate) fn take_lost(&mut self, cx: &mut Context) -> bool {
        if self.phase != Phase::Closed && (!cx.is_open(self.session) || (!self.is_open() && cx.is_due(self.next_at))) {
            self.close(cx);
        }
        std::mem::take(&mut self.was_lost)
    }

    /// `open` builds the request from its id and the log's full name.
    pub(crate) fn connect(&mut self, cx: &mut Context, open: impl FnOnce(u64, String, &Context) -> ClientRequest) {
        if self.phase == Phase::Closed && cx.is_due(self.next_at) {
            self.phase = Phase::LookingUp;
            self.id = self.ids.next();
            self.session = LOCAL;
            self.next_at = cx.wake_after(REQUEST_TIMEOUT);
            cx.request(LOCAL, ClientRequest::Lookup { request_id: self.id, topic: cx.full_name(&self.log) });
        } else if self.phase == Phase::Located && self.lacks_consumer(cx) {
            self.close(cx);
            cx.wake(cx.now.mono);
        } else if matches!(self.phase, Phase::Located | Phase::Reopening) {
            self.phase = Phase::Opening;
            cx.request(self.session, open(self.id, cx.full_name(&self.log), cx));
        }
    }

    /// Makes the next `connect` repeat the request of an open handle. Unlike a new one, it keeps its place in the tenant's quotas.
    pub(crate) fn reopen(&mut self, now: Mono) {
        if self.is_open() {
            self.phase = Phase::Reopening;
            self.next_at = now + REQUEST_TIMEOUT;
        }
    }

    /// I1
    fn lacks_consumer(&self, cx: &Context) -> bool {
        self.role == Role::Producer
            && !cx.config.metadata.shard.is_alone()
            && self.log.starts_with(service::MQTT_TOPIC)
            && cx.shard_consumers.get(&self.log) != Some(&self.session)
    }

    pub(crate) fn handle_event(&mut self, id: u64, event: ClientEvent, cx: &mut Context) {
        match event {
            _ if id != self.id => (),
            ClientEvent::Lookup { outcome: Ok(found), .. } if found.is_local || found.relay_to.is_some() => {
                self.session = found.relay_to.map_or(LOCAL, |owner| cx.session_on(owner.node()));
                self.phase = Phase::Located;
            }
            ClientEvent::ProducerReady(_) | ClientEvent::Success { .. } => {
                self.phase = Phase::Open;
                self.error = None;
                self.failures = 0;
                if self.role == Role::Consumer && !cx.config.metadata.shard.is_alone() {
                    cx.shard_consumers.insert(self.log.clone(), self.session);
                }
            }
            ClientEvent::Lookup { outcome: Err((code, text)), .. }
            | ClientEvent::Rejected { code, text, .. }
            | ClientEvent::ConsumerRejected { code, text, .. } => {
                self.error = Some(error_of((code, text)));
                self.close(cx);
            }
            ClientEvent::Lookup { .. } | ClientEvent::ProducerClosed { .. } | ClientEvent::ConsumerClosed { .. } => {
                self.close(cx);
            }
            _ => (),
        }
    }

    pub(crate) fn close(&mut self, cx: &mut Context) {
        if self.role == Role::Consumer {
            cx.shard_consumers.remove(&self.log);
        }
        if matches!(self.phase, Phase::Opening | Phase::Open | Phase::Reopening) && cx.is_open(self.session) {
            let request = match self.role {
                Role::Producer => ClientRequest::CloseProducer { request_id: 0, producer_id: self.id },
                Role::Consumer => ClientRequest::CloseConsumer { request_id: 0, consumer_id: self.id },
            };
            cx.request(self.session, request);
        }
        self.phase = Phase::Closed;
        self.id = 0;
        self.was_lost = true;
        self.next_at = cx.now.mono + RETRY.record_failure(&mut self.failures);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn located(role: Role, session: usize) -> Handle {
        Handle { phase: Phase::Located, session, ..Handle::new(role, "mqtt".to_owned(), Ids::new(1, 0)) }
    }

    fn opens_producer(session: usize, cx: &mut Context) -> bool {
        let mut producer = located(Role::Producer, session);
        producer.connect(cx, |_, _, _| ClientRequest::Pong);
        producer.phase == Phase::Opening
    }

    #[test]
    fn i1_a_shard_publishes_only_where_it_holds_its_subscription() {
        let cx = &mut Context::for_test();
        let mut consumer = located(Role::Consumer, 1);
        assert!(opens_producer(1, cx), "a service without shards");
        cx.config.metadata.shard.count = 2;
        assert!(!opens_producer(1, cx));
        consumer.handle_event(0, ClientEvent::Success { request_id: 0 }, cx);
        assert_eq!([1, 2].map(|session| opens_producer(session, cx)), [true, false]);
        consumer.close(cx);
        assert!(!opens_producer(1, cx));
    }
}
