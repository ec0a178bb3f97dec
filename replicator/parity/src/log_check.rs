//! Whether one topic is the same in several regions: what to ask them, and what follows from the answers.
//!
//! **States**
//! ```text
//! Reading ──every log read to its end──▶ (compare) ──▶ Done
//!    ▲                                    │  └─unequal blocks─▶ Looking closer ──▶ (compare) ──▶ Done
//!    └──an origin lacks what others have: it is read on, once──┘
//! ```
//!
//! **Invariants**
//! - C1  an origin is found to lack something only by what it answered after all others had been read: whatever a region got from
//!   it was there before. Of others' entries it then tells nothing, which could make those look behind.
//! - C2  closer looks judge nothing that no region had shown when the blocks were compared.
//! - C3  each region is asked one thing at a time.
//! - C4  a log is read to where it ended when its reading began: a topic that grows faster than it is read is compared all the same.
//!
//! **Not here**  Sending questions and waiting as long as regions want to rest (the program).

use crate::compare::{Difference, Mismatch, RegionBlocks, WalkResult, walk};
use crate::digest::{BLOCK_ENTRIES, Block, BlockKey, DigestPage, DigestRequest, Hash, key};
use base::{Position, RegionId, RegionName};
use std::collections::{BTreeMap, BTreeSet};

/// A question for the region at this place of the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DigestQuery {
    pub region: usize,
    pub request: DigestRequest,
}

/// What is proven of the entries of one origin.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OriginSummary {
    /// Entries and messages that were compared, and are equal.
    pub entries: u64,
    pub messages: u64,
    /// The last entry that any region has.
    pub last: Option<Position>,
    /// By region: the chain over all that it has. Equal where regions have trimmed alike and nothing is under way.
    pub chains: BTreeMap<RegionId, Hash>,
    /// Entries that a region has removed by its retention, or does not have yet.
    pub trimmed: BTreeMap<RegionId, u64>,
    pub in_flight: BTreeMap<RegionId, u64>,
}

/// What came of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogCheckResult {
    pub origins: BTreeMap<RegionId, OriginSummary>,
    pub numbers: BTreeMap<RegionName, RegionId>,
    /// Entries that their producers meant for some regions only, in the log that has most of them.
    pub excluded: u64,
    /// The first one; the rest was not looked at.
    pub difference: Option<Difference>,
}

/// What one region has answered.
#[derive(Clone, Debug, Default)]
struct RegionLog {
    /// `None` until it answers; a region without the topic stays without one.
    number: Option<RegionId>,
    blocks: Vec<Block>,
    open: Vec<Block>,
    next: Option<Position>,
    /// Where the log ended when its reading began.
    until: Option<Position>,
    /// Up to here nothing of this log is compared.
    trimmed: Option<Position>,
    excluded: u64,
    is_read: bool,
}

/// A closer look at one block.
#[derive(Debug)]
struct BlockScan {
    origin: RegionId,
    key: BlockKey,
    regions: Vec<RegionScan>,
}

/// One region's entries of the block.
#[derive(Debug, Default)]
struct RegionScan {
    entries: Vec<Block>,
    from: Option<Position>,
    trimmed: Option<Position>,
    is_done: bool,
}

/// The machine.
#[derive(Debug)]
pub struct LogCheck {
    regions: Vec<RegionName>,
    block_entries: u32,
    logs: Vec<RegionLog>,
    numbers: BTreeMap<RegionName, RegionId>,
    /// An origin was read on (C1).
    is_rereading: bool,
    /// Blocks to look at entry by entry, and the one that is being looked at.
    suspects: BTreeSet<(RegionId, BlockKey)>,
    scan: Option<BlockScan>,
    found: BTreeMap<RegionId, WalkResult>,
    result: Option<LogCheckResult>,
}

impl LogCheck {
    /// A check of one topic in these regions.
    pub fn new(regions: Vec<RegionName>) -> Self {
        Self::with_blocks(regions, BLOCK_ENTRIES)
    }

    /// The same with blocks of another size, so that small logs have many.
    pub fn with_blocks(regions: Vec<RegionName>, block_entries: u32) -> Self {
        let logs = vec![RegionLog::default(); regions.len()];
        Self {
            regions,
            block_entries,
            logs,
            numbers: BTreeMap::new(),
            is_rereading: false,
            suspects: BTreeSet::new(),
            scan: None,
            found: BTreeMap::new(),
            result: None,
        }
    }

