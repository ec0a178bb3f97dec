//! An entry between its acceptance and its append.

use super::{OwnedSequence, Traced, batch_index};
use crate::log::{TopicLog, time_index};
use base::TxnId;
use bytes::Bytes;
use context::BrokerContext;
use entry::{EntryFormat, EntryView};
use wire::stored::{LateOrigin, Origin};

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
    pub provenance: Provenance,
    /// A host's further copy of a client's message.
    pub is_copy: bool,
}

/// Where an entry comes from. It decides the entry's offset and timestamp, and whether write caching applies.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Provenance {
    /// A client's new message. With `awaits_fsync`, the producer forgets its source after the receipt.
    Published { awaits_fsync: bool },
    /// From a restore or a migration, with the publish time and the first offset if the importer keeps them.
    Imported { publish_time_ms: Option<u64>, offset: Option<u64> },
    /// From another region, with its first offset there if it keeps that.
    Replicated { origin: Origin, offset: Option<u64> },
    /// From the tail of a former primary's log.
    Late(LateOrigin),
    /// Written by the broker itself.
    Internal,
}

impl Provenance {
    /// The first offset that the entry has in the log that it comes from, if it keeps it.
    pub(super) fn kept_offset(self) -> Option<u64> {
        match self {
            Self::Imported { offset, .. } | Self::Replicated { offset, .. } => offset,
            Self::Published { .. } | Self::Late(_) | Self::Internal => None,
        }
    }

    /// Whether the entry may be confirmed before its fsync. An importer, another region and the broker each record that their
    /// entries are stored, and would not write them again after a power loss.
    pub(super) fn allows_caching(self) -> bool {
        match self {
            Self::Published { awaits_fsync } => !awaits_fsync,
            Self::Imported { .. } | Self::Replicated { .. } | Self::Late(_) | Self::Internal => false,
        }
    }
}

impl NewEntry {
    pub(crate) fn new(
        body: Bytes,
        view: &EntryView,
        provenance: Provenance,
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
            provenance,
            is_copy: false,
        }
    }
}
