//! Requests to the attached ledgers, and the writing and reading of a whole range of entries.

use base::{EntryData, LedgerId};
use bytes::Bytes;
use managed::{AttachmentRequest, AttachmentResponse, SetName};
use std::ops::Range;

/// Appended bytes that may await their responses.
const UPLOAD_BYTES_MAX: usize = 1 << 20;
/// Bytes of one read.
pub(crate) const READ_BYTES: u32 = 1 << 20;

/// Identifies the requester of a request; pass it back with the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Token(u64);

/// The requests that the owner has not taken yet.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    last_token: u64,
    pub(crate) queue: Vec<(Token, AttachmentRequest)>,
}

impl Requests {
    /// A token that was never used, so that late responses to an abandoned job reach no other.
    pub(crate) fn token(&mut self) -> Token {
        self.last_token += 1;
        Token(self.last_token)
    }

    pub(crate) fn push(&mut self, token: Token, request: AttachmentRequest) {
        self.queue.push((token, request));
    }

    /// Deletes an uncommitted ledger.
    pub(crate) fn discard(&mut self, ledger: LedgerId) {
        self.push(Token(0), AttachmentRequest::Discard { ledger });
    }
}

/// Writes one new ledger.
#[derive(Debug)]
pub(crate) struct Upload {
    pub(crate) token: Token,
    ledger: Option<LedgerId>,
    /// The entries that wait for the ledger.
    queued: Vec<Bytes>,
    /// The size of each entry that is not durable yet.
    sizes: std::collections::VecDeque<usize>,
    bytes: usize,
    is_complete: bool,
}

impl Upload {
    pub(crate) fn start(requests: &mut Requests) -> Self {
        let token = requests.token();
        requests.push(token, AttachmentRequest::Create { set: SetName::Delay });
        Self { token, ledger: None, queued: Vec::new(), sizes: Default::default(), bytes: 0, is_complete: false }
    }

    pub(crate) fn has_room(&self) -> bool {
        self.bytes < UPLOAD_BYTES_MAX
    }

    /// Appends entries; the ledger is closed after the last ones.
    pub(crate) fn append(&mut self, entries: Vec<Bytes>, are_last: bool, requests: &mut Requests) {
        self.bytes += entries.iter().map(Bytes::len).sum::<usize>();
        self.sizes.extend(entries.iter().map(Bytes::len));
        self.queued.extend(entries);
        self.is_complete = are_last;
        self.send(requests);
    }

    fn send(&mut self, requests: &mut Requests) {
        let Some(ledger) = self.ledger else { return };
        for body in self.queued.drain(..) {
            requests.push(self.token, AttachmentRequest::Append { ledger, data: EntryData::new(Bytes::new(), body) });
        }
        if self.is_complete {
            requests.push(self.token, AttachmentRequest::Close { ledger });
        }
    }

    /// Returns the ledger once it is closed.
    pub(crate) fn handle(&mut self, response: &AttachmentResponse, requests: &mut Requests) -> Option<LedgerId> {
        match response {
            AttachmentResponse::Created { ledger } => {
                self.ledger = Some(*ledger);
                self.send(requests);
            }
            AttachmentResponse::Appended { .. } => self.bytes -= self.sizes.pop_front().unwrap_or(0),
            AttachmentResponse::Closed { ledger, .. } => return Some(*ledger),
            AttachmentResponse::Read { .. } | AttachmentResponse::Committed | AttachmentResponse::Discarded => (),
        }
        None
    }

    /// Deletes the ledger. One that is still being created is deleted when its response finds no requester.
    pub(crate) fn abandon(self, requests: &mut Requests) {
        self.ledger.into_iter().for_each(|ledger| requests.discard(ledger));
    }
}

/// Reads a range of entries of one ledger.
#[derive(Debug)]
pub(crate) struct Download {
    pub(crate) token: Token,
    ledger: LedgerId,
    missing: Range<u64>,
    entries: Vec<Bytes>,
}

impl Download {
    pub(crate) fn start(ledger: LedgerId, range: Range<u64>, requests: &mut Requests) -> Self {
        let download = Self { token: requests.token(), ledger, missing: range, entries: Vec::new() };
        download.request(requests);
        download
    }

    fn request(&self, requests: &mut Requests) {
        let ledger = self.ledger;
        let first = self.missing.start;
        let entries_max = u32::try_from(self.missing.end.saturating_sub(first)).unwrap_or(u32::MAX);
        requests.push(self.token, AttachmentRequest::Read { ledger, first, entries_max, bytes_max: READ_BYTES });
    }

    /// Returns the entries once all are read.
    pub(crate) fn handle(&mut self, response: AttachmentResponse, requests: &mut Requests) -> Option<Vec<Bytes>> {
        let AttachmentResponse::Read { entries, .. } = response else { return None };
        self.missing.start += entries.len() as u64;
        self.entries.extend(entries.into_iter().map(|data| data.body));
        if self.missing.is_empty() {
            return Some(std::mem::take(&mut self.entries));
        }
        self.request(requests);
        None
    }
}
