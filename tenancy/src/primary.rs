//! The home of a namespace: the one region whose consumers get the messages of its replicated subscriptions.
//!
//! **What**  A [`PrimaryRecord`] says where a namespace is served, or that it is moving. All regions keep the same one. An operator asks
//! for a change ([`PrimaryTransition`]); the record answers with its successor, or with the rule that stands against it.
//!
//! **States**  nobody's ⇄ settled → leaving → settled (there, or at home again). A failover settles from any of them.
//!
//! **Invariants**
//! - I1  a successor is newer than its record, and of any two records the same one is newer in every region.
//! - I2  a failover raises the term, everything planned only the step: what a region that was cut off decides meanwhile never
//!   beats a failover.
//! - I3  what is planned is decided in the home's own metadata: two operators cannot both be right.
//!
//! **Not here**  Storing and sending records (`admin`, `broker::policy_sync`), what clients hear (`broker::home`).
//!
//! **Tests**  `tests/home.rs`.

use base::{RegionId, RegionName};
use serde::{Deserialize, Serialize};

/// Terms and steps that a record may have: what a JSON number holds exactly everywhere.
const COUNT_MAX: u64 = 1 << 53;

/// Whether clients are served.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PrimaryPhase {
    /// At home.
    #[default]
    Settled,
    /// Nowhere: the home finishes what it has begun, and the next one has not begun.
    Leaving,
}

/// Where messages may be published.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Publishers {
    #[default]
    Home,
    Everywhere,
}

/// The metadata record of a namespace's home.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PrimaryRecord {
    pub term: u64,
    pub step: u64,
    /// `None`: every region serves everybody.
    pub home: Option<RegionName>,
    pub phase: PrimaryPhase,
    /// Where a move goes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<RegionName>,
    /// When a move that nobody has settled is over, Unix milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until_ms: Option<u64>,
    pub publishers: Publishers,
    /// The region that wrote this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub writer: Option<RegionName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changed_ms: Option<u64>,
    /// The role that asked for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
}

/// What somebody wants of a home.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PrimaryTransition {
    /// Ends serving, for a move.
    BeginSwitchover { to: RegionName, until_ms: u64 },
    /// Serves there from now on: the end of a move, the first home, or a move without a pause.
    Set { home: RegionName },
    /// The same without asking the home: it is lost.
    Failover { home: RegionName },
    /// Every region serves everybody again.
    Clear,
}

/// Who changes a record, and when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PrimaryAuthor {
    pub writer: RegionName,
    pub by: Option<String>,
    pub now_ms: u64,
}

/// Why a home is not changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PrimaryError {
    #[error("there is no home to leave: settle it in a region first")]
    NoPrimary,
    #[error(
        "its home is {home}, which alone decides about planned moves: ask region {home}, or take it over from there if that \
         region is lost"
    )]
    NotPrimary { home: RegionName },
    #[error("its home is {home} already: name another region to move to")]
    SameRegion { home: RegionName },
    #[error("it is moving from {home} to {to}: settle it in one of the two first")]
    Moving { home: RegionName, to: RegionName },
    #[error("a record of term {term} and step {step} is none that a region writes: numbers go up to {COUNT_MAX}")]
    OutOfRange { term: u64, step: u64 },
}

/// Where the clients of a region are served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServedBy<'a> {
    Local,
    /// In this other region.
    Remote(&'a RegionName),
    /// Nowhere, while it moves from the first to the second.
    Moving(&'a RegionName, Option<&'a RegionName>),
}

impl PrimaryRecord {
    /// Whether this record replaces `other` (I1). `number` knows the numbers of regions, which are the same everywhere.
    pub fn is_newer_than(&self, other: &Self, number: impl Fn(&RegionName) -> Option<RegionId>) -> bool {
        let rank = |record: &Self| (record.term, record.step, record.writer.as_ref().and_then(&number));
        (rank(self), &self.writer) > (rank(other), &other.writer)
    }

