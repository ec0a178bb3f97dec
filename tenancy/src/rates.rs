//! Rate policies, and the limiter's [`Rate`] that they convert to.
//!
//! Pulsar's rate objects: 0, any negative number or an absent value means no limit.

use crate::lenient;
use serde::{Deserialize, Serialize};

/// What a limiter enforces: at most so much per second; `None` is no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rate {
    /// Messages per `period_s`; at least 1.
    pub messages: Option<u64>,
    /// Bytes per `period_s`; at least 1.
    pub bytes: Option<u64>,
    /// The period of both limits, in seconds; 0 counts as 1.
    pub period_s: u32,
}

impl Rate {
    /// No limit.
    pub const NONE: Self = Self { messages: None, bytes: None, period_s: 1 };

    /// `messages` per second; 0 is no limit.
    pub fn messages_per_s(messages: u64) -> Self {
        Self { messages: Some(messages).filter(|count| *count > 0), ..Self::NONE }
    }

    /// `bytes` per second; 0 is no limit.
    pub fn bytes_per_s(bytes: u64) -> Self {
        Self { bytes: Some(bytes).filter(|count| *count > 0), ..Self::NONE }
    }

    /// The lower of each limit, over the longer period.
    pub fn stricter(self, other: Self) -> Self {
        let period_s = self.period_s.max(other.period_s).max(1);
        let lower = |limit: fn(Self) -> Option<u64>| {
            let scaled =
                |rate: Self| Some(limit(rate)?.saturating_mul(period_s.into()) / u64::from(rate.period_s.max(1)));
            [self, other].into_iter().filter_map(scaled).min()
        };
        Self { messages: lower(|rate| rate.messages), bytes: lower(|rate| rate.bytes), period_s }
    }

    /// Whether nothing is limited.
    pub fn is_none(self) -> bool {
        self.messages.is_none() && self.bytes.is_none()
    }
}

fn limit(value: i64) -> Option<u64> {
    u64::try_from(value).ok().filter(|limit| *limit > 0)
}

/// How much producers may publish.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PublishRate {
    #[serde(deserialize_with = "lenient::number_or_unset")]
    pub publish_throttling_rate_in_msg: i32,
    #[serde(deserialize_with = "lenient::number_or_unset")]
    pub publish_throttling_rate_in_byte: i64,
}

impl Default for PublishRate {
    fn default() -> Self {
        Self { publish_throttling_rate_in_msg: -1, publish_throttling_rate_in_byte: -1 }
    }
}

impl PublishRate {
    pub fn rate(self) -> Rate {
        Rate {
            messages: limit(i64::from(self.publish_throttling_rate_in_msg)),
            bytes: limit(self.publish_throttling_rate_in_byte),
            period_s: 1,
        }
    }
}

/// How much is delivered to consumers or to another region.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct DispatchRate {
    #[serde(deserialize_with = "lenient::number_or_unset")]
    pub dispatch_throttling_rate_in_msg: i32,
    #[serde(deserialize_with = "lenient::number_or_unset")]
    pub dispatch_throttling_rate_in_byte: i64,
    /// Whether the limits are added to the topic's publish rate.
    #[serde(deserialize_with = "lenient::flag")]
    pub relative_to_publish_rate: bool,
    #[serde(deserialize_with = "lenient::number")]
    pub rate_period_in_second: i32,
}

impl Default for DispatchRate {
    fn default() -> Self {
        Self {
            dispatch_throttling_rate_in_msg: -1,
            dispatch_throttling_rate_in_byte: -1,
            relative_to_publish_rate: false,
            rate_period_in_second: 1,
        }
    }
}

/// A topic's measured publish rate, per second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PublishRates {
    pub messages: u64,
    pub bytes: u64,
}

impl DispatchRate {
    /// The limit for a topic with this publish rate, which is added if `relative_to_publish_rate` is set. Unlimited dimensions
    /// stay unlimited.
    pub fn rate_above(self, published: PublishRates) -> Rate {
        let rate = self.rate();
        let published = if self.relative_to_publish_rate { published } else { PublishRates::default() };
        let above = |limit: u64, per_s: u64| limit.saturating_add(per_s.saturating_mul(u64::from(rate.period_s)));
        Rate {
            messages: rate.messages.map(|limit| above(limit, published.messages)),
            bytes: rate.bytes.map(|limit| above(limit, published.bytes)),
            period_s: rate.period_s,
        }
    }

    /// The absolute part of the limit; [`Self::rate_above`] adds the publish rate.
    pub fn rate(self) -> Rate {
        Rate {
            messages: limit(i64::from(self.dispatch_throttling_rate_in_msg)),
            bytes: limit(self.dispatch_throttling_rate_in_byte),
            period_s: u32::try_from(self.rate_period_in_second).unwrap_or(1).max(1),
        }
    }
}

/// How often one consumer may subscribe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SubscribeRate {
    #[serde(deserialize_with = "lenient::number_or_unset")]
    pub subscribe_throttling_rate_per_consumer: i32,
    #[serde(deserialize_with = "lenient::number")]
    pub rate_period_in_second: i32,
}

impl Default for SubscribeRate {
    fn default() -> Self {
        Self { subscribe_throttling_rate_per_consumer: -1, rate_period_in_second: 30 }
    }
}

impl SubscribeRate {
    /// Counts subscribe commands as messages.
    pub fn rate(self) -> Rate {
        Rate {
            messages: limit(i64::from(self.subscribe_throttling_rate_per_consumer)),
            bytes: None,
            period_s: u32::try_from(self.rate_period_in_second).unwrap_or(30).max(1),
        }
    }
}
