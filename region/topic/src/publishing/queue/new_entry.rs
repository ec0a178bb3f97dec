//! An entry between its acceptance and its append.

use super::{OwnedSequence, Traced, batch_index};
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
    pub sequence: Option<OwnedSequence>,
    pub traced: Option<Box<Traced>>,
    pub txn: Option<TxnId>,
    pub origin_offset: Option<u64>,
}

impl NewEntry {
    pub(crate) fn new(
        body: Bytes,
        hints: &EntryView,
        sequence: Option<OwnedSequence>,
        txn: Option<TxnId>,
        core: &BrokerContext,
    ) -> Self {
        let (batch_index, traced) = (batch_index(hints), Traced::find(core, hints, &body));
        Self {
            format: hints.format,
            messages: hints.num_messages,
            body,
            batch_index,
            sequence,
            traced,
            txn,
            origin_offset: None,
        }
    }
}
