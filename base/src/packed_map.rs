//! A sorted map of short byte strings that takes little more memory than they do, for state of which there are millions.
//!
//! Entries are packed in chunks. Each chunk has a bound, and stores of each key only what differs from that. So a change moves
//! bytes within one chunk, and encodes no other entry again.
//!
//! ```text
//! entry = shared bytes of the bound, suffix length, value length (varints), suffix, value
//! ```
//!
//! **Invariants**
//! - I1  a chunk's keys are sorted, at or above its bound, and below the next bound. No chunk is empty.

use crate::varint;
use std::collections::BTreeMap;
use std::ops::{Bound, Range};

/// A lookup scans one chunk, and each chunk costs about 100 bytes more than its entries.
const CHUNK_BYTES: usize = 1024;

#[derive(Debug, Default)]
pub struct PackedMap {
    /// By bound.
    chunks: BTreeMap<Box<[u8]>, Vec<u8>>,
    len: usize,
    /// No key is higher, so keys that arrive in order need no search.
    highest: Vec<u8>,
}

struct Entry<'a> {
    /// Its position in the chunk.
    span: Range<usize>,
    shared: usize,
    suffix: &'a [u8],
    value: &'a [u8],
}

impl Entry<'_> {
    fn key(&self, bound: &[u8]) -> Vec<u8> {
        [&bound[..self.shared], self.suffix].concat()
    }
}

impl PackedMap {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn get(&self, key: &[u8]) -> Option<&[u8]> {
        if *key > *self.highest {
            return None;
        }
        let (bound, chunk) = self.chunks.range::<[u8], _>(up_to(key)).next_back()?;
        search(bound, chunk, key).ok().map(|entry| entry.value)
    }

    pub fn insert(&mut self, key: &[u8], value: &[u8]) {
        if *key > *self.highest {
            return self.append(key, value);
        }
        if self.chunks.first_key_value().is_none_or(|(first, _)| *key < **first) {
            self.chunks.insert(Box::default(), Vec::new());
        }
        let Some((bound, chunk)) = self.chunks.range_mut::<[u8], _>(up_to(key)).next_back() else {
            unreachable!("PackedMap: the first bound is not above the key");
        };
        let replaced = search(bound, chunk, key).map_or_else(|position| position..position, |entry| entry.span);
        self.len += usize::from(replaced.is_empty());
        let mut changed = Vec::with_capacity(chunk.len() + key.len() + value.len() + 3);
        changed.extend_from_slice(&chunk[..replaced.start]);
        encode(&mut changed, bound, key, value);
        changed.extend_from_slice(&chunk[replaced.end..]);
        *chunk = changed;
        if let Some((bound, upper_half)) = split(bound, chunk) {
            self.chunks.insert(bound, upper_half);
        }
    }

    fn append(&mut self, key: &[u8], value: &[u8]) {
        key.clone_into(&mut self.highest);
        self.len += 1;
        match self.chunks.iter_mut().next_back() {
            Some((bound, chunk)) if chunk.len() + key.len() + value.len() < CHUNK_BYTES => {
                return encode(chunk, bound, key, value);
            }
            Some((_, full)) => full.shrink_to_fit(),
            None => (),
        }
        let mut chunk = Vec::new();
        encode(&mut chunk, key, key, value);
        self.chunks.insert(key.into(), chunk);
    }

    pub fn remove(&mut self, key: &[u8]) {
        let Some((bound, chunk)) = self.chunks.range_mut::<[u8], _>(up_to(key)).next_back() else { return };
        let Ok(Entry { span, .. }) = search(bound, chunk, key) else { return };
        self.len -= 1;
        chunk.drain(span);
        chunk.shrink_to_fit();
        if chunk.is_empty() {
            let bound = bound.clone();
            self.chunks.remove(&bound); // I1
        }
    }

    /// The keys from `start` on, in order, with their values.
    pub fn iter_from<'a>(&'a self, start: &[u8]) -> impl Iterator<Item = (Vec<u8>, &'a [u8])> + use<'a> {
        let first = self.chunks.range::<[u8], _>(up_to(start)).next_back().map(|(bound, chunk)| {
            let position = search(bound, chunk, start).map_or_else(|position| position, |entry| entry.span.start);
            (bound, &chunk[position..])
        });
        let later = self.chunks.range::<[u8], _>((Bound::Excluded(start), Bound::Unbounded));
        let chunks = first.into_iter().chain(later.map(|(bound, chunk)| (bound, &chunk[..])));
        chunks.flat_map(|(bound, chunk)| entries(chunk).map(move |entry| (entry.key(bound), entry.value)))
    }

    /// About the memory that it takes. This visits every chunk.
    pub fn memory_bytes(&self) -> usize {
        // The nodes of the tree are at least half full.
        let slot = 2 * size_of::<(Box<[u8]>, Vec<u8>)>();
        self.chunks.iter().map(|(bound, chunk)| slot + bound.len() + chunk.capacity()).sum()
    }
}

