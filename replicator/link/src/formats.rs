//! Negotiation of entry formats.
//!
//! After `Opened`, a receiver that stores more than Pulsar's format announces its formats. The sender stops before the first
//! entry of any other format, so an older region, which announces nothing, is never sent an entry that it cannot store.
//!
//! The announcement is an `AckSyncReply` frame, whose unknown contents older versions ignore: [`MARKER`], then one byte per
//! format.
//!
//! **Tests**  `sender/tests/formats.rs`.

use entry::{EntryFormat, FormatSet};
use wire::region::RegionFrame;

const MARKER: u8 = 0x7e;

pub(crate) fn announcement(link: u64, formats: FormatSet) -> RegionFrame {
    let payload = [MARKER].into_iter().chain(formats.iter().map(EntryFormat::number)).collect();
    RegionFrame::AckSyncReply { link, payload }
}

/// The formats in the payload of an `AckSyncReply` frame, if it is an announcement. That frame is for the link's sender.
pub fn announced_formats(payload: &[u8]) -> Option<FormatSet> {
    let numbers = payload.strip_prefix(&[MARKER])?;
    Some(numbers.iter().copied().map(EntryFormat::from_number).collect())
}
