//! The effects of the admin API.

use crate::{HttpId, HttpResponse};
use api::admin_command::AdminCommand;
use api::io::AdminId;
use api::job::Job;
use api::tenant_view::ReadJob;
use auth::AuditEvent;
use base::{NodeId, RequestId};
use bytes::Bytes;
use meta_api::MetaRequest;
use offload::StoreRequest;

/// The sender of a peer request, and the request's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Requester {
    pub node: NodeId,
    /// Incarnation of the requesting node.
    pub incarnation: u64,
    pub id: u64,
}

/// An effect of the admin API.
#[derive(Debug)]
pub enum AdminEffect {
    Reply {
        id: HttpId,
        response: HttpResponse,
    },
    Meta {
        id: RequestId,
        request: MetaRequest,
    },
    Store {
        id: RequestId,
        request: StoreRequest,
    },
    Broker {
        id: AdminId,
        command: AdminCommand,
    },
    /// A request to another node of the region; the response echoes `id`.
    PeerRequest {
        to: NodeId,
        id: u64,
        content: Bytes,
    },
    PeerResponse {
        to: Requester,
        content: Bytes,
    },
    /// For the thread pool; the result goes to `AdminApi::handle_job`.
    Job(Job),
    /// Likewise, with the data that the I/O layer holds of tenants.
    Read(ReadJob),
    /// For the audit log.
    Audit(Box<AuditEvent>),
    /// For the server log.
    Warn {
        text: String,
    },
    /// The region can do without this node, which has asked to stop.
    Stop,
}
