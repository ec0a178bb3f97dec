//! What a task sends to its shard.

use super::inbox::{Inbox, LOCAL};
use crate::relay::RelayInput;
use crate::route::Input;
use admin::HttpRequest;
use api::client::ConnInfo;
use api::io::{ClientInput, ConnId};
use api::remote::{RemoteId, RemoteInput};
use api::request::ClientRequest;
use base::NodeId;
use std::sync::Arc;

/// A message from a task to a shard. The calls of one task must arrive in order.
#[derive(Debug)]
pub enum ShardCall {
    /// For `Inboxes::open`.
    Open {
        conn: ConnId,
        info: ConnInfo,
        inbox: Arc<Inbox>,
    },
    /// For `Inboxes::open_remote`.
    OpenRemote {
        id: RemoteId,
        owner: NodeId,
    },
    /// For `Inboxes::close`.
    Close {
        conn: ConnId,
    },
    /// For [`ShardCall::for_each_input`].
    Requests {
        conn: ConnId,
        requests: Vec<ClientRequest>,
    },
    /// A request to the admin API. Its response goes to `inbox`, with this id.
    Admin {
        id: u64,
        request: Box<HttpRequest>,
        inbox: Arc<Inbox>,
    },
    Input(Input),
}

impl ShardCall {
    /// Passes on the inputs of [`Self::Requests`]. Publishes form one batch; any other request has a step's budget to itself.
    pub fn for_each_input(conn: ConnId, requests: Vec<ClientRequest>, mut handle: impl FnMut(Input)) {
        if requests.len() > 1 && requests.iter().all(|request| matches!(request, ClientRequest::Publish(_))) {
            return handle(Input::Client(ClientInput::Requests { conn, requests }));
        }
        requests.into_iter().for_each(|request| handle(Input::Client(ClientInput::Request { conn, request })));
    }

    /// A request on the local or remote session with this index.
    pub(super) fn request(conn: ConnId, index: usize, request: ClientRequest) -> Self {
        match index {
            LOCAL => Self::Requests { conn, requests: vec![request] },
            _ => Self::remote(conn, index, RemoteInput::Request(request)),
        }
    }

    /// Returns the bytes of consumed events to the window of a session.
    pub fn consumed(conn: ConnId, index: usize, bytes: u64) -> Self {
        match index {
            LOCAL => Self::Input(Input::Client(ClientInput::Written { conn, bytes })),
            _ => Self::remote(conn, index, RemoteInput::Consumed(bytes)),
        }
    }

    pub(super) fn remote(conn: ConnId, index: usize, input: RemoteInput) -> Self {
        Self::Input(Input::Relay(RelayInput::Client { id: RemoteId { conn, index }, input }))
    }
}
