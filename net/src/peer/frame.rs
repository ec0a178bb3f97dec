//! Wire format of frames.
//!
//! Big-endian: u32 length of the rest, u8 kind, a u64 number for pings, calls and responses, then the payload. TLS provides
//! integrity, so there is no checksum. A data frame that involves a shard other than 0 has a number too: the sender's index
//! times 256, plus the receiver's.

use crate::peer::event::FrameKind;
use base::SHARDS_MAX;
use bytes::{Buf, Bytes};

/// Frame kinds on the wire; numbers are never reused.
mod kind {
    pub(super) const HANDSHAKE: u8 = 1;
    pub(super) const ACCEPTED: u8 = 2;
    pub(super) const REJECTED: u8 = 3;
    pub(super) const PING: u8 = 4;
    pub(super) const PONG: u8 = 5;
    pub(super) const CALL: u8 = 6;
    pub(super) const RESPONSE: u8 = 7;
    pub(super) const FAILED: u8 = 8;
    pub(super) const BOOKIE_REQUEST: u8 = 16;
    pub(super) const BOOKIE_RESPONSE: u8 = 17;
    pub(super) const CLUSTER: u8 = 18;
    pub(super) const RELAY: u8 = 19;
    /// Added to the kind of a data frame that names its shards.
    pub(super) const SHARDED: u8 = 32;
}

/// The length field.
pub(crate) const LENGTH_BYTES: usize = 4;
/// Kind and number.
const FIELDS_BYTES: usize = 9;
/// Maximum size of the header, including the length field.
pub(crate) const HEADER_BYTES_MAX: usize = LENGTH_BYTES + FIELDS_BYTES;

/// A frame header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Header {
    /// The dialer's handshake request, the first frame of a connection.
    Handshake,
    /// The listener's handshake response.
    Accepted,
    /// Carries a reason; the connection then closes.
    Rejected,
    Ping(u64),
    Pong(u64),
    Call(u64),
    Response(u64),
    /// The call failed; the payload is the error message.
    Failed(u64),
    Data(FrameKind, Shards),
}

/// The shard indexes of a data frame's sender and receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shards {
    pub(crate) from: usize,
    pub(crate) to: usize,
}

impl Shards {
    pub(crate) const FIRST: Self = Self { from: 0, to: 0 };

    fn encode(self, kind: u8) -> (u8, Option<u64>) {
        if self == Self::FIRST {
            (kind, None)
        } else {
            (kind | kind::SHARDED, Some((self.from * 256 + self.to) as u64))
        }
    }

    fn decode(number: u64) -> Result<Self, String> {
        let from = (number / 256) as usize;
        let to = (number % 256) as usize;
        let error = || format!("a frame names shard {}, but a node has at most {SHARDS_MAX}", from.max(to));
        (from.max(to) < SHARDS_MAX).then_some(Self { from, to }).ok_or_else(error)
    }
}

impl Header {
    fn parts(self) -> (u8, Option<u64>) {
        match self {
            Self::Handshake => (kind::HANDSHAKE, None),
            Self::Accepted => (kind::ACCEPTED, None),
            Self::Rejected => (kind::REJECTED, None),
            Self::Ping(number) => (kind::PING, Some(number)),
            Self::Pong(number) => (kind::PONG, Some(number)),
            Self::Call(number) => (kind::CALL, Some(number)),
            Self::Response(number) => (kind::RESPONSE, Some(number)),
            Self::Failed(number) => (kind::FAILED, Some(number)),
            Self::Data(FrameKind::BookieRequest, shards) => shards.encode(kind::BOOKIE_REQUEST),
            Self::Data(FrameKind::BookieResponse, shards) => shards.encode(kind::BOOKIE_RESPONSE),
            Self::Data(FrameKind::Cluster, shards) => shards.encode(kind::CLUSTER),
            Self::Data(FrameKind::Relay, shards) => shards.encode(kind::RELAY),
        }
    }

    /// Appends the header for a payload of `body_bytes`, at most 16 MiB.
    pub(crate) fn encode(self, body_bytes: usize, out: &mut impl bytes::BufMut) {
        let (kind, number) = self.parts();
        let fields = if number.is_some() { FIELDS_BYTES } else { 1 };
        // Bounded by `frame_bytes_max` before anything is queued.
        out.put_u32(u32::try_from(body_bytes + fields).unwrap_or(u32::MAX));
        out.put_u8(kind);
        if let Some(number) = number {
            out.put_u64(number);
        }
    }

    /// Decodes a frame whose length field has been removed.
    ///
    /// # Errors
    /// When the header is truncated or its kind is unknown.
    pub(crate) fn decode(mut frame: Bytes) -> Result<(Self, Bytes), String> {
        let truncated = |_| "a frame ends inside its header".to_owned();
        let kind = frame.try_get_u8().map_err(truncated)?;
        let mut number = || frame.try_get_u64().map_err(truncated);
        let head = match kind {
            kind::HANDSHAKE => Self::Handshake,
            kind::ACCEPTED => Self::Accepted,
            kind::REJECTED => Self::Rejected,
            kind::PING => Self::Ping(number()?),
            kind::PONG => Self::Pong(number()?),
            kind::CALL => Self::Call(number()?),
            kind::RESPONSE => Self::Response(number()?),
            kind::FAILED => Self::Failed(number()?),
            _ => {
                let data = match kind & !kind::SHARDED {
                    kind::BOOKIE_REQUEST => FrameKind::BookieRequest,
                    kind::BOOKIE_RESPONSE => FrameKind::BookieResponse,
                    kind::CLUSTER => FrameKind::Cluster,
                    kind::RELAY => FrameKind::Relay,
                    _ => {
                        return Err(format!(
                            "frame kind {kind} is unknown to this build: run one version on all nodes"
                        ));
                    }
                };
                Self::Data(data, if kind & kind::SHARDED == 0 { Shards::FIRST } else { Shards::decode(number()?)? })
            }
        };
        Ok((head, frame))
    }
}

#[cfg(test)]
mod tests {
    use super::{Header, LENGTH_BYTES, Shards};
    use crate::peer::event::FrameKind;
    use bytes::{Bytes, BytesMut};

    #[test]
    fn every_header_round_trips() {
        let data = [FrameKind::BookieRequest, FrameKind::BookieResponse, FrameKind::Cluster, FrameKind::Relay]
            .into_iter()
            .flat_map(|kind| [Shards::FIRST, Shards { from: 63, to: 2 }].map(|shards| Header::Data(kind, shards)));
        let numbered =
            [Header::Ping(1), Header::Pong(2), Header::Call(u64::MAX), Header::Response(4), Header::Failed(5)];
        for head in [Header::Handshake, Header::Accepted, Header::Rejected].into_iter().chain(data).chain(numbered) {
            let mut out = BytesMut::new();
            head.encode(3, &mut out);
            out.extend_from_slice(b"abc");
            let length = out.split_to(LENGTH_BYTES);
            assert_eq!(u32::from_be_bytes(length[..].try_into().unwrap()) as usize, out.len());
            assert_eq!(Header::decode(out.freeze()), Ok((head, Bytes::from_static(b"abc"))));
        }
    }

    #[test]
    fn truncated_and_unknown_frames_are_rejected_with_a_reason() {
        for (bytes, expected) in [
            (&b""[..], "ends inside"),
            (b"\x06\x00", "ends inside"),
            (b"\xff", "kind 255 is unknown"),
            (b"\x30\0\0\0\0\0\0\x40\x01", "names shard 64"),
        ] {
            let error = Header::decode(Bytes::copy_from_slice(bytes)).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
