//! Counters of messages dropped on non-persistent topics, by reason.
//!
//! A message counts once per subscription that missed it: for the subscription, the publisher and the topic. A message to a topic
//! without subscriptions counts once.

use crate::stats::RateMeter;
use base::Mono;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Why a message was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DropReason {
    /// The topic has no subscription.
    NoSubscription,
    /// No consumer of the subscription serves the message's key.
    NoConsumer,
    /// The eligible consumers have no permits.
    NoPermits,
    /// The eligible consumer reads too slowly, and its connection's buffer is full.
    ConnectionFull,
    /// A remote region is unreachable, or the link to it is congested.
    Region,
}

impl DropReason {
    pub const ALL: [Self; 5] =
        [Self::NoSubscription, Self::NoConsumer, Self::NoPermits, Self::ConnectionFull, Self::Region];

    /// The label in stats and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::NoSubscription => "noSubscription",
            Self::NoConsumer => "noConsumer",
            Self::NoPermits => "noPermits",
            Self::ConnectionFull => "connectionFull",
            Self::Region => "region",
        }
    }
}

/// Dropped message counts in the stats of a topic, subscription or publisher.
///
/// `msgDropRate` has no default, so that the stats of a persistent topic, which lack it, deserialise without this part.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DropStats {
    /// Messages per second; Pulsar's key.
    pub msg_drop_rate: f64,
    /// Messages since the topic was loaded. A Meridian extension, like the next field.
    #[serde(default)]
    pub msg_drop_counter: u64,
    /// The count by [`DropReason::name`]; reasons that never occurred are omitted.
    #[serde(default)]
    pub msg_drop_reasons: BTreeMap<String, u64>,
}

impl DropStats {
    /// Adds the counts of another partition.
    pub(crate) fn add(&mut self, other: &Self) {
        self.msg_drop_rate += other.msg_drop_rate;
        self.msg_drop_counter += other.msg_drop_counter;
        for (reason, count) in &other.msg_drop_reasons {
            *self.msg_drop_reasons.entry(reason.clone()).or_default() += count;
        }
    }

    /// Like `add`, where either side may be absent.
    pub(crate) fn add_optional(sum: &mut Option<Self>, other: Option<&Self>) {
        if let Some(other) = other {
            sum.get_or_insert_default().add(other);
        }
    }
}

/// Counts dropped messages.
#[derive(Clone, Debug, Default)]
pub struct DropCounters {
    pub rate: RateMeter,
    pub by_reason: [u64; DropReason::ALL.len()],
}

impl DropCounters {
    pub fn record(&mut self, now: Mono, reason: DropReason, messages: u32) {
        self.rate.record(now, u64::from(messages));
        self.by_reason[reason as usize] += u64::from(messages);
    }

    pub fn rate(&self, now: Mono) -> f64 {
        self.rate.rate(now)
    }

    /// In the order of [`DropReason::ALL`].
    pub fn by_reason(&self) -> [u64; DropReason::ALL.len()] {
        self.by_reason
    }

    pub fn stats(&self, now: Mono) -> DropStats {
        let counts = DropReason::ALL.into_iter().zip(self.by_reason).filter(|(_, count)| *count > 0);
        DropStats {
            msg_drop_rate: self.rate.rate(now),
            msg_drop_counter: self.by_reason.iter().sum(),
            msg_drop_reasons: counts.map(|(reason, count)| (reason.name().to_owned(), count)).collect(),
        }
    }
}
