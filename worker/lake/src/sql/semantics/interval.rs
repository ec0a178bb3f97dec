//! PostgreSQL's `interval`: its text, its arithmetic and its order.

use crate::sql::error::{invalid_input, out_of_range};
use datafusion::arrow::datatypes::IntervalMonthDayNano;
use datafusion::error::Result;
use std::fmt;

pub(super) const SECOND: i64 = 1_000_000;
pub(super) const MINUTE: i64 = 60 * SECOND;
pub(super) const HOUR: i64 = 60 * MINUTE;
pub(super) const DAY: i64 = 24 * HOUR;
pub(super) const MONTH_DAYS: i64 = 30;

/// The spellings of each unit, with the standard one first.
const UNITS: [(&str, Interval); 13] = [
    ("microsecond microseconds us usec usecs", Interval::new(0, 0, 1)),
    ("millisecond milliseconds ms msec msecs", Interval::new(0, 0, 1000)),
    ("second seconds s sec secs", Interval::new(0, 0, SECOND)),
    ("minute minutes m min mins", Interval::new(0, 0, MINUTE)),
    ("hour hours h hr hrs", Interval::new(0, 0, HOUR)),
    ("day days d", Interval::new(0, 1, 0)),
    ("week weeks w", Interval::new(0, 7, 0)),
    ("month months mon mons", Interval::new(1, 0, 0)),
    ("quarter qtr", Interval::new(3, 0, 0)),
    ("year years y yr yrs", Interval::new(12, 0, 0)),
    ("decade decades dec decs", Interval::new(120, 0, 0)),
    ("century centuries c cent", Interval::new(1200, 0, 0)),
    ("millennium millennia mil mils", Interval::new(12_000, 0, 0)),
];

/// The standard name and the length of a unit.
pub(super) fn unit(name: &str) -> Option<(&'static str, Interval)> {
    let (names, length) =
        UNITS.iter().find(|(names, _)| names.split(' ').any(|known| known.eq_ignore_ascii_case(name)))?;
    Some((names.split(' ').next()?, *length))
}

/// The arithmetic saturates, and [`Interval::to_arrow`] reports the overflow.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Interval {
    pub months: i64,
    pub days: i64,
    pub micros: i64,
}

impl From<IntervalMonthDayNano> for Interval {
    fn from(value: IntervalMonthDayNano) -> Self {
        Self::new(value.months.into(), value.days.into(), value.nanoseconds / 1000)
    }
}

impl Interval {
    pub(super) const fn new(months: i64, days: i64, micros: i64) -> Self {
        Self { months, days, micros }
    }

    /// In days, and less than a day with the same sign. Arrow orders such intervals correctly.
    pub(super) fn from_length(micros: i128) -> Self {
        Self::new(0, (micros / i128::from(DAY)) as i64, (micros % i128::from(DAY)) as i64)
    }

    pub(super) fn length(self) -> i128 {
        i128::from(self.months * MONTH_DAYS + self.days) * i128::from(DAY) + i128::from(self.micros)
    }

    pub(super) fn to_arrow(self) -> Result<IntervalMonthDayNano> {
        match (self.months.try_into(), self.days.try_into(), self.micros.checked_mul(1000)) {
            (Ok(months), Ok(days), Some(nanos)) => Ok(IntervalMonthDayNano::new(months, days, nanos)),
            _ => Err(out_of_range("interval")),
        }
    }

    pub(super) fn plus(self, other: Self, times: i64) -> Self {
        let add = |left: i64, right: i64| left.saturating_add(right.saturating_mul(times));
        Self::new(add(self.months, other.months), add(self.days, other.days), add(self.micros, other.micros))
    }

    /// Multiplies or divides each field. A fraction of a month becomes days, and one of a day becomes time.
    pub(super) fn scaled(self, scale: impl Fn(f64) -> f64) -> Result<Self> {
        let six_decimals = |value: f64| (value * 1e6).round_ties_even() / 1e6;
        let [months, days, micros] = [self.months, self.days, self.micros].map(|field| scale(field as f64));
        if !(months + days + micros).is_finite() {
            return Err(out_of_range("interval"));
        }
        let more_days = six_decimals(months.fract() * MONTH_DAYS as f64);
        let seconds = six_decimals((days.fract() + more_days.fract()) * 86_400.0);
        let days = days.trunc() + more_days.trunc() + (seconds / 86_400.0).trunc();
        Ok(Self::new(months as i64, days as i64, (micros + seconds % 86_400.0 * 1e6).round_ties_even() as i64))
    }

