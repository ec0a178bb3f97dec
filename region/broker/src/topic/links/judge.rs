//! Which entries go to which region.

use base::RegionName;
use link::{Awaited, Forward, LinkEntry};
use managed::Entry;
use wire::payload::PayloadHints;
use wire::stored::StoredHead;

pub(super) fn judge_all(entries: Vec<Entry>, region: &RegionName, awaited: &mut Awaited) -> Vec<LinkEntry> {
    entries.into_iter().map(|entry| judge(entry, region, awaited)).collect()
}

/// Decides whether an entry goes to `region` (`links` I2 and the message's own list of regions).
fn judge(entry: Entry, region: &RegionName, awaited: &mut Awaited) -> LinkEntry {
    let head = StoredHead::decode(&entry.data.head);
    let (forward, messages_end, published_ms) = match &head {
        Ok(head) if let Some(origin) = head.origin => {
            if chosen(&entry, region) == Forward::Yes {
                awaited.expect(origin, entry.position);
            }
            (Forward::Skip, head.index + 1, head.broker_timestamp_ms)
        }
        Ok(head) => (chosen(&entry, region), head.index + 1, head.broker_timestamp_ms),
        Err(_) => (Forward::Skip, 0, 0),
    };
    LinkEntry { position: entry.position, data: entry.data, forward, messages_end, published_ms }
}

pub(crate) fn chosen(entry: &Entry, region: &RegionName) -> Forward {
    let Ok(hints) = PayloadHints::scan(&entry.data.body) else { return Forward::Yes };
    let listed =
        hints.replicate_to.is_empty() || hints.replicate_to.iter().any(|name| name == region.as_str().as_bytes());
    if listed { Forward::Yes } else { Forward::Skip }
}
