//! A namespace's automatic failover, which is part of its primary record (ADR 0044).
//!
//! **States**  Paused → Starting → On → Pausing → Paused. An operator begins a change, and the primary completes it once a majority
//! of the voters has stored it. So the primary holds a lease whenever a standby can be elected.
//!
//! **Out of scope**  Leases and elections (`lease`); deciding the state of a standby (`broker::replication::failover`).
//!
//! **Tests**  `tests/auto_failover.rs`; `chaos/model`.

use crate::GeoDurability;
use base::RegionName;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

/// Below the minimum, a few round trips between continents would cause a failover.
const TIMEOUT_MS: RangeInclusive<u64> = 2_000..=600_000;
const MAX_LOSS_S_MAX: u32 = 86_400;
const VOTERS: RangeInclusive<usize> = 3..=15;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AutoFailoverState {
    /// The primary asks for a lease, and serves without one.
    Starting,
    On,
    /// The primary still needs its lease, because a standby may not know of the pause.
    Pausing,
    Paused,
}

/// What the operator decides.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FailoverSettings {
    /// How long the primary may be silent.
    pub timeout_ms: u64,
    /// How far the elected standby may be behind, in seconds. 0 needs standbys that are exact copies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_loss_s: Option<u32>,
    /// Regions and witnesses.
    pub voters: BTreeSet<RegionName>,
}

/// Whether a standby may be elected. One without a state may not, and receipts wait for it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "lowercase")]
pub enum Standby {
    Eligible,
    Ineligible {
        reason: String,
    },
    /// Ineligible, and no receipt waits for it once a majority has stored that.
    Barred {
        reason: String,
    },
}

/// The evidence on which a region was elected.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ElectionResult {
    pub from: RegionName,
    pub to: RegionName,
    pub at_ms: u64,
    /// How long the elected region had not heard from the former primary.
    pub silent_ms: u64,
    pub votes: BTreeSet<RegionName>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AutoFailover {
    pub state: AutoFailoverState,
    #[serde(flatten)]
    pub settings: FailoverSettings,
    /// When it was first set up, in Unix milliseconds. Voters tell a namespace from a deleted one of the same name by this.
    pub since_ms: u64,
    /// Counts the changes of these fields. They are no move, so they leave the record's step as it is.
    pub revision: u64,
    #[serde(default)]
    pub standbys: BTreeMap<RegionName, Standby>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_election: Option<ElectionResult>,
}

/// Why a change of the automatic failover is rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AutoFailoverError {
    #[error(
        "the time-out of an automatic failover must be from {} to {} seconds: a shorter one would fail over after a few slow round trips",
        TIMEOUT_MS.start() / 1_000,
        TIMEOUT_MS.end() / 1_000
    )]
    Timeout,
    #[error("the largest loss must be from 0 to {MAX_LOSS_S_MAX} seconds")]
    MaxLoss,
    #[error(
        "an automatic failover without any loss needs standbys that are exact copies: run `meridian geo protect` with --convert"
    )]
    NoCopies,
    #[error(
        "an automatic failover needs {least} to {most} voters, and has {0}: two regions cannot tell which of them has failed. Start \
         `meridian witness` in a third place, and run `meridian geo add-witness`",
        least = VOTERS.start(),
        most = VOTERS.end()
    )]
    Voters(usize),
    #[error("its automatic failover is running: run `meridian geo pause-failover` first")]
    Running,
    #[error("it has no automatic failover: set that up with `meridian geo protect --auto-failover 5s`")]
    Missing,
    #[error(
        "an automatic failover needs a protected namespace whose producers all use the primary region: run `meridian geo protect`"
    )]
    Unprotected,
}

impl FailoverSettings {
    /// # Errors
    /// The limit that is exceeded, with the remedy.
    pub fn check(&self) -> Result<(), AutoFailoverError> {
        match self.voters.len() {
            _ if !TIMEOUT_MS.contains(&self.timeout_ms) => Err(AutoFailoverError::Timeout),
            _ if self.max_loss_s.is_some_and(|seconds| seconds > MAX_LOSS_S_MAX) => Err(AutoFailoverError::MaxLoss),
            voters if !VOTERS.contains(&voters) => Err(AutoFailoverError::Voters(voters)),
            _ => Ok(()),
        }
    }

    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms)
    }

    /// Whether clients see only what every standby has that may be elected.
    pub fn is_lossless(&self) -> bool {
        self.max_loss_s == Some(0)
    }

    /// How far a standby may be behind without delaying a receipt.
    pub fn max_loss(&self) -> Option<Duration> {
        self.max_loss_s.filter(|_| !self.is_lossless()).map(|seconds| Duration::from_secs(seconds.into()))
    }

    /// The stricter of a topic's policy and the largest loss, and how long a standby may block receipts under it before it is barred.
    pub fn durability(&self, policy: GeoDurability) -> (GeoDurability, Duration) {
        match (policy, self.max_loss_s) {
            (_, Some(0)) => (GeoDurability::Sync { regions: 1 }, self.timeout()),
            (GeoDurability::Bounded { seconds }, Some(loss)) if seconds <= loss => (policy, self.timeout()),
            (GeoDurability::Async | GeoDurability::Bounded { .. }, Some(seconds)) => {
                (GeoDurability::Bounded { seconds }, Duration::ZERO)
            }
            (GeoDurability::Sync { .. }, _) | (_, None) => (policy, self.timeout()),
        }
    }
}

