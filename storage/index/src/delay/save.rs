//! Decides when to save the index, writes the snapshot and commits it with the runs.
//!
//! A save costs several metadata writes, so it is frequent only if a restart would otherwise repeat much work.
//!
//! **Invariants**
//! - I1  at most one save is in progress, and it records the index as it was when it began.

use crate::delay::index::DelayIndex;
use crate::delay::io::{Requests, Token, Upload};
use crate::delay::run_set::RunSet;
use crate::delay::snapshot::{self, SetState};
use base::{LedgerId, Mono, Now, Position};
use bytes::Bytes;
use managed::{AttachmentError, AttachmentRequest, AttachmentResponse, ManagedLedger, SetCommit, SetName};
use std::time::Duration;

/// The time from the first unsaved change to the save, if much is unsaved.
const SAVE_SOON: Duration = Duration::from_secs(5);
const SAVE_LATE: Duration = Duration::from_secs(300);
/// Unsaved changes or scanned entries, or bytes of those, that count as much.
const UNSAVED_MANY: u64 = 1_000;
const UNSAVED_BYTES_MANY: u64 = 16 << 20;
/// An index with a message that is due later than this is saved at once if it was never saved.
const LASTING_MS: u64 = 60_000;

#[derive(Debug)]
struct Save {
    token: Token,
    /// `None` once the commit is requested.
    upload: Option<Upload>,
    /// The snapshot that this save wrote.
    snapshot: Option<LedgerId>,
    commit: SetCommit,
    changes: u64,
    scanned: Position,
    has_edits: bool,
}

impl Save {
    /// A second set marks an index with edits, so that older versions refuse the topic instead of dropping them.
    fn request(&self) -> AttachmentRequest {
        let state = Bytes::from_static(if self.has_edits { &[1] } else { &[] });
        let marker = SetCommit { set: SetName::DelayEdits, ledgers: Vec::new(), state };
        AttachmentRequest::Commit { sets: vec![self.commit.clone(), marker] }
    }
}

/// The saves of one index.
#[derive(Debug)]
pub(crate) struct Saver {
    /// The index's count of changes and the scanned position at the last save.
    saved: (u64, Position),
    many: u64,
    unsaved_since: Option<Mono>,
    running: Option<Save>,
    /// The last save failed.
    has_failed: bool,
    /// A client waits for the next save.
    pub(crate) is_requested: bool,
}

impl Saver {
    pub(crate) fn new(scanned: Position, buffer_max: usize) -> Self {
        let many = UNSAVED_MANY.min(buffer_max as u64);
        Self { many, saved: (0, scanned), unsaved_since: None, running: None, has_failed: false, is_requested: false }
    }

    pub(crate) fn token(&self) -> Option<Token> {
        self.running.as_ref().map(|save| save.token)
    }

    /// Starts a save if one is due; otherwise returns when it will be.
    pub(crate) fn poll(
        &mut self,
        index: &DelayIndex,
        runs: &RunSet,
        scanned: Position,
        log: &ManagedLedger,
        now: Now,
        requests: &mut Requests,
    ) -> Option<Mono> {
        if self.running.is_some() {
            return None; // I1
        }
        let stored = log.store().attached(SetName::Delay);
        let chain = log.chain();
        let is_empty = index.held.is_empty() && !index.has_edits();
        let is_saved = if is_empty { stored.is_none() } else { self.saved == (index.changes, scanned) };
        if is_saved && !self.is_requested {
            self.unsaved_since = None;
            return None;
        }
        let entries = chain.entries_after(self.saved.1).saturating_sub(chain.entries_after(scanned));
        let bytes = chain.bytes_after(self.saved.1).saturating_sub(chain.bytes_after(scanned));
        let is_much = entries.max(index.changes - self.saved.0) >= self.many || bytes >= UNSAVED_BYTES_MANY;
        // Without any stored index, the next owner would not know that the topic has delayed messages.
        let lasts = index.recent.last().is_some_and(|last| last.due_ms > now.wall_ms + LASTING_MS);
        let wait = match stored.is_none() && lasts {
            true if self.has_failed => SAVE_SOON,
            true => Duration::ZERO,
            false if is_much => SAVE_SOON,
            false => SAVE_LATE,
        };
        let due = *self.unsaved_since.get_or_insert(now.mono) + wait;
        if now.mono < due && !self.is_requested {
            return Some(due);
        }
        self.unsaved_since = None;
        self.is_requested = false;
        let state = SetState { scanned, has_edits: index.has_edits() }.encode();
        let commit = SetCommit { set: SetName::Delay, ledgers: Vec::new(), state };
        let token = requests.token();
        let changes = index.changes;
        let mut save =
            Save { token, upload: None, snapshot: None, commit, changes, scanned, has_edits: index.has_edits() };
        match stored {
            _ if is_empty => save.commit.state.clear(),
            Some(set) if changes == self.saved.0 => save.commit.ledgers.extend(set.ledgers.iter().map(|one| one.id)),
            Some(_) | None => {
                let (unwritten, saved_runs) = runs.describe();
                let mut upload = Upload::start(requests);
                upload.append(snapshot::encode(index, &unwritten, &saved_runs), true, requests);
                save.commit.ledgers.extend(saved_runs.iter().map(|run| run.ledger));
                save.token = upload.token;
                save.upload = Some(upload);
            }
        }
        if save.upload.is_none() {
            requests.push(token, save.request());
        }
        self.running = Some(save);
        None
    }

    /// Once the save has ended, returns the count of changes that it covers, and its outcome.
    pub(crate) fn handle(
        &mut self,
        result: Result<AttachmentResponse, AttachmentError>,
        requests: &mut Requests,
    ) -> Option<(u64, Result<(), AttachmentError>)> {
        if let (Some(save @ Save { upload: Some(_), .. }), Ok(response)) = (&mut self.running, &result) {
            let snapshot = save.upload.as_mut()?.handle(response, requests)?;
            save.upload = None;
            save.snapshot = Some(snapshot);
            save.commit.ledgers.insert(0, snapshot);
            requests.push(save.token, save.request());
            return None;
        }
        let save = self.running.take()?;
        self.has_failed = result.is_err();
        if result.is_ok() {
            self.saved = (save.changes, save.scanned);
        } else {
            save.upload.into_iter().for_each(|upload| upload.abandon(requests));
            save.snapshot.into_iter().for_each(|ledger| requests.discard(ledger));
        }
        Some((save.changes, result.map(drop)))
    }
}
