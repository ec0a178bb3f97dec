//! Copies a log's tail to its set, and notes the cut with the same write.
//!
//! The tail has the ordinary entries after the cut, with the earlier chunks of their messages, and the entries of committed transactions
//! that the primary may have aborted. The primary skips those that it shows.

use super::Step;
use super::writer::SetWriter;
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::{Completion, Requester, Ticket};
use crate::log::tail::{PendingCut, TailEntry, TailState};
use crate::replication::links::rates::LinkRead;
use crate::replication::links::values;
use api::late::HoldReason;
use base::{Mono, Now, Position, RequestId, Tenure, TopicName};
use bytes::Bytes;
use context::outbox::Progress;
use entry::EntryView;
use link::ReadFailed;
use link::copy::ends::has_same_writer;
use managed::{Entry, SetName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::region::CopyOffer;
use wire::stored::{LateOrigin, StoredHead};

const READ_ENTRIES: u32 = 1_000;
const READ_BYTES: u64 = 1 << 20;
/// How far before the cut the first chunks of a message are looked for.
const CHUNK_SEARCH_ENTRIES: u64 = 100_000;
/// After a step whose budget is spent.
pub(super) const YIELD_INTERVAL: Duration = Duration::from_millis(1);

/// What the primary's offer says about this log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    pub(super) failover: Tenure,
    /// The last entry that both logs have, unless this one is a prefix.
    pub(super) cut: Option<Position>,
    /// The primary may have aborted the entries of transactions after this position.
    pub(super) window: Option<Position>,
    /// The log is from before the conversion. It has other regions' entries only if they are committed, and no open transaction.
    pub(super) is_replica: bool,
}

/// False for the state of coordinators, functions and services. The new primary has continued from what it had of them.
pub(super) fn has_tail(topic: &TopicName) -> bool {
    Progress::stored_in(topic).is_none() && !tenancy::ServiceTopic::is_internal(topic)
}

/// See [`Plan::window`]. Only the failovers count that this log's progress does not know.
pub(super) fn window(offer: &CopyOffer, log: &TopicLog) -> Option<Position> {
    let recovered = log.recovered_failover();
    let unknown = offer.inherited.iter().filter(|(failover, _)| *failover > recovered);
    unknown.map(|(_, after)| *after).min().filter(|after| has_tail(log.name()) && *after < log.chain().last_stored())
}

/// Reads from the compacted log where the ledgers are deleted. The error is the pending request.
pub(super) fn read_from(
    from: Position,
    log: &mut TopicLog,
    now: Now,
) -> Result<Result<Vec<Entry>, ReadFailed>, Ticket> {
    let has_values = log.compacted().horizon().is_some();
    let from = if has_values { from } else { log.chain().next(from.previous()) };
    let wanted = LinkRead {
        id: RequestId { owner: log.slot(), seq: 0 },
        from,
        entries_max: READ_ENTRIES,
        bytes_max: READ_BYTES,
    };
    values::read(Requester::Rejoin, wanted, has_values && from < log.chain().first(), now, log)
}

#[derive(Debug)]
enum Stage {
    Idle,
    Yielding(Mono),
    Reading(Ticket),
    Closing,
    Committing(Ticket),
    Ended(Result<(), String>),
}

#[derive(Debug)]
pub(super) struct SetAside {
    plan: Plan,
    stage: Stage,
    /// The last entry that was read.
    read: Position,
    /// The last one that any region may have as a late message.
    previous: Position,
    /// The chunked messages whose first chunk was read.
    begun: BTreeSet<Bytes>,
    /// Those that have chunks on both sides of the cut.
    divided: BTreeSet<Bytes>,
    /// The last chunk of each message. A tail with chunks is scanned twice, so that the earlier ones can name it.
    last_chunks: BTreeMap<Bytes, Position>,
    is_second_scan: bool,
    /// See [`managed::Cut::divided_bytes`].
    divided_bytes: u64,
    writer: SetWriter,
}

impl SetAside {
    pub(super) fn new(plan: Plan, log: &TopicLog) -> Self {
        // A log without a tail is read only for the size of the ledger that the cut divides.
        let cut = plan.cut.filter(|cut| has_tail(log.name()) || log.chain().contains(*cut));
        let read = cut.into_iter().chain(plan.window).min().unwrap_or(Position::LATEST);
        Self {
            plan,
            stage: Stage::Idle,
            read,
            previous: read,
            begun: BTreeSet::new(),
            divided: BTreeSet::new(),
            last_chunks: BTreeMap::new(),
            is_second_scan: false,
            divided_bytes: 0,
            writer: SetWriter::new(SetName::Tail),
        }
    }

