//! A client's request to the coordinator of consumer groups, and the response to it.

use api::event::ClientEvent;
use api::group::{GroupError, GroupRequest, GroupResponse};
use api::io::ConnId;
use context::outbox::Outbox;
use groups::{Outcome, Requester};
use tenancy::OwnedCaller;

/// A request whose sender may use the group.
#[derive(Debug)]
pub struct GroupCall {
    pub conn: ConnId,
    pub request: GroupRequest,
    /// For the permissions on topics and groups that only the coordinator knows.
    pub caller: Option<OwnedCaller>,
}

impl GroupCall {
    pub fn requester(&self) -> Requester {
        Requester { conn: self.conn, request_id: self.request.request_id }
    }

    pub fn fail(&self, error: GroupError, out: &mut Outbox) {
        respond(self.requester(), Err(error), out);
    }
}

pub fn respond(Requester { conn, request_id }: Requester, outcome: Outcome, out: &mut Outbox) {
    if conn == ConnId::ADMIN {
        return super::kafka_admin::reply_for_group(request_id, outcome, out);
    }
    out.emit(conn, ClientEvent::Group(Box::new(GroupResponse { request_id, outcome })));
}
