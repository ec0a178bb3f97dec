//! The write half and shared state of a full-duplex TCP connection, plaintext or TLS.
//!
//! **States**  per direction: encrypted → plaintext, irreversibly. A plain connection starts in plaintext in both directions and
//! has no session.
//!
//! Plaintext is written directly from the caller's buffers; with TLS, many records go into one system call. The session lock is
//! held for the records of one write, and never while waiting.
//!
//! **Invariants**
//! - I1  once a direction is plaintext, TLS sends nothing in it: its records would be mistaken for application data.
//!
//! **Out of scope**  Reading (`reader`), records (`session`), ciphertext buffers (`record_buffer`), peer identity.

pub(crate) mod reader;

use crate::transport::session::{PLAIN_BYTES_MAX, Session, TlsSide};
use bytes::{Buf, Bytes};
use reader::SocketReader;
use rustix::net::{SendFlags, Shutdown};
use rustls::pki_types::CertificateDer;
use std::collections::VecDeque;
use std::io;
use std::io::IoSlice;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

/// Maximum chunks per vectored write.
const IOVECS_MAX: usize = 256;

/// Buffer limits of a TLS connection, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct BufferLimits {
    /// Input buffered during the handshake.
    pub handshake_bytes_max: usize,
    /// Read size after the handshake.
    pub read_bytes_max: usize,
    /// Encrypted output that is not yet written.
    pub ciphertext_bytes_max: usize,
}

/// The result of one write attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteStatus {
    /// Everything is written, including earlier buffered data.
    All,
    /// Data remains, and the socket may accept more immediately.
    Partial,
    /// The socket is full: wait until it is writable.
    Blocked,
}

/// The result of [`Socket::write_inline`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InlineWrite {
    /// The number of bytes accepted.
    pub bytes: usize,
    /// The session still buffers some of them, so a write must follow, even an empty one.
    pub needs_flush: bool,
}

/// One connection; see [`SocketReader`] for its other half.
pub struct Socket {
    pub(crate) tcp: TcpStream,
    /// `None` for a connection that starts in plaintext.
    pub(crate) session: Option<Mutex<Session>>,
    /// I1
    pub(crate) writes_plaintext: AtomicBool,
}

impl std::fmt::Debug for Socket {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Socket").field("tcp", &self.tcp).field("plain", &self.session.is_none()).finish_non_exhaustive()
    }
}

impl Socket {
    /// A plaintext connection.
    ///
    /// # Errors
    /// Socket errors.
    pub fn plain(tcp: TcpStream) -> io::Result<SocketReader> {
        tcp.set_nodelay(true)?;
        Ok(SocketReader::new(Self { tcp, session: None, writes_plaintext: AtomicBool::new(true) }, 0))
    }

    /// A TLS connection whose handshake is still to be run.
    ///
    /// # Errors
    /// Socket errors.
    pub fn secure(tcp: TcpStream, side: TlsSide, limits: BufferLimits) -> io::Result<SocketReader> {
        tcp.set_nodelay(true)?;
        let session = Some(Mutex::new(Session::new(side, limits.ciphertext_bytes_max)));
        let socket = Self { tcp, session, writes_plaintext: AtomicBool::new(false) };
        Ok(SocketReader::new(socket, limits.handshake_bytes_max))
    }

    /// A TLS connection with a completed handshake.
    ///
    /// # Errors
    /// As [`SocketReader::handshake`].
    pub async fn open(tcp: TcpStream, side: TlsSide, limits: BufferLimits) -> io::Result<SocketReader> {
        let mut reader = Self::secure(tcp, side, limits)?;
        reader.handshake(limits.read_bytes_max, &Semaphore::new(1)).await?;
        Ok(reader)
    }

    /// Writes and flushes all chunks.
    ///
    /// # Errors
    /// Socket errors, and TLS errors as with [`Self::open`].
    pub async fn write(&self, chunks: &mut VecDeque<Bytes>) -> io::Result<()> {
        while !self.write_now(chunks)? {
            self.writable().await?;
        }
        Ok(())
    }

