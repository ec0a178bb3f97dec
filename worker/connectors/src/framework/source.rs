//! A source reads another system, and publishes to topics.

use crate::framework::Guarantee;
use crate::framework::context::Context;
use crate::framework::error::Error;
use async_trait::async_trait;
use functions::message::{Output, Schema};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use tokio::sync::watch;

/// How far a source has read, by keys of its choice. Its instances share them, and each writes other keys.
pub type Positions = BTreeMap<String, String>;

#[async_trait]
pub trait Source: Send + Sync {
    fn guarantee(&self) -> Guarantee;

    fn parallelism_max(&self) -> u32 {
        1
    }

    /// Whether its messages get [sequence numbers](functions::sequence). Such a source has one instance.
    fn is_numbered(&self) -> bool {
        false
    }

    /// The connection test. It changes nothing in the other system, and returns warnings.
    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error>;

    /// Reads on from `positions`. No earlier run of this instance can commit any more.
    async fn run(
        &self,
        context: Arc<dyn Context>,
        positions: Positions,
        writer: &dyn SourceWriter,
    ) -> Result<Infallible, Error>;

    /// Removes what the source has created in the other system, when it is deleted.
    async fn clean_up(&self, _context: Arc<dyn Context>) -> Result<(), Error> {
        Ok(())
    }

    /// Takes a request to the source's webhook URL while it runs, and returns once that is committed.
    async fn receive(&self, _webhook: Webhook) -> Result<(), Rejection> {
        Err(Rejection::NotFound)
    }
}

/// An unauthenticated request.
pub struct Webhook {
    /// By lower-case name.
    pub headers: BTreeMap<String, String>,
    pub body: bytes::Bytes,
}

#[derive(Serialize, Deserialize)]
pub enum Rejection {
    NotFound,
    Unauthenticated(String),
    Unavailable,
}

/// A schema that follows the other system, whose changes the topic cannot veto.
#[derive(Clone, Debug, PartialEq)]
pub struct TopicSchema {
    pub schema: Arc<Schema>,
    /// Compatible with all versions of the connector. It is registered between two that are incompatible with each other.
    pub transition: Arc<Schema>,
}

/// By the topic that messages name.
pub type TopicSchemas = BTreeMap<Option<String>, TopicSchema>;

/// Messages that apply to all keys, so that no message of their partition may pass them.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Barrier {
    OnePartition,
    EveryPartition,
}

/// Its parts are committed in one transaction. It should have at most about 4 MiB.
#[derive(Debug, Default)]
pub struct Batch {
    /// A message without a topic goes to the source's topic. A short name is in the source's namespace.
    pub messages: Vec<Output>,
    /// The schema of all `messages`.
    pub schema: Option<Arc<Schema>>,
    /// Replace `schema` for some topics.
    pub topic_schemas: Arc<TopicSchemas>,
    pub barrier: Option<Barrier>,
    /// Input that cannot be read, with the cause, for the dead-letter topic.
    pub rejected: Vec<(Output, String)>,
    /// `None` removes a position.
    pub positions: Vec<(String, Option<String>)>,
    /// The positions are where the source begins. No message precedes them, so a failover can return to them at once.
    pub is_start: bool,
}

#[async_trait]
pub trait SourceWriter: Send + Sync {
    /// Queues a batch, and returns its number, from 1. It waits while the queue is full, which a quota can prolong for any time.
    /// Batches commit in order, and those that are queued share a transaction.
    async fn write(&self, batch: Batch) -> Result<u64, Error>;

    /// Creates a topic of the source's namespace, unless it exists. The inner error is a refusal, as at a quota.
    async fn create_topic(&self, _name: &str) -> Result<Result<(), String>, Error> {
        Ok(Ok(()))
    }

    /// The number of the last batch that is committed in this region.
    fn committed(&self) -> watch::Receiver<u64> {
        self.durable()
    }

    /// The number of the last batch that the other system may forget: it is committed, and in a namespace with a standby region
    /// it is replicated.
    fn durable(&self) -> watch::Receiver<u64>;
}
