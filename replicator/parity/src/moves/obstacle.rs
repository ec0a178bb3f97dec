//! What stands in the way of a move: what it is, the rule, and what helps.

use super::Behind;
use crate::words::{count, size, span};
use base::RegionName;
use std::fmt;

/// Why a namespace stays where it is, or what a move would cost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// The namespace is not replicated to where it should go.
    NotReplicated { to: RegionName },
    /// No other region has anything of it.
    Alone { home: RegionName },
    /// A region that is needed does not answer.
    Silent { region: RegionName, why: String, is_home: bool },
    /// Somebody else moves it elsewhere.
    Taken { by: String, ago_ms: u64, home: Option<RegionName>, to: Option<RegionName> },
    /// The old home is not lost.
    Alive { home: RegionName, to: RegionName, lacks: Behind },
    /// Another region has more of it than the one that should take over.
    Behind { to: RegionName, other: RegionName, topics: u64, first: String },
    /// Messages were delivered and are not acknowledged.
    Unacked { home: RegionName, unacked: u64, waits_for: Vec<String> },
    /// The other region does not have everything in time.
    Undrained { home: RegionName, to: RegionName, messages: u64, untold: u64 },
    /// Topics differ between the regions until an operator acts.
    Diverged { to: RegionName, topics: u64, first: String },
    /// The regions do not hold the same.
    Unequal { what: String },
    /// A region refused, in its words.
    Refused { region: RegionName, why: String },
}

impl Obstacle {
    /// Whether `--accept-loss` passes over it.
    pub fn is_loss(&self) -> bool {
        matches!(self, Self::Alive { .. } | Self::Behind { .. })
    }

    /// What helps.
    pub fn remedy(&self) -> String {
        match self {
            Self::NotReplicated { to } => {
                format!(
                    "let it be replicated there first: `meridian admin namespaces set-clusters` with {to} among the regions"
                )
            }
            Self::Alone { home } => {
                format!("let it be replicated first: `meridian admin namespaces set-clusters` with {home} and others")
            }
            Self::Silent { region, is_home: true, .. } => {
                format!(
                    "if {region} is lost, use `meridian geo failover`; if not, say where it answers with --region {region}=URL"
                )
            }
            Self::Silent { region, .. } => {
                format!("start {region}, or say where it answers with --region {region}=URL")
            }
            Self::Taken { by, .. } => format!("agree with {by}, then run this again"),
            Self::Alive { home, .. } => format!(
                "use `meridian geo switchover`, which loses nothing; if {home} must be given up although it answers, add --accept-loss"
            ),
            Self::Behind { other, .. } => format!(
                "take over in {other}, or wait until it has sent the rest; --accept-loss goes on without that until it comes"
            ),
            Self::Unacked { .. } => {
                "give consumers more time with --pause SECONDS, or add --redeliver: these messages are then \
                                     delivered again in the new home"
                    .to_owned()
            }
            Self::Undrained { home, .. } => {
                format!(
                    "see what lags with `meridian geo status`, asked in {home}, and run this again when it has caught up"
                )
            }
            Self::Diverged { .. } => {
                "apply that remedy, then run this again; `meridian geo status` lists diverged topics".to_owned()
            }
            Self::Unequal { .. } => {
                "see `meridian geo verify` for all differences and what to do about each".to_owned()
            }
            Self::Refused { .. } => "do what it says, then run this again".to_owned(),
        }
    }
}

fn whom(by: &str) -> String {
    if by.is_empty() { "somebody without a login".to_owned() } else { format!("role {by}") }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotReplicated { to } => write!(f, "it is not replicated to region {to}, which has nothing of it"),
            Self::Alone { home } => write!(f, "it is replicated nowhere: only region {home} has it"),
            Self::Silent { region, why, is_home: true } => {
                write!(f, "its home, region {region}, does not answer: {why}")
            }
            Self::Silent { region, why, .. } => write!(f, "region {region} does not answer: {why}"),
            Self::Taken { by, ago_ms, home, to } => {
                let (by, ago) = (whom(by), span(*ago_ms));
                let name = |region: &Option<RegionName>| {
                    region.as_ref().map_or_else(|| "nowhere".to_owned(), |r| r.to_string())
                };
                match to {
                    Some(to) => write!(f, "{by} began to move it from {} to {to} {ago} ago", name(home)),
                    None => write!(f, "{by} has moved it to {} {ago} ago", name(home)),
                }
            }
            Self::Alive { home, to, lacks } => {
                write!(f, "its home, region {home}, is not lost: it answers")?;
                match lacks.messages {
                    0 => Ok(()),
                    messages => {
                        write!(f, ", and has {} ({}) that {to} lacks", count(messages, "message"), size(lacks.bytes))
                    }
                }
            }
            Self::Behind { to, other, topics, first } => {
                write!(f, "region {to} lacks what region {other} has of {}, first {first}", count(*topics, "topic"))
            }
            Self::Unacked { home, unacked: 0, waits_for } => {
                write!(f, "region {home} has not ended in time what was under way")?;
                waits_for.iter().take(3).try_for_each(|line| write!(f, "\n    {line}"))
            }
            Self::Unacked { home, unacked, waits_for } => {
                write!(f, "{} delivered in {home} and not acknowledged in time", count(*unacked, "message"))?;
                waits_for.iter().take(3).try_for_each(|line| write!(f, "\n    {line}"))
            }
            Self::Undrained { home, to, messages, untold } => write!(
                f,
                "region {to} still lacks {} and the {} of {home}",
                count(*messages, "message"),
                super::leaving::told(*untold)
            ),
            Self::Diverged { to, topics, first } => {
                write!(f, "{} would not be the same in region {to}, first {first}", count(*topics, "topic"))
            }
            Self::Unequal { what } => write!(f, "the regions do not hold the same: {what}"),
            Self::Refused { region, why } => write!(f, "region {region} says: {why}"),
        }
    }
}
