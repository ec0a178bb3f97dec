//! Driver for one HTTP or WebSocket client: runs its session and connects it to the node.

use super::legacy_relay::RelayCommand;
use super::remotes::Remotes;
use crate::clock::Clock;
use crate::inbox::{Inbox, InboxItem};
use crate::node_handle::{NodeGone, NodeHandle, ShardInput};
use api::client::ConnInfo;
use api::io::{ClientInput, ConnId};
use api::request::ClientRequest;
use base::Effects;
use bytes::Bytes;
use http_protocol::{Effect, Request, RequestParams, Session, SessionEnd};
use node::Input;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::timeout;
use wire::frame::FrameLimits;

/// Timeout for releasing a client's resources before the close message, and for sending that message.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a disconnected client's requests are still processed: as long as a moving topic may be unavailable.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);

/// RFC 6455 §7.4.1.
const TOO_LARGE: u16 = 1009;

/// A message to an established client.
#[derive(Debug)]
pub(super) enum OutMessage {
    Text(String),
    /// Closes the stream with a WebSocket close code.
    Close {
        code: u16,
        reason: String,
    },
}

/// A message from an established client.
#[derive(Debug)]
pub(super) enum InMessage {
    Message(Bytes),
    /// Its frames cannot be read, or are too large.
    Invalid(String),
}

/// An action that the session requests from the HTTP layer.
#[derive(Debug)]
pub(super) enum SessionEvent {
    Begin,
    Fetch,
    End(SessionEnd),
}

/// A client's session and its channels to the nodes.
#[derive(Debug)]
pub(super) struct Client {
    conn: ConnId,
    node: NodeHandle,
    clock: Clock,
    inbox: Arc<Inbox>,
    session: Session,
    fx: Effects<Effect>,
    /// Requests for this node, held back while the client is paused.
    requests: Vec<ClientRequest>,
    consumed_bytes: u64,
    remotes: Remotes,
    /// The nodes that have paused the client, by index.
    paused_by: BTreeSet<usize>,
    event: Option<SessionEvent>,
    /// `ConnClosed` was sent to the node.
    is_disconnected: bool,
}

impl Client {
    pub(super) async fn open(
        (conn, info): (ConnId, ConnInfo),
        node: NodeHandle,
        clock: Clock,
        limits: FrameLimits,
        request: &Request,
        params: RequestParams,
    ) -> Result<Self, NodeGone> {
        let inbox = Inbox::new();
        node.send(ShardInput::ApiClientOpened { conn, info, inbox: Arc::clone(&inbox) }).await?;
        let mut fx = Effects::new();
        let session = Session::open(clock.now(), request, params, &mut fx);
        let (requests, remotes) = (Vec::new(), Remotes::new(conn, node.clone(), Arc::clone(&inbox), limits));
        let (consumed_bytes, paused_by, event, is_disconnected) = (0, BTreeSet::new(), None, false);
        Ok(Self {
            conn,
            node,
            clock,
            inbox,
            session,
            fx,
            requests,
            consumed_bytes,
            remotes,
            paused_by,
            event,
            is_disconnected,
        })
    }

    /// Releases the client's resources on this and other nodes, after they have processed its requests.
    pub(super) async fn close(mut self) {
        let _ = timeout(DRAIN_TIMEOUT, self.disconnect()).await;
    }

    /// Releases the client's unacknowledged messages, name and slot. A connected client gets the close message afterwards, so
    /// that it finds them free when it reconnects. The wait is limited.
    pub(super) async fn disconnect_before_close(&mut self) {
        let _ = timeout(CLOSE_TIMEOUT, self.disconnect()).await;
    }

    async fn disconnect(&mut self) {
        if !self.is_disconnected {
            // The node is gone only when the process exits.
            let _ = self.node.send(ShardInput::ConnClosed { conn: self.conn }).await;
            self.is_disconnected = true;
        }
        self.remotes.finish().await;
    }

    pub(super) fn handle_body(&mut self, body: Bytes) {
        self.session.handle_body(self.clock.now(), body, &mut self.fx);
    }

    /// Runs the session until it requests an action from the HTTP layer.
    pub(super) async fn next_event(&mut self) -> Result<SessionEvent, NodeGone> {
        loop {
            self.flush().await?;
            if let Some(event) = self.event.take() {
                return Ok(event);
            }
            let (inbox, clock, deadline) = (Arc::clone(&self.inbox), self.clock, self.session.next_deadline());
            tokio::select! {
                item = inbox.next() => self.handle_inbox_item(item),
                () = clock.sleep_until(deadline) => self.session.on_deadline(clock.now(), &mut self.fx),
            }
        }
    }

    /// Serves an established client until it closes. `incoming` ends when the client disconnects.
    pub(super) async fn serve(
        &mut self,
        to: mpsc::Sender<OutMessage>,
        incoming: mpsc::Receiver<InMessage>,
    ) -> Result<(), NodeGone> {
        let end = self.run(&to, incoming).await?;
        self.disconnect_before_close().await;
        if let Some((code, reason)) = end {
            let _ = timeout(CLOSE_TIMEOUT, to.send(OutMessage::Close { code, reason })).await;
        }
        Ok(())
    }

