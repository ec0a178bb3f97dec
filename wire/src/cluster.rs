//! Frames between the brokers of one region: gateway traffic for other regions, load and quota reports, and forwarded admin
//! requests.
//!
//! A *gateway* is a node that holds connections to other regions. It notifies every node of connected regions, and
//! forwards frames in both directions (ADR 0010). A frame is the envelope of `peer`, followed by the region frame, if any, in its
//! own envelope, so that entry bodies are never copied. The content of an admin request or response has its own envelope too,
//! because it may be large.
//!
//! **Out of scope**  Choosing the gateway (`node`), the meaning of region frames (`link`, `broker`) and admin requests (`admin`).

use crate::peer::{self, FrameReader, FrameWriter, PeerFrameError};
use crate::region::{self, BASE_LANE, Lane, RegionFrame};
use base::{EntryData, NamespaceName, RegionName};
use bytes::{Buf, Bytes, BytesMut};

/// Frame kinds on the wire; numbers are never reused.
mod kind {
    pub(super) const REGION_UP: u8 = 1;
    pub(super) const REGION_DOWN: u8 = 2;
    pub(super) const OUTBOUND: u8 = 3;
    pub(super) const INBOUND: u8 = 4;
    pub(super) const LOAD: u8 = 5;
    pub(super) const ADMIN_REQUEST: u8 = 6;
    pub(super) const ADMIN_RESPONSE: u8 = 7;
    /// The content of an admin request or response.
    pub(super) const CONTENT: u8 = 8;
    pub(super) const QUOTA_USAGE: u8 = 9;
    pub(super) const BROKER_MESSAGE: u8 = 10;
    pub(super) const REPAIR: u8 = 11;
    /// A prefix of another frame.
    pub(super) const LANE: u8 = 12;
}

/// Largest head, in bytes: a region's name and a reason, or a list of bundles.
const HEAD_BYTES_MAX: u32 = 64 * 1024;
const FIELDS_CAPACITY: usize = 64;

/// One frame between two nodes of a region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClusterFrame {
    /// From the gateway: the region is connected.
    RegionUp { region: RegionName },
    /// From the gateway: the region is not connected any more.
    RegionDown { region: RegionName, reason: String },
    /// To the gateway: send this to another region; frames of one `group` keep their order.
    Outbound { to: RegionName, group: u64, frame: RegionFrame },
    /// From the gateway: this came from another region.
    Inbound { from: RegionName, frame: RegionFrame },
    /// One of the four frames above, for a lane other than the base lane. Sent only while all live nodes know lanes.
    Lane { lane: Lane, frame: Box<ClusterFrame> },
    /// The node's load, in traffic units; `read_only`: its bookie's disk is full.
    Load { units: u64, read_only: bool, is_filling: bool, bundles: Vec<BundleUnits> },
    /// The node's usage of rate limits that all nodes share; at most [`QUOTAS_MAX`].
    QuotaUsage { quotas: Vec<RateUsage> },
    /// An admin request for the node that owns a topic. `incarnation` is that of the requesting process.
    AdminRequest { incarnation: u64, id: u64, content: Bytes },
    /// The response, with the incarnation and id of the request.
    AdminResponse { incarnation: u64, id: u64, content: Bytes },
    /// A message between brokers (`broker::broker_message`). Sent only to nodes that read data format 6.
    BrokerMessage { content: Bytes },
    /// Messages between the leader's auditor and a repair worker. Sent only to nodes that read data format 10.
    Repair { content: Bytes },
}

impl ClusterFrame {
    /// Wraps a gateway frame for its lane.
    #[must_use]
    pub fn on_lane(self, lane: Lane) -> Self {
        if lane == BASE_LANE { self } else { Self::Lane { lane, frame: Box::new(self) } }
    }

    /// The inverse of [`Self::on_lane`].
    pub fn split_lane(self) -> (Lane, Self) {
        match self {
            Self::Lane { lane, frame } => (lane, *frame),
            frame => (BASE_LANE, frame),
        }
    }
}

/// How much traffic one bundle carries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BundleUnits {
    pub namespace: NamespaceName,
    pub lower: u32,
    pub upper: u32,
    pub units: u64,
}

/// How much a node uses of one shared rate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RateUsage {
    pub name: String,
    /// Thousandths of messages and of bytes, per second.
    pub used: [u64; 2],
}

