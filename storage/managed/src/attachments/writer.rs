//! The writer of one attached ledger. Unlike the chain's writer, it gives up when the bookies are full or do not respond.

use super::complete;
use crate::context::{Context, Fx, is_due, relay_all};
use crate::{AttachedLedger, AttachmentError, AttachmentResponse};
use base::{Effects, EntryData, EntryId, LedgerId, Mono, NodeId, Now, RequestId, earliest};
use crypt::LedgerCipher;
use ledger::{LedgerMetadata, LedgerWriter, MetadataOutcome, VersionedMetadata, WriterEffects, WriterEvent};
use std::collections::{BTreeSet, VecDeque};
use wire::bookie::{AddOutcome, BookieResponse};

/// Further appends are rejected at this many unconfirmed bytes.
const PENDING_BYTES_MAX: usize = 64 << 20;
/// The writer fails after this many bookie timeouts without progress.
const STALLED_TIMEOUTS: u32 = 6;

/// An input of the writer.
pub(super) enum WriterInput<'a> {
    Added(NodeId, &'a BookieResponse),
    Metadata(RequestId, MetadataOutcome),
    BookiesChanged,
    Deadline,
}

/// How the writer ended.
pub(super) enum WriterOutcome {
    Closed(AttachedLedger, LedgerMetadata),
    Failed(AttachmentError),
}

#[derive(Debug)]
pub(super) struct AttachedWriter {
    writer: LedgerWriter,
    cipher: Option<LedgerCipher>,
    /// The contexts of the unconfirmed appends, oldest first.
    appends: VecDeque<u64>,
    /// The context of the close request.
    close: Option<u64>,
    plain_bytes: u64,
    /// The bookies that have rejected an entry because their disks are full.
    full: BTreeSet<NodeId>,
    /// `None` while nothing is pending.
    stalled_at: Option<Mono>,
}

impl AttachedWriter {
    pub(super) fn new(
        ledger: LedgerId,
        metadata: VersionedMetadata,
        cipher: Option<LedgerCipher>,
        cx: &mut Context,
    ) -> Self {
        let writer = cx.writer(ledger, metadata);
        let appends = VecDeque::new();
        let full = BTreeSet::new();
        Self { writer, cipher, appends, close: None, plain_bytes: 0, full, stalled_at: None }
    }

    pub(super) fn append(
        &mut self,
        now: Now,
        ctx: u64,
        data: EntryData,
        cx: &Context,
        fx: &mut Fx,
    ) -> Result<Option<WriterOutcome>, AttachmentError> {
        if self.writer.pending_bytes() >= PENDING_BYTES_MAX {
            return Err(AttachmentError::Busy);
        }
        let bytes = data.len() as u64;
        let entry = self.writer.last_added().next();
        let mut inner = Effects::new();
        let stored = match &self.cipher {
            Some(cipher) => cipher.encrypt(entry, &data),
            None => data,
        };
        let added = self.writer.add_entry(now, ctx, stored, &mut inner);
        added.map_err(|error| AttachmentError::invalid(error.to_string()))?;
        self.plain_bytes += bytes;
        self.appends.push_back(ctx);
        Ok(self.advance(now, &mut inner, cx, fx))
    }

    pub(super) fn close(
        &mut self,
        now: Now,
        ctx: u64,
        cx: &Context,
        fx: &mut Fx,
    ) -> Result<Option<WriterOutcome>, AttachmentError> {
        if self.close.is_some() {
            return Err(AttachmentError::invalid("the ledger is being closed"));
        }
        let mut inner = Effects::new();
        self.close = Some(ctx);
        self.writer.close(now, &mut inner);
        Ok(self.advance(now, &mut inner, cx, fx))
    }

    pub(super) fn handle(
        &mut self,
        now: Now,
        input: WriterInput<'_>,
        cx: &Context,
        fx: &mut Fx,
    ) -> Option<WriterOutcome> {
        let mut inner = Effects::new();
        match input {
            WriterInput::Added(from, response) => {
                if let BookieResponse::Added { outcome: AddOutcome::ReadOnly, .. } = response {
                    self.full.insert(from);
                    let writable = cx.bookies.iter().filter(|bookie| !self.full.contains(bookie)).count();
                    if writable < self.writer.metadata().replication.ack_quorum() as usize {
                        return failed("the disks of the bookies are full");
                    }
                }
                self.writer.handle_add_response(now, from, response, &mut inner);
            }
            WriterInput::Metadata(id, outcome) => self.writer.handle_metadata(now, id, outcome, &mut inner),
            WriterInput::BookiesChanged => {
                self.writer.set_zones(cx.zones.clone());
                self.writer.set_available(now, cx.bookies.clone(), &mut inner);
            }
            WriterInput::Deadline if is_due(self.stalled_at, now) => return failed("a write timed out"),
            WriterInput::Deadline => self.writer.on_deadline(now, &mut inner),
        }
        self.advance(now, &mut inner, cx, fx)
    }

    fn advance(&mut self, now: Now, inner: &mut WriterEffects, cx: &Context, fx: &mut Fx) -> Option<WriterOutcome> {
        let ledger = self.writer.ledger();
        for event in relay_all(inner, fx) {
            match event {
                WriterEvent::Confirmed { ctx, entry: EntryId(entry) } => {
                    self.appends.pop_front();
                    self.stalled_at = None;
                    complete(ctx, Ok(AttachmentResponse::Appended { ledger, entry: entry.cast_unsigned() }), fx);
                }
                WriterEvent::Fenced { .. } => return failed("another node has fenced the ledger"),
                WriterEvent::EnsembleChanged => (),
                WriterEvent::Closed { last_entry, .. } => {
                    let entries = last_entry.count();
                    let bytes = self.plain_bytes;
                    let metadata = self.writer.metadata();
                    if let Some(ctx) = self.close.take() {
                        complete(ctx, Ok(AttachmentResponse::Closed { ledger, entries, bytes }), fx);
                    }
                    let bookies = metadata.bookies().into_iter().collect();
                    let key = self.cipher.as_ref().map(LedgerCipher::params);
                    let closed = AttachedLedger { id: ledger, entries, bytes, bookies, key };
                    return Some(WriterOutcome::Closed(closed, metadata.clone()));
                }
            }
        }
        if !self.appends.is_empty() || self.close.is_some() {
            self.stalled_at.get_or_insert(now.mono + STALLED_TIMEOUTS * cx.options.bookie_timeout);
        }
        None
    }

    /// Fails the pending requests.
    pub(super) fn fail(self, error: &AttachmentError, fx: &mut Fx) {
        self.appends.into_iter().chain(self.close).for_each(|ctx| complete(ctx, Err(error.clone()), fx));
    }

    pub(super) fn owns(&self, id: RequestId) -> bool {
        self.writer.owns(id)
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.writer.next_deadline(), self.stalled_at)
    }
}

fn failed(reason: &str) -> Option<WriterOutcome> {
    Some(WriterOutcome::Failed(AttachmentError::unavailable(reason)))
}
