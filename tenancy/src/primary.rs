//! The primary region of a namespace: the one region whose consumers receive the messages of its replicated subscriptions.
//!
//! A [`PrimaryRecord`] names the primary (stored as `home`), or a switchover in progress. All regions keep the same record.
//! Applying an operator's [`PrimaryTransition`] yields the next record, or the rule that forbids the change.
//!
//! **States**  no primary ⇄ settled → leaving → settled (on the target, or back on the old primary). A failover settles from any
//! state.
//!
//! **Invariants**
//! - I1  a successor is newer than its record, and all regions agree on which of two records is newer.
//! - I2  a failover raises the term, a planned change only the step: no decision of a partitioned region overrides a failover.
//! - I3  planned changes are decided in the primary's own metadata, so two concurrent ones cannot both succeed.
//! - I4  removing a region does not change the order of the records that it wrote.
//!
//! **Out of scope**  Storing and replicating records (`admin`, `broker::replication`), the effect on clients (`broker::session`).
//!
//! **Tests**  `tests/primary.rs`.

use crate::{AutoFailover, AutoFailoverError, ElectionResult, FailoverSettings, FormerCopies, LogCopies};
use base::{RegionId, RegionName};
use serde::{Deserialize, Serialize};

/// Limit on terms and steps: the largest integer that every JSON parser represents exactly.
const COUNT_MAX: u64 = 1 << 53;
/// Stands for the role in the record of an election.
const ELECTED_BY: &str = "automatic failover";

/// Whether a switchover is in progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PrimaryPhase {
    /// The primary serves clients.
    #[default]
    Settled,
    /// No region serves clients: the old primary is draining, and the new one has not started.
    Leaving,
}

/// Where messages may be published.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Publishers {
    #[default]
    Home,
    Everywhere,
}

/// The metadata record of a namespace's primary region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct PrimaryRecord {
    pub term: u64,
    pub step: u64,
    /// The primary region; `None`: every region serves all clients.
    pub home: Option<RegionName>,
    /// The primary region took over in a failover, so its logs may differ from those of other regions.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub failed_over: bool,
    /// The standby regions mirror all state of the namespace (ADR 0042).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub protected: bool,
    pub phase: PrimaryPhase,
    /// The target of a switchover.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<RegionName>,
    /// When an unfinished switchover is aborted, in Unix milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until_ms: Option<u64>,
    pub publishers: Publishers,
    /// The region that wrote this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub writer: Option<RegionName>,
    /// Its number, so that the record keeps its rank when that region is removed. Older versions neither write nor forward it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub writer_number: Option<RegionId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changed_ms: Option<u64>,
    /// The role that requested the change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auto_failover: Option<Box<AutoFailover>>,
    /// Set if the namespace is protected, and its standbys are exact copies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copies: Option<LogCopies>,
    /// Set if they have been, and are not now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub former_copies: Option<Box<FormerCopies>>,
}

/// A requested change of the primary region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PrimaryTransition {
    /// Stops serving, to start a switchover.
    BeginSwitchover { to: RegionName, until_ms: u64 },
    /// Sets the primary: completes a switchover, sets the first primary, or switches without a pause.
    Set { home: RegionName },
    /// Sets the primary without the consent of the current one, which is lost.
    Failover { home: RegionName },
    /// Removes the primary, so that every region serves all clients again.
    Clear,
}

/// Who changes a record, and when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PrimaryAuthor {
    pub writer: RegionName,
    pub writer_number: RegionId,
    pub by: Option<String>,
    pub now_ms: u64,
}

/// Why a change of the primary region is rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PrimaryError {
    #[error("it has no primary region to switch over from: set one first")]
    NoPrimary,
    #[error(
        "its primary region is {home}, and only the primary can make a planned change: ask region {home}, or fail \
         over if that region is lost"
    )]
    NotPrimary { home: RegionName },
    #[error("its primary region is {home} already: name another region to switch over to")]
    SameRegion { home: RegionName },
    #[error("it is moving from {home} to {to}: settle it in one of the two first")]
    Moving { home: RegionName, to: RegionName },
    #[error("a record of term {term} and step {step} is out of range: numbers go up to {COUNT_MAX}")]
    OutOfRange { term: u64, step: u64 },
    #[error("only standbys that are exact copies can hold late messages: run `meridian geo protect` with --convert")]
    NoCopies,
    #[error(transparent)]
    AutoFailover(#[from] AutoFailoverError),
}

/// The region that serves a region's clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServedBy<'a> {
    Local,
    /// In this other region.
    Remote(&'a RegionName),
    /// None, during a switchover from the first region to the second.
    Moving(&'a RegionName, Option<&'a RegionName>),
}

