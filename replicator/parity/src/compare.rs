//! Block-by-block comparison of one origin's entries in several regions.
//!
//! Blocks are walked in origin position order. If a region lacks one, its bounds explain why: a block before its first entry was
//! trimmed, if its log ever was; a block after its last entry is in flight, unless the region is the origin. Anything else is a
//! difference. Blocks with unequal hashes may merely be cut by such a bound: they are suspects, to be compared entry by entry.
//!
//! **Invariants**
//! - I1  the walk ends at the first difference; all suspects precede it.
//! - I2  entries that are skipped as trimmed or in flight are always counted.

use crate::digest::{Block, BlockKey, key};
use base::{Position, RegionId};
use std::collections::{BTreeMap, BTreeSet};

/// What is wrong with an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mismatch {
    /// The region lacks it, though it has earlier and later ones, or never trimmed anything.
    Missing,
    /// The origin no longer has an entry that others received from it.
    LostAtOrigin,
    /// Its content differs from that in `other`.
    Changed,
    /// It is stored after a later entry.
    OutOfOrder,
}

/// The first entry that is not the same everywhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Difference {
    pub mismatch: Mismatch,
    /// The region with the mismatch.
    pub region: RegionId,
    /// The region that it was compared with.
    pub other: RegionId,
    pub origin: RegionId,
    pub position: Position,
}

/// What one region has of one origin.
#[derive(Clone, Debug)]
pub(crate) struct RegionBlocks {
    pub(crate) region: RegionId,
    /// The last entry of the region's log that retention has removed.
    pub(crate) trimmed: Option<Position>,
    /// The first and the last entry of the whole log; `None` without any.
    pub(crate) bounds: Option<(Position, Position)>,
    pub(crate) blocks: Vec<Block>,
}

impl RegionBlocks {
    /// All that a region has of an origin.
    pub(crate) fn whole(region: RegionId, trimmed: Option<Position>, blocks: Vec<Block>) -> Self {
        let bounds = blocks.first().zip(blocks.last()).map(|(first, last)| (first.first, last.last));
        Self { region, trimmed, bounds, blocks }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct WalkResult {
    /// Entries and messages that every region has, or had, with the same content.
    pub(crate) entries: u64,
    pub(crate) messages: u64,
    /// Entries that regions no longer have, or do not have yet.
    pub(crate) trimmed: BTreeMap<RegionId, u64>,
    pub(crate) in_flight: BTreeMap<RegionId, u64>,
    pub(crate) suspects: BTreeSet<BlockKey>,
    pub(crate) difference: Option<Difference>,
}

/// Why a region lacks a block.
enum Absence {
    Trimmed,
    InFlight,
    Mismatch(Mismatch),
}

impl RegionBlocks {
    fn classify_absence(&self, origin: RegionId, wanted: BlockKey, block_entries: u32) -> Absence {
        // The origin's own positions are those of its log.
        if self.region == origin && self.trimmed.is_some_and(|trimmed| wanted <= key(trimmed, block_entries)) {
            return Absence::Trimmed;
        }
        if self.region == origin {
            return Absence::Mismatch(Mismatch::LostAtOrigin);
        }
        match self.bounds {
            None if self.trimmed.is_some() => Absence::Trimmed,
            None => Absence::InFlight,
            Some((first, _)) if wanted < key(first, block_entries) => {
                if self.trimmed.is_some() {
                    Absence::Trimmed
                } else {
                    Absence::Mismatch(Mismatch::Missing)
                }
            }
            Some((_, last)) if wanted > key(last, block_entries) => Absence::InFlight,
            Some(_) => Absence::Mismatch(Mismatch::Missing),
        }
    }
}

/// Compares the regions' blocks of one origin. Single-entry blocks produce no suspects.
pub(crate) fn walk(origin: RegionId, views: &[RegionBlocks], block_entries: u32) -> WalkResult {
    let mut found = WalkResult::default();
    let mut heads = vec![0; views.len()];
    let next = |view: &RegionBlocks, head: usize| view.blocks.get(head).map(|block| key(block.first, block_entries));
    while let Some(at) = views.iter().zip(&heads).filter_map(|(view, head)| next(view, *head)).min() {
        let here = |(view, head): (&RegionBlocks, &usize)| {
            view.blocks.get(*head).filter(|_| next(view, *head) == Some(at)).copied()
        };
        let held: Vec<Option<Block>> = views.iter().zip(&heads).map(here).collect();
        found.difference = found.compare_block(origin, at, views, &held, block_entries);
        for ((view, head), _) in views.iter().zip(&mut heads).zip(&held).filter(|(_, held)| held.is_some()) {
            *head += 1;
            if found.difference.is_none()
                && let Some(block) = view.blocks.get(*head).filter(|block| key(block.first, block_entries) <= at)
            {
                let region = view.region;
                let position = block.first;
                found.difference =
                    Some(Difference { mismatch: Mismatch::OutOfOrder, region, other: region, origin, position });
            }
        }
        if found.difference.is_some() {
            break; // I1
        }
    }
    found
}

impl WalkResult {
    /// Compares one block; returns the difference if there is one.
    fn compare_block(
        &mut self,
        origin: RegionId,
        at: BlockKey,
        views: &[RegionBlocks],
        held: &[Option<Block>],
        block_entries: u32,
    ) -> Option<Difference> {
        let holders = || views.iter().zip(held).filter_map(|(view, held)| Some((view.region, (*held)?)));
        // Prefer the origin as the reference.
        let (other, block) = holders().find(|(region, _)| *region == origin).or_else(|| holders().next())?;
        let wrong = |mismatch, region, position| Some(Difference { mismatch, region, other, origin, position });
        for (view, _) in views.iter().zip(held).filter(|(_, held)| held.is_none()) {
            let counts = match view.classify_absence(origin, at, block_entries) {
                Absence::Mismatch(mismatch) => return wrong(mismatch, view.region, block.first),
                Absence::Trimmed => &mut self.trimmed,
                Absence::InFlight => &mut self.in_flight,
            };
            *counts.entry(view.region).or_default() += block.entries; // I2
        }
        if let Some((region, _)) = holders().find(|(_, own)| own.hash != block.hash) {
            if block_entries == 1 {
                return wrong(Mismatch::Changed, region, block.first);
            }
            self.suspects.insert(at);
        } else if holders().count() > 1 {
            self.entries += block.entries;
            self.messages += block.messages;
        }
        None
    }

    /// Adds the result of an entry-by-entry scan of one block.
    pub(crate) fn add(&mut self, scanned: Self) {
        self.entries += scanned.entries;
        self.messages += scanned.messages;
        scanned.trimmed.into_iter().for_each(|(region, count)| *self.trimmed.entry(region).or_default() += count);
        scanned.in_flight.into_iter().for_each(|(region, count)| *self.in_flight.entry(region).or_default() += count);
    }
}
