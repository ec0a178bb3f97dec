//! Progress and outcome of a move.

use super::MoveBlocker;
use base::RegionName;
use std::time::Duration;

/// The messages of a lost region that the new primary may lack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PossibleLoss {
    pub from: RegionName,
    /// The last contact with that region; `None` if unknown.
    pub since_ms: Option<u64>,
    /// Per topic, the last entry received: its origin position, and when it was stored here.
    pub topics: Vec<(String, Option<String>, Option<u64>)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MoveOutcome {
    Moved {
        from: Option<RegionName>,
        /// How long clients were paused.
        pause: Duration,
        /// Messages that are redelivered in the new primary.
        redelivered: u64,
        missing: Vec<PossibleLoss>,
        /// Blockers that `--accept-loss` overrode.
        accepted: Vec<MoveBlocker>,
        /// For a failback: the summary of the verification.
        verification: Option<String>,
    },
    /// The target was already primary: who set it, and when.
    AlreadyPrimary { by: String, since_ms: Option<u64>, verification: Option<String> },
    /// The primary is unchanged, or was rolled back.
    Rejected(MoveBlocker),
    /// The steps that would run, and the current blockers.
    DryRun { from: Option<RegionName>, steps: Vec<String>, blockers: Vec<MoveBlocker>, missing: Vec<PossibleLoss> },
}

/// The current step of a move.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveProgress {
    pub step: &'static str,
    /// What it waits for.
    pub waits_for: String,
}
