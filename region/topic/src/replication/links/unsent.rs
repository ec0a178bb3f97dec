//! Compacted values that a link has not sent.
//!
//! A link reads only the topic's ledgers. So a region that is added, or whose replica is replaced, does not get the values whose
//! ledgers were deleted by then. The link's cursor records where those end, and the region lacks values for as long as the compacted
//! log has an entry up to there.
//!
//! **Tests**  `region/broker/src/topic_tests/divergence.rs`.

use crate::log::TopicLog;
use crate::log::requests::Requester;
use crate::replication::links::CURSOR_PREFIX;
use base::{LedgerId, Now, Position, RegionName};
use managed::{Cursor, CursorId};
use tenancy::FunctionTopic;

/// Link cursor property: the position up to which the ledgers were deleted when the link began.
const UNSENT_UP_TO: &str = "link.unsent_up_to";

/// The property of a link that begins now; `None` if the ledgers have every value. A worker copies the topics of functions itself.
pub(super) fn new_property(log: &TopicLog) -> Option<(String, String)> {
    let dropped = log.chain().dropped_up_to();
    let has_values = log.compacted().entries_between(Position::EARLIEST, dropped) > 0;
    (has_values && FunctionTopic::of(log.name()).is_none()).then(|| (UNSENT_UP_TO.to_owned(), dropped.to_string()))
}

/// The property that a cursor has.
pub(super) fn property(cursor: &Cursor) -> Option<(String, String)> {
    Some((UNSENT_UP_TO.to_owned(), cursor.properties().get(UNSENT_UP_TO)?.clone()))
}

/// Called when the link's region has a new replica.
pub(crate) fn record(cursor: CursorId, now: Now, log: &mut TopicLog) {
    let (Some((name, value)), Some(own)) = (new_property(log), log.ledger().cursor(cursor)) else { return };
    let mut properties = own.properties().clone();
    properties.insert(name, value);
    log.set_cursor_properties(Requester::Log, now, cursor, properties);
}

/// An upper bound of the entries that the region of a link's cursor lacks; 0 if it lacks none.
pub(crate) fn entries(cursor: &Cursor, log: &TopicLog) -> u64 {
    let last = cursor.properties().get(UNSENT_UP_TO).and_then(|text| {
        let (ledger, entry) = text.split_once(':')?;
        Some(Position::new(LedgerId(ledger.parse().ok()?), entry.parse().ok()?))
    });
    last.map_or(0, |last| log.compacted().entries_between(Position::EARLIEST, last))
}

/// The regions that lack some entries.
pub(crate) fn regions(log: &TopicLog) -> impl Iterator<Item = RegionName> {
    let lacking = log.ledger().cursors().iter().filter(|(_, cursor)| entries(cursor, log) > 0);
    lacking.filter_map(|(_, cursor)| RegionName::parse(cursor.name().strip_prefix(CURSOR_PREFIX)?).ok())
}
