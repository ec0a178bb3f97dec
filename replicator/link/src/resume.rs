//! The sender's durable state and its view of the log.

use base::{EntryId, LedgerId, Position};

/// What the durable link cursor holds: its mark-delete and some properties.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkResume {
    /// The incarnation of the remote replica that acknowledged; `None` before the first acknowledgement.
    pub incarnation: Option<u64>,
    /// The last entry that the remote acknowledged as durable.
    pub last_forwarded: Option<Position>,
    /// Everything up to here is either acknowledged or not to be forwarded. Retention keeps everything after it.
    pub mark_delete: Position,
    /// Messages of the topic up to and including `mark_delete`, for lag in messages.
    pub messages_done: u64,
    /// Entries up to here may have reached the remote late: after an outage, or behind a backlog. [`Position::EARLIEST`]
    /// for none, here and below.
    pub delayed_up_to: Position,
    /// A remote watermark that matched no entry of this log. It stays foreign even if the log grows to that position.
    pub diverged_at: Position,
}

const INCARNATION: &str = "link.incarnation";
/// A position takes two properties: ledger and entry.
const LAST_FORWARDED: [&str; 2] = ["link.last_forwarded.ledger", "link.last_forwarded.entry"];
const DELAYED: [&str; 2] = ["link.delayed.ledger", "link.delayed.entry"];
const DIVERGED: [&str; 2] = ["link.diverged.ledger", "link.diverged.entry"];
const MESSAGES: &str = "link.messages_done";

impl LinkResume {
    /// A link that starts after `mark_delete` and has forwarded nothing.
    pub fn starting_after(mark_delete: Position, messages_done: u64) -> Self {
        let none = Position::EARLIEST;
        Self {
            incarnation: None,
            last_forwarded: None,
            mark_delete,
            messages_done,
            delayed_up_to: none,
            diverged_at: none,
        }
    }

    /// The cursor properties beside the mark-delete. Store them before or together with the mark-delete, never after.
    pub fn properties(&self) -> Vec<(&'static str, u64)> {
        let mut list = vec![(MESSAGES, self.messages_done)];
        if let Some(incarnation) = self.incarnation {
            list.push((INCARNATION, incarnation));
        }
        let positions = [
            (LAST_FORWARDED, self.last_forwarded),
            (DELAYED, Some(self.delayed_up_to)),
            (DIVERGED, Some(self.diverged_at)),
        ];
        for ([ledger, entry], position) in positions {
            if let Some(p) = position.filter(|p| *p != Position::EARLIEST) {
                list.extend([(ledger, p.ledger.0), (entry, u64::try_from(p.entry.0).unwrap_or(0))]);
            }
        }
        list
    }

    /// Rebuilds the state from the cursor; `property` looks a name of [`LinkResume::properties`] up.
    pub fn from_properties(mark_delete: Position, property: impl Fn(&str) -> Option<u64>) -> Self {
        let position = |[ledger, entry]: [&str; 2]| {
            let entry = EntryId(i64::try_from(property(entry)?).unwrap_or(i64::MAX));
            Some(Position { ledger: LedgerId(property(ledger)?), entry })
        };
        Self {
            incarnation: property(INCARNATION),
            last_forwarded: position(LAST_FORWARDED),
            mark_delete,
            messages_done: property(MESSAGES).unwrap_or(0),
            delayed_up_to: position(DELAYED).unwrap_or(Position::EARLIEST),
            diverged_at: position(DIVERGED).unwrap_or(Position::EARLIEST),
        }
    }
}

/// The sender's view of the log; the owner updates it whenever a field changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogView {
    /// Every entry after this position is retained; [`Position::EARLIEST`] if nothing was ever trimmed. When the exact last
    /// trimmed entry is unknown: the first readable position's predecessor. Entries after the link cursor are always assumed to
    /// be retained, so this matters only when the remote requests older entries.
    pub trimmed_up_to: Position,
    /// The last entry that was freed in the middle of the log, or any position up to `trimmed_up_to`.
    pub freed_up_to: Position,
    /// The last confirmed entry; anything before the first entry while there is none.
    pub last_confirmed: Position,
    /// Messages of the topic up to and including `last_confirmed`.
    pub messages_end: u64,
}
