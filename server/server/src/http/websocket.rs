//! Full-duplex WebSocket transport for a session.

use super::client::{Client, InMessage, OutMessage};
use crate::node_handle::NodeGone;
use axum::extract::ws::{CloseFrame, Message, WebSocket, WebSocketUpgrade};
use axum::http::{HeaderMap, header};
use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// One message is buffered while another is written or processed.
const MESSAGES_AHEAD: usize = 1;
/// How long a client may take to respond to the close frame.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest reason that fits in a close frame.
const REASON_BYTES_MAX: usize = 123;
/// Offered beside the credentials, because the server must select a subprotocol and should not echo them.
const SUBPROTOCOL: &str = "meridian";
const AUTHORIZATION_PREFIX: &str = "meridian.authorization.";

/// The `Authorization` of a browser, which can set only the subprotocols of a WebSocket.
pub(super) fn authorization(headers: &HeaderMap) -> Option<String> {
    let offered = headers.get_all(header::SEC_WEBSOCKET_PROTOCOL).iter().filter_map(|value| value.to_str().ok());
    let encoded =
        offered.flat_map(|list| list.split(',')).find_map(|name| name.trim().strip_prefix(AUTHORIZATION_PREFIX))?;
    String::from_utf8(URL_SAFE_NO_PAD.decode(encoded).ok()?).ok()
}

pub(super) async fn serve(
    client: &mut Client,
    upgrade: WebSocketUpgrade,
    bytes_max: usize,
    reply: oneshot::Sender<Response>,
) -> Result<(), NodeGone> {
    let (socket_tx, socket) = oneshot::channel();
    let response = upgrade.protocols([SUBPROTOCOL]).on_upgrade(|socket| async {
        let _ = socket_tx.send(socket); // The receiver waits until the socket arrives.
    });
    if reply.send(response).is_err() {
        return Ok(());
    }
    let Ok(socket) = socket.await else { return Ok(()) };
    let (sink, stream) = socket.split();
    let (to, outgoing) = mpsc::channel(MESSAGES_AHEAD);
    let (incoming_tx, incoming) = mpsc::channel(MESSAGES_AHEAD);
    let (over, is_over) = oneshot::channel();
    let serve = async {
        let served = client.serve(to, incoming).await;
        drop(over);
        served
    };
    let io = async { tokio::join!(write(sink, outgoing), read(stream, bytes_max, incoming_tx)) };
    let io = async {
        tokio::select! {
            _ = io => (),
            () = close_timeout(is_over) => (),
        }
    };
    let (served, ()) = tokio::join!(serve, io);
    served
}

/// Completes [`CLOSE_TIMEOUT`] after the session has ended.
async fn close_timeout(is_over: oneshot::Receiver<()>) {
    let _ = is_over.await;
    tokio::time::sleep(CLOSE_TIMEOUT).await;
}

async fn write(mut sink: SplitSink<WebSocket, Message>, mut outgoing: mpsc::Receiver<OutMessage>) {
    while let Some(out) = outgoing.recv().await {
        let message = match out {
            OutMessage::Text(text) => Message::text(text),
            OutMessage::Close { code, reason } => {
                Message::Close(Some(CloseFrame { code, reason: truncate(&reason).into() }))
            }
        };
        if sink.send(message).await.is_err() {
            return;
        }
    }
}

/// Forwards the client's messages until it disconnects.
async fn read(mut stream: SplitStream<WebSocket>, bytes_max: usize, to: mpsc::Sender<InMessage>) {
    while let Some(message) = stream.next().await {
        let incoming = match message {
            Ok(Message::Text(text)) => message_of(text.into(), bytes_max),
            Ok(Message::Binary(bytes)) => message_of(bytes, bytes_max),
            Ok(Message::Ping(_) | Message::Pong(_)) => continue,
            Ok(Message::Close(_)) => break,
            Err(error) => {
                // Nothing more can be read, but the client may still receive the reason.
                let _ = to.send(InMessage::Invalid(error.to_string())).await;
                return;
            }
        };
        // After the session has ended, messages are discarded.
        let _ = to.send(incoming).await;
    }
    drop(to);
    let _ = stream.next().await; // Polling once more sends the close reply.
}

fn message_of(bytes: Bytes, bytes_max: usize) -> InMessage {
    if bytes.len() <= bytes_max {
        return InMessage::Message(bytes);
    }
    InMessage::Invalid(format!(
        "a message over WebSocket has at most {bytes_max} bytes, and this one has {}",
        bytes.len()
    ))
}

/// Truncates a close reason at a character boundary.
fn truncate(reason: &str) -> String {
    reason[..reason.floor_char_boundary(REASON_BYTES_MAX)].to_owned()
}

#[cfg(test)]
mod tests {
    use super::{REASON_BYTES_MAX, truncate};

    #[test]
    fn a_reason_is_cut_between_characters() {
        assert_eq!(truncate("short"), "short");
        let long = truncate(&"ü".repeat(100));
        assert!(long.len() < REASON_BYTES_MAX && long.chars().all(|c| c == 'ü'));
    }
}
