//! The reader of one connection, running on the pool or on the node thread.
//!
//! **States**  on the pool ⇄ on the node thread; finished (closed, aborted, or a protocol error).
//!
//! **Invariants**
//! - I1  the node thread reads only from authenticated peers, at most [`NODE_READ_BYTES`] at a time.
//! - I2  an idle connection holds no read buffer.
//! - I3  a migrating reader keeps its buffered data (`transport`).

use super::{ConnContext, NewConn, peer_not_reading};
use crate::acceptor::is_tls;
use crate::load::Load;
use crate::node_handle::{NodeHandle, ShardInput};
use crate::write_buffer::WriteBuffer;
use api::io::{BufferReporter, ClientInput};
use base::TrafficMeter;
use bytes::{Bytes, BytesMut};
use net::transport::{Socket, SocketReader};
use node::Input;
use std::cell::RefCell;
use std::io;
use std::sync::Arc;
use tokio::sync::Semaphore;
use wire::frame::{FrameLimits, FrameSplitter, RawFrame};

/// Maximum read size between frames.
const READ_BYTES: usize = 256 * 1024;
const READ_BYTES_MIN: usize = 16 * 1024;
/// Read size after a frame of at least [`LARGE_BYTES`]: another probably follows, and only its beginning has to be copied to its
/// own buffer.
const READ_BYTES_LARGE: usize = 4 * 1024;
const LARGE_BYTES: usize = 32 * 1024;
/// Read size on the node thread.
const NODE_READ_BYTES: usize = 32 * 1024;
/// Maximum frames per input to the node.
const FRAMES_MAX: usize = 256;
/// Maximum inputs of one connection that wait for the node.
const QUEUED_INPUTS_MAX: usize = 32;
/// A payload up to this size is always copied out of the read buffer, so that small messages that stay in memory do not
/// keep whole buffers alive.
const COPY_BYTES_MAX: usize = 8 * 1024;
/// The same for a payload that shares its buffer with other frames or unused space.
const SHARED_COPY_BYTES_MAX: usize = READ_BYTES / 2;
/// Upper bound on the size of a typical SEND command.
const SEND_BYTES_MAX: usize = 64;

thread_local! {
    /// Scratch buffer for reads on the node thread, whose size is not known in advance.
    static ARRIVALS: RefCell<Vec<u8>> = RefCell::new(vec![0; NODE_READ_BYTES]);
}

/// Why a reader stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StopReason {
    /// Reading should continue on the other thread.
    Migrate,
    Closed,
}

/// The result of forwarding frames to the node.
enum ForwardOutcome {
    Continue,
    ProtocolError,
    NodeGone,
}

/// The inbound half of a connection.
pub(super) struct Inbound {
    conn: NewConn,
    reader: SocketReader,
    write_buffer: Arc<WriteBuffer>,
    node: NodeHandle,
    input_permits: Arc<Semaphore>,
    load: Load,
    message_bytes_max: u32,
    splitter: FrameSplitter,
    /// The peer is authenticated and may send large frames.
    authenticated: bool,
    buffer: BytesMut,
    reporter: BufferReporter,
    read_size: usize,
    flow: TrafficMeter,
    failed: bool,
}

impl Inbound {
    pub(super) fn new(
        conn: NewConn,
        reader: SocketReader,
        write_buffer: Arc<WriteBuffer>,
        context: &ConnContext,
    ) -> Self {
        Self {
            conn,
            reader,
            write_buffer,
            node: context.node.clone(),
            input_permits: Arc::new(Semaphore::new(QUEUED_INPUTS_MAX)),
            load: context.load.clone(),
            message_bytes_max: context.message_bytes_max,
            splitter: FrameSplitter::new(FrameLimits::HANDSHAKE),
            authenticated: false,
            buffer: BytesMut::new(),
            reporter: BufferReporter::default(),
            read_size: READ_BYTES_MIN,
            flow: TrafficMeter::default(),
            failed: false,
        }
    }

    pub(super) fn socket(&self) -> &Arc<Socket> {
        self.reader.socket()
    }

    /// Forwards bytes that were read before this reader existed.
    pub(super) async fn start_with(&mut self, first: BytesMut) {
        self.buffer = first;
        self.failed = !matches!(self.forward_frames(self.buffer.len()).await, ForwardOutcome::Continue);
    }

