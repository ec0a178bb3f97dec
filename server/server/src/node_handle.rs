//! The channel through which other threads send inputs to the node thread.

use crate::cpu::CpuScheduler;
use crate::metrics::{Encoding, ServerMetrics};
use crate::task;
use crate::write_buffer::WriteBuffer;
use admin::{HttpBody, HttpRequest, HttpResponse};
use api::admin_command::FailureCause;
use api::client::ConnInfo;
use api::io::ConnId;
use api::remote::RemoteId;
use api::request::ClientRequest;
use base::{NodeId, RequestId};
use bytes::Bytes;
use meta_api::MetaResponse;
use net::peer::FramePermit as PeerPermit;
use node::Input;
use node::tasks::{Inbox, InboxItem, ShardCall};
use quic::FramePermit;
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use wire::frame::RawFrame;

/// Inputs that may wait for the node; each connection has at most a few of them at a time.
const INPUTS_MAX: usize = 4096;
/// Callers of [`NodeHandle::send_low_priority`] that may wait for the channel at once.
const LOW_PRIORITY_SENDERS_MAX: usize = 64;

/// An input from another thread to the node thread.
#[derive(Debug)]
pub(crate) enum ShardInput {
    /// Passed to the node unchanged.
    Node(Input),
    /// A frame from another region. Its permit is released once the node has handled it; the link's credit limits it from then
    /// on.
    Region(Input, FramePermit),
    /// A frame from another node of this region; its permit is released likewise.
    Peer(Input, PeerPermit),
    ConnOpened {
        conn: ConnId,
        info: ConnInfo,
        write_buffer: Arc<WriteBuffer>,
    },
    Frames {
        conn: ConnId,
        frames: Vec<RawFrame>,
        /// Released when the node starts to handle the frames, which limits how far a reader can run ahead of a pause.
        permit: OwnedSemaphorePermit,
    },
    ApiClientOpened {
        conn: ConnId,
        info: ConnInfo,
        inbox: Arc<Inbox>,
    },
    /// Opens a remote session on `owner`.
    RemoteOpened {
        id: RemoteId,
        owner: NodeId,
    },
    Requests {
        conn: ConnId,
        requests: Vec<ClientRequest>,
    },
    ConnClosed {
        conn: ConnId,
    },
    Http {
        request: HttpRequest,
        reply: oneshot::Sender<HttpResponse>,
    },
    /// Finds the node that advertises an HTTP address.
    FindAddress {
        address: String,
        reply: oneshot::Sender<Option<broker::AddressOwner>>,
    },
    JobDone(api::job::JobDone, Option<broker::CpuCharge>),
    /// Another shard of this node has left a batch of messages (`shard::siblings`).
    Mailbox,
    Shutdown,
}

impl ShardInput {
    /// A task that requests reports from the admin API passes the `renderer` for them.
    pub(crate) fn of_call(call: ShardCall, renderer: Option<&ServerMetrics>) -> Self {
        match call {
            ShardCall::Open { conn, info, inbox } => Self::ApiClientOpened { conn, info, inbox },
            ShardCall::OpenRemote { id, owner } => Self::RemoteOpened { id, owner },
            ShardCall::Close { conn } => Self::ConnClosed { conn },
            ShardCall::Requests { conn, requests } => Self::Requests { conn, requests },
            ShardCall::Input(input) => Self::Node(input),
            ShardCall::Admin { id, request, inbox } => {
                let (reply, response) = oneshot::channel();
                let renderer = renderer.cloned();
                task::spawn_unnamed(&Handle::current(), async move {
                    let received = receive(response, renderer).await;
                    let (status, body, cause) = received.unwrap_or_else(|| (503, Bytes::new(), FailureCause::Other));
                    inbox.push(InboxItem::AdminResponse { id, status, body, cause });
                });
                Self::Http { request: *request, reply }
            }
        }
    }
}

