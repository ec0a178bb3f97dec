//! Paging of long ledger lists: older ledgers are stored under separate keys, so that a rollover does not rewrite them.
//!
//! A page is a list of closed ledgers under `/pages<key of the log>/<id of its last ledger>`. Pages change only in transactions
//! that also compare and write the log's record. An owner holds all of them in memory.
//!
//! **Invariants**
//! - I1  pages are not empty, and ledger ids ascend within and across them.
//! - I2  the totals in the record are those of the pages.
//!
//! **Out of scope**  Deciding when to page a list (`store`), reading the pages (`open`).
//!
//! **Tests**  `machine/tests/paging.rs`; the property tests of `machine` use pages of two ledgers.

use crate::context::encode_json;
use crate::record::{LedgerRecord, Rows};
use base::LedgerId;
use meta_api::{MetaRequest, Write};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::sync::Arc;

/// Prefix of all page keys.
pub const PAGES_PREFIX: &str = "/pages/";
/// Pages that one request reads, and one step decodes.
const PAGES_PER_READ: u32 = 32;

/// Shared, so that a copy of the record for the next transaction copies no ledger.
type Page = Arc<[LedgerRecord]>;

/// The pages of one log. Only the totals are stored in its record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Pages {
    pub(super) ledgers: u64,
    /// Sum of [`LedgerRecord::plain_bytes`].
    bytes: u64,
    #[serde(skip)]
    loaded: VecDeque<Page>,
}

