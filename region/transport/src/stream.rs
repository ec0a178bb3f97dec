//! A connection as libraries want it: a stream of bytes in both directions.

use crate::reader::SocketReader;
use crate::socket::Socket;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// See the module. An end without a word is an end: what is read says itself whether it is whole.
#[derive(Debug)]
pub struct Stream(SocketReader);

impl Stream {
    pub fn new(reader: SocketReader) -> Self {
        Self(reader)
    }

    /// Waits until `act` has something to say.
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
                    // What came is perhaps looked at for long before more is asked for.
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

    /// In clear the system takes many pieces from where they lie; a session takes them one after the other.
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
