//! Lists held entries in the order in which they are due, one page at a time.

use crate::delay::index::DelayIndex;
use crate::delay::io::{Requests, Token};
use crate::delay::record::Record;
use crate::delay::run_set::RunSet;
use crate::delay::source::{Source, pop_lowest};
use crate::runs::Next;
use managed::{AttachmentError, AttachmentResponse};

const READ_BLOCKS: u32 = 4;
/// A merge may delete a run that is being read; the listing then continues on the new runs.
const ATTEMPTS_MAX: u32 = 4;

/// One page of a listing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    pub records: Vec<Record>,
    /// Whether more records follow.
    pub has_more: bool,
}

/// A listing in progress.
#[derive(Debug)]
pub(crate) struct Listing {
    pub(crate) id: u64,
    from: Record,
    limit: usize,
    records: Vec<Record>,
    /// Empty until they are opened.
    sources: Vec<Source>,
    failures: u32,
    error: Option<String>,
}

impl Listing {
    pub(crate) fn new(id: u64, from: Record, limit: usize) -> Self {
        Self { id, from, limit, records: Vec::new(), sources: Vec::new(), failures: 0, error: None }
    }

    pub(crate) fn expects(&self, token: Token) -> bool {
        self.sources.iter().any(|source| source.token == token)
    }

    /// Examines records while `budget` lasts; returns the outcome once the listing has ended.
    pub(crate) fn advance(
        &mut self,
        index: &DelayIndex,
        runs: &RunSet,
        budget: &mut u64,
        requests: &mut Requests,
    ) -> Option<Result<Page, String>> {
        if let Some(error) = self.error.take().filter(|_| self.failures >= ATTEMPTS_MAX) {
            return Some(Err(error));
        }
        if self.sources.is_empty() && *budget > 0 {
            let recent = index.recent.range(self.from..).copied().filter(|record| index.is_current(*record));
            self.sources = runs.readers(self.from, requests);
            self.sources.push(Source::of_records(recent.take(self.limit + 1), requests));
        }
        while *budget > 0 {
            *budget -= 1;
            let has_more = match pop_lowest(&mut self.sources) {
                Next::Row(record) if record < self.from || !index.is_current(record) => continue,
                Next::Row(record) if self.records.len() < self.limit => {
                    self.records.push(record);
                    self.from = record.next();
                    continue;
                }
                Next::Starved { .. } => break,
                Next::Row(_) => true,
                Next::End => false,
            };
            return Some(Ok(Page { records: std::mem::take(&mut self.records), has_more }));
        }
        self.sources.iter_mut().for_each(|source| source.read_ahead(READ_BLOCKS, requests));
        None
    }

    pub(crate) fn handle(&mut self, token: Token, result: Result<AttachmentResponse, AttachmentError>) {
        let Some(source) = self.sources.iter_mut().find(|source| source.token == token) else { return };
        let fed = result.map(|response| source.handle(Some(response)).map_err(|error| error.to_string()));
        if let Err(error) = fed.unwrap_or_else(|error| Err(error.to_string())) {
            self.failures += 1;
            self.error = Some(error);
            self.sources.clear();
        }
    }
}
