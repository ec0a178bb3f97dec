//! What the topic needs of a subscription's position in the compacted log.

use crate::compacted_acks::FreedAcks;
use crate::dispatcher::Dispatcher;
use crate::env::Env;
use crate::{Acknowledger, MoveReply, Subscription};
use base::Position;
use managed::{Cursor, ManagedLedger};
use storage_index::compacted::{CompactedLog, LiveEntry, ReadError};

impl Acknowledger {
    /// Adopts the position of a subscription that was just created or loaded.
    pub fn restore_freed(&mut self, freed: Option<FreedAcks>) {
        if let Some(freed) = freed {
            self.ops.compacted.or_default().restore(freed);
        }
    }

    /// The position up to which a consumer with `read_compacted` has acknowledged everything.
    pub fn compacted_mark(&self, ledger: &ManagedLedger) -> Position {
        self.ops.compacted.mark(self.cursor_mark(ledger))
    }

    /// The position up to which the consumer with `read_compacted` reads the compacted log.
    pub fn compacted_view(&self) -> Option<Position> {
        self.ops.compacted.view()
    }

    /// The entries of the compacted log that are not acknowledged, and that the cursor's backlog does not count.
    pub fn compacted_backlog(&self, ledger: &ManagedLedger, log: &CompactedLog) -> u64 {
        self.ops.compacted.backlog(self.cursor_mark(ledger), log)
    }

    /// Acknowledges everything, in the compacted log too.
    pub fn clear_backlog(&mut self, reply: MoveReply, env: &mut Env<'_>) {
        let last = env.ledger.chain().last_confirmed();
        if let Some(compacted) = self.ops.compacted.if_used() {
            compacted.ack_up_to(last, None);
            self.submit(env);
        }
        self.mark_delete_to(last, reply, env);
    }

    fn cursor_mark(&self, ledger: &ManagedLedger) -> Position {
        ledger.cursor(self.target().cursor).map_or(Position::EARLIEST, Cursor::mark_delete)
    }
}

impl Subscription {
    /// Handles the completion of a read of the compacted log that this subscription has started.
    pub fn handle_compacted_read(&mut self, ticket: u64, result: Result<Vec<LiveEntry>, ReadError>, env: &mut Env<'_>) {
        match &mut self.dispatcher {
            Dispatcher::Single(single) if single.awaits_compacted(ticket) => {
                single.handle_compacted_read(ticket, result, env.now.mono);
                self.dispatch(env);
            }
            _ => {
                self.acks.ops.compacted.or_default().handle_read(ticket, result, env.now.mono);
                self.acks.submit(env);
            }
        }
    }
}
