//! Delivery of one entry to one consumer, shared by all dispatchers.
//!
//! **Invariants**
//! - I1  nothing is sent to a consumer without permits or to a connection whose window is full.
//! - I2  an entry costs one permit per unacknowledged message, so permits go negative by less than one batch.
//!   The client is sent the same number and returns that many permits.
//! - I3  an acknowledged entry is not redelivered even before the ack is durable. Otherwise another consumer
//!   would process a message of a key whose next messages are released once the ack is durable.
//! - I4  a filtered entry is acknowledged before a consumer is chosen for it.
//! - I5  an aborted entry is never sent, nor a message that an open transaction has acknowledged.
//! - I6  a placeholder is acknowledged like a filtered entry. Only a backup gets it, because that expects every position.

use super::SubscriptionOptions;
use super::consumer::Consumers;
use super::cursor_ops::CursorOps;
use super::filter::Filter;
use super::meters::{Sent, SubscriptionMeters};
use super::pending::RedeliveryCounts;
use crate::env::{Env, SubId, cursor};
use crate::late;
use crate::log_start;
use api::client::{ConsumerKey, ConsumerSpec, SubType};
use api::event::Delivery;
use api::offsets::StoredDelivery;
use api::usage::Amount;
use base::lazy_box::LazyBox;
use base::{EntryData, Now, Position, RegionName};
use entry::{EntryFormat, EntryView, with_head};
use link::cursors::IdMapping;
use managed::{AckSet, Cursor, CursorId, CursorKind, Entry};
use txn::participant::{Participant, Remaining};
use wire::stored::StoredHead;

/// The parts of a subscription that its dispatcher borrows.
#[derive(Debug)]
pub(crate) struct DispatchCtx<'a> {
    pub id: SubId,
    pub cursor: CursorId,
    pub options: SubscriptionOptions,
    /// Nothing is sent, even from a completed read: the cursor is being reset, or another region serves the subscription.
    pub paused: bool,
    /// Nothing is sent while the log ends beyond this position (`merge`).
    pub merged_up_to: Position,
    pub ids: &'a IdMapping,
    pub consumers: &'a mut Consumers,
    pub redeliveries: &'a mut RedeliveryCounts,
    pub meters: &'a mut LazyBox<SubscriptionMeters>,
    pub ops: &'a mut CursorOps,
    pub filter: &'a mut Filter,
}

/// The part of an entry to send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Unacked {
    /// Number of unacknowledged messages; at least 1.
    pub messages: u32,
    /// Bit set of those messages, 64 per word; empty for all.
    pub left: Vec<i64>,
}

/// Advances `read_from` past the mark-delete position and past entries that are already acknowledged.
pub(crate) fn skip_acked(read_from: Position, id: CursorId, env: &Env<'_>) -> Position {
    let Some(cursor) = cursor(env, id) else { return read_from };
    let read_from = read_from.max(cursor.mark_delete().next());
    cursor.acked_through(read_from).map_or(read_from, Position::next)
}

