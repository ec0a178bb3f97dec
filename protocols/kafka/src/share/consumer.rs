//! A share session's consumer of one partition: its permits, the entries that the client has yet to fetch, and its locks.
//!
//! Every delivered entry is buffered or locked until it is acknowledged or goes back to the subscription.
//!
//! **Invariants**
//! - I1  an entry that the client does not fetch within [`BUFFER_TIME`] goes back without a higher delivery count.
//! - I2  only this consumer raises a count, and only that of a locked entry. The subscription does not when a consumer leaves.
//! - I3  a response ends with an entry's last delivery, so a record that crashes its member does not use up that of other entries.

use super::locks::{AckBatch, Acknowledged, Lock, Locks};
use crate::errors::Error;
use crate::scope::{self, Fallible, succeeded};
use crate::task::{Effect, Output, Task};
use api::admin_command::StartAt;
use api::client::{Durability, SubType};
use api::offsets::{BY_OFFSET, OffsetQuery, StoredDelivery};
use api::request::{
    AckRequest, AckSubscriptionRequest, AckedId, AckedIds, ClientRequest, OrderedNackRequest, RedeliverRequest,
    Redelivery, SubscribeRequest,
};
use api::share_group::SHARE_CONSUMER;
use base::{Mono, Position, earliest};
use bytes::{Bytes, BytesMut};
use entry::kafka::append_live;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::share_fetch_response::AcquiredRecords;
use std::collections::VecDeque;
use std::time::Duration;
use wire::stored::StoredHead;

pub(super) const BUFFER_TIME: Duration = Duration::from_millis(250);

/// The group's configs for acquired records.
#[derive(Clone, Copy, Default)]
pub(super) struct LockRules {
    pub duration: Duration,
    pub delivery_limit: u32,
}

/// What a response may still take. Its last batch may exceed both.
#[derive(Clone, Copy, Default)]
pub(super) struct Room {
    pub records: u32,
    pub bytes: usize,
}

impl Room {
    pub(super) fn is_full(self) -> bool {
        self.records == 0 || self.bytes == 0
    }
}

#[derive(Default)]
pub(super) struct Consumer {
    pub id: u64,
    log: String,
    /// Deliveries, with their charges in the connection's window and their deadlines.
    buffer: VecDeque<(Box<StoredDelivery>, u64, Mono)>,
    pub locks: Locks,
    /// The last grant; `None` once a delivery has used a part of it.
    permits: Option<u32>,
    /// It has returned entries that the client did not fetch, so the partition probably has some.
    pub has_backlog: bool,
}

/// Unlike `Ack`, this request gets a response even if the broker has just closed the consumer.
pub(super) fn store_acks(topic: String, subscription: String, ids: Vec<AckedId>) -> Fallible<()> {
    let request = move |request_id| AckSubscriptionRequest { request_id, topic, subscription, ids };
    scope::call(|id| ClientRequest::AckSubscription(Box::new(request(id)))).map(succeeded)
}

/// The bitset of an entry's unacknowledged records from this offset on; `None` if the entry has no earlier offset.
fn live_from(offset: u64, delivery: &StoredDelivery) -> Option<Vec<i64>> {
    let head = StoredHead::decode(&delivery.data.head).ok().filter(|head| head.first_index() < offset)?;
    let mut live = vec![0; head.messages.div_ceil(64) as usize];
    for index in (offset - head.first_index()) as usize..head.messages as usize {
        let before = if delivery.live.is_empty() { -1 } else { delivery.live.get(index / 64).copied().unwrap_or(0) };
        live[index / 64] |= before & (1 << (index % 64));
    }
    Some(live)
}

impl Consumer {
    /// Joins the group's subscription, which is created at `start` if it is missing.
    pub(super) fn open(id: u64, log: String, (group, member): (String, String), start: StartAt) -> Fallible<Self> {
        let topic = log.clone();
        let request = move |request_id| SubscribeRequest {
            request_id,
            consumer_id: id,
            topic,
            subscription: group,
            sub_type: SubType::Shared,
            durability: Durability::Durable,
            consumer_name: member,
            metadata: [BY_OFFSET, SHARE_CONSUMER].map(|key| (key.to_owned(), "true".to_owned())).into(),
            start,
            replicated: true,
            ..SubscribeRequest::default()
        };
        let reply = scope::call(|request_id| ClientRequest::Subscribe(Box::new(request(request_id))));
        // This query fails as a client expects if the partition has another owner.
        scope::offsets(log.clone(), OffsetQuery::DurableBounds).and_then(move |_| {
            let opened = Self { id, log, permits: Some(0), ..Self::default() };
            reply.map(|event| succeeded(event).map(|()| opened))
        })
    }

    /// Returns all entries to the subscription.
    pub(super) fn close(mut self, out: &mut Output) {
        self.return_buffer(out);
        let locked = self.locks.expire(Mono(u64::MAX));
        self.redeliver(locked, out); // I2
        let request_id = out.next_id();
        out.request(ClientRequest::CloseConsumer { request_id, consumer_id: self.id });
    }

    pub(super) fn set_permits(&mut self, messages: u32, out: &mut Output) {
        if self.permits.replace(messages) != Some(messages) {
            out.request(ClientRequest::Flow { consumer_id: self.id, messages });
        }
    }

