//! The interface of a wire protocol whose frames the broker's thread decodes and encodes.
//!
//! Such a protocol runs inside the broker's step, so publishes are handled in batches and a connection's window is charged the
//! exact encoded size. Other protocols exchange [`ClientRequest`]s and [`ClientEvent`]s with the broker instead.

use crate::client_library::ClientLibrary;
use crate::event::{BrokerUrls, ClientEvent, Delivery};
use crate::io::Outgoing;
use crate::request::{ClientRequest, PublishRequest};
use base::Position;
use bytes::{Bytes, BytesMut};
use std::fmt::Debug;
use wire::frame::RawFrame;

/// Translates between frames and the broker's requests and events. It keeps no state; see [`ClientProfile`].
pub trait WireProtocol: Debug + Sync {
    /// The fast path: if the frame is an ordinary publish, takes its payload. Other frames go to [`Self::decode`].
    fn decode_publish(&self, frame: &mut RawFrame) -> Option<PublishRequest>;

    fn decode(&self, frame: RawFrame, wall_ms: u64) -> Decoded;

    /// Passes the frames of an event to `send`; none if the client's version does not know the event.
    fn encode(&self, event: ClientEvent, client: ClientProfile, wall_ms: u64, send: &mut dyn FnMut(Bytes));

    /// Appends a receipt to `frames`, so that consecutive receipts leave as one write.
    fn encode_receipt(&self, receipt: Receipt, frames: &mut BytesMut);

    /// Encodes an entry without copying its payload. `headers` is a buffer shared by all deliveries.
    fn encode_delivery(&self, delivery: Delivery<'_>, headers: &mut BytesMut) -> Outgoing;

    /// Whether the client's producers and consumers can be redirected to another region.
    fn supports_redirects(&self, client: ClientProfile) -> bool;

    /// The largest frame that clients accept from a broker with this maximum message size.
    fn frame_bytes_max(&self, message_bytes_max: u32) -> u32;
}

/// The meaning of one frame.
#[derive(Debug)]
pub enum Decoded {
    Request(ClientRequest),
    /// A command that the protocol answers itself, with this event or not at all. The client must be authenticated.
    Answered(Option<ClientEvent>),
    /// Like `Answered`, with a response for which there is no event.
    AnsweredWithFrame(Bytes),
    /// A frame without a command.
    Empty,
    /// A command of a later protocol version. The client is sent this text and stays connected.
    Unknown(String),
    /// The client is sent this reason and is disconnected.
    Malformed(String),
}

/// The fields of [`ClientEvent::SendReceipt`].
#[derive(Clone, Copy, Debug)]
pub struct Receipt {
    pub producer_id: u64,
    pub sequence_id: u64,
    pub highest_sequence_id: Option<u64>,
    pub position: Option<Position>,
}

/// What the encoding of a connection's events depends on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClientProfile {
    /// The negotiated protocol version; 0 before the handshake.
    pub version: i32,
    /// The connection is encrypted.
    pub tls: bool,
    pub library: ClientLibrary,
}

impl ClientProfile {
    /// Whether `urls` has the URL that this client would use. Some clients crash if it is missing.
    pub fn can_reach(self, urls: &BrokerUrls) -> bool {
        (if self.tls { &urls.tls } else { &urls.plain }).is_some()
    }
}
