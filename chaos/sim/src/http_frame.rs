//! What HTTP and WebSocket carry on a simulated connection, as lines of JSON.
//!
//! Paths, bodies and messages are real. The framing around them is not, because the server leaves it to libraries.

use bytes::BytesMut;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Body {
    pub(crate) content_type: String,
    pub(crate) text: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum HttpFrame {
    /// A POST if it has a body, and a WebSocket upgrade if its path starts with `/ws/`.
    Request {
        target: String,
        body: Option<Body>,
    },
    Response {
        status: u16,
        location: Option<String>,
        body: String,
    },
    /// The WebSocket is open, or a streamed response begins.
    Begin,
    /// A WebSocket message, or a line of a streamed response.
    Text(String),
    Close {
        code: u16,
        reason: String,
    },
}

impl HttpFrame {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut line = serde_json::to_vec(self).expect("a frame has only strings and numbers");
        line.push(b'\n');
        line
    }

    /// Takes the first frame, if it is complete.
    pub(crate) fn decode(buffer: &mut BytesMut) -> Option<Self> {
        let end = buffer.iter().position(|byte| *byte == b'\n')?;
        Some(serde_json::from_slice(&buffer.split_to(end + 1)).expect("both ends write with `encode`"))
    }
}
