//! Late messages: those that a region has stored and its new primary lacked (ADR 0065).

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Why a late message waits for an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum HoldReason {
    Input,
    Superseded,
    Repeated,
    Incomplete,
    Unconfirmed,
    Policy,
    Terminated,
    Untracked,
    Restricted,
    Lost,
    Exclusive,
}

impl HoldReason {
    /// In the order of their stored numbers, from 1.
    pub const ALL: [Self; 11] = [
        Self::Input,
        Self::Superseded,
        Self::Repeated,
        Self::Incomplete,
        Self::Unconfirmed,
        Self::Policy,
        Self::Terminated,
        Self::Untracked,
        Self::Restricted,
        Self::Lost,
        Self::Exclusive,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::Input => "input",
            Self::Superseded => "superseded",
            Self::Repeated => "repeated",
            Self::Incomplete => "incomplete",
            Self::Unconfirmed => "unconfirmed",
            Self::Policy => "policy",
            Self::Terminated => "terminated",
            Self::Untracked => "untracked",
            Self::Restricted => "restricted",
            Self::Lost => "lost",
            Self::Exclusive => "exclusive",
        }
    }

    pub fn explanation(self) -> &'static str {
        match self {
            Self::Input => "its transaction may have acknowledged input, which the new primary has delivered again",
            Self::Superseded => "its key has, or may have had, a newer value; other keys of its batch are published",
            Self::Repeated => "its producer may have sent it again to the new primary",
            Self::Incomplete => "some chunks of the message are missing",
            Self::Unconfirmed => "the failover lost nothing that was confirmed, so its producer got no receipt",
            Self::Policy => "the namespace holds all late messages",
            Self::Terminated => "the topic is terminated",
            Self::Untracked => {
                "the topic cannot record more late messages of this failover, so it may publish one twice"
            }
            Self::Exclusive => "a producer has exclusive access to the topic",
            Self::Lost => "the primary region had lost it before the conversion; consumers may have received it",
            Self::Restricted => "its producer has kept it from the primary region; publish it after a switchover here",
        }
    }
}

/// An operation on the late messages that this region holds for a topic. Without a reason, it applies to all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "do", content = "reason", rename_all = "lowercase")]
pub enum LateOp {
    List,
    Publish(Option<HoldReason>),
    Drop(Option<HoldReason>),
}

/// The held messages with one reason.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct HeldMessages {
    pub messages: u64,
    pub bytes: u64,
    /// When they were first stored, in Unix milliseconds.
    pub oldest_ms: u64,
    pub newest_ms: u64,
}

/// The reply to a [`LateOp`], as of its end.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct LateStatus {
    /// Some messages are still on their way to the primary.
    pub is_publishing: bool,
    pub held: BTreeMap<HoldReason, HeldMessages>,
    /// The messages that the operation has published or dropped.
    pub removed: u64,
}
