//! Incremental teardown of the producers and consumers of closed connections.
//!
//! A connection can have thousands. They leave their topics one step's budget at a time. Until then they get no messages, and a
//! conflicting new client replaces them at once (`liveness`).
//!
//! **Tests**  `topic_tests/scale.rs`.

use super::consume::ConsumerHandle;
use super::produce::ProducerHandle;
use crate::router::TopicRouter;
use api::client::{ConsumerKey, ProducerKey};
use api::io::ConnId;
use base::Mono;
use context::work::HANDLE_UNITS;
use std::collections::{BTreeMap, VecDeque};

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

    /// Removes one handle from its topic, producers first.
    fn remove_next(&mut self, router: &mut TopicRouter<'_>) {
        let conn = self.conn;
        if let Some((producer_id, handle)) = self.producers.pop_first() {
            router.with_topic(handle.slot, |topic, env| topic.remove_producer(ProducerKey { conn, producer_id }, env));
        } else if let Some((consumer_id, handle)) = self.consumers.pop_first() {
            let key = ConsumerKey { conn, consumer_id };
            router.with_topic(handle.slot, |topic, env| topic.close_consumer(&handle.subscription, key, env));
        }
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

    /// Removes handles from their topics until the step's work budget is spent.
    pub(crate) fn advance(&mut self, router: &mut TopicRouter<'_>) {
        while !router.out.work.is_spent()
            && let Some(closed) = self.closed.front_mut()
        {
            router.out.work.add(HANDLE_UNITS);
            closed.remove_next(router);
            self.closed.pop_front_if(|closed| closed.is_empty());
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.closed.back().map(|closed| closed.since)
    }
}
