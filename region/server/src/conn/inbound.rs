//! The reader of one connection, on the pool or on the node's thread.
//!
//! **States**  reading on the pool ⇄ visiting the node's thread; over (closed, cut, or what came was garbage): reads no more.
//!
//! **Invariants**
//! - I1  the node's thread reads only from peers that it knows, in pieces of at most [`VISIT_READ_BYTES`].
//! - I2  whoever is silent holds no memory for reading.
//! - I3  a reader that moves takes along what has arrived (`transport`).

use super::{Arrival, ConnContext, not_taken};
use crate::door::is_tls;
use crate::load::Load;
use crate::outlet::Outlet;
use crate::shard::{NodeHandle, ShardInput};
use base::Flow;
use broker::io::ClientInput;
use bytes::{Bytes, BytesMut};
use node::Input;
use std::cell::RefCell;
use std::io;
use std::sync::Arc;
use tokio::sync::Semaphore;
use transport::{Socket, SocketReader};
use wire::frame::{FrameLimits, FrameSplitter, RawFrame};

/// Bytes asked of the socket at once, when no frame has begun.
const READ_BYTES: usize = 256 * 1024;
const READ_BYTES_MIN: usize = 16 * 1024;
/// The same behind a frame of at least [`LARGE_BYTES`]: another one probably follows, and only its beginning is copied to
/// where it will lie alone.
const READ_BYTES_LARGE: usize = 4 * 1024;
const LARGE_BYTES: usize = 32 * 1024;
/// Bytes asked of the socket at once on the node's thread.
const VISIT_READ_BYTES: usize = 32 * 1024;
/// Frames handed to the node together.
const FRAMES_MAX: usize = 256;
/// So many lots of them may wait for the node.
const HANDED_MAX: usize = 32;
/// A payload up to this size is always copied out of the read buffer, so that small messages that stay in memory do not
/// keep whole buffers alive.
const COPY_BYTES_MAX: usize = 8 * 1024;
/// The same for a payload that shares its buffer with other frames or unused space.
const SHARED_COPY_BYTES_MAX: usize = READ_BYTES / 2;
/// What the command of a usual SEND takes at most.
const SEND_BYTES_MAX: usize = 64;

thread_local! {
    /// Where a visitor's bytes arrive before it is known how many there are.
    static ARRIVALS: RefCell<Vec<u8>> = RefCell::new(vec![0; VISIT_READ_BYTES]);
}

/// Why a reader stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    /// It is to go on at the other place.
    Elsewhere,
    /// Nothing more comes.
    Ended,
}

/// What became of bytes that were read.
enum Handed {
    GoOn,
    /// What came was garbage.
    Over,
    NodeGone,
}

/// The inbound half of a connection.
pub(super) struct Inbound {
    arrival: Arrival,
    reader: SocketReader,
    outlet: Arc<Outlet>,
    node: NodeHandle,
    ahead: Arc<Semaphore>,
    load: Load,
    message_bytes_max: u32,
    splitter: FrameSplitter,
    /// The peer is known and may send large frames.
    raised: bool,
    buffer: BytesMut,
    want: usize,
    flow: Flow,
    over: bool,
}

impl Inbound {
    pub(super) fn new(arrival: Arrival, reader: SocketReader, outlet: Arc<Outlet>, context: &ConnContext) -> Self {
        Self {
            arrival,
            reader,
            outlet,
            node: context.node.clone(),
            ahead: Arc::new(Semaphore::new(HANDED_MAX)),
            load: context.load.clone(),
            message_bytes_max: context.message_bytes_max,
            splitter: FrameSplitter::new(FrameLimits::HANDSHAKE),
            raised: false,
            buffer: BytesMut::new(),
            want: READ_BYTES_MIN,
            flow: Flow::default(),
            over: false,
        }
    }

    pub(super) fn socket(&self) -> &Arc<Socket> {
        self.reader.socket()
    }

