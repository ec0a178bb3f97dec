//! The broker session that stands for an SQL connection.
//!
//! It carries no queries. Through it the connection counts for its tenant's quotas and memory, and is closed by a suspension or on a
//! full shard, as on every other port.

use crate::node_handle::NodeHandle;
use admin::{HttpRequest, Scheme};
use api::client::ConnInfo;
use api::event::{ClientEvent, ErrorCode};
use api::io::ConnId;
use api::request::{ClientRequest, Credentials};
use base::NamespaceName;
use node::tasks::{Inbox, InboxItem, LOCAL, ShardCall};
use postgres_wire::{Error, sql_state};
use std::sync::Arc;

/// Dropping it closes the session.
pub(super) struct Admission {
    node: NodeHandle,
    conn: ConnId,
    inbox: Arc<Inbox>,
}

impl Admission {
    /// # Errors
    /// The broker refuses the connection.
    pub(super) async fn request(
        node: &NodeHandle,
        conn: ConnId,
        caller: &HttpRequest,
        namespace: NamespaceName,
    ) -> Result<Self, Error> {
        let certificate = caller.tls_common_name.clone();
        let (method, data) = auth::http_credentials(caller.authorization.as_deref(), certificate.is_some())
            .map_err(|error| Error::new(sql_state::INVALID_PASSWORD, error))?;
        let credentials = Credentials {
            method: method.to_owned(),
            data: data.into(),
            namespace: Some(namespace),
            ..Credentials::default()
        };
        let tls = caller.scheme == Scheme::Https;
        let info = ConnInfo { peer: caller.peer.clone(), tls_common_name: certificate, tls, listener: None };

        let admission = Self { node: node.clone(), conn, inbox: Inbox::new() };
        admission.call(ShardCall::Open { conn, info, inbox: Arc::clone(&admission.inbox) }).await?;
        admission.send(ClientRequest::Authenticate(Box::new(credentials))).await?;
        admission.wait_for(|event| matches!(event, ClientEvent::Connected)).await?;
        // A quota refuses the connection right after its login, and so before this response.
        admission.send(ClientRequest::Ping).await?;
        admission.wait_for(|event| matches!(event, ClientEvent::Pong)).await?;
        Ok(admission)
    }

    /// Returns once the broker has closed the session.
    pub(super) async fn ended(&self) -> Error {
        loop {
            if let Err(error) = self.next_event().await {
                return error;
            }
        }
    }

    async fn wait_for(&self, is_awaited: fn(&ClientEvent) -> bool) -> Result<(), Error> {
        while !is_awaited(&self.next_event().await?) {}
        Ok(())
    }

    async fn next_event(&self) -> Result<ClientEvent, Error> {
        let event = loop {
            match self.inbox.next().await {
                InboxItem::Event(_, ClientEvent::ConnectionError { code, text }) => return Err(refusal(code, text)),
                InboxItem::Event(_, event) => break event,
                InboxItem::Closed(reason) => return Err(Error::unavailable(reason)),
                _ => (),
            }
        };
        self.call(ShardCall::consumed(self.conn, LOCAL, event.bytes())).await?;
        if matches!(event, ClientEvent::Ping) {
            self.send(ClientRequest::Pong).await?;
        }
        Ok(event)
    }

    async fn send(&self, request: ClientRequest) -> Result<(), Error> {
        self.call(ShardCall::Requests { conn: self.conn, requests: vec![request] }).await
    }

    async fn call(&self, call: ShardCall) -> Result<(), Error> {
        self.node.call(call).await.map_err(|_| Error::unavailable("the node is stopping; connect again"))
    }
}

impl Drop for Admission {
    fn drop(&mut self) {
        self.node.close(self.conn);
    }
}

fn refusal(code: ErrorCode, text: String) -> Error {
    let state = match code {
        ErrorCode::Unauthenticated => sql_state::INVALID_PASSWORD,
        ErrorCode::Unauthorized => sql_state::INSUFFICIENT_PRIVILEGE,
        _ => sql_state::TOO_MANY_CONNECTIONS,
    };
    Error::new(state, text)
}
