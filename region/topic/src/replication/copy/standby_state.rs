//! What a primary knows about one standby across the attempts of its link. A part of it is stored with the link's cursor.

use crate::replication::links::position_property;
use base::{Mono, Position};
use managed::{Cursor, CursorId};

const ACKNOWLEDGED: &str = "link.acknowledged";
const GIVEN_UP: &str = "link.given_up";

#[derive(Debug)]
pub(crate) struct StandbyState {
    /// The standby's copies of all cursors have passed this position. The stored value may be older.
    pub(crate) acknowledged: Position,
    /// The log's end in the last update that it has confirmed.
    pub(crate) end_offset: u64,
    /// It has confirmed the subscriptions whose cursors precede this one.
    pub(crate) announced: CursorId,
    /// The log's end when the standby began to catch up.
    pub(crate) catch_up_end: Option<Position>,
    pub(crate) is_given_up: bool,
    /// Its link stays closed until the log is trimmed up to this position, or until this time.
    pub(crate) trimming: Option<(Position, Mono)>,
    /// While publishes wait for it: when its bar is requested.
    pub(super) bar_at: Option<Mono>,
    /// After a start of the node, publishes wait until this time for its link to show that it is not ahead.
    pub(crate) compare_until: Option<Mono>,
    /// Its last entry, while the primary's log passes over that (`TopicLog::passes_over`).
    pub(crate) passed_over: Option<Position>,
}

impl Default for StandbyState {
    fn default() -> Self {
        Self {
            acknowledged: Position::EARLIEST,
            end_offset: 0,
            announced: CursorId(0),
            catch_up_end: None,
            is_given_up: false,
            trimming: None,
            bar_at: None,
            compare_until: None,
            passed_over: None,
        }
    }
}

base::untouched!(StandbyState);

impl StandbyState {
    pub(crate) fn of(cursor: &Cursor) -> Self {
        Self {
            acknowledged: position_property(cursor, ACKNOWLEDGED).unwrap_or(Position::EARLIEST),
            is_given_up: cursor.properties().contains_key(GIVEN_UP),
            ..Self::default()
        }
    }

    /// The cursor properties that [`Self::of`] reads.
    pub(crate) fn properties(&self) -> impl Iterator<Item = (String, String)> {
        let given_up = self.is_given_up.then(|| (GIVEN_UP.to_owned(), "1".to_owned()));
        given_up.into_iter().chain([(ACKNOWLEDGED.to_owned(), self.acknowledged.to_string())])
    }
}