    pub(super) fn has_data(&self) -> bool {
        !self.buffer.is_empty()
    }

    pub(super) fn push(
        &mut self,
        now: Mono,
        mut delivery: Box<StoredDelivery>,
        bytes: u64,
        rules: LockRules,
        out: &mut Output,
    ) {
        self.permits.take_if(|permits| *permits > 0);
        let consumer_id = self.id;
        let position = delivery.position;
        let mut acknowledge_except = |ack_set| {
            let acked = AckedIds::Individual(vec![AckedId { position, ack_set }]);
            out.request(ClientRequest::Ack(AckRequest { consumer_id, request_id: None, acked, txn: None }));
        };
        let undeleted = live_from(delivery.log_start, &delivery);
        if delivery.redeliveries >= rules.delivery_limit
            || undeleted.as_ref().is_some_and(|live| live.iter().all(|word| *word == 0))
        {
            acknowledge_except(Vec::new());
            return out.effects.push(Effect::Consumed(bytes));
        }
        if let Some(live) = undeleted {
            acknowledge_except(live.clone());
            delivery.live = live;
        }
        self.buffer.push_back((delivery, bytes, now + BUFFER_TIME));
    }

    /// Locks buffered entries for the client. Batches are sent whole, and the client skips the records that it has not acquired.
    pub(super) fn acquire(
        &mut self,
        now: Mono,
        room: &mut Room,
        rules: LockRules,
        out: &mut Output,
    ) -> Result<(Bytes, Vec<AcquiredRecords>), Error> {
        // A redelivery may follow newer entries, and clients need ascending offsets.
        self.buffer.make_contiguous().sort_by_key(|(delivery, ..)| delivery.position);
        let mut records = BytesMut::new();
        let mut acquired = Vec::new();
        while !room.is_full()
            && let Some((delivery, bytes, _)) = self.buffer.pop_front()
        {
            out.effects.push(Effect::Consumed(bytes));
            let before = records.len();
            let StoredDelivery { position, data, live, permits, redeliveries, .. } = *delivery;
            let (Ok(head), Ok(())) = (StoredHead::decode(&data.head), append_live(&data, &[], &mut records)) else {
                self.redeliver(vec![position], out);
                if before > 0 {
                    break;
                }
                return Err(Error::new(Code::CorruptMessage, format!("entry {position} of {} is damaged", self.log)));
            };
            let count = redeliveries + 1;
            let is_last_delivery = count >= rules.delivery_limit;
            room.records = if is_last_delivery { 0 } else { room.records.saturating_sub(permits) }; // I3
            room.bytes = room.bytes.saturating_sub(records.len() - before);
            let lock = Lock::new(position, head.messages.max(1), &live, is_last_delivery, now + rules.duration);
            acquired.extend(self.locks.insert(head.first_index().cast_signed(), lock).into_iter().map(|range| {
                let offsets = AcquiredRecords::default().with_first_offset(range.start).with_last_offset(range.end - 1);
                offsets.with_delivery_count(count.try_into().unwrap_or(i16::MAX))
            }));
        }
        Ok((records.freeze(), acquired))
    }

    /// Stores a client's acknowledgements. Returns the outcome, and the entries for [`Self::redeliver`].
    pub(super) fn acknowledge(
        &mut self,
        group: &str,
        batches: &[AckBatch],
        renewed_until: Mono,
    ) -> Task<(Result<(), Error>, Vec<Position>)> {
        let Acknowledged { ids, unlocked } = match self.locks.acknowledge(batches, renewed_until) {
            Ok(acknowledged) if acknowledged.ids.is_empty() => return Task::Done((Ok(()), acknowledged.unlocked)),
            Ok(acknowledged) => acknowledged,
            Err(error) => return Task::Done((Err(error), Vec::new())),
        };
        store_acks(self.log.clone(), group.to_owned(), ids).map(|stored| (stored, unlocked))
    }

    /// Returns what is unacknowledged of these entries, with a higher delivery count.
    pub(super) fn redeliver(&self, positions: Vec<Position>, out: &mut Output) {
        if !positions.is_empty() {
            let entries = Redelivery::Only(positions);
            out.request(ClientRequest::Redeliver(RedeliverRequest { consumer_id: self.id, entries, epoch: None }));
        }
    }

    fn return_buffer(&mut self, out: &mut Output) {
        self.set_permits(0, out);
        if self.has_data() {
            out.effects.push(Effect::Consumed(self.buffer.iter().map(|(_, bytes, _)| bytes).sum()));
            let returned = self.buffer.drain(..).map(|(delivery, ..)| delivery.position).collect();
            out.request(ClientRequest::OrderedNack(OrderedNackRequest {
                consumer_id: self.id,
                failed: Vec::new(),
                returned,
            }));
            self.has_backlog = true;
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.buffer.front().map(|(.., at)| *at), self.locks.next_deadline())
    }

    pub(super) fn expire(&mut self, now: Mono, out: &mut Output) {
        if self.buffer.front().is_some_and(|(.., at)| *at <= now) {
            self.return_buffer(out); // I1
        }
        let expired = self.locks.expire(now);
        self.redeliver(expired, out);
    }
}