impl PrimaryRecord {
    /// Whether this record replaces `other` (I1). `number` gives the region numbers, which are the same everywhere.
    pub fn is_newer_than(&self, other: &Self, number: impl Fn(&RegionName) -> Option<RegionId>) -> bool {
        let auto = |record: &Self| record.auto_failover.as_ref().map(|auto| (auto.since_ms, auto.revision)).unzip();
        // I4: numbers only decide between two writers. An older version may have dropped the number from one of the records.
        let has_same_writer = self.writer == other.writer;
        let writer = |record: &Self| if has_same_writer { None } else { record.number_of_writer(&number) };
        let rank = |record: &Self| (record.term, record.step, auto(record).0, writer(record));
        (rank(self), &self.writer, auto(self).1) > (rank(other), &other.writer, auto(other).1)
    }

    /// The stored number of the writer (I4). For a record of an older version, the one that `number` gives.
    pub fn number_of_writer(&self, number: impl Fn(&RegionName) -> Option<RegionId>) -> Option<RegionId> {
        self.writer_number.or_else(|| self.writer.as_ref().and_then(number))
    }

    /// # Errors
    /// [`PrimaryError::OutOfRange`] if the record could have no successor, or the limit that its automatic failover exceeds.
    pub fn check(&self) -> Result<(), PrimaryError> {
        self.auto_failover.iter().try_for_each(|auto| self.check_settings(&auto.settings))?;
        if self.term < COUNT_MAX && self.step < COUNT_MAX {
            return Ok(());
        }
        Err(PrimaryError::OutOfRange { term: self.term, step: self.step })
    }

    /// # Errors
    /// The limit that an automatic failover of this namespace would exceed.
    pub fn check_settings(&self, settings: &FailoverSettings) -> Result<(), AutoFailoverError> {
        if settings.is_lossless() && self.copies.is_none() {
            return Err(AutoFailoverError::NoCopies);
        }
        settings.check()
    }

    /// The record after a change.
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
        let (mut term, mut step) = match change {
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
        let failed_over = term > self.term || (self.failed_over && home == self.home);
        let protected = self.protected && home.is_some();
        let PrimaryAuthor { writer, writer_number, by, now_ms } = author;
        let publishers = publishers.unwrap_or(self.publishers);
        let writer = Some(writer);
        let changed_ms = Some(now_ms);
        let auto_failover = self.auto_failover.as_deref().map(|auto| match &home {
            Some(to) if term > self.term => Box::new(auto.moved(to, self.home.as_ref()).overridden()),
            Some(to) if home != self.home => Box::new(auto.moved(to, None)),
            _ => Box::new(auto.clone()),
        });
        let copies = self.copies.map(|copies| match home == self.home || home.is_none() {
            _ if term > self.term => {
                copies.after_failover((self.term, term), copies.failover_gap(writer_number), now_ms)
            }
            true => copies,
            false => copies.after_switchover(),
        });
        if copies.is_some_and(|copies| copies.outgrows(term)) {
            term += 1;
            step = 0;
        }
        // The record no longer names the primary when that is removed.
        let former_copies = match copies.zip(self.home.clone()).filter(|_| home.is_none()) {
            Some((copies, primary)) => Some(Box::new(FormerCopies { copies: copies.ended(), primary })),
            None => self.former_copies.clone(),
        };
        let copies = copies.filter(|_| home.is_some());
        Self {
            term,
            step,
            home,
            failed_over,
            protected,
            phase,
            to,
            until_ms,
            publishers,
            writer,
            writer_number: Some(writer_number),
            changed_ms,
            by,
            auto_failover,
            copies,
            former_copies,
        }
        .with_protection(protected)
    }

    /// Turns protection on or off. An automatic failover ends with it.
    ///
    /// # Errors
    /// If that is running.
    pub fn with_protection(mut self, on: bool) -> Result<Self, PrimaryError> {
        self.protected = on && self.home.is_some();
        let keeps_copies = self.allows_auto_failover();
        if let Some((copies, primary)) = self.copies.take_if(|_| !keeps_copies).zip(self.home.clone()) {
            self.former_copies = Some(Box::new(FormerCopies { copies: copies.ended(), primary }));
        }
        if !self.allows_auto_failover() && self.auto_failover.take().is_some_and(|auto| !auto.is_paused()) {
            return Err(AutoFailoverError::Running.into());
        }
        Ok(self)
    }

    /// Whether the standbys could be exact copies, and are not.
    pub fn awaits_conversion(&self) -> bool {
        self.allows_auto_failover() && self.copies.is_none()
    }

