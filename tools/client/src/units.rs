//! Parsing of durations with units.

use std::time::Duration;

/// Parses `500ms`, `30s`, `1.5m`, `1h`, `7d`, `2w` or `1y`, in any letter case but `M`; a bare number is seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    duration_in(text, "s")
}

/// Like [`duration`], but a bare number has the unit `bare_unit`.
pub fn duration_in(text: &str, bare_unit: &str) -> Result<Duration, String> {
    let bad = || format!("'{text}' is not a duration: write 500ms, 30s, 15m, 1h, 7d or 1y");
    let (number, unit) = text.split_at(text.trim_end_matches(|c: char| c.is_ascii_alphabetic()).len());
    // The number as seconds, to be scaled by the unit. Whole numbers stay exact.
    let count = number.parse().map(Duration::from_secs).ok();
    let count = count.or_else(|| Duration::try_from_secs_f64(number.parse().ok()?).ok()).ok_or_else(bad)?;
    let unit = if unit.is_empty() { bare_unit } else { unit };
    if unit == "M" {
        // Taking months for minutes would, for one, prune most backups.
        return Err(format!("'{text}' could mean minutes or months: write {number}m for minutes, or days such as 30d"));
    }
    let seconds = match unit.to_ascii_lowercase().as_str() {
        "ms" => return Ok(count / 1000),
        "s" => 1,
        "m" => 60,
        "h" => 3600,
        "d" => 86_400,
        "w" => 7 * 86_400,
        "y" => 365 * 86_400,
        _ => return Err(bad()),
    };
    count.checked_mul(seconds).ok_or_else(bad)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_parse_with_units_and_malformed_ones_are_rejected() {
        assert_eq!(duration("90"), Ok(Duration::from_secs(90)));
        assert_eq!(duration("2h"), Ok(Duration::from_secs(7200)));
        assert_eq!(duration("1y"), Ok(Duration::from_secs(31_536_000)));
        assert_eq!(duration("1.5m"), Ok(Duration::from_secs(90)));
        assert_eq!(duration("2H"), Ok(Duration::from_secs(7200)));
        assert!(duration("6M").unwrap_err().contains("minutes or months"));
        assert_eq!(duration("500ms"), Ok(Duration::from_millis(500)));
        for bad in ["", "h", "inf", "NaNs", "1h30m", "1 h", "1x", "-1s", "99999999999999999999y"] {
            assert!(duration(bad).is_err(), "{bad}");
        }
    }
}
