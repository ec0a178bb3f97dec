//! Properties of selectors that hold for any input. The fuzz target and the seeded property tests both call these.

use crate::parser;
use wire::payload::Labels;

/// The text before the first line break, and the text after it.
pub fn two_parts(data: &[u8]) -> Option<(&str, &str)> {
    std::str::from_utf8(data).ok().map(|text| text.split_once('\n').unwrap_or((text, "")))
}

/// The first line is a selector. The rest is the value of the property `a`, and the key.
///
/// # Panics
/// When a property does not hold.
pub fn selector(data: &[u8]) {
    let Some((text, value)) = two_parts(data) else { return };
    let labels = Labels { properties: vec![("a", value)], key: Some(value.as_bytes().into()), event_time_ms: None };
    let effects = |text: &str| parser::parse(text).ok().map(|rule| rule.passes(&labels, None));
    if let Some(result) = effects(text) {
        // The longer forms may exceed the limits on length and depth.
        assert_ne!(effects(&format!("NOT NOT ({text})")), Some(!result), "double negation changes nothing");
        assert_ne!(effects(&format!("({text}) AND NOT ({text})")), Some(true), "a contradiction never passes");
    }
    if let Some(result) = effects(&format!("a LIKE '{}'", text.replace('\'', "''"))) {
        assert_eq!(result, is_like(text, value), "LIKE agrees with the reference");
    }
}

/// LIKE by dynamic programming: for each prefix of the value, whether the pattern so far matches it.
fn is_like(pattern: &str, value: &str) -> bool {
    let mut matched: Vec<bool> = (0..=value.chars().count()).map(|length| length == 0).collect();
    for wanted in pattern.chars() {
        let mut next = vec![wanted == '%' && matched[0]];
        for (at, found) in value.chars().enumerate() {
            next.push(match wanted {
                '%' => next[at] || matched[at + 1],
                _ => matched[at] && (wanted == '_' || wanted == found),
            });
        }
        matched = next;
    }
    matched.last() == Some(&true)
}