    /// Reads on the pool.
    ///
    /// # Errors
    /// Of the socket.
    pub(super) async fn read(&mut self) -> io::Result<Turn> {
        loop {
            while self.outlet.is_paused() && !self.is_to_end() {
                self.reader.settle();
                self.outlet.wait_resumed().await;
            }
            if self.is_to_end() {
                return self.linger().await;
            }
            let room = self.buffer.capacity() - self.buffer.len();
            // The splitter has made room for a frame that has begun.
            if self.buffer.is_empty() && room < self.want / 2 {
                self.buffer = BytesMut::with_capacity(self.want); // One that grows is as large as it ever was.
            } else if room == 0 {
                self.buffer.reserve(self.want);
            }
            let read = match self.reader.try_read(&mut self.buffer) {
                Ok(0) => return Ok(Turn::Ended),
                Ok(read) => read,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.let_go();
                    self.reader.readable().await?;
                    continue;
                }
                Err(error) => return ended(error),
            };
            let want = self.want;
            self.want = if read >= want / 2 { (want * 2).clamp(READ_BYTES_MIN, READ_BYTES) } else { want };
            match self.hand_over(read).await {
                Handed::GoOn if self.may_visit() => return Ok(Turn::Elsewhere),
                Handed::GoOn => (),
                Handed::Over => self.over = true,
                Handed::NodeGone => return Ok(Turn::Ended),
            }
        }
    }

    /// The same connection, in the runtime of the caller.
    ///
    /// # Errors
    /// Of the socket.
    pub(super) fn move_here(self) -> io::Result<Self> {
        Ok(Self { reader: self.reader.move_here()?, ..self }) // I3
    }

    /// Reads on the node's thread, which writes to the socket meanwhile.
    ///
    /// # Errors
    /// Of the socket.
    pub(super) async fn read_on_node(self) -> io::Result<(Self, Turn)> {
        let mut here = self.move_here()?;
        if !here.outlet.lend(here.reader.socket()) {
            here.flow.note_some();
            return Ok((here, Turn::Elsewhere));
        }
        let turn = here.visit().await;
        here.outlet.take_back();
        Ok((here, turn?))
    }

    async fn visit(&mut self) -> io::Result<Turn> {
        loop {
            let ready = tokio::select! {
                biased;
                () = self.outlet.wait_filled() => None,
                ready = self.reader.readable() => Some(ready?),
            };
            if self.is_to_end() || self.outlet.is_paused() || !self.outlet.is_at_rest() {
                self.flow.note_much();
                return Ok(Turn::Elsewhere);
            }
            if ready.is_none() {
                continue;
            }
            let read = match receive(&mut self.reader, &mut self.buffer) {
                Ok(0) => return Ok(Turn::Ended),
                Ok(read) => read,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.let_go();
                    continue;
                }
                Err(error) => return ended(error),
            };
            match self.hand_over(read).await {
                Handed::GoOn if self.flow.is_much() || self.load.is_busy() => return Ok(Turn::Elsewhere),
                Handed::GoOn => (),
                Handed::Over => {
                    self.over = true;
                    return Ok(Turn::Elsewhere);
                }
                Handed::NodeGone => return Ok(Turn::Ended),
            }
            tokio::task::consume_budget().await;
        }
    }

    fn may_visit(&self) -> bool {
        let calm = self.flow.is_little() && !self.load.is_busy() && !self.outlet.is_paused();
        calm && self.raised && !self.is_to_end() && self.outlet.is_at_rest() // I1
    }

    fn is_to_end(&self) -> bool {
        self.over || self.outlet.is_closing() || self.outlet.is_cut()
    }

    /// I2: called when nothing is left to be read.
    fn let_go(&mut self) {
        if self.buffer.is_empty() {
            self.buffer = BytesMut::new();
        }
    }

    /// Gives the node all frames that are complete.
    async fn hand_over(&mut self, read: usize) -> Handed {
        self.flow.note(read);
        if !self.raised && self.outlet.is_authenticated() {
            self.splitter.set_limits(FrameLimits::connected(self.message_bytes_max));
            self.raised = true;
        }
        loop {
            let mut frames = Vec::new();
            let bad = split(&mut self.splitter, &mut self.buffer, &mut frames);
            let more = frames.len() == FRAMES_MAX;
            if frames.last().and_then(|frame| frame.payload.as_ref()).is_some_and(|body| body.len() >= LARGE_BYTES) {
                self.want = READ_BYTES_LARGE;
            }
            let conn = self.arrival.conn;
            if !frames.is_empty() {
                let Ok(permit) = Arc::clone(&self.ahead).acquire_owned().await else { return Handed::NodeGone };
                if self.node.send(ShardInput::Frames { conn, frames, permit }).await.is_err() {
                    return Handed::NodeGone;
                }
            }
            if let Some(garbage) = bad {
                let reason = self.explain(garbage);
                let told = self.node.send(ShardInput::Node(Input::Client(ClientInput::Garbage { conn, reason }))).await;
                return if told.is_ok() { Handed::Over } else { Handed::NodeGone };
            }
            if !more {
                return Handed::GoOn;
            }
        }
    }

    /// Whoever speaks TLS where that is not spoken is told so.
    fn explain(&self, garbage: String) -> String {
        if self.raised || !is_tls(&self.buffer) {
            return garbage;
        }
        let Arrival { door, from, .. } = &self.arrival;
        let reason = door.speaks_tls();
        door.complain(*from, &reason);
        reason
    }

    /// Reads no more; the writer ends the connection when it has written what waits.
    async fn linger(&self) -> io::Result<Turn> {
        if self.outlet.is_cut() {
            return Err(not_taken());
        }
        std::future::pending().await
    }
}

