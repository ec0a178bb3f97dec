//! A rate limit on webhook requests that their source refuses, by sender address and tenant.
//!
//! Accepted requests are limited by the tenant's publish quotas instead.

use super::RelayError;
use axum::http::StatusCode;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::Instant;

const WINDOW: Duration = Duration::from_secs(1);
const REFUSALS_MAX: u32 = 50;

/// An address, and the account that it sends to.
pub(crate) type Sender = (Option<IpAddr>, String);

/// The refusals of the current window.
#[derive(Debug, Default)]
pub(crate) struct Refusals {
    since: Option<Instant>,
    counts: BTreeMap<Sender, u32>,
}

impl Refusals {
    pub(crate) fn check(&mut self, sender: &Sender, now: Instant) -> Result<(), RelayError> {
        if self.since.is_none_or(|since| since + WINDOW <= now) {
            *self = Self { since: Some(now), counts: BTreeMap::new() };
        }
        if self.counts.get(sender).is_none_or(|count| *count < REFUSALS_MAX) {
            return Ok(());
        }
        let reason = format!(
            "{REFUSALS_MAX} webhook requests from this address were refused in a second: check the URL and the secret"
        );
        Err((StatusCode::TOO_MANY_REQUESTS, reason))
    }

    pub(crate) fn record(&mut self, sender: Sender, status: StatusCode) {
        if matches!(status.as_u16(), 401 | 403 | 404) {
            *self.counts.entry(sender).or_default() += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refused_sender_is_throttled_and_only_for_a_second() {
        let (mut refusals, now) = (Refusals::default(), Instant::now());
        let [refused, accepted] = [1, 2].map(|last| (Some(IpAddr::from([127, 0, 0, last])), "acme".to_owned()));
        for _ in 0..REFUSALS_MAX {
            assert!(refusals.check(&refused, now).is_ok());
            refusals.record(refused.clone(), StatusCode::UNAUTHORIZED);
            refusals.record(accepted.clone(), StatusCode::OK);
        }
        assert!(refusals.check(&refused, now).is_err() && refusals.check(&accepted, now).is_ok());
        assert!(refusals.check(&refused, now + WINDOW).is_ok());
    }
}
