//! The producers and consumers of all connections, and what the two have in common.

pub(crate) mod consume;
pub(crate) mod liveness;
mod produce;
pub(crate) mod revocation;
mod teardown;
mod throttle;
pub(crate) mod throttle_queue;

use crate::ownership::check::OwnershipCheck;
use crate::session::env::SessionEnv;
use crate::session::handles::consume::Consumers;
use crate::session::handles::produce::Producers;
use crate::session::handles::teardown::Teardown;
use api::client::HANDLES_MAX;
use api::event::{BrokerError, ErrorCode};
use api::io::ConnId;
use api::request::{CreateProducer, SubscribeRequest};
use base::{Mono, OwnerId, TopicName};
use std::collections::BTreeMap;
use tenancy::Resource;
use tenancy::accounts::{Charge, MemoryKind};
use topic::call::ClientHandle;

/// Bytes of a producer's or consumer's own metadata.
const METADATA_BYTES_MAX: usize = 16 * 1024;
/// The memory of an entry of that metadata, besides its text.
const METADATA_ENTRY_BYTES: usize = 128;

/// # Errors
/// The metadata of a producer or consumer is too large.
pub(crate) fn check_metadata(metadata: &BTreeMap<String, String>) -> Result<(), BrokerError> {
    let bytes: usize = metadata.iter().map(|(key, value)| key.len() + value.len()).sum();
    if bytes > METADATA_BYTES_MAX {
        let text = format!("the metadata has {bytes} bytes, the limit is {METADATA_BYTES_MAX}");
        return Err((ErrorCode::Invalid, text));
    }
    Ok(())
}

fn charge_metadata(metadata: &BTreeMap<String, String>, topic: &TopicName, env: &SessionEnv<'_>) -> Charge {
    let bytes = metadata.iter().map(|(key, value)| key.len() + value.len() + METADATA_ENTRY_BYTES).sum();
    env.router.core.accounts.of(topic.tenant()).charge(MemoryKind::Clients, bytes)
}

/// # Errors
/// The connection has as many producers and consumers as it may. A service's host has the limits of its service instead.
pub(crate) fn check_handles(count: usize, is_host: bool) -> Result<(), BrokerError> {
    if count >= HANDLES_MAX && !is_host {
        let text = format!("a connection may have {HANDLES_MAX} producers and consumers; open another one");
        return Err((ErrorCode::NotAllowed, text));
    }
    Ok(())
}

/// All producers and consumers, from their creation until they have left their topics.
#[derive(Debug)]
pub(crate) struct Handles {
    pub(crate) producers: Producers,
    pub(crate) consumers: Consumers,
    teardown: Teardown,
}

impl Handles {
    pub(crate) fn new(boot_id: u64) -> Self {
        Self { producers: Producers::new(boot_id), consumers: Consumers::default(), teardown: Teardown::default() }
    }

    /// Creates a producer, or holds the request for a check of this node's view.
    pub(crate) fn create_producer(
        &mut self,
        conn: ConnId,
        request: CreateProducer,
        check: OwnershipCheck,
        env: &mut SessionEnv<'_>,
    ) {
        env.register_role(conn);
        let open = self.count(conn);
        self.producers.produce(conn, request, check, open, env);
    }

    /// The same for a consumer.
    pub(crate) fn create_consumer(
        &mut self,
        conn: ConnId,
        request: SubscribeRequest,
        check: OwnershipCheck,
        env: &mut SessionEnv<'_>,
    ) {
        env.register_named_role(conn, &request);
        env.register_role(conn);
        let open = self.count(conn);
        self.consumers.subscribe(conn, request, check, open, env);
    }

    fn count(&self, conn: ConnId) -> usize {
        self.producers.count(conn) + self.consumers.count(conn)
    }

    /// Sets the topic slot of a producer or consumer that waited for its schema.
    pub(crate) fn set_slot(&mut self, handle: ClientHandle, slot: OwnerId) {
        match handle {
            ClientHandle::Producer(key) => self.producers.set_slot(key, slot),
            ClientHandle::Consumer(key) => self.consumers.set_slot(key, slot),
        }
    }

    /// Whether a connection has a producer or consumer.
    pub(crate) fn has_any(&self, conn: ConnId) -> bool {
        self.producers.of(conn).next().is_some() || self.consumers.of(conn).next().is_some()
    }

    /// Removes a connection's producers and consumers from their topics, over several steps if they are many.
    pub(crate) fn close_all_of(&mut self, conn: ConnId, env: &mut SessionEnv<'_>) {
        let producers = self.producers.take_all_of(conn);
        let consumers = self.consumers.take_all_of(conn);
        producers.values().for_each(|handle| env.sessions.usage.release(handle.topic.tenant(), Resource::Producers));
        consumers.values().for_each(|handle| handle.release(&mut env.sessions.usage));
        self.teardown.push(env.now.mono, conn, producers, consumers);
        self.continue_teardown(env);
    }

    pub(crate) fn continue_teardown(&mut self, env: &mut SessionEnv<'_>) {
        self.teardown.advance(&mut env.router);
    }

    /// Forgets closed producers and redirected consumers whose grace period is over.
    pub(crate) fn expire(&mut self, now: Mono) {
        self.producers.expire_closed(now);
        self.consumers.expire_redirected(now);
    }

    /// When to call [`Self::continue_teardown`].
    pub(crate) fn teardown_deadline(&self) -> Option<Mono> {
        self.teardown.next_deadline()
    }
}