    /// Makes the standbys exact copies, if they can be. They may be elected again once they have copied the logs. The record must
    /// be the result of [`Self::apply`] in the primary.
    #[must_use]
    pub fn converted(mut self, earlier_ids_until_ms: u64) -> Self {
        let Some(home) = self.home.clone().filter(|_| self.awaits_conversion() && self.to.is_none()) else {
            return self;
        };
        let copies = self.former_copies.take().map_or_else(|| LogCopies::new(self.term), |former| former.copies);
        self.copies = Some(LogCopies { earlier_ids_until_ms, ..copies });
        self.auto_failover = self.auto_failover.map(|auto| Box::new(auto.converted(&home)));
        self
    }

    fn allows_auto_failover(&self) -> bool {
        self.protected && self.publishers == Publishers::Home
    }

    /// The automatic failover, unless it is paused.
    pub fn running_failover(&self) -> Option<&AutoFailover> {
        self.auto_failover.as_deref().filter(|auto| !auto.is_paused())
    }

    /// The record after region `own` has changed its automatic failover.
    ///
    /// # Errors
    /// Unless that region is the primary of a protected namespace (I3).
    pub fn with_auto_failover(&self, own: &RegionName, auto: AutoFailover) -> Result<Self, PrimaryError> {
        self.check_settings(&auto.settings)?;
        match &self.home {
            Some(home) if home != own => Err(PrimaryError::NotPrimary { home: home.clone() }),
            Some(_) if self.allows_auto_failover() => Ok(Self { auto_failover: Some(Box::new(auto)), ..self.clone() }),
            _ => Err(AutoFailoverError::Unprotected.into()),
        }
    }

    /// The record of a region that a majority has elected for `term`. The primary itself may be elected again, which is no move.
    /// `number` is that of the elected region.
    #[must_use]
    pub fn elected(&self, term: u64, election: ElectionResult, number: RegionId) -> Self {
        let home = Some(election.to.clone());
        let changed_ms = Some(election.at_ms);
        let is_move = home != self.home;
        let auto_failover = self.auto_failover.as_deref().map(|auto| match is_move {
            true => {
                AutoFailover { last_election: Some(election.clone()), ..auto.moved(&election.to, self.home.as_ref()) }
            }
            false => auto.clone(),
        });
        let is_lossless = self.auto_failover.as_ref().is_some_and(|auto| auto.settings.is_lossless());
        let after_move = |copies: LogCopies| copies.after_election((self.term, term), is_lossless, election.at_ms);
        Self {
            term,
            copies: if is_move { self.copies.map(after_move) } else { self.copies },
            former_copies: self.former_copies.clone(),
            writer: home.clone(),
            writer_number: Some(number),
            home,
            failed_over: self.failed_over || is_move,
            protected: self.protected,
            changed_ms,
            by: Some(ELECTED_BY.to_owned()),
            auto_failover: auto_failover.map(Box::new),
            ..Self::default()
        }
    }

    /// Checks that this region may make a planned change (I3).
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

    /// On the primary, the record that aborts an overdue switchover; `None` if there is none.
    pub fn abort_if_overdue(&self, own: &RegionName, number: RegionId, now_ms: u64) -> Option<Self> {
        let overdue = self.phase == PrimaryPhase::Leaving && self.until_ms.is_none_or(|until| until <= now_ms);
        if !overdue || self.home.as_ref() != Some(own) {
            return None;
        }
        let author = PrimaryAuthor { writer: own.clone(), writer_number: number, by: None, now_ms };
        self.apply(PrimaryTransition::Set { home: own.clone() }, None, author).ok()
    }

    /// Whether standby regions follow the deletions that `region` reports: it is the primary, or has just handed over to it.
    pub fn is_followed(&self, region: &RegionName, now_ms: u64) -> bool {
        const HANDOVER_MS: u64 = 60_000;
        let is_recent = self.changed_ms.is_some_and(|at| now_ms < at.saturating_add(HANDOVER_MS));
        self.home.as_ref() == Some(region) || (is_recent && !self.failed_over && self.writer.as_ref() == Some(region))
    }

    /// Which region serves consumers of a replicated subscription that connect to region `own`.
    pub fn consumers<'a>(&'a self, own: &RegionName) -> ServedBy<'a> {
        match (&self.home, self.phase) {
            (None, _) => ServedBy::Local,
            (Some(home), PrimaryPhase::Leaving) => ServedBy::Moving(home, self.to.as_ref()),
            (Some(home), PrimaryPhase::Settled) if home == own => ServedBy::Local,
            (Some(home), PrimaryPhase::Settled) => ServedBy::Remote(home),
        }
    }

    /// Which region serves producers that connect to region `own`.
    pub fn producers<'a>(&'a self, own: &RegionName) -> ServedBy<'a> {
        match self.publishers {
            Publishers::Everywhere => ServedBy::Local,
            Publishers::Home => self.consumers(own),
        }
    }
}
