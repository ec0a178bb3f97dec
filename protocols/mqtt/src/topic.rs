//! Topic names and topic filters.

use crate::failure::{Code, Failure, is_disallowed};
use crate::limits::LEVELS_MAX;

pub(crate) fn levels(text: &str) -> usize {
    1 + text.bytes().filter(|byte| *byte == b'/').count()
}

fn is_well_formed(text: &str) -> bool {
    (1..=usize::from(u16::MAX)).contains(&text.len()) && levels(text) <= LEVELS_MAX && !text.contains(is_disallowed)
}

pub(crate) fn is_name(name: &str) -> bool {
    is_well_formed(name) && !name.bytes().any(|byte| matches!(byte, b'+' | b'#'))
}

pub(crate) fn check_name(name: &str) -> Result<(), Failure> {
    if is_name(name) {
        return Ok(());
    }
    let rule = format!("use 1 to {LEVELS_MAX} levels, without wildcards or control characters");
    Err(Code::InvalidTopic.because(format!("topic name '{name:.100}' is invalid: {rule}")))
}

pub(crate) fn check_filter(filter: &str) -> Result<(), Failure> {
    let is_level = |(from_end, level): (usize, &str)| {
        level == "+" || (level == "#" && from_end == 0) || !level.contains(['+', '#'])
    };
    if is_well_formed(filter) && filter.rsplit('/').enumerate().all(is_level) {
        return Ok(());
    }
    let rule = format!("use 1 to {LEVELS_MAX} levels without control characters, + as a whole level and # as the last");
    Err(Code::InvalidFilter.because(format!("topic filter '{filter:.100}' is invalid: {rule}")))
}

/// The filter in `$share/GROUP/FILTER`.
pub(crate) fn shared_filter(filter: &str) -> Option<&str> {
    Some(filter.strip_prefix("$share/")?.split_once('/')?.1)
}

/// Whether `filter` matches the topic name `other`, or every name that the filter `other` matches.
pub(crate) fn covers(filter: &str, other: &str) -> bool {
    if other.starts_with('$') && filter.starts_with(['+', '#']) {
        return false;
    }
    let mut others = other.split('/');
    for level in filter.split('/') {
        match (level, others.next()) {
            ("#", _) => return true,
            ("+", Some(other)) if other != "#" => {}
            (_, Some(other)) if other == level => {}
            _ => return false,
        }
    }
    others.next().is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_covers_its_names_and_narrower_filters() {
        for (filter, other) in [("a/#", "a"), ("+/+", "/a"), ("a/+", "a/"), ("a/#", "a/+/#"), ("$a/#", "$a/b")] {
            assert!(covers(filter, other), "{filter} {other}");
        }
        for (filter, other) in [("a/+", "a"), ("+", "/a"), ("a/+", "a/#"), ("a/b", "a/+"), ("#", "$a"), ("a", "a/#")] {
            assert!(!covers(filter, other), "{filter} {other}");
        }
    }

    #[test]
    fn wildcards_are_whole_levels() {
        assert!(["#", "+", "/", "+/a/#"].iter().all(|filter| check_filter(filter).is_ok()));
        assert!(["", "a#", "a/+b", "#/a", "a\n"].iter().all(|filter| check_filter(filter).is_err()));
    }
}
