//! Streaming of messages as newline-delimited JSON in one response body.

use super::client::{Client, InMessage, OutMessage};
use crate::node_handle::NodeGone;
use axum::body::Body;
use axum::http::{HeaderValue, header};
use axum::response::Response;
use bytes::Bytes;
use hyper::body::Frame;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::sync::{mpsc, oneshot};

/// One line waits while another is written.
const LINES_AHEAD: usize = 1;

struct NdjsonBody {
    messages: mpsc::Receiver<OutMessage>,
    /// Never sends; dropping it signals that the client disconnected.
    _silent: mpsc::Sender<InMessage>,
}

impl hyper::body::Body for NdjsonBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        Poll::Ready(match ready!(self.messages.poll_recv(cx)) {
            Some(OutMessage::Text(mut line)) => {
                line.push('\n');
                Some(Ok(Frame::data(line.into())))
            }
            Some(OutMessage::Close { code: 1000, .. }) => None,
            // The stream ended before the requested position.
            Some(OutMessage::Close { reason, .. }) => Some(Err(io::Error::other(reason))),
            None => Some(Err(io::ErrorKind::UnexpectedEof.into())),
        })
    }
}

pub(super) async fn serve(client: &mut Client, reply: oneshot::Sender<Response>) -> Result<(), NodeGone> {
    let (to, messages) = mpsc::channel(LINES_AHEAD);
    let (_silent, incoming) = mpsc::channel(1);
    let mut response = Response::new(Body::new(NdjsonBody { messages, _silent }));
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/x-ndjson"));
    if reply.send(response).is_err() {
        return Ok(());
    }
    client.serve(to, incoming).await
}
