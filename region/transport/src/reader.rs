//! The reading half of a connection.
//!
//! **What**  In clear the system reads to where the caller wants its bytes. Under TLS the socket is read in large pieces, which
//! are decrypted where they are staged, and each byte of plaintext is copied once from what TLS hands out to where the caller
//! wants it. The session's lock is held for one record, and never while waiting.
//!
//! **Invariants**
//! - I1  nobody waits for the system while something that has arrived could be read.

use crate::record_buffer::RecordBuffer;
use crate::session::DecryptStatus;
use crate::socket::{Socket, invalid, lock};
use bytes::{Buf, BufMut, BytesMut};
use rustix::net::Shutdown;
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

/// Read at once of what nobody wants to know any more.
const DISCARD_BYTES: usize = 4 * 1024;

/// The reading half. Only one task reads.
pub struct SocketReader {
    socket: Arc<Socket>,
    /// Read from the system and not yet decrypted.
    staged: RecordBuffer,
    staged_bytes_max: usize,
    /// Decrypted and not yet asked for: at most the end of one record.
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
        let (socket, staged, rest) = (Arc::new(socket), RecordBuffer::default(), BytesMut::new());
        Self { socket, staged, staged_bytes_max, rest, starved: true, reads_plaintext }
    }

    /// The same connection, in the runtime of the caller. Nobody else may hold its socket.
    ///
    /// # Errors
    /// Those of the system, which end the connection.
    pub fn migrate(self) -> io::Result<Self> {
        let socket = Arc::into_inner(self.socket).ok_or_else(|| io::Error::other("the socket is held elsewhere"))?;
        let tcp = TcpStream::from_std(socket.tcp.into_std()?)?;
        Ok(Self { socket: Arc::new(Socket { tcp, ..socket }), ..self })
    }

    pub fn socket(&self) -> &Arc<Socket> {
        &self.socket
    }

    /// Shakes hands; from then on at most `read_bytes_max` bytes are asked of the system at once. Keys take long to compute:
    /// each step of that waits for one of `turns`.
    ///
    /// # Errors
    /// Those of the socket; those of TLS as `InvalidData` around a [`rustls::Error`], and the other side has been told.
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
            // Whoever was signed for has little left to do, and must not wait behind newcomers.
            let _permit = if self.socket.has_signed() { None } else { Some(permits.acquire().await) };
            while self.socket.is_handshaking() {
                if self.decrypt_record(0, &mut BytesMut::new())? != DecryptStatus::Data {
                    break;
                }
            }
        }
    }

    /// Ends a connection whose other side has been told why, and waits until that has gone: what it has sent must not be
    /// answered with a reset, which could overtake the last words of this side.
    pub async fn lingering_close(mut self) {
        let _ = rustix::net::shutdown(&self.socket.tcp, Shutdown::Write);
        (self.reads_plaintext, self.starved) = (true, true);
        let mut scratch = BytesMut::with_capacity(DISCARD_BYTES);
        while self.read(&mut scratch, DISCARD_BYTES).await.is_ok() {
            scratch.clear();
        }
    }

    /// From now on what is read is not encrypted; `false` if some of it may be here already.
    pub fn switch_to_plaintext(&mut self) -> bool {
        self.reads_plaintext = self.staged.is_empty() && self.rest.is_empty();
        self.starved |= self.reads_plaintext;
        self.reads_plaintext
    }

    /// Appends at most `bytes_max` bytes to `out`, as many as are there and `out` has room for. 0: the other side has ended
    /// the connection in order. May be cancelled and called again.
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

    /// Waits until it is worth to read.
    ///
    /// # Errors
    /// Those of the socket.
    pub async fn readable(&self) -> io::Result<()> {
        if self.starved { self.socket.tcp.readable().await } else { Ok(()) } // I1
    }

    /// The caller will not read for a while: what is staged is kept in little memory.
    pub fn shrink(&mut self) {
        self.staged.shrink();
    }

    /// Reads what is there into the room that `out` has, which must be some. 0: the other side has ended the connection in
    /// order.
    ///
    /// # Errors
    /// `WouldBlock` when nothing is there, `UnexpectedEof` when the connection has ended without a word, else as
    /// [`Socket::decrypt`].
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

    /// Decrypts what is staged, `None` when that is not enough.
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

    /// Decrypts one record: at most `bytes_max` bytes go to `out`, the rest waits.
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
        // An alert, or a new key: it must not wait for this side to have something to say.
        let pushed = socket.flush_protocol_messages(&mut session);
        let (used, opened) = opened.map_err(invalid)?;
        staged.advance(used);
        pushed.map(|()| opened)
    }

    /// Reads from the system, behind what is staged.
    fn fill(&mut self) -> io::Result<()> {
        let room = self.staged_bytes_max.saturating_sub(self.staged.len());
        if room == 0 {
            return Err(invalid(rustls::Error::General("what it says in its handshake has no end".to_owned())));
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

/// Nothing is how the system says that the connection has ended.
fn nonzero_read(read: usize) -> io::Result<usize> {
    if read == 0 { Err(io::Error::new(io::ErrorKind::UnexpectedEof, "it ended without a word")) } else { Ok(read) }
}

#[cfg(test)]
impl SocketReader {
    /// What the connection holds for reading and for writing, in bytes.
    pub(crate) fn memory(&self) -> (usize, usize) {
        let sealed = self.socket.session.as_ref().map_or(0, |session| lock(session).memory());
        (self.staged.memory() + self.rest.capacity(), sealed)
    }
}
