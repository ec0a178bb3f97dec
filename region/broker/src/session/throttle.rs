//! Producer throttling: waiting for a rate limit, for the tenant's fair share, or for capacity.
//!
//! The socket is still read while the queued bytes stay within bounds (`throttle_queue`), so the connection's other producers and
//! consumers are not delayed. A message is charged once, when it first reaches the head of its queue.
//!
//! **Invariants**
//! - I1  requests for one producer id are handled in arrival order: its messages, its close, and a new producer with that id.
//!
//! **Tests**  `tests/throttled.rs`, `tests/shares.rs`.

use crate::broker::Broker;
use crate::session::Phase;
use crate::session::throttle_queue::ThrottledPublishQueue;
use api::client::ProducerKey;
use api::io::ConnId;
use api::request::{ClientRequest, PublishRequest};
use base::Now;
use context::limits::Charge;

impl Broker {
    /// Queues a request if its producer is throttled (I1); otherwise returns it.
    pub(crate) fn queue_if_throttled(&mut self, conn: ConnId, request: ClientRequest) -> Option<ClientRequest> {
        let producer_id = match &request {
            _ if self.sessions.throttled.is_empty() => return Some(request),
            ClientRequest::Publish(request) => request.producer_id,
            ClientRequest::CreateProducer(request) => request.producer_id,
            ClientRequest::CloseProducer { producer_id, .. } => *producer_id,
            _ => return Some(request),
        };
        let passing = self.sessions.throttled.push(ProducerKey { conn, producer_id }, request);
        if passing.is_none() {
            self.update_read_pause(conn);
        }
        passing
    }

    /// Publishes for a producer with no queue, or starts a queue if the message must wait.
    pub(crate) fn publish_or_queue(&mut self, now: Now, conn: ConnId, request: PublishRequest) {
        let Err(wait) = self.publish(now, conn, &request, Charge::Due) else { return };
        let key = ProducerKey { conn, producer_id: request.producer_id };
        let handle = self.sessions.get(&conn).and_then(|session| session.producers.get(&key.producer_id));
        let Some(queue) = handle.map(|handle| ThrottledPublishQueue::new(handle.topic.tenant().clone())) else {
            return;
        };
        self.sessions.throttled.park(now.mono, key, queue, ClientRequest::Publish(request), wait);
        self.update_read_pause(conn);
    }

    /// Resumes the queues that are due.
    pub(crate) fn on_throttle_deadline(&mut self, now: Now) {
        for key in self.sessions.throttled.due(now.mono) {
            self.drain_queue(now, key);
        }
        self.limits.shares.on_deadline(now.mono);
    }

    /// Resumes the queues whose tenants have a free share again; all topics are settled before and after.
    pub(crate) fn resume_waiting_producers(&mut self, now: Now) {
        while let Some((tenant, key)) = self.limits.shares.begin_turn(now.mono) {
            self.drain_queue(now, key);
            self.limits.shares.end_turn(&tenant);
            self.settle(now);
        }
    }

    /// Handles a queue's requests until one must wait again (I1).
    fn drain_queue(&mut self, now: Now, key: ProducerKey) {
        let Some(mut queue) = self.sessions.throttled.take(key) else { return };
        while self.sessions.get(&key.conn).is_some_and(|session| matches!(session.phase, Phase::Active(_))) {
            match queue.pop() {
                Some((ClientRequest::Publish(request), charge)) => {
                    if let Err(wait) = self.publish(now, key.conn, &request, charge) {
                        self.sessions.throttled.park(now.mono, key, queue, ClientRequest::Publish(request), wait);
                        break;
                    }
                }
                Some((request, _)) => {
                    self.settle(now); // `batching` I1
                    self.handle_request(now, key.conn, request);
                    self.settle(now);
                }
                None => break,
            }
        }
        self.update_read_pause(key.conn);
    }

    fn update_read_pause(&mut self, conn: ConnId) {
        self.ingress.set_full(conn, self.sessions.throttled.pauses(conn), &mut self.out);
    }
}
