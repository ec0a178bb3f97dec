//! The results of the cursor log.

use crate::pending_ops::CommitGroup;
use base::{LedgerId, NodeId};

/// A result that the cursor log reports to the managed ledger.
#[derive(Debug)]
pub(crate) enum LogOutcome {
    Durable(CommitGroup),
    /// Another owner has fenced the cursor ledger.
    Fenced,
    /// This ledger is no longer referenced; its replicas can be deleted.
    Discard {
        ledger: LedgerId,
        bookies: Vec<NodeId>,
    },
    Closed,
}
