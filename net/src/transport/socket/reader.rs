//! The read half of a connection.
//!
//! Plaintext is read directly into the caller's buffer. With TLS, the socket is read in large blocks that are decrypted in place,
//! and each plaintext byte is copied once to the caller. The session lock is held for one record, and never while waiting.
//!
//! **Invariants**
//! - I1  the reader never waits for the socket while buffered data can be read.

use crate::transport::record_buffer::RecordBuffer;
use crate::transport::session::DecryptStatus;
use crate::transport::socket::{Socket, invalid, lock};
use bytes::{Buf, BufMut, BytesMut};
use rustix::net::Shutdown;
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use tokio::io::Interest;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

/// Read size for discarding input.
const DISCARD_BYTES: usize = 4 * 1024;

/// The reading half. Only one task reads.
pub struct SocketReader {
    socket: Arc<Socket>,
    /// Read from the socket and not yet decrypted.
    staged: RecordBuffer,
    staged_bytes_max: usize,
    /// Decrypted but not yet returned: at most the tail of one record.
    rest: BytesMut,
    /// I1: nothing more can be decrypted without more bytes.
    starved: bool,
    reads_plaintext: bool,
}

impl std::fmt::Debug for SocketReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SocketReader").field("socket", &self.socket).finish_non_exhaustive()
    }
}

impl SocketReader {
    /// `staged_bytes_max` is 0 for a plain connection.
    pub(crate) fn new(socket: Socket, staged_bytes_max: usize) -> Self {
        let reads_plaintext = socket.session.is_none();
        let socket = Arc::new(socket);
        let staged = RecordBuffer::default();
        let rest = BytesMut::new();
        Self { socket, staged, staged_bytes_max, rest, starved: true, reads_plaintext }
    }

    /// Moves the connection to the caller's runtime. There must be no other reference to its socket.
    ///
    /// # Errors
    /// I/O errors, which end the connection.
    pub fn migrate(self) -> io::Result<Self> {
        let socket = Arc::into_inner(self.socket).ok_or_else(|| io::Error::other("the socket is held elsewhere"))?;
        let tcp = TcpStream::from_std(socket.tcp.into_std()?)?;
        Ok(Self { socket: Arc::new(Socket { tcp, ..socket }), ..self })
    }

    pub fn socket(&self) -> &Arc<Socket> {
        &self.socket
    }

    /// Runs the TLS handshake, then sets the read size to `read_bytes_max`. Key operations are expensive, so each such step takes
    /// one of `permits`.
    ///
    /// # Errors
    /// Socket errors; TLS errors as `InvalidData` wrapping a [`rustls::Error`], after the alert was sent.
    pub async fn handshake(&mut self, read_bytes_max: usize, permits: &Semaphore) -> io::Result<()> {
        loop {
            self.socket.write(&mut VecDeque::new()).await?;
            if !self.socket.is_handshaking() {
                self.staged_bytes_max = read_bytes_max;
                self.starved = self.staged.is_empty();
                return Ok(());
            }
            while let Err(error) = self.fill() {
                if error.kind() != io::ErrorKind::WouldBlock {
                    return Err(error);
                }
                self.socket.tcp.readable().await?;
            }
            // After the signature little work remains, which must not queue behind new handshakes.
            let _permit = if self.socket.has_signed() { None } else { Some(permits.acquire().await) };
            while self.socket.is_handshaking() {
                if self.decrypt_record(0, &mut BytesMut::new())? != DecryptStatus::Data {
                    break;
                }
            }
        }
    }

    /// Shuts down writing and discards input until the peer closes. Unread data would cause a TCP reset, which could overtake the
    /// error sent to the peer.
    pub async fn lingering_close(mut self) {
        let _ = rustix::net::shutdown(&self.socket.tcp, Shutdown::Write);
        self.reads_plaintext = true;
        self.starved = true;
        let mut scratch = BytesMut::with_capacity(DISCARD_BYTES);
        while self.read(&mut scratch, DISCARD_BYTES).await.is_ok() {
            scratch.clear();
        }
    }

    /// Switches reading to plaintext. Returns `false` if data is already buffered.
    pub fn switch_to_plaintext(&mut self) -> bool {
        self.reads_plaintext = self.staged.is_empty() && self.rest.is_empty();
        self.starved |= self.reads_plaintext;
        self.reads_plaintext
    }

