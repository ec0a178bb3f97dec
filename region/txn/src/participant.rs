//! A topic's part in transactions.

use base::Position;
use managed::Entry;

/// The open and aborted transactions of one topic.
#[derive(Debug, Default)]
pub struct Participant {}

base::untouched!(Participant);

impl Participant {
    /// The position from which nothing may be read, because a transaction is open there.
    pub fn first_unstable(&self) -> Option<Position> {
        None
    }

    /// Whether an entry before [`Self::first_unstable`] belongs to an aborted transaction.
    pub fn is_aborted(&self, _entry: &Entry) -> bool {
        false
    }
}
