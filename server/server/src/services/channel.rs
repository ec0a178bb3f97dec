//! A client's byte stream, read and written at once. It holds no buffer while it is idle.

use super::websocket::WebSocket;
use bytes::{Buf, Bytes, BytesMut};
use net::transport::{Socket, SocketReader, Stream};
use node::tasks::service::CHUNK_BYTES;
use std::cell::RefCell;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};

/// How long a client may take to read the last bytes and close its end.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

thread_local! {
    static READ_BUFFER: RefCell<Vec<u8>> = RefCell::new(vec![0; CHUNK_BYTES]);
}

pub(crate) trait Io: AsyncRead + AsyncWrite + Send + 'static {}

impl<T: AsyncRead + AsyncWrite + Send + 'static> Io for T {}

pub(super) enum Progress {
    /// Empty if only WebSocket's own frames were read.
    Read(Bytes),
    Written(usize),
    /// After all that the client has sent, with its error if it broke WebSocket's rules.
    Ended(Option<String>),
}

pub(super) struct Channel {
    io: Pin<Box<dyn Io>>,
    /// For a host that writes by itself while nothing is queued here.
    pub(super) socket: Option<Arc<Socket>>,
    websocket: Option<Box<WebSocket>>,
    queued: BytesMut,
    /// The encoded rest of the current write, and its size before encoding.
    writing: Option<(Bytes, usize)>,
    /// Writes fail. What the client has sent can still be read.
    is_broken: bool,
}

impl Channel {
    pub(super) fn tcp(reader: SocketReader) -> Self {
        let socket = Some(Arc::clone(reader.socket()));
        Self { socket, ..Self::new(Stream::new(reader)) }
    }

    pub(super) fn websocket(io: impl Io) -> Self {
        Self { websocket: Some(Box::default()), ..Self::new(io) }
    }

    pub(super) fn new(io: impl Io) -> Self {
        let io = Box::pin(io);
        let queued = BytesMut::new();
        Self { io, socket: None, websocket: None, queued, writing: None, is_broken: false }
    }

    /// Queuing no bytes flushes the TLS session.
    pub(super) fn queue(&mut self, bytes: &[u8]) {
        if bytes.is_empty() {
            self.writing.get_or_insert_default();
        } else if !self.is_broken {
            self.queued.extend_from_slice(bytes);
        }
    }

    pub(super) fn has_unwritten(&self) -> bool {
        self.writing.is_some() || !self.queued.is_empty()
    }

    /// Writes what is queued, or reads at most `room` bytes. Cancel-safe.
    pub(super) async fn transfer(&mut self, room: usize) -> Progress {
        // The socket may be ready without a yield, and a fast client must not starve other tasks.
        tokio::task::consume_budget().await;
        poll_fn(|cx| {
            if !self.is_broken {
                match self.poll_write(cx) {
                    Poll::Ready(Ok(Some(bytes))) => return Poll::Ready(Progress::Written(bytes)),
                    Poll::Ready(Err(_)) => self.is_broken = true,
                    Poll::Ready(Ok(None)) | Poll::Pending => (),
                }
            }
            if room == 0 { Poll::Pending } else { self.poll_read(cx, room.min(CHUNK_BYTES)) }
        })
        .await
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, room: usize) -> Poll<Progress> {
        if let Some(outcome) = self.websocket.as_ref().and_then(|websocket| websocket.ended) {
            return Poll::Ready(Progress::Ended(outcome.err().map(str::to_owned)));
        }
        READ_BUFFER.with_borrow_mut(|buffer| {
            let mut buffer = ReadBuf::new(&mut buffer[..room]);
            let outcome = ready!(self.io.as_mut().poll_read(cx, &mut buffer));
            Poll::Ready(match (outcome, buffer.filled(), &mut self.websocket) {
                (Err(_), ..) | (_, [], _) => Progress::Ended(None),
                (Ok(()), bytes, Some(websocket)) => Progress::Read(websocket.decode(bytes)),
                (Ok(()), bytes, None) => Progress::Read(Bytes::copy_from_slice(bytes)),
            })
        })
    }

    /// Completes one write, and returns its size; `None` if there is nothing to write.
    fn poll_write(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<Option<usize>>> {
        if self.writing.is_none() {
            self.writing = self.next_write();
        }
        let Some((rest, _)) = &mut self.writing else { return Poll::Ready(Ok(None)) };
        while !rest.is_empty() {
            match ready!(self.io.as_mut().poll_write(cx, rest))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                written => rest.advance(written),
            }
        }
        ready!(self.io.as_mut().poll_flush(cx))?;
        Poll::Ready(Ok(self.writing.take().map(|(_, bytes)| bytes)))
    }

    fn next_write(&mut self) -> Option<(Bytes, usize)> {
        let is_last = self.queued.len() <= CHUNK_BYTES;
        let chunk = if is_last { std::mem::take(&mut self.queued) } else { self.queued.split_to(CHUNK_BYTES) };
        let bytes = chunk.len();
        let encoded = match &mut self.websocket {
            Some(websocket) => websocket.encode(&chunk),
            None => chunk.freeze(),
        };
        (!encoded.is_empty()).then_some((encoded, bytes))
    }

    pub(super) async fn flush(&mut self) -> io::Result<()> {
        while poll_fn(|cx| self.poll_write(cx)).await?.is_some() {}
        Ok(())
    }

    /// Writes the rest and waits for the client to close. Unread input would cause a reset, which could overtake an error.
    pub(super) async fn close(&mut self) {
        let finish = async {
            self.flush().await?;
            if let Some(websocket) = self.websocket.take() {
                self.io.write_all(&websocket.close_frame()).await?;
            }
            self.io.shutdown().await?;
            while !matches!(self.transfer(CHUNK_BYTES).await, Progress::Ended(_)) {}
            io::Result::Ok(())
        };
        // The connection is dropped in any case.
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, finish).await;
    }
}
