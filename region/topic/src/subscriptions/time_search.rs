//! Search by time: finds the first entry stored at or after a given time, by binary search over positions.
//!
//! An entry's time is its broker timestamp in this region (`StoredHead`), as in Pulsar with broker entry metadata. The publish
//! time is not used, because one producer with a wrong clock would shift every seek and expire other producers' fresh messages.
//! Replicated entries count from their arrival here, and imported ones from the highest publish time so far. Each probe reads one
//! entry.
//!
//! Clients know only publish times, and a producer's clock may be slightly ahead of ours. So for seeks an entry counts from its
//! publish time if that is later, by at most [`CLOCK_SKEW_MAX_MS`]. These times are not ordered: the binary search ends at the
//! first possible match, and a linear scan continues from there. In released ledgers, an index of these times replaces both.
//!
//! If the result is the log's first entry, a seek continues in the compacted log, whose index finds the block to scan.
//!
//! **Invariants**
//! - I1  during the binary search, every entry below `low` is too early and the entry at `high`, if any, is not. Broker
//!   timestamps are ordered (PublishQueue I4).
//! - I2  a seek to a message's publish time delivers that message, perhaps after some earlier ones, if its producer's clock is
//!   ahead by at most [`CLOCK_SKEW_MAX_MS`]. If the scan limit is reached, the result is the first unscanned entry.
//!
//! **Tests**  `region/broker/src/topic_tests/time_search.rs`.

use crate::TopicEnv;
use crate::call::spec::SubscribeSpec;
use crate::log::TopicLog;
use crate::log::requests::{ReadResult, Requester};
use crate::subscriptions::Subscriptions;
use api::client::ConsumerKey;
use base::Position;
use entry::{CLOCK_SKEW_MAX_MS, seek_time_ms};
use managed::{Chain, Entry, Read, ReadId};
use storage_index::compacted::{CompactedRead, LiveEntry};
use subscription::MoveReply;
use subscription::env::SubId;
use wire::stored::StoredHead;

/// Maximum reads of the linear scan, and the entries and bytes of each.
pub const SCANS_MAX: u32 = 16;
const SCAN_ENTRIES: u32 = 1_000;
pub const SCAN_BYTES: u64 = 1 << 20;

/// What to do with the found position.
#[derive(Debug)]
pub enum SearchPurpose {
    /// Seek, rollback at subscribe, or reset by an operator.
    Start(StartTarget),
    /// Expire all older entries.
    Expire(ExpiryTarget),
    /// Return the message id to an admin request.
    Report(api::io::AdminId),
}

/// The position that a search found, or its error; `None` means after the last entry.
pub(crate) type SearchOutcome = Result<Option<Position>, String>;

/// The outcome of a search, unless it waits for a read.
pub(crate) type Finished = Option<(SearchOutcome, SearchPurpose)>;

#[derive(Debug)]
struct Search {
    target_ms: u64,
    first: Position,
    low: u64,
    high: u64,
    /// Remaining reads of the linear scan; 0 for searches by broker timestamp only.
    scans: u32,
    reading: Option<ReadId>,
    /// That read skips entries that are too early, by the index of a released ledger.
    is_skipping: bool,
    /// The entries at `low` and `high` when that read began.
    bounds: [Option<Position>; 2],
    /// The ticket of the pending read of the compacted log.
    ticket: Option<u64>,
    purpose: SearchPurpose,
}

/// A topic's running searches.
#[derive(Debug, Default)]
pub struct TimeSearches {
    list: Vec<Search>,
}

base::untouched!(TimeSearches);

impl TimeSearches {
    pub(crate) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Cancels the search of a consumer that has closed.
    pub(crate) fn forget(&mut self, key: ConsumerKey) {
        self.list.retain(|search| match &search.purpose {
            SearchPurpose::Start(StartTarget::Volatile(spec)) => spec.consumer.key != key,
            SearchPurpose::Start(_) | SearchPurpose::Expire(_) | SearchPurpose::Report(_) => true,
        });
    }
}

/// Maximum concurrent searches per topic.
const SEARCHES_MAX: usize = 1_000;

