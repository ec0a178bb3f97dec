//! Where a plus in a path stands for a space.
//!
//! Pulsar's Java client encodes names as a form does, a space as `+`. The subscription of a topic it encodes so twice: there
//! `%2B` is a space, and a bare `+` comes only from clients that mean a plus.

use crate::routes::Found;
use tenancy::keys;

/// Reads the names of topic and subscription again from the path as it came.
pub(crate) fn with_spaces(found: Found, path: &str) -> Found {
    let Found::Route(route, mut params) = found else { return found };
    let segments = path.split('/').filter(|segment| !segment.is_empty());
    for (word, raw) in route.pattern.split('/').zip(segments) {
        let Some(name) = word.strip_prefix(':') else { continue };
        let spaced = match name {
            // Grants go by the name as it stands, as in Pulsar.
            "subscription" if route.pattern.contains("/permissions/") => continue,
            "subscription" if route.pattern.contains(":topic/subscription/") => {
                raw.replace("%2B", " ").replace("%2b", " ")
            }
            "subscription" | "topic" => raw.replace('+', " "),
            _ => continue,
        };
        params.extend(keys::decode(&spaced).map(|decoded| (name, decoded)));
    }
    Found::Route(route, params)
}
