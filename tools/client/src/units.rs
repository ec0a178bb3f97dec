//! Parsing of durations with units.

use std::time::Duration;

/// Parses `30s`, `15m`, `1h`, `7d`, `2w`, `1y`; a bare number is seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    let bad = || format!("'{text}' is not a duration: write 30s, 15m, 1h, 7d or 1y");
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let number: u64 = number.parse().map_err(|_| bad())?;
    let seconds = match unit {
        "" | "s" => 1,
        "m" => 60,
        "h" => 3600,
        "d" => 86_400,
        "w" => 7 * 86_400,
        "y" => 365 * 86_400,
        "ms" => return Ok(Duration::from_millis(number)),
        _ => return Err(bad()),
    };
    number.checked_mul(seconds).map(Duration::from_secs).ok_or_else(bad)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_parse_with_units_and_malformed_ones_are_rejected() {
        assert_eq!(duration("90"), Ok(Duration::from_secs(90)));
        assert_eq!(duration("2h"), Ok(Duration::from_secs(7200)));
        assert_eq!(duration("1y"), Ok(Duration::from_secs(31_536_000)));
        for bad in ["", "h", "1 h", "1x", "-1s", "99999999999999999999y"] {
            assert!(duration(bad).is_err(), "{bad}");
        }
    }
}