    /// What to ask now (C3). Nothing is left to ask once there is a verdict.
    pub fn requests(&self) -> Vec<DigestQuery> {
        if self.result.is_some() {
            return Vec::new();
        }
        let among = &self.regions;
        let ask = |region, from, open, block_entries, only| DigestQuery {
            region,
            request: DigestRequest { among: among.clone(), from, open, block_entries, only },
        };
        match &self.scan {
            Some(scan) => {
                let waiting = scan.regions.iter().enumerate().filter(|(_, region_scan)| !region_scan.is_done);
                waiting
                    .map(|(region, region_scan)| ask(region, region_scan.from, Vec::new(), 1, Some(scan.origin)))
                    .collect()
            }
            None => {
                let waiting = self.logs.iter().enumerate().filter(|(_, log)| !log.is_read);
                let only = |region| self.is_rereading.then(|| self.number(region)); // C1
                let asks = waiting.map(|(region, log)| {
                    let open = log.open.iter().filter(|block| only(region).is_none_or(|own| own == block.origin));
                    ask(region, log.next, open.copied().collect(), self.block_entries, only(region))
                });
                asks.collect()
            }
        }
    }

    /// Takes an answer; `None` when the region has no such topic.
    pub fn handle_response(&mut self, region: usize, page: Option<DigestPage>) {
        match &mut self.scan {
            Some(scan) => scan.add_page(region, page, self.block_entries),
            None => {
                if let Some(page) = &page {
                    self.numbers.extend(page.numbers.clone());
                }
                if let Some(log) = self.logs.get_mut(region) {
                    log.add_page(page, self.is_rereading);
                }
            }
        }
        if self.requests().is_empty() {
            self.advance();
        }
    }

    pub fn result(&self) -> Option<&LogCheckResult> {
        self.result.as_ref()
    }

    /// The number of a region, which one without the topic does not tell itself.
    fn number(&self, region: usize) -> RegionId {
        let reported = self.logs.get(region).and_then(|log| log.number);
        reported.or_else(|| self.numbers.get(self.regions.get(region)?).copied()).unwrap_or_default()
    }

    /// Everything that was asked is answered.
    fn advance(&mut self) {
        match self.scan.take() {
            Some(scan) => {
                let found = walk(scan.origin, &self.scan_views(&scan), 1);
                if found.difference.is_some() {
                    return self.finish(found.difference);
                }
                self.found.entry(scan.origin).or_default().add(found);
            }
            None => {
                if self.compare() == Compared::NeedsReread {
                    return;
                }
            }
        }
        match self.suspects.pop_first() {
            Some((origin, key)) => self.start_scan(origin, key),
            None => self.finish(self.found.values().find_map(|found| found.difference)),
        }
    }

    fn origins(&self) -> BTreeSet<RegionId> {
        let blocks = self.logs.iter().flat_map(|log| log.blocks.iter().chain(&log.open));
        blocks.map(|block| block.origin).collect()
    }

    fn views(&self, origin: RegionId) -> Vec<RegionBlocks> {
        let logs = self.logs.iter().enumerate();
        logs.map(|(region, log)| RegionBlocks::whole(self.number(region), log.trimmed, log.blocks_of(origin))).collect()
    }

    fn compare(&mut self) -> Compared {
        for origin in self.origins() {
            let views = self.views(origin);
            let found = walk(origin, &views, self.block_entries);
            let is_behind = found.difference.is_some_and(|difference| difference.mismatch == Mismatch::LostAtOrigin);
            let own = views.iter().position(|view| view.region == origin);
            if let Some(log) = own.and_then(|own| self.logs.get_mut(own))
                && is_behind
                && !self.is_rereading
            {
                (log.is_read, log.until) = (false, None); // C1
            }
            self.suspects.extend(found.suspects.iter().map(|key| (origin, *key)));
            self.found.insert(origin, found);
        }
        if self.logs.iter().all(|log| log.is_read) {
            return Compared::All;
        }
        self.is_rereading = true;
        self.suspects.clear();
        self.found.clear();
        Compared::NeedsReread
    }

    fn start_scan(&mut self, origin: RegionId, at: BlockKey) {
        let size = self.block_entries;
        let scans = self.logs.iter().map(|log| {
            let block = log.blocks_of(origin).into_iter().find(|block| key(block.first, size) == at);
            // Whoever lacks all of it was excused already.
            RegionScan { from: block.map(|block| block.at), is_done: block.is_none(), ..RegionScan::default() }
        });
        self.scan = Some(BlockScan { origin, key: at, regions: scans.collect() });
    }

