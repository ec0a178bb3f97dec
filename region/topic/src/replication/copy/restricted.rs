//! Keeps the bodies of messages from the regions that their producers have excluded.
//!
//! **Invariants**
//! - I1  such a region gets a placeholder: from a link, and in a compacted log. A late message stays in the region that has it.
//!
//! **Out of scope**  Skipping placeholders (`subscription`); the obstacle to a move (`stats::obstacles`).
//!
//! **Tests**  `region/broker/src/topic_tests/copies/restricted.rs`.

use base::{EntryData, Position, RegionId, RegionName, TopicName};
use context::BrokerContext;
use context::outbox::Progress;
use entry::EntryView;
use tenancy::ServiceTopic;
use wire::stored::StoredHead;

/// The broker marks some of its own entries as local, and an exact copy needs those.
fn has_client_messages(topic: &TopicName) -> bool {
    Progress::stored_in(topic).is_none() && !ServiceTopic::is_internal(topic)
}

/// Whether some region may have a placeholder for this entry.
pub(crate) fn names_regions(topic: &TopicName, data: &EntryData) -> bool {
    has_client_messages(topic) && EntryView::of(data).is_ok_and(|view| !view.replicate_to.is_empty())
}

/// A region to which a topic's entries are sent.
pub(crate) struct Recipient<'a> {
    name: &'a RegionName,
    number: Option<RegionId>,
}

impl<'a> Recipient<'a> {
    /// `None` if the region gets all entries of the topic whole.
    pub(crate) fn of(name: &'a RegionName, topic: &TopicName, core: &BrokerContext) -> Option<Self> {
        has_client_messages(topic).then(|| Self { name, number: core.number_of(name) })
    }

    /// A producer cannot exclude the region in which it has published.
    pub(crate) fn is_excluded_from(&self, position: Position, data: &EntryData) -> bool {
        let regions = EntryView::of(data).map(|view| view.replicate_to).unwrap_or_default();
        let is_listed = regions.is_empty() || regions.iter().any(|name| name == self.name.as_str().as_bytes());
        !is_listed && Some(origin_of(position, &data.head)) != self.number
    }
}

fn origin_of(position: Position, head: &[u8]) -> RegionId {
    if let Some(origin) = StoredHead::decode(head).ok().and_then(|head| head.origin) {
        return origin.region;
    }
    StoredHead::late_origin_of(head).map_or(position, |late| late.position).ledger.region()
}
