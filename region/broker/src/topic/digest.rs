//! Proofs of what a topic's log holds, for operators who compare regions.
//!
//! **What**  One question reads one piece of the log and makes its proofs (`parity`). Who asks goes on where the piece ended.
//!
//! **Invariants**
//! - I1  a piece has at most [`PIECE_ENTRIES`] entries and about [`PIECE_BYTES`]: what publishers wait longer is a few milliseconds.
//! - I2  all topics of this node together are read at [`crate::limits::DIGEST_BYTES_PER_SECOND`] at most; who asks sooner is told how
//!   long to rest, and gets nothing else.
//!
//! **Not here**  Comparing (`parity::Check`), who may ask (`admin`).

use crate::admin_command::{AdminReply, FailureKind};
use crate::io::AdminId;
use crate::topic::admin::{fail, reply};
use crate::topic::{Topic, TopicEnv};
use base::{EntryId, FixedMap, Position};
use managed::{Entry, Read, ReadError, ReadId};
use parity::{Digest, DigestAsk, DigestPiece, Rules};
use std::collections::BTreeMap;

const PIECE_ENTRIES: u32 = 1_000;
const PIECE_BYTES: u64 = 1 << 20;
/// What an entry costs beside its bytes.
const ENTRY_BYTES: u64 = 256;
/// Rest of whoever asks while the log is busy, milliseconds.
const BUSY_MS: u64 = 100;

/// Pieces that are being read.
pub(crate) type Digesting = FixedMap<ReadId, (AdminId, Box<DigestAsk>)>;

impl Topic {
    pub(crate) fn admin_digest(&mut self, id: AdminId, ask: Box<DigestAsk>, env: &mut TopicEnv<'_>) {
        let unknown = ask.among.iter().find(|region| env.core.region_number(region).is_none());
        if let Some(region) = unknown {
            let reason = format!(
                "region {region} has no number here: register it with `meridian admin clusters create {region} \
                 --region-number N`, or leave it out"
            );
            return fail(env.out, id, FailureKind::Precondition, reason);
        }
        let rest_ms = env.limits.reserve_digest(env.now.mono, PIECE_BYTES); // I2
        if rest_ms > 0 {
            return self.answer_rest(id, *ask, rest_ms, env);
        }
        let from = ask.from.unwrap_or_else(|| self.ledger.first_position());
        // I1
        match self.ledger.read(env.now, from, PIECE_ENTRIES, PIECE_BYTES, &mut self.ledger_fx) {
            Read::Ready(entries) => self.answer_digest(id, *ask, &entries, env),
            Read::AtTail => self.answer_digest(id, *ask, &[], env),
            Read::Pending(read) => {
                self.admin.digests.insert(read, (id, ask));
            }
            Read::Busy => self.answer_rest(id, *ask, BUSY_MS, env),
        }
    }

    /// A piece was read; false when the read is nobody's here.
    pub(crate) fn handle_digest_read(
        &mut self,
        read: ReadId,
        result: &mut Option<Result<Vec<Entry>, ReadError>>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Some((id, ask)) = self.admin.if_used().and_then(|admin| admin.digests.remove(&read)) else { return false };
        match result.take() {
            Some(Ok(entries)) => self.answer_digest(id, *ask, &entries, env),
            Some(Err(error)) => fail(env.out, id, FailureKind::Unavailable, error.to_string()),
            None => (),
        }
        true
    }

    fn answer_digest(&mut self, id: AdminId, ask: DigestAsk, entries: &[Entry], env: &mut TopicEnv<'_>) {
        let bytes: u64 = entries.iter().map(|entry| entry.data.len() as u64 + ENTRY_BYTES).sum();
        env.limits.correct_digest(PIECE_BYTES, bytes);
        let mut piece = self.piece(&ask, env);
        let rules =
            Rules { own: piece.region, among: piece.numbers.clone(), block_entries: ask.block_entries, only: ask.only };
        let mut digest = Digest::resume(ask.open);
        entries.iter().for_each(|entry| digest.take(entry.position, &entry.data, &rules));
        digest.finish(&mut piece);
        let last = entries.last().map(|entry| entry.position);
        piece.next = last.map(Position::next).or(ask.from);
        piece.is_end = last.is_none_or(|last| self.ledger.entries_after(last) == 0);
        reply(env.out, id, AdminReply::Digest(Box::new(piece)));
    }

    fn answer_rest(&self, id: AdminId, ask: DigestAsk, rest_ms: u64, env: &mut TopicEnv<'_>) {
        let piece = DigestPiece { open: ask.open.clone(), next: ask.from, rest_ms, ..self.piece(&ask, env) };
        reply(env.out, id, AdminReply::Digest(Box::new(piece)));
    }

    /// An answer without proofs.
    fn piece(&self, ask: &DigestAsk, env: &TopicEnv<'_>) -> DigestPiece {
        let number = |region: &base::RegionName| Some((region.clone(), env.core.region_number(region)?));
        let numbers: BTreeMap<_, _> = ask.among.iter().filter_map(number).collect();
        let trimmed = Some(self.ledger.dropped_up_to()).filter(|trimmed| *trimmed > Position::EARLIEST);
        let end = Some(self.ledger.last_confirmed()).filter(|end| end.entry > EntryId::NONE);
        DigestPiece { numbers, region: env.core.options.region, trimmed, end, ..DigestPiece::default() }
    }
}