    /// Writes without blocking. Returns whether everything was written, including earlier buffered data.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn write_now(&self, chunks: &mut VecDeque<Bytes>) -> io::Result<bool> {
        loop {
            match self.write_some(chunks)? {
                WriteStatus::All => return Ok(true),
                WriteStatus::Partial => (),
                WriteStatus::Blocked => return Ok(false),
            }
        }
    }

    /// Writes as much as one system call takes, or as the session may hold.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn write_some(&self, chunks: &mut VecDeque<Bytes>) -> io::Result<WriteStatus> {
        if let Some(mut session) = self.write_session() {
            let encrypted = session.encrypt_chunks(chunks);
            self.push(&mut session, TcpStream::try_write)?;
            encrypted.map_err(invalid)?; // Data encrypted before the error has been pushed.
            if !session.ciphertext().is_empty() {
                return Ok(WriteStatus::Blocked);
            }
        } else if !chunks.is_empty() {
            match self.write_plaintext(chunks) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => advance_chunks(chunks, written),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(WriteStatus::Blocked),
                Err(error) => return Err(error),
            }
        }
        Ok(if chunks.is_empty() { WriteStatus::All } else { WriteStatus::Partial })
    }

    fn write_plaintext(&self, chunks: &VecDeque<Bytes>) -> io::Result<usize> {
        if let (Some(only), 1) = (chunks.front(), chunks.len()) {
            return self.tcp.try_write(only);
        }
        let mut slices = [IoSlice::new(&[]); IOVECS_MAX];
        let count = chunks.len().min(IOVECS_MAX);
        slices.iter_mut().zip(chunks).for_each(|(slice, piece)| *slice = IoSlice::new(piece));
        self.tcp.try_write_vectored(&slices[..count])
    }

    /// Writes what the socket accepts now, bypassing the runtime's readiness tracking. Errors are left for the next regular
    /// write.
    pub fn write_inline(&self, bytes: &[u8]) -> InlineWrite {
        let Some(mut session) = self.write_session() else {
            return InlineWrite { bytes: send(&self.tcp, bytes).unwrap_or(0), needs_flush: false };
        };
        let mut encrypted = 0;
        for piece in bytes.chunks(PLAIN_BYTES_MAX) {
            if session.encrypt(piece).is_err() {
                break;
            }
            encrypted += piece.len();
        }
        let pushed = self.push(&mut session, send);
        InlineWrite { bytes: encrypted, needs_flush: pushed.is_err() || !session.ciphertext().is_empty() }
    }

    /// Waits until the socket is writable.
    ///
    /// # Errors
    /// Socket errors.
    pub async fn writable(&self) -> io::Result<()> {
        self.tcp.writable().await
    }

    /// Switches writing to plaintext. All earlier data must have been written.
    pub fn switch_to_plaintext(&self) {
        self.writes_plaintext.store(true, Ordering::Relaxed);
    }

    /// Sends close_notify on a best-effort basis, without blocking.
    pub fn send_close_notify(&self) {
        if let Some(mut session) = self.write_session() {
            // Errors do not matter: the connection is closing.
            let _ = session.send_close_notify();
            let _ = self.push(&mut session, TcpStream::try_write);
        }
    }

    /// Flushes, then shuts down the write direction cleanly.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub async fn finish(&self) -> io::Result<()> {
        self.send_close_notify();
        self.write(&mut VecDeque::new()).await?;
        self.end_writing()
    }

    pub(crate) fn end_writing(&self) -> io::Result<()> {
        Ok(rustix::net::shutdown(&self.tcp, Shutdown::Write)?)
    }

    /// Writes part of `bytes`; `None` when neither the socket nor the session accepts any now.
    pub(crate) fn try_write(&self, bytes: &[u8]) -> io::Result<Option<usize>> {
        let Some(mut session) = self.write_session() else {
            return match self.tcp.try_write(bytes) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(None),
                written => written.map(Some),
            };
        };
        let mut encrypted = 0;
        for piece in bytes.chunks(PLAIN_BYTES_MAX) {
            if !session.has_room() {
                break;
            }
            session.encrypt(piece).map_err(invalid)?;
            encrypted += piece.len();
        }
        self.push(&mut session, TcpStream::try_write)?;
        Ok((encrypted > 0 || bytes.is_empty()).then_some(encrypted))
    }

    /// The vectored form; with TLS it writes only the first non-empty slice.
    pub(crate) fn try_write_vectored(&self, chunks: &[IoSlice<'_>]) -> io::Result<Option<usize>> {
        if self.is_secure() {
            return self.try_write(chunks.iter().find(|piece| !piece.is_empty()).map_or(&[], |piece| piece));
        }
        match self.tcp.try_write_vectored(chunks) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(None),
            written => written.map(Some),
        }
    }

    pub(crate) fn is_secure(&self) -> bool {
        self.session.is_some()
    }

    /// Flushes the session; `None` when the socket does not accept all of it now.
    pub(crate) fn try_flush(&self) -> io::Result<Option<()>> {
        Ok((self.write_some(&mut VecDeque::new())? == WriteStatus::All).then_some(()))
    }

    pub(crate) fn poll_readable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.tcp.poll_read_ready(cx)
    }

    pub(crate) fn poll_writable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.tcp.poll_write_ready(cx)
    }

    /// The peer's certificate chain from the handshake, leaf first.
    pub fn certificates(&self) -> Vec<CertificateDer<'static>> {
        self.session.as_ref().map_or_else(Vec::new, |session| lock(session).certificates().to_vec())
    }

    /// Writes buffered ciphertext without blocking.
    fn push(&self, session: &mut Session, send: fn(&TcpStream, &[u8]) -> io::Result<usize>) -> io::Result<()> {
        if self.writes_plaintext.load(Ordering::Relaxed) {
            return Ok(()); // I1
        }
        while !session.ciphertext().is_empty() {
            match send(&self.tcp, session.ciphertext()) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => session.consume(written),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    session.shrink();
                    return Ok(());
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Writes the alerts and key updates that reading has produced.
    pub(crate) fn flush_protocol_messages(&self, session: &mut Session) -> io::Result<()> {
        self.push(session, TcpStream::try_write)
    }

    pub(crate) fn is_handshaking(&self) -> bool {
        self.session.as_ref().is_some_and(|session| lock(session).is_handshaking())
    }

    /// Whether the costly part of the handshake is over.
    pub(crate) fn has_signed(&self) -> bool {
        self.session.as_ref().is_some_and(|session| lock(session).has_signed())
    }

    /// The session, while writes are encrypted (I1).
    fn write_session(&self) -> Option<MutexGuard<'_, Session>> {
        if self.writes_plaintext.load(Ordering::Relaxed) { None } else { self.session.as_ref().map(lock) }
    }
}

/// A non-blocking send that bypasses the runtime's readiness tracking.
fn send(tcp: &TcpStream, bytes: &[u8]) -> io::Result<usize> {
    Ok(rustix::net::send(tcp, bytes, SendFlags::DONTWAIT | SendFlags::NOSIGNAL)?)
}

/// Ignores poisoning: after a panic the session is only dropped.
pub(crate) fn lock(session: &Mutex<Session>) -> MutexGuard<'_, Session> {
    session.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Removes the first `bytes` bytes from the chunks.
fn advance_chunks(chunks: &mut VecDeque<Bytes>, mut bytes: usize) {
    while let Some(first) = chunks.front_mut() {
        let step = first.len().min(bytes);
        first.advance(step);
        bytes -= step;
        if !first.is_empty() {
            return;
        }
        chunks.pop_front();
    }
}

/// The TLS error inside an I/O error, if any.
pub fn tls_error(error: &io::Error) -> Option<&rustls::Error> {
    error.get_ref().and_then(|inner| inner.downcast_ref())
}

/// See [`tls_error`].
pub(crate) fn invalid(error: rustls::Error) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
