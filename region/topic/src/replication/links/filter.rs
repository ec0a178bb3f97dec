//! Selection of the entries to replicate to each region.

use crate::log::TopicLog;
use base::{EntryData, RegionName};
use bytes::BytesMut;
use link::{BackfillRetention, Forward, LinkEntry};
use managed::Entry;
use subscription::outflow::forward_to;
use wire::stored::StoredHead;

pub(crate) fn to_link_entries(
    entries: Vec<Entry>,
    region: &RegionName,
    awaited: &mut BackfillRetention,
    log: &TopicLog,
) -> Vec<LinkEntry> {
    let entries = log.cut_unstable(entries).into_iter().map(|entry| to_link_entry(entry, region, awaited));
    let decided = entries.map(|entry| match log.txns().as_used() {
        None => entry,
        Some(txns) if txns.is_aborted_at(entry.position) => LinkEntry { forward: Forward::Skip, ..entry },
        Some(_) => LinkEntry { data: without_txn(entry.data), ..entry },
    });
    decided.collect()
}

/// A committed entry with the head of an ordinary one (`links` I4).
fn without_txn(data: EntryData) -> EntryData {
    let decoded = StoredHead::txn_of(&data.head).and_then(|_| StoredHead::decode_with_dedup_key(&data.head).ok());
    let Some((head, key)) = decoded else { return data };
    let mut plain = BytesMut::new();
    head.encode_with(None, key, &mut plain);
    EntryData::new(plain.freeze(), data.body)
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
