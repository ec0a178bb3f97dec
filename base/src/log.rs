//! Debug log records that state machines return as effects.
//!
//! A state machine builds a record only if its options enable debug logging, so logging that is off costs one branch. The server
//! passes records to `tracing`.

use crate::{LedgerId, TopicName};

/// One debug message, with the objects that it is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogRecord {
    /// Storage knows no topics: the topic adds its name to the records of its log.
    pub topic: Option<TopicName>,
    pub ledger: Option<LedgerId>,
    pub message: String,
}
