//! Distinguishes redeliveries from the messages of a replaced cluster, which can have the same IDs and times.
//!
//! Acknowledgements are sent in order, so a redelivery ends with the last copied message. Skipped messages are acknowledged only
//! once that has arrived.

use crate::framework::Watermark;
use functions::message::Message;
use serde::{Deserialize, Serialize};

/// Of one partition.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Position {
    #[serde(flatten)]
    watermark: Watermark,
    /// The ledger, entry, batch index and publish time of the last copied message.
    last: Option<(u64, u64, i32, u64)>,
    /// For the previous message of this session.
    #[serde(skip)]
    verdict: Option<Verdict>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Verdict {
    New,
    /// It is skipped, but must not be acknowledged yet.
    Unverified,
    /// So were the unverified ones.
    Redelivered,
    /// The unverified messages were never copied.
    OtherLog,
}

impl Position {
    pub(crate) fn advance(&mut self, message: &Message) -> Verdict {
        let own = (message.id.ledger, message.id.entry, message.id.batch_index, message.publish_time_ms);
        let verdict = match (self.watermark.advance(message), self.verdict) {
            (true, Some(Verdict::Unverified)) => Verdict::OtherLog,
            (true, _) => {
                self.last = Some(own);
                Verdict::New
            }
            (false, None | Some(Verdict::Unverified)) if self.last.is_some_and(|last| last != own) => {
                Verdict::Unverified
            }
            (false, _) => Verdict::Redelivered,
        };
        *self.verdict.insert(verdict)
    }
}
