//! What is wrong with connections, said once each and never in floods.
//!
//! **Bounds**  In any [`WINDOW`] at most [`LINES_MAX`] lines, and the same reason once for each address.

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
    /// Connections of which nothing was said, since the last line.
    suppressed: u64,
}

/// What was said of late.
#[derive(Debug, Default)]
pub(crate) struct LogLimiter(Mutex<LogWindow>);

impl LogLimiter {
    /// Whether this one is to be said now; then how many were not since the last one.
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
        let (limiter, start) = (LogLimiter::default(), Mono(0));
        let address = |last: u8| IpAddr::from([10, 0, 0, last]);
        assert_eq!(limiter.should_log(start, address(1), "no TLS"), Some(0));
        assert_eq!(limiter.should_log(start, address(1), "no TLS"), None);
        assert_eq!(limiter.should_log(start, address(1), "an unknown authority"), Some(1), "the next mistake is news");
        assert_eq!(limiter.should_log(start, address(2), "no TLS"), Some(0));
        let flood = (3..=250).filter(|last| limiter.should_log(start, address(*last), "no TLS").is_some()).count();
        assert_eq!(flood, LINES_MAX - 3);
        assert_eq!(limiter.should_log(start + WINDOW, address(1), "no TLS"), Some(248 - flood as u64));
    }
}
