//! What the sender of a link says when the topic's standbys are exact copies (ADR 0065).

use crate::peer::{self, FrameWriter, PeerFrameError};
use base::{Position, RegionId, Tenure};
use bytes::{Buf, Bytes};

/// A receiver accepts the link only if it knows of the same tenure and primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopyOffer {
    pub tenure: Tenure,
    pub primary: RegionId,
    /// From the primary: the last position of each earlier tenure in its log, in ascending order.
    pub ends: Vec<Position>,
    /// From the primary: recent failovers, each with the position after which it may have aborted transactions.
    pub inherited: Vec<(Tenure, Position)>,
    /// From the primary: only its compacted log has what it keeps up to here.
    pub values_end: Position,
}

impl CopyOffer {
    pub(super) fn put(&self, writer: &mut FrameWriter<'_>) {
        writer.put_u16(self.tenure.0);
        writer.put_u8(self.primary.0);
        writer.put_position(self.values_end);
        let count = u8::try_from(self.inherited.len()).unwrap_or(u8::MAX);
        writer.put_u8(count);
        for (failover, after) in self.inherited.iter().take(count.into()) {
            writer.put_u16(failover.0);
            writer.put_position(*after);
        }
        self.ends.iter().for_each(|end| writer.put_position(*end));
    }

    /// Takes the rest of the frame's fields.
    pub(super) fn take(fields: &mut Bytes) -> Result<Self, PeerFrameError> {
        let tenure = Tenure(fields.try_get_u16()?);
        let primary = RegionId(fields.try_get_u8()?);
        let values_end = peer::take_position(fields)?;
        let mut inherited = Vec::new();
        for _ in 0..fields.try_get_u8()? {
            inherited.push((Tenure(fields.try_get_u16()?), peer::take_position(fields)?));
        }
        let mut ends = Vec::new();
        while fields.has_remaining() {
            ends.push(peer::take_position(fields)?);
        }
        Ok(Self { tenure, primary, ends, inherited, values_end })
    }
}