    /// Reads on the pool.
    ///
    /// # Errors
    /// Socket errors.
    pub(super) async fn read(&mut self) -> io::Result<StopReason> {
        loop {
            while self.write_buffer.is_paused() && !self.should_close() {
                self.reader.shrink();
                self.write_buffer.wait_resumed().await;
            }
            if self.should_close() {
                return self.linger().await;
            }
            let room = self.buffer.capacity() - self.buffer.len();
            // For a partial frame, the splitter has already reserved space.
            if self.buffer.is_empty() && room < self.read_size / 2 {
                self.buffer = BytesMut::with_capacity(self.read_size); // `reserve` would restore the buffer's largest size so far.
            } else if room == 0 {
                self.buffer.reserve(self.read_size);
            }
            let read = match self.reader.try_read(&mut self.buffer) {
                Ok(0) => return Ok(StopReason::Closed),
                Ok(read) => read,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.release_buffer();
                    self.reader.readable().await?;
                    continue;
                }
                Err(error) => return closed_if_eof(error),
            };
            let read_size = self.read_size;
            self.read_size =
                if read >= read_size / 2 { (read_size * 2).clamp(READ_BYTES_MIN, READ_BYTES) } else { read_size };
            match self.forward_frames(read).await {
                ForwardOutcome::Continue if self.should_move_to_node() => return Ok(StopReason::Migrate),
                ForwardOutcome::Continue => (),
                ForwardOutcome::ProtocolError => self.failed = true,
                ForwardOutcome::NodeGone => return Ok(StopReason::Closed),
            }
        }
    }

    /// Moves the connection to the caller's runtime.
    ///
    /// # Errors
    /// Socket errors.
    pub(super) fn migrate(self) -> io::Result<Self> {
        Ok(Self { reader: self.reader.migrate()?, ..self }) // I3
    }

    /// Reads on the node thread, which also writes to the socket meanwhile.
    ///
    /// # Errors
    /// Socket errors.
    pub(super) async fn read_on_node(self) -> io::Result<(Self, StopReason)> {
        let mut migrated = self.migrate()?;
        if !migrated.write_buffer.lend(migrated.reader.socket()) {
            migrated.flow.mark_moderate();
            return Ok((migrated, StopReason::Migrate));
        }
        let stop = migrated.node_read_loop().await;
        migrated.write_buffer.reclaim();
        Ok((migrated, stop?))
    }

    async fn node_read_loop(&mut self) -> io::Result<StopReason> {
        loop {
            let ready = tokio::select! {
                biased;
                () = self.write_buffer.wait_filled() => None,
                ready = self.reader.readable() => Some(ready?),
            };
            if self.should_close() || self.write_buffer.is_paused() || !self.write_buffer.is_idle() {
                self.flow.mark_heavy();
                return Ok(StopReason::Migrate);
            }
            if ready.is_none() {
                continue;
            }
            let read = match receive(&mut self.reader, &mut self.buffer) {
                Ok(0) => return Ok(StopReason::Closed),
                Ok(read) => read,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.release_buffer();
                    continue;
                }
                Err(error) => return closed_if_eof(error),
            };
            match self.forward_frames(read).await {
                ForwardOutcome::Continue if self.flow.is_heavy() || self.load.is_busy() => {
                    return Ok(StopReason::Migrate);
                }
                ForwardOutcome::Continue => (),
                ForwardOutcome::ProtocolError => {
                    self.failed = true;
                    return Ok(StopReason::Migrate);
                }
                ForwardOutcome::NodeGone => return Ok(StopReason::Closed),
            }
            tokio::task::consume_budget().await;
        }
    }

    fn should_move_to_node(&self) -> bool {
        let calm = self.flow.is_light() && !self.load.is_busy() && !self.write_buffer.is_paused();
        calm && self.authenticated && !self.should_close() && self.write_buffer.is_idle() // I1
    }

    fn should_close(&self) -> bool {
        self.failed || self.write_buffer.is_closing() || self.write_buffer.is_aborted()
    }

    /// I2: called when the socket has no more data.
    fn release_buffer(&mut self) {
        if self.buffer.is_empty() {
            self.buffer = BytesMut::new();
        }
    }

    /// Forwards all complete frames to the node.
    async fn forward_frames(&mut self, read: usize) -> ForwardOutcome {
        self.flow.record_read(read);
        if !self.authenticated && self.write_buffer.is_authenticated() {
            self.splitter.set_limits(FrameLimits::connected(self.message_bytes_max));
            self.authenticated = true;
        }
        loop {
            let mut frames = Vec::new();
            let bad = split(&mut self.splitter, &mut self.buffer, &mut frames);
            let more = frames.len() == FRAMES_MAX;
            if frames.last().and_then(|frame| frame.payload.as_ref()).is_some_and(|body| body.len() >= LARGE_BYTES) {
                self.read_size = READ_BYTES_LARGE;
            }
            let conn = self.conn.conn;
            if !frames.is_empty() {
                let Ok(permit) = Arc::clone(&self.input_permits).acquire_owned().await else {
                    return ForwardOutcome::NodeGone;
                };
                if self.node.send(ShardInput::Frames { conn, frames, permit }).await.is_err() {
                    return ForwardOutcome::NodeGone;
                }
            }
            if let Some(parse_error) = bad {
                let reason = self.explain(parse_error);
                let sent =
                    self.node.send(ShardInput::Node(Input::Client(ClientInput::Malformed { conn, reason }))).await;
                return if sent.is_ok() { ForwardOutcome::ProtocolError } else { ForwardOutcome::NodeGone };
            }
            if !more {
                if let Some(report) = self.reporter.update(conn, self.buffer.len())
                    && self.node.send(ShardInput::Node(Input::Client(report))).await.is_err()
                {
                    return ForwardOutcome::NodeGone;
                }
                return ForwardOutcome::Continue;
            }
        }
    }

    /// Replaces the parse error with a clearer one if the client sent TLS to a plaintext port.
    fn explain(&self, parse_error: String) -> String {
        if self.authenticated || !is_tls(&self.buffer) {
            return parse_error;
        }
        let NewConn { acceptor, from, .. } = &self.conn;
        let reason = acceptor.tls_unexpected_message();
        acceptor.log_rejection(*from, &reason);
        reason
    }

    /// Stops reading; the writer closes the connection after flushing.
    async fn linger(&self) -> io::Result<StopReason> {
        if self.write_buffer.is_aborted() {
            return Err(peer_not_reading());
        }
        std::future::pending().await
    }
}

