//! Deduplication and rate limiting of connection error logs.
//!
//! **Bounds**  At most [`LINES_MAX`] lines per [`WINDOW`], and each reason once per address.

use base::Mono;
use std::net::IpAddr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

const WINDOW: Duration = Duration::from_secs(10);
const LINES_MAX: usize = 20;

#[derive(Debug, Default)]
struct LogWindow {
    since: Option<Mono>,
    lines: Vec<(IpAddr, String)>,
    /// Errors suppressed since the last logged line.
    suppressed: u64,
}

/// Tracks recently logged connection errors.
#[derive(Debug, Default)]
pub(crate) struct LogLimiter(Mutex<LogWindow>);

impl LogLimiter {
    /// If this error should be logged, returns the number of errors suppressed since the last line.
    pub(crate) fn should_log(&self, now: Mono, address: IpAddr, reason: &str) -> Option<u64> {
        let mut window = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if window.since.is_none_or(|since| now.since(since) >= WINDOW) {
            window.since = Some(now);
            window.lines.clear();
        }
        let is_known = window
            .lines
            .iter()
            .any(|(logged_address, logged_reason)| *logged_address == address && logged_reason == reason);
        if is_known || window.lines.len() >= LINES_MAX {
            window.suppressed += 1;
            return None;
        }
        window.lines.push((address, reason.to_owned()));
        Some(std::mem::take(&mut window.suppressed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_is_logged_once_per_address_and_floods_are_limited() {
        let limiter = LogLimiter::default();
        let start = Mono(0);
        let address = |last: u8| IpAddr::from([10, 0, 0, last]);
        assert_eq!(limiter.should_log(start, address(1), "no TLS"), Some(0));
        assert_eq!(limiter.should_log(start, address(1), "no TLS"), None);
        assert_eq!(
            limiter.should_log(start, address(1), "an unknown authority"),
            Some(1),
            "a different reason is logged"
        );
        assert_eq!(limiter.should_log(start, address(2), "no TLS"), Some(0));
        let flood = (3..=250).filter(|last| limiter.should_log(start, address(*last), "no TLS").is_some()).count();
        assert_eq!(flood, LINES_MAX - 3);
        assert_eq!(limiter.should_log(start + WINDOW, address(1), "no TLS"), Some(248 - flood as u64));
    }
}