/// The status, body and cause of a response of the admin API.
async fn receive(
    response: oneshot::Receiver<HttpResponse>,
    renderer: Option<ServerMetrics>,
) -> Option<(u16, Bytes, FailureCause)> {
    let HttpResponse { status, body, cause, .. } = response.await.ok()?;
    let Some(renderer) = renderer.filter(|_| matches!(body, HttpBody::Report(_))) else {
        return Some((status, Bytes::copy_from_slice(body.whole()), cause));
    };
    let rendered = renderer.body(body, Encoding::Identity).await?;
    Some((status, axum::body::to_bytes(rendered, usize::MAX).await.ok()?, cause))
}

/// Sent through the metadata watch, so that it does not overtake the changes that the store has already applied.
pub(crate) enum AfterChanges {
    Response { shard: usize, id: RequestId, response: MetaResponse },
    Notify(oneshot::Sender<()>),
}

/// The sending side of the node thread's input channel.
#[derive(Clone, Debug)]
pub(crate) struct NodeHandle {
    inputs: mpsc::Sender<ShardInput>,
    low_priority: Arc<Semaphore>,
    pub(crate) cpu: Arc<CpuScheduler>,
}

/// The node thread has exited.
#[derive(Debug)]
pub(crate) struct NodeGone;

impl NodeHandle {
    #[cfg(test)]
    pub(crate) fn channel() -> (Self, mpsc::Receiver<ShardInput>) {
        Self::with_scheduler(Arc::default())
    }

    pub(crate) fn with_scheduler(cpu: Arc<CpuScheduler>) -> (Self, mpsc::Receiver<ShardInput>) {
        let (inputs, receiver) = mpsc::channel(INPUTS_MAX);
        (Self { inputs, low_priority: Arc::new(Semaphore::new(LOW_PRIORITY_SENDERS_MAX)), cpu }, receiver)
    }

    /// Whether the node thread has exited.
    pub(crate) fn is_gone(&self) -> bool {
        self.inputs.is_closed()
    }

    /// Waits for channel capacity, which applies backpressure to the sender.
    pub(crate) async fn send(&self, input: ShardInput) -> Result<(), NodeGone> {
        self.inputs.send(input).await.map_err(|_| NodeGone)
    }

    pub(crate) async fn reserve(&self) -> Result<mpsc::Permit<'_, ShardInput>, NodeGone> {
        self.inputs.reserve().await.map_err(|_| NodeGone)
    }

    pub(crate) fn call(&self, call: ShardCall) -> impl Future<Output = Result<(), NodeGone>> {
        self.send(ShardInput::of_call(call, None))
    }

    /// For senders that are very many. A full channel serves its senders in order, so each heartbeat and each response of a
    /// bookie would otherwise wait behind all of them.
    pub(crate) async fn send_low_priority(&self, input: ShardInput) -> Result<(), NodeGone> {
        let _permit = self.low_priority.acquire().await;
        self.send(input).await
    }

    /// Closes a session without waiting. If the channel is full, a task of its own waits, which no timeout of the caller cancels.
    pub(crate) fn close(&self, conn: ConnId) {
        if !self.try_send(ShardInput::ConnClosed { conn }) {
            let node = self.clone();
            task::spawn_unnamed(&Handle::current(), async move {
                // An error means that the process is exiting.
                let _ = node.send_low_priority(ShardInput::ConnClosed { conn }).await;
            });
        }
    }

    /// Returns whether the channel had room.
    pub(crate) fn try_send(&self, input: ShardInput) -> bool {
        self.inputs.try_send(input).is_ok()
    }

    /// For threads outside of a runtime.
    pub(crate) fn send_blocking(&self, input: ShardInput) {
        // An error means that the process is exiting.
        let _ = self.inputs.blocking_send(input);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    #[test]
    fn an_input_overtakes_a_storm_of_closing_clients() {
        let (node, mut inputs) = NodeHandle::channel();
        let close = || Box::pin(node.send_low_priority(ShardInput::ConnClosed { conn: ConnId(1) }));
        let mut waiting: Vec<_> = std::iter::repeat_with(close).take(2 * INPUTS_MAX).collect();
        waiting.retain_mut(|send| send.now_or_never().is_none());
        (0..=LOW_PRIORITY_SENDERS_MAX).for_each(|_| drop(inputs.try_recv().unwrap()));
        assert!(node.send(ShardInput::Shutdown).now_or_never().is_some());
    }
}
