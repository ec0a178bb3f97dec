//! Inbound connections from other nodes.
//!
//! **States**  unauthenticated (TLS and handshake, limited in number and time), then control, bulk or single call.
//!
//! Pings get pongs, calls go to the call handler, and frames go to the owner with a permit. A newer session of a node closes the
//! older one before its first frame is delivered.

use crate::peer::bulk::BulkReader;
use crate::peer::config::Hello;
use crate::peer::dial::explain;
use crate::peer::event::CallError;
use crate::peer::frame::Header;
use crate::peer::handshake::{self, ConnectionKind, HandshakeRequest, HandshakeResponse, encode, rejection_reason};
use crate::peer::peer_state::PeerState;
use crate::peer::reader::{FrameReader, ReadError};
use crate::peer::send_queue::SendQueue;
use crate::peer::shared::Shared;
use crate::transport::{BufferLimits, Socket, TlsSide};
use base::NodeId;
use bytes::Bytes;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::JoinSet;

/// Buffer limits of the accepting side; its responses are few and small.
const BUFFER_LIMITS: BufferLimits =
    BufferLimits { handshake_bytes_max: 256 * 1024, read_bytes_max: 256 * 1024, ciphertext_bytes_max: 256 * 1024 };
/// A control connection without pings for this many times `silence_max` is closed.
const IDLE_TIMEOUT_FACTOR: u32 = 3;
/// Timeout for a call from a node that may have no id yet.
const SINGLE_CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// A connection whose handshake was accepted.
struct Admitted {
    reader: FrameReader,
    request: HandshakeRequest,
    from: SocketAddr,
}

/// Serves a connection until it closes. `handshake_permit` counts it against the limit of pending handshakes.
pub(crate) async fn serve(
    shared: Arc<Shared>,
    tcp: TcpStream,
    from: SocketAddr,
    handshake_permit: OwnedSemaphorePermit,
) {
    let limit = shared.limits.handshake_timeout;
    let admitted = match tokio::time::timeout(limit, admit(&shared, tcp, from)).await {
        Ok(Ok(admitted)) => admitted,
        Ok(Err((reason, reader))) => {
            shared.log_rejection(from, &reason);
            if let Some(reader) = reader {
                // It keeps its handshake permit, and gets the same timeout again to read the reason.
                let _ = tokio::time::timeout(limit, handshake::send_rejection(*reader, &reason)).await;
            }
            return;
        }
        Err(_) => return shared.log_rejection(from, "the handshake timed out"),
    };
    drop(handshake_permit);
    match (admitted.request.lane, admitted.request.hello.node) {
        (ConnectionKind::Ask, _) => serve_single_call(&shared, admitted).await,
        (ConnectionKind::Control, Some(node)) => control(&shared, node, admitted).await,
        (ConnectionKind::Bulk, Some(node)) => bulk(&shared, node, admitted).await,
        (ConnectionKind::Control | ConnectionKind::Bulk, None) => {
            let reason = "a node that has not joined may only make single calls: it needs a node id first";
            reject(&shared, admitted.reader, from, reason).await;
        }
    }
}

/// Runs the TLS and node handshakes. An error includes the reader if the reason can still be sent to the peer.
async fn admit(
    shared: &Shared,
    tcp: TcpStream,
    from: SocketAddr,
) -> Result<Admitted, (String, Option<Box<FrameReader>>)> {
    let end =
        TlsSide::server(Arc::clone(&shared.server)).map_err(|error| (format!("cannot start TLS: {error}"), None))?;
    let socket = Socket::open(tcp, end, BUFFER_LIMITS).await;
    let socket = socket.map_err(|error| (explain(&error, shared), None))?;
    let mut reader = FrameReader::new(socket, shared.limits.frame_bytes_max);
    let request = match handshake::read_request(&mut reader).await {
        Ok(request) => request,
        Err(ReadError::Protocol(reason)) => return Err((reason, Some(Box::new(reader)))),
        Err(ReadError::Socket(error)) => return Err((explain(&error, shared), None)),
        Err(ReadError::Closed) => return Err(("the peer closed the connection during the handshake".to_owned(), None)),
    };
    let checked = shared.validate_hello(&request.hello).inspect(|()| shared.record_dialer(&request.hello));
    match checked.and_then(|()| handshake::check_target(&shared.hello(), request.to)) {
        Ok(()) => Ok(Admitted { reader, request, from }),
        Err(reason) => Err((reason, Some(Box::new(reader)))),
    }
}