/// Clients leave without a word, under TLS too: frames say themselves whether they are whole.
fn ended(error: io::Error) -> io::Result<Turn> {
    if error.kind() == io::ErrorKind::UnexpectedEof { Ok(Turn::Ended) } else { Err(error) }
}

/// Appends what has arrived, at most [`VISIT_READ_BYTES`] (I1).
fn receive(reader: &mut SocketReader, buffer: &mut BytesMut) -> io::Result<usize> {
    ARRIVALS.with_borrow_mut(|arrivals| {
        let read = reader.try_read(&mut arrivals.as_mut_slice())?;
        buffer.extend_from_slice(&arrivals[..read]);
        Ok(read)
    })
}

fn split(splitter: &mut FrameSplitter, buffer: &mut BytesMut, frames: &mut Vec<RawFrame>) -> Option<String> {
    while frames.len() < FRAMES_MAX {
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
        // With the command in the copy, no other thread holds the read buffer: it is used again while it is warm.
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
    use crate::door::Protocol;
    use crate::door::tests::door;
    use crate::entrance::{Entrance, EntranceLimits};
    use broker::io::{ConnId, Outgoing};
    use std::net::IpAddr;
    use tokio::io::AsyncWriteExt;
    use tokio::net::{TcpListener, TcpStream};
    use tokio::runtime::Handle;
    use tokio::sync::mpsc;

    /// The reader of a plain connection, its peer, and what the node hears.
    async fn pair() -> (Inbound, TcpStream, mpsc::Receiver<ShardInput>) {
        let entrance = Entrance::new("test", EntranceLimits { guests_max: 1, per_address_max: 1 });
        let outlet = Outlet::new(entrance.admit(IpAddr::from([127, 0, 0, 1])));
        let (node, inputs) = NodeHandle::channel();
        let load = Load::default();
        let context = ConnContext { node, thread: Handle::current(), load, message_bytes_max: 1 << 20 };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let far = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (near, from) = listener.accept().await.unwrap();
        let arrival = Arrival { conn: ConnId(1), from, door: door(Protocol::Pulsar, None, Some(6651)) };
        (Inbound::new(arrival, Socket::plain(near).unwrap(), outlet, &context), far, inputs)
    }

    #[tokio::test]
    async fn a_visitor_is_read_until_an_answer_has_to_wait_and_goes_back_with_its_socket() {
        let (inbound, mut far, mut inputs) = pair().await;
        let outlet = Arc::clone(&inbound.outlet);
        let peer = async {
            far.write_all(&wire::frame::encode_command(&wire::commands::ping())).await.unwrap();
            let heard = inputs.recv().await;
            assert!(matches!(heard, Some(ShardInput::Frames { frames, .. }) if frames.len() == 1));
            assert_eq!(outlet.push_all([Outgoing::One(Bytes::from_static(b"small"))].into_iter()), 5);
            assert_eq!(outlet.push_all([Outgoing::One(Bytes::from(vec![0; 1 << 20]))].into_iter()), 0);
        };
        let (visited, ()) = tokio::join!(inbound.read_on_node(), peer);
        let (inbound, turn) = visited.unwrap();
        assert!(turn == Turn::Elsewhere && inbound.flow.is_much(), "it stays away for a while");
        assert_eq!(outlet.take().len(), 1, "for the writer on the pool");
    }

    #[test]
    fn a_payload_is_copied_out_of_a_buffer_that_it_does_not_fill() {
        let frame = [&20_006_u32.to_be_bytes()[..], &2_u32.to_be_bytes(), &[7; 20_002]].concat();
        for (capacity, is_slice) in [(READ_BYTES, false), (frame.len(), true)] {
            let (mut buffer, mut frames) = (BytesMut::with_capacity(capacity), Vec::new());
            buffer.extend_from_slice(&frame);
            let memory = buffer.as_ptr_range();
            let mut splitter = FrameSplitter::new(FrameLimits::connected(1 << 20));
            assert_eq!(split(&mut splitter, &mut buffer, &mut frames), None);
            let payload = frames[0].payload.as_ref().unwrap();
            assert_eq!((payload.len(), memory.contains(&payload.as_ptr())), (20_000, is_slice));
        }
    }

    #[tokio::test]
    async fn whoever_speaks_tls_to_a_plain_port_is_told_so() {
        let (mut inbound, mut far, mut inputs) = pair().await;
        far.write_all(&[22, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3]).await.unwrap();
        let heard = tokio::select! {
            _ = inbound.read() => None,
            heard = inputs.recv() => heard,
        };
        let text = "the client speaks TLS and port 1 does not: connect with pulsar+ssl:// to port 6651";
        assert!(
            matches!(&heard, Some(ShardInput::Node(Input::Client(ClientInput::Garbage { reason, .. }))) if reason == text),
            "{heard:?}"
        );
        assert!(inbound.buffer.capacity() <= READ_BYTES_MIN, "what it says is no size of a frame");
    }
}
