//! One compaction run.
//!
//! **States**  Queued → RollingOver → Selecting (scan, full merge, commit of the index) → Copying (commit of the compacted log).
//! A run that only applies retention goes from Queued to Copying.
//!
//! **Invariants**
//! - I1  the two commits are independent. A winner at or before the old horizon was also a winner at that horizon, so an index that
//!   is ahead of the compacted log finds all of its values, and a crash between the commits loses only work.
//!
//! **Tests**  `tests/model.rs`.

use crate::keys::copy::Copying;
use crate::keys::host::{Error, Io};
use crate::keys::index::Index;
use crate::keys::plan::{RunPlan, Scope};
use crate::keys::sort::Sorter;
use base::{Mono, Position};
use std::time::Duration;

/// An open ledger of this size is rolled over, so that it ends before the horizon and can be trimmed. The trimmer rolls a
/// smaller one over when it is no longer needed.
const ROLLOVER_BYTES_MIN: u64 = 256 << 10;
const ROLLOVER_POLL: Duration = Duration::from_millis(10);
const ROLLOVER_WAIT: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) enum Run {
    Queued,
    RollingOver { last: Position, until: Mono, plan: RunPlan },
    Selecting(RunPlan),
    Copying { copying: Box<Copying>, messages: u64 },
}

impl Run {
    /// Advances what precedes the index's work.
    pub(crate) fn prepare(&mut self, index: &mut Index, sort_rows: usize, io: &mut Io<'_>) {
        if matches!(self, Self::Queued) {
            let plan = match io.host.admit_run() {
                Ok(plan) => plan,
                Err(retry_at) => return io.wake_at(retry_at),
            };
            if plan.scope == Scope::Nothing {
                let summary = io.host.compacted();
                let copying = Box::new(Copying::of_compacted_log(summary, plan));
                *self = Self::Copying { copying, messages: summary.map_or(0, |summary| summary.messages) };
                return;
            }
            let chain = io.host.log().chain();
            let mut until = io.now();
            let last = chain.last_confirmed();
            if chain.end_of_closed(last.ledger).is_none() && chain.bytes_of(last.ledger) >= ROLLOVER_BYTES_MIN {
                io.host.roll_over();
                until = until + ROLLOVER_WAIT;
            }
            *self = Self::RollingOver { last, until, plan };
        }
        if let Self::RollingOver { last, until, plan } = *self {
            if io.now() < until && io.host.log().chain().end_of_closed(last.ledger).is_none() {
                return io.wake_at(io.now() + ROLLOVER_POLL);
            }
            let horizon = io.horizon().unwrap_or(Position::EARLIEST);
            let limit = if let Scope::UpTo(limit) = plan.scope { limit.max(horizon) } else { Position::LATEST };
            index.select_winners(io.host.stable().clamp(horizon, limit), limit, Sorter::new(sort_rows));
            *self = Self::Selecting(plan);
        }
    }

    /// At the end, returns the number of messages that the run has removed.
    pub(crate) fn poll(&mut self, index: &mut Index, io: &mut Io<'_>) -> Result<Option<u64>, Error> {
        if let Self::Selecting(plan) = *self
            && let Some(winners) = index.take_winners().transpose()?
        {
            let messages = winners.messages + io.host.compacted().map_or(0, |summary| summary.messages);
            *self = Self::Copying { copying: Box::new(Copying::of_winners(winners, plan)), messages }; // I1
        }
        let Self::Copying { copying, messages } = self else { return Ok(None) };
        if !copying.poll(io)? {
            return Ok(None);
        }
        io.host.adopt_compacted();
        Ok(Some(messages.saturating_sub(io.host.compacted().map_or(0, |summary| summary.messages))))
    }
}