impl Standby {
    pub fn reason(&self) -> Option<&str> {
        match self {
            Self::Eligible => None,
            Self::Ineligible { reason } | Self::Barred { reason } => Some(reason),
        }
    }

    pub fn is_barred(&self) -> bool {
        matches!(self, Self::Barred { .. })
    }
}

impl AutoFailover {
    /// Starts or resumes it. The settings may differ from the `current` ones only while it is paused.
    ///
    /// # Errors
    /// [`AutoFailoverError`] with the rule and the remedy.
    pub fn start(current: Option<&Self>, settings: FailoverSettings, now_ms: u64) -> Result<Self, AutoFailoverError> {
        settings.check()?;
        let state = AutoFailoverState::Starting;
        let standbys = BTreeMap::new();
        let Some(current) = current else {
            return Ok(Self { state, settings, since_ms: now_ms, revision: 1, standbys, last_election: None });
        };
        match current.state {
            AutoFailoverState::Paused => Ok(Self { settings, standbys, ..current.with_state(state) }),
            _ if current.settings != settings => Err(AutoFailoverError::Running),
            AutoFailoverState::Pausing => Ok(current.with_state(AutoFailoverState::On)),
            AutoFailoverState::Starting | AutoFailoverState::On => Ok(current.clone()),
        }
    }

    /// With `force`, the operator asserts that no standby will take over.
    #[must_use]
    pub fn pause(&self, force: bool) -> Self {
        let skips_voters = force || base::seeded::is_active("Lease(PauseNotConfirmed)");
        self.with_state(if self.needs_lease() && !skips_voters {
            AutoFailoverState::Pausing
        } else {
            AutoFailoverState::Paused
        })
    }

    /// What follows once a majority has stored this; `None` if it stays.
    pub fn confirmed(&self) -> Option<Self> {
        match self.state {
            AutoFailoverState::Starting => Some(self.with_state(AutoFailoverState::On)),
            AutoFailoverState::Pausing => Some(self.with_state(AutoFailoverState::Paused)),
            AutoFailoverState::On | AutoFailoverState::Paused => None,
        }
    }

    #[must_use]
    pub fn with_standby(&self, region: &RegionName, standby: Standby) -> Self {
        let mut next = Self { revision: self.revision.saturating_add(1), ..self.clone() };
        next.standbys.insert(region.clone(), standby);
        next
    }

    /// After a move to `to`, whose standbys must qualify again. `lost` is the former primary of a failover.
    #[must_use]
    pub(crate) fn moved(&self, to: &RegionName, lost: Option<&RegionName>) -> Self {
        let mut next = self.clone();
        let reason = "it was lost as the primary region, and has not caught up".to_owned();
        next.standbys.extend(lost.map(|lost| (lost.clone(), Standby::Barred { reason })));
        next.standbys.retain(|region, standby| region != to && standby.is_barred());
        next
    }

    /// After the conversion to exact copies. The new revision keeps an earlier barrier from making a standby eligible.
    #[must_use]
    pub(crate) fn converted(&self, primary: &RegionName) -> Self {
        Self { revision: self.revision.saturating_add(1), ..self.moved(primary, None) }
    }

    /// After a manual failover, whose primary must serve without a majority.
    #[must_use]
    pub(crate) fn overridden(&self) -> Self {
        self.with_state(match self.state {
            AutoFailoverState::Starting | AutoFailoverState::On => AutoFailoverState::Starting,
            AutoFailoverState::Pausing | AutoFailoverState::Paused => AutoFailoverState::Paused,
        })
    }

    pub fn is_paused(&self) -> bool {
        self.state == AutoFailoverState::Paused
    }

    pub fn needs_lease(&self) -> bool {
        matches!(self.state, AutoFailoverState::On | AutoFailoverState::Pausing)
    }

    /// Whether this standby may be elected.
    pub fn is_eligible(&self, region: &RegionName) -> bool {
        let is_eligible =
            |standby: &Standby| *standby == Standby::Eligible || base::seeded::is_active("BarredStandbyStaysEligible");
        self.state == AutoFailoverState::On && self.standbys.get(region).is_some_and(is_eligible)
    }

    fn with_state(&self, state: AutoFailoverState) -> Self {
        Self { state, revision: self.revision.saturating_add(u64::from(state != self.state)), ..self.clone() }
    }
}
