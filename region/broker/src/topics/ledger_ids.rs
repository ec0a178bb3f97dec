//! Hands out fresh ledger ids from blocks reserved in the metadata.
//!
//! **Invariants**
//! - I1  an id is handed out once: blocks come from `MetaRequest::Reserve`, so that a restart or another node never gets
//!   the same numbers; what was left of a block is lost, not reused.
//! - I2  at most one reservation is under way.
//! - I3  a process starts no lower than a floor that grows with the clock. A region restored from an old disk has an old counter,
//!   and would otherwise reuse ids that other regions and clients know as other messages.

use base::{LedgerId, OwnerId, RegionId, RequestId};
use context::ledger_counter::{floor_at, take_above};
use meta_api::{MetaRequest, MetaResponse, Versioned};
use std::collections::VecDeque;

/// Ids reserved by one metadata write.
const BLOCK: u64 = 1_000;
/// Blocks start small and grow fourfold, so that restarts do not push the counter ahead of the clock.
const FIRST_BLOCK: u64 = 16;

/// The first block is taken by compare-and-put: with `Reserve`, nodes that start together would each add the whole gap.
#[derive(Debug)]
enum FirstBlock {
    Unread,
    Read(Option<Versioned>),
    Writing { first: u64 },
    Taken,
}

/// The reserved ledger ids, and the requests waiting for one.
#[derive(Debug)]
pub(crate) struct LedgerIds {
    region: RegionId,
    next: u64,
    end: u64,
    reserving: bool,
    first_block: FirstBlock,
    /// Size of the block that is reserved next.
    block: u64,
    waiting: VecDeque<(OwnerId, RequestId)>,
}

impl LedgerIds {
    pub(crate) fn new(region: RegionId) -> Self {
        Self {
            region,
            next: 0,
            end: 0,
            reserving: false,
            first_block: FirstBlock::Unread,
            block: BLOCK,
            waiting: VecDeque::new(),
        }
    }

    /// Returns an id, or queues the request and returns `None`.
    pub(crate) fn take(&mut self, owner: OwnerId, id: RequestId) -> Option<LedgerId> {
        if self.next < self.end && self.waiting.is_empty() {
            self.next += 1;
            return Some(LedgerId::compose(self.region, self.next - 1));
        }
        self.waiting.push_back((owner, id));
        None
    }

    /// Drops the rest of the block, so that the next id is larger than every id that any node has handed out so far.
    pub(crate) fn discard_block(&mut self) {
        // The next block is small, so that frequent deletions do not use up the counter.
        self.next = self.end;
        self.block = FIRST_BLOCK;
    }

    /// The reservation to send now, if one is needed.
    pub(crate) fn reservation(&mut self, wall_ms: u64) -> Option<MetaRequest> {
        if self.reserving || self.waiting.is_empty() {
            return None;
        }
        self.reserving = true;
        let key = tenancy::keys::LEDGER_COUNTER.to_owned();
        let first_block = floor_at(wall_ms).and_then(|floor| self.first_block_request(&key, floor));
        Some(first_block.unwrap_or(MetaRequest::Reserve { key, by: self.block }))
    }

    fn first_block_request(&mut self, key: &str, floor: u64) -> Option<MetaRequest> {
        let (first, request) = match &self.first_block {
            FirstBlock::Taken => return None,
            FirstBlock::Unread | FirstBlock::Writing { .. } => return Some(MetaRequest::Get { key: key.to_owned() }),
            FirstBlock::Read(found) => take_above(floor, FIRST_BLOCK, found.as_ref())?,
        };
        self.first_block = FirstBlock::Writing { first };
        self.block = FIRST_BLOCK;
        Some(request)
    }

    fn take_block(&mut self, first: u64) {
        // Counter 0 stays unused: ledger 0 of region 0 is Position::EARLIEST.
        self.next = first.max(1);
        self.end = first + self.block;
        self.first_block = FirstBlock::Taken;
        self.block = BLOCK.min(4 * self.block);
    }

    /// Handles the reservation's response; returns the ids assigned to queued requests.
    pub(crate) fn handle_response(&mut self, response: &MetaResponse) -> Vec<(OwnerId, RequestId, LedgerId)> {
        self.reserving = false;
        match (response, &self.first_block) {
            (&MetaResponse::Reserved { first }, _)
            | (MetaResponse::Committed { .. }, &FirstBlock::Writing { first }) => {
                self.take_block(first);
            }
            (MetaResponse::Value(found) | MetaResponse::Conflict { actual: found, .. }, _) => {
                self.first_block = FirstBlock::Read(found.clone());
            }
            _ => (),
        }
        let mut served = Vec::new();
        while self.next < self.end
            && let Some((owner, id)) = self.waiting.pop_front()
        {
            served.push((owner, id, LedgerId::compose(self.region, self.next)));
            self.next += 1;
        }
        served
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use context::ledger_counter::FLOOR_SINCE_MS;

    #[test]
    fn ids_are_unique_across_blocks_and_carry_the_region() {
        let mut ids = LedgerIds::new(RegionId(3));
        let request = RequestId::new(OwnerId(20), 1);
        assert_eq!(ids.take(OwnerId(20), request), None);
        assert!(ids.reservation(0).is_some());
        assert!(ids.reservation(0).is_none(), "I2");
        let served = ids.handle_response(&MetaResponse::Reserved { first: 0 });
        assert_eq!(served, [(OwnerId(20), request, LedgerId::compose(RegionId(3), 1))]);
        assert_eq!(ids.take(OwnerId(21), request), Some(LedgerId::compose(RegionId(3), 2)), "I1");
        assert!(ids.reservation(0).is_none());
        ids.discard_block();
        assert_eq!(ids.take(OwnerId(21), request), None);
        assert!(matches!(ids.reservation(0), Some(MetaRequest::Reserve { by: FIRST_BLOCK, .. })));
    }

    /// The first id of each of two nodes that start at the same time.
    fn start_together(meta: &mut meta_api::MetaState, wall_ms: u64) -> Vec<u64> {
        let mut nodes = [LedgerIds::new(RegionId(3)), LedgerIds::new(RegionId(3))];
        let mut served = Vec::new();
        for node in &mut nodes {
            node.take(OwnerId(20), RequestId::new(OwnerId(20), 1));
        }
        for _ in 0..3 {
            for node in &mut nodes {
                if let Some(request) = node.reservation(wall_ms) {
                    served.extend(node.handle_response(&meta.apply(&request).0));
                }
            }
        }
        served.iter().map(|(_, _, ledger)| ledger.counter()).collect()
    }

    #[test]
    fn an_old_counter_starts_at_the_clock_and_a_wrong_clock_never_lowers_it() {
        let mut meta = meta_api::MetaState::new();
        let old_copy = meta.clone();
        assert_eq!(start_together(&mut meta, FLOOR_SINCE_MS + 4_000), [1_000, 1_016]);
        assert_eq!(start_together(&mut old_copy.clone(), FLOOR_SINCE_MS + 5_000), [1_250, 1_266], "I3");
        assert_eq!(start_together(&mut meta, FLOOR_SINCE_MS), [1_032, 1_048], "I1");
        assert_eq!(start_together(&mut meta, u64::MAX), [1_064, 2_064]);
    }
}
