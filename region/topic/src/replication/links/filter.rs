//! Selection of the entries to replicate to each region.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::links::{OutLink, values};
use base::{EntryData, RegionName};
use bytes::BytesMut;
use link::{Forward, LinkEntry};
use managed::Entry;
use subscription::outflow::forward_to;
use wire::stored::StoredHead;

impl OutLink {
    /// The result of a read as the sender takes it; `None` if the first entry must wait for those of a third region.
    pub(crate) fn filter_entries(
        &mut self,
        mut entries: Vec<Entry>,
        region: &RegionName,
        log: &TopicLog,
        env: &TopicEnv<'_>,
    ) -> Option<Vec<LinkEntry>> {
        self.order.iter().for_each(|order| order.cut(&mut entries));
        self.copying.iter_mut().for_each(|copying| copying.observe(&entries, env.core.region_number(region), log));
        let keeps_order = log.settings().policies.is_protected && self.awaited.keeps_order(env.now.mono);
        let (mut taken, mut is_blocked) = (Vec::with_capacity(entries.len()), false);
        let has_arrived = |origin: &wire::stored::Origin| {
            let remote = env.core.region_number(region);
            let positions = remote.and_then(|number| log.state().remote_indexes.get(&number));
            remote == Some(origin.region)
                || positions.and_then(|positions| positions.last_origin(origin.region)) >= Some(origin.position)
        };
        for entry in log.cut_unstable(entries) {
            let head = StoredHead::decode(&entry.data.head).ok();
            let origin = head.as_ref().and_then(|head| head.origin);
            is_blocked =
                keeps_order && self.awaited.entries.precedes(origin.map(|origin| origin.region), entry.position);
            if is_blocked {
                break; // `awaited` I1
            }
            let is_wanted = head.is_some() && forward_to(&entry, region) == Forward::Yes;
            if head.is_some()
                && !is_wanted
                && !log.is_aborted(entry.position)
                && !origin.is_some_and(|origin| env.core.region_number(region) == Some(origin.region))
            {
                self.withheld = self.withheld.max(Some(entry.position));
            }
            if let Some(origin) = origin.filter(|origin| is_wanted && !has_arrived(origin)) {
                self.awaited.entries.retain_entry(origin, entry.position);
            }
            taken.push(to_link_entry(entry, head.as_ref(), is_wanted && origin.is_none(), log)); // `links` I2
        }
        self.track_awaited(region, log, env);
        if is_blocked {
            self.awaited.record_blocked();
        }
        (!is_blocked || !taken.is_empty()).then_some(taken)
    }
}

fn to_link_entry(
    Entry { position, data }: Entry,
    head: Option<&StoredHead>,
    is_sent: bool,
    log: &TopicLog,
) -> LinkEntry {
    let (messages_end, published_ms) = match head {
        Some(head) => (head.index + 1, head.broker_timestamp_ms),
        None if data.head.is_empty() => (values::messages_end(log), 0),
        None => (0, 0),
    };
    let forward = if is_sent && !log.is_aborted(position) { Forward::Yes } else { Forward::Skip };
    let data = if log.txns().as_used().is_some() || position <= log.chain().dropped_up_to() {
        without_txn(data)
    } else {
        data
    };
    LinkEntry { position, data, forward, messages_end, published_ms }
}

/// A committed entry with the head of an ordinary one (`links` I4).
fn without_txn(data: EntryData) -> EntryData {
    let decoded = StoredHead::txn_of(&data.head).and_then(|_| StoredHead::decode_with_dedup_key(&data.head).ok());
    let Some((head, key)) = decoded else { return data };
    let mut plain = BytesMut::new();
    head.encode_with(None, key, &mut plain);
    EntryData::new(plain.freeze(), data.body)
}
