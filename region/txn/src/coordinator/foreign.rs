//! Requests for a transaction that began in another region, and that this coordinator does not know.
//!
//! After a move, the transaction log announces its open transactions only once it has loaded. A client can be faster, so it is told to
//! try again for a while.

use base::{Mono, TxnId};
use std::collections::BTreeMap;
use std::time::Duration;

/// Shorter than the 30 s for which Pulsar's clients repeat a request.
pub(super) const WAIT_TIME: Duration = Duration::from_secs(10);
const AWAITED_MAX: usize = 10_000;

/// The time of the first request for each such transaction.
#[derive(Debug, Default)]
pub(super) struct AwaitedTxns(BTreeMap<TxnId, Mono>);

impl AwaitedTxns {
    /// Records a request, and returns whether a transaction log may still announce the transaction.
    pub(super) fn may_arrive(&mut self, id: TxnId, now: Mono) -> bool {
        let since = *self.0.entry(id).or_insert(now);
        if self.0.len() > AWAITED_MAX {
            self.0.pop_first();
        }
        now < since + WAIT_TIME
    }
}
