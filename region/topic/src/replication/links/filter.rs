//! Selection of the entries to replicate to each region.

use base::RegionName;
use link::{BackfillRetention, Forward, LinkEntry};
use managed::Entry;
use subscription::outflow::forward_to;
use wire::stored::StoredHead;

pub(crate) fn to_link_entries(
    entries: Vec<Entry>,
    region: &RegionName,
    awaited: &mut BackfillRetention,
) -> Vec<LinkEntry> {
    entries.into_iter().map(|entry| to_link_entry(entry, region, awaited)).collect()
}

/// Decides whether an entry goes to `region` (`links` I2 and the message's own list of regions).
fn to_link_entry(entry: Entry, region: &RegionName, awaited: &mut BackfillRetention) -> LinkEntry {
    let head = StoredHead::decode(&entry.data.head);
    let (forward, messages_end, published_ms) = match &head {
        Ok(head) if let Some(origin) = head.origin => {
            if forward_to(&entry, region) == Forward::Yes {
                awaited.retain_entry(origin, entry.position);
            }
            (Forward::Skip, head.index + 1, head.broker_timestamp_ms)
        }
        Ok(head) => (forward_to(&entry, region), head.index + 1, head.broker_timestamp_ms),
        Err(_) => (Forward::Skip, 0, 0),
    };
    LinkEntry { position: entry.position, data: entry.data, forward, messages_end, published_ms }
}
