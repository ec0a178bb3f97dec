//! The outbound link to one node: connect, monitor, reconnect.
//!
//! **States**  waiting (this node has no id yet, or backoff), dialing, up.
//!
//! A link has both of its connections or neither. Control sends pings and calls and receives pongs and responses; bulk sends
//! frames. A node is down after `silence_max` without data on the control connection, or immediately when the remote host closes
//! a connection.
//!
//! **Invariants**
//! - I3  `Up` and `Down` of a node alternate, except for a second `Down` when a refused connection follows a timeout.

use crate::peer::calls::PendingCalls;
use crate::peer::config::Hello;
use crate::peer::dial::{DialError, Dialled, dial, handshake_request};
use crate::peer::event::{CallError, Chunks, FrameKind, PeerEvent, PeerStatus, SendOutcome};
use crate::peer::frame::{Header, Shards};
use crate::peer::handshake::{ConnectionKind, rejection_reason};
use crate::peer::peer_state::PeerState;
use crate::peer::reader::{ActivityTracker, FrameReader, ReadError};
use crate::peer::send_queue::SendQueue;
use crate::peer::shared::Shared;
use base::{Backoff, NodeId};
use bytes::Bytes;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior};

/// The control and bulk connections of an established link.
pub(crate) struct ActiveConnection {
    hello: Hello,
    control: SendQueue,
    bulk: SendQueue,
    calls: Arc<PendingCalls>,
    activity: Arc<ActivityTracker>,
    rtt_us: AtomicU64,
    frame_bytes_max: u32,
}

impl ActiveConnection {
    /// Queues a frame, which is written at the next [`Self::flush`] at the latest.
    pub(crate) fn queue(&self, kind: FrameKind, shards: Shards, body: Chunks) -> SendOutcome {
        if shards != Shards::FIRST && !self.hello.supports_shards {
            return SendOutcome::Down;
        }
        if body.len() > self.frame_bytes_max as usize {
            return SendOutcome::TooLarge;
        }
        self.bulk.queue(Header::Data(kind, shards), body)
    }

    /// See [`SendQueue::flush`].
    pub(crate) fn flush(&self, inline: bool) {
        self.bulk.flush(inline);
    }

    pub(crate) async fn call(&self, bytes: Bytes, timeout: Duration) -> Result<Bytes, CallError> {
        let size = bytes.len();
        let max = self.frame_bytes_max;
        if size > max as usize {
            return Err(CallError::TooLarge { size, max });
        }
        let mut call = self.calls.register()?;
        match self.control.push(Header::Call(call.id), bytes.into()) {
            SendOutcome::Queued => (),
            SendOutcome::Full | SendOutcome::TooLarge => return Err(CallError::Full),
            SendOutcome::Down => return Err(CallError::Down),
        }
        tokio::time::timeout(timeout, call.response()).await.unwrap_or(Err(CallError::Timeout(timeout)))
    }

    fn close(&self) {
        self.control.close();
        self.bulk.close();
        self.calls.close();
    }
}

/// Link state shared with the endpoint. The locks guard single assignments and are never held across an await.
pub(crate) struct LinkState {
    pub(crate) node: NodeId,
    peer: Arc<PeerState>,
    /// The address to dial; the link ends when the node is removed.
    pub(crate) address: watch::Sender<String>,
    current: Mutex<Option<Arc<ActiveConnection>>>,
    /// The reason why there is no connection.
    reason: Mutex<Option<String>>,
}

impl LinkState {
    pub(crate) fn new(node: NodeId, peer: Arc<PeerState>, address: watch::Sender<String>) -> Self {
        Self { node, peer, address, current: Mutex::default(), reason: Mutex::default() }
    }

    pub(crate) fn current(&self) -> Option<Arc<ActiveConnection>> {
        lock(&self.current).clone()
    }

    pub(crate) fn status(&self) -> PeerStatus {
        let current = self.current();
        PeerStatus {
            node: self.node,
            address: self.address.borrow().clone(),
            hello: current.as_ref().map(|current| current.hello.clone()),
            reason: lock(&self.reason).clone(),
            rtt_us: current.as_ref().map_or(0, |current| current.rtt_us.load(Ordering::Relaxed)),
            queued_bytes: current.map_or(0, |current| current.control.queued_bytes() + current.bulk.queued_bytes()),
            sent_bytes: self.peer.sent_bytes.load(Ordering::Relaxed),
            received_bytes: self.peer.received_bytes.load(Ordering::Relaxed),
        }
    }
}

/// Why the connections ended.
struct Disconnect {
    reason: String,
    refused: bool,
}

