//! Rates over a sliding window, and points in time as text.

use base::Mono;
use std::time::Duration;

/// The window of every rate.
pub const RATE_WINDOW: Duration = Duration::from_secs(60);

/// How much happened per second during about the last [`RATE_WINDOW`].
///
/// Two counters stand for the window: the part of the previous window that still overlaps counts proportionally. Until
/// the first window is full the rate is that of the time since the first event, at least one second.
///
/// **Invariants**
/// - I1  `current` holds what was recorded at or after `start`, `previous` what was recorded in the window before it.
/// - I2  `previous` is 0 exactly during the first window after a silence.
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

    /// How much happened during the window that ends at `now`.
    pub fn count(&self, now: Mono) -> u64 {
        self.rolled(now).in_window(now).round() as u64
    }

    fn in_window(self, now: Mono) -> f64 {
        let overlap = (1.0 - now.since(self.start).as_secs_f64() / RATE_WINDOW.as_secs_f64()).max(0.0);
        self.current as f64 + self.previous as f64 * overlap
    }

    /// The same meter with its windows moved to where `now` is.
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

/// Unix milliseconds as `2026-01-02T03:04:05.678Z`.
pub fn iso_time(wall_ms: u64) -> String {
    let (days, ms_of_day) = (wall_ms / 86_400_000, wall_ms % 86_400_000);
    let (year, month, day) = civil_date(days);
    let (hours, minutes) = (ms_of_day / 3_600_000, ms_of_day / 60_000 % 60);
    let (seconds, ms) = (ms_of_day / 1000 % 60, ms_of_day % 1000);
    format!("{year:04}-{month:02}-{day:02}T{hours:02}:{minutes:02}:{seconds:02}.{ms:03}Z")
}

/// Year, month (1–12) and day (1–31) of a day counted from 1970-01-01.
fn civil_date(days_since_1970: u64) -> (u64, u64, u64) {
    const DAYS_PER_400_YEARS: u64 = 146_097;
    let mut year = 1970 + days_since_1970 / DAYS_PER_400_YEARS * 400;
    let mut rest = days_since_1970 % DAYS_PER_400_YEARS;
    while rest >= days_of_year(year) {
        rest -= days_of_year(year);
        year += 1;
    }
    let mut month = 1;
    while rest >= days_of_month(year, month) {
        rest -= days_of_month(year, month);
        month += 1;
    }
    (year, month, rest + 1)
}

fn is_leap(year: u64) -> bool {
    year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400))
}

fn days_of_year(year: u64) -> u64 {
    if is_leap(year) { 366 } else { 365 }
}

fn days_of_month(year: u64, month: u64) -> u64 {
    match month {
        2 if is_leap(year) => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}
