//! The read path: serves a read from the tail cache or by a catch-up read, and divides the memory budget between the two.
//!
//! **Out of scope**  The tail cache (`cache`), fetching and read-ahead (`reads`), the process-wide budget (the owner).
//!
//! **Tests**  `machine/tests/log.rs`, `machine/tests/memory.rs`.

use crate::append::Appender;
use crate::cache::EntryCache;
use crate::chain::Chain;
use crate::context::{Context, Fx};
use crate::cursor_set::CursorSet;
use crate::reads::{ReadLimits, ReadScope, Reads};
use crate::record::ManagedRecord;
use crate::{Entry, Read, ReadCounts};
use base::lazy_box::LazyBox;
use base::{Mono, NodeId, Now, Position, RequestId};
use meta_api::MetaResponse;
use offload::OffloadResult;
use wire::bookie::BookieResponse;

/// The other components that the read path needs during one call.
pub(crate) struct ReadEnv<'a> {
    pub(crate) now: Now,
    pub(crate) cx: &'a mut Context,
    pub(crate) record: &'a ManagedRecord,
    pub(crate) chain: &'a Chain,
    pub(crate) appender: &'a Appender,
    pub(crate) fx: &'a mut Fx,
}

impl<'a> ReadEnv<'a> {
    fn with_cache(self, cache: &'a EntryCache) -> ReadScope<'a> {
        let Self { now, cx, record, chain, appender, fx } = self;
        ReadScope { now, cx, record, chain, appender, cache, fx }
    }
}

/// A log's cached entries and pending reads.
#[derive(Debug, Default)]
pub struct ReadPath {
    cache: EntryCache,
    reads: LazyBox<Reads>,
}

impl ReadPath {
    /// Caches a confirmed entry, within the log's `budget` in bytes.
    pub(crate) fn push(&mut self, rank: u64, entry: Entry, budget: u64) {
        self.cache.push(rank, entry, self.ring_bytes_max(budget));
    }

    /// Reads entries at or after `from`, from memory if possible.
    pub(crate) fn read(&mut self, from: Position, limits: ReadLimits, env: ReadEnv<'_>) -> Read {
        let rank = env.chain.rank_from(from);
        if rank >= env.chain.end_rank() {
            return Read::AtTail;
        }
        let read = match self.cache.get(rank, limits.entries_max, limits.bytes_max) {
            Some(entries) => Read::Ready(entries),
            None => self.reads.or_default().read(rank, limits, &mut env.with_cache(&self.cache)),
        };
        if let Read::Ready(entries) = &read {
            entries.iter().for_each(|entry| self.cache.count_hit(entry));
        }
        read
    }

    /// Sizes the tail cache by the outcome of a consumer's read at `from`.
    pub(crate) fn observe_consumer(&mut self, from: Position, read: &Read, chain: &Chain, lag_bytes_max: u64) {
        let rank = chain.rank_from(from);
        match read {
            Read::Ready(entries) => self.cache.record_consumed(rank + entries.len() as u64),
            Read::Pending(_) => self.cache.record_lag(chain.end_rank() - rank, chain.bytes_after(from), lag_bytes_max),
            Read::AtTail | Read::Busy => (),
        }
    }

    pub(crate) fn read_at_time(&mut self, from: Position, time_ms: u64, env: ReadEnv<'_>) -> Read {
        self.reads.or_default().read_at_time(from, time_ms, &mut env.with_cache(&self.cache))
    }

    /// The recent entry with the message of this index. A search of the log could probe older entries on the disk.
    pub fn find_index(&self, index: u64) -> Option<&Entry> {
        self.cache.find_index(index)
    }

    // ---- inputs ----

    /// Handles a bookie's response to a read.
    pub(crate) fn handle_bookie(&mut self, from: NodeId, response: BookieResponse, env: ReadEnv<'_>) {
        let budget = env.cx.options.cache_bytes_max;
        if let Some(reads) = self.reads.if_used() {
            reads.handle_bookie(from, response, &mut env.with_cache(&self.cache));
        }
        self.fit(budget);
    }

    /// Takes the result if it is that of a read of the object store.
    pub(crate) fn handle_offload(&mut self, id: RequestId, result: &mut Option<OffloadResult>, env: ReadEnv<'_>) {
        let budget = env.cx.options.cache_bytes_max;
        if let Some(reads) = self.reads.if_used() {
            reads.handle_offload(id, result, &mut env.with_cache(&self.cache));
        }
        self.fit(budget);
    }

    /// Handles the response to a read of ledger metadata; others are ignored.
    pub(crate) fn handle_meta(&mut self, id: RequestId, response: &MetaResponse, env: ReadEnv<'_>) {
        if let Some(reads) = self.reads.if_used() {
            reads.handle_meta(id, response, &mut env.with_cache(&self.cache));
        }
    }

