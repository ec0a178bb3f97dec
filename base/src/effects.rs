//! Effect lists, and the request ids that route completions back to their state machine.
//!
//! A state machine never performs I/O. It pushes effects; its owner executes them in order and feeds each completion back as an
//! input that carries the effect's [`RequestId`].

/// An ordered list of effects that the caller executes in exactly this order.
#[derive(Debug)]
pub struct Effects<T> {
    list: Vec<T>,
}

impl<T> Default for Effects<T> {
    fn default() -> Self {
        Self { list: Vec::new() }
    }
}

impl<T> Effects<T> {
    pub fn new() -> Self {
        Self::default()
    }

    /// Appends one effect.
    pub fn push(&mut self, effect: T) {
        self.list.push(effect);
    }

    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    pub fn len(&self) -> usize {
        self.list.len()
    }

    /// Takes all effects, oldest first; the list keeps its capacity.
    pub fn drain(&mut self) -> std::vec::Drain<'_, T> {
        self.list.drain(..)
    }

    /// Iterates without draining; for tests and assertions.
    pub fn iter(&self) -> std::slice::Iter<'_, T> {
        self.list.iter()
    }

    /// Takes the list out, leaving an empty one.
    pub fn take(&mut self) -> Vec<T> {
        std::mem::take(&mut self.list)
    }
}

/// The requester within a node (a topic slot, the cleaner, etc.). `node::route` routes responses back to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OwnerId(pub u64);

/// Identifies a request by its owner and a sequence number that is unique within the owner's lifetime. Responses may arrive late,
/// twice or never; the owner drops those whose `seq` it no longer awaits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId {
    pub owner: OwnerId,
    pub seq: u64,
}

impl RequestId {
    pub fn new(owner: OwnerId, seq: u64) -> Self {
        Self { owner, seq }
    }
}
