//! The two opaque parts of a stored entry, and the checksum that goes with them.

use crate::checksum::combine;
use bytes::Bytes;

/// Fewer bytes than these are read again sooner than two checksums are joined.
const COMBINE_BYTES_MIN: usize = 4096;

/// One entry as storage sees it: opaque bytes in two parts, so that a broker can put its own header (`head`) before a
/// payload that stays a slice of the socket buffer (`body`) without copying it. Storage keeps the border between them.
///
/// The checksum is computed once, where the entry is made, and travels with it to every disk: whatever happens to the
/// bytes on the way shows when they are read. Nobody changes the parts of an entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct EntryData {
    /// At most 65,535 bytes.
    pub head: Bytes,
    /// At most 2^31 bytes.
    pub body: Bytes,
    checksum: u32,
}

impl EntryData {
    /// An entry that is made here.
    pub fn new(head: Bytes, body: Bytes) -> Self {
        let checksum = checksum(&head, &body);
        Self::with_checksum(head, body, checksum)
    }

    /// The same, where the CRC32C of the last `end_bytes` bytes of the body is known to be `end`.
    pub fn with_suffix_crc(head: Bytes, body: Bytes, suffix_bytes: usize, suffix_crc: u32) -> Self {
        let Some(front_bytes) = body.len().checked_sub(suffix_bytes).filter(|_| suffix_bytes >= COMBINE_BYTES_MIN)
        else {
            return Self::new(head, body);
        };
        let checksum = combine(checksum(&head, &body[..front_bytes]), suffix_crc, suffix_bytes);
        let entry = Self::with_checksum(head, body, checksum);
        debug_assert!(entry.is_intact(), "EntryData: the checksum of the end was compared with its bytes");
        entry
    }

    /// An entry that was made elsewhere; whether it [holds](Self::holds) is not looked at.
    pub fn with_checksum(head: Bytes, body: Bytes, checksum: u32) -> Self {
        debug_assert!(head.len() <= usize::from(u16::MAX), "EntryData: the head is at most 65,535 bytes");
        Self { head, body, checksum }
    }

    /// CRC32C of the head and the body behind it, as it was when the entry was made.
    #[inline]
    pub fn checksum(&self) -> u32 {
        self.checksum
    }

    /// Whether these are the bytes that the entry was made of.
    pub fn is_intact(&self) -> bool {
        checksum(&self.head, &self.body) == self.checksum
    }

    /// Both parts together, in bytes.
    #[inline]
    pub fn len(&self) -> usize {
        self.head.len() + self.body.len()
    }

    pub fn is_empty(&self) -> bool {
        self.head.is_empty() && self.body.is_empty()
    }
}

fn checksum(head: &[u8], body: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(head), body)
}

#[cfg(test)]
mod tests {
    use super::EntryData;
    use bytes::Bytes;

    #[test]
    fn a_known_suffix_checksum_gives_the_same_entry() {
        for bytes in [6, 100, 5_000, 131_072] {
            let (head, body) = (Bytes::from_static(b"head"), Bytes::from(vec![7; bytes]));
            let suffix_crc = crc32c::crc32c(&body[6..]);
            assert_eq!(
                EntryData::with_suffix_crc(head.clone(), body.clone(), bytes - 6, suffix_crc),
                EntryData::new(head, body)
            );
        }
    }

    #[test]
    fn a_corrupted_entry_fails_verification() {
        let made = EntryData::new(Bytes::from_static(b"head"), Bytes::from_static(b"body"));
        assert!(made.is_intact() && EntryData::default().is_intact());
        let moved = EntryData::new(Bytes::from_static(b"hea"), Bytes::from_static(b"dbody"));
        assert_eq!(moved.checksum(), made.checksum(), "it covers the bytes, not the border between the parts");
        let changed = EntryData::with_checksum(made.head.clone(), Bytes::from_static(b"bodY"), made.checksum());
        assert!(!changed.is_intact());
    }
}
