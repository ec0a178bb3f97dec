//! The offset that a replicated entry has in its origin region.
//!
//! The head stores it as an extension. The oldest versions can read neither such a head nor gaps between indexes, so only topics that
//! Kafka or AMQP clients may use get them ([`to_keep`]).

use crate::log::TopicLog;
use base::EntryData;
use bytes::{Buf, Bytes, BytesMut};
use context::BrokerContext;
use entry::{EntryFormat, EntryView};
use managed::RecordChange;
use tenancy::Publishers;
use tenancy::service::Kind;
use wire::stored::{HeadExtension, StoredHead};

const END_KEY: &[u8] = b"adopted";

/// Whether all replicated entries of the topic keep their origin offsets. A Kafka batch always does, and starts the tracking.
pub(crate) fn is_tracked(log: &TopicLog, core: &BrokerContext) -> bool {
    let may_be_read = (core.serves_kafka()
        && (log.state.offsets.is_some() || core.directory.uses_kafka(log.name.namespace())))
        || (has_one_writer(log, core) && may_be_stream(log, core));
    may_be_read && log.copy.is_none()
}

/// Whether the topic may be an AMQP stream, whose consumers keep offsets through a failover or a restore.
pub(crate) fn may_be_stream(log: &TopicLog, core: &BrokerContext) -> bool {
    !log.name.is_system() && core.directory.has_state_topic(Kind::Amqp, log.name.namespace())
}

/// The origin offset of a replicated entry, if the entry keeps it. Otherwise it gets the offset `next`.
pub(crate) fn to_keep(head: &[u8], view: &EntryView, next: u64, log: &TopicLog, core: &BrokerContext) -> Option<u64> {
    let offset = of_head(head)?;
    let is_kept = view.format == EntryFormat::Kafka
        || is_tracked(log, core)
        || is_marked(head)
        || (offset > next && may_become_stream(next == 0, log, core));
    is_kept.then_some(offset)
}

/// Tells the receiving region to keep the offset of this entry. That region cannot know that the topic may be a stream: entries can
/// arrive before the state topic, which is not even replicated without a primary region.
pub(crate) fn mark(data: &mut EntryData) {
    let Ok(head) = StoredHead::decode(&data.head) else { return };
    let mut marked = BytesMut::with_capacity(data.head.len() + size_of::<u64>());
    let offset = HeadExtension::OriginOffset(head.first_index());
    head.encode_with(StoredHead::txn_of(&data.head), Some(offset), &mut marked);
    *data = EntryData::new(marked.freeze(), data.body.clone());
}

fn is_marked(head: &[u8]) -> bool {
    matches!(StoredHead::decode_extended(head), Ok((_, Some(HeadExtension::OriginOffset(_)))))
}

/// For entries without a [`mark`]: the namespace may start to use AMQP later, or the origin has an older version.
fn may_become_stream(is_first: bool, log: &TopicLog, core: &BrokerContext) -> bool {
    let has_port = core.options.ports.iter().any(|port| port.starts_with(Kind::Amqp.name()));
    let is_standby = (has_port || core.directory.is_protected(log.name.namespace())) && has_one_writer(log, core);
    // A region may get its first entry before the namespace gets a primary.
    !log.name.is_system() && (is_standby || (has_port && is_first))
}

/// The origin offset of an entry's first message; `None` if a region has replicated it without tracking.
pub(crate) fn of_head(head: &[u8]) -> Option<u64> {
    let (head, extension) = StoredHead::decode_extended(head).ok()?;
    if head.origin.is_none() {
        return Some(head.first_index());
    }
    match extension? {
        HeadExtension::OriginOffset(offset) => Some(offset),
        HeadExtension::DedupKey(_) | HeadExtension::Late(_) => None,
    }
}

/// The lowest offset for a message that is published here. The only writer skips the offsets that a former one has used up.
pub(crate) fn lowest_own(log: &TopicLog, core: &BrokerContext) -> u64 {
    let end = log.state.offsets.as_ref().map_or(0, |map| map.remote_end().max(stored_end(log)));
    if end > log.state.next_index && has_one_writer(log, core) { end } else { 0 }
}

/// The end of a former primary's log, which may not be durable yet. It is an owner record, which earlier versions ignore.
pub(crate) fn stored_end(log: &TopicLog) -> u64 {
    let record = log.ledger.cursors().owner_records(END_KEY).next();
    record.and_then(|(_, value)| (&value[..]).try_get_u64().ok()).unwrap_or(0)
}

pub(crate) fn store_end(end: u64) -> RecordChange {
    RecordChange::Put { key: Bytes::from_static(END_KEY), value: Bytes::copy_from_slice(&end.to_be_bytes()) }
}

/// Whether only the primary region of the topic's namespace accepts producers.
pub(crate) fn has_one_writer(log: &TopicLog, core: &BrokerContext) -> bool {
    core.primary_record(log.name.namespace()).is_some_and(|record| record.publishers == Publishers::Home)
}
