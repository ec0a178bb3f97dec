//! A rate limit on webhook requests that their source refuses, by sender.
//!
//! It applies only while the relay is busy, because valid senders may share an address with a refused one. Accepted requests are
//! limited by the tenant's publish quotas instead.

use super::RelayError;
use axum::http::StatusCode;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::Instant;

const WINDOW: Duration = Duration::from_secs(1);
const REFUSALS_MAX: u32 = 50;
/// The relay is busy with this many requests in progress.
const BUSY_REQUESTS: usize = 32;

/// The peer's address, and that of its client if the peer is a proxy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Sender(Option<IpAddr>, Option<IpAddr>);

impl Sender {
    /// Only a peer in a private network counts as a proxy. It appends its client to `X-Forwarded-For`.
    pub(crate) fn new(peer: Option<IpAddr>, forwarded_for: Option<&str>) -> Self {
        let is_proxy = peer.is_some_and(|peer| match peer.to_canonical() {
            IpAddr::V4(peer) => peer.is_loopback() || peer.is_private(),
            IpAddr::V6(peer) => peer.is_loopback() || peer.is_unique_local(),
        });
        Self(peer, forwarded_for.filter(|_| is_proxy).and_then(|list| list.rsplit(',').next()?.trim().parse().ok()))
    }
}

/// The refusals of the current window.
#[derive(Debug, Default)]
pub(crate) struct Refusals {
    since: Option<Instant>,
    counts: BTreeMap<Sender, u32>,
}

impl Refusals {
    pub(crate) fn check(&mut self, sender: Sender, in_progress: usize, now: Instant) -> Result<(), RelayError> {
        if self.since.is_none_or(|since| since + WINDOW <= now) {
            *self = Self { since: Some(now), counts: BTreeMap::new() };
        }
        if in_progress < BUSY_REQUESTS || self.counts.get(&sender).is_none_or(|count| *count < REFUSALS_MAX) {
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
    fn only_a_refused_sender_is_throttled_for_a_second_and_while_the_relay_is_busy() {
        let mut refusals = Refusals::default();
        let now = Instant::now();
        let proxy = "10.0.0.1".parse().ok();
        let [refused, accepted] = ["192.0.2.2, 192.0.2.1", "192.0.2.2"].map(|list| Sender::new(proxy, Some(list)));
        for _ in 0..REFUSALS_MAX {
            assert!(refusals.check(refused, BUSY_REQUESTS, now).is_ok());
            refusals.record(refused, StatusCode::UNAUTHORIZED);
            refusals.record(accepted, StatusCode::OK);
        }
        assert!(refusals.check(refused, BUSY_REQUESTS, now).is_err());
        assert!(refusals.check(accepted, BUSY_REQUESTS, now).is_ok());
        assert!(refusals.check(refused, BUSY_REQUESTS - 1, now).is_ok());
        assert!(refusals.check(refused, BUSY_REQUESTS, now + WINDOW).is_ok());
    }

    #[test]
    fn a_public_peer_cannot_name_another_address() {
        let peer = "192.0.2.1".parse().ok();
        assert_eq!(Sender::new(peer, Some("192.0.2.2")), Sender::new(peer, None));
    }
}