impl Subscriptions {
    /// Starts a search, which finishes now or in [`Self::handle_search_read`].
    #[must_use]
    pub(crate) fn search_time(
        &mut self,
        target_ms: u64,
        purpose: SearchPurpose,
        log: &mut TopicLog,
        env: &TopicEnv<'_>,
    ) -> Finished {
        let first = log.chain().first();

        if self.searches.list.len() >= SEARCHES_MAX {
            return Some((Err(format!("{SEARCHES_MAX} searches by time are under way; try again")), purpose));
        }
        let scans = if matches!(purpose, SearchPurpose::Expire(_)) { 0 } else { SCANS_MAX };
        let skew_ms = if scans > 0 { CLOCK_SKEW_MAX_MS } else { 0 };
        let std::ops::Range { start: low, end: high } =
            managed::entries_around_time(log.chain(), log.ledger().store().record(), target_ms.saturating_sub(skew_ms));
        let search = Search {
            target_ms,
            first,
            low,
            high,
            scans,
            reading: None,
            is_skipping: false,
            bounds: [None; 2],
            ticket: None,
            purpose,
        };
        self.advance_search(search, log, env)
    }

    fn advance_search(&mut self, mut search: Search, log: &mut TopicLog, env: &TopicEnv<'_>) -> Finished {
        while let Some((entries, bytes)) = search.next_read() {
            let Some(position) = log.chain().position_at(search.first, search.probe()) else {
                search.narrow(&[]);
                continue;
            };
            let low = log.chain().position_at(search.first, search.low).filter(|_| search.scans > 0);
            let skipping = low.and_then(|low| log.read_at_time(Requester::TimeSearch, env.now, low, search.target_ms));
            search.is_skipping = skipping.is_some();
            match skipping.unwrap_or_else(|| log.read(Requester::TimeSearch, env.now, position, entries, bytes)) {
                Read::Ready(entries) => search.narrow(&entries),
                Read::Pending(id) => {
                    search.reading = Some(id);
                    search.bounds = [search.low, search.high].map(|n| log.chain().position_at(search.first, n));
                    self.searches.or_default().list.push(search);
                    return None;
                }
                Read::AtTail => search.narrow(&[]),
                Read::Busy => {
                    let reason = "the log is busy; try again".to_owned();
                    return Some((Err(reason), search.purpose));
                }
            }
        }
        let is_for_consumer = matches!(search.purpose, SearchPurpose::Start(_));
        if search.low == 0 && log.compacted().horizon().is_some() && is_for_consumer {
            search.scans = SCANS_MAX;
            let earliest_ms = search.target_ms.saturating_sub(CLOCK_SKEW_MAX_MS);
            let read = log.start_compacted_read(Requester::TimeSearch, env.now, |log, ticket, submit| {
                log.read_at_time(earliest_ms, ticket, submit)
            });
            return self.scan_compacted(search, read, log, env);
        }
        let position = log.chain().position_at(search.first, search.low);
        Some((Ok(position), search.purpose))
    }

    /// Looks for a match in the compacted log that precedes the log's first entry.
    fn scan_compacted(
        &mut self,
        mut search: Search,
        mut read: (u64, CompactedRead),
        log: &mut TopicLog,
        env: &TopicEnv<'_>,
    ) -> Finished {
        let found = loop {
            let entries = match read {
                (_, CompactedRead::Ready(entries)) => entries,
                (_, CompactedRead::End) => break None,
                (ticket, CompactedRead::Pending) => {
                    self.searches.or_default().list.push(Search { ticket: Some(ticket), ..search });
                    return None;
                }
            };
            let is_match = |entry: &&LiveEntry| seek_time_ms(&entry.data) >= search.target_ms;
            let found = entries.iter().find(is_match).map(|entry| entry.position);
            let Some(last) = entries.last().filter(|_| found.is_none()) else { break found };
            search.scans -= 1;
            if search.scans == 0 {
                break Some(last.position.next()); // I2
            }
            read = log.scan_compacted(Requester::TimeSearch, env.now, last.position.next());
        };
        let in_log = log.chain().position_at(search.first, 0);
        Some((Ok(found.into_iter().chain(in_log).min()), search.purpose))
    }

    /// Continues the search that waits for this read of the compacted log.
    pub(crate) fn handle_compacted_search(
        &mut self,
        ticket: u64,
        result: Result<Vec<LiveEntry>, storage_index::compacted::ReadError>,
        log: &mut TopicLog,
        env: &TopicEnv<'_>,
    ) -> Finished {
        let index = self.searches.list.iter().position(|search| search.ticket == Some(ticket))?;
        let search = self.searches.or_default().list.swap_remove(index);
        match result {
            Ok(entries) => self.scan_compacted(search, (ticket, CompactedRead::Ready(entries)), log, env),
            Err(error) => Some((Err(error.to_string()), search.purpose)),
        }
    }

