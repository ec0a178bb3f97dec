//! Streaming of the `/metrics` response.
//!
//! Series are selected on a blocking thread. The text is generated and compressed on the socket pool, chunk by chunk, as fast as
//! the client reads, so it is never in memory as a whole.
//!
//! **Invariants**
//! - I1  at most [`SCRAPES_MAX`] scrapes run at once, and one that reads no chunk for [`CHUNK_TIMEOUT`] is aborted.
//! - I2  an aborted response ends with an error, so it never looks complete.

use super::Encoding;
use super::process::Process;
use crate::task;
use admin::MetricsPage;
use axum::body::Body;
use bytes::Bytes;
use hyper::body::Frame;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::timeout;

/// Each scrape holds the metrics of all topics.
const SCRAPES_MAX: usize = 4;
const CHUNK_TIMEOUT: Duration = Duration::from_secs(10);
const BUFFERED_CHUNKS: usize = 2;

/// Limits concurrent scrapes.
#[derive(Clone, Debug)]
pub(super) struct ScrapeLimiter(Arc<Semaphore>);

impl Default for ScrapeLimiter {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(SCRAPES_MAX)))
    }
}

/// The response body; `None` marks its end.
struct ChunkBody(mpsc::Receiver<Option<Bytes>>);

impl hyper::body::Body for ChunkBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        Poll::Ready(match ready!(self.0.poll_recv(cx)) {
            Some(Some(chunk)) => Some(Ok(Frame::data(chunk))),
            Some(None) => None,
            None => Some(Err(io::ErrorKind::TimedOut.into())), // I2
        })
    }
}

impl ScrapeLimiter {
    /// Streams the page followed by `rest`; `None` when there are too many scrapes (I1).
    pub(super) fn body(
        &self,
        page: Box<MetricsPage>,
        process: Process,
        rest: String,
        encoding: Encoding,
    ) -> Option<Body> {
        let permit = Arc::clone(&self.0).try_acquire_owned().ok()?;
        let (sender, receiver) = mpsc::channel(BUFFERED_CHUNKS);
        task::spawn(&Handle::current(), "metrics", send(page, process, rest, encoding, sender, permit));
        Some(Body::new(ChunkBody(receiver)))
    }
}

async fn send(
    mut page: Box<MetricsPage>,
    process: Process,
    rest: String,
    encoding: Encoding,
    to: mpsc::Sender<Option<Bytes>>,
    _permit: OwnedSemaphorePermit,
) {
    let prepare = move || {
        page.usage = process.usage();
        page.into_chunks()
    };
    let Some(chunks) = task::run_blocking(prepare).await else { return };
    let chunks = encoding.encode(chunks.chain([rest])).map(Some);
    for chunk in chunks.chain([None]) {
        // The client has disconnected or stalled.
        let Ok(Ok(())) = timeout(CHUNK_TIMEOUT, to.send(chunk)).await else { return };
        tokio::task::yield_now().await; // Let this thread's other sockets run.
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::to_bytes;

    #[tokio::test]
    async fn a_page_is_whole_and_its_readers_are_bounded() {
        let limiter = ScrapeLimiter::default();
        let body = |rest: &str| limiter.body(Box::default(), Process::default(), rest.to_owned(), Encoding::Identity);
        let bytes = to_bytes(body("end\n").unwrap(), usize::MAX).await.unwrap();
        assert_eq!(bytes, "end\n");
        let reading: Vec<Body> = (1..SCRAPES_MAX).map(|_| body("").unwrap()).collect();
        while body("").is_some() {}
        assert!(body("").is_none(), "I1");
        for body in reading {
            to_bytes(body, usize::MAX).await.unwrap();
        }
        while body("").is_none() {
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test]
    async fn an_aborted_scrape_ends_in_an_error() {
        let (sender, receiver) = mpsc::channel(BUFFERED_CHUNKS);
        sender.send(Some(Bytes::from("half"))).await.unwrap();
        drop(sender);
        assert!(to_bytes(Body::new(ChunkBody(receiver)), usize::MAX).await.is_err(), "I2");
    }
}
