//! Cuts frames out of what a connection brings.
//!
//! **What**  Bytes are collected in one growing buffer. A large frame gets a buffer of its own as
//! soon as its length is known, and exactly the rest of it is read to there (`buffers`). Other frames are copied out, so
//! that one that is kept does not keep a whole buffer.

use crate::buffer_pool::BufferPool;
use crate::frame::{HEADER_BYTES_MAX, Header, LENGTH_BYTES};
use bytes::{Buf, Bytes, BytesMut};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Instant;
use transport::{Socket, SocketReader};

/// Bytes collected at once while no large frame has begun.
const READ_BYTES: usize = 64 * 1024;
/// The same behind a frame of at least [`LARGE_BYTES`]: another one probably follows, and only its length is needed to read
/// it to where it stays.
const READ_BYTES_LARGE: usize = LENGTH_BYTES;
const LARGE_BYTES: usize = 32 * 1024;

/// After this many bytes other tasks have their turn: a socket that always has more would keep its thread for long.
const YIELD_AFTER_BYTES: usize = 512 * 1024;

/// When something was last heard on a connection.
#[derive(Debug)]
pub(crate) struct ActivityTracker {
    started: Instant,
    last_received_us: AtomicU64,
}

impl ActivityTracker {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self { started: Instant::now(), last_received_us: AtomicU64::new(0) })
    }

    /// Microseconds since the pulse was made.
    pub(crate) fn now_us(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    pub(crate) fn record(&self) {
        self.last_received_us.store(self.now_us(), Ordering::Relaxed);
    }

    pub(crate) fn idle_time(&self) -> Duration {
        Duration::from_micros(self.now_us().saturating_sub(self.last_received_us.load(Ordering::Relaxed)))
    }
}

/// Why no more frames come.
#[derive(Debug)]
pub(crate) enum ReadError {
    /// The other side ended the connection in order.
    Closed,
    Socket(io::Error),
    /// The other side speaks otherwise than this build; a sentence.
    Protocol(String),
}

/// The frames of one connection.
pub(crate) struct FrameReader {
    socket: SocketReader,
    buffer: BytesMut,
    /// Of `buffer` when a large frame lies alone in it, else 0.
    size: usize,
    buffers: BufferPool,
    read_bytes: usize,
    /// Read since other tasks had their turn.
    bytes_since_yield: usize,
    frame_bytes_max: u32,
    activity: Arc<ActivityTracker>,
}

impl FrameReader {
    pub(crate) fn new(socket: SocketReader, frame_bytes_max: u32) -> Self {
        let (buffer, buffers, activity) = (BytesMut::new(), BufferPool::default(), ActivityTracker::new());
        let read_bytes = READ_BYTES_LARGE;
        Self { socket, buffer, size: 0, buffers, read_bytes, bytes_since_yield: 0, frame_bytes_max, activity }
    }

    pub(crate) fn socket(&self) -> &Arc<Socket> {
        self.socket.socket()
    }

    /// Goes on in the runtime of the caller; see [`SocketReader::migrate`].
    ///
    /// # Errors
    /// Those of the system, which end the connection.
    pub(crate) fn migrate(self) -> io::Result<Self> {
        Ok(Self { socket: self.socket.migrate()?, ..self })
    }

    /// From now on what comes is not encrypted; `false` if some of that is here already, and it is too late.
    pub(crate) fn switch_to_plaintext(&mut self) -> bool {
        self.buffer.is_empty() && self.socket.switch_to_plaintext()
    }

    pub(crate) fn activity(&self) -> &Arc<ActivityTracker> {
        &self.activity
    }

    /// The next frame. May be cancelled and called again.
    pub(crate) async fn next(&mut self) -> Result<(Header, Bytes), ReadError> {
        loop {
            let missing = match self.length()? {
                Some(length) if self.buffer.len() >= LENGTH_BYTES + length => return self.take_frame(length),
                Some(length) if length >= LARGE_BYTES => self.use_dedicated_buffer(LENGTH_BYTES + length),
                Some(_) => READ_BYTES,
                None => self.read_bytes,
            };
            self.buffer.reserve(missing);
            let read = self.socket.read(&mut self.buffer, missing).await.map_err(ReadError::Socket)?;
            if read == 0 {
                return Err(ReadError::Closed);
            }
            self.activity.record();
            self.bytes_since_yield += read;
            if self.bytes_since_yield >= YIELD_AFTER_BYTES {
                self.bytes_since_yield = 0;
                tokio::task::yield_now().await;
            }
        }
    }

    /// Reads and forgets until the connection ends: what the other side has sent must not be answered with a reset, which
    /// could overtake the last words of this side.
    pub(crate) async fn drain(mut self) {
        loop {
            self.buffer.clear();
            match self.socket.read(&mut self.buffer, READ_BYTES).await {
                Ok(read) if read > 0 => (),
                Ok(_) | Err(_) => return,
            }
        }
    }

    /// The length of the frame that has begun.
    fn length(&self) -> Result<Option<usize>, ReadError> {
        let Some(field) = self.buffer.first_chunk::<LENGTH_BYTES>() else { return Ok(None) };
        let length = u32::from_be_bytes(*field) as usize;
        let max = self.frame_bytes_max as usize + HEADER_BYTES_MAX - LENGTH_BYTES;
        if length > max {
            return Err(ReadError::Protocol(format!("a frame has {length} bytes, more than the {max} allowed here")));
        }
        Ok(Some(length))
    }

    /// Gives a large frame of `bytes` bytes, of which at least the length is there, a buffer of its own. Returns what is
    /// missing of it.
    fn use_dedicated_buffer(&mut self, bytes: usize) -> usize {
        if self.size == 0 {
            let (mut own, size) = self.buffers.take(bytes);
            own.extend_from_slice(&self.buffer);
            (self.buffer, self.size) = (own, size);
        }
        bytes - self.buffer.len()
    }

    fn take_frame(&mut self, length: usize) -> Result<(Header, Bytes), ReadError> {
        self.read_bytes = if length >= LARGE_BYTES { READ_BYTES_LARGE } else { READ_BYTES };
        self.buffer.advance(LENGTH_BYTES);
        let frame = if self.size == 0 {
            let frame = Bytes::copy_from_slice(&self.buffer[..length]);
            self.buffer.advance(length);
            frame
        } else {
            self.buffer.split_to(length).freeze()
        };
        if self.size > 0 {
            self.buffers.put(std::mem::take(&mut self.buffer), std::mem::take(&mut self.size));
        }
        Header::decode(frame).map_err(ReadError::Protocol)
    }
}
