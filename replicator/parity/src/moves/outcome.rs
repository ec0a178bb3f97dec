//! How a move goes, and how it ended.

use super::MoveBlocker;
use base::RegionName;
use std::time::Duration;

/// What a region that takes over may lack of another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PossibleLoss {
    pub from: RegionName,
    /// Nothing was heard of it since then; `None`: that is not known.
    pub since_ms: Option<u64>,
    /// By topic, the last that came: where it stands in the lost region, and when it was stored here.
    pub topics: Vec<(String, Option<String>, Option<u64>)>,
}

/// What came of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MoveOutcome {
    Moved {
        from: Option<RegionName>,
        /// How long nobody was served.
        pause: Duration,
        /// Delivered again in the new home.
        redelivered: u64,
        missing: Vec<PossibleLoss>,
        /// What was passed over because it was asked for.
        accepted: Vec<MoveBlocker>,
        /// Of a failback: what proves that the regions hold the same.
        verification: Option<String>,
    },
    /// It was there already, by whom and since when.
    AlreadyPrimary { by: String, since_ms: Option<u64>, verification: Option<String> },
    /// It stays where it is, or went back there.
    Rejected(MoveBlocker),
    /// Of a look: what would be done, and what stands in the way of it now.
    DryRun { from: Option<RegionName>, steps: Vec<String>, blockers: Vec<MoveBlocker>, missing: Vec<PossibleLoss> },
}

/// Where a move is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveProgress {
    pub step: &'static str,
    /// What it waits for.
    pub waits_for: String,
}
