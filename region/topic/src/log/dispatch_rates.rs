//! Dispatch rate limits of a topic and its subscriptions, including limits relative to the publish rate.
//!
//! A subscription uses the rate that the topic's policies set for its name, or else the common subscription rate. Limits apply to
//! all dispatch, whether or not a consumer has a backlog.
//!
//! **Out of scope**  Metering and waiting (`limits`, `tenancy`), replication rates (`link_rates`).

use crate::settings::TopicSettings;
use base::{Mono, OwnerId, untouched};
use context::limits::Limits;
use std::time::Duration;
use tenancy::{DispatchRate, PathRates, PublishRates};

/// How often a relative rate is recomputed.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// The last sample of the topic's publish rate.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PublishRateSample {
    rates: PublishRates,
    until: Option<Mono>,
}

impl PublishRateSample {
    /// The publish rate, resampled at most every [`SAMPLE_INTERVAL`].
    pub(crate) fn at(&mut self, now: Mono, meters: &super::meters::TopicMeters) -> PublishRates {
        if self.until.is_none_or(|until| until <= now) {
            let whole = |rate: f64| if rate > 0.0 { rate.ceil() as u64 } else { 0 };
            let messages = whole(meters.messages_in.rate(now));
            let bytes = whole(meters.bytes_in.rate(now));
            *self = Self { rates: PublishRates { messages, bytes }, until: Some(now + SAMPLE_INTERVAL) };
        }
        self.rates
    }
}

impl TopicSettings {
    /// The rate that policies give a subscription.
    pub(crate) fn rate_of_subscription(&self, name: &str) -> DispatchRate {
        let rates = &self.policies.rates;
        rates.dispatch_of_subscription.get(name).copied().unwrap_or(rates.subscription_dispatch)
    }

    /// Updates the topic's dispatch rate if it is relative to the publish rate.
    pub(crate) fn apply_relative_rate(&self, slot: OwnerId, published: PublishRates, limits: &mut Limits) {
        let rates = &self.policies.rates;
        if rates.topic_dispatch.relative_to_publish_rate {
            let topic = rates.topic_dispatch.rate_above(published);
            limits.set_dispatch(slot, PathRates { topic, ..rates.dispatch_path() });
        }
    }

    /// Whether any of the rates is relative to the publish rate.
    pub(crate) fn has_relative_rate(&self, of_subscription: DispatchRate) -> bool {
        of_subscription.relative_to_publish_rate || self.policies.rates.topic_dispatch.relative_to_publish_rate
    }
}

untouched!(PublishRateSample);
