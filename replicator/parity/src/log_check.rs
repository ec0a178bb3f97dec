//! Comparison of one topic's log across regions: which digests to request, and what the responses imply.
//!
//! **States**
//! ```text
//! Reading ──every log read to its end──▶ (compare) ──▶ Done
//!    ▲                                    │  └─unequal blocks─▶ Scanning entries ──▶ (compare) ──▶ Done
//!    └──an origin lacks what others have: read further, once──┘
//! ```
//!
//! **Invariants**
//! - C1  an origin counts as lacking an entry only by a response given after all others were read: whatever they got from
//!   it existed by then. That response omits other origins' entries, which could make those regions look behind.
//! - C2  block scans ignore entries that no region had reported when the blocks were compared.
//! - C3  each region has at most one outstanding request.
//! - C4  a log is read up to its end at the start of the read, so the check ends even if the topic grows faster.
//!
//! **Out of scope**  Sending requests and honouring the delays that regions ask for (the CLI).

use crate::compare::{Difference, Mismatch, RegionBlocks, WalkResult, walk};
use crate::digest::{BLOCK_ENTRIES, Block, BlockKey, DigestPage, DigestRequest, Hash, key};
use base::{Position, RegionId, RegionName};
use std::collections::{BTreeMap, BTreeSet};

/// A request for the region at this index of the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DigestQuery {
    pub region: usize,
    pub request: DigestRequest,
}

/// The verification result for the entries of one origin.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OriginSummary {
    /// Entries and messages that were compared, and are equal.
    pub entries: u64,
    pub messages: u64,
    /// The last entry that any region has.
    pub last: Option<Position>,
    /// Per region, the hash chain over all its blocks. Equal if regions have trimmed alike and nothing is in flight.
    pub chains: BTreeMap<RegionId, Hash>,
    /// Entries that a region has removed by its retention, or does not have yet.
    pub trimmed: BTreeMap<RegionId, u64>,
    pub in_flight: BTreeMap<RegionId, u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogCheckResult {
    pub origins: BTreeMap<RegionId, OriginSummary>,
    pub numbers: BTreeMap<RegionName, RegionId>,
    /// Entries that their producers restricted to some regions, counted in the log that has the most.
    pub excluded: u64,
    /// The messages in each region's compacted log, which are not compared; empty if no region has trimmed a compacted topic.
    pub compacted: BTreeMap<RegionId, u64>,
    /// A region that lacks compacted values, and the region that has them.
    pub lacking_compacted: Option<(RegionName, RegionName)>,
    /// The first difference; the check stops there.
    pub difference: Option<Difference>,
}

/// The digests received from one region.
#[derive(Clone, Debug, Default)]
struct RegionLog {
    /// `None` until it responds, and for a region without the topic.
    number: Option<RegionId>,
    blocks: Vec<Block>,
    open: Vec<Block>,
    next: Option<Position>,
    /// Where the log ended when its reading began.
    until: Option<Position>,
    /// Up to here nothing of this log is compared.
    trimmed: Option<Position>,
    excluded: u64,
    compacted: u64,
    lacking_compacted: Option<RegionName>,
    is_read: bool,
}

/// An entry-by-entry comparison of one block.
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

/// State machine that compares the logs of one topic.
#[derive(Debug)]
pub struct LogCheck {
    regions: Vec<RegionName>,
    block_entries: u32,
    logs: Vec<RegionLog>,
    numbers: BTreeMap<RegionName, RegionId>,
    /// An origin's log is being read further (C1).
    is_rereading: bool,
    /// Blocks to compare entry by entry, and the current one.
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

    /// Like `new` with another block size, so that small logs have many blocks.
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

    /// The requests to send now (C3); empty once there is a result.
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

    /// Handles a response; `None` if the region has no such topic.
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

    /// The number of a region; one without the topic does not report it itself.
    fn number(&self, region: usize) -> RegionId {
        let reported = self.logs.get(region).and_then(|log| log.number);
        reported.or_else(|| self.numbers.get(self.regions.get(region)?).copied()).unwrap_or_default()
    }

    /// Called when all requests have a response.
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
                log.is_read = false;
                log.until = None; // C1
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
            // A region without the block was already counted as trimmed or in flight.
            RegionScan { from: block.map(|block| block.at), is_done: block.is_none(), ..RegionScan::default() }
        });
        self.scan = Some(BlockScan { origin, key: at, regions: scans.collect() });
    }

    /// The entries of a block, within what was known when blocks were compared (C2).
    fn scan_views(&self, scan: &BlockScan) -> Vec<RegionBlocks> {
        let origin = scan.origin;
        let size = self.block_entries;
        let mut views = self.views(origin);
        let known = views.iter().filter_map(|view| view.bounds).map(|(_, last)| last).max();
        for (view, region_scan) in views.iter_mut().zip(&scan.regions) {
            let at = view.blocks.iter().find(|block| key(block.first, size) == scan.key).map(|block| block.at);
            view.blocks = region_scan.entries.iter().filter(|entry| Some(entry.first) <= known).copied().collect();
            view.trimmed = view.trimmed.max(region_scan.trimmed);
            let first = view.blocks.first();
            let last = view.blocks.last();
            if let Some(bounds) = &mut view.bounds {
                bounds.1 = bounds.1.max(last.map_or(bounds.1, |entry| entry.last));
                if region_scan.trimmed >= at && at.is_some() {
                    // Retention has trimmed into the block meanwhile.
                    bounds.0 = first.map_or(Position::LATEST, |entry| entry.first);
                }
            }
        }
        views
    }

    fn finish(&mut self, difference: Option<Difference>) {
        let mut result = LogCheckResult { difference, numbers: self.numbers.clone(), ..LogCheckResult::default() };
        result.excluded = self.logs.iter().map(|log| log.excluded).max().unwrap_or(0);
        if self.logs.iter().any(|log| log.compacted > 0 && log.trimmed.is_some()) {
            result.compacted = self.logs.iter().filter_map(|log| Some((log.number?, log.compacted))).collect();
        }
        let mut named = self.logs.iter().zip(&self.regions);
        result.lacking_compacted = named.find_map(|(log, name)| Some((log.lacking_compacted.clone()?, name.clone())));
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

    /// `is_own_only`: the page covers only the region's own entries.
    fn add_page(&mut self, page: Option<DigestPage>, is_own_only: bool) {
        let Some(page) = page else {
            self.is_read = true;
            return;
        };
        self.number = Some(page.region);
        self.compacted = page.compacted;
        self.lacking_compacted = page.lacking_compacted.first().cloned();
        // If retention advanced meanwhile, there may be a hole after the blocks read earlier.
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