/// Maximum rates per frame, so that its head stays within the limit.
pub const QUOTAS_MAX: usize = 100;
/// Maximum bundles per frame, so that its head stays within the limit.
const BUNDLES_MAX: usize = 100;

/// Appends a whole frame; an entry's body is a separate buffer, not copied.
pub fn encode(frame: &ClusterFrame, out: &mut Vec<Bytes>) {
    let name = |writer: &mut FrameWriter<'_>, region: &RegionName| writer.put_blob(region.as_str().as_bytes());
    match frame {
        ClusterFrame::RegionUp { region } => {
            let mut writer = FrameWriter::new(kind::REGION_UP, FIELDS_CAPACITY, out);
            name(&mut writer, region);
            writer.finish();
        }
        ClusterFrame::RegionDown { region, reason } => {
            let mut writer = FrameWriter::new(kind::REGION_DOWN, FIELDS_CAPACITY, out);
            name(&mut writer, region);
            writer.put_blob(reason.as_bytes());
            writer.finish();
        }
        ClusterFrame::Outbound { to, group, frame } => {
            let mut writer = FrameWriter::new(kind::OUTBOUND, FIELDS_CAPACITY, out);
            name(&mut writer, to);
            writer.put_u64(*group);
            writer.finish();
            region::encode(frame, out);
        }
        ClusterFrame::Inbound { from, frame } => {
            let mut writer = FrameWriter::new(kind::INBOUND, FIELDS_CAPACITY, out);
            name(&mut writer, from);
            writer.finish();
            region::encode(frame, out);
        }
        ClusterFrame::Lane { lane, frame } => encode_lane(*lane, frame, out),
        ClusterFrame::Load { units, read_only, is_filling, bundles } => {
            let mut writer = FrameWriter::new(kind::LOAD, FIELDS_CAPACITY * bundles.len().max(1), out);
            writer.put_u64(*units);
            writer.put_flag(*read_only);
            writer.put_u32(u32::try_from(bundles.len().min(BUNDLES_MAX)).unwrap_or(0));
            for bundle in bundles.iter().take(BUNDLES_MAX) {
                writer.put_blob(bundle.namespace.to_string().as_bytes());
                writer.put_u32(bundle.lower);
                writer.put_u32(bundle.upper);
                writer.put_u64(bundle.units);
            }
            // Versions before data format 7 refuse this field.
            if *is_filling {
                writer.put_flag(true);
            }
            writer.finish();
        }
        ClusterFrame::QuotaUsage { quotas } => {
            let mut writer = FrameWriter::new(kind::QUOTA_USAGE, FIELDS_CAPACITY * quotas.len().max(1), out);
            for quota in quotas {
                writer.put_blob(quota.name.as_bytes());
                quota.used.into_iter().for_each(|used| writer.put_u64(used));
            }
            writer.finish();
        }
        ClusterFrame::AdminRequest { incarnation, id, content } => {
            encode_admin(kind::ADMIN_REQUEST, *incarnation, *id, content, out)
        }
        ClusterFrame::AdminResponse { incarnation, id, content } => {
            encode_admin(kind::ADMIN_RESPONSE, *incarnation, *id, content, out)
        }
        ClusterFrame::BrokerMessage { content } => encode_admin(kind::BROKER_MESSAGE, 0, 0, content, out),
        ClusterFrame::Repair { content } => encode_admin(kind::REPAIR, 0, 0, content, out),
    }
}

fn encode_lane(lane: Lane, frame: &ClusterFrame, out: &mut Vec<Bytes>) {
    let mut writer = FrameWriter::new(kind::LANE, FIELDS_CAPACITY, out);
    writer.put_u8(lane);
    writer.finish();
    encode(frame, out);
}

fn encode_admin(kind: u8, incarnation: u64, id: u64, content: &Bytes, out: &mut Vec<Bytes>) {
    let mut writer = FrameWriter::new(kind, FIELDS_CAPACITY, out);
    writer.put_u64(incarnation);
    writer.put_u64(id);
    writer.finish();
    let mut writer = FrameWriter::new(kind::CONTENT, FIELDS_CAPACITY, out);
    writer.put_entry(&EntryData::new(Bytes::new(), content.clone()));
    writer.finish();
}

