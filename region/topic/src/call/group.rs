//! A request to the coordinator of consumer groups, and the response to it.

use api::event::ClientEvent;
use api::group::{GroupError, GroupRequest, GroupResponse};
use api::requester::Requester;
use context::outbox::Outbox;
use groups::Outcome;
use tenancy::OwnedCaller;

/// A request whose sender may use the group.
#[derive(Debug)]
pub struct GroupCall {
    pub requester: Requester,
    pub request: GroupRequest,
    /// For the permissions on topics and groups that only the coordinator knows.
    pub caller: Option<OwnedCaller>,
}

impl GroupCall {
    pub fn fail(&self, error: GroupError, out: &mut Outbox) {
        respond(self.requester, Err(error), out);
    }
}

pub fn respond(requester: Requester, outcome: Outcome, out: &mut Outbox) {
    match requester {
        Requester::Client { conn, request_id } => {
            out.emit(conn, ClientEvent::Group(Box::new(GroupResponse { request_id, outcome })));
        }
        Requester::Admin(id) => super::kafka_admin::reply_for_group(id, outcome, out),
    }
}