/// Logs the reason, sends it to the peer and closes the connection.
async fn reject(shared: &Shared, reader: FrameReader, from: SocketAddr, reason: &str) {
    shared.log_rejection(from, reason);
    let refusing = handshake::send_rejection(reader, reason);
    let _ = tokio::time::timeout(shared.limits.handshake_timeout, refusing).await;
}

async fn send_accept(shared: &Shared, reader: &FrameReader, plaintext: bool) -> bool {
    let welcome = HandshakeResponse { clear: plaintext, hello: Hello::clone(&shared.hello()) };
    handshake::write_frame(reader.socket(), Header::Accepted, encode(&welcome)).await.is_ok()
}

/// An inbound control connection from a node that has an id.
struct InboundControl<'a> {
    shared: &'a Arc<Shared>,
    node: NodeId,
    peer: Arc<PeerState>,
}

async fn control(shared: &Arc<Shared>, node: NodeId, admitted: Admitted) {
    let Admitted { mut reader, request, from } = admitted;
    let Some(peer) = shared.peer(node) else {
        return reject(shared, reader, from, "too many peer nodes: nodes_max is reached").await;
    };
    let order = (request.hello.incarnation, request.session);
    let Some(mut stop) = peer.open_session(order, request.hello.cookie, &request.hello.address) else {
        let reason = format!("node {} has a newer connection here: this connection or its process is stale", node.0);
        return reject(shared, reader, from, &reason).await;
    };
    let new_conn = InboundControl { shared, node, peer };
    let reason = tokio::select! {
        reason = new_conn.serve_control(&mut reader) => reason,
        _ = stop.changed() => Some(format!("node {} opened a newer connection, or is no longer admitted", node.0)),
    };
    new_conn.peer.close_session(order);
    if let Some(reason) = reason {
        reject(shared, reader, from, &reason).await;
    }
}

async fn bulk(shared: &Arc<Shared>, node: NodeId, admitted: Admitted) {
    let Admitted { reader, request, from } = admitted;
    let order = (request.hello.incarnation, request.session);
    let found = shared.peer(node).and_then(|peer| peer.join_session(order).map(|stop| (peer, stop)));
    let Some((peer, mut stop)) = found else {
        return reject(shared, reader, from, "its control connection is gone: open a new session").await;
    };
    let plaintext = request.clear && !shared.encrypt_bulk;
    let refused = tokio::select! {
        refused = serve_bulk(shared, node, &peer, reader, plaintext) => refused,
        // The dialer learns the reason when the control connection closes.
        _ = stop.changed() => None,
    };
    // Close both connections; the dialer opens a new session.
    peer.close_session(order);
    if let Some((reader, reason)) = refused {
        reject(shared, reader, from, &reason).await;
    }
}

/// Reads until the connection ends. Returns the reader and a reason if this side rejects it. `plaintext`: TLS ends here.
async fn serve_bulk(
    shared: &Arc<Shared>,
    node: NodeId,
    peer: &Arc<PeerState>,
    mut reader: FrameReader,
    plaintext: bool,
) -> Option<(FrameReader, String)> {
    let read_guard = peer.bulk.read_lock().await; // PeerState I2
    if plaintext && !reader.switch_to_plaintext() {
        return Some((reader, "the peer sent data before the handshake was accepted".to_owned()));
    }
    if !send_accept(shared, &reader, plaintext).await {
        return None;
    }
    BulkReader::new(Arc::clone(shared), node, Arc::clone(peer), reader, read_guard).serve().await
}

