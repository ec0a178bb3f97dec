//! Producer throttling: waiting for a rate limit, for the tenant's fair share, or for capacity.
//!
//! The socket is still read while the queued bytes stay within bounds (`throttle_queue`), so the connection's other producers and
//! consumers are not delayed. A message is charged once, when it first reaches the head of its queue.
//!
//! **Invariants**
//! - I1  requests for one producer id are handled in arrival order: its messages, its close, and a new producer with that id.
//!
//! **Tests**  `session/tests/throttled.rs`, `session/tests/shares.rs`.

use crate::session::env::SessionEnv;
use crate::session::handles::produce::Producers;
use crate::session::handles::throttle_queue::ThrottledPublishQueue;
use api::client::ProducerKey;
use api::io::ConnId;
use api::request::{ClientRequest, PublishRequest};
use context::limits::Charge;

impl Producers {
    /// Queues a request if its producer is throttled (I1); otherwise returns it.
    pub(crate) fn queue_if_throttled(
        &mut self,
        conn: ConnId,
        request: ClientRequest,
        env: &mut SessionEnv<'_>,
    ) -> Option<ClientRequest> {
        if self.throttled.is_empty() {
            return Some(request);
        }
        let producer_id = match &request {
            ClientRequest::Publish(request) => request.producer_id,
            ClientRequest::CreateProducer(request) => request.producer_id,
            ClientRequest::CloseProducer { producer_id, .. } => *producer_id,
            _ => return Some(request),
        };
        let passing = self.throttled.push(ProducerKey { conn, producer_id }, request);
        if passing.is_none() {
            self.update_read_pause(conn, env);
        }
        passing
    }

    /// Publishes for a producer with no queue, or starts a queue if the message must wait.
    pub(crate) fn publish_or_queue(&mut self, conn: ConnId, request: PublishRequest, env: &mut SessionEnv<'_>) {
        let Err(wait) = self.publish(conn, &request, Charge::Due, env) else { return };
        let key = ProducerKey { conn, producer_id: request.producer_id };
        let Some(handle) = self.get(key) else { return };
        let queue = ThrottledPublishQueue::new(handle.topic.tenant().clone());
        self.throttled.park(env.now.mono, key, queue, ClientRequest::Publish(request), wait);
        self.update_read_pause(conn, env);
    }

    /// Publishes from a queue that was taken out, until a message must wait again (I1). Stops at any other request, and returns
    /// it with the rest of the queue; the caller handles it and calls this again.
    pub(crate) fn drain_queue(
        &mut self,
        key: ProducerKey,
        mut queue: ThrottledPublishQueue,
        env: &mut SessionEnv<'_>,
    ) -> Option<(ClientRequest, ThrottledPublishQueue)> {
        // A publish can end the connection, so that is checked before each request.
        while env.sessions.is_active(key.conn) {
            let Some((request, charge)) = queue.pop() else { break };
            let ClientRequest::Publish(publish) = &request else { return Some((request, queue)) };
            if let Err(wait) = self.publish(key.conn, publish, charge, env) {
                self.throttled.park(env.now.mono, key, queue, request, wait);
                break;
            }
        }
        self.update_read_pause(key.conn, env);
        None
    }

    fn update_read_pause(&self, conn: ConnId, env: &mut SessionEnv<'_>) {
        env.router.ingress.set_full(conn, self.throttled.pauses(conn), env.router.out);
    }
}
