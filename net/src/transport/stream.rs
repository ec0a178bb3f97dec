//! An `AsyncRead` and `AsyncWrite` adapter for libraries.

use crate::transport::socket::Socket;
use crate::transport::socket::reader::SocketReader;
use std::io;
use std::io::IoSlice;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A connection as a byte stream. A close without close_notify counts as EOF: the protocol above must detect truncation.
#[derive(Debug)]
pub struct Stream(SocketReader);

impl Stream {
    pub fn new(reader: SocketReader) -> Self {
        Self(reader)
    }

    pub fn into_reader(self) -> SocketReader {
        self.0
    }

    /// Retries `act` whenever the socket is writable, until it returns a value.
    fn poll_write_with<T>(
        &self,
        cx: &mut Context<'_>,
        act: impl Fn(&Socket) -> io::Result<Option<T>>,
    ) -> Poll<io::Result<T>> {
        loop {
            if let Some(done) = act(self.0.socket())? {
                return Poll::Ready(Ok(done));
            }
            ready!(self.0.socket().poll_writable(cx))?;
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if buffer.remaining() == 0 {
            return Poll::Ready(Ok(()));
        }
        loop {
            match self.0.try_read(buffer) {
                Ok(_) => {
                    // The caller may not read again for a long time.
                    self.0.shrink();
                    return Poll::Ready(Ok(()));
                }
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Poll::Ready(Ok(())),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => ready!(self.0.socket().poll_readable(cx))?,
                Err(error) => return Poll::Ready(Err(error)),
            }
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_with(cx, |socket| socket.try_write(bytes))
    }

    /// Plaintext uses a vectored write; TLS takes one slice at a time.
    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_with(cx, |socket| socket.try_write_vectored(pieces))
    }

    fn is_write_vectored(&self) -> bool {
        !self.0.socket().is_secure()
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_write_with(cx, Socket::try_flush)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.socket().send_close_notify();
        ready!(self.poll_write_with(cx, Socket::try_flush))?;
        Poll::Ready(self.0.socket().end_writing())
    }
}
