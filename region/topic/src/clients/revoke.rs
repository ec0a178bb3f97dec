//! Closing of producers and consumers whose role lost its permission.
//!
//! **Invariants**
//! - I1  a producer's earlier messages get their responses before it is closed, because they may be in the log.
//! - I2  a producer that is not admitted yet is rejected instead: its client still waits for the response to that request.
//!
//! **Out of scope**  Finding the affected clients (`session::revoked`).

use crate::TopicEnv;
use crate::call::spec::send_revoke_reason;
use crate::clients::Clients;
use crate::data_path::DataPath;
use api::client::{ConsumerKey, ProducerKey};
use api::event::{ClientEvent, ErrorCode};
use base::SubscriptionName;
use context::outbox::TopicEvent;

impl Clients {
    /// Closes a producer from the broker's side; false if the topic is not ready.
    pub(crate) fn revoke_producer(
        &mut self,
        key: ProducerKey,
        reason: Option<&str>,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if !path.log.is_ready() {
            return false;
        }
        let event = TopicEvent::ProducerGone { conn: key.conn, producer_id: key.producer_id };
        if let Some(request_id) = self.pending_request_id(key, path) {
            let reason = reason.unwrap_or("the permission to produce was revoked");
            env.out.reject(key.conn, request_id, (ErrorCode::Unauthorized, reason.to_owned()));
            self.remove_producer(key, path, env);
            env.out.notify(event);
            return true; // I2
        }
        send_revoke_reason(key.conn, reason, env);
        self.remove_producer(key, path, env);
        let closed = ClientEvent::ProducerClosed { producer_id: key.producer_id };
        // I1
        path.publishing.queue.close_in_order(key, closed, env);
        env.out.notify(event);
        true
    }

    /// Closes a consumer from the broker's side; false while it has not joined its subscription.
    pub(crate) fn revoke_consumer(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        reason: Option<&str>,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if !path.log.is_ready() || !path.subs.has_consumer(name, key) {
            return false;
        }
        send_revoke_reason(key.conn, reason, env);
        self.close_consumer(name, key, path, env);
        env.out.close_consumer(key);
        true
    }
}
