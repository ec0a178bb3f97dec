//! Compressed entry frames between regions: one LZ4 block per body.
//!
//! The frame carries the head and checksum of the uncompressed entry, so the result of decompression is verified. The decoder
//! returns a [`RegionFrame::Entry`].

use super::RegionFrame;
use crate::peer::{self, FrameReader, FrameWriter, PeerFrameError};
use base::EntryData;
use bytes::{Buf, Bytes};

/// Largest body that is decompressed, in bytes; larger ones are not compressed.
const BODY_BYTES_MAX: u32 = 16 << 20;
/// An entry is sent compressed if it shrinks to at most this percentage.
const COMPRESSED_PERCENT_MAX: usize = 90;
/// The maximum expansion ratio of an LZ4 block.
const LZ4_RATIO_MAX: usize = 255;
/// Initial capacity for the fields of the frame, in bytes.
const FIELDS_CAPACITY: usize = 128;

/// Like [`super::encode`], compressing an entry. Returns false and appends nothing if it does not shrink enough.
pub fn encode_compressed(frame: &RegionFrame, out: &mut Vec<Bytes>) -> bool {
    let RegionFrame::Entry { link, previous, position, data } = frame else { return false };
    let Some(bytes) = u32::try_from(data.body.len()).ok().filter(|bytes| *bytes <= BODY_BYTES_MAX) else {
        return false;
    };
    let compressed = lz4_flex::block::compress(&data.body);
    if compressed.len() * 100 > data.body.len() * COMPRESSED_PERCENT_MAX {
        return false;
    }
    let mut writer = FrameWriter::new(super::codec::kind::COMPRESSED, FIELDS_CAPACITY, out);
    writer.put_u64(*link);
    writer.put_position(*previous);
    writer.put_position(*position);
    writer.put_u32(bytes);
    writer.put_entry(&EntryData::with_checksum(data.head.clone(), compressed.into(), data.checksum()));
    writer.finish();
    true
}

/// Reads what [`encode_compressed`] wrote.
pub(super) fn read(rest: &mut FrameReader) -> Result<RegionFrame, PeerFrameError> {
    let fields = &mut rest.fields;
    let link = fields.try_get_u64()?;
    let previous = peer::take_position(fields)?;
    let position = peer::take_position(fields)?;
    let size = fields.try_get_u32()?;
    if size > BODY_BYTES_MAX {
        return Err(PeerFrameError::FrameTooLarge { size, max: BODY_BYTES_MAX });
    }
    let compressed = peer::take_entry_unverified(rest)?;
    let bytes = usize::try_from(size).map_err(|_| PeerFrameError::BadCompression)?;
    if bytes > compressed.body.len() * LZ4_RATIO_MAX {
        return Err(PeerFrameError::BadCompression);
    }
    let body = lz4_flex::block::decompress(&compressed.body, bytes).map_err(|_| PeerFrameError::BadCompression)?;
    if body.len() != bytes {
        return Err(PeerFrameError::BadCompression);
    }
    let checksum = compressed.checksum();
    let data = EntryData::with_checksum(compressed.head, body.into(), checksum);
    peer::verify_entry(data).map(|data| RegionFrame::Entry { link, previous, position, data })
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{LedgerId, Position};

    fn entry(body: Vec<u8>) -> RegionFrame {
        let at = |entry| Position::new(LedgerId(7), entry);
        let data = EntryData::new(Bytes::from_static(b"head"), body.into());
        RegionFrame::Entry { link: 9, previous: at(3), position: at(4), data }
    }

    fn compress(frame: &RegionFrame) -> Vec<u8> {
        let mut pieces = Vec::new();
        assert!(encode_compressed(frame, &mut pieces));
        pieces.concat()
    }

    #[test]
    fn a_compressed_entry_is_smaller_and_round_trips() {
        let frame = entry(br#"{"order":17,"state":"paid"}"#.repeat(200));
        let bytes = compress(&frame);
        assert!(bytes.len() < 500, "{} bytes", bytes.len());
        assert_eq!(super::super::decode(&Bytes::from(bytes).slice(4..)).unwrap(), frame);
    }

    #[test]
    fn incompressible_entries_are_not_compressed() {
        let mut rng = base::Rng::new(1);
        let noise = (0..5_000).map(|_| u8::try_from(rng.below(256)).unwrap()).collect();
        let mut pieces = Vec::new();
        assert!(!encode_compressed(&entry(noise), &mut pieces) && pieces.is_empty());
        assert!(!encode_compressed(&RegionFrame::Dequeued { link: 1, bytes: 1 }, &mut pieces));
    }

    #[test]
    fn corruption_of_a_compressed_entry_is_always_detected() {
        let frame = entry(b"abcdefgh".repeat(50));
        let bytes = compress(&frame);
        for at in 4..bytes.len() {
            let mut damaged = bytes.clone();
            damaged[at] ^= 0x10;
            assert!(super::super::decode(&Bytes::from(damaged).slice(4..)).is_err(), "byte {at}");
        }
    }

    #[test]
    fn a_huge_declared_size_is_rejected_before_allocating() {
        let mut pieces = Vec::new();
        let mut writer = FrameWriter::new(super::super::codec::kind::COMPRESSED, 0, &mut pieces);
        writer.put_u64(1);
        writer.put_position(Position::EARLIEST);
        writer.put_position(Position::EARLIEST);
        writer.put_u32(u32::MAX);
        writer.put_entry(&EntryData::default());
        writer.finish();
        let error = super::super::decode(&Bytes::from(pieces.concat()).slice(4..)).unwrap_err();
        assert!(matches!(error, PeerFrameError::FrameTooLarge { size: u32::MAX, .. }));
    }
}
