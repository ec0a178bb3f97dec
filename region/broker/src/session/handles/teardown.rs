//! Incremental teardown of the producers and consumers of closed connections.
//!
//! A connection can have thousands. They leave their topics one step's budget at a time. Until then they get no messages, and a
//! conflicting new client replaces them at once (`liveness`).
//!
//! **Tests**  `topic_tests/scale.rs`.

use super::consume::ConsumerHandle;
use super::produce::ProducerHandle;
use api::client::{ConsumerKey, ProducerKey};
use api::io::ConnId;
use base::{Mono, OwnerId, SubscriptionName};
use std::collections::{BTreeMap, VecDeque};

/// One producer or consumer, with the slot of its topic.
#[derive(Debug)]
pub(crate) enum Orphan {
    Producer(OwnerId, ProducerKey),
    Consumer(OwnerId, SubscriptionName, ConsumerKey),
}

#[derive(Debug)]
struct Closed {
    conn: ConnId,
    since: Mono,
    producers: BTreeMap<u64, ProducerHandle>,
    consumers: BTreeMap<u64, ConsumerHandle>,
}

impl Closed {
    fn is_empty(&self) -> bool {
        self.producers.is_empty() && self.consumers.is_empty()
    }

    fn pop(&mut self) -> Option<Orphan> {
        let conn = self.conn;
        if let Some((producer_id, handle)) = self.producers.pop_first() {
            return Some(Orphan::Producer(handle.slot, ProducerKey { conn, producer_id }));
        }
        let (consumer_id, handle) = self.consumers.pop_first()?;
        Some(Orphan::Consumer(handle.slot, handle.subscription, ConsumerKey { conn, consumer_id }))
    }
}

/// Closed connections that still have producers or consumers on topics.
#[derive(Debug, Default)]
pub(crate) struct Teardown {
    /// The connection that closed last comes first, so that a small one never waits for a large one.
    closed: VecDeque<Closed>,
}

impl Teardown {
    pub(crate) fn push(
        &mut self,
        now: Mono,
        conn: ConnId,
        producers: BTreeMap<u64, ProducerHandle>,
        consumers: BTreeMap<u64, ConsumerHandle>,
    ) {
        let closed = Closed { conn, since: now, producers, consumers };
        if !closed.is_empty() {
            self.closed.push_front(closed);
        }
    }

    pub(crate) fn pop(&mut self) -> Option<Orphan> {
        let orphan = self.closed.front_mut()?.pop();
        if self.closed.front().is_some_and(Closed::is_empty) {
            self.closed.pop_front();
        }
        orphan
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.closed.back().map(|closed| closed.since)
    }
}