    /// Continues the search that waits for this read, unless it was cancelled.
    pub(crate) fn handle_search_read(
        &mut self,
        id: ReadId,
        result: ReadResult,
        log: &mut TopicLog,
        env: &TopicEnv<'_>,
    ) -> Finished {
        let index = self.searches.list.iter().position(|search| search.reading == Some(id))?;
        let mut search = self.searches.or_default().list.swap_remove(index);
        search.reading = None;
        match result {
            Ok(entries) => {
                let has_moved = search.follow_removed(log.chain());
                match entries.first() {
                    Some(entry) if search.is_skipping => search.skip_to(entry, log.chain()),
                    _ if has_moved => (),
                    _ => search.narrow(&entries),
                }
                self.advance_search(search, log, env)
            }
            Err(error) => Some((Err(error.to_string()), search.purpose)),
        }
    }
}

/// An entry's broker timestamp in this region.
pub fn broker_ms(entry: &Entry) -> Option<u64> {
    StoredHead::decode(&entry.data.head).ok().map(|head| head.broker_timestamp_ms)
}

impl Search {
    fn is_bisecting(&self) -> bool {
        self.low < self.high
    }

    /// Entries and bytes of the next read, which starts at [`Search::probe`]; `None` if `low` is the result.
    fn next_read(&self) -> Option<(u32, u64)> {
        match self.is_bisecting() {
            true => Some((1, 1)),
            false => (self.scans > 0).then_some((SCAN_ENTRIES, SCAN_BYTES)),
        }
    }

    /// Recounts the bounds in case ledgers were trimmed or freed during a read. Returns whether they have changed.
    fn follow_removed(&mut self, chain: &Chain) -> bool {
        let from = |position: Position| chain.entries_after(position.previous());
        let all = from(self.first);
        let before = [self.low, self.high];
        let recount = |index: usize| self.bounds[index].map_or_else(|| before[index].min(all), |at| all - from(at));
        self.low = recount(0);
        self.high = recount(1);
        before != [self.low, self.high]
    }

    /// Applies an entry before which all are too early.
    fn skip_to(&mut self, entry: &Entry, chain: &Chain) {
        let all = chain.entries_after(self.first.previous());
        if seek_time_ms(&entry.data) >= self.target_ms {
            self.low = all - chain.entries_after(entry.position.previous());
            self.high = self.low;
            self.scans = 0;
        } else {
            self.low = all - chain.entries_after(entry.position);
            self.high = self.high.max(self.low);
        }
    }

    fn probe(&self) -> u64 {
        self.low + (self.high - self.low) / 2
    }

    /// Applies the entries read at the probe; empty at the end of the log.
    fn narrow(&mut self, entries: &[Entry]) {
        if self.is_bisecting() {
            let probe = self.probe();
            let skew_ms = if self.scans > 0 { CLOCK_SKEW_MAX_MS } else { 0 };
            let taken_ms = entries.first().and_then(broker_ms);
            if taken_ms.is_some_and(|taken_ms| taken_ms < self.target_ms.saturating_sub(skew_ms)) {
                self.low = probe + 1; // I1
            } else {
                self.high = probe;
            }
            return;
        }
        let older = |entry: &&Entry| seek_time_ms(&entry.data) < self.target_ms;
        let skipped = entries.iter().take_while(older).count();
        self.scans = if skipped == entries.len() && skipped > 0 { self.scans - 1 } else { 0 };
        self.low += skipped as u64;
        self.high = self.low;
    }
}

/// The operation that waits for a start position found by time.
#[derive(Debug)]
pub enum StartTarget {
    /// The creation of this subscription.
    Create(SubId),
    /// A volatile subscription's first consumer.
    Volatile(Box<SubscribeSpec>),
    Reset {
        sub: SubId,
        reply: MoveReply,
    },
}

/// The subscriptions to expire once a search by time has found the position.
#[derive(Debug)]
pub struct ExpiryTarget {
    /// `None`: all durable subscriptions.
    pub sub: Option<SubId>,
    pub reply: MoveReply,
}
