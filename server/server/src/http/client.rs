//! I/O for one HTTP or WebSocket client: runs its task and connects it to the shard.

use super::legacy_relay::LegacyRelays;
use crate::clock::Clock;
use crate::node_handle::{NodeGone, NodeHandle, ShardInput};
use bytes::Bytes;
use http_protocol::SessionEnd;
use node::tasks::http::{CLOSE_TIMEOUT, DRAIN_TIMEOUT, HttpCall, HttpTask, SessionEvent};
use std::collections::VecDeque;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::time::timeout;
use wire::frame::FrameLimits;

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

#[derive(Debug)]
pub(super) struct Client {
    task: HttpTask,
    node: NodeHandle,
    clock: Clock,
    legacy: LegacyRelays,
    /// Calls stay here until their channel has room, so that a cancelled flush loses none.
    unsent: VecDeque<HttpCall>,
    /// The shard has the task's last call.
    is_disconnected: bool,
}

impl Client {
    pub(super) async fn open(
        task: HttpTask,
        node: NodeHandle,
        clock: Clock,
        limits: FrameLimits,
    ) -> Result<Self, NodeGone> {
        let legacy = LegacyRelays::new(Arc::clone(task.inbox()), limits);
        let mut client = Self { task, node, clock, legacy, unsent: VecDeque::new(), is_disconnected: false };
        client.flush().await.map(|()| client)
    }

    /// Releases the client's resources on this and other nodes, after they have processed its requests.
    pub(super) async fn close(mut self) {
        let _ = timeout(DRAIN_TIMEOUT, self.disconnect()).await;
        if !self.is_disconnected {
            self.node.close(self.task.conn());
        }
    }

    /// The same before the client's last response, with a shorter wait.
    pub(super) async fn disconnect_before_close(&mut self) {
        let _ = timeout(CLOSE_TIMEOUT, self.disconnect()).await;
    }

    async fn disconnect(&mut self) {
        if !self.is_disconnected {
            // A stalled relay must not delay the release on this node.
            self.unsent.retain(|call| !matches!(call, HttpCall::Legacy { .. }));
            // The node is gone only when the process exits.
            let _ = self.send_calls().await;
            let _ = self.node.call(self.task.close()).await;
            self.is_disconnected = true;
        }
        self.legacy.finish().await;
        while !self.task.is_released() {
            let item = self.task.inbox().next().await;
            self.task.handle_item(self.clock.now(), item);
        }
    }

    pub(super) fn handle_body(&mut self, body: Bytes) {
        self.task.handle_body(self.clock.now(), body);
    }

    /// Runs the session until it requests an action from the HTTP layer.
    pub(super) async fn next_event(&mut self) -> Result<SessionEvent, NodeGone> {
        loop {
            self.flush().await?;
            if let Some(event) = self.task.take_event() {
                return Ok(event);
            }
            let deadline = self.task.next_deadline();
            let item = self.task.inbox().next();
            tokio::select! {
                item = item => self.task.handle_item(self.clock.now(), item),
                () = self.clock.sleep_until(deadline) => self.task.on_deadline(self.clock.now()),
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
        let clock = self.clock;
        let inbox = Arc::clone(self.task.inbox());
        let mut invalid = None;
        loop {
            let drain_deadline = self.task.drain_deadline();
            tokio::select! {
                biased;
                flushed = self.flush() => flushed?,
                () = to.closed(), if drain_deadline.is_none() => {
                    self.task.handle_disconnect(clock.now());
                    continue;
                }
                () = clock.sleep_until(drain_deadline) => return Ok(invalid),
            }
            let task = &mut self.task;
            match task.take_event() {
                Some(_) if !task.is_connected() => return Ok(invalid),
                Some(SessionEvent::End(SessionEnd::Close { code, reason })) => return Ok(Some((code, reason))),
                Some(SessionEvent::End(SessionEnd::Response(response))) => return Ok(Some((1011, response.body))),
                _ if task.is_drained() => return Ok(invalid),
                _ => (),
            }
            let deadline = task.next_deadline();
            tokio::select! {
                item = inbox.next() => task.handle_item(clock.now(), item),
                Ok(permit) = to.reserve(), if task.wants_to_write() => {
                    if let Some(text) = task.next_text(clock.now()) {
                        permit.send(OutMessage::Text(text));
                    }
                    // A fast client must not starve other tasks.
                    tokio::task::consume_budget().await;
                }
                incoming = incoming.recv(), if task.may_read() => match incoming {
                    Some(InMessage::Message(message)) => task.handle_message(clock.now(), &message),
                    Some(InMessage::Invalid(reason)) => {
                        invalid = Some((TOO_LARGE, reason));
                        task.handle_end_of_input(clock.now());
                    }
                    None => task.handle_end_of_input(clock.now()),
                },
                () = to.closed(), if task.is_connected() => task.handle_disconnect(clock.now()),
                () = clock.sleep_until(deadline) => task.on_deadline(clock.now()),
            }
        }
    }

    async fn flush(&mut self) -> Result<(), NodeGone> {
        self.unsent.extend(self.task.take_calls());
        self.send_calls().await
    }

    async fn send_calls(&mut self) -> Result<(), NodeGone> {
        while let Some(next) = self.unsent.front() {
            if let HttpCall::Legacy { index, .. } = *next {
                let permit = self.legacy.reserve(index).await;
                if let (Some(HttpCall::Legacy { command, .. }), Some(permit)) = (self.unsent.pop_front(), permit) {
                    permit.send(command);
                }
                continue;
            }
            let permit = self.node.reserve().await?;
            match self.unsent.pop_front() {
                Some(HttpCall::Shard(call)) => permit.send(ShardInput::of_call(call, None)),
                Some(HttpCall::ConnectLegacy { index, url }) => self.legacy.connect(index, url),
                _ => (),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