/// Decodes one whole frame.
///
/// # Errors
/// [`PeerFrameError`] for corrupt frames and kinds that this build does not know.
pub fn decode(bytes: &Bytes) -> Result<ClusterFrame, PeerFrameError> {
    let (head, rest) = split(bytes, HEAD_BYTES_MAX)?;
    let (kind, mut opened) = peer::open(&head)?;
    if kind != kind::LANE {
        return decode_kind(kind, opened, rest);
    }
    let lane = peer::finish(opened.fields.try_get_u8()?, &opened)?;
    let (head, rest) = split(&rest, HEAD_BYTES_MAX)?;
    let (kind, opened) = peer::open(&head)?;
    Ok(ClusterFrame::Lane { lane, frame: Box::new(decode_kind(kind, opened, rest)?) })
}

fn decode_kind(kind: u8, mut opened: FrameReader, mut rest: Bytes) -> Result<ClusterFrame, PeerFrameError> {
    if matches!(kind, kind::LOAD | kind::QUOTA_USAGE) {
        let frame =
            if kind == kind::LOAD { take_load(&mut opened.fields)? } else { take_quota_usage(&mut opened.fields)? };
        peer::expect_empty(&rest)?;
        return peer::finish(frame, &opened);
    }
    if matches!(kind, kind::ADMIN_REQUEST | kind::ADMIN_RESPONSE | kind::BROKER_MESSAGE | kind::REPAIR) {
        let incarnation = opened.fields.try_get_u64()?;
        let id = opened.fields.try_get_u64()?;
        peer::finish((), &opened)?;
        let content = take_content(&rest)?;
        return Ok(match kind {
            kind::ADMIN_REQUEST => ClusterFrame::AdminRequest { incarnation, id, content },
            kind::BROKER_MESSAGE => ClusterFrame::BrokerMessage { content },
            kind::REPAIR => ClusterFrame::Repair { content },
            _ => ClusterFrame::AdminResponse { incarnation, id, content },
        });
    }
    let region = RegionName::parse(&peer::take_text(&mut opened.fields)?)?;
    let mut inner = |opened: &FrameReader| {
        peer::finish((), opened)?;
        let (frame, trailing) = split(&std::mem::take(&mut rest), u32::MAX)?;
        peer::expect_empty(&trailing)?;
        region::decode(&frame)
    };
    let frame = match kind {
        kind::REGION_UP => ClusterFrame::RegionUp { region },
        kind::REGION_DOWN => ClusterFrame::RegionDown { region, reason: peer::take_text(&mut opened.fields)? },
        kind::OUTBOUND => {
            let group = opened.fields.try_get_u64()?;
            return Ok(ClusterFrame::Outbound { to: region, group, frame: inner(&opened)? });
        }
        kind::INBOUND => return Ok(ClusterFrame::Inbound { from: region, frame: inner(&opened)? }),
        other => return Err(PeerFrameError::UnknownKind(other)),
    };
    peer::expect_empty(&rest)?;
    peer::finish(frame, &opened)
}

/// Decodes the envelope after the head of an admin request or response.
fn take_content(bytes: &Bytes) -> Result<Bytes, PeerFrameError> {
    let (frame, trailing) = split(bytes, u32::MAX)?;
    peer::expect_empty(&trailing)?;
    let (kind, mut opened) = peer::open(&frame)?;
    if kind != kind::CONTENT {
        return Err(PeerFrameError::UnknownKind(kind));
    }
    let content = peer::take_entry(&mut opened)?;
    peer::expect_empty(&content.head)?;
    peer::finish(content.body, &opened)
}

fn take_load(fields: &mut Bytes) -> Result<ClusterFrame, PeerFrameError> {
    let units = fields.try_get_u64()?;
    let read_only = peer::take_flag(fields)?;
    let count = fields.try_get_u32()?;
    let mut bundles = Vec::new();
    for _ in 0..count {
        // Each item consumes bytes, so a false count fails quickly.
        let namespace = NamespaceName::parse(&peer::take_text(fields)?)?;
        let lower = fields.try_get_u32()?;
        let upper = fields.try_get_u32()?;
        bundles.push(BundleUnits { namespace, lower, upper, units: fields.try_get_u64()? });
    }
    let is_filling = !fields.is_empty() && peer::take_flag(fields)?;
    Ok(ClusterFrame::Load { units, read_only, is_filling, bundles })
}