    pub(super) fn parse(text: &str) -> Result<Self> {
        let lower = text.trim().to_ascii_lowercase();
        let words = match lower.strip_prefix('p') {
            Some(iso) => {
                let (date, time) = iso.split_once('t').unwrap_or((iso, ""));
                date.replace('m', "mon") + time
            }
            None => lower.replace(['@', ','], " "),
        };
        let (words, sign) = words.strip_suffix("ago").map_or((words.as_str(), 1), |words| (words, -1));
        let sum = Self::parse_words(words.trim()).ok_or_else(|| invalid_input("interval", text))?;
        Ok(Self::default().plus(sum, sign))
    }

    fn parse_words(mut rest: &str) -> Option<Self> {
        let mut sum = Self::default();
        loop {
            let sign = if rest.starts_with('-') { -1 } else { 1 };
            rest = rest.strip_prefix(['+', '-']).unwrap_or(rest).trim_start();
            let amount = take(&mut rest, |c| c.is_ascii_digit() || ".:-".contains(c));
            rest = rest.trim_start();
            let part = match (take(&mut rest, |c| c.is_ascii_alphabetic()), amount.split_once('-')) {
                ("", Some((years, months))) => {
                    let months = months.parse::<i64>().ok().filter(|months| (0..12).contains(months))?;
                    Self::new(i64::from(years.parse::<i32>().ok()?) * 12 + months, 0, 0)
                }
                ("", _) if amount.contains(':') => Self::new(0, 0, parse_clock(amount)?),
                ("", _) if rest.is_empty() => Self::of(amount, "second")?,
                ("", _) if rest.contains(':') => Self::of(amount, "day")?,
                ("nanosecond" | "nanoseconds", _) => Self::new(0, 0, amount.parse::<i64>().ok()? / 1000),
                (name, _) => Self::of(amount, name)?,
            };
            sum = sum.plus(part, sign);
            rest = rest.trim_start();
            if rest.is_empty() {
                return Some(sum);
            }
        }
    }

    fn of(amount: &str, name: &str) -> Option<Self> {
        let amount = amount.parse::<f64>().ok()?;
        let (_, length) = unit(name)?;
        if length.months >= 12 {
            return Some(Self::new((amount * length.months as f64).round_ties_even() as i64, 0, 0));
        }
        if length.micros > 0 {
            // Half a microsecond is rounded down.
            let micros = amount * length.micros as f64;
            return Some(Self::new(0, 0, if micros.fract() > 0.5 { micros.ceil() } else { micros } as i64));
        }
        length.scaled(|field| field * amount).ok()
    }
}

/// Removes and returns the leading characters that match.
pub(super) fn take<'a>(rest: &mut &'a str, matches: impl Fn(char) -> bool) -> &'a str {
    let (taken, after) = rest.split_at(rest.find(|c| !matches(c)).unwrap_or(rest.len()));
    *rest = after;
    taken
}

/// `H:M`, `H:M:S.F` or `M:S.F`, in microseconds.
pub(super) fn parse_clock(text: &str) -> Option<i64> {
    let (first, rest) = text.split_once(':')?;
    let (hours, minutes, seconds) = match rest.split_once(':') {
        Some((minutes, seconds)) => (first, minutes, seconds),
        None if rest.contains('.') => ("0", first, rest),
        None => (first, rest, "0"),
    };
    let minutes = minutes.parse::<i64>().ok().filter(|minutes| (0..60).contains(minutes))?;
    let seconds = seconds.parse::<f64>().ok().filter(|seconds| (0.0..61.0).contains(seconds))?;
    Some(i64::from(hours.parse::<i32>().ok()?) * HOUR + minutes * MINUTE + (seconds * 1e6).round_ties_even() as i64)
}

pub(super) fn clock_text(micros: i64) -> String {
    let fraction = format!(".{:06}", micros % SECOND);
    let fraction = fraction.trim_end_matches(['0', '.']);
    format!("{:02}:{:02}:{:02}{fraction}", micros / HOUR, micros / MINUTE % 60, micros / SECOND % 60)
}

impl fmt::Display for Interval {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A positive field has a sign only after a negative one.
        let mut words = Vec::new();
        let mut plus = "";
        for (count, name) in [(self.months / 12, "year"), (self.months % 12, "mon"), (self.days, "day")] {
            if count != 0 {
                let sign = if count > 0 { plus } else { "" };
                let plural = if count == 1 { "" } else { "s" };
                words.push(format!("{sign}{count} {name}{plural}"));
                plus = if count < 0 { "+" } else { "" };
            }
        }
        if self.micros != 0 || words.is_empty() {
            words.push(format!("{}{}", if self.micros < 0 { "-" } else { plus }, clock_text(self.micros.abs())));
        }
        formatter.write_str(&words.join(" "))
    }
}
