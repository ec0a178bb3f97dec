//! The generation that a region states for a topic's links and records (ADR 0042).

use std::fmt;

/// Which of the topics that have had one name a region has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum StatedGeneration {
    /// The number of the name's deletions in a protected namespace.
    Live(u64),
    /// The primary has deleted the topic, and the region has yet to delete its replica. No region accepts this generation.
    Deleting,
}

impl StatedGeneration {
    /// The generation of a name that was never deleted, and of every topic outside protected namespaces. It is not encoded, so
    /// older versions read the frame or record.
    pub const FIRST: Self = Self::Live(0);

    /// `None`: the frame or record has no generation.
    pub fn decode(number: Option<u64>) -> Self {
        match number {
            None => Self::FIRST,
            Some(u64::MAX) => Self::Deleting,
            Some(number) => Self::Live(number),
        }
    }

    pub fn encode(self) -> Option<u64> {
        match self {
            Self::FIRST => None,
            Self::Live(number) => Some(number),
            Self::Deleting => Some(u64::MAX),
        }
    }
}

/// Shows the number that is on the wire.
impl fmt::Debug for StatedGeneration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.encode().unwrap_or(0))
    }
}
