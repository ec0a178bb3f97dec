//! How much a topic sends to consumers: its own rate, that of each subscription, and rates that follow what it takes in.
//!
//! **What**  A subscription has the rate that the topic's policies give it by name, else the one of all subscriptions. Rates hold for
//! everything that is sent, whether a consumer is behind or not.
//!
//! **Not here**  Counting and waiting (`limits`, `tenancy`), sending to other regions (`link_rates`).

use crate::limits::Limits;
use crate::topic::settings::TopicSettings;
use base::{Mono, OwnerId, SubscriptionName};
use std::time::Duration;
use tenancy::{DispatchRate, PathRates, PublishRates};

/// How long a rate that follows another one stays as it is.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// What the topic took in per second when somebody asked last.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PublishRateSample {
    rates: PublishRates,
    until: Option<Mono>,
}

impl PublishRateSample {
    /// Looks anew at most every [`SAMPLE_INTERVAL`].
    pub(super) fn at(&mut self, now: Mono, meters: &super::meters::TopicMeters) -> PublishRates {
        if self.until.is_none_or(|until| until <= now) {
            let whole = |rate: f64| if rate > 0.0 { rate.ceil() as u64 } else { 0 };
            let (messages, bytes) = (whole(meters.messages_in.rate(now)), whole(meters.bytes_in.rate(now)));
            *self = Self { rates: PublishRates { messages, bytes }, until: Some(now + SAMPLE_INTERVAL) };
        }
        self.rates
    }
}

impl TopicSettings {
    /// The rate that policies give a subscription.
    pub(super) fn rate_of_subscription(&self, name: &SubscriptionName) -> DispatchRate {
        let rates = &self.policies.rates;
        rates.dispatch_of_subscription.get(name.as_str()).copied().unwrap_or(rates.subscription_dispatch)
    }

    /// Lets the topic's own dispatch rate follow what is published, where it is to.
    pub(super) fn apply_relative_rate(&self, slot: OwnerId, published: PublishRates, limits: &mut Limits) {
        let rates = &self.policies.rates;
        if rates.topic_dispatch.relative_to_publish_rate {
            let topic = rates.topic_dispatch.rate_above(published);
            limits.set_dispatch(slot, PathRates { topic, ..rates.dispatch_path() });
        }
    }

    /// Whether any of the rates follows what is published.
    pub(super) fn has_relative_rate(&self, of_subscription: DispatchRate) -> bool {
        of_subscription.relative_to_publish_rate || self.policies.rates.topic_dispatch.relative_to_publish_rate
    }
}
