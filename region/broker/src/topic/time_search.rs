//! Finds the first entry that this region took at or after a time, by binary search over positions.
//!
//! **What**  The time of an entry is the one at which a broker of this region took it (`StoredHead`), as in Pulsar with broker entry
//! metadata; not the publish time, which is the producer's word: one clock that runs wrong would move everybody's place and
//! expire fresh messages of others. What came from another region counts from its arrival here. Each probe reads one entry; the
//! outcome is handed to whoever asked.
//!
//! Clients know publish times only, and a producer's clock may run a little ahead of ours. So for those who seek a place an entry
//! counts from its publish time where that is later, by [`CLOCK_SKEW_MAX_MS`] at most. These times are not in order: the halving ends
//! where the first such entry can be, and from there entries are looked at one by one.
//!
//! **Invariants**
//! - I1  while halving, every entry below `low` was taken too early; the entry at `high` (when there is one) was not. The times are
//!   in order (PublishQueue I4).
//! - I2  whoever seeks to the publish time of a message gets that message, perhaps after some earlier ones, if the clock of its
//!   producer is ahead by no more than [`CLOCK_SKEW_MAX_MS`]: where too many entries would have to be looked at, the place is
//!   the first that was not.

use crate::subscription::ConsumerKey;
use crate::topic::subscribe::StartTarget;
use crate::topic::{Topic, TopicEnv};
use base::Position;
use managed::{Entry, Read, ReadError, ReadId};
use wire::payload::PayloadHints;
use wire::stored::StoredHead;

/// How far a producer's clock may be ahead of ours and still be believed.
const CLOCK_SKEW_MAX_MS: u64 = 1_000;
/// Reads in which entries are looked at one by one, and the entries and bytes of each.
const SCANS_MAX: u32 = 16;
const SCAN_ENTRIES: u32 = 1_000;
const SCAN_BYTES: u64 = 1 << 20;

/// What to do with the found position.
#[derive(Debug)]
pub(crate) enum SearchPurpose {
    /// Seek, rollback at subscribe, or reset by an operator.
    Start(StartTarget),
    /// An operator expires what is older.
    Expire(crate::topic::backlog::ExpiryTarget),
    /// An operator asks for the message id.
    Report(crate::io::AdminId),
}

/// One search.
#[derive(Debug)]
struct Search {
    target_ms: u64,
    first: Position,
    low: u64,
    high: u64,
    /// Reads that may still follow the halving; none for what goes by our clock alone.
    scans: u32,
    reading: Option<ReadId>,
    purpose: SearchPurpose,
}

/// Searches under way.
#[derive(Debug, Default)]
pub(crate) struct TimeSearches {
    list: Vec<Search>,
}

impl TimeSearches {
    pub(crate) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// A consumer that still waited for its place is gone.
    pub(crate) fn forget(&mut self, key: ConsumerKey) {
        self.list.retain(|search| match &search.purpose {
            SearchPurpose::Start(StartTarget::Volatile(spec)) => spec.consumer.key != key,
            SearchPurpose::Start(_) | SearchPurpose::Expire(_) | SearchPurpose::Report(_) => true,
        });
    }
}

/// Searches under way on one topic.
const SEARCHES_MAX: usize = 1_000;

impl Topic {
    /// Starts a search; its purpose is served at once or later. `None` means: after the last entry.
    pub(crate) fn search_time(&mut self, target_ms: u64, purpose: SearchPurpose, env: &mut TopicEnv<'_>) {
        let first = self.ledger.first_position();
        let high = self.ledger.total_entries();
        if self.searches.list.len() >= SEARCHES_MAX {
            return self.finish_search(
                Err(format!("{SEARCHES_MAX} searches by time are under way; try again")),
                purpose,
                env,
            );
        }
        let scans = if matches!(purpose, SearchPurpose::Expire(_)) { 0 } else { SCANS_MAX };
        let search = Search { target_ms, first, low: 0, high, scans, reading: None, purpose };
        self.advance_search(search, env);
    }

    fn advance_search(&mut self, mut search: Search, env: &mut TopicEnv<'_>) {
        while let Some((entries, bytes)) = search.next_read() {
            let Some(position) = self.ledger.position_at(search.first, search.probe()) else {
                search.narrow(&[]);
                continue;
            };
            match self.ledger.read(env.now, position, entries, bytes, &mut self.ledger_fx) {
                Read::Ready(entries) => search.narrow(&entries),
                Read::Pending(id) => {
                    search.reading = Some(id);
                    self.searches.list.push(search);
                    return;
                }
                Read::AtTail => search.narrow(&[]),
                Read::Busy => {
                    let reason = "the log is busy; try again".to_owned();
                    return self.finish_search(Err(reason), search.purpose, env);
                }
            }
        }
        let position = self.ledger.position_at(search.first, search.low);
        self.finish_search(Ok(position), search.purpose, env);
    }

    /// A probe is answered; false when the read is no search's.
    pub(crate) fn handle_search_read(
        &mut self,
        id: ReadId,
        result: &mut Option<Result<Vec<Entry>, ReadError>>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Some(index) = self.searches.list.iter().position(|search| search.reading == Some(id)) else { return false };
        let mut search = self.searches.list.swap_remove(index);
        search.reading = None;
        match result.take() {
            Some(Ok(entries)) => {
                search.narrow(&entries);
                self.advance_search(search, env);
            }
            Some(Err(error)) => self.finish_search(Err(error.to_string()), search.purpose, env),
            None => (),
        }
        true
    }

    fn finish_search(
        &mut self,
        outcome: Result<Option<Position>, String>,
        purpose: SearchPurpose,
        env: &mut TopicEnv<'_>,
    ) {
        match purpose {
            SearchPurpose::Start(start) => self.handle_start_found(outcome, start, env),
            SearchPurpose::Expire(expire) => self.handle_expire_found(outcome, expire, env),
            SearchPurpose::Report(id) => self.respond_found(outcome, id, env),
        }
    }
}

/// When this region took an entry, by its own clocks.
pub(crate) fn broker_ms(entry: &Entry) -> Option<u64> {
    StoredHead::decode(&entry.data.head).ok().map(|head| head.broker_timestamp_ms)
}

/// From when on an entry counts for those who seek a place.
fn seek_time_ms(entry: &Entry) -> Option<u64> {
    let taken_ms = broker_ms(entry)?;
    let published_ms = PayloadHints::scan(&entry.data.body).map_or(taken_ms, |hints| hints.publish_time_ms);
    Some(published_ms.clamp(taken_ms, taken_ms.saturating_add(CLOCK_SKEW_MAX_MS)))
}

impl Search {
    fn is_bisecting(&self) -> bool {
        self.low < self.high
    }

    /// Entries and bytes of the next read, which starts at [`Search::probe`]; `None` when `low` is the place.
    fn next_read(&self) -> Option<(u32, u64)> {
        match self.is_bisecting() {
            true => Some((1, 1)),
            false => (self.scans > 0).then_some((SCAN_ENTRIES, SCAN_BYTES)),
        }
    }

    fn probe(&self) -> u64 {
        self.low + (self.high - self.low) / 2
    }

    /// Takes what was read at the probe; nothing where the log ends.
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
        let older = |entry: &&Entry| seek_time_ms(entry).is_some_and(|seek_ms| seek_ms < self.target_ms);
        let skipped = entries.iter().take_while(older).count();
        self.scans = if skipped == entries.len() && skipped > 0 { self.scans - 1 } else { 0 };
        self.low += skipped as u64;
        self.high = self.low;
    }
}

#[cfg(test)]
mod tests;
