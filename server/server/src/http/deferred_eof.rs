//! A stream wrapper that delays EOF by one poll.
//!
//! Hyper drops a request when it sees EOF after it. If both arrive together, that happens before the handler starts. Reporting
//! EOF only on the second read lets the handler start first.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

#[derive(Debug)]
pub(super) struct DeferredEof<S> {
    stream: S,
    has_ended: bool,
}

impl<S> DeferredEof<S> {
    pub(super) fn new(stream: S) -> Self {
        Self { stream, has_ended: false }
    }

    pub(super) fn into_inner(self) -> S {
        self.stream
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for DeferredEof<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        let read = ready!(Pin::new(&mut self.stream).poll_read(cx, buf));
        let is_end = read.is_err() || buf.filled().len() == before;
        if is_end && !self.has_ended {
            self.has_ended = true;
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        Poll::Ready(read)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for DeferredEof<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        pieces: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, pieces)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;
    use axum::http::{Request, Response};
    use hyper::service::service_fn;
    use hyper_util::rt::{TokioExecutor, TokioIo};
    use hyper_util::server::conn::auto::Builder;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};
    use tokio::io::AsyncWriteExt;

    #[tokio::test]
    async fn a_request_is_handled_even_if_eof_follows_immediately() {
        let (mut client, server) = tokio::io::duplex(1000);
        client.write_all(b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nhi").await.unwrap();
        drop(client);
        let is_begun = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&is_begun);
        let service = service_fn(move |_: Request<hyper::body::Incoming>| {
            seen.store(true, Ordering::Relaxed);
            std::future::pending::<io::Result<Response<Body>>>()
        });
        let builder = Builder::new(TokioExecutor::new()).http1_only();
        let _ = builder.serve_connection(TokioIo::new(DeferredEof::new(server)), service).await;
        assert!(is_begun.load(Ordering::Relaxed));
    }
}
