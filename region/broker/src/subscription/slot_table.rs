//! The owners of Key_Shared hash slots, indexed by slot, by consumer and by size of share. Every change takes logarithmic time.
//!
//! **Not here**  Which slots a consumer gets (`key_shared`, `shares`).
//!
//! **Tests**  `tests_parts.rs`.

use super::consumer::ConsumerKey;
use std::collections::{BTreeMap, BTreeSet};

/// All slots.
pub(super) const SLOTS: u32 = 1 << 16;

/// Slots from `start` to before `end`, and their owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Piece {
    pub start: u32,
    pub end: u32,
    pub owner: ConsumerKey,
}

impl Piece {
    pub(super) fn width(self) -> u32 {
        self.end - self.start
    }
}

#[derive(Clone, Debug, Default)]
struct Owned {
    share: u32,
    /// Width and start of each piece.
    pieces: BTreeSet<(u32, u32)>,
}

/// Pieces that do not overlap.
#[derive(Clone, Debug, Default)]
pub(super) struct SlotTable {
    by_start: BTreeMap<u32, Piece>,
    by_owner: BTreeMap<ConsumerKey, Owned>,
    by_share: BTreeSet<(u32, ConsumerKey)>,
}

impl SlotTable {
    /// Consumers that own a slot.
    pub(super) fn owners(&self) -> usize {
        self.by_owner.len()
    }

    /// The number of slots that `owner` has.
    pub(super) fn share(&self, owner: ConsumerKey) -> u32 {
        self.by_owner.get(&owner).map_or(0, |owned| owned.share)
    }

    /// Owners with their shares, smallest first.
    pub(super) fn shares(&self) -> impl DoubleEndedIterator<Item = (u32, ConsumerKey)> + '_ {
        self.by_share.iter().copied()
    }

    /// The pieces of `owner`, widest first.
    pub(super) fn pieces_of(&self, owner: ConsumerKey) -> impl Iterator<Item = Piece> + '_ {
        let pieces = self.by_owner.get(&owner).into_iter().flat_map(|owned| owned.pieces.iter().rev());
        pieces.map(move |&(width, start)| Piece { start, end: start + width, owner })
    }

    pub(super) fn piece_count(&self, owner: ConsumerKey) -> usize {
        self.by_owner.get(&owner).map_or(0, |owned| owned.pieces.len())
    }

    /// The piece that contains `slot`.
    pub(super) fn at(&self, slot: u32) -> Option<Piece> {
        self.overlapping(slot, slot + 1).next()
    }

    /// The piece that contains the slot before `border`.
    pub(super) fn before(&self, border: u32) -> Option<Piece> {
        self.at(border.checked_sub(1)?)
    }

    /// The pieces with a slot from `start` to before `end`, descending.
    pub(super) fn overlapping(&self, start: u32, end: u32) -> impl Iterator<Item = Piece> + '_ {
        self.by_start.range(..end).rev().map(|(_, piece)| *piece).take_while(move |piece| piece.end > start)
    }

    /// All pieces, ascending.
    pub(super) fn iter(&self) -> impl Iterator<Item = Piece> + '_ {
        self.by_start.values().copied()
    }

    /// Assigns slots that have no owner.
    pub(super) fn insert(&mut self, piece: Piece) {
        self.link(piece);
        self.resize(piece.owner, |share| share + piece.width());
    }

    /// Leaves the slots of `owner` without an owner, and returns them.
    pub(super) fn remove_owner(&mut self, owner: ConsumerKey) -> Vec<Piece> {
        let pieces: Vec<Piece> = self.pieces_of(owner).collect();
        pieces.iter().for_each(|piece| self.unlink(*piece));
        self.resize(owner, |_| 0);
        pieces
    }

    /// Cuts `part` out of the piece `from`, and merges it with adjacent pieces of its new owner.
    pub(super) fn transfer(&mut self, from: Piece, part: Piece) {
        self.unlink(from);
        let rest = [Piece { end: part.start, ..from }, Piece { start: part.end, ..from }];
        rest.into_iter().filter(|rest| rest.width() > 0).for_each(|rest| self.link(rest));
        let mut merged = part;
        for neighbour in [self.before(part.start), self.at(part.end)].into_iter().flatten() {
            if neighbour.owner == part.owner {
                self.unlink(neighbour);
                (merged.start, merged.end) = (merged.start.min(neighbour.start), merged.end.max(neighbour.end));
            }
        }
        self.link(merged);
        self.resize(from.owner, |share| share - part.width());
        self.resize(part.owner, |share| share + part.width());
    }

    fn link(&mut self, piece: Piece) {
        self.by_start.insert(piece.start, piece);
        self.by_owner.entry(piece.owner).or_default().pieces.insert((piece.width(), piece.start));
    }

    fn unlink(&mut self, piece: Piece) {
        self.by_start.remove(&piece.start);
        if let Some(owned) = self.by_owner.get_mut(&piece.owner) {
            owned.pieces.remove(&(piece.width(), piece.start));
        }
    }

    fn resize(&mut self, owner: ConsumerKey, new_share: impl FnOnce(u32) -> u32) {
        let Some(owned) = self.by_owner.get_mut(&owner) else { return };
        self.by_share.remove(&(owned.share, owner));
        owned.share = new_share(owned.share);
        if owned.share == 0 {
            self.by_owner.remove(&owner);
        } else {
            self.by_share.insert((owned.share, owner));
        }
    }
}
