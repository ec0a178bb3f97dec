//! State fingerprints: hashes that ignore request sequence numbers.
//!
//! State components are wrapped in [`Hashed`], which computes the hash once per change. Request ids, and no other numbers, carry
//! [`MACHINE`] in their upper bits, so the hasher can skip them. This is sound because clients only compare an id with the one
//! they await, and the network holds at most one read and one metadata request per client, the newest: the client's own state
//! shows whether it is awaited.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

/// The machine number of every client.
pub const MACHINE: u32 = 0x00c0_ffee;
/// Bit position of the machine number in an id.
const MACHINE_SHIFT: u32 = 40;

/// A shared state component with its cached hash.
#[derive(Debug)]
pub struct Hashed<T> {
    value: Arc<T>,
    hash: u64,
}

impl<T: Hash> Hashed<T> {
    pub fn new(value: T) -> Self {
        let hash = fingerprint_of(&value);
        Self { value: Arc::new(value), hash }
    }

    pub fn hash(&self) -> u64 {
        self.hash
    }
}

impl<T> Clone for Hashed<T> {
    fn clone(&self) -> Self {
        Self { value: Arc::clone(&self.value), hash: self.hash }
    }
}

impl<T> Deref for Hashed<T> {
    type Target = T;
    fn deref(&self) -> &T {
        &self.value
    }
}

/// The hash of a value without its request ids.
pub fn fingerprint_of<T: Hash>(value: &T) -> u64 {
    let mut hasher = WithoutIds(DefaultHasher::new());
    value.hash(&mut hasher);
    hasher.finish()
}

struct WithoutIds(DefaultHasher);

impl Hasher for WithoutIds {
    fn write(&mut self, bytes: &[u8]) {
        self.0.write(bytes);
    }

    fn write_u64(&mut self, number: u64) {
        let is_id = number >> MACHINE_SHIFT == u64::from(MACHINE);
        self.0.write_u64(if is_id { u64::from(MACHINE) << MACHINE_SHIFT } else { number });
    }

    fn finish(&self) -> u64 {
        self.0.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::{MACHINE, fingerprint_of};
    use base::OwnerId;
    use ledger::RequestIds;

    #[test]
    fn fingerprints_ignore_sequence_numbers_but_not_owners() {
        let mut ids = RequestIds::new(OwnerId(1), MACHINE);
        let fresh = fingerprint_of(&ids);
        let first = ids.allocate();
        let second = ids.allocate();
        assert_eq!(fingerprint_of(&first), fingerprint_of(&second));
        assert_eq!(fingerprint_of(&ids), fresh);
        assert_ne!(fingerprint_of(&RequestIds::new(OwnerId(2), MACHINE)), fresh);
        assert_ne!(fingerprint_of(&7_u64), fingerprint_of(&8_u64));
    }
}