fn up_to(key: &[u8]) -> (Bound<&[u8]>, Bound<&[u8]>) {
    (Bound::Unbounded, Bound::Included(key))
}

fn shared_len(bound: &[u8], key: &[u8]) -> usize {
    bound.iter().zip(key).take_while(|(left, right)| left == right).count()
}

fn encode(out: &mut Vec<u8>, bound: &[u8], key: &[u8], value: &[u8]) {
    let shared = shared_len(bound, key);
    for len in [shared, key.len() - shared, value.len()] {
        varint::put(out, len as u64);
    }
    out.extend_from_slice(&key[shared..]);
    out.extend_from_slice(value);
}

fn entries(chunk: &[u8]) -> impl Iterator<Item = Entry<'_>> {
    let mut rest = chunk;
    std::iter::from_fn(move || {
        let start = chunk.len() - rest.len();
        let mut take_len = || usize::try_from(varint::take(&mut rest).ok()?).ok();
        let shared = take_len()?;
        let suffix_len = take_len()?;
        let value_len = take_len()?;
        let suffix = rest.split_off(..suffix_len)?;
        let value = rest.split_off(..value_len)?;
        Some(Entry { span: start..chunk.len() - rest.len(), shared, suffix, value })
    })
}

/// The entry of a key that is not below the bound, or else the position at which it belongs.
fn search<'a>(bound: &[u8], chunk: &'a [u8], key: &[u8]) -> Result<Entry<'a>, usize> {
    let shared = shared_len(bound, key);
    let suffix = &key[shared..];
    // Of two keys above the bound, the one that shares more with it is lower.
    let is_lower = |entry: &Entry<'_>| entry.shared > shared || (entry.shared == shared && entry.suffix < suffix);
    match entries(chunk).find(|entry| !is_lower(entry)) {
        Some(entry) if entry.shared == shared && entry.suffix == suffix => Ok(entry),
        Some(higher) => Err(higher.span.start),
        None => Err(chunk.len()),
    }
}

/// Takes the upper half off a chunk that is too large, and returns it with its bound.
fn split(bound: &[u8], chunk: &mut Vec<u8>) -> Option<(Box<[u8]>, Vec<u8>)> {
    if chunk.len() <= CHUNK_BYTES {
        return None;
    }
    let middle = entries(chunk).skip(1).find(|entry| entry.span.end > chunk.len() / 2)?;
    let position = middle.span.start;
    let upper_bound = middle.key(bound);
    let mut upper_half = Vec::new();
    for entry in entries(&chunk[position..]) {
        encode(&mut upper_half, &upper_bound, &entry.key(bound), entry.value);
    }
    upper_half.shrink_to_fit();
    *chunk = chunk[..position].to_vec();
    Some((upper_bound.into(), upper_half))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rng;

    #[test]
    fn it_behaves_like_a_tree() {
        for seed in 0..40 {
            let mut rng = Rng::new(seed);
            let mut below = |bound: u64| rng.below(bound);
            let mut packed = PackedMap::default();
            let mut model = BTreeMap::<Vec<u8>, Vec<u8>>::new();
            for step in 0..600 {
                let key: Vec<u8> = (0..below(6)).map(|_| [0, 1, 255][below(3) as usize]).collect();
                // The map grows, and then nearly empties.
                if below(600) > step {
                    let value = vec![step as u8; below([4, 100, 2000][seed as usize % 3]) as usize];
                    packed.insert(&key, &value);
                    model.insert(key.clone(), value);
                } else {
                    packed.remove(&key);
                    model.remove(&key);
                }
                let probe = &key[..below(key.len() as u64 + 1) as usize];
                assert_eq!(packed.get(probe), model.get(probe).map(Vec::as_slice));
                let expected = model.range(probe.to_vec()..).map(|(key, value)| (key.clone(), value.as_slice()));
                assert!(packed.iter_from(probe).eq(expected), "seed {seed}, step {step}");
                assert_eq!(packed.len(), model.len());
            }
        }
    }

    #[test]
    fn similar_keys_take_few_bytes_in_any_order() {
        for stride in [1, 7919, 19_999] {
            let mut packed = PackedMap::default();
            for number in (0..20_000).map(|index| index * stride % 20_000) {
                packed.insert(format!("orders-of-customer-{number:07}").as_bytes(), &[0; 8]);
            }
            let bytes = packed.memory_bytes() / packed.len();
            assert!(bytes <= 20, "{bytes} bytes with a stride of {stride}");
        }
    }
}
