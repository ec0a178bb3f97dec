//! Value parsers for duration flags: `500ms`, `2s`, `1.5m`, `1h`, `3d`, in any letter case.
//!
//! Declare a flag as `#[arg(long, value_name = "DURATION", default_value = "5s", value_parser = term::duration::seconds)]`.
//! The parser's name is the unit of a bare number.

use client::units::duration_in;
use std::time::Duration;

/// A duration; a bare number is seconds.
///
/// # Errors
/// If the text is not a duration.
pub fn seconds(text: &str) -> Result<Duration, String> {
    duration_in(text, "s")
}

/// A duration; a bare number is milliseconds.
///
/// # Errors
/// If the text is not a duration.
pub fn millis(text: &str) -> Result<Duration, String> {
    duration_in(text, "ms")
}

/// Restricts `parser` to durations from `min` to `max`, which are written as a user would write them.
pub fn within(
    parser: fn(&str) -> Result<Duration, String>,
    min: &'static str,
    max: &'static str,
) -> impl Fn(&str) -> Result<Duration, String> + Clone {
    move |text| {
        let duration = parser(text)?;
        let is_within = (parser(min)?..=parser(max)?).contains(&duration);
        if is_within { Ok(duration) } else { Err(format!("give a duration from {min} to {max}")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bare_number_has_the_unit_of_the_flag_and_limits_are_inclusive() {
        assert_eq!((seconds("2"), millis("2")), (Ok(Duration::from_secs(2)), Ok(Duration::from_millis(2))));
        assert_eq!(millis("2S"), Ok(Duration::from_secs(2)));
        let limited = within(seconds, "100ms", "1h");
        assert_eq!((limited("0.1"), limited("60m")), (Ok(Duration::from_millis(100)), Ok(Duration::from_secs(3600))));
        assert_eq!(limited("3601"), Err("give a duration from 100ms to 1h".to_owned()));
    }
}
