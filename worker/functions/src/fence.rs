//! Recognizes change events that a failed region delivers after their source has read them again in another region.
//!
//! Each event names its source and the namespace's term. Events that the next term does not read again were replicated before
//! the failover, so in each partition they precede that term's first event.

use crate::message::{INPUT_TOPIC, Message};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub const PROPERTY: &str = "MERIDIAN_SOURCE_TERM";
const PROPERTY_BYTES_MAX: usize = 1024;
/// Per partition. The events of further sources are always applied.
const SOURCES_MAX: usize = 64;

/// The property of a source's events.
pub fn property(term: u64, source: &str) -> (String, String) {
    (PROPERTY.to_owned(), format!("{term} {source}"))
}

/// The term and source of an event. A function's output inherits the property, but not the order.
pub fn term_of(message: &Message) -> Option<(u64, &str)> {
    inherited_term(message).filter(|_| message.property(INPUT_TOPIC).is_none())
}

/// The term and source of an event, or of the event that a function's result comes from.
pub fn inherited_term(message: &Message) -> Option<(u64, &str)> {
    let text = message.property(PROPERTY).filter(|text| text.len() <= PROPERTY_BYTES_MAX && !text.contains('\0'))?;
    let (term, source) = text.split_once(' ')?;
    Some((term.parse().ok()?, source))
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Newest {
    term: u64,
    region: String,
    event_time_ms: u64,
}

/// The newest applied event of each source in one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fence(BTreeMap<String, Newest>);

impl Fence {
    /// Whether to apply a message that is read in `local_region`.
    pub fn admit(&mut self, message: &Message, local_region: &str) -> bool {
        let region = message.origin.as_deref().unwrap_or(local_region);
        term_of(message).is_none_or(|(term, source)| self.advance(source, term, region, message.event_time_ms))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether to apply an event that was published in `region`.
    pub fn advance(&mut self, source: &str, term: u64, region: &str, event_time_ms: u64) -> bool {
        let has_room = self.0.len() < SOURCES_MAX;
        match self.0.get_mut(source) {
            // A restore can lower the term, so the event must be old too. If it is not, the newer term has yet to repeat it.
            Some(newest) if term < newest.term => {
                return region == newest.region || event_time_ms > newest.event_time_ms;
            }
            Some(newest) if term == newest.term => newest.event_time_ms = newest.event_time_ms.max(event_time_ms),
            None if !has_room => (),
            _ => _ = self.0.insert(source.to_owned(), Newest { term, region: region.to_owned(), event_time_ms }),
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_events_of_an_earlier_term_and_another_region_are_skipped() {
        let mut fence = Fence::default();
        assert!(fence.advance("a", 0, "east", 20));
        assert!(fence.advance("a", 1, "west", 10), "read again");
        assert!(fence.advance("a", 1, "west", 30));
        assert!(!fence.advance("a", 0, "east", 30));
        assert!(fence.advance("a", 1, "east", 29), "failback");
        assert!(fence.advance("b", 0, "east", 30), "another source");
        assert!(fence.advance("a", 0, "west", 30), "copied from several partitions");
        assert!(fence.advance("a", 0, "east", 31), "restored");
    }
}
