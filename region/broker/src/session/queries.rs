//! Consumer queries: last message id and consumer stats.

use crate::broker::Broker;
use api::event::{ClientEvent, ErrorCode};
use api::io::ConnId;
use base::Now;

impl Broker {
    pub(crate) fn on_last_message_id(&mut self, now: Now, conn: ConnId, request_id: u64, consumer_id: u64) {
        if let Some(text) = self.last_message_error(conn, consumer_id) {
            return self.out.reject(conn, request_id, (ErrorCode::NotAllowed, text));
        }
        let handled = self.with_consumer(now, conn, consumer_id, |topic, name, key, env| {
            topic.handle_last_message(key, request_id, name, env);
        });
        if handled.is_none() {
            let text = format!("Consumer not found: id {consumer_id}");
            self.out.reject(conn, request_id, (ErrorCode::Invalid, text));
        }
    }

    pub(crate) fn on_consumer_stats(&mut self, now: Now, conn: ConnId, request_id: u64, consumer_id: u64) {
        let report =
            self.with_consumer(now, conn, consumer_id, |topic, name, key, _| topic.consumer_stats(name, key, now));
        let own = || self.non_persistent_consumer_stats(now, conn, consumer_id);
        let outcome = report.flatten().or_else(own).map(Box::new);
        let outcome =
            outcome.ok_or_else(|| (ErrorCode::ConsumerNotFound, format!("Consumer not found: id {consumer_id}")));
        self.out.emit(conn, ClientEvent::ConsumerStats { request_id, outcome });
    }
}