impl DispatchCtx<'_> {
    /// Whether I1 allows sending to this consumer.
    pub(super) fn can_take(&self, env: &Env<'_>, key: ConsumerKey) -> bool {
        let has_permits = self.consumers.get(key).is_some_and(|consumer| consumer.permits > 0);
        !self.paused && has_permits && env.may_send_to(key.conn) && !self.awaits_merge(env)
    }

    /// Whether acknowledgements of another region have to be merged before anything is sent.
    pub(super) fn awaits_merge(&self, env: &Env<'_>) -> bool {
        env.ledger.chain().last_confirmed() > self.merged_up_to
    }

    /// Whether the entry at `position` must wait because the acknowledgements have too many holes.
    pub(super) fn waits_for_holes(&self, env: &Env<'_>, position: Position) -> bool {
        super::holes::holds_back(env.ledger, self.cursor, position, self.is_short_of_memory(env))
    }

    /// A service asks the account itself, because it knows which of its clients would free memory.
    pub(super) fn is_short_of_memory(&self, env: &Env<'_>) -> bool {
        env.is_short_of_memory && !self.consumers.is_only_host()
    }

    /// Whether filtering must stop for now: dispatch is paused, the call's work budget is spent, or too many acks of filtered
    /// entries await storage.
    pub(super) fn is_filter_busy(&self) -> bool {
        let is_busy = self.filter.is_on() && (self.paused || self.ops.is_congested());
        is_busy || self.filter.is_exhausted() || self.ops.is_dropping_too_fast()
    }

    /// The part of `entry` to send; `None` if it is fully acknowledged (I3), filtered out (I4), or outside the key ranges of an
    /// Exclusive consumer. Queues the acknowledgement of an entry that is filtered out or aborted.
    pub(super) fn unacked(&mut self, env: &Env<'_>, entry: &Entry) -> Option<Unacked> {
        if let Some(txns) = env.txns.as_used() {
            let is_withheld = self.withhold_for_txn(txns, env, entry);
            if is_withheld {
                return None; // I5
            }
        }

        let messages = messages_of(entry);
        let unacked = match self.remaining(env, entry.position) {
            Remaining::Nothing => return None,
            Remaining::Some(left) => Unacked { messages: within(&left, messages), left: left.to_wire() },
            Remaining::All => Unacked { messages, left: Vec::new() },
        };
        if self.filter.is_out_of_range(entry) {
            return None;
        }

        // A client's ack set may leave only indexes that the batch does not have.
        let is_wanted = unacked.messages > 0 && !self.skips_placeholder(entry) && self.filter.accepts(entry);
        if !is_wanted {
            self.ops.drop_entry(entry.position); // I4
            self.filter.record_dropped(unacked.messages);
            return None;
        }
        Some(unacked)
    }

    /// I6
    fn skips_placeholder(&self, entry: &Entry) -> bool {
        entry::placeholder::is_placeholder(&entry.data) && !self.consumers.iter().any(|one| one.spec.is_backup)
    }

    /// Drops an aborted entry, or records one that is acknowledged only thanks to open transactions. Returns whether it is either.
    fn withhold_for_txn(&mut self, txns: &Participant, env: &Env<'_>, entry: &Entry) -> bool {
        let Some(cursor) = cursor(env, self.cursor) else { return false };
        let position = entry.position;
        if txns.is_aborted(entry) {
            if cursor.kind() == CursorKind::Durable && self.ops.remaining(cursor, position) != Remaining::Nothing {
                self.ops.drop_entry(position);
                self.filter.record_dropped(0);
            }
            return true;
        }
        let is_held = txns.acks().remaining(self.cursor, position) != Remaining::All && self.is_acked(env, position);
        let is_shared = |kind| matches!(kind, SubType::Shared | SubType::KeyShared);
        if is_held && self.consumers.iter().next().is_some_and(|one| is_shared(one.spec.sub_type)) {
            self.ops.record_skipped(position, &EntryView::of(&entry.data).unwrap_or_default());
        }
        is_held
    }

    /// Whether the entry is fully acknowledged, counting pending acknowledgements.
    pub(super) fn is_acked(&self, env: &Env<'_>, position: Position) -> bool {
        self.remaining(env, position) == Remaining::Nothing
    }

    /// An upper bound of the unacknowledged messages of an entry.
    pub(super) fn messages_left(&self, env: &Env<'_>, position: Position) -> u32 {
        match self.remaining(env, position) {
            Remaining::All => u32::MAX,
            Remaining::Some(left) => left.unacked(),
            Remaining::Nothing => 0,
        }
    }

    /// The messages of an entry that neither the cursor, a pending operation nor an open transaction has acknowledged.
    fn remaining(&self, env: &Env<'_>, position: Position) -> Remaining {
        let Some(cursor) = cursor(env, self.cursor) else { return Remaining::Nothing };
        let in_txns = env.txns.as_used().map_or(Remaining::All, |txns| txns.acks().remaining(self.cursor, position));
        self.ops.remaining(cursor, position).intersect(in_txns)
    }

    pub(super) fn record_acked(&mut self, now: Now, key: ConsumerKey, messages: u64) {
        self.meters.or_default().traffic.record_acked(now, messages);
        if let Some(consumer) = self.consumers.get_mut(key) {
            consumer.meters.record_acked(now, messages);
        }
    }

    /// Counts the redelivery of an entry that a consumer returned unprocessed; its redelivery count does not increase.
    pub(super) fn record_returned(&mut self, now: Now, key: ConsumerKey, position: Position, messages: u64) {
        if self.redeliveries.count(position) > 0 {
            return; // `send` will count it.
        }
        self.meters.or_default().traffic.redelivered.record(now.mono, messages);
        if let Some(consumer) = self.consumers.get_mut(key) {
            consumer.meters.redelivered.record(now.mono, messages);
        }
    }

    /// Sends `entry`, charges its permits and the dispatch limits, counts it.
    pub(super) fn send(&mut self, env: &mut Env<'_>, key: ConsumerKey, entry: &Entry, unacked: Unacked) {
        let Some(consumer) = self.consumers.get_mut(key) else { return };
        assert!(consumer.permits > 0 && env.out.writable(key.conn), "deliver I1: sent without permits or window");
        let redeliveries = match consumer.spec.sub_type {
            SubType::Shared | SubType::KeyShared => self.redeliveries.count(entry.position),
            SubType::Exclusive | SubType::Failover => 0,
        };

        consumer.permits -= i64::from(unacked.messages); // I2
        let sent = Sent { messages: unacked.messages, bytes: entry.data.body.len() as u64, redeliveries };
        self.filter.record_sent(unacked.messages);
        consumer.meters.record_sent(env.now, sent);
        self.meters.or_default().traffic.record_sent(env.now, sent);

        // Consumers that read by offset get the entry as stored. Only the internal API can carry its head.
        let spec = &consumer.spec;
        let by_offset = spec.options.by_offset && env.out.wire_protocol(key.conn).is_none();
        let converted = if by_offset { None } else { converted_for(spec, entry, self.filter) };

        // Rate limits apply to the size that the client gets, so the conversion comes first.
        let bytes = if by_offset && EntryFormat::of_head(&entry.data.head) != EntryFormat::Pulsar {
            sent.bytes
        } else {
            self.filter.delivered_bytes(converted.as_ref().unwrap_or(entry), spec, env.out)
        };
        env.limit.charge(env.now.mono, sent.messages, bytes);
        env.limit.charge_role(env.now.mono, key.conn, sent.messages, bytes);
        count_usage(env, self.cursor, spec, entry, sent.messages, bytes);
        crate::spans::delivered(env, spec, entry, &unacked.left, redeliveries);

        // Backups and readers of the stored format get a late entry without the mark.
        let may_mark_late = env.late.is_some() && !spec.is_backup && !spec.options.stored_format;
        if by_offset {
            let mark = |origin: &str, cost: &mut usize| entry::late::mark(&entry.data, origin, cost);
            let marked = if may_mark_late { late::marked(&entry.data, env, mark) } else { None };
            let data = marked.unwrap_or_else(|| entry.data.clone());
            self.send_stored(env, key, Entry { position: entry.position, data }, unacked, redeliveries);
            return;
        }

        // `rewritten` is `None` as long as the consumer can get the stored bytes without a copy.
        let origin = origin_of(entry, env);
        let mut rewritten = converted;
        if may_mark_late {
            let body = &rewritten.as_ref().unwrap_or(entry).data.body;
            let mark = |origin: &str, cost: &mut usize| entry::late::mark_pulsar(body, origin, cost).map(unstored);
            if let Some(data) = late::marked(&entry.data, env, mark) {
                rewritten = Some(Entry { position: entry.position, data });
            }
        }
        if spec.options.heads.includes(&entry.data.head) {
            let body = &rewritten.as_ref().unwrap_or(entry).data.body;
            if let Some(body) = with_head::join(&entry.data.head, origin.map_or("", RegionName::as_str), body) {
                rewritten = Some(Entry { position: entry.position, data: unstored(body) });
            }
        }

        let delivery = Delivery {
            consumer_id: key.consumer_id,
            entry: rewritten.as_ref().unwrap_or(entry),
            id: self.ids.id_of(entry.position),
            partition: env.partition,
            redeliveries,
            permits: unacked.messages,
            ack_set: unacked.left,
            epoch: spec.epoch,
            origin,
        };
        env.out.deliver(key.conn, delivery);
    }

    fn send_stored(&self, env: &mut Env<'_>, key: ConsumerKey, entry: Entry, unacked: Unacked, redeliveries: u32) {
        let is_whole = env.ledger.chain().dropped_up_to() == Position::EARLIEST;
        let log_start = match cursor(env, self.cursor).map(Cursor::kind) {
            Some(CursorKind::Durable) => log_start::deleted_before(env.ledger),
            _ => log_start::start_offset(env.ledger, env.compacted, is_whole),
        };
        let delivery = StoredDelivery {
            consumer_id: key.consumer_id,
            position: entry.position,
            data: entry.data,
            permits: unacked.messages,
            redeliveries,
            live: unacked.left,
            log_start,
            is_compacted: self.options.is_kafka_compacted,
        };

        // The entry is charged already, so this is the wait that it causes.
        let now = env.now.mono;
        let blocked_until = env.limit.blocked_until(now).max(env.limit.role_blocked_until(now, key.conn));
        if let Some(until) = blocked_until {
            env.out.emit(key.conn, api::event::ClientEvent::DispatchThrottled(until.since(now)));
        }
        env.out.deliver_stored(key.conn, delivery);
    }
}