impl Disconnect {
    fn other(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), refused: false }
    }

    fn socket(error: &io::Error) -> Self {
        let gone = [
            io::ErrorKind::UnexpectedEof,
            io::ErrorKind::ConnectionReset,
            io::ErrorKind::ConnectionAborted,
            io::ErrorKind::BrokenPipe,
        ];
        Self { reason: format!("the connection was lost ({error})"), refused: gone.contains(&error.kind()) }
    }
}

impl From<ReadError> for Disconnect {
    fn from(end: ReadError) -> Self {
        match end {
            ReadError::Closed => Self::other("the other node closed the connection"),
            ReadError::Socket(error) => Self::socket(&error),
            ReadError::Protocol(reason) => Self::other(reason),
        }
    }
}

/// The task that maintains the link to one node.
pub(crate) struct Link {
    shared: Arc<Shared>,
    state: Arc<LinkState>,
    address: watch::Receiver<String>,
    hello: watch::Receiver<Arc<Hello>>,
    /// Attempts that failed since the last connection.
    failures: u32,
    /// I3: `refused` of the last `Down` emitted since the last `Up`, if any.
    reported_down: Option<bool>,
}

impl Link {
    pub(crate) fn new(shared: Arc<Shared>, state: Arc<LinkState>, address: watch::Receiver<String>) -> Self {
        let hello = shared.hello.subscribe();
        Self { shared, state, address, hello, failures: 0, reported_down: None }
    }

    /// Runs until `canceled` becomes true.
    pub(crate) async fn run(mut self, mut canceled: watch::Receiver<bool>) {
        tokio::select! {
            () = self.reconnect_loop() => (),
            _ = canceled.wait_for(|canceled| *canceled) => (),
        }
        let current = lock(&self.state.current).take();
        if let Some(current) = current {
            current.close();
            self.emit_down(Disconnect::other("the node is no longer a member of this region"));
        }
    }

    async fn reconnect_loop(&mut self) {
        loop {
            let address = self.address.borrow_and_update().clone();
            let hello = Arc::clone(&self.hello.borrow_and_update());
            if hello.node.is_none() {
                lock(&self.state.reason).replace("this node has not joined yet".to_owned());
                let _ = self.hello.changed().await;
                continue;
            }
            match self.connect(&address).await {
                Ok((control, bulk)) => {
                    self.failures = 0;
                    let disconnect = self.serve(control, bulk).await;
                    self.emit_down(disconnect);
                }
                Err(DialError { reason, refused, .. }) => {
                    self.emit_down(Disconnect { reason, refused });
                    self.back_off().await;
                }
            }
        }
    }

    /// Opens both connections of a new session.
    async fn connect(&self, address: &str) -> Result<(Dialled, Dialled), DialError> {
        let session = self.shared.next_session();
        let opening = |kind| handshake_request(&self.shared, kind, session, Some(self.state.node));
        let control = dial(&self.shared, address, &opening(ConnectionKind::Control)).await?;
        let bulk = dial(&self.shared, address, &opening(ConnectionKind::Bulk)).await?;
        Ok((control, bulk))
    }

    /// Waits before the next attempt; a peer restart or a new address or hello ends the wait.
    async fn back_off(&mut self) {
        let limits = &self.shared.limits;
        let pause = Backoff::new(limits.backoff_min, limits.backoff_max).record_failure(&mut self.failures);
        tokio::select! {
            () = tokio::time::sleep(pause) => (),
            () = self.state.peer.restarted.notified() => self.failures = 0,
            _ = self.address.changed() => self.failures = 0,
            _ = self.hello.changed() => self.failures = 0,
        }
    }

