//! The node-to-node handshake that follows TLS, and its validation.
//!
//! The dialer sends a request: version, connection kind, session, target node and its hello. The listener responds with its own
//! hello or a rejection. Request and response are JSON, so later versions can add fields. TLS has already authenticated the
//! region; the disk's cookie authenticates the node id.

use crate::peer::config::Hello;
use crate::peer::frame::Header;
use crate::peer::reader::{FrameReader, ReadError};
use crate::transport::Socket;
use base::NodeId;
use base::error_text::STILL_JOINING;
use bytes::{Bytes, BytesMut};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::io;

/// Version of the handshake and of the frames that follow it.
const VERSION: u32 = 1;
/// Maximum size of a handshake request, response or rejection.
const HANDSHAKE_BYTES_MAX: usize = 64 * 1024;

/// The purpose of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ConnectionKind {
    /// Pings and calls.
    Control,
    /// Bookie frames, one way.
    Bulk,
    /// A single call from a node that may not have joined.
    Ask,
}

/// The first frame of a connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HandshakeRequest {
    pub(crate) version: u32,
    pub(crate) lane: ConnectionKind,
    /// Pairs the control and bulk connections of one session.
    pub(crate) session: u64,
    /// The node that the dialer expects to reach.
    pub(crate) to: Option<NodeId>,
    /// Whether the dialer offers to continue in plaintext after the handshake.
    #[serde(default)]
    pub(crate) clear: bool,
    pub(crate) hello: Hello,
}

impl HandshakeRequest {
    pub(crate) fn new(lane: ConnectionKind, session: u64, to: Option<NodeId>, hello: Hello) -> Self {
        Self { version: VERSION, lane, session, to, clear: false, hello }
    }
}

/// The listener's response to an accepted handshake.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HandshakeResponse {
    /// Whether the dialer must continue in plaintext; only set if it offered to.
    #[serde(default)]
    pub(crate) clear: bool,
    #[serde(flatten)]
    pub(crate) hello: Hello,
}

/// Writes one frame directly to the socket.
///
/// # Errors
/// Socket errors.
pub(crate) async fn write_frame(socket: &Socket, head: Header, body: Bytes) -> io::Result<()> {
    let mut first = BytesMut::new();
    head.encode(body.len(), &mut first);
    let mut pieces = VecDeque::from([first.freeze(), body]);
    pieces.retain(|piece| !piece.is_empty());
    socket.write(&mut pieces).await
}

/// Encodes a handshake message as JSON, which cannot fail for these types.
pub(crate) fn encode(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).unwrap_or_default().into()
}

/// Sends a rejection and waits for the peer to close.
pub(crate) async fn send_rejection(reader: FrameReader, reason: &str) {
    let reason = Bytes::copy_from_slice(reason.as_bytes());
    if write_frame(reader.socket(), Header::Rejected, reason).await.is_ok() {
        reader.socket().send_close_notify();
        reader.drain().await;
    }
}

/// Reads the dialer's handshake request.
///
/// # Errors
/// [`ReadError`].
pub(crate) async fn read_request(reader: &mut FrameReader) -> Result<HandshakeRequest, ReadError> {
    match reader.next().await? {
        (Header::Handshake, body) if body.len() <= HANDSHAKE_BYTES_MAX => {
            parse_request(&body).map_err(ReadError::Protocol)
        }
        _ => Err(ReadError::Protocol("the first frame must be a handshake request".to_owned())),
    }
}

fn parse_request(body: &Bytes) -> Result<HandshakeRequest, String> {
    #[derive(Deserialize)]
    struct Version {
        version: u32,
        /// Untyped, because its format depends on the version.
        #[serde(default)]
        hello: serde_json::Value,
    }
    let damaged = |error: serde_json::Error| format!("cannot parse the handshake request: {error}");
    let Version { version, hello } = serde_json::from_slice(body).map_err(damaged)?;
    if version != VERSION {
        // Both nodes log this message.
        let who = hello["address"].as_str().map_or_else(|| "that dialled".to_owned(), |at| format!("at {at}"));
        return Err(format!(
            "the node {who} speaks version {version} between nodes, and the one that it dialled speaks {VERSION} (Meridian \
             {}): run builds that are at most one release apart",
            env!("CARGO_PKG_VERSION")
        ));
    }
    serde_json::from_slice(body).map_err(damaged)
}

/// Reads the listener's handshake response.
///
/// # Errors
/// [`ReadError`]; a rejection is `Protocol` with the listener's reason.
pub(crate) async fn read_response(reader: &mut FrameReader) -> Result<HandshakeResponse, ReadError> {
    match reader.next().await? {
        (Header::Accepted, body) if body.len() <= HANDSHAKE_BYTES_MAX => serde_json::from_slice(&body)
            .map_err(|error| ReadError::Protocol(format!("the hello of the other node cannot be read: {error}"))),
        (Header::Rejected, body) => Err(ReadError::Protocol(rejection_reason(&body))),
        _ => Err(ReadError::Protocol("the other node did not send a handshake response".to_owned())),
    }
}

/// Formats the reason that the peer sent.
pub(crate) fn rejection_reason(body: &[u8]) -> String {
    format!("the other node refused: {}", String::from_utf8_lossy(&body[..body.len().min(HANDSHAKE_BYTES_MAX)]))
}

