//! Admin operations on the delayed messages of a topic.

use base::Position;
use serde::{Deserialize, Serialize};

/// The most messages in one [`DelayedPage`].
pub const PAGE_MAX: u32 = 1_000;

/// An operation on messages that are not due yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DelayedOp {
    /// Lists them by due time, starting after a message of the previous page.
    List { after: Option<DelayedMessage>, limit: u32 },
    /// No Shared or Key_Shared subscription gets the message.
    Cancel { id: Position },
    /// Sets a new due time, in Unix milliseconds.
    Reschedule { id: Position, due_ms: u64 },
}

/// A message that is not due yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct DelayedMessage {
    /// Unix milliseconds.
    pub due_ms: u64,
    pub id: Position,
}

/// The reply to [`DelayedOp::List`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DelayedPage {
    pub messages: Vec<DelayedMessage>,
    pub has_more: bool,
    /// All messages of the topic that are not due yet.
    pub total: u64,
}
