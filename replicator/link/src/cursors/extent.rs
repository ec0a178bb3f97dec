//! The extents of an origin index, and their encoding in a checkpoint.

use crate::cursors::FrameError;
use crate::cursors::varint::{put, take, take_count};
use base::{LedgerId, Position, RegionId};

/// Entries that are consecutive both at their origin and here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Extent {
    pub(crate) origin: Position,
    pub(crate) local: Position,
    /// 0 for a marker: entries from here to the next extent must be looked up in the log.
    pub(crate) entries: u32,
}

impl Extent {
    /// Origin and local position of the last entry; for a marker, of the marked entry.
    pub(crate) fn last(&self) -> (Position, Position) {
        let more = i64::from(self.entries.max(1)) - 1;
        let behind = |first: Position| Position::new(first.ledger, first.entry.0 + more);
        (behind(self.origin), behind(self.local))
    }
}

/// Appends the extents of one origin.
pub(crate) fn encode(extents: &[Extent], out: &mut Vec<u8>) {
    put(out, extents.len() as u64);
    let mut before = (Position::EARLIEST, Position::EARLIEST);
    for extent in extents {
        // Two flag bits: the ledger is the same as in the previous extent, and the entry is a delta.
        let same_origin = extent.origin.ledger == before.0.ledger;
        let same_local = extent.local.ledger == before.1.ledger;
        put(out, u64::from(extent.entries) << 2 | u64::from(same_origin) << 1 | u64::from(same_local));
        for (at, before, same) in [(extent.origin, before.0, same_origin), (extent.local, before.1, same_local)] {
            if !same {
                put(out, at.ledger.0);
            }
            put(out, at.entry.0.abs_diff(if same { before.entry.0 } else { 0 }));
        }
        before = extent.last();
    }
}

/// Takes the extents of `region` from the front of `rest`.
pub(crate) fn decode(region: RegionId, rest: &mut &[u8]) -> Result<Vec<Extent>, FrameError> {
    let count = take_count(rest, 3)?;
    let mut extents: Vec<Extent> = Vec::with_capacity(count);
    for _ in 0..count {
        let before = extents.last().map_or((Position::EARLIEST, Position::EARLIEST), Extent::last);
        let head = take(rest)?;
        let mut position = |same: bool, before: Position| {
            let ledger = if same { before.ledger } else { LedgerId(take(rest)?) };
            let from = if same { before.entry.0 } else { 0 };
            let entry = from.checked_add_unsigned(take(rest)?).filter(|entry| *entry < i64::MAX / 2);
            Ok::<_, FrameError>(Position::new(ledger, entry.ok_or(FrameError::OutOfRange)?))
        };
        let origin = position(head & 2 != 0, before.0)?;
        let local = position(head & 1 != 0, before.1)?;
        let entries = u32::try_from(head >> 2).map_err(|_| FrameError::OutOfRange)?;
        let ascends = extents.is_empty() || origin > before.0 && local > before.1;
        if origin.ledger.region() != region || !ascends {
            return Err(FrameError::OutOfRange); // OriginIndex I1
        }
        extents.push(Extent { origin, local, entries });
    }
    Ok(extents)
}