/// Counts a delivery of `bytes` as the tenant's usage. What hosts and backups read is not counted.
fn count_usage(env: &mut Env<'_>, cursor: CursorId, consumer: &ConsumerSpec, entry: &Entry, messages: u32, bytes: u64) {
    if consumer.meters_deliveries() {
        env.outflow.or_default().record_dropped(cursor, entry.position);
    } else if !consumer.is_backup {
        let outflow = env.outflow.or_default();
        outflow.count_delivery(env.ledger, cursor, consumer.sub_type, entry, messages, env.is_short_of_memory);
        outflow.delivered += Amount(messages.into(), bytes);
    }
}

/// A body that is only sent, and so needs neither a head nor a checksum.
fn unstored(body: bytes::Bytes) -> EntryData {
    EntryData::with_checksum(Default::default(), body, 0)
}

/// An entry of another format than Pulsar's as the consumer gets it: converted, or tagged if it reads the stored format.
fn converted_for(consumer: &ConsumerSpec, entry: &Entry, filter: &mut Filter) -> Option<Entry> {
    let body = match EntryFormat::of_head(&entry.data.head) {
        EntryFormat::Pulsar => return None,
        format if consumer.options.stored_format => entry::tagged::tag(format, messages_of(entry), &entry.data.body),
        _ => filter.convert(entry).into_owned(),
    };
    Some(Entry { position: entry.position, data: unstored(body) })
}

/// The number of messages in `left` that exist in a batch of `messages`.
fn within(left: &AckSet, messages: u32) -> u32 {
    left.intersect(&AckSet::all_unacked(messages)).unacked()
}

/// The region that an entry came from; `None` when it was published here, or in a region that is no longer registered.
fn origin_of<'e>(entry: &Entry, env: &Env<'e>) -> Option<&'e RegionName> {
    let replicated = StoredHead::decode(&entry.data.head).ok()?.origin.map(|origin| origin.region);
    let late = || Some(StoredHead::late_origin_of(&entry.data.head)?.position.ledger.region());
    env.regions.get(&replicated.or_else(late)?)
}

/// Messages in an entry. A head that cannot be read counts as one message: the client checks the body itself.
fn messages_of(entry: &Entry) -> u32 {
    StoredHead::decode(&entry.data.head).map_or(1, |head| head.messages.max(1))
}
