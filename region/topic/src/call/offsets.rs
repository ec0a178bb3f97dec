//! A request for a topic's offsets.

use api::event::{BrokerError, ClientEvent};
use api::offsets::{OffsetQuery, Offsets, OffsetsResponse};
use api::requester::Requester;
use context::outbox::Outbox;

/// An authorized [`api::offsets::OffsetsRequest`], or an admin command that runs as one.
#[derive(Clone, Copy, Debug)]
pub struct OffsetsCall {
    pub requester: Requester,
    pub query: OffsetQuery,
}

impl OffsetsCall {
    pub fn respond(self, outcome: Result<Offsets, BrokerError>, out: &mut Outbox) {
        match self.requester {
            Requester::Client { conn, request_id } => {
                out.emit(conn, ClientEvent::Offsets(Box::new(OffsetsResponse { request_id, outcome })));
            }
            Requester::Admin(id) => super::kafka_admin::reply_with_offsets(id, outcome, out),
        }
    }
}