    /// Returns the close code and reason, if the client is still connected.
    async fn run(
        &mut self,
        to: &mpsc::Sender<OutMessage>,
        mut incoming: mpsc::Receiver<InMessage>,
    ) -> Result<Option<(u16, String)>, NodeGone> {
        let mut is_sending = false;
        let end = loop {
            self.flush().await?;
            if let Some(SessionEvent::End(end)) = self.event.take() {
                return Ok(Some(match end {
                    SessionEnd::Close { code, reason } => (code, reason),
                    SessionEnd::Response(response) => (1011, response.body),
                }));
            }
            let (inbox, clock, deadline) = (Arc::clone(&self.inbox), self.clock, self.session.next_deadline());
            tokio::select! {
                item = inbox.next() => self.handle_inbox_item(item),
                permit = to.reserve(), if is_sending || self.session.has_text() => {
                    let Ok(permit) = permit else { break None };
                    let text = self.session.next_text(clock.now(), &mut self.fx);
                    is_sending = text.is_some();
                    if let Some(text) = text {
                        permit.send(OutMessage::Text(text));
                    }
                    // A fast client must not starve other tasks.
                    tokio::task::consume_budget().await;
                }
                incoming = incoming.recv(), if self.paused_by.is_empty() && self.session.may_read() => match incoming {
                    Some(InMessage::Message(message)) => self.session.handle_message(clock.now(), &message, &mut self.fx),
                    Some(InMessage::Invalid(reason)) => break Some((TOO_LARGE, reason)),
                    None => break None,
                },
                () = to.closed() => break None,
                () = clock.sleep_until(deadline) => self.session.on_deadline(clock.now(), &mut self.fx),
            }
        };
        // Ignore any input after an invalid message.
        let incoming = Some(incoming).filter(|_| end.is_none());
        timeout(DRAIN_TIMEOUT, self.drain(incoming)).await.unwrap_or(Ok(()))?;
        Ok(end)
    }

    /// Processes what a client sent before it disconnected, above all acknowledgements.
    async fn drain(&mut self, mut incoming: Option<mpsc::Receiver<InMessage>>) -> Result<(), NodeGone> {
        self.session.handle_disconnect();
        loop {
            self.flush().await?;
            // Discard responses, which makes room for more input.
            while self.session.has_text() && self.session.next_text(self.clock.now(), &mut self.fx).is_some() {}
            let is_done = incoming.is_none() && self.paused_by.is_empty() && self.session.is_drained();
            if self.event.is_some() || is_done {
                return self.flush().await;
            }
            let (inbox, clock, deadline) = (Arc::clone(&self.inbox), self.clock, self.session.next_deadline());
            tokio::select! {
                item = inbox.next() => self.handle_inbox_item(item),
                received = next_incoming(&mut incoming), if self.paused_by.is_empty() && self.session.may_read() => match received {
                    Some(InMessage::Message(message)) => self.session.handle_message(clock.now(), &message, &mut self.fx),
                    Some(InMessage::Invalid(_)) | None => incoming = None,
                },
                () = clock.sleep_until(deadline) => self.session.on_deadline(clock.now(), &mut self.fx),
            }
        }
    }

    fn handle_inbox_item(&mut self, item: InboxItem) {
        match item {
            InboxItem::Event(node, event) => self.session.handle_event(self.clock.now(), node, event, &mut self.fx),
            InboxItem::Paused(node) => _ = self.paused_by.insert(node),
            InboxItem::Resumed(node) => _ = self.paused_by.remove(&node),
            InboxItem::NodeLost(node, reason) => {
                self.paused_by.remove(&node);
                self.remotes.remove(node);
                self.session.handle_node_lost(self.clock.now(), node, &reason, &mut self.fx)
            }
            InboxItem::Closed(reason) => self.session.abort(&reason, &mut self.fx),
        }
    }

    /// Executes the session's effects.
    async fn flush(&mut self) -> Result<(), NodeGone> {
        for effect in self.fx.take() {
            match effect {
                Effect::Connect { node, route } => self.remotes.connect(node, route).await?,
                Effect::Request { node: http_protocol::LOCAL_NODE, request } => self.requests.push(request),
                Effect::Request { node, request } => self.remotes.send(node, RelayCommand::Request(request)).await?,
                Effect::Consumed { node: http_protocol::LOCAL_NODE, bytes } => self.consumed_bytes += bytes,
                Effect::Consumed { node, bytes } => self.remotes.send(node, RelayCommand::Consumed(bytes)).await?,
                Effect::Begin => self.event = Some(SessionEvent::Begin),
                Effect::ReadBody => self.event = Some(SessionEvent::Fetch),
                Effect::SessionEnd(end) => self.event = Some(SessionEvent::End(end)),
            }
        }
        let conn = self.conn;
        if !self.requests.is_empty() && !self.paused_by.contains(&http_protocol::LOCAL_NODE) {
            let requests = std::mem::take(&mut self.requests);
            self.node.send(ShardInput::Requests { conn, requests }).await?;
        }
        if self.consumed_bytes > 0 {
            let bytes = std::mem::take(&mut self.consumed_bytes);
            self.node.send(ShardInput::Node(Input::Client(ClientInput::Written { conn, bytes }))).await?;
        }
        Ok(())
    }
}

/// The client's next message; pending forever without a receiver.
async fn next_incoming(incoming: &mut Option<mpsc::Receiver<InMessage>>) -> Option<InMessage> {
    match incoming {
        Some(incoming) => incoming.recv().await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests;
