//! Publish path of a non-persistent topic: dispatch to ready consumers, then the receipt.
//!
//! **Invariants**
//! - I2  a message is not kept after it was offered to all subscriptions, so the connections' windows bound the memory.
//! - I3  a producer's messages reach a consumer in order: each is offered before the next is handled.
//! - I4  the receipt is sent once the message was offered to every subscription, delivered or not. It carries ledger 0 and
//!   entry 0, as in Pulsar: clients take −1 to mean that the broker ignored the message.

use crate::TopicEnv;
use crate::non_persistent::{DropReason, NonPersistentTopic};
use crate::publishing::queue::{check, reject};
use api::client::ProducerKey;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::publish::{PublishKind, PublishRequest, SequenceIds};
use api::usage::{Amount, Meter};
use base::{EntryData, EntryId, LedgerId, Mono, Position, RegionName};
use bytes::Bytes;
use context::limits::{Charge, PublishCharge, Throttle};
use entry::{EntryFormat, EntryView};
use managed::Entry;
use subscription::NonPersistentMessage;

/// The position reported for every non-persistent message.
const NO_POSITION: Position = Position { ledger: LedgerId(0), entry: EntryId(0) };

impl NonPersistentTopic {
    /// Handles a published message. The session has checked that the producer id belongs to this topic.
    ///
    /// # Errors
    /// The condition that the message must wait for.
    pub fn handle_publish(
        &mut self,
        key: ProducerKey,
        request: &PublishRequest,
        charge: Charge,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), Throttle> {
        if !self.is_ready() || self.producers.get(key).is_none() {
            return Ok(());
        }
        let (hints, ids) = match self.check_publish(request) {
            Ok(checked) => checked,
            Err(error) => {
                reject(env, key, request, error);
                return Ok(());
            }
        };
        let messages = hints.num_messages;
        let bytes = request.body.len() as u64;
        let Some(producer) = self.producers.get(key) else { return Ok(()) };
        let rate = self.settings.policies.rates.producer_publish;
        let own = &mut producer.limiter;
        let publish = PublishCharge { conn: key.conn, slot: self.slot, topic: &self.name, rate, own, messages, bytes };
        if let Err(wait) = env.limits.charge_publish(env.now, publish, charge) {
            self.meters.count_rate_limited(charge == Charge::Due);
            return Err(wait);
        }
        if let Some(until) = self.backpressure_until(&hints, env) {
            return Err(Throttle::Capacity(until));
        }
        self.meters.record_in(env.now.mono, messages, bytes);
        self.usage[Meter::In] += Amount::of(messages, request.body.len());
        self.meters.last_publish_ms = env.now.wall_ms;
        if let Some(producer) = self.producers.get(key) {
            producer.messages.record(env.now.mono, u64::from(messages));
            producer.bytes.record(env.now.mono, bytes);
        }
        self.offer(Some(key), &request.body, &hints, None, env); // I2, I3
        self.forward(&request.body, &hints, env);
        let stored = ClientEvent::SendReceipt {
            producer_id: key.producer_id,
            sequence_id: ids.first,
            highest_sequence_id: ids.highest,
            position: Some(NO_POSITION),
        };
        env.out.emit(key.conn, stored); // I4
        Ok(())
    }

    /// Until when a message must wait: for the next step's work budget, or because an eligible consumer's connection is full.
    fn backpressure_until(&mut self, hints: &EntryView, env: &TopicEnv<'_>) -> Option<Mono> {
        if env.out.work.is_spent() {
            return Some(env.now.mono);
        }
        let is_full = self.subs.values_mut().any(|sub| sub.is_backpressured(hints, env.out));
        if is_full { self.backpressure.take(env.now.mono) } else { None }
    }

    fn check_publish(&self, request: &PublishRequest) -> Result<(EntryView, SequenceIds), BrokerError> {
        let message = match request.kind {
            PublishKind::Message(message) if message.format == EntryFormat::Pulsar => message,
            PublishKind::Message(_) | PublishKind::Kafka(_) => {
                let text = "a non-persistent topic takes only Pulsar's entry format".to_owned();
                return Err((ErrorCode::NotAllowed, text));
            }
        };
        if message.txn.is_some() {
            return Err((ErrorCode::NotAllowed, "a non-persistent topic takes no part in transactions".to_owned()));
        }
        let hints = check(request, self.settings.policies.limits.message_bytes)?;
        if self.settings.policies.encryption_required && !hints.has_encryption_keys {
            let text = format!("namespace {} requires encrypted messages", self.name.namespace());
            return Err((ErrorCode::Invalid, text));
        }
        Ok((hints, message.numbering.sequence_ids()))
    }

    /// Offers a message from another region to the local subscriptions only.
    pub fn receive_from_region(&mut self, from: &RegionName, body: &Bytes, env: &mut TopicEnv<'_>) {
        let Ok(hints) = EntryView::scan(EntryFormat::Pulsar, body) else { return };
        if self.is_ready() {
            self.meters.link(from).received.record(env.now.mono, hints.num_messages, body.len() as u64);
            self.usage[Meter::ReplicatedIn] += Amount::of(hints.num_messages, body.len());
            self.offer(None, body, &hints, Some(from), env);
        }
    }

    /// Offers a message to every subscription, and counts those that miss it.
    fn offer(
        &mut self,
        publisher: Option<ProducerKey>,
        body: &Bytes,
        hints: &EntryView,
        origin: Option<&RegionName>,
        env: &mut TopicEnv<'_>,
    ) {
        // The checksum is unused for entries that are not stored.
        let data = EntryData::with_checksum(Bytes::new(), body.clone(), 0);
        let entry = Entry { position: NO_POSITION, data };
        let message = NonPersistentMessage { entry: &entry, hints, origin, partition: self.partition() };
        env.out.work.add(self.subs.len() as u64);
        let mut missed = [0; DropReason::ALL.len()];
        let mut limit = env.limits.subscription_dispatch((self.slot, 0), self.name.tenant(), None);
        for sub in self.subs.values_mut() {
            match sub.offer(&message, env.now, &mut limit, env.out) {
                Ok((sent, delivered)) => {
                    [Meter::Out, Meter::Egress].into_iter().for_each(|meter| self.usage[meter] += sent);
                    self.usage[Meter::Delivered] += delivered;
                }
                Err(reason) => missed[reason as usize] += hints.num_messages,
            }
        }
        if self.subs.is_empty() {
            missed[DropReason::NoSubscription as usize] = hints.num_messages;
        }
        for (reason, messages) in DropReason::ALL.into_iter().zip(missed).filter(|(_, messages)| *messages > 0) {
            self.drops.record(env.now.mono, reason, messages);
            if let Some(key) = publisher {
                self.producer_drops.entry(key).or_default().record(env.now.mono, reason, messages);
            }
        }
    }
}
