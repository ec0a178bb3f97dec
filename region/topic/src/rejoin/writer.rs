//! Writes one new ledger for an attached set. It is created with the first entry.

use crate::log::TopicLog;
use crate::log::requests::{Requester, Ticket};
use base::{EntryData, LedgerId, Now};
use managed::{AttachmentError, AttachmentRequest, AttachmentResponse, SetName};
use std::collections::{BTreeMap, VecDeque};

const IN_FLIGHT_MAX: usize = 64;
const IN_FLIGHT_BYTES_MAX: usize = 4 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Draft {
    Absent,
    Creating,
    Open(LedgerId),
    Closing(LedgerId),
    Closed(LedgerId),
}

#[derive(Debug)]
pub(super) struct SetWriter {
    set: SetName,
    draft: Draft,
    queued: VecDeque<EntryData>,
    /// With the size of each append.
    pending: BTreeMap<Ticket, usize>,
    error: Option<String>,
}

impl SetWriter {
    pub(super) fn new(set: SetName) -> Self {
        Self { set, draft: Draft::Absent, queued: VecDeque::new(), pending: BTreeMap::new(), error: None }
    }

    pub(super) fn push(&mut self, entry: EntryData) {
        self.queued.push_back(entry);
    }

    /// Whether the caller may read further entries.
    pub(super) fn has_room(&self) -> bool {
        self.queued.is_empty()
    }

    pub(super) fn awaits(&self, ticket: Ticket) -> bool {
        self.pending.contains_key(&ticket)
    }

    pub(super) fn complete(&mut self, ticket: Ticket, result: Result<AttachmentResponse, AttachmentError>) {
        self.pending.remove(&ticket);
        match result {
            Ok(AttachmentResponse::Created { ledger }) => self.draft = Draft::Open(ledger),
            Ok(AttachmentResponse::Closed { ledger, .. }) => self.draft = Draft::Closed(ledger),
            Ok(_) => (),
            Err(error) => self.error = Some(error.to_string()),
        }
    }

    /// Sends the queued entries.
    ///
    /// # Errors
    /// A request has failed.
    pub(super) fn pump(&mut self, log: &mut TopicLog, now: Now) -> Result<(), String> {
        if let Some(error) = self.error.take() {
            return Err(error);
        }
        match self.draft {
            Draft::Absent if !self.queued.is_empty() => {
                self.draft = Draft::Creating;
                self.request(AttachmentRequest::Create { set: self.set }, log, now);
            }
            Draft::Open(ledger) => {
                while self.pending.len() < IN_FLIGHT_MAX
                    && self.pending.values().sum::<usize>() < IN_FLIGHT_BYTES_MAX
                    && let Some(data) = self.queued.pop_front()
                {
                    self.request(AttachmentRequest::Append { ledger, data }, log, now);
                }
            }
            Draft::Absent | Draft::Creating | Draft::Closing(_) | Draft::Closed(_) => (),
        }
        Ok(())
    }

    /// Called after the last entry, until it returns the ledger that can be committed, if there was any entry.
    pub(super) fn finish(&mut self, log: &mut TopicLog, now: Now) -> Option<Vec<LedgerId>> {
        match self.draft {
            _ if !self.queued.is_empty() => None,
            Draft::Absent => Some(Vec::new()),
            Draft::Open(ledger) => {
                self.draft = Draft::Closing(ledger);
                self.request(AttachmentRequest::Close { ledger }, log, now);
                None
            }
            Draft::Creating | Draft::Closing(_) => None,
            Draft::Closed(ledger) => Some(vec![ledger]),
        }
    }

    /// Begins again, and deletes the ledger unless it is committed. One that is still being created is deleted when the log closes.
    pub(super) fn discard(&mut self, log: &mut TopicLog, now: Now) {
        let draft = std::mem::replace(self, Self::new(self.set)).draft;
        if let Draft::Open(ledger) | Draft::Closing(ledger) | Draft::Closed(ledger) = draft {
            log.request_attachment(Requester::Rejoin, now, AttachmentRequest::Discard { ledger });
        }
    }

    fn request(&mut self, request: AttachmentRequest, log: &mut TopicLog, now: Now) {
        let bytes = if let AttachmentRequest::Append { data, .. } = &request { data.len() } else { 0 };
        self.pending.insert(Ticket::Context(log.request_attachment(Requester::Rejoin, now, request)), bytes);
    }
}
