//! Redelivery requests and negative acknowledgements of connected Shared and Key_Shared consumers.
//!
//! **Invariants**
//! - I1  an entry is not requeued if its acknowledgement is in flight or another consumer holds it.
//!
//! **Out of scope**  The pending entries of a consumer that left (`shared`).

use super::deliver::DispatchCtx;
use super::shared::Shared;
use crate::env::Env;
use api::client::ConsumerKey;
use api::request::OrderedNackRequest;
use api::request::Redelivery;
use base::Position;
use std::collections::BTreeSet;

impl Shared {
    /// Requeues the given entries, or all that the consumer holds.
    pub(super) fn redeliver(
        &mut self,
        key: ConsumerKey,
        entries: Redelivery,
        cx: &mut DispatchCtx<'_>,
        env: &mut Env<'_>,
    ) {
        let positions = match entries {
            Redelivery::All => self.pending.entries_of(key),
            Redelivery::Only(positions) => positions,
        };
        for position in positions {
            if cx.is_acked(env, position) || self.pending.holder(position) != Some(key) {
                continue; // An acknowledgement is in flight, or another consumer holds the entry.
            }
            if let Some(entry) = self.take_back(position) {
                cx.redeliveries.increment(position);
                self.enqueue(position, entry.slot);
            }
        }
        self.dispatch(cx, env);
    }

    /// Failed entries stay with the consumer until it requests redelivery, and block later entries of their keys until
    /// acknowledged. Returned entries were not processed: they are requeued without raising their redelivery count. Entries that
    /// the consumer does not hold are ignored, so the request is idempotent.
    pub(super) fn negative_ack(
        &mut self,
        key: ConsumerKey,
        request: &OrderedNackRequest,
        cx: &mut DispatchCtx<'_>,
        env: &mut Env<'_>,
    ) {
        let failed: BTreeSet<Position> = request.failed.iter().copied().collect();
        for position in &failed {
            if !cx.is_acked(env, *position)
                && let Some(entry) = self.pending.entry(key, *position)
            {
                self.route.retry(*position, entry.slot, &self.replay);
            }
        }
        for position in request.returned.iter().filter(|position| !failed.contains(position)) {
            if cx.is_acked(env, *position) || self.pending.holder(*position) != Some(key) {
                continue; // I1
            }
            if let Some(entry) = self.take_back(*position) {
                self.enqueue(*position, entry.slot);
                cx.record_returned(env.now, key, *position, u64::from(entry.messages));
            }
        }
        self.dispatch(cx, env);
    }
}
