//! Reads the stored index when a topic opens: the snapshot, then the sparse index of each run.

use crate::delay::index::DelayIndex;
use crate::delay::io::{Download, Requests, Token};
use crate::delay::snapshot::{self, SavedRun};
use crate::runs::Run;
use base::LedgerId;
use managed::AttachmentResponse;

/// How far loading got.
#[derive(Debug)]
pub(crate) enum Loaded {
    NotYet,
    Runs(Vec<(SavedRun, Run<3>)>),
    Corrupt,
}

/// One attempt to load the index.
#[derive(Debug)]
pub(crate) struct Load {
    download: Download,
    /// The runs to open, the last one first; `None` until the snapshot is restored.
    unopened: Option<Vec<SavedRun>>,
    opened: Vec<(SavedRun, Run<3>)>,
}

impl Load {
    pub(crate) fn start(snapshot: LedgerId, entries: u64, requests: &mut Requests) -> Self {
        Self { download: Download::start(snapshot, 0..entries, requests), unopened: None, opened: Vec::new() }
    }

    pub(crate) fn token(&self) -> Token {
        self.download.token
    }

    /// Whether the index has its cancellations and reschedules back, so that the rest could be rebuilt.
    pub(crate) fn has_snapshot(&self) -> bool {
        self.unopened.is_some()
    }

    pub(crate) fn handle(
        &mut self,
        response: AttachmentResponse,
        index: &mut DelayIndex,
        requests: &mut Requests,
    ) -> Loaded {
        let Some(entries) = self.download.handle(response, requests) else { return Loaded::NotYet };
        match self.unopened.as_mut().and_then(Vec::pop) {
            Some(saved) => match Run::open(saved.meta, &entries) {
                Ok(run) => self.opened.push((saved, run)),
                Err(_) => return Loaded::Corrupt,
            },
            None => self.unopened = snapshot::restore(&entries, index),
        }
        let Some(unopened) = &self.unopened else { return Loaded::Corrupt };
        let Some(next) = unopened.last() else { return Loaded::Runs(std::mem::take(&mut self.opened)) };
        let blocks = next.meta.index_range();
        self.download = Download::start(next.ledger, blocks.start.into()..blocks.end.into(), requests);
        Loaded::NotYet
    }
}
