//! Geo-durability policy: what other regions must have stored before a producer gets its receipt.
//!
//! A namespace or topic policy without a Pulsar equivalent. Its JSON has the mode and that mode's number.
//!
//! **Invariants**
//! - I1  only values within the limits exist: parsing any other fails with the violated limit.
//!
//! **Out of scope**  Delaying receipts (`broker`).

use crate::lenient;
use crate::values::PolicyError;
use base::RegionName;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// One day: a larger RPO needs no bound.
const SECONDS_MAX: u32 = 86_400;

/// When a producer gets its receipt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "RawGeoDurability", into = "RawGeoDurability")]
pub enum GeoDurability {
    /// When the message is durable here.
    #[default]
    Async,
    /// When it is durable here, provided that the replication lag does not exceed this.
    Bounded { seconds: u32 },
    /// When this many other regions have it too.
    Sync { regions: u32 },
}

/// `{"mode":"async"}`, `{"mode":"bounded","seconds":1}`, `{"mode":"sync","regions":1}`.
#[derive(Serialize, Deserialize)]
struct RawGeoDurability {
    mode: String,
    #[serde(default, deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    seconds: Option<i64>,
    #[serde(default, deserialize_with = "lenient::maybe_number", skip_serializing_if = "Option::is_none")]
    regions: Option<i64>,
}

impl TryFrom<RawGeoDurability> for GeoDurability {
    type Error = PolicyError;

    /// Validates the limits (I1).
    fn try_from(raw: RawGeoDurability) -> Result<Self, PolicyError> {
        let within = |number: Option<i64>, most: u32| {
            number.and_then(|number| u32::try_from(number).ok()).filter(|number| (1..=most).contains(number))
        };
        let seconds = raw.seconds;
        let regions = raw.regions;
        let text = match (raw.mode.to_ascii_lowercase().as_str(), seconds, regions) {
            ("async", None, None) => return Ok(Self::Async),
            ("async", _, _) => "mode async takes neither seconds nor regions".to_owned(),
            ("bounded", _, None) => match within(seconds, SECONDS_MAX) {
                Some(seconds) => return Ok(Self::Bounded { seconds }),
                None => format!("mode bounded takes seconds from 1 to {SECONDS_MAX}"),
            },
            ("bounded", _, _) => "mode bounded takes seconds and no regions".to_owned(),
            ("sync", None, _) => match within(regions, u32::MAX) {
                Some(regions) => return Ok(Self::Sync { regions }),
                None => "mode sync takes regions, 1 or more: how many others must have a message".to_owned(),
            },
            ("sync", _, _) => "mode sync takes regions and no seconds".to_owned(),
            (other, _, _) => {
                let shown: String = other.chars().take(32).collect();
                format!("there is no mode '{shown}': use async, bounded with seconds, or sync with regions")
            }
        };
        Err(PolicyError(text))
    }
}

impl From<GeoDurability> for RawGeoDurability {
    fn from(durability: GeoDurability) -> Self {
        let (mode, seconds, regions) = match durability {
            GeoDurability::Async => ("async", None, None),
            GeoDurability::Bounded { seconds } => ("bounded", Some(i64::from(seconds)), None),
            GeoDurability::Sync { regions } => ("sync", None, Some(i64::from(regions))),
        };
        Self { mode: mode.to_owned(), seconds, regions }
    }
}

impl fmt::Display for GeoDurability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Async => f.write_str("async"),
            Self::Bounded { seconds } => write!(f, "bounded ({seconds} s)"),
            Self::Sync { regions } => write!(f, "sync ({regions})"),
        }
    }
}

impl GeoDurability {
    /// Validates the policy against the replication `clusters`, which may include `local`.
    ///
    /// # Errors
    /// [`PolicyError`] if there are fewer other regions than it requires: nothing could be published.
    pub fn check_against(self, clusters: &BTreeSet<RegionName>, local: &RegionName) -> Result<(), PolicyError> {
        let others = clusters.iter().filter(|name| *name != local).count();
        match self {
            Self::Sync { regions } if usize::try_from(regions).map_or(true, |regions| regions > others) => {
                Err(PolicyError(format!(
                    "geoDurability sync needs {regions} other regions, and it is replicated to {others}: lower regions to \
                     {others} or less, use another mode, or replicate it to more regions first"
                )))
            }
            Self::Async | Self::Bounded { .. } | Self::Sync { .. } => Ok(()),
        }
    }
}
