//! Timestamp parsing: ISO 8601 or Unix milliseconds.

use chrono::{DateTime, Datelike};

/// With or without seconds. `%#z` takes `Z`, `+02:00` and `+0200`.
const FORMATS: [&str; 2] = ["%Y-%m-%dT%H:%M:%S%.f%#z", "%Y-%m-%dT%H:%M%#z"];

/// Parses `2026-01-02T03:04:05.678Z`, with any offset, or plain digits into Unix milliseconds.
pub(crate) fn parse(text: &str) -> Option<u64> {
    let text = text.trim();
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return text.parse().ok();
    }
    let text = text.replacen(' ', "T", usize::from(!text.contains('T')));
    let time = FORMATS.iter().find_map(|format| DateTime::parse_from_str(&text, format).ok())?;
    u64::try_from(time.timestamp_millis()).ok().filter(|_| time.year() <= 9999)
}

#[cfg(test)]
mod tests {
    use super::parse;
    use api::stats::iso_time;

    #[test]
    fn timestamps_round_trip() {
        for ms in [0, 951_782_400_000, 1_772_333_999_999, 1_798_761_600_001, 4_102_444_799_000] {
            assert_eq!(parse(&iso_time(ms)), Some(ms), "{}", iso_time(ms));
            assert_eq!(parse(&ms.to_string()), Some(ms));
        }
        let same = ["2026-03-01T12:30:00+02:00", "2026-03-01T12:30+0200", "2026-03-01 05:30:00.0-05:00"];
        assert!(same.iter().all(|text| parse(text) == parse("2026-03-01T10:30:00Z")));
    }

    #[test]
    fn a_day_that_its_month_does_not_have_is_refused() {
        for day in ["2026-02-31", "2026-02-29", "2100-02-29", "2026-04-31"] {
            assert_eq!(parse(&format!("{day}T00:00:00Z")), None, "{day}");
        }
        assert_eq!(parse("2028-02-29T00:00:00.123456789z"), Some(1_835_395_200_123));
    }

    #[test]
    fn any_event_time_can_be_written() {
        assert_eq!(iso_time(u64::MAX), "+262142-12-31T23:59:59.999Z");
    }

    #[test]
    fn invalid_timestamps_are_rejected() {
        for text in ["", "now", "2026-13-01T00:00:00Z", "2026-01-01", "2026-01-01T00:00:00", "-5", "1-1-1T1:1Z", "T"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
