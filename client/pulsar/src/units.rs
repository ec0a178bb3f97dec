//! Parsing of durations and sizes with units.

use std::time::Duration;

const DAY_MS: u64 = 86_400_000;
const YEAR_MS: u64 = 365 * DAY_MS;
/// The spellings of each unit of time, and its milliseconds.
const TIME_UNITS: [(&str, u64); 7] = [
    ("ms msec msecs millis millisecond milliseconds", 1),
    ("s sec secs second seconds", 1000),
    ("m min mins minute minutes", 60_000),
    ("h hr hrs hour hours", 3_600_000),
    ("d day days", DAY_MS),
    ("w week weeks", 7 * DAY_MS),
    ("y year years", YEAR_MS),
];

/// Parses `500ms`, `1.5m`, `1h30m` or `7 days`, in any letter case but `M`; a bare number is seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    duration_in(text, "s")
}

/// Like [`duration`], but a bare number has the unit `bare_unit`.
pub fn duration_in(text: &str, bare_unit: &str) -> Result<Duration, String> {
    let bad = || format!("'{text}' is not a duration: write 500ms, 30s, 15m, 1h30m, 7d or 1y");
    let mut rest = text.trim();
    let mut total = Duration::ZERO;
    let mut last_unit = ("", 0);
    // The terms from right to left, in growing units.
    loop {
        let (head, unit) = rest.split_at(rest.trim_end_matches(|c: char| c.is_ascii_alphabetic()).len());
        let head = head.trim_end();
        let is_first = count(head).is_some();
        let start = if is_first { 0 } else { head.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.').len() };
        let before = &head[..start];
        let count = count(&head[start..]).ok_or_else(bad)?;
        let unit = if unit.is_empty() && is_first && last_unit.1 == 0 { bare_unit } else { unit };
        let unit_ms = unit_ms(unit);
        // Taking months for minutes would delete messages and backups early.
        if unit == "M" || (unit_ms == Some(YEAR_MS) && last_unit.0 == "m") {
            return Err(format!("'{text}' could mean minutes or months: write minutes as 6min, or days as 180d"));
        }
        let unit_ms = unit_ms.filter(|unit_ms| *unit_ms > last_unit.1).ok_or_else(bad)?;
        let term = if unit_ms == 1 { Some(count / 1000) } else { count.checked_mul((unit_ms / 1000) as u32) };
        total = term.and_then(|term| total.checked_add(term)).ok_or_else(bad)?;
        if is_first {
            return Ok(total);
        }
        rest = before.trim_end();
        last_unit = (unit, unit_ms);
    }
}

/// Like [`duration_in`], but `M` is minutes, as in `pulsar-admin`. Also returns a warning about that.
pub fn lenient_duration(text: &str, bare_unit: &str) -> Result<(Duration, Option<String>), String> {
    duration_in(text, bare_unit).map(|time| (time, None)).or_else(|error| {
        let time = duration_in(&text.replace('M', "min"), bare_unit).map_err(|_| error)?;
        Ok((time, Some(format!("M in '{text}' is read as minutes, not months; write months as days, such as 180d"))))
    })
}

fn unit_ms(unit: &str) -> Option<u64> {
    let is_spelled = |names: &str| names.split(' ').any(|name| name.eq_ignore_ascii_case(unit));
    TIME_UNITS.iter().find(|(names, _)| is_spelled(names)).map(|(_, ms)| *ms)
}

/// A number as seconds, to be scaled by its unit. Whole numbers stay exact.
fn count(number: &str) -> Option<Duration> {
    number.parse().map(Duration::from_secs).ok().or_else(|| Duration::try_from_secs_f64(number.parse().ok()?).ok())
}

/// Parses `10K`, `1.5G`, `10GiB` or `4 GB` to bytes, in powers of 1,024. A bare number has the unit `bare_unit`.
pub fn size_in(text: &str, bare_unit: &str) -> Result<u64, String> {
    let bad = || "write a size like 10K, 5M, 1.5G or 1TiB".to_owned();
    let text = text.trim();
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
    let shift = match if unit.is_empty() { bare_unit } else { unit.trim_start() }.to_ascii_uppercase().as_str() {
        "B" | "BYTES" => 0,
        "K" | "KB" | "KI" | "KIB" => 10,
        "M" | "MB" | "MI" | "MIB" => 20,
        "G" | "GB" | "GI" | "GIB" => 30,
        "T" | "TB" | "TI" | "TIB" => 40,
        _ => return Err(bad()),
    };
    // A fraction of a byte is more likely a thousands separator, as in 1.000.
    let count = count(number).filter(|_| shift > 0 || !number.contains('.')).ok_or_else(bad)?;
    let billionths = count.as_nanos().checked_mul(1 << shift).ok_or_else(bad)?;
    billionths.div_ceil(1_000_000_000).try_into().map_err(|_| bad())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_parse_with_units_and_malformed_ones_are_rejected() {
        for (text, ms) in [
            ("90", 90_000),
            ("2H", 7_200_000),
            ("1y", 31_536_000_000),
            ("1.5m", 90_000),
            ("500ms", 500),
            ("500MS", 500),
            ("1e3s", 1_000_000),
            ("1h30m", 5_400_000),
            ("1 Hour 30 Minutes", 5_400_000),
            ("1m0.5s", 60_500),
            ("7 days", 604_800_000),
        ] {
            assert_eq!(duration(text), Ok(Duration::from_millis(ms)), "{text}");
        }
        for ambiguous in ["6M", "6 M", "1y6m", "1h30M"] {
            assert!(duration(ambiguous).unwrap_err().contains("minutes or months"), "{ambiguous}");
        }
        let bad = ["", "h", "inf", "NaNs", "1h30", "1 30m", "6m15d", "1h1h", "6 months", "1,5h", "1x", "-1s", "-1h30m"];
        for bad in bad.into_iter().chain(["99999999999999999999y"]) {
            assert!(duration(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn sizes_parse_with_units_and_malformed_ones_are_rejected() {
        for (text, bytes) in [("7", 7), ("10k", 10 << 10), ("10GiB", 10 << 30), ("4 GB", 4 << 30), ("1.5Mi", 3 << 19)] {
            assert_eq!(size_in(text, "B"), Ok(bytes), "{text}");
        }
        assert_eq!(size_in("18446744073709551615", "B"), Ok(u64::MAX));
        for bad in ["", "G", "1X", "1.000", "1,5G", "-1G", "1G5M", "16777216T"] {
            assert!(size_in(bad, "B").is_err(), "{bad}");
        }
    }
}
