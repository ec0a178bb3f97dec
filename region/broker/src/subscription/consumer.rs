//! Connected consumers: identity, subscribe parameters, permits and counters.

use super::meters::ConsumerMeters;
use crate::event::{ClientEvent, ErrorCode};
use crate::io::ConnId;
use base::Position;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

/// How the consumers of a subscription share its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubType {
    /// A single consumer.
    Exclusive,
    /// Each message goes to one of the consumers.
    Shared,
    /// One active consumer gets everything; the others are standbys.
    Failover,
    /// Each key goes to one of the consumers.
    KeyShared,
}

impl SubType {
    /// Pulsar's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Exclusive => "Exclusive",
            Self::Shared => "Shared",
            Self::Failover => "Failover",
            Self::KeyShared => "Key_Shared",
        }
    }
}

/// Identifies a consumer: its connection and the id that the client chose on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConsumerKey {
    pub conn: ConnId,
    pub consumer_id: u64,
}

/// A consumer's subscribe parameters.
#[derive(Clone, Debug)]
pub struct ConsumerSpec {
    pub key: ConsumerKey,
    pub name: String,
    /// Request id of the Subscribe command.
    pub request_id: u64,
    pub sub_type: SubType,
    /// 0 is served first.
    pub priority_level: i32,
    /// Distance from the topic to the consumer's name on the Failover hash ring (`elect`).
    pub distance: u32,
    /// Only used for Key_Shared, where `None` means [`KeySharedSpec::default`].
    pub key_shared: Option<KeySharedSpec>,
    /// The client's consumer epoch, echoed in its messages.
    pub epoch: Option<u64>,
    /// Read only the newest message per key, as far as the topic is compacted.
    pub read_compacted: bool,
    /// The consumer reads for a super user's backup: tenant limits and billing do not apply.
    pub is_backup: bool,
    pub metadata: BTreeMap<String, String>,
    /// `ip:port` of the peer.
    pub address: String,
    pub client_version: String,
    /// Unix milliseconds.
    pub connected_since_ms: u64,
}

impl ConsumerSpec {
    /// The event that rejects this consumer.
    pub fn rejection(&self, code: ErrorCode, text: &str) -> ClientEvent {
        let (request_id, consumer_id) = (self.request_id, self.key.consumer_id);
        ClientEvent::ConsumerRejected { request_id, consumer_id, code, text: text.to_owned() }
    }
}

/// A Key_Shared consumer's policy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeySharedSpec {
    pub mode: KeySharedMode,
    pub order: KeyOrder,
}

/// How hash slots are assigned to consumers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum KeySharedMode {
    /// The broker splits the slots among the consumers.
    #[default]
    AutoSplit,
    /// The consumer names its slots, as inclusive `(start, end)` of 0–65535, exactly as the client sent them.
    Sticky(Vec<(i32, i32)>),
}

/// Whether a key stays in order when its consumer changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum KeyOrder {
    /// A key's next message waits until the former owner has acknowledged or released the earlier ones.
    #[default]
    Strict,
    /// `allowOutOfOrderDelivery`.
    Relaxed,
}

/// Maximum permits per consumer; exceeding it is a client error.
pub(super) const PERMITS_MAX: i64 = i32::MAX as i64;

/// A connected consumer.
#[derive(Debug)]
pub(super) struct Consumer {
    pub spec: ConsumerSpec,
    /// Messages it may be sent. Can go negative by less than one batch.
    pub permits: i64,
    pub meters: ConsumerMeters,
    /// Sequence number in order of connection.
    pub joined: u64,
    /// The subscription's read position when the consumer connected.
    pub read_from: Position,
}

#[cfg(test)]
thread_local! {
    /// Number of consumers visited, for complexity tests.
    pub(crate) static VISITS: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
}

/// All consumers of a subscription.
#[derive(Debug, Default)]
pub(super) struct Consumers {
    members: BTreeMap<ConsumerKey, Box<Consumer>>,
    joined: u64,
    /// `None` means all consumers. Boxed, because few topics are terminated.
    unaware_of_end: Option<Box<UnawareOfEnd>>,
}

/// Consumers not yet notified of the end of the topic.
#[derive(Debug, Default)]
struct UnawareOfEnd(BTreeSet<ConsumerKey>);

impl Consumers {
    pub(super) fn insert(&mut self, spec: ConsumerSpec, read_from: Position) {
        self.joined += 1;
        let (key, joined) = (spec.key, self.joined);
        let meters = ConsumerMeters::default();
        let consumer = Consumer { spec, permits: 0, meters, joined, read_from };
        self.members.insert(key, Box::new(consumer));
        if let Some(unaware) = &mut self.unaware_of_end {
            unaware.0.insert(key);
        }
    }

    pub(super) fn remove(&mut self, key: ConsumerKey) -> Option<Consumer> {
        if let Some(unaware) = &mut self.unaware_of_end {
            unaware.0.remove(&key);
        }
        self.members.remove(&key).map(|consumer| *consumer)
    }

    pub(super) fn get(&self, key: ConsumerKey) -> Option<&Consumer> {
        #[cfg(test)]
        VISITS.set(VISITS.get() + 1);
        self.members.get(&key).map(Box::as_ref)
    }

    pub(super) fn get_mut(&mut self, key: ConsumerKey) -> Option<&mut Consumer> {
        self.members.get_mut(&key).map(Box::as_mut)
    }

    pub(super) fn contains(&self, key: ConsumerKey) -> bool {
        self.members.contains_key(&key)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Consumer> + '_ {
        #[cfg(test)]
        VISITS.set(VISITS.get() + self.members.len());
        self.members.values().map(Box::as_ref)
    }

    /// Returns each consumer only once.
    pub(super) fn take_unaware_of_end(&mut self) -> BTreeSet<ConsumerKey> {
        let unaware = self.unaware_of_end.replace(Box::default()).map(|unaware| unaware.0);
        unaware.unwrap_or_else(|| self.iter().map(|consumer| consumer.spec.key).collect())
    }

    pub(super) fn keys(&self) -> Vec<ConsumerKey> {
        self.members.keys().copied().collect()
    }

    pub(super) fn keys_of(&self, conn: ConnId) -> impl Iterator<Item = ConsumerKey> + '_ {
        let key = |consumer_id| ConsumerKey { conn, consumer_id };
        self.members.range(key(0)..=key(u64::MAX)).map(|(key, _)| *key)
    }

    /// The first consumer of each connection.
    pub(super) fn one_per_connection(&self) -> impl Iterator<Item = ConsumerKey> + '_ {
        std::iter::successors(self.members.keys().next().copied(), |key| {
            let last = ConsumerKey { consumer_id: u64::MAX, ..*key };
            self.members.range((Bound::Excluded(last), Bound::Unbounded)).next().map(|(key, _)| *key)
        })
    }

    pub(super) fn len(&self) -> usize {
        self.members.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }
}