impl Pages {
    pub(crate) fn plain_bytes(&self) -> u64 {
        self.bytes
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.ledgers == 0
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &LedgerRecord> {
        self.loaded.iter().flat_map(|page| page.iter())
    }

    pub(crate) fn get(&self, ledger: LedgerId) -> Option<&LedgerRecord> {
        let (page, index) = self.find(ledger)?;
        Some(&self.loaded[page][index])
    }

    /// The last ledger of the prefix for which `is_in_prefix` holds.
    pub(crate) fn last_where(&self, is_in_prefix: impl Fn(&LedgerRecord) -> bool) -> Option<&LedgerRecord> {
        let pages = self.loaded.partition_point(|page| is_in_prefix(&page[0]));
        let page = &self.loaded[pages.checked_sub(1)?];
        page[..page.partition_point(is_in_prefix)].last()
    }

    /// The ledgers after that prefix.
    pub(crate) fn iter_skipping(
        &self,
        is_in_prefix: impl Fn(&LedgerRecord) -> bool + Copy,
    ) -> impl Iterator<Item = &LedgerRecord> {
        let skipped = self.loaded.partition_point(|page| page.last().is_some_and(is_in_prefix));
        self.loaded.range(skipped..).flat_map(move |page| &page[page.partition_point(is_in_prefix)..])
    }

    fn find(&self, ledger: LedgerId) -> Option<(usize, usize)> {
        let page = self.loaded.partition_point(|page| last_id(page) < ledger);
        Some((page, self.loaded.get(page)?.binary_search_by_key(&ledger, |known| known.id).ok()?))
    }

    // ---- changes: each adds its writes to the transaction ----

    /// Appends a page of closed ledgers.
    pub(crate) fn push(&mut self, log: &str, page: Page, writes: &mut Vec<Write>) {
        let follows = |first: &LedgerRecord| self.loaded.back().is_none_or(|before| last_id(before) < first.id);
        assert!(page.first().is_some_and(follows), "Pages I1: a page follows the one before");
        self.write(log, &page, writes);
        self.loaded.push_back(page);
    }

    /// Removes the newest page, and returns its ledgers.
    pub(crate) fn pop(&mut self, log: &str, writes: &mut Vec<Write>) -> Vec<LedgerRecord> {
        let Some(page) = self.loaded.pop_back() else { return Vec::new() };
        self.subtract(&page);
        writes.push(Write::Delete { key: page_key(log, &page) });
        page.to_vec()
    }

    /// Replaces the record of a ledger, if a page has it.
    pub(crate) fn replace(&mut self, log: &str, record: LedgerRecord, writes: &mut Vec<Write>) {
        let Some((page, index)) = self.find(record.id) else { return };
        let mut rows = self.loaded[page].to_vec();
        self.subtract(&rows);
        rows[index] = record;
        self.write(log, &rows, writes);
        self.loaded[page] = rows.into();
    }

    /// Removes the ledgers up to and including `last`.
    pub(crate) fn trim(&mut self, log: &str, last: LedgerId, writes: &mut Vec<Write>) {
        while self.loaded.front().is_some_and(|page| page[0].id <= last)
            && let Some(page) = self.loaded.pop_front()
        {
            self.subtract(&page);
            match &page[page.partition_point(|ledger| ledger.id <= last)..] {
                [] => writes.push(Write::Delete { key: page_key(log, &page) }),
                rest => {
                    self.write(log, rest, writes);
                    self.loaded.push_front(rest.into());
                }
            }
        }
    }

    /// Removes these ledgers, given in ascending order.
    pub(crate) fn remove(&mut self, log: &str, ledgers: &[LedgerId], writes: &mut Vec<Write>) {
        for ledger in ledgers {
            let Some((index, page)) = self.find(*ledger).and_then(|(at, _)| Some((at, self.loaded.remove(at)?))) else {
                continue;
            };
            self.subtract(&page);
            let rest: Page = page.iter().filter(|row| ledgers.binary_search(&row.id).is_err()).cloned().collect();
            if last_id(&rest) != last_id(&page) {
                writes.push(Write::Delete { key: page_key(log, &page) });
            }
            if !rest.is_empty() {
                self.write(log, &rest, writes);
                self.loaded.insert(index, rest);
            }
        }
    }

    fn write(&mut self, log: &str, page: &[LedgerRecord], writes: &mut Vec<Write>) {
        self.ledgers += page.len() as u64;
        self.bytes += page.iter().map(LedgerRecord::plain_bytes).sum::<u64>();
        // Older versions ignore a start only if it is a named field.
        let needs_names = page.iter().any(|ledger| ledger.start.is_some() || ledger.first.is_some());
        let value = if needs_names { encode_json(&page) } else { encode_json(&Rows(page)) };
        writes.push(Write::Put { key: page_key(log, page), value });
    }

    fn subtract(&mut self, page: &[LedgerRecord]) {
        self.ledgers -= page.len() as u64;
        self.bytes -= page.iter().map(LedgerRecord::plain_bytes).sum::<u64>();
    }

    // ---- loading ----

    /// Reads the pages after those that are loaded.
    pub(crate) fn next_request(&self, log: &str) -> MetaRequest {
        let after = self.loaded.back().map(|page| page_key(log, page));
        MetaRequest::Range { prefix: pages_prefix(log), after, limit: PAGES_PER_READ }
    }

    /// Loads the next stored page.
    ///
    /// # Errors
    /// If it is malformed or out of order (I1).
    pub(crate) fn load(&mut self, log: &str, key: &str, stored: &[u8]) -> Result<(), String> {
        let page: Vec<LedgerRecord> = serde_json::from_slice(stored).map_err(|error| format!("page {key}: {error}"))?;
        let ids = self.loaded.back().map(|before| last_id(before)).into_iter().chain(page.iter().map(|row| row.id));
        if page.is_empty() || !ids.is_sorted_by(|a, b| a < b) || page_key(log, &page) != key {
            return Err(format!("page {key} is empty or out of order"));
        }
        self.loaded.push_back(page.into());
        Ok(())
    }

    /// Whether the loaded pages match the record's totals (I2) and lie between the ledgers `after` and `before`.
    pub(crate) fn is_complete(&self, after: LedgerId, before: Option<LedgerId>) -> bool {
        let totals = self.iter().fold((0, 0), |(ledgers, bytes), ledger| (ledgers + 1, bytes + ledger.plain_bytes()));
        totals == (self.ledgers, self.bytes)
            && self.iter().next().is_some_and(|first| after < first.id)
            && self.loaded.back().zip(before).is_some_and(|(page, before)| last_id(page) < before)
    }
}

/// The key of the log to which a stored page belongs, if the page lists this ledger.
pub fn log_of_page<'a>(key: &'a str, stored: &[u8], ledger: LedgerId) -> Option<&'a str> {
    let (log, ledgers) = read_page(key, stored)?;
    ledgers.contains(&ledger).then_some(log)
}

/// The key of the log to which a stored page belongs, and the ledgers that it lists.
pub fn read_page<'a>(key: &'a str, stored: &[u8]) -> Option<(&'a str, Vec<LedgerId>)> {
    let (log, _) = key.strip_prefix(PAGES_PREFIX.trim_end_matches('/'))?.rsplit_once('/')?;
    let page: Vec<LedgerRecord> = serde_json::from_slice(stored).ok()?;
    Some((log, page.iter().map(|known| known.id).collect()))
}

fn last_id(page: &[LedgerRecord]) -> LedgerId {
    page.last().map(|ledger| ledger.id).unwrap_or_default()
}

/// The prefix of a log's pages. The key of a log begins with a slash.
pub fn pages_prefix(log: &str) -> String {
    format!("{}{log}/", PAGES_PREFIX.trim_end_matches('/'))
}

/// Keys sort as the ids do.
fn page_key(log: &str, page: &[LedgerRecord]) -> String {
    format!("{}{:020}", pages_prefix(log), last_id(page).0)
}
