//! A sink writes the messages of topics to another system.

use crate::framework::Guarantee;
use crate::framework::context::Context;
use crate::framework::error::Error;
use async_trait::async_trait;
use functions::message::Message;
use functions::sequence::{Sequences, describe_gap};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

#[async_trait]
pub trait Sink: Send + Sync {
    fn guarantee(&self) -> Guarantee;
    fn batch_limits(&self) -> BatchLimits;
    /// If so, a message without a schema version gets the schema of its Confluent ID, or else the latest one of its topic.
    fn decodes_values(&self) -> bool {
        true
    }
    /// The connection test. It leaves nothing in the other system, and returns warnings.
    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error>;
    async fn open(&self, context: Arc<dyn Context>) -> Result<Box<dyn SinkWriter>, Error>;
}

/// A batch is written when it is full, or when no message waits and the first has waited for `linger`.
#[derive(Clone, Copy, Debug)]
pub struct BatchLimits {
    pub messages: usize,
    pub bytes: usize,
    pub linger: Duration,
}

#[async_trait]
pub trait SinkWriter: Send {
    /// Returns once every message is durable in the other system or is a dead letter. The worker then acknowledges them.
    ///
    /// One instance gets all messages of a partition, in the order of their IDs and with their schemas. After a failure it gets
    /// the unacknowledged ones again, in other batches. A sink writes exactly once by storing the last ID of each region and
    /// partition together with the data.
    async fn write(&mut self, messages: &[Message], dead_letters: &mut dyn DeadLetters) -> Result<(), Error>;

    /// The committed state of a sink that must get every change event. The worker reports its gaps and doubts.
    fn copies(&self) -> Copies {
        Copies::new()
    }
}

/// By partition.
pub type Copies = BTreeMap<String, CopyState>;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct CopyState {
    pub sequences: Sequences,
    /// The streams that have had only other tables, as far as they are complete.
    pub skipped: Sequences,
    /// The size of the gap at which the sink has stopped, or 0.
    pub missed: u64,
    /// It lasts until the next truncation.
    pub doubt: Option<Doubt>,
    /// The messages make the table a copy, as opposed to rows that are only derived from change events.
    pub has_changes: bool,
    /// If so, the copy does not need the start of its streams.
    pub has_truncation: bool,
    /// The highest term above 0 in the results of a function, by its input partition.
    pub terms: BTreeMap<String, u64>,
    /// The ID of the table that has got the events, or 0.
    pub table_id: u32,
    #[serde(skip)]
    pub stops_at_gap: bool,
}

/// The remedy for a copy that lacks events.
pub const REPAIR: &str = "raise the source's snapshotVersion (if its events pass a partitioned topic, empty the copy, and start again with new topics)";

/// Why a copy that continues may differ from its source.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Doubt {
    Unnumbered,
    LateStart,
    OtherSource,
    OtherTable,
    OldRows,
    LateResults,
    Gap(u64),
}

impl Doubt {
    pub fn describe(self, topic: &str) -> String {
        let cause = match self {
            Self::Unnumbered => {
                "has had events without sequence numbers, whose loss cannot be detected. Numbers need the \
                source postgres, no batching by key, and only Python or WebAssembly functions with retainOrdering"
                    .to_owned()
            }
            Self::LateStart => "has not delivered the source's first events".to_owned(),
            Self::OtherSource => "has a second source, which omits the deletes from before its creation".to_owned(),
            Self::OtherTable => "has delivered its earlier events to a table that was replaced".to_owned(),
            Self::OldRows => "is copied to a table that was not empty, whose other rows stay".to_owned(),
            Self::LateResults => {
                "has results of a failed region's late events, which can overwrite newer rows".to_owned()
            }
            Self::Gap(missed) => format!("has a gap: {}", describe_gap(missed)),
        };
        format!("the copy may differ from its source, because topic {topic} {cause}. To repair it, {REPAIR}")
    }
}

#[async_trait]
pub trait DeadLetters: Send {
    /// Publishes messages that the other system will never accept, each with its cause, and waits until they are durable.
    async fn send(&mut self, rejected: Vec<(&Message, String)>) -> Result<(), Error>;
}