    /// Appends the available bytes to `out`, up to `bytes_max` and its capacity. Returns 0 when the peer has closed cleanly.
    /// Cancel-safe.
    ///
    /// # Errors
    /// As [`Self::try_read`].
    pub async fn read(&mut self, out: &mut BytesMut, bytes_max: usize) -> io::Result<usize> {
        loop {
            match self.try_read(&mut (&mut *out).limit(bytes_max)) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => self.readable().await?,
                read => return read,
            }
        }
    }

    /// Waits until a read may return data.
    ///
    /// # Errors
    /// Socket errors.
    pub async fn readable(&self) -> io::Result<()> {
        if self.starved { self.socket.tcp.readable().await } else { Ok(()) } // I1
    }

    /// Shrinks the buffer, because the caller will not read for a while.
    pub fn shrink(&mut self) {
        self.staged.shrink();
    }

    /// Reads available bytes into `out`, which must have spare capacity. Returns 0 when the peer has closed cleanly.
    ///
    /// # Errors
    /// `WouldBlock` when no data is available, `UnexpectedEof` on a close without close_notify, else as [`Socket::decrypt`].
    pub fn try_read(&mut self, out: &mut impl BufMut) -> io::Result<usize> {
        if self.reads_plaintext {
            return nonzero_read(self.socket.tcp.try_read_buf(out)?);
        }
        loop {
            if let Some(read) = self.decrypt_staged(out)? {
                return Ok(read);
            }
            self.fill()?;
        }
    }

    /// Like [`Self::try_read`], for a peer that waits for responses: after a short read, the next waits for the socket. The reader
    /// of a continuous stream would sleep more often with this.
    ///
    /// # Errors
    /// As [`Self::try_read`].
    pub fn try_read_burst(&mut self, out: &mut impl BufMut) -> io::Result<usize> {
        if self.reads_plaintext { nonzero_read(read_available(&self.socket.tcp, out)?) } else { self.try_read(out) }
    }

    /// Decrypts staged records; `None` if more input is needed.
    fn decrypt_staged(&mut self, out: &mut impl BufMut) -> io::Result<Option<usize>> {
        let room = out.chunk_mut().len();
        let mut taken = self.rest.len().min(room);
        if taken > 0 {
            out.put_slice(&self.rest[..taken]);
            self.rest.advance(taken);
            if self.rest.is_empty() {
                self.rest = BytesMut::new();
            }
        }
        while taken < room {
            let before = out.remaining_mut();
            match self.decrypt_record(room - taken, out)? {
                DecryptStatus::Data => taken += before - out.remaining_mut(),
                DecryptStatus::NeedInput => {
                    self.starved = true;
                    return Ok((taken > 0).then_some(taken));
                }
                DecryptStatus::Closed => break,
            }
        }
        Ok(Some(taken))
    }

    /// Decrypts one record: at most `bytes_max` bytes go to `out`, and the rest is buffered.
    fn decrypt_record(&mut self, bytes_max: usize, out: &mut impl BufMut) -> io::Result<DecryptStatus> {
        let Self { socket, staged, rest, .. } = self;
        let Some(session) = &socket.session else { return Ok(DecryptStatus::Closed) };
        let mut session = lock(session);
        let opened = session.decrypt(staged.filled_mut(), &mut |plain| {
            debug_assert!(rest.is_empty(), "it comes before this record");
            let (asked, more) = plain.split_at(plain.len().min(bytes_max));
            out.put_slice(asked);
            rest.extend_from_slice(more);
        });
        // Send any alert or key update now, without waiting for the next application write.
        let pushed = socket.flush_protocol_messages(&mut session);
        let (used, opened) = opened.map_err(invalid)?;
        staged.advance(used);
        pushed.map(|()| opened)
    }

    /// Appends data from the socket to the staged bytes.
    fn fill(&mut self) -> io::Result<()> {
        let room = self.staged_bytes_max.saturating_sub(self.staged.len());
        if room == 0 {
            return Err(invalid(rustls::Error::General("the handshake exceeds the size limit".to_owned())));
        }
        match self.socket.tcp.try_read(&mut self.staged.room(room)[..room]).and_then(nonzero_read) {
            Ok(read) => {
                self.staged.fill(read);
                self.starved = false;
                Ok(())
            }
            Err(error) => {
                self.staged.shrink();
                Err(error)
            }
        }
    }
}

/// A read that does not fill `out` has drained the socket. Clearing its readiness then saves the system call that would find that out.
fn read_available(tcp: &TcpStream, out: &mut impl BufMut) -> io::Result<usize> {
    let room = out.chunk_mut().len();
    let mut read = 0;
    // `try_io` clears only the readiness that it saw before the read, so later data is not missed.
    let outcome = tcp.try_io(Interest::READABLE, || {
        read = tcp.try_read_buf(out)?;
        if (1..room).contains(&read) { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(read) }
    });
    if read > 0 { Ok(read) } else { outcome }
}

/// Maps a zero-byte read, which means EOF, to an error.
fn nonzero_read(read: usize) -> io::Result<usize> {
    if read == 0 { Err(io::Error::new(io::ErrorKind::UnexpectedEof, "connection closed by peer")) } else { Ok(read) }
}

#[cfg(test)]
impl SocketReader {
    /// The sizes of the read and write buffers, in bytes.
    pub(crate) fn memory(&self) -> (usize, usize) {
        let sealed = self.socket.session.as_ref().map_or(0, |session| lock(session).memory());
        (self.staged.memory() + self.rest.capacity(), sealed)
    }
}
