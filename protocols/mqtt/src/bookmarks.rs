//! Finds the position of a checkpoint in a log that was restored from a backup, where all messages have new ids.
//!
//! The subscription lags behind the checkpoint, so such a log starts with messages that were routed already. A restore keeps their
//! order: a message that a bookmark recognizes proves the same for all before it. Messages without that proof are routed again.

use crate::receipts::{self, Checksum};
use serde::{Deserialize, Serialize};
use service::{MessageId, Received, Stamp};
use std::collections::BTreeMap;

/// With the index in the batch, and the publish time.
type Fingerprint = (Stamp, u32, u64, Checksum);

fn fingerprint(received: &Received) -> Fingerprint {
    (received.stamp, received.id.index, received.publish_time_ms, receipts::checksum(&received.message))
}

/// How far a partition has been routed, without an id. It is part of a stored row. Replicated messages prove nothing, because
/// each region has them in another order.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Bookmark {
    /// Of the topic in which the checkpoint's position is valid.
    pub(crate) topic_id: Option<u128>,
    /// The highest so far.
    pub(crate) publish_time_ms: u64,
    /// The last message that the service published.
    own: Option<Stamp>,
    /// The last message of another producer, if it came after that.
    other: Option<Fingerprint>,
    /// Replicated messages came after both.
    ends_with_replicated: bool,
}

/// By partition.
pub(crate) type Bookmarks = BTreeMap<u32, Bookmark>;

impl Bookmark {
    pub(crate) fn advance(&mut self, received: &Received, topic_id: Option<u128>) {
        self.topic_id = topic_id;
        self.ends_with_replicated = received.is_replicated;
        self.publish_time_ms = self.publish_time_ms.max(received.publish_time_ms);
        if received.is_own {
            self.own = Some(received.stamp);
            self.other = None;
        } else if !received.is_replicated {
            self.other = Some(fingerprint(received));
        }
    }

    fn is_last(&self, received: &Received) -> bool {
        self.other.map_or_else(|| self.own == Some(received.stamp), |other| other == fingerprint(received))
    }

    fn includes_own(&self, stamp: Stamp) -> bool {
        self.own.is_some_and(|own| own.producer == stamp.producer && stamp.sequence_id <= own.sequence_id)
    }
}

/// The search for a bookmark in one partition.
pub(crate) struct Search {
    /// `None` once the search has ended.
    bookmark: Option<Bookmark>,
    routed_through: Option<MessageId>,
    /// The messages after that one that may have been routed.
    unproven: u64,
}

impl Search {
    pub(crate) fn new(bookmark: Bookmark) -> Self {
        Self { bookmark: Some(bookmark), routed_through: None, unproven: 0 }
    }

    /// Takes the partition's next message. Returns the same as [`Self::end`] if the search ends with it, and otherwise 0.
    pub(crate) fn observe(&mut self, received: &Received) -> u64 {
        let Some(bookmark) = &self.bookmark else { return 0 };
        if received.is_own || received.publish_time_ms > bookmark.publish_time_ms {
            return self.end();
        }
        let is_last = bookmark.is_last(received);
        if !received.is_replicated && (is_last || bookmark.includes_own(received.stamp)) {
            self.routed_through = Some(received.id);
            self.unproven = 0;
            if is_last {
                // Only counts from here on.
                self.bookmark =
                    bookmark.ends_with_replicated.then_some(Bookmark { own: None, other: None, ..*bookmark });
            }
        } else {
            self.unproven += 1;
        }
        0
    }

    /// Returns the number of messages that may now be routed for the second time.
    pub(crate) fn end(&mut self) -> u64 {
        self.bookmark = None;
        std::mem::take(&mut self.unproven)
    }

    pub(crate) fn was_routed(&self, id: MessageId) -> bool {
        Some(id) <= self.routed_through
    }

    pub(crate) fn is_undecided(&self, id: MessageId) -> bool {
        self.bookmark.is_some() && !self.was_routed(id)
    }
}