    /// The entries of a block, within what was known when blocks were compared (C2).
    fn scan_views(&self, scan: &BlockScan) -> Vec<RegionBlocks> {
        let (origin, size) = (scan.origin, self.block_entries);
        let mut views = self.views(origin);
        let known = views.iter().filter_map(|view| view.bounds).map(|(_, last)| last).max();
        for (view, region_scan) in views.iter_mut().zip(&scan.regions) {
            let at = view.blocks.iter().find(|block| key(block.first, size) == scan.key).map(|block| block.at);
            view.blocks = region_scan.entries.iter().filter(|entry| Some(entry.first) <= known).copied().collect();
            view.trimmed = view.trimmed.max(region_scan.trimmed);
            let (first, last) = (view.blocks.first(), view.blocks.last());
            if let Some(bounds) = &mut view.bounds {
                bounds.1 = bounds.1.max(last.map_or(bounds.1, |entry| entry.last));
                if region_scan.trimmed >= at && at.is_some() {
                    // Retention has come as far meanwhile.
                    bounds.0 = first.map_or(Position::LATEST, |entry| entry.first);
                }
            }
        }
        views
    }

    fn finish(&mut self, difference: Option<Difference>) {
        let mut result = LogCheckResult { difference, numbers: self.numbers.clone(), ..LogCheckResult::default() };
        result.excluded = self.logs.iter().map(|log| log.excluded).max().unwrap_or(0);
        for origin in self.origins() {
            let views = self.views(origin);
            let found = self.found.remove(&origin).unwrap_or_default();
            let chain = |view: &RegionBlocks| {
                view.blocks.iter().fold(Hash::default(), |chain, block| chain.chain_hash(block.hash))
            };
            let summary = OriginSummary {
                entries: found.entries,
                messages: found.messages,
                last: views.iter().filter_map(|view| view.bounds).map(|(_, last)| last).max(),
                chains: views.iter().map(|view| (view.region, chain(view))).collect(),
                trimmed: found.trimmed,
                in_flight: found.in_flight,
            };
            result.origins.insert(origin, summary);
        }
        self.result = Some(result);
    }
}

/// Whether all that is to be compared was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Compared {
    All,
    NeedsReread,
}

impl RegionLog {
    /// Its blocks of one origin.
    fn blocks_of(&self, origin: RegionId) -> Vec<Block> {
        self.blocks.iter().chain(&self.open).filter(|block| block.origin == origin).copied().collect()
    }

    /// `is_own_only`: the piece tells of the region's own entries and of no others.
    fn add_page(&mut self, page: Option<DigestPage>, is_own_only: bool) {
        let Some(page) = page else {
            self.is_read = true;
            return;
        };
        self.number = Some(page.region);
        // Where retention came by meanwhile there may be a hole behind what was read before.
        let is_kept = |block: &Block| Some(block.at) > page.trimmed;
        let own_lost = page.blocks.iter().chain(&page.open).chain(&self.blocks);
        let own_lost = own_lost.filter(|block| block.origin == page.region && !is_kept(block)).map(|block| block.last);
        let own_lost = own_lost.max();
        self.blocks.extend(page.blocks);
        self.blocks.retain(is_kept);
        self.open.retain(|block| is_own_only && block.origin != page.region);
        self.open.extend(page.open.into_iter().filter(is_kept));
        self.next = page.next.or(self.next);
        self.trimmed = page.trimmed.max(self.trimmed).max(own_lost);
        self.excluded += if is_own_only { 0 } else { page.left_out };
        let until = *self.until.get_or_insert_with(|| page.end.unwrap_or(Position::EARLIEST));
        self.is_read = page.is_end || self.next.is_some_and(|next| next > until); // C4
    }
}

impl BlockScan {
    fn add_page(&mut self, region: usize, page: Option<DigestPage>, block_entries: u32) {
        let Some(region_scan) = self.regions.get_mut(region) else { return };
        let Some(page) = page else {
            region_scan.is_done = true;
            return;
        };
        let reported = page.blocks.into_iter().chain(page.open).filter(|entry| entry.origin == self.origin);
        let (own, others): (Vec<Block>, Vec<Block>) =
            reported.partition(|entry| key(entry.first, block_entries) == self.key);
        region_scan.is_done = page.is_end || others.iter().any(|entry| key(entry.first, block_entries) > self.key);
        region_scan.entries.extend(own);
        region_scan.entries.retain(|entry| Some(entry.at) > page.trimmed);
        region_scan.from = page.next.or(region_scan.from);
        region_scan.trimmed = page.trimmed;
    }
}
