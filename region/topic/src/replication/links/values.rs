//! Sends the values that only the compacted log has to a region that is added, or whose replica is replaced.
//!
//! Such a link reads the compacted log up to the last deleted ledger, and then the ledgers. Its cursor keeps all ledgers meanwhile,
//! so a value that a compaction replaces during the copy arrives in its newer version. Each region sends the values that it has
//! published, and `backfill` those of a region that does not.
//!
//! **Invariants**
//! - I1  a superseded record of a batch is not sent: its tombstone may be gone.
//! - I2  values that the region may never get are recorded in the link's cursor, and reported for as long as the compacted log has an
//!   entry up to there.
//!
//! **Tests**  `region/broker/src/topic_tests/divergence.rs`; `chaos/live/python/geo/drill.py`.

use crate::log::TopicLog;
use crate::log::requests::{Completion, Requester, Ticket};
use crate::replication::links::rates::LinkRead;
use crate::replication::links::{CURSOR_PREFIX, position_property};
use base::{Entry, EntryData, Now, Position, RegionId, RegionName};
use link::ReadFailed;
use managed::{Cursor, Read};
use storage_index::compacted::{CompactedRead, LiveEntry};
use storage_index::keys::only_live;
use tenancy::FunctionTopic;
use wire::stored::StoredHead;

/// Link cursor property: the position up to which the ledgers were deleted when the link began.
const UNSENT_UP_TO: &str = "link.unsent_up_to";
/// Link cursor property while the link reads the compacted log: [`INCOMPLETE`] once it has met a value that it cannot pass on.
const COPYING: &str = "link.copying";
const INCOMPLETE: &str = "incomplete";

/// A link that has not passed the compacted log's own part yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Copying {
    pub is_incomplete: bool,
}

impl Copying {
    pub(crate) fn of(cursor: &Cursor) -> Option<Self> {
        cursor.properties().get(COPYING).map(|state| Self { is_incomplete: state == INCOMPLETE })
    }

    /// Notes the values that neither their origin nor a backfill is certain to send (I2).
    pub(super) fn observe(&mut self, entries: &[Entry], to: Option<RegionId>, log: &TopicLog) {
        let values = entries.iter().filter(|entry| entry.position <= log.chain().dropped_up_to());
        let mut origins =
            values.filter_map(|entry| log.origin_of(entry.position, &StoredHead::decode(&entry.data.head).ok()?));
        self.is_incomplete |= origins.any(|origin| Some(origin.region) == to || !log.settings().policies.is_protected);
    }
}

/// Whether some values are only in the compacted log. A worker copies the topics of functions itself.
fn has_values(log: &TopicLog) -> bool {
    let dropped = log.chain().dropped_up_to();
    log.compacted().entries_between(Position::EARLIEST, dropped) > 0 && FunctionTopic::of(log.name()).is_none()
}

/// Whether there are such values, and all precede the ledgers: none was freed in the middle of the log before it was compacted.
pub(crate) fn can_copy(log: &TopicLog) -> bool {
    has_values(log) && log.copy_role().is_none() && log.chain().dropped_up_to() < log.chain().first()
}

/// The cursor properties of a link to a new replica.
pub(crate) fn new_properties(log: &TopicLog) -> impl Iterator<Item = (String, String)> + use<> {
    let unsent = (has_values(log) && log.copy_role().is_none())
        .then(|| (UNSENT_UP_TO.to_owned(), log.chain().dropped_up_to().to_string()));
    unsent.into_iter().chain(can_copy(log).then(|| (COPYING.to_owned(), String::new())))
}

/// The cursor's next properties. `copying` is the link's state, and `is_done` says that it has ended now.
pub(super) fn properties(cursor: &Cursor, copying: Option<Copying>, is_done: bool) -> Vec<(String, String)> {
    let is_complete = is_done && copying.is_some_and(|copying| !copying.is_incomplete);
    let unsent =
        cursor.properties().get(UNSENT_UP_TO).filter(|_| !is_complete).map(|text| (UNSENT_UP_TO, text.as_str()));
    let state =
        copying.filter(|_| !is_done).map(|copying| (COPYING, if copying.is_incomplete { INCOMPLETE } else { "" }));
    unsent.into_iter().chain(state).map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Reads for a link: from the compacted log if `with_values` and the ledgers are deleted there. The error is the pending request.
pub(crate) fn read(
    by: Requester,
    wanted: LinkRead,
    with_values: bool,
    now: Now,
    log: &mut TopicLog,
) -> Result<Result<Vec<Entry>, ReadFailed>, Ticket> {
    if with_values && wanted.from <= log.chain().dropped_up_to() {
        return match log.scan_compacted(by, now, wanted.from) {
            (_, CompactedRead::Ready(values)) => Ok(page(values, log)),
            (_, CompactedRead::End) => Ok(page(Vec::new(), log)),
            (ticket, CompactedRead::Pending) => Err(Ticket::Context(ticket)),
        };
    }
    match log.read(by, now, wanted.from, wanted.entries_max, wanted.bytes_max) {
        Read::Ready(entries) => Ok(Ok(entries)),
        Read::AtTail => Ok(Ok(Vec::new())),
        Read::Busy => Ok(Err(ReadFailed)),
        Read::Pending(read) => Err(Ticket::Read(read)),
    }
}

/// The result of a [`read`] that was pending.
pub(crate) fn completed(done: Completion, log: &TopicLog) -> Result<Vec<Entry>, ReadFailed> {
    match done {
        Completion::Read { result: Ok(entries), .. } => Ok(entries),
        Completion::Compacted { result: Ok(values), .. } => page(values, log),
        _ => Err(ReadFailed),
    }
}

/// The values before the ledgers. After the last one comes an empty entry at the end of the deleted ledgers, which is skipped.
fn page(values: Vec<LiveEntry>, log: &TopicLog) -> Result<Vec<Entry>, ReadFailed> {
    let end = log.chain().dropped_up_to();
    let mut entries = Vec::new();
    for value in values.into_iter().take_while(|value| value.position <= end) {
        let position = value.position;
        let data = only_live(value).map_err(|_| ReadFailed)?; // I1
        entries.push(Entry { position, data });
    }
    if entries.is_empty() {
        entries.push(Entry { position: end, data: EntryData::default() });
    }
    Ok(entries)
}

/// The number of messages before the ledgers.
pub(super) fn messages_end(log: &TopicLog) -> u64 {
    match log.chain().entries() {
        0 => log.state().next_index,
        _ => managed::first_index(log.chain(), log.ledger().store().record()).unwrap_or(0),
    }
}

/// An upper bound of the entries that the region of a link's cursor will not get (I2).
pub(crate) fn unsent_entries(cursor: &Cursor, log: &TopicLog) -> u64 {
    let last = position_property(cursor, UNSENT_UP_TO).filter(|_| Copying::of(cursor).is_none());
    last.map_or(0, |last| log.compacted().entries_between(Position::EARLIEST, last))
}

/// The regions that will not get some entries.
pub(crate) fn lacking_regions(log: &TopicLog) -> impl Iterator<Item = RegionName> {
    let lacking = log.ledger().cursors().iter().filter(|(_, cursor)| unsent_entries(cursor, log) > 0);
    lacking.filter_map(|(_, cursor)| RegionName::parse(cursor.name().strip_prefix(CURSOR_PREFIX)?).ok())
}
