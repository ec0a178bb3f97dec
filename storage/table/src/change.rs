//! The changes in a table's log entries, and their encoding.
//!
//! An entry is a sequence of changes. Each is a tag and a key, and for a put a value; both follow their length as a big-endian u32.

use bytes::{Buf, BufMut};

const PUT: u8 = 1;
const REMOVE: u8 = 2;
const REMOVE_PREFIX: u8 = 3;

/// One change of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change<'a> {
    /// Sets the value of a key.
    Put(&'a [u8], &'a [u8]),
    Remove(&'a [u8]),
    /// Removes every key that starts with these bytes.
    RemovePrefix(&'a [u8]),
}

/// An entry that cannot be replayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("an entry of the state table is damaged, or was written by a later version")]
pub struct CorruptEntry;

impl<'a> Change<'a> {
    pub(crate) fn encode(self, out: &mut Vec<u8>) {
        let (tag, key, value) = match self {
            Self::Put(key, value) => (PUT, key, Some(value)),
            Self::Remove(key) => (REMOVE, key, None),
            Self::RemovePrefix(prefix) => (REMOVE_PREFIX, prefix, None),
        };
        out.put_u8(tag);
        for field in [key].into_iter().chain(value) {
            out.put_u32(u32::try_from(field.len()).unwrap_or(u32::MAX));
            out.put_slice(field);
        }
    }

    /// The changes of an entry, up to the first error.
    pub fn all_of(mut entry: &'a [u8]) -> impl Iterator<Item = Result<Self, CorruptEntry>> {
        std::iter::from_fn(move || {
            let change = (!entry.is_empty()).then(|| Self::decode(&mut entry))?;
            if change.is_err() {
                entry = &[];
            }
            Some(change)
        })
    }

    pub(crate) fn decode(input: &mut &'a [u8]) -> Result<Self, CorruptEntry> {
        match input.try_get_u8() {
            Ok(PUT) => Ok(Self::Put(take_field(input)?, take_field(input)?)),
            Ok(REMOVE) => Ok(Self::Remove(take_field(input)?)),
            Ok(REMOVE_PREFIX) => Ok(Self::RemovePrefix(take_field(input)?)),
            _ => Err(CorruptEntry),
        }
    }
}

fn take_field<'a>(input: &mut &'a [u8]) -> Result<&'a [u8], CorruptEntry> {
    let length = input.try_get_u32().map_err(|_| CorruptEntry)?;
    input.split_off(..length as usize).ok_or(CorruptEntry)
}