    /// Uses two connections until one of them ends.
    async fn serve(&mut self, control: Dialled, bulk: Dialled) -> Disconnect {
        let limits = &self.shared.limits;
        let Dialled { reader, hello } = control;
        let outbox = || SendQueue::new(limits.queue_bytes_max, Arc::clone(&self.state.peer.sent_bytes));
        let current = Arc::new(ActiveConnection {
            hello: hello.clone(),
            control: outbox(),
            bulk: outbox(),
            calls: PendingCalls::new(limits.calls_max),
            activity: Arc::clone(reader.activity()),
            rtt_us: AtomicU64::new(0),
            frame_bytes_max: limits.frame_bytes_max,
        });
        current.activity.record();
        let sockets = [Arc::clone(reader.socket()), Arc::clone(bulk.reader.socket())];
        let mut tasks = JoinSet::new();
        for (kind, socket) in [ConnectionKind::Control, ConnectionKind::Bulk].into_iter().zip(&sockets) {
            let current = Arc::clone(&current);
            let socket = Arc::clone(socket);
            tasks.spawn(async move {
                let outbox = if kind == ConnectionKind::Control { &current.control } else { &current.bulk };
                Disconnect::socket(&outbox.write_to(&socket).await)
            });
        }
        tasks.spawn(read_control(Arc::clone(&self.shared), Arc::clone(&self.state), Arc::clone(&current), reader));
        tasks.spawn(read_bulk(bulk.reader));
        // Publish the connection before `Up`, so that the owner can send immediately.
        lock(&self.state.current).replace(Arc::clone(&current));
        lock(&self.state.reason).take();
        self.reported_down = None;
        let node = self.state.node;
        tracing::info!(node = node.0, address = %hello.address, incarnation = hello.incarnation, "node connected");
        self.shared.emit(PeerEvent::Up { node, hello });
        let disconnect = tokio::select! {
            Some(ended) = tasks.join_next() => {
                ended.unwrap_or_else(|error| Disconnect::other(format!("a task of the connection failed: {error}")))
            }
            disconnect = ping_loop(&self.shared, node, &current) => disconnect,
            _ = self.address.changed() => Disconnect::other("its address changed"),
            _ = self.hello.changed() => Disconnect::other("this node's hello changed"),
        };
        lock(&self.state.current).take();
        current.close();
        tasks.shutdown().await;
        sockets.iter().for_each(|socket| socket.send_close_notify());
        disconnect
    }

    fn emit_down(&mut self, disconnect: Disconnect) {
        let Disconnect { reason, refused } = disconnect;
        let changed = lock(&self.state.reason).replace(reason.clone()).is_none_or(|before| before != reason);
        let node = self.state.node;
        if changed && base::error_text::is_still_joining(&reason) {
            tracing::info!(node = node.0, reason, "node not connected yet");
        } else if changed {
            tracing::warn!(node = node.0, refused, reason, "node disconnected");
        }
        // I3
        if self.reported_down.is_none_or(|was_refused| refused && !was_refused) {
            self.reported_down = Some(refused);
            self.shared.emit(PeerEvent::Down { node, reason, refused });
        }
    }
}

/// Pings until the node times out or its hello is no longer accepted.
async fn ping_loop(shared: &Shared, node: NodeId, current: &ActiveConnection) -> Disconnect {
    let limits = &shared.limits;
    let mut ticks = tokio::time::interval(limits.ping_interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut ticked = Instant::now();
    loop {
        ticks.tick().await;
        // This process was paused and could not receive, so the silence is not the peer's fault.
        if ticked.elapsed() > limits.silence_max / 2 + limits.ping_interval {
            current.activity.record();
        }
        ticked = Instant::now();
        if current.activity.idle_time() > limits.silence_max {
            return Disconnect::other(format!("node {} was silent for {:?}", node.0, limits.silence_max));
        }
        if let Err(reason) = shared.validate_hello(&current.hello) {
            return Disconnect::other(reason);
        }
        // If the queue is full, its frames act as pings.
        let _ = current.control.push(Header::Ping(current.activity.now_us()), Bytes::new().into());
    }
}

async fn read_control(
    shared: Arc<Shared>,
    state: Arc<LinkState>,
    current: Arc<ActiveConnection>,
    mut reader: FrameReader,
) -> Disconnect {
    loop {
        let (head, body) = match reader.next().await {
            Ok(frame) => frame,
            Err(end) => return end.into(),
        };
        state.peer.received_bytes.fetch_add(body.len() as u64, Ordering::Relaxed);
        match head {
            Header::Pong(sent_us) => {
                let rtt_us = current.activity.now_us().saturating_sub(sent_us);
                current.rtt_us.store(rtt_us, Ordering::Relaxed);
            }
            Header::Response(id) => current.calls.complete(id, Ok(body)),
            Header::Failed(id) => {
                current.calls.complete(id, Err(CallError::Failed(String::from_utf8_lossy(&body).into_owned())));
            }
            Header::Rejected => return Disconnect::other(rejection_reason(&body)),
            Header::Handshake | Header::Accepted | Header::Ping(_) | Header::Call(_) | Header::Data(..) => {
                return Disconnect::other("the other node sent an unexpected frame kind on the control connection");
            }
        }
        shared.record_activity(state.node, &state.peer);
    }
}

/// Waits for the bulk connection to close; the peer sends no data on it.
async fn read_bulk(mut reader: FrameReader) -> Disconnect {
    match reader.next().await {
        Ok((Header::Rejected, body)) => Disconnect::other(rejection_reason(&body)),
        Ok(_) => Disconnect::other("the other node sent data on the one-way bulk connection"),
        Err(end) => end.into(),
    }
}

/// Ignores poisoning: the guarded assignments cannot leave a value inconsistent.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
