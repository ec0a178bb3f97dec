//! Timestamps as microseconds since 1970: their text, their arithmetic and time zones.

use super::interval::{DAY, HOUR, Interval, MINUTE, SECOND, clock_text, parse_clock, take};
use crate::sql::error::{invalid_argument, invalid_input, out_of_range};
use crate::sql::warnings;
use chrono::{DateTime, Datelike, Months, NaiveDate, NaiveDateTime, NaiveTime, Offset, TimeZone};
use datafusion::arrow::array::timezone::Tz;
use datafusion::error::Result;

/// Abbreviations stand for fixed offsets, in hours, even where a zone with summer time has the same name.
const ABBREVIATIONS: [(&str, i64); 10] = [
    ("Z UTC GMT WET", 0),
    ("CET MET BST", 1),
    ("CEST EET", 2),
    ("EEST", 3),
    ("JST", 9),
    ("EDT", -4),
    ("EST CDT", -5),
    ("CST MDT", -6),
    ("MST PDT", -7),
    ("PST", -8),
];

pub(super) fn civil(micros: i64) -> Result<NaiveDateTime> {
    DateTime::from_timestamp_micros(micros).map(|time| time.naive_utc()).ok_or_else(|| out_of_range("timestamp"))
}

pub(super) fn midnight(date: NaiveDate) -> i64 {
    date.and_time(NaiveTime::MIN).and_utc().timestamp_micros()
}

pub(super) fn date(year: i64, month: i64, day: i64) -> Result<i64> {
    let date = || NaiveDate::from_ymd_opt(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?);
    date().filter(|_| year > 0).map(midnight).ok_or_else(|| invalid_input("date", &format!("{year}-{month}-{day}")))
}

pub(super) fn add(mut micros: i64, interval: Interval, sign: i64) -> Result<i64> {
    if interval.months != 0 {
        let time = civil(micros)?;
        let months = Months::new(interval.months.unsigned_abs() as u32);
        let moved =
            if interval.months * sign > 0 { time.checked_add_months(months) } else { time.checked_sub_months(months) };
        micros = moved.ok_or_else(|| out_of_range("timestamp"))?.and_utc().timestamp_micros();
    }
    let sum = i128::from(micros) + Interval { months: 0, ..interval }.length() * i128::from(sign);
    sum.try_into().map_err(|_| out_of_range("timestamp"))
}

pub(super) fn age(end: i64, start: i64) -> Result<Interval> {
    if end < start {
        return Ok(Interval::default().plus(age(start, end)?, -1));
    }
    let last = civil(end)?;
    let first = civil(start)?;
    let micros = end.rem_euclid(DAY) - start.rem_euclid(DAY);
    let days = i64::from(last.day()) - i64::from(first.day()) - i64::from(micros < 0);
    let months = i64::from(last.year() - first.year()) * 12 + i64::from(last.month()) - i64::from(first.month());
    let borrowed = i64::from(days < 0);
    Ok(Interval::new(months - borrowed, days + borrowed * i64::from(first.num_days_in_month()), micros.rem_euclid(DAY)))
}

pub(super) fn truncate(micros: i64, unit: Interval) -> Result<i64> {
    if unit.months == 0 {
        // Weeks start on Monday, and 1970 started on a Thursday.
        return Ok(micros.saturating_sub(micros.saturating_add(3 * DAY).rem_euclid(unit.length() as i64)));
    }
    let time = civil(micros)?;
    // Centuries and millennia start with their year 1.
    let months = i64::from(time.year()) * 12 + i64::from(time.month0());
    let first = if unit.months > 120 { 12 } else { 0 };
    let months = months - (months - first).rem_euclid(unit.months);
    date(months / 12, months % 12 + 1, 1)
}

pub(super) fn text(micros: i64) -> Result<String> {
    let time = Some(civil(micros)?).filter(|time| time.year() > 0).ok_or_else(|| out_of_range("timestamp"))?;
    Ok(format!("{:04}-{:02}-{:02} {}", time.year(), time.month(), time.day(), clock_text(micros.rem_euclid(DAY))))
}

