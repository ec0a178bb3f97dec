//! A snapshot as openraft handles it: a reference to the stored bytes, which it reads in chunks to send them.
//!
//! Openraft never writes to one, because chunks are received without it (`storage::snapshots::incoming`).

use bytes::Bytes;
use meta_api::{IndexedSnapshot, ReadError};
use std::io::{self, SeekFrom};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, ReadBuf};
use tokio::task::JoinHandle;

/// The default has no bytes, for a snapshot of which only the description matters.
#[derive(Debug, Default)]
pub struct SnapshotData {
    snapshot: Option<Arc<IndexedSnapshot>>,
    /// By its references, the owner sees whether openraft still has the snapshot.
    _in_use: Arc<()>,
    position: u64,
    reading: Option<JoinHandle<Result<Bytes, ReadError>>>,
}

impl SnapshotData {
    pub(crate) fn new(snapshot: Arc<IndexedSnapshot>, in_use: &Arc<()>) -> Self {
        Self { snapshot: Some(snapshot), _in_use: Arc::clone(in_use), position: 0, reading: None }
    }

    pub(crate) fn snapshot(&self) -> Option<Arc<IndexedSnapshot>> {
        self.snapshot.clone()
    }
}

impl AsyncRead for SnapshotData {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let Some(snapshot) = self.snapshot() else { return Poll::Ready(Ok(())) };
        let position = self.position;
        let len = buf.remaining();
        let start = || tokio::task::spawn_blocking(move || snapshot.read_encoded(position, len));
        let read = ready!(Pin::new(self.reading.get_or_insert_with(start)).poll(context));
        self.reading = None;
        let mut bytes = read.map_err(io::Error::other)?.map_err(io::Error::other)?;
        bytes.truncate(len);
        buf.put_slice(&bytes);
        self.position += bytes.len() as u64;
        Poll::Ready(Ok(()))
    }
}

impl AsyncSeek for SnapshotData {
    fn start_seek(mut self: Pin<&mut Self>, to: SeekFrom) -> io::Result<()> {
        let end = self.snapshot.as_ref().map_or(0, |snapshot| snapshot.snapshot_bytes());
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(distance) => end.checked_add_signed(distance),
            SeekFrom::Current(distance) => self.position.checked_add_signed(distance),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        self.reading = None;
        Ok(())
    }

    fn poll_complete(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<io::Result<u64>> {
        Poll::Ready(Ok(self.position))
    }
}

impl AsyncWrite for SnapshotData {
    fn poll_write(self: Pin<&mut Self>, _context: &mut Context<'_>, _bytes: &[u8]) -> Poll<io::Result<usize>> {
        Poll::Ready(Err(io::ErrorKind::Unsupported.into()))
    }

    fn poll_flush(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