/// Clients often close without close_notify. That is safe, because truncated frames are detectable.
fn closed_if_eof(error: io::Error) -> io::Result<StopReason> {
    if error.kind() == io::ErrorKind::UnexpectedEof { Ok(StopReason::Closed) } else { Err(error) }
}

/// Appends the available bytes, at most [`NODE_READ_BYTES`] (I1).
fn receive(reader: &mut SocketReader, buffer: &mut BytesMut) -> io::Result<usize> {
    ARRIVALS.with_borrow_mut(|scratch| {
        let read = reader.try_read(&mut scratch.as_mut_slice())?;
        buffer.extend_from_slice(&scratch[..read]);
        Ok(read)
    })
}

fn split(splitter: &mut FrameSplitter, buffer: &mut BytesMut, frames: &mut Vec<RawFrame>) -> Option<String> {
    while frames.len() < FRAMES_MAX {
        if splitter.take_run(buffer, FRAMES_MAX - frames.len(), frames) > 0 {
            continue;
        }
        match splitter.next(buffer) {
            Ok(Some(frame)) => {
                // The splitter sizes the buffer of a large frame exactly, so that nothing of it is left over.
                let is_alone = buffer.capacity() == 0;
                frames.push(detach(frame, if is_alone { COPY_BYTES_MAX } else { SHARED_COPY_BYTES_MAX }));
            }
            Ok(None) => return None,
            Err(error) => return Some(error.to_string()),
        }
    }
    None
}

