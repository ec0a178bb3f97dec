//! A subscription's own dispatch rate limiter, allocated only while it has a rate limit.

use base::Mono;
use tenancy::{Rate, RateLimiter};

/// Holds the limiter between calls.
#[derive(Debug, Default)]
pub struct LimiterSlot {
    limiter: Option<Box<RateLimiter>>,
}

impl LimiterSlot {
    /// Takes out the limiter, configured for `rate`, to borrow it alongside the subscription. See [`Self::restore`].
    pub fn take(&mut self, now: Mono, rate: Rate) -> Option<Box<RateLimiter>> {
        let own = self.limiter.take();
        if rate.is_none() {
            return None;
        }
        let mut limiter = own.unwrap_or_else(|| Box::new(RateLimiter::new(now, rate)));
        limiter.reconfigure(now, rate);
        Some(limiter)
    }

    /// Whether the rate is used up at this time.
    pub fn is_throttled(&self, now: Mono) -> bool {
        self.limiter.as_ref().is_some_and(|limiter| limiter.wait_until(now) > now)
    }

    pub fn restore(&mut self, limiter: Option<Box<RateLimiter>>) {
        self.limiter = limiter;
    }
}
