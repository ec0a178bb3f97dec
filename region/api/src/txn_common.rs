//! What the messages of a region's coordinators and those of transaction logs both use.

use serde::{Deserialize, Serialize};

/// Coordinators in every region.
pub const COORDINATORS: usize = 4;

/// How a transaction ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    Commit,
    Abort,
}

/// What a transaction does on a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Access {
    Publish,
    /// On any of its subscriptions.
    Acknowledge,
}
