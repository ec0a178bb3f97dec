//! A request for a topic's offsets.

use api::event::{BrokerError, ClientEvent};
use api::io::ConnId;
use api::offsets::{OffsetQuery, Offsets, OffsetsResponse};
use context::outbox::Outbox;

/// An authorized [`api::offsets::OffsetsRequest`].
#[derive(Clone, Copy, Debug)]
pub struct OffsetsCall {
    pub conn: ConnId,
    pub request_id: u64,
    pub query: OffsetQuery,
}

impl OffsetsCall {
    pub fn response(self, outcome: Result<Offsets, BrokerError>) -> ClientEvent {
        ClientEvent::Offsets(Box::new(OffsetsResponse { request_id: self.request_id, outcome }))
    }

    pub fn respond(self, outcome: Result<Offsets, BrokerError>, out: &mut Outbox) {
        if self.conn == ConnId::ADMIN {
            return super::kafka_admin::reply_with_offsets(self.request_id, outcome, out);
        }
        out.emit(self.conn, self.response(outcome));
    }
}
