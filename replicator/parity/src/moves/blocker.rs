//! Conditions that block a move, each with a description and a remedy.

use super::Backlog;
use super::readiness::Obstacle;
use crate::humanize::{format_bytes, format_duration, pluralize};
use base::RegionName;
use std::fmt;

const OBSTACLES_SHOWN: usize = 5;

/// Why a move is rejected, or what it would lose.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MoveBlocker {
    /// The namespace is not replicated to the target region.
    NotReplicated { to: RegionName },
    /// The namespace has no other region.
    SingleRegion { primary: RegionName },
    /// A required region does not respond.
    Unreachable { region: RegionName, reason: String, is_primary: bool },
    /// Another operator is moving or has moved it elsewhere.
    ConcurrentMove { by: String, ago_ms: u64, primary: Option<RegionName>, to: Option<RegionName> },
    /// The old primary is still reachable.
    PrimaryAlive { primary: RegionName, to: RegionName, backlog: Backlog },
    /// The primary has lost its data, and serves nothing.
    PrimaryEmptied { primary: RegionName },
    /// Another region has more of its entries than the target region.
    Behind { to: RegionName, other: RegionName, topics: u64, first: String },
    /// Messages were delivered and are not acknowledged.
    Unacked { primary: RegionName, unacked: u64, waits_for: Vec<String> },
    /// The target region did not catch up in time.
    Undrained { primary: RegionName, to: RegionName, messages: u64, unsynced: u64 },
    /// Topics differ between the regions until an operator acts.
    Diverged { to: RegionName, topics: u64, first: String },
    /// The target region lacks state, or has state that was deleted. There is at least one obstacle.
    LeftBehind { obstacles: Vec<Obstacle> },
    /// The regions' data differs.
    Mismatch { what: String },
    /// A region rejected a request with this error text.
    Rejected { region: RegionName, reason: String },
}

impl MoveBlocker {
    /// Whether `--accept-loss` overrides it.
    pub fn is_loss(&self) -> bool {
        matches!(self, Self::PrimaryAlive { .. } | Self::Behind { .. } | Self::LeftBehind { .. })
    }

    /// What the operator can do.
    pub fn remedy(&self) -> String {
        match self {
            Self::NotReplicated { to } => {
                format!(
                    "replicate it there first: `meridian admin namespaces set-clusters` with {to} among the regions"
                )
            }
            Self::SingleRegion { primary } => {
                format!("replicate it first: `meridian admin namespaces set-clusters` with {primary} and others")
            }
            Self::Unreachable { region, is_primary: true, .. } => {
                format!(
                    "if {region} is lost, use `meridian geo failover`; if not, give its address with --region \
                     {region}=URL"
                )
            }
            Self::Unreachable { region, .. } => {
                format!("start {region}, or give its address with --region {region}=URL")
            }
            Self::ConcurrentMove { by, .. } => format!("coordinate with {by}, then run this again"),
            Self::PrimaryAlive { primary, .. } => format!(
                "use `meridian geo switchover`, which loses nothing; if {primary} must be abandoned although it \
                 responds, or has started on old or empty disks, add --accept-loss"
            ),
            Self::PrimaryEmptied { .. } => {
                "unless a standby is elected, run `meridian geo failover --to STANDBY --accept-loss`".to_owned()
            }
            Self::Behind { other, .. } => format!(
                "take over in {other}, or wait until it has sent the rest; --accept-loss proceeds without those \
                 messages until they arrive"
            ),
            Self::Unacked { .. } => "give consumers more time with --pause SECONDS, or add --redeliver: these messages are then \
                redelivered in the new primary region. A consumer that publishes before it acknowledges needs --redeliver, \
                because publishing pauses"
                .to_owned(),
            Self::Undrained { primary, .. } => {
                format!(
                    "check the lag with `meridian geo status` in {primary}, and run this again when it has caught up"
                )
            }
            Self::Diverged { .. } => {
                "apply that remedy, then run this again; `meridian geo status` lists diverged topics".to_owned()
            }
            Self::LeftBehind { obstacles } => {
                let first = obstacles.first().map_or("", |obstacle| &obstacle.remedy);
                format!("{first}. `meridian geo check` lists every obstacle, and --accept-loss moves despite them")
            }
            Self::Mismatch { .. } => {
                "see `meridian geo verify` for all differences and what to do about each".to_owned()
            }
            Self::Rejected { .. } => "fix that error, then run this again".to_owned(),
        }
    }
}

fn describe_role(by: &str) -> String {
    if by.is_empty() { "an unauthenticated client".to_owned() } else { format!("role {by}") }
}

impl fmt::Display for MoveBlocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotReplicated { to } => write!(f, "it is not replicated to region {to}"),
            Self::SingleRegion { primary } => write!(f, "it is not replicated: only region {primary} has it"),
            Self::Unreachable { region, reason, is_primary: true } => {
                write!(f, "its primary region {region} does not answer: {reason}")
            }
            Self::Unreachable { region, reason, .. } => write!(f, "region {region} does not answer: {reason}"),
            Self::ConcurrentMove { by, ago_ms, primary, to } => {
                let by = describe_role(by);
                let ago = format_duration(*ago_ms);
                let name = |region: &Option<RegionName>| {
                    region.as_ref().map_or_else(|| "nowhere".to_owned(), |r| r.to_string())
                };
                match to {
                    Some(to) => write!(f, "{by} began to move it from {} to {to} {ago} ago", name(primary)),
                    None => write!(f, "{by} has moved it to {} {ago} ago", name(primary)),
                }
            }
            Self::PrimaryEmptied { primary } => {
                write!(f, "its primary region {primary} has started on old or empty disks, and does not serve it")
            }
            Self::PrimaryAlive { primary, to, backlog } => {
                write!(f, "its primary region {primary} is still reachable")?;
                match backlog.messages {
                    0 => Ok(()),
                    messages => {
                        write!(
                            f,
                            ", and has {} ({}) that {to} lacks",
                            pluralize(messages, "message"),
                            format_bytes(backlog.bytes)
                        )
                    }
                }
            }
            Self::Behind { to, other, topics, first } => {
                write!(f, "region {to} is behind region {other} in {}, first {first}", pluralize(*topics, "topic"))
            }
            Self::Unacked { primary, unacked: 0, waits_for } => {
                write!(f, "region {primary} did not drain in time")?;
                waits_for.iter().take(3).try_for_each(|line| write!(f, "\n    {line}"))
            }
            Self::Unacked { primary, unacked, waits_for } => {
                write!(f, "{} delivered in {primary} and not acknowledged in time", pluralize(*unacked, "message"))?;
                waits_for.iter().take(3).try_for_each(|line| write!(f, "\n    {line}"))
            }
            Self::Undrained { primary, to, messages, unsynced } => write!(
                f,
                "region {to} still lacks {} and the {} of {primary}",
                pluralize(*messages, "message"),
                super::switchover::describe_acks(*unsynced)
            ),
            Self::Diverged { to, topics, first } => {
                write!(f, "{} would not be the same in region {to}, first {first}", pluralize(*topics, "topic"))
            }
            Self::LeftBehind { obstacles } => {
                let shown: Vec<String> = obstacles.iter().take(OBSTACLES_SHOWN).map(Obstacle::to_string).collect();
                f.write_str(&shown.join("\n    "))?;
                match obstacles.len() - shown.len() {
                    0 => Ok(()),
                    more => write!(f, "\n    and {more} more"),
                }
            }
            Self::Mismatch { what } => write!(f, "the regions differ: {what}"),
            Self::Rejected { region, reason } => write!(f, "region {region} rejected the request: {reason}"),
        }
    }
}
