//! Selection of the entries to replicate to each region.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::origin_offset;
use crate::replication::copy::restricted::Recipient;
use crate::replication::links::awaited::has_one_order;
use crate::replication::links::{OutLink, values};
use base::{EntryData, Position, RegionName};
use bytes::BytesMut;
use link::{Forward, LinkEntry};
use managed::Entry;
use subscription::outflow::forward_to;
use tenancy::GeoDurability;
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
        let remote = env.core.region_number(region);
        if let Some(order) = &self.order {
            order.cut(&mut entries);
        }
        if log.copy_role().is_some() {
            let synced = entries.into_iter().take_while(|entry| entry.position < log.first_unsynced());
            let recipient = Recipient::of(region, log.name(), env.core);
            return Some(synced.map(|entry| self.copy_of(entry, recipient.as_ref(), log)).collect());
        }
        if let Some(copying) = &mut self.copying {
            copying.observe(&entries, remote, log);
        }

        let is_protected = log.settings().policies.is_protected;
        let keeps_order = has_one_order(log, env.core) && self.awaited.keeps_order(env.now.mono);
        let positions = remote.and_then(|number| log.state().remote_indexes.get(&number));
        // A standby that catches up may lack the commit records, and one that confirms receipts must show what it has.
        let sends_txns = || {
            !self.is_catching_up
                && log.settings().policies.geo_durability == GeoDurability::Async
                && env.core.records_commits(log.name().namespace())
                && !base::seeded::is_active("TransactionsReplicatedInPart")
        };
        let recorded_after = log.txns().replicated().recorded_after().filter(|_| sends_txns());
        // A read may return more than the sender's view of the log: entries of open transactions, and those without an fsync.
        let first_open = log.txns().as_used().and_then(|txns| txns.first_open()).unwrap_or(Position::LATEST);
        let first_unsendable = first_open.min(log.first_unsynced());

        let mut taken = Vec::<LinkEntry>::with_capacity(entries.len());
        let mut is_blocked = false;
        for entry in entries.into_iter().take_while(|entry| entry.position < first_unsendable) {
            let head = StoredHead::decode(&entry.data.head).ok();
            let origin = head.as_ref().and_then(|head| log.origin_of(entry.position, head));
            if keeps_order && self.awaited.entries.precedes(origin.map(|origin| origin.region), entry.position) {
                is_blocked = true;
                break; // `awaited` I1
            }

            let is_wanted = head.is_some() && forward_to(&entry, region) == Forward::Yes;
            match origin {
                // The region has published the entry itself.
                Some(origin) if Some(origin.region) == remote => (),
                // Its producer has restricted it to other regions.
                _ if !is_wanted && head.is_some() && !log.is_aborted(entry.position) => {
                    self.withheld = self.withheld.max(Some(entry.position));
                }
                // The region has got it from its origin.
                Some(origin) if positions.and_then(|all| all.last_origin(origin.region)) >= Some(origin.position) => (),
                // Without protection, the origin may have deleted a value that this region has.
                Some(origin) if is_wanted && (is_protected || !log.chain().is_dropped(entry.position)) => {
                    self.awaited.entries.retain_entry(origin, entry.position);
                }
                _ => (),
            }

            let is_sent = is_wanted && origin.is_none(); // `links` I2
            let keeps_txn = recorded_after.is_some_and(|after| after < entry.position);
            taken.push(to_link_entry(entry, head.as_ref(), is_sent, keeps_txn, log));
        }

        if origin_offset::may_be_stream(log, env.core) {
            for entry in taken.iter_mut().filter(|entry| entry.forward == Forward::Yes) {
                origin_offset::mark(&mut entry.data);
            }
        }

        self.track_awaited(region, log, env);
        if is_blocked {
            self.awaited.record_blocked();
        } else if taken.last().is_some_and(|last| last.position >= log.ended_position()) {
            self.awaited.record_caught_up();
        }
        // An empty result would tell the sender that the log has ended.
        if is_blocked && taken.is_empty() { None } else { Some(taken) }
    }

    /// An entry for an exact copy.
    fn copy_of(&mut self, entry: Entry, recipient: Option<&Recipient<'_>>, log: &TopicLog) -> LinkEntry {
        let Entry { position, mut data } = entry;
        if recipient.is_some_and(|recipient| recipient.is_excluded_from(position, &data)) {
            data = entry::placeholder::of(&data);
            if !log.is_aborted(position) {
                self.withheld = self.withheld.max(Some(position));
            }
        }
        let head = StoredHead::decode(&data.head).ok();
        let (messages_end, published_ms) = head.map_or((0, 0), |head| (head.index + 1, head.broker_timestamp_ms));
        LinkEntry { position, data, forward: Forward::Yes, messages_end, published_ms }
    }
}

fn to_link_entry(
    Entry { position, data }: Entry,
    head: Option<&StoredHead>,
    is_sent: bool,
    keeps_txn: bool,
    log: &TopicLog,
) -> LinkEntry {
    let (messages_end, published_ms) = match head {
        Some(head) => (head.index + 1, head.broker_timestamp_ms),
        None if data.head.is_empty() => (values::messages_end(log), 0),
        None => (0, 0),
    };
    let forward = if is_sent && !log.is_aborted(position) { Forward::Yes } else { Forward::Skip };
    let data = if (log.txns().as_used().is_some() && !keeps_txn) || position <= log.chain().dropped_up_to() {
        without_txn(data)
    } else {
        data
    };
    LinkEntry { position, data, forward, messages_end, published_ms }
}

/// A committed entry with the head of an ordinary one (`links` I4).
fn without_txn(data: EntryData) -> EntryData {
    let decoded = StoredHead::txn_of(&data.head).and_then(|_| StoredHead::decode_extended(&data.head).ok());
    let Some((head, extension)) = decoded else { return data };
    let mut plain = BytesMut::new();
    head.encode_with(None, extension, &mut plain);
    EntryData::new(plain.freeze(), data.body)
}
