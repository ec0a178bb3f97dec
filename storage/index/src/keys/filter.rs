//! A blocked Bloom filter of the keys of a run, which saves a lookup from reading runs that lack its key.
//!
//! A key sets seven bits in one line of 64 bytes. At 24 bits per key, about one absent key in 5,000 passes.

use crate::keys::row::KeyHash;
use bytes::Bytes;

const BYTES_PER_KEY: u64 = 3;
const LINE_BYTES: usize = 64;
/// The size of the stored blocks.
const PAGE_BYTES: usize = 256 << 10;
/// The filter of a larger run passes more absent keys.
const BYTES_MAX: u64 = 16 << 20;

/// A filter without pages passes every key.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filter {
    pages: Vec<Bytes>,
    bytes: usize,
}

impl Filter {
    /// `None` if the pages cannot be those of a filter.
    pub(crate) fn open(pages: Vec<Bytes>) -> Option<Self> {
        let bytes: usize = pages.iter().map(Bytes::len).sum();
        let are_full = pages.iter().rev().skip(1).all(|page| page.len() == PAGE_BYTES);
        (are_full && bytes.is_multiple_of(LINE_BYTES) && bytes <= pages.len() * PAGE_BYTES)
            .then_some(Self { pages, bytes })
    }

    pub(crate) fn pages(&self) -> &[Bytes] {
        &self.pages
    }

    pub(crate) fn may_contain(&self, hash: KeyHash) -> bool {
        self.bytes == 0
            || bits(hash, self.bytes).all(|(byte, mask)| self.pages[byte / PAGE_BYTES][byte % PAGE_BYTES] & mask != 0)
    }
}

#[derive(Debug)]
pub(crate) struct FilterBuilder(Vec<u8>);

impl FilterBuilder {
    pub(crate) fn new(keys: u64) -> Self {
        Self(vec![0; (keys.saturating_mul(BYTES_PER_KEY).clamp(1, BYTES_MAX) as usize).next_multiple_of(LINE_BYTES)])
    }

    pub(crate) fn insert(&mut self, hash: KeyHash) {
        bits(hash, self.0.len()).for_each(|(byte, mask)| self.0[byte] |= mask);
    }

    pub(crate) fn finish(self) -> Filter {
        Filter { pages: self.0.chunks(PAGE_BYTES).map(Bytes::copy_from_slice).collect(), bytes: self.0.len() }
    }
}

/// The byte offsets and masks of a key's bits.
fn bits([high, low]: KeyHash, bytes: usize) -> impl Iterator<Item = (usize, u8)> {
    let line = ((u128::from(high) * (bytes / LINE_BYTES) as u128) >> 64) as usize;
    (0..7)
        .map(move |probe| (low >> (9 * probe)) as usize & 511)
        .map(move |bit| (line * LINE_BYTES + bit / 8, 1 << (bit % 8)))
}
