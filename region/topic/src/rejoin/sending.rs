//! One pass over the set of a log's tail: it has entries published or drops them, and replaces the set by those that stay held.
//!
//! Nothing is stored before its end. After a crash it begins again, and the primary skips what it has published.

use super::Step;
use super::publishing::{Publisher, Sender};
use super::to_primary::RepeatedRequest;
use super::writer::SetWriter;
use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::own_cursor::is_own_cursor;
use crate::log::requests::{Completion, Requester, Ticket};
use crate::log::tail::{TailEntry, TailState};
use crate::replication::copy::late_frames::{Request, Response, TailSubscription};
use crate::replication::copy::restricted::Recipient;
use api::admin_command::{AdminReply, FailureKind};
use api::io::AdminId;
use api::late::{HoldReason, LateOp, LateStatus};
use base::{EntryData, LedgerId, Mono, Position, SubscriptionName};
use context::BrokerContext;
use managed::{AttachmentRequest, AttachmentResponse, Cursor, CursorId, SetName};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The primary may read its log once for each request, so a usual tail is one.
const REQUEST_BYTES: usize = 4 << 20;
const REQUEST_ENTRIES: usize = 20_000;
const READ_ENTRIES: u32 = 1_000;
const READ_BYTES: u32 = 1 << 20;
/// An operator's request fails after this time without a response.
const OPERATOR_WAIT_MAX: Duration = Duration::from_secs(25);

#[derive(Debug)]
enum Stage {
    Idle,
    Reading(Ticket),
    Asking {
        request: Request,
        repeated: RepeatedRequest,
    },
    /// Until this region's log has the published entries.
    AwaitingCopy,
    Committing(Ticket),
    Ended(Result<(), String>),
}

#[derive(Debug)]
pub(super) struct Sending {
    /// `None`: the entries are sent that no primary has judged.
    operator: Option<(AdminId, LateOp)>,
    stage: Stage,
    /// The ledgers that are left, each with the number of its entries, and the next entry of the first.
    ledgers: VecDeque<(LedgerId, u64)>,
    next_entry: u64,
    batch: Vec<TailEntry>,
    batch_bytes: usize,
    /// The entries that were read and are to be published, until their regions are checked.
    unchecked: Vec<TailEntry>,
    last_request: u64,
    writer: SetWriter,
    /// The state of the new set.
    state: TailState,
    /// The messages that the new set lacks.
    removed: u64,
    published_up_to: Position,
    /// For each of the primary's own ledgers, the first and the last entry of the set that this region had not yet copied.
    expected: BTreeMap<LedgerId, (Position, Position)>,
}

impl Sending {
    pub(super) fn new(operator: Option<(AdminId, LateOp)>, log: &TopicLog) -> Self {
        Self {
            operator,
            stage: Stage::Idle,
            ledgers: log.tail_ledgers().into(),
            next_entry: 0,
            batch: Vec::new(),
            batch_bytes: 0,
            unchecked: Vec::new(),
            last_request: 0,
            writer: SetWriter::new(SetName::Tail),
            state: TailState { failover: log.tail_state().failover, ..TailState::default() },
            removed: 0,
            published_up_to: Position::EARLIEST,
            expected: BTreeMap::new(),
        }
    }

    /// Whether the primary has responded about every entry.
    pub(super) fn is_judged(&self) -> bool {
        matches!(self.stage, Stage::AwaitingCopy | Stage::Committing(_) | Stage::Ended(Ok(())))
    }

    pub(super) fn abandon(mut self, reason: &str, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        self.writer.discard(log, env.now);
        self.fail_request(reason, env);
    }

