//! Properties of selectors and topic patterns that hold for any input. The fuzz targets and the seeded property tests both call these.

use crate::session::listing::pattern::TopicPattern;
use selector::fuzz::two_parts;

/// The first line is a topic pattern. The rest is a topic name without its domain.
///
/// # Panics
/// When a property does not hold.
pub fn topic_pattern(data: &[u8]) {
    let Some((text, name)) = two_parts(data) else { return };
    let name = format!("persistent://{name}");
    if let Ok(pattern) = TopicPattern::parse(text) {
        assert!(pattern.memory_bytes() <= 1 << 20);
        assert!(pattern.matches(&name) || !pattern.watches(&name), "a watcher is notified only of matching names");
    }
    if let Ok(literal) = TopicPattern::parse(&regex_syntax::escape(&name)) {
        assert!(
            literal.matches(&format!("{name}-partition-0")) || name.ends_with('/'),
            "a name matches its partitions"
        );
        assert!(!literal.matches(&format!("{name}x")), "a pattern stands for the whole name");
    }
}
