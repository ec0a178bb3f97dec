//! A standby's part in an automatic failover, as an input of its verdict.

use super::{Obstacle, Severity, StateKind};
use base::RegionName;
use serde::{Deserialize, Serialize};
use tenancy::{AutoFailover, AutoFailoverState, Standby};

/// How the voters would respond if a standby campaigned now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "result", rename_all = "lowercase")]
pub enum RehearsalResult {
    Passed,
    Failed {
        reason: String,
    },
    /// The majority depends on voters of an older version, which cannot rehearse.
    #[serde(other)]
    Inconclusive,
}

/// What a region knows of a standby's part in an automatic failover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Candidate {
    pub failover: AutoFailoverState,
    pub is_voter: bool,
    /// Its state in the primary record.
    pub state: Option<Standby>,
    /// The primary has no connection to it. Only the primary knows that.
    pub is_disconnected: bool,
    pub rehearsal: Option<RehearsalResult>,
}

impl Candidate {
    /// What the primary record alone says.
    pub fn of(auto: &AutoFailover, standby: &RegionName) -> Self {
        Self {
            failover: auto.state,
            is_voter: auto.settings.voters.contains(standby),
            state: auto.standbys.get(standby).cloned(),
            is_disconnected: false,
            rehearsal: None,
        }
    }

    pub(crate) fn is_paused(&self) -> bool {
        matches!(self.failover, AutoFailoverState::Pausing | AutoFailoverState::Paused)
    }

    /// Why it would not be elected. An operator's own choice is only a notice.
    pub(crate) fn obstacle(&self) -> Option<Obstacle> {
        let obstacle = |severity, what: &str, remedy: &str| {
            Obstacle::new(StateKind::Failover, severity, what.to_owned(), remedy.to_owned())
        };
        if self.is_paused() {
            let remedy = "run `meridian geo resume-failover`";
            return Some(obstacle(Severity::Notice, "the automatic failover is paused", remedy));
        }
        if !self.is_voter {
            let remedy = "run `meridian geo protect --auto-failover` again";
            return Some(obstacle(Severity::Notice, "it is no voter", remedy));
        }

        let catch_up = "it becomes eligible when it has caught up. `meridian geo status` names the topics that lag, and \
                        `meridian geo check` those that need a repair";
        if let Some(Standby::Barred { reason }) = &self.state {
            return Some(obstacle(Severity::Outage, reason, catch_up));
        }
        if self.failover == AutoFailoverState::Starting {
            let what = "no majority of the voters has confirmed the primary region yet";
            return Some(obstacle(Severity::Outage, what, "start or reconnect the voters").resolving_if(true));
        }
        let unqualified = match &self.state {
            Some(state) => state.reason(),
            None => Some("it has not caught up with this primary region yet"),
        };
        if let Some(reason) = unqualified {
            return Some(obstacle(Severity::Outage, reason, catch_up).resolving_if(true));
        }

        if self.is_disconnected {
            let what = "the primary region is not connected to it";
            return Some(obstacle(Severity::Outage, what, "start or reconnect it").resolving_if(true));
        }
        let Some(RehearsalResult::Failed { reason }) = &self.rehearsal else { return None };
        let what = format!("no majority voted for it in a rehearsal: {reason}");
        let remedy = "start those voters, and connect them to the standby. If they are connected, run `meridian geo \
                      pause-failover` and `resume-failover`";
        Some(obstacle(Severity::Outage, &what, remedy))
    }
}
