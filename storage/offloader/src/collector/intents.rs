//! Marks the uploads of abandoned intents as garbage.
//!
//! Versions only grow, so an intent whose version is at most one that was seen at some time has not changed since then. That
//! takes no wall clock, and no memory per intent.
//!
//! Metadata from an old backup has intents of uploads that were committed later. A restore that attaches their objects removes
//! the intent and adds references, and either of those keeps the objects.

use super::requests::{IntentStep, Requester, Requests, Txn};
use super::scan::Scan;
use base::Mono;
use meta_api::{MetaResponse, Versioned};
use offload::{PendingUpload, keys};
use std::collections::VecDeque;
use std::time::Duration;

/// Each intent takes two of a transaction's [`meta_api::WRITES_MAX`] writes.
const PAGE: u32 = 512;
const INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct Intents {
    scan: Scan,
    /// The highest version that was seen at each time; both ascend.
    seen: VecDeque<(Mono, u64)>,
    /// Intents up to this version are abandoned.
    abandoned_up_to: u64,
}

impl Intents {
    pub(super) fn new() -> Self {
        Self { scan: Scan::new(keys::PENDING, PAGE), seen: VecDeque::new(), abandoned_up_to: 0 }
    }

    pub(super) fn due(&self) -> Option<Mono> {
        self.scan.due()
    }

    pub(super) fn poll(&mut self, requests: &mut Requests) {
        self.scan.poll(Requester::Intents(IntentStep::Page), requests);
    }

    pub(super) fn handle(&mut self, step: IntentStep, response: MetaResponse, requests: &mut Requests) {
        match step {
            IntentStep::Page => {
                let Some(page) = self.scan.accept(requests.now.mono, response) else { return };
                self.observe(requests.now.mono, &page);
                let (txn, uploads) = self.abandon(page, requests);
                if !txn.writes.is_empty() {
                    return requests.commit(Requester::Intents(IntentStep::Commit { uploads }), txn);
                }
            }
            IntentStep::Commit { uploads } if matches!(response, MetaResponse::Committed { .. }) => {
                requests.stats.abandoned_uploads_total += uploads;
            }
            IntentStep::Commit { .. } => (),
        }
        self.scan.finish_page(requests.now.mono, INTERVAL);
    }

    fn observe(&mut self, now: Mono, page: &[(String, Versioned)]) {
        while let Some((_, version)) = self.seen.pop_front_if(|(at, _)| *at + PendingUpload::ABANDONED_AFTER <= now) {
            self.abandoned_up_to = version;
        }
        let known = self.seen.back().map_or(self.abandoned_up_to, |(_, version)| *version);
        let highest = page.iter().map(|(_, stored)| stored.version).max().filter(|highest| *highest > known);
        self.seen.extend(highest.map(|version| (now, version)));
    }

    /// The transaction for a page, and how many of its intents are the uploader's.
    fn abandon(&self, page: Vec<(String, Versioned)>, requests: &mut Requests) -> (Txn, u64) {
        let mut txn = Txn::default();
        let mut uploads = 0;
        for (key, stored) in page.into_iter().filter(|(_, stored)| stored.version <= self.abandoned_up_to) {
            let Some(PendingUpload { upload, .. }) = requests.decode(&key, &stored.value) else { continue };
            uploads += u64::from(key == keys::pending(&upload));
            txn.remove(key, stored.version);
            txn.put(keys::garbage(&upload), &upload);
        }
        (txn, uploads)
    }
}