impl InboundControl<'_> {
    /// Reads and responds until the connection ends. Returns the reason if this side rejects it.
    async fn serve_control(&self, reader: &mut FrameReader) -> Option<String> {
        let _read_guard = self.peer.control.read_lock().await; // I2
        if !send_accept(self.shared, reader, false).await {
            return None;
        }
        let outbox = Arc::new(SendQueue::new(self.shared.limits.queue_bytes_max, Arc::clone(&self.peer.sent_bytes)));
        let socket = Arc::clone(reader.socket());
        tokio::select! {
            reason = self.read_control(reader, &outbox) => reason,
            _ = outbox.write_to(&socket) => None,
        }
    }

    async fn read_control(&self, reader: &mut FrameReader, outbox: &Arc<SendQueue>) -> Option<String> {
        let limits = &self.shared.limits;
        let mut handlers = JoinSet::new();
        loop {
            let next = tokio::time::timeout(limits.silence_max * IDLE_TIMEOUT_FACTOR, reader.next());
            let (head, body) = match next.await {
                Ok(Ok(frame)) => frame,
                Ok(Err(ReadError::Protocol(reason))) => return Some(reason),
                Ok(Err(ReadError::Closed | ReadError::Socket(_))) => return None,
                Err(_) => return Some(format!("node {} sends no pings", self.node.0)),
            };
            self.peer.received_bytes.fetch_add(body.len() as u64, Ordering::Relaxed);
            self.shared.record_activity(self.node, &self.peer);
            match head {
                // If the queue is full, the queued responses prove liveness instead.
                Header::Ping(number) => drop(outbox.push(Header::Pong(number), Bytes::new().into())),
                Header::Call(id) => {
                    while handlers.try_join_next().is_some() {}
                    let has_capacity = handlers.len() < limits.inbound_calls_max;
                    match has_capacity.then(|| self.peer.control.try_acquire(body.len())).flatten() {
                        Some(permit) => {
                            let shared = Arc::clone(self.shared);
                            let outbox = Arc::clone(outbox);
                            let from = Some(self.node);
                            handlers.spawn(async move {
                                let (head, answer) = run_handler(&shared, from, id, body).await;
                                drop(permit);
                                outbox.push_waiting(head, answer.into()).await;
                            });
                        }
                        None => {
                            let busy = Bytes::from_static(b"too many calls in progress: retry later");
                            let _ = outbox.push(Header::Failed(id), busy.into());
                        }
                    }
                }
                Header::Rejected => return self.log_peer_left(&body),
                Header::Data(..)
                | Header::Handshake
                | Header::Accepted
                | Header::Pong(_)
                | Header::Response(_)
                | Header::Failed(_) => {
                    return Some("unexpected frame kind on an inbound control connection".to_owned());
                }
            }
        }
    }

    /// Logs the reason that the dialer gave for closing the connection.
    fn log_peer_left(&self, body: &[u8]) -> Option<String> {
        tracing::warn!(node = self.node.0, reason = rejection_reason(body), "peer: node left");
        None
    }
}

/// Serves a single call from a node that may have no id yet.
async fn serve_single_call(shared: &Shared, admitted: Admitted) {
    let Admitted { mut reader, request, from } = admitted;
    let Ok(_permit) = Arc::clone(&shared.inbound_single_calls).try_acquire_owned() else {
        return reject(shared, reader, from, "too many single-call connections: retry later").await;
    };
    let exchange = async {
        if !send_accept(shared, &reader, false).await {
            return;
        }
        if let Ok((Header::Call(id), body)) = reader.next().await {
            let (head, answer) = run_handler(shared, request.hello.node, id, body).await;
            if handshake::write_frame(reader.socket(), head, answer).await.is_ok() {
                reader.socket().send_close_notify();
                reader.drain().await;
            }
        }
    };
    // The caller has its own timeout and reports it.
    let _ = tokio::time::timeout(SINGLE_CALL_TIMEOUT, exchange).await;
}

/// Runs the call handler and limits its result to the maximum frame size.
async fn run_handler(shared: &Shared, from: Option<NodeId>, id: u64, bytes: Bytes) -> (Header, Bytes) {
    let max = shared.limits.frame_bytes_max;
    match shared.handler.handle_call(from, bytes).await {
        Ok(answer) if answer.len() <= max as usize => (Header::Response(id), answer),
        Ok(answer) => (Header::Failed(id), CallError::TooLarge { size: answer.len(), max }.to_string().into()),
        Err(mut reason) => {
            reason.truncate(reason.floor_char_boundary(max as usize));
            (Header::Failed(id), reason.into())
        }
    }
}