    /// Called after the oldest ledgers were trimmed.
    pub(crate) fn handle_trimmed(&mut self, env: ReadEnv<'_>) {
        if let Some(reads) = self.reads.if_used() {
            reads.handle_trimmed(&mut env.with_cache(&self.cache));
        }
    }

    /// The positions of the pending reads, for [`Self::handle_freed`].
    pub(crate) fn pending_positions(&self, chain: &Chain) -> Vec<Position> {
        self.reads.pending_positions(chain)
    }

    /// Called after ledgers were freed, which has renumbered the ranks before `kept_from`.
    pub(crate) fn handle_freed(&mut self, kept_from: u64, pending: &[Position], env: ReadEnv<'_>) {
        self.cache.evict_before(kept_from, 0);
        if let Some(reads) = self.reads.if_used() {
            reads.handle_freed(kept_from, pending, &mut env.with_cache(&self.cache));
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.reads.as_used()?.next_deadline()
    }

    pub(crate) fn on_deadline(&mut self, env: ReadEnv<'_>) {
        let budget = env.cx.options.cache_bytes_max;
        if let Some(reads) = self.reads.if_used() {
            reads.on_deadline(&mut env.with_cache(&self.cache));
        }
        self.fit(budget);
    }

    /// Fails every pending read.
    pub(crate) fn stop(&mut self, chain: &Chain, fx: &mut Fx) {
        if let Some(reads) = self.reads.if_used() {
            reads.stop(chain, fx);
        }
    }

    // ---- memory ----

    /// Read statistics since the last call.
    pub fn take_counts(&mut self) -> ReadCounts {
        let counts = self.cache.take_counts();
        let hit_entries = counts.hit_entries.into();
        let hit_bytes = counts.hit_bytes;
        let (miss_entries, miss_bytes) = self.reads.if_used().map_or((0, 0), Reads::take_fetched);
        let evicted_entries = u64::from(counts.evicted_entries)
            + self.reads.if_used().map_or(0, |reads| reads.blocks_mut().take_evicted());
        ReadCounts { hit_entries, hit_bytes, miss_entries, miss_bytes, evicted_entries }
    }

    /// Bytes of entries held in memory.
    pub fn cache_bytes(&self) -> u64 {
        self.cache.bytes() + self.block_bytes()
    }

    /// The part of [`Self::cache_bytes`] that was read from the log.
    pub fn block_bytes(&self) -> u64 {
        self.reads.as_used().map_or(0, |reads| reads.blocks().bytes())
    }

    /// Evicts until at most `bytes` are held: read-ahead blocks first, then the oldest entries.
    pub fn evict_to(&mut self, bytes: u64) {
        let blocks = bytes.saturating_sub(self.cache.bytes());
        if let Some(reads) = self.reads.if_used() {
            reads.blocks_mut().evict_under_pressure(blocks);
        }
        self.cache.evict_to(bytes);
    }

    /// The tail cache's limit: the budget minus the blocks, which may take up to half of it.
    fn ring_bytes_max(&self, budget: u64) -> u64 {
        budget - self.block_bytes().min(budget / 2)
    }

    /// Evicts until ring and blocks fit the budget.
    pub(crate) fn fit(&mut self, budget: u64) {
        self.cache.fit(self.ring_bytes_max(budget));
        if let Some(reads) = self.reads.if_used() {
            reads.blocks_mut().evict_to(budget.saturating_sub(self.cache.bytes()).max(budget / 2));
        }
    }

    /// Evicts tail entries that every cursor has acknowledged, keeping `kept_bytes` for new readers.
    pub(crate) fn evict_consumed(&mut self, kept_bytes: u64, cursors: &CursorSet, chain: &Chain) {
        if self.cache.bytes() > kept_bytes {
            let rank = cursors.slowest().map_or(u64::MAX, |mark| chain.rank_from(mark.next()));
            self.cache.evict_before(rank, kept_bytes);
        }
    }

    pub(crate) fn replace_consumed(&mut self) {
        self.cache.replace_consumed();
    }

    /// Evicts the blocks that every cursor has acknowledged, so that they do not displace what is read ahead for other logs.
    pub(crate) fn evict_consumed_blocks(&mut self, cursors: &CursorSet, chain: &Chain) {
        if let (Some(slowest), Some(reads)) = (cursors.slowest(), self.reads.if_used()) {
            reads.blocks_mut().evict_read_before(chain.rank_after(slowest));
        }
    }

    /// Frees unused capacity and idle readers.
    pub(crate) fn shrink(&mut self) {
        if let Some(reads) = self.reads.if_used() {
            reads.shrink();
        }
        self.cache.shrink();
    }
}
