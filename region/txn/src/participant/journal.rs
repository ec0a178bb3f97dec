//! Writes the participant's record changes in order, and releases the notices that wait for them.
//!
//! **Invariants**
//! - I1  a notice is released only when every change queued before it is durable.
//! - I2  the changes of one [`Journal::push`] are written atomically.

use api::client::ConsumerKey;
use api::txn::{Access, Outcome};
use base::{Effects, Mono, Now, Position, TxnId};
use managed::{ManagedEffect, ManagedLedger, RecordChange};
use std::collections::VecDeque;
use std::time::Duration;

/// A write takes no further push once it has this size.
const WRITE_BYTES: usize = 256 << 10;
/// How long to wait after the log was busy.
const BUSY_WAIT: Duration = Duration::from_millis(100);

/// Something that has become durable, for the topic to report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notice {
    Registered {
        txn: TxnId,
        access: Access,
    },
    /// With `first`, the transaction's first entry, the stable position may have advanced.
    Ended {
        txn: TxnId,
        outcome: Outcome,
        first: Option<Position>,
    },
    /// The topic may describe its part of the transaction for the commit log.
    Describable(TxnId),
    /// The topic may report its part of the transaction to the transaction log.
    Prepared {
        txn: TxnId,
        number: u64,
    },
    Acked {
        consumer: ConsumerKey,
        request_id: u64,
    },
}

/// Pushes are numbered from 1.
#[derive(Debug, Default)]
pub(super) struct Journal {
    queued: VecDeque<Vec<RecordChange>>,
    pushed: u64,
    durable: u64,
    writing: VecDeque<InFlightWrite>,
    /// Each with the last push before it.
    notices: VecDeque<(u64, Notice)>,
    retry_at: Option<Mono>,
}

#[derive(Debug)]
struct InFlightWrite {
    ctx: u64,
    last_push: u64,
}

impl Journal {
    /// Queues changes, and returns the number of the push.
    pub(super) fn push(&mut self, changes: Vec<RecordChange>) -> u64 {
        if !changes.is_empty() {
            self.queued.push_back(changes);
            self.pushed += 1;
        }
        self.pushed
    }

    pub(super) fn notify(&mut self, notice: Notice) {
        self.notices.push_back((self.pushed, notice));
    }

    pub(super) fn is_durable(&self, push: u64) -> bool {
        push <= self.durable
    }

    pub(super) fn is_idle(&self) -> bool {
        self.is_durable(self.pushed)
    }

    /// The number of notices that wait for storage.
    pub(super) fn waiting(&self) -> usize {
        self.notices.len()
    }

    /// Whether the log has refused changes, which wait here.
    pub(super) fn is_blocked(&self) -> bool {
        self.retry_at.is_some()
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.retry_at
    }

    pub(super) fn write(
        &mut self,
        now: Now,
        ledger: &mut ManagedLedger,
        mut next_ctx: impl FnMut() -> u64,
        fx: &mut Effects<ManagedEffect>,
    ) {
        if self.retry_at.is_some_and(|at| now.mono < at) {
            return;
        }
        self.retry_at = None;

        while !self.queued.is_empty() {
            // The pushes stay queued until the log has accepted them, so that a retry finds them.
            let (changes, pushes) = self.next_write();
            let ctx = next_ctx();
            if ledger.write_owner_records(now, changes, ctx, fx).is_err() {
                self.retry_at = Some(now.mono + BUSY_WAIT);
                return;
            }
            self.queued.drain(..pushes);
            let last_push = self.pushed - self.queued.len() as u64;
            self.writing.push_back(InFlightWrite { ctx, last_push });
        }
    }

    /// The changes of the oldest pushes that share a write, and the number of those pushes.
    fn next_write(&self) -> (Vec<RecordChange>, usize) {
        let mut changes = Vec::new();
        let mut bytes = 0;
        let mut pushes = 0;
        for push in &self.queued {
            changes.extend_from_slice(push); // I2
            bytes += push.iter().map(size).sum::<usize>();
            pushes += 1;
            if bytes >= WRITE_BYTES {
                break;
            }
        }
        (changes, pushes)
    }

    /// Handles a durable write; false if it is not ours.
    pub(super) fn handle_durable(&mut self, ctx: u64) -> bool {
        // The log confirms writes in order, so only the oldest can match.
        let Some(write) = self.writing.pop_front_if(|write| write.ctx == ctx) else { return false };
        debug_assert!(self.durable < write.last_push, "Journal I1: each write covers later pushes");
        self.durable = write.last_push;
        true
    }

    pub(super) fn pop_notice(&mut self) -> Option<Notice> {
        let (_, notice) = self.notices.pop_front_if(|(push, _)| *push <= self.durable)?; // I1
        Some(notice)
    }

    pub(super) fn take_waiting(&mut self) -> impl Iterator<Item = Notice> + '_ {
        self.notices.drain(..).map(|(_, notice)| notice)
    }
}

fn size(change: &RecordChange) -> usize {
    match change {
        RecordChange::Put { key, value } => key.len() + value.len(),
        RecordChange::Remove { prefix } => prefix.len(),
    }
}
