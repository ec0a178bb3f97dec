//! One connection over TCP, read and written at the same time, in clear or under TLS.
//!
//! **States**  each direction on its own: encrypted → in clear, once and for good. A plain connection is one in which both are
//! in clear from the start, and has no session.
//!
//! **What**  In clear the system takes bytes from where the caller has them; under TLS it is handed many records at once. The
//! session's lock is held for the records of one write, and never while waiting.
//!
//! **Invariants**
//! - I1  once a direction is in clear TLS says nothing in it any more: its words would be taken for bytes of the caller.
//!
//! **Not here**  Reading (`reader`), records (`session`), the memory of what is sealed (`transit`), who the other side is.

use crate::reader::SocketReader;
use crate::session::{PLAIN_BYTES_MAX, Session, TlsSide};
use bytes::{Buf, Bytes};
use rustix::net::{SendFlags, Shutdown};
use rustls::pki_types::CertificateDer;
use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

/// Pieces that one system call takes.
const IOVECS_MAX: usize = 256;

/// How much a connection under TLS may hold, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct BufferLimits {
    /// Of what the other side says until both have shaken hands.
    pub handshake_bytes_max: usize,
    /// Asked of the system at once from then on.
    pub read_bytes_max: usize,
    /// Encrypted, and not yet taken by the system.
    pub ciphertext_bytes_max: usize,
}

/// What came of one attempt to write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteStatus {
    /// Nothing is left, also of what was to be written before.
    All,
    /// The system may take more at once.
    Partial,
    /// The system takes no more: wait until the socket is writable.
    Blocked,
}

/// What became of bytes that were to leave at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InlineWrite {
    /// So many are no longer the caller's.
    pub bytes: usize,
    /// The session holds some of them: a write has to follow, if only of nothing.
    pub needs_flush: bool,
}

/// One connection; see [`SocketReader`] for its other half.
pub struct Socket {
    pub(crate) tcp: TcpStream,
    /// `None` for a connection that is in clear from the start.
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
    /// A plain connection.
    ///
    /// # Errors
    /// Those of the socket.
    pub fn plain(tcp: TcpStream) -> io::Result<SocketReader> {
        tcp.set_nodelay(true)?;
        Ok(SocketReader::new(Self { tcp, session: None, writes_plaintext: AtomicBool::new(true) }, 0))
    }

    /// A connection under TLS, which has to shake hands first.
    ///
    /// # Errors
    /// Those of the socket.
    pub fn secure(tcp: TcpStream, side: TlsSide, limits: BufferLimits) -> io::Result<SocketReader> {
        tcp.set_nodelay(true)?;
        let session = Some(Mutex::new(Session::new(side, limits.ciphertext_bytes_max)));
        let socket = Self { tcp, session, writes_plaintext: AtomicBool::new(false) };
        Ok(SocketReader::new(socket, limits.handshake_bytes_max))
    }

    /// A connection under TLS that has shaken hands.
    ///
    /// # Errors
    /// As [`SocketReader::handshake`].
    pub async fn open(tcp: TcpStream, side: TlsSide, limits: BufferLimits) -> io::Result<SocketReader> {
        let mut reader = Self::secure(tcp, side, limits)?;
        reader.handshake(limits.read_bytes_max, &Semaphore::new(1)).await?;
        Ok(reader)
    }

    /// Writes everything, without waiting for more.
    ///
    /// # Errors
    /// Those of the socket, and those of TLS as with [`Self::open`].
    pub async fn write(&self, chunks: &mut VecDeque<Bytes>) -> io::Result<()> {
        while !self.write_now(chunks)? {
            self.writable().await?;
        }
        Ok(())
    }

    /// Writes as much as the system takes now; whether that is everything, also of what was to be written before.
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
            encrypted.map_err(invalid)?; // What was encrypted before that has left.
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

    /// Hands over what the system takes at once, although no runtime may have noticed yet that it takes something. What goes
    /// wrong is met again by the write that follows.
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

    /// Waits until the system may take more.
    ///
    /// # Errors
    /// Those of the socket.
    pub async fn writable(&self) -> io::Result<()> {
        self.tcp.writable().await
    }

    /// From now on what is written is not encrypted. Everything before must have been written.
    pub fn switch_to_plaintext(&self) {
        self.writes_plaintext.store(true, Ordering::Relaxed);
    }

    /// Tells the other side that nothing follows, as far as the system takes it now.
    pub fn send_close_notify(&self) {
        if let Some(mut session) = self.write_session() {
            // Whether it arrives makes no difference to this side.
            let _ = session.send_close_notify();
            let _ = self.push(&mut session, TcpStream::try_write);
        }
    }

    /// Ends the writing direction in order, once everything before has left.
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

    /// Writes some of `bytes`, `None` when neither the system nor the session takes any now.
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

    /// The same for the first of `pieces` that has any, or for all when there is no session.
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

    /// Writes what the session holds, `None` when the system does not take all of it now.
    pub(crate) fn try_flush(&self) -> io::Result<Option<()>> {
        Ok((self.write_some(&mut VecDeque::new())? == WriteStatus::All).then_some(()))
    }

    pub(crate) fn poll_readable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.tcp.poll_read_ready(cx)
    }

    pub(crate) fn poll_writable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.tcp.poll_write_ready(cx)
    }

    /// The certificates that the other side has shown in its handshake, the one that it has proved to own first.
    pub fn certificates(&self) -> Vec<CertificateDer<'static>> {
        self.session.as_ref().map_or_else(Vec::new, |session| lock(session).certificates().to_vec())
    }

    /// Writes what is sealed as far as the system takes it now.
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

    /// Lets out what the session says by itself while it reads.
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

    /// The session, as long as it has a say in what is written (I1).
    fn write_session(&self) -> Option<MutexGuard<'_, Session>> {
        if self.writes_plaintext.load(Ordering::Relaxed) { None } else { self.session.as_ref().map(lock) }
    }
}

/// Gives bytes to the system whatever a runtime knows of the socket.
fn send(tcp: &TcpStream, bytes: &[u8]) -> io::Result<usize> {
    Ok(rustix::net::send(tcp, bytes, SendFlags::DONTWAIT | SendFlags::NOSIGNAL)?)
}

/// A session is used again after a panic of its holder only to be dropped.
pub(crate) fn lock(session: &Mutex<Session>) -> MutexGuard<'_, Session> {
    session.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Forgets the first `bytes` bytes of pieces.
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

/// What TLS says, if it is what failed.
pub fn tls_error(error: &io::Error) -> Option<&rustls::Error> {
    error.get_ref().and_then(|inner| inner.downcast_ref())
}

/// See [`tls_error`].
pub(crate) fn invalid(error: rustls::Error) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
