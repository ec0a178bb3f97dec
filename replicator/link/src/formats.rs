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

/// The formats that a frame announces, if it is an announcement. It is for the link's sender.
pub fn announced_formats(frame: &RegionFrame) -> Option<FormatSet> {
    let RegionFrame::AckSyncReply { payload, .. } = frame else { return None };
    Some(payload.strip_prefix(&[MARKER])?.iter().copied().map(EntryFormat::from_number).collect())
}