/// The date's midnight, the time of day, and the zone.
pub(super) fn parse(text: &str) -> Option<(i64, i64, Zone)> {
    let mut rest = text.trim();
    if rest.eq_ignore_ascii_case("epoch") {
        return Some((0, 0, Zone::Fixed(0)));
    }
    let first = take(&mut rest, |c| c.is_ascii_digit());
    let mut next = || {
        rest = rest.strip_prefix(['-', '/'])?;
        take(&mut rest, |c| c.is_ascii_digit()).parse::<i64>().ok()
    };
    let day = match (first.len(), first.parse::<i64>().ok()?) {
        (8, all) => date(all / 10_000, all / 100 % 100, all % 100),
        (4 | 5, year) => date(year, next()?, next()?),
        _ => return None,
    };
    let (time, zone) = parse_time(rest.strip_prefix(['T', 't']).unwrap_or(rest))?;
    Some((day.ok()?, time, zone))
}

pub(super) fn parse_time(text: &str) -> Option<(i64, Zone)> {
    let mut rest = text.trim();
    let time = match take(&mut rest, |c| c.is_ascii_digit() || c == ':' || c == '.') {
        "" => 0,
        clock if clock.len() >= 6 && !clock.contains(':') => {
            parse_clock(&[&clock[..2], &clock[2..4], &clock[4..]].join(":"))?
        }
        clock => parse_clock(clock)?,
    };
    Some(match rest.trim_start() {
        _ if time > DAY => return None,
        "" => (time, Zone::Fixed(0)),
        "am" | "AM" if time < 13 * HOUR => (time % (12 * HOUR), Zone::Fixed(0)),
        "pm" | "PM" if time < 13 * HOUR => (time % (12 * HOUR) + 12 * HOUR, Zone::Fixed(0)),
        zone => (time, parse_offset(zone).map(Zone::Fixed).or_else(|| Zone::parse(zone).ok())?),
    })
}

/// `+H`, `+HHMM` or `+H:M`.
fn parse_offset(text: &str) -> Option<i64> {
    let digits = text.strip_prefix(['+', '-'])?;
    let offset = match digits.parse::<u16>().map(i64::from) {
        Ok(hours) if digits.len() <= 2 => hours * HOUR,
        Ok(both) => both / 100 * HOUR + both % 100 * MINUTE,
        Err(_) => parse_clock(digits)?,
    };
    (0..DAY).contains(&offset).then(|| if text.starts_with('-') { -offset } else { offset })
}

#[derive(Clone, Copy)]
pub(super) enum Zone {
    /// Microseconds east of Greenwich.
    Fixed(i64),
    Named(Tz),
}

impl Zone {
    /// As in POSIX, an offset that names a zone counts westward.
    pub(super) fn parse(name: &str) -> Result<Self> {
        let fixed =
            ABBREVIATIONS.iter().find(|(names, _)| names.split(' ').any(|known| known.eq_ignore_ascii_case(name)));
        let westward = parse_offset(name.trim_start_matches("UTC").trim_start_matches("GMT"));
        match (fixed, westward) {
            (Some((_, hours)), _) => Ok(Self::Fixed(hours * HOUR)),
            (_, Some(offset)) => Ok(Self::Fixed(-offset)),
            _ => name.parse().map(Self::Named).map_err(|_| {
                invalid_argument(format!("time zone \"{name}\" is not known; use a name such as 'Europe/Oslo'"))
            }),
        }
    }

    fn offset(self, instant: i64) -> Result<i64> {
        let time = civil(instant)?;
        warnings::ZONE_RULES.raise_if(matches!(self, Self::Named(_)) && !(1970..2100).contains(&time.year()));
        Ok(match self {
            Self::Fixed(offset) => offset,
            Self::Named(zone) => i64::from(zone.offset_from_utc_datetime(&time).fix().local_minus_utc()) * SECOND,
        })
    }

    pub(super) fn to_local(self, instant: i64) -> Result<i64> {
        Ok(instant + self.offset(instant)?)
    }

    /// A repeated local time has the offset after the change, and a skipped one has the offset before it.
    pub(super) fn to_instant(self, local: i64) -> Result<i64> {
        let after = self.offset(local.saturating_add(DAY))?;
        Ok(local - if self.offset(local - after)? == after { after } else { self.offset(local - DAY)? })
    }
}
