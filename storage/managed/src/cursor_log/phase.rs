//! The state of the current cursor ledger.

use crate::context::{Fx, relay_all};
use crate::pending_ops::CommitGroup;
use crate::roll::RECORD;
use base::{Effects, EntryData, LedgerId, Mono, NodeId, Now, Position};
use ledger::LedgerWriter;

/// The first and last of the readable entries that are not durable, if there are any.
pub(crate) type Unsynced = Option<(Position, Position)>;

#[derive(Debug)]
pub(super) enum Phase {
    Absent,
    Sealed { ledger: LedgerId, bookies: Vec<NodeId> },
    Open(Box<OpenLedger>),
    Closing(Box<OpenLedger>),
}

#[derive(Debug)]
pub(super) struct OpenLedger {
    pub(super) writer: LedgerWriter,
    pub(super) group: Option<CommitGroup>,
    /// The group's record, until the log is durable up to this position.
    pub(super) held: Option<Box<(Position, EntryData)>>,
    /// When to replace the ledger because it holds operations on owner records, of which none is left.
    pub(super) purge_at: Option<Mono>,
}

impl OpenLedger {
    pub(super) fn new(writer: LedgerWriter) -> Box<Self> {
        Box::new(Self { writer, group: None, held: None, purge_at: None })
    }

    /// Writes a record, or holds it if it may refer to entries that are not durable.
    pub(super) fn write(&mut self, now: Now, record: EntryData, unsynced: Unsynced, fx: &mut Fx) {
        if let Some((_, last)) = unsynced.filter(|_| !base::seeded::is_active("CursorAheadOfFsync")) {
            self.held = Some(Box::new((last, record)));
            return;
        }
        let mut inner = Effects::new();
        // A rejected add means that the writer was fenced: that event has stopped the log. An add itself causes no event.
        let _ = self.writer.add_entry(now, RECORD, record, &mut inner);
        relay_all(&mut inner, fx);
    }

    /// Writes the held record if its entries have become durable.
    pub(super) fn release(&mut self, now: Now, unsynced: Unsynced, fx: &mut Fx) {
        if let Some(held) = self.held.take_if(|held| unsynced.is_none_or(|(first, _)| first > held.0)) {
            self.write(now, held.1, None, fx);
        }
    }
}
