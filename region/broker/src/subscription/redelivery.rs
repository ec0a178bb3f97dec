//! What Shared and Key_Shared consumers give back while they stay.
//!
//! **Invariants**
//! - I1  an entry whose acknowledgement is under way, or that lies with somebody else, is not given back.
//!
//! **Not here**  What lay with a consumer that left (`shared`).

use super::consumer::ConsumerKey;
use super::deliver::DispatchCtx;
use super::shared::Shared;
use crate::env::Env;
use crate::request::OrderedNackRequest;
use base::Position;
use std::collections::BTreeSet;

impl Shared {
    /// The consumer gives entries back: those named, or all that lie with it.
    pub(super) fn redeliver(
        &mut self,
        key: ConsumerKey,
        positions: Option<Vec<Position>>,
        members: &mut DispatchCtx<'_>,
        env: &mut Env<'_>,
    ) {
        for position in positions.unwrap_or_else(|| self.pending.entries_of(key)) {
            if members.is_acked(env, position) || self.pending.holder(position) != Some(key) {
                continue; // An acknowledgement is under way, or the entry lies with somebody else.
            }
            if let Some(entry) = self.take_back(position) {
                members.redeliveries.increment(position);
                self.enqueue(position, entry.slot);
            }
        }
        self.dispatch(members, env);
    }

    /// The consumer failed on some entries: they stay with it until it asks for them again, and later ones of their keys wait
    /// until they are acknowledged. Others it returns before it began them: they come again and count as sent once. What does
    /// not lie with it is passed over, so that the same said twice changes nothing.
    pub(super) fn negative_ack(
        &mut self,
        key: ConsumerKey,
        request: &OrderedNackRequest,
        members: &mut DispatchCtx<'_>,
        env: &mut Env<'_>,
    ) {
        let failed: BTreeSet<Position> = request.failed.iter().copied().collect();
        for position in &failed {
            if !members.is_acked(env, *position)
                && let Some(entry) = self.pending.entry(key, *position)
            {
                self.route.retry(*position, entry.slot, &self.replay);
            }
        }
        for position in request.returned.iter().filter(|position| !failed.contains(position)) {
            if members.is_acked(env, *position) || self.pending.holder(*position) != Some(key) {
                continue; // I1
            }
            if let Some(entry) = self.take_back(*position) {
                self.enqueue(*position, entry.slot);
                members.record_returned(env.now, key, *position, u64::from(entry.messages));
            }
        }
        self.dispatch(members, env);
    }
}