    pub(super) fn plan(&self) -> Plan {
        self.plan
    }

    pub(super) fn abandon(mut self, log: &mut TopicLog, now: Now) {
        self.writer.discard(log, now);
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        if let Stage::Yielding(until) = self.stage { Some(until) } else { None }
    }

    pub(super) fn complete(&mut self, done: Completion, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let ticket = done.ticket();
        match (done, &self.stage) {
            (Completion::Attachment { result, .. }, Stage::Committing(awaited)) if *awaited == ticket => {
                self.stage = Stage::Ended(result.map(drop).map_err(|error| error.to_string()));
            }
            (Completion::Attachment { result, .. }, _) if self.writer.awaits(ticket) => {
                self.writer.complete(ticket, result)
            }
            (done, Stage::Reading(awaited)) if *awaited == ticket => {
                self.handle_read(values::completed(done, log), log, env)
            }
            _ => (),
        }
    }

    pub(super) fn advance(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> Step {
        loop {
            if let Err(reason) = self.writer.pump(log, env.now) {
                return Step::Failed(reason);
            }
            match &self.stage {
                Stage::Idle if !self.writer.has_room() || log.delays().is_loading() => return Step::Continues,
                Stage::Idle if env.out.work.is_spent() => self.stage = Stage::Yielding(env.now.mono + YIELD_INTERVAL),
                // Copies that were accepted before the primary changed may still be on their way to the disks.
                Stage::Idle if log.ledger().appender().pending() > 0 => return Step::Continues,
                Stage::Idle if self.read >= log.chain().last_confirmed() => self.end_scan(log, env.now),
                Stage::Idle => match read_from(self.read.next(), log, env.now) {
                    Ok(result) => self.handle_read(result, log, env),
                    Err(ticket) => self.stage = Stage::Reading(ticket),
                },
                Stage::Yielding(until) if *until <= env.now.mono => self.stage = Stage::Idle,
                Stage::Closing => match self.writer.finish(log, env.now) {
                    Some(ledgers) => self.commit(ledgers, log, env.now),
                    None => return Step::Continues,
                },
                Stage::Yielding(_) | Stage::Reading(_) | Stage::Committing(_) => return Step::Continues,
                Stage::Ended(Ok(())) => return Step::Done,
                Stage::Ended(Err(reason)) => return Step::Failed(reason.clone()),
            }
        }
    }

    fn handle_read(&mut self, result: Result<Vec<Entry>, ReadFailed>, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let Ok(entries) = result else {
            self.stage = Stage::Ended(Err("the log cannot be read".to_owned()));
            return;
        };
        self.stage = Stage::Idle;
        self.read = entries.last().map_or(Position::LATEST, |last| last.position);
        env.out.work.add(entries.len() as u64);
        let has_passed_divided_ledger = self.measure_divided_ledger(&entries, log);
        if !has_tail(log.name()) {
            if has_passed_divided_ledger {
                self.read = Position::LATEST;
            }
            return;
        }
        // An entry without a head marks the end of the compacted values.
        for entry in entries.into_iter().filter(|entry| !entry.data.head.is_empty()) {
            let position = entry.position;
            let is_after_cut = self.plan.cut.is_some_and(|cut| position > cut);
            // An aborted entry stays outside the ranges, because another region may have it as a committed one.
            if is_after_cut && log.delays().is_cancelled(position) {
                continue;
            }
            if let Some(late) = self.select(entry, is_after_cut, log) {
                self.writer.push(late.encode());
            }
            self.previous = position;
        }
    }

    /// Returns whether these entries reach beyond that ledger.
    fn measure_divided_ledger(&mut self, entries: &[Entry], log: &TopicLog) -> bool {
        let Some(cut) = self.plan.cut.filter(|_| !self.is_second_scan) else { return true };
        let end = log.ledger().store().record().next_ledger_start(cut).unwrap_or(Position::LATEST);
        let removed = entries.iter().filter(|entry| cut < entry.position && entry.position < end);
        self.divided_bytes += removed.map(|entry| entry.data.len() as u64).sum::<u64>();
        self.read >= end
    }

    fn select(&mut self, Entry { position, data }: Entry, is_after_cut: bool, log: &TopicLog) -> Option<TailEntry> {
        let chunk = EntryView::of(&data).ok().and_then(|view| view.chunk).filter(|chunk| chunk.count > 1);
        let txn = StoredHead::txn_of(&data.head);
        let mut hold = match txn {
            _ if log.is_aborted(position) || entry::placeholder::is_placeholder(&data) => return None,
            Some(_) if is_after_cut && self.plan.is_replica => None,
            Some(_) if !is_after_cut && self.plan.window.is_none_or(|after| position <= after) => return None,
            Some(txn) => match log.late_txn(txn) {
                Some(has_input) => has_input.then_some(HoldReason::Input),
                None if log.may_be_open(txn, position) => return None,
                None => Some(HoldReason::Input), // Its record is trimmed, or in a log that has not moved.
            },
            None if is_after_cut || chunk.as_ref().is_some_and(|chunk| self.divided.contains(&chunk.uuid)) => None,
            None => return None,
        };

        // A range must not reach into an earlier tenure, whose later entries may be another region's tail.
        let previous = if has_same_writer(self.previous, position) { self.previous } else { position.previous() };
        let earlier = StoredHead::late_origin_of(&data.head);
        let replicated = StoredHead::decode(&data.head).ok().and_then(|head| head.origin);
        let replicated =
            replicated.map(|origin| LateOrigin { previous: origin.position.previous(), position: origin.position });
        let origin = earlier.or(replicated).unwrap_or(LateOrigin { previous, position });

        let mut message_end = origin.position;
        if let Some(chunk) = chunk.filter(|_| txn.is_none()) {
            if chunk.id == 0 {
                self.begun.insert(chunk.uuid.clone());
            } else if !self.begun.contains(&chunk.uuid) {
                self.divided.insert(chunk.uuid.clone());
            }
            if chunk.id + 1 == chunk.count {
                self.last_chunks.insert(chunk.uuid.clone(), origin.position);
            }
            let last = self.last_chunks.get(&chunk.uuid).copied();
            message_end = last.unwrap_or(Position::LATEST);
            hold = (last.is_none() || !self.begun.contains(&chunk.uuid)).then_some(HoldReason::Incomplete);
        }
        Some(TailEntry {
            origin,
            message_end,
            is_in_txn: txn.is_some() && !self.plan.is_replica,
            is_judged: false,
            hold,
            data,
        })
    }

    /// Begins again if there were chunks, and further back if a message lacks its first ones.
    fn end_scan(&mut self, log: &mut TopicLog, now: Now) {
        let has_chunks = !self.begun.is_empty() || !self.divided.is_empty();
        let Some(cut) = self.plan.cut.filter(|_| has_chunks && !self.is_second_scan) else {
            self.stage = Stage::Closing;
            return;
        };
        let chain = log.chain();
        let skipped = (chain.entries() - chain.entries_after(cut)).saturating_sub(CHUNK_SEARCH_ENTRIES);
        let first = chain.position_at(chain.first(), skipped).filter(|_| !self.divided.is_empty());
        self.read = first.map_or(cut, Position::previous).min(cut).min(self.plan.window.unwrap_or(cut));
        self.previous = self.read;
        self.begun.clear();
        self.is_second_scan = true;
        self.writer.discard(log, now);
    }

    fn commit(&mut self, new: Vec<base::LedgerId>, log: &mut TopicLog, now: Now) {
        if new.is_empty() && self.plan.cut.is_none() {
            self.stage = Stage::Ended(Ok(()));
            return;
        }
        // Values that only the tail has superseded would be missing, so such a log is copied again.
        let changed_up_to = log.chain().dropped_up_to().max(log.compacted().horizon().unwrap_or(Position::EARLIEST));
        let tenure = log.copy_role().map(|role| role.tenure).unwrap_or_default();
        let last = self.plan.cut.map(|last| if changed_up_to > last { Position::EARLIEST } else { last });
        let divided_bytes = Some(self.divided_bytes).filter(|bytes| *bytes > 0);
        let cut = last.map(|last| PendingCut { last, tenure, divided_bytes });

        let before = log.tail_state();
        let has_unsent = before.has_unsent || !new.is_empty();
        let state = TailState { cut, failover: self.plan.failover, has_unsent, held: before.held };
        let ledgers = log.tail_ledgers().into_iter().map(|(ledger, _)| ledger).chain(new).collect();
        self.stage = Stage::Committing(log.commit_tail(now, ledgers, &state));
    }
}
