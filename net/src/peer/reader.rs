//! Frame decoder for one connection.
//!
//! Bytes accumulate in one growing buffer. A large frame gets its own pooled buffer as soon as its length is known, and exactly
//! its remainder is read into that. Small frames are copied out, so that a retained frame does not pin a whole buffer.

use crate::peer::buffer_pool::BufferPool;
use crate::peer::frame::{HEADER_BYTES_MAX, Header, LENGTH_BYTES};
use crate::transport::{Socket, SocketReader};
use bytes::{Buf, Bytes, BytesMut};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// Read size outside a large frame.
const READ_BYTES: usize = 64 * 1024;
/// Read size after a frame of at least [`LARGE_BYTES`]: another probably follows, and reading only its length lets the rest go
/// directly to its own buffer.
const READ_BYTES_LARGE: usize = LENGTH_BYTES;
const LARGE_BYTES: usize = 32 * 1024;

/// Yield after this many bytes, so that an always readable socket does not starve other tasks.
const YIELD_AFTER_BYTES: usize = 512 * 1024;

/// Tracks when data was last received on a connection.
#[derive(Debug)]
pub(crate) struct ActivityTracker {
    started: Instant,
    last_received_us: AtomicU64,
}

impl ActivityTracker {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self { started: Instant::now(), last_received_us: AtomicU64::new(0) })
    }

    /// Microseconds since the tracker was created.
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
    /// The peer closed the connection cleanly.
    Closed,
    Socket(io::Error),
    /// A protocol violation, with its description.
    Protocol(String),
}

/// The frames of one connection.
pub(crate) struct FrameReader {
    socket: SocketReader,
    buffer: BytesMut,
    /// Capacity of `buffer` if it is dedicated to a large frame, else 0.
    size: usize,
    buffers: BufferPool,
    read_bytes: usize,
    bytes_since_yield: usize,
    frame_bytes_max: u32,
    activity: Arc<ActivityTracker>,
}

impl FrameReader {
    pub(crate) fn new(socket: SocketReader, frame_bytes_max: u32) -> Self {
        let buffer = BytesMut::new();
        let buffers = BufferPool::default();
        let activity = ActivityTracker::new();
        let read_bytes = READ_BYTES_LARGE;
        Self { socket, buffer, size: 0, buffers, read_bytes, bytes_since_yield: 0, frame_bytes_max, activity }
    }

    pub(crate) fn socket(&self) -> &Arc<Socket> {
        self.socket.socket()
    }

    /// Moves the socket to the caller's runtime; see [`SocketReader::migrate`].
    ///
    /// # Errors
    /// I/O errors, which end the connection.
    pub(crate) fn migrate(self) -> io::Result<Self> {
        Ok(Self { socket: self.socket.migrate()?, ..self })
    }

    /// Switches reading to plaintext. Returns `false` if more data has already been buffered.
    pub(crate) fn switch_to_plaintext(&mut self) -> bool {
        self.buffer.is_empty() && self.socket.switch_to_plaintext()
    }

    pub(crate) fn activity(&self) -> &Arc<ActivityTracker> {
        &self.activity
    }

    /// The next frame. Cancel-safe.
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

    /// Discards input until the connection ends. Unread data would cause a TCP reset, which could overtake this side's last
    /// frame.
    pub(crate) async fn drain(mut self) {
        loop {
            self.buffer.clear();
            match self.socket.read(&mut self.buffer, READ_BYTES).await {
                Ok(read) if read > 0 => (),
                Ok(_) | Err(_) => return,
            }
        }
    }

    /// The length of the current frame, if its length field is complete.
    fn length(&self) -> Result<Option<usize>, ReadError> {
        let Some(field) = self.buffer.first_chunk::<LENGTH_BYTES>() else { return Ok(None) };
        let length = u32::from_be_bytes(*field) as usize;
        let max = self.frame_bytes_max as usize + HEADER_BYTES_MAX - LENGTH_BYTES;
        if length > max {
            return Err(ReadError::Protocol(format!("a frame has {length} bytes, more than the {max} allowed here")));
        }
        Ok(Some(length))
    }

    /// Moves a large frame of `bytes` bytes, whose length field has been read, to its own buffer. Returns the number of missing
    /// bytes.
    fn use_dedicated_buffer(&mut self, bytes: usize) -> usize {
        if self.size == 0 {
            let (mut own, size) = self.buffers.take(bytes);
            own.extend_from_slice(&self.buffer);
            self.buffer = own;
            self.size = size;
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
