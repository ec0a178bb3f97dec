//! A standby that would lack entries which the primary has compacted and deleted copies the primary's compacted log, as it is stored.
//!
//! **Invariants**
//! - I1  the primary's link is accepted only afterwards. Its cursor keeps the later entries meanwhile.
//! - I2  the primary starts no compaction while a standby reads. After one that had begun, the standby starts again.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/rejoin.rs`.

use super::Step;
use super::to_primary::RepeatedRequest;
use super::writer::SetWriter;
use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests::{Completion, Requester, Ticket};
use crate::replication::copy::restricted::Recipient;
use crate::replication::copy::value_frames::{Header, Request, Response};
use crate::replication::links::send_in;
use base::{Mono, Position, RegionName};
use bytes::Bytes;
use managed::{AttachmentRequest, AttachmentResponse, SetCommit, SetName};
use std::collections::BTreeMap;
use std::time::Duration;
use storage_index::compacted::{LiveEntry, with_placeholders};
use wire::region::{CopyOffer, RegionFrame};

const READ_ENTRIES: u32 = 1_000;
const READ_BYTES: u32 = 1 << 20;
/// Longer than a standby waits before it repeats a request (I2).
const COMPACTION_DELAY: Duration = Duration::from_secs(20);

pub(super) fn are_missing(offer: &CopyOffer, log: &TopicLog) -> bool {
    let horizon = log.compacted().horizon().unwrap_or(Position::EARLIEST);
    log.chain().last_stored().max(horizon) < offer.values_end
}

#[derive(Debug)]
enum Stage {
    Asking(RepeatedRequest),
    /// With the state of the set.
    Closing(Bytes),
    Committing(Ticket),
    Ended(Result<(), String>),
}

/// The standby's side.
#[derive(Debug)]
pub(super) struct ValueCopy {
    stage: Stage,
    next: Request,
    writer: SetWriter,
}

impl ValueCopy {
    pub(super) fn new(now: Mono) -> Self {
        let stage = Stage::Asking(RepeatedRequest::new(now, READ_BYTES.into()));
        Self { stage, next: Request::default(), writer: SetWriter::new(SetName::Compacted) }
    }

    pub(super) fn abandon(mut self, log: &mut TopicLog, env: &TopicEnv<'_>) {
        self.writer.discard(log, env.now);
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let Stage::Asking(request) = &self.stage else { return None };
        request.next_deadline()
    }

    pub(super) fn handle_response(&mut self, response: Response, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let Response { header: Header { asked, first, total }, state, entries } = response;
        if asked != self.next || !matches!(self.stage, Stage::Asking(_)) {
            return;
        }
        if first != asked {
            self.writer.discard(log, env.now); // I2
        }
        self.next = Request { entry: first.entry + entries.len() as u64, ..first };
        entries.into_iter().for_each(|entry| self.writer.push(entry));
        self.stage = if self.next.entry < total {
            Stage::Asking(RepeatedRequest::new(env.now.mono, READ_BYTES.into()))
        } else {
            Stage::Closing(state)
        };
    }

    pub(super) fn awaits(&self, ticket: Ticket) -> bool {
        self.writer.awaits(ticket) || matches!(self.stage, Stage::Committing(awaited) if awaited == ticket)
    }

    pub(super) fn complete(&mut self, done: Completion) {
        let ticket = done.ticket();
        let Completion::Attachment { result, .. } = done else { return };
        if self.writer.awaits(ticket) {
            self.writer.complete(ticket, result);
        } else {
            self.stage = Stage::Ended(result.map(drop).map_err(|error| error.to_string()));
        }
    }

    pub(super) fn advance(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) -> Step {
        if let Err(reason) = self.writer.pump(&mut path.log, env.now) {
            return Step::Failed(reason);
        }
        match &mut self.stage {
            Stage::Asking(request) if self.writer.has_room() => request.send_if_due(|| self.next.encode(), path, env),
            Stage::Closing(state) => {
                let Some(ledgers) = self.writer.finish(&mut path.log, env.now) else { return Step::Continues };
                let values = SetCommit { set: SetName::Compacted, ledgers, state: state.clone() };
                let no_index = SetCommit { set: SetName::Keys, ledgers: Vec::new(), state: Bytes::new() };
                let commit = AttachmentRequest::Commit { sets: vec![values, no_index] };
                self.stage =
                    Stage::Committing(Ticket::Context(path.log.request_attachment(Requester::Rejoin, env.now, commit)));
            }
            Stage::Asking(_) | Stage::Committing(_) => (),
            Stage::Ended(Ok(())) => return Step::Done,
            Stage::Ended(Err(reason)) => return Step::Failed(reason.clone()),
        }
        Step::Continues
    }
}

/// A response whose entries are being read.
#[derive(Debug)]
struct PendingResponse {
    ticket: Ticket,
    link: u64,
    /// The response shares the bandwidth of the topic's own links.
    group: u64,
    response: Response,
}

/// The primary's side. A request that gets no response is repeated.
#[derive(Debug, Default)]
pub(super) struct ValueSource(BTreeMap<RegionName, PendingResponse>);

impl ValueSource {
    pub(super) fn handle_request(
        &mut self,
        (from, link): (&RegionName, u64),
        asked: Request,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let group = path.replication.links.group;
        let log = &mut path.log;
        if !log.is_copy_primary() || self.0.contains_key(from) {
            return;
        }
        log.delay_compaction(env.now.mono + COMPACTION_DELAY); // I2
        let set = log.ledger().store().attached(SetName::Compacted);
        let stored = set.and_then(|set| set.ledgers.first());
        let ledger = stored.map(|stored| stored.id);
        let first = if asked.ledger == ledger { asked } else { Request { ledger, entry: 0 } };
        let header = Header { asked, first, total: stored.map_or(0, |stored| stored.entries) };
        let response =
            Response { header, state: set.map(|set| set.state.clone()).unwrap_or_default(), entries: Vec::new() };

        let Some(ledger) = ledger else {
            return send_in(group, env.out, from, RegionFrame::AckSyncReply { link, payload: response.encode() });
        };
        let read =
            AttachmentRequest::Read { ledger, first: first.entry, entries_max: READ_ENTRIES, bytes_max: READ_BYTES };
        let ticket = Ticket::Context(log.request_attachment(Requester::Rejoin, env.now, read));
        self.0.insert(from.clone(), PendingResponse { ticket, link, group, response });
    }

    pub(super) fn awaits(&self, ticket: Ticket) -> bool {
        self.0.values().any(|pending| pending.ticket == ticket)
    }

    pub(super) fn complete(&mut self, done: Completion, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let ticket = done.ticket();
        let Some((to, pending)) = self.0.extract_if(.., |_, pending| pending.ticket == ticket).next() else { return };
        let Completion::Attachment { result: Ok(AttachmentResponse::Read { entries, .. }), .. } = done else { return };
        let recipient = Recipient::of(&to, log.name(), env.core);
        let is_restricted =
            |live: &LiveEntry| recipient.as_ref().is_some_and(|to| to.is_excluded_from(live.position, &live.data));
        match entries.into_iter().map(|block| with_placeholders(block, is_restricted)).collect() {
            Ok(entries) => {
                let payload = Response { entries, ..pending.response }.encode();
                send_in(pending.group, env.out, &to, RegionFrame::AckSyncReply { link: pending.link, payload });
            }
            Err(error) => env.out.alarm(format!("{} cannot be copied to region {to}: {error}", log.name())),
        }
    }
}
