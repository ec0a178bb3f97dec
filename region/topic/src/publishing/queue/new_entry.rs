//! An entry between its acceptance and its append.

use super::{OwnedSequence, Traced, batch_index};
use crate::log::{TopicLog, time_index};
use base::TxnId;
use bytes::Bytes;
use context::BrokerContext;
use entry::{EntryFormat, EntryView};

/// An entry that is about to be appended.
pub(crate) struct NewEntry {
    pub format: EntryFormat,
    pub messages: u32,
    pub body: Bytes,
    pub batch_index: i32,
    /// An upper bound of its messages' timestamps.
    pub time_ms: u64,
    pub sequence: Option<OwnedSequence>,
    pub traced: Option<Box<Traced>>,
    pub txn: Option<TxnId>,
    pub origin_offset: Option<u64>,
    /// The publish time of an imported entry.
    pub imported_ms: Option<u64>,
    /// Its first offset, if the importer has chosen it.
    pub imported_offset: Option<u64>,
    /// Its producer forgets the source after the receipt, so it is exempt from write caching.
    pub awaits_fsync: bool,
}

impl NewEntry {
    pub(crate) fn new(
        body: Bytes,
        view: &EntryView,
        sequence: Option<OwnedSequence>,
        txn: Option<TxnId>,
        log: &TopicLog,
        core: &BrokerContext,
    ) -> Self {
        let batch_index = batch_index(view);
        let traced = Traced::find(core, view, &body);
        let time_ms = time_index::latest_ms(view, &body, log);
        Self {
            format: view.format,
            messages: view.num_messages,
            body,
            batch_index,
            time_ms,
            sequence,
            traced,
            txn,
            origin_offset: None,
            imported_ms: None,
            imported_offset: None,
            awaits_fsync: false,
        }
    }
}