/// Validates the peer's hello against this node's. `expected` is the cookie registered for the peer's node id.
pub(crate) fn validate_hello(own: &Hello, other: &Hello, expected: Option<u64>) -> Result<(), String> {
    if own.region != other.region {
        return Err(format!(
            "{} is of region {} and {} of region {}: only nodes of one region connect here; correct [node] founders, or \
             link regions by replicatorUrl",
            describe(own),
            own.region,
            describe(other),
            other.region
        ));
    }
    let Some(node) = other.node else { return Ok(()) };
    if let Some(expected) = expected
        && expected != other.cookie
    {
        return Err(format!(
            "node {} joined with cookie {expected:016x} and {} shows {:016x}: a node id belongs to one disk; start \
             it with the disk of node {}, or with an empty one to join as a new node",
            node.0, other.address, other.cookie, node.0
        ));
    }
    if own.node == Some(node) && own.cookie != other.cookie {
        return Err(format!(
            "{} and {} both call themselves node {}: a node id belongs to one disk; empty the disk of the one that \
             did not join with it",
            own.address, other.address, node.0
        ));
    }
    Ok(())
}

/// Checks that the dialer reached the node that it intended.
pub(crate) fn check_target(own: &Hello, wanted: Option<NodeId>) -> Result<(), String> {
    let Some(node) = wanted.filter(|node| own.node != Some(*node)) else { return Ok(()) };
    let remedy = match own.node {
        None => STILL_JOINING.to_owned(),
        Some(_) => format!(
            "correct the address in the record of node {node}, unless this node is replacing it, which needs no command. If it is \
             gone for good: meridian admin cluster remove-node {node}"
        ),
    };
    Err(format!("node {node} was dialled and {} answered: {remedy}", describe(own)))
}

/// Describes a node for error messages.
fn describe(hello: &Hello) -> String {
    match hello.node {
        Some(node) => format!("node {} at {}", node.0, hello.address),
        None => format!("a node at {} that has not joined", hello.address),
    }
}

#[cfg(test)]
mod tests {
    use super::{
        ConnectionKind, HandshakeRequest, HandshakeResponse, check_target, encode, parse_request, validate_hello,
    };
    use crate::peer::config::Hello;
    use base::{NodeId, RegionName};

    fn hello(region: &str, node: Option<u64>, cookie: u64) -> Hello {
        let region = RegionName::parse(region).unwrap();
        Hello {
            region,
            node: node.map(NodeId),
            incarnation: 1,
            cookie,
            address: "10.0.0.1:6650".to_owned(),
            relay_version: 0,
            supports_shards: true,
        }
    }

    #[test]
    fn a_request_round_trips_and_a_version_mismatch_is_reported() {
        let opening = HandshakeRequest::new(ConnectionKind::Bulk, 7, Some(NodeId(2)), hello("eu", Some(1), 5));
        assert_eq!(parse_request(&encode(&opening)), Ok(opening.clone()));
        let newer = HandshakeRequest { version: 2, ..opening };
        assert!(parse_request(&encode(&newer)).unwrap_err().contains("node at 10.0.0.1:6650 speaks version 2"));
        let strange = parse_request(&r#"{"version":3,"hello":7}"#.into()).unwrap_err();
        assert!(strange.contains("the node that dialled speaks version 3"), "{strange}");
    }

    #[test]
    fn plaintext_defaults_to_off_when_the_field_is_missing() {
        let hello = hello("eu", Some(1), 5);
        let response: HandshakeResponse = serde_json::from_slice(&encode(&hello)).unwrap();
        assert_eq!(response, HandshakeResponse { clear: false, hello: hello.clone() });
        let opening =
            HandshakeRequest { clear: true, ..HandshakeRequest::new(ConnectionKind::Bulk, 7, None, hello.clone()) };
        let mut older = serde_json::to_value(&opening).unwrap();
        older.as_object_mut().unwrap().remove("clear");
        assert_eq!(parse_request(&older.to_string().into()), Ok(HandshakeRequest { clear: false, ..opening }));
        // Older versions ignore the additional field in the response.
        let known: Hello =
            serde_json::from_slice(&encode(&HandshakeResponse { clear: true, hello: hello.clone() })).unwrap();
        assert_eq!(known, hello);
    }

    #[test]
    fn a_node_id_is_accepted_only_with_its_cookie_and_in_its_region() {
        let own = hello("eu", Some(1), 10);
        let rejection = |other: &Hello, expected| validate_hello(&own, other, expected).unwrap_err();
        assert_eq!(validate_hello(&own, &hello("eu", Some(2), 20), Some(20)), Ok(()));
        assert_eq!(validate_hello(&own, &hello("eu", Some(2), 20), None), Ok(()));
        assert_eq!(validate_hello(&own, &hello("eu", None, 0), None), Ok(()));
        assert!(rejection(&hello("eu", Some(2), 21), Some(20)).contains("node 2 joined with cookie"));
        assert!(rejection(&hello("us", Some(2), 20), Some(20)).contains("only nodes of one region connect here"));
        assert!(rejection(&hello("eu", Some(1), 11), None).contains("both call themselves node 1"));
    }

    #[test]
    fn a_node_that_is_not_the_one_dialled_says_so() {
        assert_eq!(check_target(&hello("eu", Some(1), 1), Some(NodeId(1))), Ok(()));
        assert_eq!(check_target(&hello("eu", None, 1), None), Ok(()));
        let reason = check_target(&hello("eu", None, 1), Some(NodeId(3))).unwrap_err();
        assert!(
            reason.contains("node 3 was dialled and a node at 10.0.0.1:6650 that has not joined answered"),
            "{reason}"
        );
        assert!(base::error_text::is_still_joining(&reason) && !reason.contains("correct the address"), "{reason}");
        assert!(!base::error_text::is_still_joining(
            &check_target(&hello("eu", Some(1), 1), Some(NodeId(3))).unwrap_err()
        ));
    }
}
