//! State of one read: its parts, their requests and the entries received.
//!
//! **Invariants**
//! - I1  the parts of a read are contiguous: the first starts after the entries found, the last ends at `ahead`.
//! - I2  beyond the first part, no more is requested than is expected to fit in `bytes_left`.

use super::{PARTS_MAX, ReadId};
use crate::SlotSet;
use base::{EntryData, EntryId, Mono, NodeId, RequestId};
use std::collections::VecDeque;
use wire::bookie::StoredEntry;

/// An in-flight request for one part of a read.
#[derive(Debug)]
pub(super) struct PartRequest {
    pub(super) id: RequestId,
    pub(super) to: NodeId,
    pub(super) slot: u32,
    /// The number of entries requested, starting at the part's `next`.
    pub(super) count: u32,
    /// When the request times out.
    pub(super) deadline: Mono,
    /// When the next replica is tried as well; `None` once that happened.
    pub(super) speculate_at: Option<Mono>,
}

impl PartRequest {
    pub(super) fn next_deadline(&self) -> Mono {
        self.speculate_at.unwrap_or(self.deadline).min(self.deadline)
    }
}

/// Consecutive entries that were initially requested from one bookie.
#[derive(Debug)]
pub(super) struct Part {
    pub(super) next: EntryId,
    /// The first entry after the part.
    pub(super) end: EntryId,
    pub(super) bytes_max: u32,
    found: Vec<(EntryId, EntryData)>,
    /// A bookie returned fewer entries than requested: the byte limit was reached, or only other replicas have the next entry.
    /// The read ends there and the caller issues another.
    is_short: bool,
    /// Outstanding requests for `next`.
    pub(super) in_flight: Vec<PartRequest>,
    /// The slots tried for `next` so far; `denied` are those that responded negatively.
    pub(super) tried: SlotSet,
    pub(super) denied: SlotSet,
}

impl Part {
    /// Handles the response to a request for `count` entries.
    pub(super) fn take_entries(&mut self, entries: Vec<StoredEntry>, count: u32) {
        let wanted = usize::try_from(count).unwrap_or(usize::MAX);
        self.is_short = entries.len() < wanted;
        for stored in entries.into_iter().take(wanted) {
            assert!(stored.entry == self.next && self.next < self.end, "LedgerReader I1: {} follows", stored.entry);
            self.found.push((stored.entry, stored.data));
            self.next = self.next.next();
        }
        self.tried = SlotSet::EMPTY;
        self.denied = SlotSet::EMPTY;
        self.in_flight.clear(); // I5: late responses from other replicas are ignored.
    }

    /// Whether more of this part can be requested.
    pub(super) fn may_get_more(&self) -> bool {
        !self.is_short && self.next < self.end
    }

    pub(super) fn has_no_requests(&self) -> bool {
        self.in_flight.is_empty()
    }
}

/// One read in progress.
#[derive(Debug)]
pub(super) struct PendingRead {
    pub(super) id: ReadId,
    pub(super) found: Vec<(EntryId, EntryData)>,
    pub(super) parts: VecDeque<Part>,
    /// The first entry that no part covers; `last` is the last one requested.
    ahead: EntryId,
    last: EntryId,
    bytes_found: u32,
    bytes_left: u32,
}

impl PendingRead {
    pub(super) fn new(id: ReadId, from: EntryId, last: EntryId, bytes_max: u32) -> Self {
        let found = Vec::new();
        let parts = VecDeque::new();
        Self { id, found, parts, ahead: from, last, bytes_found: 0, bytes_left: bytes_max }
    }

    /// The indexes of the part and the request that a response belongs to.
    pub(super) fn find_request(&self, id: RequestId, to: NodeId) -> Option<(usize, usize)> {
        let matches = |request: &PartRequest| request.id == id && request.to == to;
        self.parts.iter().enumerate().find_map(|(at, part)| Some((at, part.in_flight.iter().position(matches)?)))
    }

    /// Moves the entries that are next in order into `found`; returns whether the read continues.
    pub(super) fn collect_results(&mut self) -> bool {
        while let Some(front) = self.parts.front_mut() {
            for (entry, data) in front.found.drain(..) {
                if self.bytes_left == 0 && !self.found.is_empty() {
                    return false;
                }
                let bytes = u32::try_from(data.len()).unwrap_or(u32::MAX);
                self.bytes_left = self.bytes_left.saturating_sub(bytes);
                self.bytes_found = self.bytes_found.saturating_add(bytes);
                self.found.push((entry, data));
            }
            if front.may_get_more() {
                return self.bytes_left > 0 && !front.has_no_requests();
            }
            if self.bytes_left == 0 || front.is_short {
                return false;
            }
            self.parts.pop_front();
        }
        true
    }

    /// The next part to request. Its end is provisional until a bookie is chosen.
    pub(super) fn next_part(&self) -> Option<Part> {
        let bytes_max = self.byte_budget()?;
        let wanted = self.ahead <= self.last && self.parts.len() < PARTS_MAX;
        wanted.then(|| Part {
            next: self.ahead,
            end: self.last.next(),
            bytes_max,
            found: Vec::new(),
            is_short: false,
            in_flight: Vec::new(),
            tried: SlotSet::EMPTY,
            denied: SlotSet::EMPTY,
        })
    }

    /// Bytes that may be requested in addition to the parts in flight (I2).
    fn byte_budget(&self) -> Option<u32> {
        let Some(front) = self.parts.front() else { return Some(self.bytes_left) };
        let found = u64::try_from(self.found.len()).ok().filter(|found| *found > 0)?;
        let in_flight = u64::try_from(self.ahead.0 - front.next.0).unwrap_or(u64::MAX);
        let expected = in_flight.saturating_mul(u64::from(self.bytes_found).div_ceil(found));
        u32::try_from(u64::from(self.bytes_left).saturating_sub(expected)).ok().filter(|room| *room > 0)
    }

    /// Adds a requested part, which ends where its bookie's run of entries ends.
    pub(super) fn push(&mut self, mut part: Part) {
        if let Some(request) = part.in_flight.first() {
            part.end = EntryId(part.next.0 + i64::from(request.count));
        }
        self.ahead = part.end; // I1
        self.parts.push_back(part);
    }
}