    /// # Errors
    /// [`PrimaryError::OutOfRange`]: nothing could come after it.
    pub fn check(&self) -> Result<(), PrimaryError> {
        if self.term < COUNT_MAX && self.step < COUNT_MAX {
            return Ok(());
        }
        Err(PrimaryError::OutOfRange { term: self.term, step: self.step })
    }

    /// The record after somebody's wish.
    ///
    /// # Errors
    /// [`PrimaryError`] with the rule and the remedy.
    pub fn apply(
        &self,
        change: PrimaryTransition,
        publishers: Option<Publishers>,
        author: PrimaryAuthor,
    ) -> Result<Self, PrimaryError> {
        self.check()?;
        if !matches!(change, PrimaryTransition::Failover { .. }) {
            self.check_planned(&change, &author.writer)?;
        }
        let (term, step) = match change {
            PrimaryTransition::Failover { .. } => (self.term + 1, 0), // I2
            _ => (self.term, self.step + 1),
        };
        let (phase, home, to, until_ms) = match change {
            PrimaryTransition::BeginSwitchover { to, until_ms } => {
                (PrimaryPhase::Leaving, self.home.clone(), Some(to), Some(until_ms))
            }
            PrimaryTransition::Set { home } | PrimaryTransition::Failover { home } => {
                (PrimaryPhase::Settled, Some(home), None, None)
            }
            PrimaryTransition::Clear => (PrimaryPhase::Settled, None, None, None),
        };
        let PrimaryAuthor { writer, by, now_ms } = author;
        let publishers = publishers.unwrap_or(self.publishers);
        let (writer, changed_ms) = (Some(writer), Some(now_ms));
        Ok(Self { term, step, home, phase, to, until_ms, publishers, writer, changed_ms, by })
    }

    /// I3.
    fn check_planned(&self, change: &PrimaryTransition, own: &RegionName) -> Result<(), PrimaryError> {
        let Some(home) = &self.home else {
            return if matches!(change, PrimaryTransition::BeginSwitchover { .. }) {
                Err(PrimaryError::NoPrimary)
            } else {
                Ok(())
            };
        };
        if home != own {
            return Err(PrimaryError::NotPrimary { home: home.clone() });
        }
        match (change, &self.to) {
            (PrimaryTransition::BeginSwitchover { to, .. }, None) if to == home => {
                Err(PrimaryError::SameRegion { home: home.clone() })
            }
            (PrimaryTransition::Set { home: new }, Some(to)) if new == home || new == to => Ok(()),
            (_, Some(to)) => Err(PrimaryError::Moving { home: home.clone(), to: to.clone() }),
            (_, None) => Ok(()),
        }
    }

    /// The end of a move that nobody has settled in time, for the home itself; `None` while there is none.
    pub fn abort_if_overdue(&self, own: &RegionName, now_ms: u64) -> Option<Self> {
        let overdue = self.phase == PrimaryPhase::Leaving && self.until_ms.is_none_or(|until| until <= now_ms);
        if !overdue || self.home.as_ref() != Some(own) {
            return None;
        }
        let author = PrimaryAuthor { writer: own.clone(), by: None, now_ms };
        self.apply(PrimaryTransition::Set { home: own.clone() }, None, author).ok()
    }

    /// Where those are served who consume a replicated subscription in region `own`.
    pub fn consumers<'a>(&'a self, own: &RegionName) -> ServedBy<'a> {
        match (&self.home, self.phase) {
            (None, _) => ServedBy::Local,
            (Some(home), PrimaryPhase::Leaving) => ServedBy::Moving(home, self.to.as_ref()),
            (Some(home), PrimaryPhase::Settled) if home == own => ServedBy::Local,
            (Some(home), PrimaryPhase::Settled) => ServedBy::Remote(home),
        }
    }

    /// Where those are served who publish in region `own`.
    pub fn producers<'a>(&'a self, own: &RegionName) -> ServedBy<'a> {
        match self.publishers {
            Publishers::Everywhere => ServedBy::Local,
            Publishers::Home => self.consumers(own),
        }
    }
}