    pub(super) fn fail_request(self, reason: &str, env: &mut TopicEnv<'_>) {
        if let Some((id, _)) = self.operator {
            fail(
                env.out,
                id,
                FailureKind::Unavailable,
                format!("{reason}; repeat the command, which publishes nothing twice"),
            );
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let Stage::Asking { repeated, .. } = &self.stage else { return None };
        let give_up_at = self.operator.map(|_| repeated.since + OPERATOR_WAIT_MAX);
        base::earliest(repeated.next_deadline(), give_up_at)
    }

    pub(super) fn complete(&mut self, done: Completion, log: &TopicLog) {
        let ticket = done.ticket();
        let Completion::Attachment { result, .. } = done else { return };
        if self.writer.awaits(ticket) {
            return self.writer.complete(ticket, result);
        }
        if !matches!(self.stage, Stage::Reading(awaited) | Stage::Committing(awaited) if awaited == ticket) {
            return;
        }
        self.stage = match result {
            Ok(AttachmentResponse::Read { entries, .. }) => self.take_entries(entries, log),
            Ok(_) => Stage::Ended(Ok(())),
            Err(error) => Stage::Ended(Err(error.to_string())),
        };
    }

    fn take_entries(&mut self, entries: Vec<EntryData>, log: &TopicLog) -> Stage {
        self.next_entry += entries.len() as u64;
        for EntryData { head, body, .. } in entries {
            let Some(entry) = TailEntry::decode(head, body) else {
                return Stage::Ended(Err(
                    "an entry of its set is damaged, or was written by a later version".to_owned()
                ));
            };
            let is_selected = |reason: Option<HoldReason>| reason.is_none() || reason == entry.hold;
            match (self.operator, entry.hold) {
                (Some((_, LateOp::Drop(reason))), _) if is_selected(reason) => self.removed += entry.messages(),
                (Some((_, LateOp::Publish(reason))), _) if is_selected(reason) => self.unchecked.push(entry),
                (_, Some(reason)) if entry.is_judged => self.keep(entry, reason),
                _ if is_of_primary(entry.origin.position, log) => self.take_of_primary(entry, log),
                _ => self.unchecked.push(entry),
            }
        }
        Stage::Idle
    }

    /// The primary has its own entries, unless it has lost them, or was rebuilt before the conversion.
    fn take_of_primary(&mut self, entry: TailEntry, log: &TopicLog) {
        let position = entry.origin.position;
        if !has_copied(position, log) {
            self.published_up_to = self.published_up_to.max(position);
            let (first, last) = self.expected.entry(position.ledger).or_insert((position, position));
            *first = position.min(*first);
            *last = position.max(*last);
        } else if !has_all(position, position, log) {
            self.keep(entry, HoldReason::Lost);
        }
    }

    /// Holds the entries that the primary region must not get (`restricted` I1), and adds the others to the next request.
    fn check_regions(&mut self, log: &TopicLog, core: &BrokerContext) {
        let primary = core.directory.protected_primary(log.name().namespace()).filter(|_| !log.is_copy_primary());
        let recipient = primary.and_then(|primary| Recipient::of(primary, log.name(), core));
        for entry in std::mem::take(&mut self.unchecked) {
            if recipient.as_ref().is_some_and(|to| to.is_excluded_from(entry.origin.position, &entry.data)) {
                // An operator who publishes all restricted messages must not override another reason.
                let reason = entry.hold.unwrap_or(HoldReason::Restricted);
                self.keep(entry, reason);
            } else {
                self.batch_bytes += entry.data.len();
                self.batch.push(entry);
            }
        }
    }

    fn keep(&mut self, entry: TailEntry, reason: HoldReason) {
        self.state.count_held(reason, &entry);
        self.writer.push(TailEntry { is_judged: true, hold: Some(reason), ..entry }.encode());
    }

    pub(super) fn handle_response(&mut self, response: Response) {
        let is_awaited =
            |request: &Request| (request.number, request.entries.len()) == (response.number, response.holds.len());
        let entries = match &mut self.stage {
            Stage::Asking { request, .. } if is_awaited(request) => std::mem::take(&mut request.entries),
            _ => return,
        };
        self.stage = Stage::Idle;
        self.published_up_to = self.published_up_to.max(response.end);
        for (entry, hold) in entries.into_iter().zip(response.holds) {
            match hold {
                Some(reason) => self.keep(entry, reason),
                None => self.removed += entry.messages(),
            }
        }
    }

    pub(super) fn advance(&mut self, path: &mut DataPath, publisher: &mut Publisher, env: &mut TopicEnv<'_>) -> Step {
        self.check_regions(&path.log, env.core);
        loop {
            if let Err(reason) = self.writer.pump(&mut path.log, env.now) {
                return Step::Failed(reason);
            }
            match &self.stage {
                Stage::Idle if !self.writer.has_room() => return Step::Continues,
                Stage::Idle => self.stage = self.next_stage(&mut path.log, env),
                Stage::Asking { repeated, .. }
                    if self.operator.is_some() && repeated.since + OPERATOR_WAIT_MAX <= env.now.mono =>
                {
                    return Step::Failed("the primary region has not responded".to_owned());
                }
                Stage::Asking { .. } => {
                    self.ask(path, publisher, env);
                    return Step::Continues;
                }
                Stage::AwaitingCopy if !has_copied(self.published_up_to, &path.log) => return Step::Continues, // `rejoin` I3
                Stage::AwaitingCopy
                    if !self.expected.values().all(|&(first, last)| has_all(first, last, &path.log)) =>
                {
                    // A second pass finds the entries that the copy lacks.
                    self.writer.discard(&mut path.log, env.now);
                    *self = Self { last_request: self.last_request, ..Self::new(self.operator, &path.log) };
                }
                Stage::AwaitingCopy => match self.writer.finish(&mut path.log, env.now) {
                    Some(ledgers) => {
                        self.stage = Stage::Committing(path.log.commit_tail(env.now, ledgers, &self.state))
                    }
                    None => return Step::Continues,
                },
                Stage::Reading(_) | Stage::Committing(_) => return Step::Continues,
                Stage::Ended(Err(reason)) => return Step::Failed(reason.clone()),
                Stage::Ended(Ok(())) => {
                    self.report(&path.log, env);
                    return Step::Done;
                }
            }
        }
    }

    fn next_stage(&mut self, log: &mut TopicLog, env: &TopicEnv<'_>) -> Stage {
        while self.ledgers.pop_front_if(|(_, entries)| *entries <= self.next_entry).is_some() {
            self.next_entry = 0;
        }
        let is_full = self.batch_bytes >= REQUEST_BYTES || self.batch.len() >= REQUEST_ENTRIES;
        match self.ledgers.front() {
            Some(&(ledger, _)) if !is_full => {
                let first = self.next_entry;
                let read = AttachmentRequest::Read { ledger, first, entries_max: READ_ENTRIES, bytes_max: READ_BYTES };
                Stage::Reading(Ticket::Context(log.request_attachment(Requester::Rejoin, env.now, read)))
            }
            None if self.batch.is_empty() => Stage::AwaitingCopy,
            Some(_) | None => {
                // A response to an earlier pass must not match.
                self.last_request = (self.last_request + 1).max(env.now.wall_ms << 10);
                self.batch_bytes = 0;
                let entries = std::mem::take(&mut self.batch);
                let is_forced = self.operator.is_some();
                let subscriptions = if is_forced { Vec::new() } else { subscriptions(log) };
                let request = Request { number: self.last_request, is_forced, subscriptions, entries };
                Stage::Asking { request, repeated: RepeatedRequest::new(env.now.mono, 0) }
            }
        }
    }

    fn ask(&mut self, path: &mut DataPath, publisher: &mut Publisher, env: &mut TopicEnv<'_>) {
        let Stage::Asking { request, repeated } = &mut self.stage else { return };
        if path.log.is_copy_standby() {
            repeated.send_if_due(|| request.encode(), path, env);
        } else if publisher.is_idle() {
            publisher.begin(Sender::Local, request.clone(), path);
        }
    }

    fn report(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let held = std::mem::take(&mut self.state.held);
        if let Some((id, _)) = self.operator.take() {
            let status = LateStatus { is_publishing: false, held, removed: self.removed };
            return reply(env.out, id, AdminReply::Late(Box::new(status)));
        }
        let messages: u64 = held.values().map(|held| held.messages).sum();
        if messages > 0 {
            env.out.alarm(format!(
                "{} holds {} that the primary region lacks: see `meridian geo late`",
                log.name(),
                parity::pluralize(messages, "late message")
            ));
        }
    }
}

/// Whether the current primary has written the entry in its current tenure. A replica that is being converted has mostly such entries.
fn is_of_primary(original: Position, log: &TopicLog) -> bool {
    let writer = (original.ledger.tenure(), original.ledger.region());
    log.copy_role().is_some_and(|role| !role.is_primary && (role.tenure, role.primary) == writer)
}

/// The primary's progress replaces them only once it has judged the tail.
fn subscriptions(log: &TopicLog) -> Vec<TailSubscription> {
    let describe = |(_, cursor): (CursorId, &Cursor)| {
        let name =
            SubscriptionName::parse(cursor.name()).ok().filter(|name| !is_own_cursor(log.name(), name.as_str()))?;
        Some(TailSubscription { name, after: cursor.mark_delete(), properties: cursor.properties().clone() })
    };
    log.ledger().cursors().shared_from(CursorId(0)).filter_map(describe).collect()
}

/// The primary may have trimmed the entries before this region's copy began.
fn has_copied(end: Position, log: &TopicLog) -> bool {
    log.chain().last_stored().max(dropped_in_primary(log)) >= end
}

fn dropped_in_primary(log: &TopicLog) -> Position {
    log.primary_view().map_or(Position::EARLIEST, |view| view.state.dropped).max(log.chain().dropped_up_to())
}

/// Whether the log has each of these entries of one ledger, or the primary has trimmed it.
fn has_all(first: Position, last: Position, log: &TopicLog) -> bool {
    let chain = log.chain();
    let after = first.previous().max(dropped_in_primary(log));
    if after >= last {
        return true;
    }
    let present = chain.entries_after(after) - chain.entries_after(last);
    present == last.entry.0.abs_diff(after.entry.0)
}
