//! A log that a restore or a migration has filled: it has the offsets of the original, with their gaps, but other message ids.
//!
//! No entry shows a gap at either end, so an owner record of the cursor ledger has the original's bounds.
//!
//! **Tests**  `region/broker/src/topic_tests/imported.rs`.

use crate::log::TopicLog;
use api::event::{BrokerError, ErrorCode};
use base::Position;
use bytes::{Buf, Bytes};
use context::BrokerContext;
use entry::EntryFormat;
use managed::RecordChange;
use std::ops::Range;

const KEY: &[u8] = b"imported";
/// Leaves room for later messages within Kafka's signed offsets.
const OFFSET_MAX: u64 = 1 << 62;

/// The lowest start and end of the log, if it is imported.
pub(crate) fn bounds(log: &TopicLog) -> Option<Range<u64>> {
    let mut value = &log.ledger.cursors().owner_records(KEY).next()?.1[..];
    Some(value.try_get_u64().ok()?..value.try_get_u64().ok()?)
}

/// The change that stores the bounds. Neither moves back.
pub(crate) fn change(wanted: &Range<u64>, log: &TopicLog) -> RecordChange {
    let stored = bounds(log).unwrap_or_default();
    let value = [wanted.start.max(stored.start), wanted.end.max(stored.end)].map(u64::to_be_bytes).concat().into();
    RecordChange::Put { key: Bytes::from_static(KEY), value }
}

/// Checks that the log can have a gap up to `offset`.
pub(crate) fn check_offset(offset: u64, log: &TopicLog, core: &BrokerContext) -> Result<(), BrokerError> {
    let checked = if log.name.is_system() {
        Err(format!("topic {} is a system topic, whose offsets cannot be set", log.name))
    } else if offset > OFFSET_MAX {
        Err(format!("offset {offset} is too high for topic {}; use at most {OFFSET_MAX}", log.name))
    } else {
        core.check_format(EntryFormat::Kafka)
    };
    checked.map_err(|reason| (ErrorCode::NotAllowed, reason))
}

/// Whether a message id is from the original, so that its order among the ids here means nothing.
pub(crate) fn is_original_id(id: Position, log: &TopicLog) -> bool {
    let chain = log.chain();
    id.entry.0 >= 0
        && id.ledger > chain.dropped_up_to().ledger
        && link::cursors::IdRange::of(id).is_some()
        && chain.ledgers_from(id.ledger).next().is_none_or(|info| info.ledger != id.ledger)
        && bounds(log).is_some()
}
