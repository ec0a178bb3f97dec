//! The channel through which other threads send inputs to the node thread.

use crate::inbox::Inbox;
use crate::write_buffer::WriteBuffer;
use admin::{HttpRequest, HttpResponse};
use api::client::ConnInfo;
use api::io::ConnId;
use api::remote::RemoteId;
use api::request::ClientRequest;
use base::NodeId;
use node::Input;
use peer::FramePermit as PeerPermit;
use quic::FramePermit;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};
use wire::frame::RawFrame;

/// Inputs that may wait for the node; each connection has at most a few of them at a time.
const INPUTS_MAX: usize = 4096;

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
        /// Released once the node has handled the frames, which limits how far a reader can run ahead of a pause.
        permit: OwnedSemaphorePermit,
    },
    ApiClientOpened {
        conn: ConnId,
        info: ConnInfo,
        inbox: Arc<Inbox>,
    },
    /// Opens a remote session on `owner`. `guard` is dropped when the session has ended.
    RemoteOpened {
        id: RemoteId,
        owner: NodeId,
        guard: mpsc::Sender<()>,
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
    Shutdown,
}

/// The sending side of the node thread's input channel.
#[derive(Clone, Debug)]
pub(crate) struct NodeHandle {
    inputs: mpsc::Sender<ShardInput>,
}

/// The node thread has exited.
#[derive(Debug)]
pub(crate) struct NodeGone;

impl NodeHandle {
    pub(crate) fn channel() -> (Self, mpsc::Receiver<ShardInput>) {
        let (inputs, receiver) = mpsc::channel(INPUTS_MAX);
        (Self { inputs }, receiver)
    }

    /// Whether the node thread has exited.
    pub(crate) fn is_gone(&self) -> bool {
        self.inputs.is_closed()
    }

    /// Runs a job on a blocking thread of the pool, and sends its result to the node.
    pub(crate) fn run_job(&self, job: api::job::Job, pool: &tokio::runtime::Handle) {
        let inputs = self.inputs.clone();
        // An error means that the process is exiting.
        pool.spawn_blocking(move || drop(inputs.blocking_send(ShardInput::Node(node::Input::JobDone(job.run())))));
    }

    /// Waits for channel capacity, which applies backpressure to the sender.
    pub(crate) async fn send(&self, input: ShardInput) -> Result<(), NodeGone> {
        self.inputs.send(input).await.map_err(|_| NodeGone)
    }

    /// For threads outside of a runtime.
    pub(crate) fn send_blocking(&self, input: ShardInput) {
        // An error means that the process is exiting.
        let _ = self.inputs.blocking_send(input);
    }
}