fn take_quota_usage(fields: &mut Bytes) -> Result<ClusterFrame, PeerFrameError> {
    let mut quotas = Vec::new();
    while fields.has_remaining() {
        quotas.push(RateUsage { name: peer::take_text(fields)?, used: [fields.try_get_u64()?, fields.try_get_u64()?] });
    }
    Ok(ClusterFrame::QuotaUsage { quotas })
}

/// The first envelope, without its length, and what follows it; both are slices of `bytes`.
fn split(bytes: &Bytes, max: u32) -> Result<(Bytes, Bytes), PeerFrameError> {
    let mut rest = bytes.clone();
    let size = rest.try_get_u32()?;
    if size > max {
        return Err(PeerFrameError::FrameTooLarge { size, max });
    }
    let length = usize::try_from(size).map_err(|_| PeerFrameError::Truncated)?;
    if length > rest.len() {
        return Err(PeerFrameError::Truncated);
    }
    let head = rest.split_to(length);
    Ok((head, rest))
}

/// The whole frame in one buffer, for tests and transports without vectored writes.
pub fn to_bytes(frame: &ClusterFrame) -> Bytes {
    let mut pieces = Vec::new();
    encode(frame, &mut pieces);
    let mut whole = BytesMut::with_capacity(pieces.iter().map(Bytes::len).sum());
    pieces.iter().for_each(|piece| whole.extend_from_slice(piece));
    whole.freeze()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{LedgerId, Position};

    fn west() -> RegionName {
        RegionName::parse("west").unwrap()
    }

    fn entry() -> RegionFrame {
        let position = Position::new(LedgerId(7), 3);
        let data = EntryData::new(Bytes::from_static(b"head"), Bytes::from_static(b"body"));
        RegionFrame::Entry { link: 5, previous: position.previous(), position, data }
    }

    fn bundle(lower: u32) -> BundleUnits {
        let namespace = NamespaceName::parse("public/default").unwrap();
        BundleUnits { namespace, lower, upper: lower + 1, units: 7 }
    }

    fn all() -> [ClusterFrame; 12] {
        [
            ClusterFrame::RegionUp { region: west() },
            ClusterFrame::RegionDown { region: west(), reason: "the link is cut".to_owned() },
            ClusterFrame::Outbound { to: west(), group: 9, frame: entry() },
            ClusterFrame::Inbound { from: west(), frame: entry() },
            ClusterFrame::Inbound { from: west(), frame: entry() }.on_lane(2),
            ClusterFrame::QuotaUsage {
                quotas: vec![RateUsage { name: "group/publish/gold".to_owned(), used: [7, 900] }; 2],
            },
            ClusterFrame::Load { units: 70, read_only: true, is_filling: false, bundles: vec![bundle(1), bundle(2)] },
            ClusterFrame::Load { units: 70, read_only: false, is_filling: true, bundles: vec![bundle(1)] },
            ClusterFrame::AdminRequest { incarnation: 4, id: 8, content: Bytes::from_static(b"{\"topic\":1}") },
            ClusterFrame::AdminResponse { incarnation: 4, id: u64::MAX, content: Bytes::new() },
            ClusterFrame::BrokerMessage { content: Bytes::from_static(b"[]") },
            ClusterFrame::Repair { content: Bytes::from_static(b"{}") },
        ]
    }

    #[test]
    fn what_was_encoded_is_decoded() {
        for frame in all() {
            assert_eq!(decode(&to_bytes(&frame)).as_ref(), Ok(&frame));
        }
    }

    #[test]
    fn truncation_and_bit_flips_are_rejected_at_every_offset() {
        for frame in all() {
            let whole = to_bytes(&frame);
            for length in 0..whole.len() {
                assert!(decode(&whole.slice(..length)).is_err(), "{frame:?} cut at {length}");
            }
            for offset in 0..whole.len() {
                let mut damaged = whole.to_vec();
                damaged[offset] ^= 0x10;
                assert!(decode(&damaged.into()).is_err(), "{frame:?} damaged at {offset}");
            }
        }
    }

    #[test]
    fn bodies_of_entries_are_not_copied() {
        let ClusterFrame::Inbound { frame: RegionFrame::Entry { data, .. }, .. } = &all()[3] else {
            panic!("no entry")
        };
        let mut pieces = Vec::new();
        encode(&all()[3], &mut pieces);
        assert!(pieces.iter().any(|piece| piece.as_ptr() == data.body.as_ptr()));
    }
}
