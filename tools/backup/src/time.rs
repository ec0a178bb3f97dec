//! Parsing and formatting of timestamps.

use chrono::DateTime;
use client::clock;

/// `2026-06-28T16:53:08.123Z`.
pub fn format_ms(ms: u64) -> String {
    let date = i64::try_from(ms).ok().and_then(DateTime::from_timestamp_millis);
    date.map_or_else(|| ms.to_string(), |date| format!("{date:?}"))
}

/// Unix milliseconds of a date with its zone.
pub(super) fn date(text: &str) -> Option<u64> {
    u64::try_from(DateTime::parse_from_rfc3339(text).ok()?.timestamp_millis()).ok()
}

/// Reads `--at`.
pub fn parse_time(text: &str) -> Result<u64, String> {
    parse_time_at(text, clock::wall_ms())
}

fn parse_time_at(text: &str, now_ms: u64) -> Result<u64, String> {
    let given = text;
    let text = text.trim().to_ascii_uppercase().replace(" UTC", "Z").replace(" +", "+").replace(" -", "-");
    let found = match (text.parse::<u64>(), text.len()) {
        (Ok(ms), 13) => Some(ms),
        (Ok(seconds), 10) => Some(seconds * 1000),
        (Ok(_), _) => None,
        (Err(_), _) => date(&text).or_else(|| {
            let (ago, warning) = client::units::lenient_duration(given, "s").ok()?;
            warning.iter().for_each(|warning| client::notice::Notice::InputWarning(warning).emit());
            Some(now_ms.saturating_sub(u64::try_from(ago.as_millis()).ok()?))
        }),
    };
    found.ok_or_else(|| {
        let rule =
            "write a date with seconds and zone like 2026-06-28T16:53:08Z, Unix milliseconds, or 2h for two hours ago";
        if date(&format!("{text}Z")).is_some() { "the zone is missing: add Z for UTC, or +02:00" } else { rule }
            .to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const THEN: u64 = 1_782_665_588_000;

    #[test]
    fn all_time_formats_are_parsed() {
        let spellings = [
            "2026-06-28T16:53:08Z",
            "2026-06-28t16:53:08.000z",
            " 2026-06-28 16:53:08 UTC",
            "2026-06-28 18:53:08 +02:00",
            "1782665588000",
            "1782665588",
            "2H",
        ];
        for text in spellings {
            assert_eq!(parse_time_at(text, THEN + 7_200_000), Ok(THEN), "{text}");
        }
        assert_eq!(parse_time_at(&format_ms(THEN + 7), 0), Ok(THEN + 7));
    }

    #[test]
    fn ambiguous_times_are_rejected() {
        assert!(parse_time_at("2026-06-28T16:53:08", THEN).unwrap_err().contains("zone is missing"));
        for text in ["20260628", "2026-06-28", "28.06.2026", "yesterday", ""] {
            assert!(parse_time_at(text, THEN).is_err(), "{text}");
        }
    }
}
