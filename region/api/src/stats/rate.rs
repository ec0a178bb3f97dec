//! Sliding-window rates, and timestamp formatting.

use base::Mono;
use chrono::{DateTime, SecondsFormat, Utc};
use std::time::Duration;

/// The window of every rate.
pub const RATE_WINDOW: Duration = Duration::from_secs(60);

/// A per-second rate over about the last [`RATE_WINDOW`].
///
/// Two counters approximate the window: the part of the previous window that still overlaps counts proportionally. Until the
/// first window is full, the rate covers the time since the first event, at least one second.
///
/// **Invariants**
/// - I1  `current` holds what was recorded at or after `start`, `previous` what was recorded in the window before it.
/// - I2  `previous` is 0 exactly during the first window after an idle period.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct RateMeter {
    start: Mono,
    current: u64,
    previous: u64,
}

impl RateMeter {
    pub fn new() -> Self {
        Self::default()
    }

    /// Counts `amount` at `now`.
    pub fn record(&mut self, now: Mono, amount: u64) {
        *self = self.rolled(now);
        self.current = self.current.saturating_add(amount);
    }

    /// The rate per second at `now`.
    pub fn rate(&self, now: Mono) -> f64 {
        let this = self.rolled(now);
        let seconds = if this.previous == 0 { now.since(this.start) } else { RATE_WINDOW }; // I2
        this.in_window(now) / seconds.as_secs_f64().max(1.0)
    }

    /// The total of the window that ends at `now`.
    pub fn count(&self, now: Mono) -> u64 {
        self.rolled(now).in_window(now).round() as u64
    }

    fn in_window(self, now: Mono) -> f64 {
        let overlap = (1.0 - now.since(self.start).as_secs_f64() / RATE_WINDOW.as_secs_f64()).max(0.0);
        self.current as f64 + self.previous as f64 * overlap
    }

    /// This meter with its windows advanced to `now`.
    fn rolled(self, now: Mono) -> Self {
        let elapsed = now.since(self.start);
        if elapsed < RATE_WINDOW && (self.current > 0 || self.previous > 0) {
            self
        } else if elapsed < RATE_WINDOW * 2 && self.current > 0 {
            Self { start: self.start + RATE_WINDOW, current: 0, previous: self.current }
        } else {
            Self { start: now, current: 0, previous: 0 }
        }
    }
}

/// Unix milliseconds as `2026-01-02T03:04:05.678Z`. A time after the year 262142 is shown as the end of that year.
pub fn iso_time(wall_ms: u64) -> String {
    let time = i64::try_from(wall_ms).ok().and_then(DateTime::from_timestamp_millis);
    time.unwrap_or(DateTime::<Utc>::MAX_UTC).to_rfc3339_opts(SecondsFormat::Millis, true)
}