fn detach(frame: RawFrame, copy_bytes_max: usize) -> RawFrame {
    match &frame.payload {
        // Copy the command too, so that no other thread holds the read buffer and it can be reused while in the CPU cache.
        Some(payload) if payload.len() <= copy_bytes_max && frame.command.len() <= SEND_BYTES_MAX => {
            let mut own = Bytes::from([&frame.command[..], payload].concat());
            RawFrame { command: own.split_to(frame.command.len()), payload: Some(own) }
        }
        Some(payload) if payload.len() <= copy_bytes_max => {
            let payload = Some(Bytes::copy_from_slice(payload));
            RawFrame { payload, ..frame }
        }
        _ => frame,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::acceptor::tests::{PULSAR, acceptor};
    use crate::handshake_limiter::{HandshakeLimiter, HandshakeLimits};
    use api::io::{ConnId, Outgoing};
    use std::net::IpAddr;
    use tokio::io::AsyncWriteExt;
    use tokio::net::{TcpListener, TcpStream};
    use tokio::runtime::Handle;
    use tokio::sync::mpsc;

    /// The reader of a plaintext connection, its peer, and the node's input channel.
    async fn pair() -> (Inbound, TcpStream, mpsc::Receiver<ShardInput>) {
        let limiter = HandshakeLimiter::new("test", HandshakeLimits { total_max: 1, per_address_max: 1 });
        let write_buffer = WriteBuffer::new(limiter.admit(IpAddr::from([127, 0, 0, 1])));
        let (node, inputs) = NodeHandle::channel();
        let load = Load::default();
        let context = ConnContext { node, thread: Handle::current(), load, message_bytes_max: 1 << 20 };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let far = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (near, from) = listener.accept().await.unwrap();
        let new_conn = NewConn { conn: ConnId(1), from, acceptor: acceptor(&PULSAR.protocol, None, Some(6651)) };
        (Inbound::new(new_conn, Socket::plain(near).unwrap(), write_buffer, &context), far, inputs)
    }

    #[tokio::test]
    async fn a_connection_leaves_the_node_thread_when_a_response_has_to_wait() {
        let (inbound, mut far, mut inputs) = pair().await;
        let write_buffer = Arc::clone(&inbound.write_buffer);
        let peer = async {
            far.write_all(&wire::frame::encode_command(&wire::commands::ping())).await.unwrap();
            let input = inputs.recv().await;
            assert!(matches!(input, Some(ShardInput::Frames { frames, .. }) if frames.len() == 1));
            assert_eq!(write_buffer.push_all([Outgoing::One(Bytes::from_static(b"small"))].into_iter()), 5);
            assert_eq!(write_buffer.push_all([Outgoing::One(Bytes::from(vec![0; 1 << 20]))].into_iter()), 0);
        };
        let (visited, ()) = tokio::join!(inbound.read_on_node(), peer);
        let (inbound, stop) = visited.unwrap();
        assert!(stop == StopReason::Migrate && inbound.flow.is_heavy(), "it stays away for a while");
        assert_eq!(write_buffer.take().len(), 1, "for the writer on the pool");
    }

    #[test]
    fn a_payload_is_copied_out_of_a_buffer_that_it_does_not_fill() {
        let frame = [&20_006_u32.to_be_bytes()[..], &2_u32.to_be_bytes(), &[7; 20_002]].concat();
        for (capacity, is_slice) in [(READ_BYTES, false), (frame.len(), true)] {
            let mut buffer = BytesMut::with_capacity(capacity);
            let mut frames = Vec::new();
            buffer.extend_from_slice(&frame);
            let memory = buffer.as_ptr_range();
            let mut splitter = FrameSplitter::new(FrameLimits::connected(1 << 20));
            assert_eq!(split(&mut splitter, &mut buffer, &mut frames), None);
            let payload = frames[0].payload.as_ref().unwrap();
            assert_eq!((payload.len(), memory.contains(&payload.as_ptr())), (20_000, is_slice));
        }
    }

    #[tokio::test]
    async fn tls_on_a_plaintext_port_gets_a_clear_error() {
        let (mut inbound, mut far, mut inputs) = pair().await;
        far.write_all(&[22, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3]).await.unwrap();
        let input = tokio::select! {
            _ = inbound.read() => None,
            input = inputs.recv() => input,
        };
        let text = "the client speaks TLS and port 1 does not: connect with pulsar+ssl:// to port 6651";
        assert!(
            matches!(&input, Some(ShardInput::Node(Input::Client(ClientInput::Malformed { reason, .. }))) if reason == text),
            "{input:?}"
        );
        assert!(inbound.buffer.capacity() <= READ_BYTES_MIN, "the TLS header is not used as a frame size");
    }
}
