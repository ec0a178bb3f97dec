//! Admin requests that list, cancel and reschedule delayed messages.
//!
//! **Invariants**
//! - I1  a message is changed only while it is not due, so no Shared or Key_Shared consumer has it.
//! - I2  a change succeeds only once the index is saved with it. `confirmations` then decides when to respond.
//! - I3  a listing covers every message that was committed when it was requested.

use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::data_path::DataPath;
use crate::delayed::confirmations::Confirmations;
use crate::delayed::scan::scan_end;
use crate::log::TopicLog;
use crate::log::requests::{ReadResult, Requester};
use api::admin_command::{AdminReply, FailureKind};
use api::client::{Durability, SubType};
use api::delayed::{DelayedMessage, DelayedOp, DelayedPage, PAGE_MAX};
use api::io::AdminId;
use api::request::AckedId;
use api::stats::iso_time;
use base::Position;
use context::primary::Routing;
use entry::EntryView;
use managed::{Entry, Read, ReadId};
use std::collections::BTreeMap;
use storage_index::delay::{DelayStore, Page, RESCHEDULED_MAX, Record};
use subscription::MoveReply;
use tenancy::accounts::Growth;

/// Requests in progress on one topic.
const REQUESTS_MAX: usize = 1_000;
/// Listings among them; each has its own readers of the index.
const LISTINGS_MAX: usize = 8;

type Failure = (FailureKind, String);

/// A cancellation, or a reschedule to `due_ms`.
#[derive(Clone, Copy, Debug)]
struct Edit {
    id: AdminId,
    position: Position,
    due_ms: Option<u64>,
}

/// The admin requests in progress.
#[derive(Debug, Default)]
pub(super) struct AdminRequests {
    /// They wait for the index to load; listings also for the scan to reach this position (I3).
    waiting: Vec<(AdminId, DelayedOp, Position)>,
    listing: BTreeMap<u64, AdminId>,
    last_listing: u64,
    reading: BTreeMap<ReadId, Edit>,
    /// With the index's count of changes that includes them.
    saving: Vec<(u64, Edit)>,
    pub(super) saved: Confirmations,
}

impl AdminRequests {
    pub(super) fn accept(&mut self, id: AdminId, op: DelayedOp, log: &TopicLog, env: &mut TopicEnv<'_>) {
        if self.waiting.len() + self.reading.len() + self.saving.len() + self.saved.len() >= REQUESTS_MAX {
            let text =
                format!("topic {} has {REQUESTS_MAX} requests for delayed messages in progress; retry", log.name());
            return fail(env.out, id, FailureKind::TooMany, text);
        }
        if matches!(op, DelayedOp::Reschedule { .. })
            && let Err(text) = env.core.check_growth(env.now.mono, log.name(), Growth::Memory)
        {
            return fail(env.out, id, FailureKind::TooMany, text);
        }
        self.waiting.push((id, op, scan_end(log)));
    }

    /// Starts the requests that need not wait any longer.
    pub(super) fn start(&mut self, store: &mut DelayStore, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if log.delays().is_loading() {
            return;
        }
        for (id, op, end) in std::mem::take(&mut self.waiting) {
            let (named, due_ms) = match op {
                DelayedOp::Cancel { id } => (id, None),
                DelayedOp::Reschedule { id, due_ms } => (id, Some(due_ms)),
                DelayedOp::List { .. } if log.delays().is_full() => {
                    let text = format!("the index of delayed messages of topic {} cannot be written now", log.name());
                    fail(env.out, id, FailureKind::Unavailable, text);
                    continue;
                }
                DelayedOp::List { after, limit } if store.scanned >= end && self.listing.len() < LISTINGS_MAX => {
                    let after = after.map(|last| Record { due_ms: last.due_ms, position: last.id });
                    self.last_listing += 1;
                    self.listing.insert(self.last_listing, id);
                    log.with_delays(|index, ledger| DelayStore::prune(index, ledger, env.now.wall_ms));
                    store.list(self.last_listing, after, limit.min(PAGE_MAX) as usize);
                    continue;
                }
                DelayedOp::List { .. } => {
                    self.waiting.push((id, op, end));
                    continue;
                }
            };
            self.read(Edit { id, position: log.local_position(named), due_ms }, store, log, env);
        }
    }

    fn read(&mut self, edit: Edit, store: &mut DelayStore, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let entries = match check_request(edit, log, env) {
            Err(failure) => Err(failure),
            Ok(()) if edit.due_ms.is_none() && log.delays().is_cancelled(edit.position) => {
                return self.await_save(edit, store, log);
            }
            Ok(()) if !log.chain().contains(edit.position) => Ok(Vec::new()),
            Ok(()) => match log.read_sparse(Requester::Delayed, env.now, edit.position, 1, 1) {
                Read::Ready(entries) => Ok(entries),
                Read::Pending(read) => {
                    self.reading.insert(read, edit);
                    return;
                }
                Read::AtTail => Ok(Vec::new()),
                Read::Busy => Err((FailureKind::Unavailable, "the topic is busy; retry".to_owned())),
            },
        };
        self.apply(edit, entries, store, log, env);
    }

    pub(super) fn awaits(&self, read: ReadId) -> bool {
        self.reading.contains_key(&read)
    }

    pub(super) fn handle_read(
        &mut self,
        read: ReadId,
        result: ReadResult,
        store: &mut DelayStore,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        if let Some(edit) = self.reading.remove(&read) {
            self.apply(edit, result.map_err(|error| (FailureKind::Unavailable, error.to_string())), store, log, env);
        }
    }

    fn apply(
        &mut self,
        edit: Edit,
        entries: Result<Vec<Entry>, Failure>,
        store: &mut DelayStore,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let position = edit.position;
        let now_ms = env.now.wall_ms;
        let original_ms = entries.and_then(|entries| check_entry(edit, &entries, log, now_ms));
        let applied = original_ms.and_then(|original_ms| match edit.due_ms {
            Some(due_ms) if !log.with_delays(|index, _| index.reschedule(position, original_ms, due_ms, now_ms)) => {
                let text =
                    format!("the limit is {RESCHEDULED_MAX} rescheduled messages; cancel it and publish it again");
                Err((FailureKind::TooMany, text))
            }
            Some(_) => Ok(()),
            None => {
                log.with_delays(|index, _| index.cancel(position));
                Ok(())
            }
        });
        match applied {
            Ok(()) => self.await_save(edit, store, log),
            Err((kind, reason)) => {
                let verb = if edit.due_ms.is_some() { "rescheduled" } else { "cancelled" };
                let text = format!("message {position} of topic {} cannot be {verb}: {reason}", log.name());
                fail(env.out, edit.id, kind, text);
            }
        }
    }

    fn await_save(&mut self, edit: Edit, store: &mut DelayStore, log: &TopicLog) {
        store.request_save();
        self.saving.push((log.delays().changes(), edit)); // I2
    }

    pub(super) fn handle_saved(
        &mut self,
        changes: u64,
        result: &Result<(), String>,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let mut cancelled = Vec::new();
        for (_, edit) in self.saving.extract_if(.., |(included, _)| *included <= changes) {
            if let Err(reason) = result {
                let position = edit.position;
                let name = path.log.name();
                let text = format!("the change of message {position} of topic {name} is not stored; retry: {reason}");
                fail(env.out, edit.id, FailureKind::Unavailable, text);
                continue;
            }
            cancelled.extend(edit.due_ms.is_none().then_some(edit.position));
            self.saved.push(edit.id, env.now.mono);
        }
        acknowledge(&cancelled, path, env);
    }

    pub(super) fn handle_listed(
        &mut self,
        listing: u64,
        result: Result<Page, String>,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(id) = self.listing.remove(&listing) else { return };
        match result {
            Ok(Page { records, has_more }) => {
                let message = |record: Record| DelayedMessage { due_ms: record.due_ms, id: record.position };
                let messages = records.into_iter().map(message).collect();
                let total = log.delays().held().len();
                reply(env.out, id, AdminReply::Delayed(Box::new(DelayedPage { messages, has_more, total })));
            }
            Err(reason) => {
                let text = format!("the delayed messages of topic {} cannot be listed: {reason}", log.name());
                fail(env.out, id, FailureKind::Unavailable, text);
            }
        }
    }

    pub(super) fn fail_all(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        self.saved.fail_all(reason, env);
        let Self { waiting, listing, reading, saving, .. } = std::mem::take(self);
        let edits = reading.into_values().chain(saving.into_iter().map(|(_, edit)| edit)).map(|edit| edit.id);
        for id in waiting.into_iter().map(|(id, ..)| id).chain(listing.into_values()).chain(edits) {
            fail(env.out, id, FailureKind::Unavailable, reason);
        }
    }
}

/// Removes cancelled messages from the backlogs, also of subscriptions without consumers. The type of a subscription is unknown
/// until its first consumer since the topic was loaded; a Shared dispatcher then drops the messages itself.
pub(super) fn acknowledge(cancelled: &[Position], path: &mut DataPath, env: &mut TopicEnv<'_>) {
    if cancelled.is_empty() {
        return;
    }
    let ids: Vec<AckedId> = cancelled.iter().map(|&position| AckedId { position, ack_set: Vec::new() }).collect();
    let waiting = path.subs.by_id.values().filter(|sub| {
        sub.durability() == Durability::Durable && matches!(sub.kind(), Some(SubType::Shared | SubType::KeyShared))
    });
    for id in waiting.map(|sub| sub.id()).collect::<Vec<_>>() {
        path.with_sub(id, env, |sub, sub_env| sub.handle_ack_for(&ids, MoveReply::Ignore, sub_env));
    }
}

fn check_request(edit: Edit, log: &TopicLog, env: &TopicEnv<'_>) -> Result<(), Failure> {
    if !env.core.is_format_6_enabled() {
        return Err((FailureKind::Precondition, "a node of this region runs an older version; upgrade it".to_owned()));
    }
    if !log.settings().policies.delayed_delivery.active {
        return Err((FailureKind::Precondition, "the policy delayedDelivery is not active".to_owned()));
    }
    // A switchover waits until its target has all changes, so it must get no further ones.
    let namespace = log.name().namespace();
    let routing = env.core.producer_routing(namespace);
    if log.is_copy_primary() && matches!(routing, Routing::Switchover(..)) {
        return Err((FailureKind::Unavailable, routing.reason(namespace, true)));
    }
    let delay_ms = edit.due_ms.map_or(0, |due_ms| due_ms.saturating_sub(env.now.wall_ms));
    let checked = log.settings().check_delay(i64::try_from(delay_ms).unwrap_or(i64::MAX));
    checked.map_err(|(_, reason)| (FailureKind::Precondition, reason))
}

/// The delivery time in the metadata of an entry that may be changed (I1).
fn check_entry(edit: Edit, entries: &[Entry], log: &TopicLog, now_ms: u64) -> Result<u64, Failure> {
    let position = edit.position;
    let is_visible =
        |entry: &&Entry| entry.position == position && position <= scan_end(log) && !log.is_aborted(position);
    let Some(entry) = entries.first().filter(is_visible) else {
        return Err((
            FailureKind::NotFound,
            "the topic has no such message, or an open transaction hides it".to_owned(),
        ));
    };
    let view = EntryView::of(&entry.data).unwrap_or_default();
    let due_ms = log.delays().due_ms(position, view.deliver_at_ms);
    Err(match view.deliver_at_ms {
        None => (FailureKind::NotFound, "it has no delivery time".to_owned()),
        Some(_) if log.delays().is_cancelled(position) && edit.due_ms.is_some() => {
            (FailureKind::NotFound, "it is cancelled".to_owned())
        }
        Some(_) if due_ms <= now_ms => (FailureKind::NotFound, format!("it has been due since {}", iso_time(due_ms))),
        Some(_) if view.chunk.is_some() || view.num_messages > 1 => {
            (FailureKind::Precondition, "it is chunked or part of a batch".to_owned())
        }
        Some(original_ms) => return Ok(u64::try_from(original_ms).unwrap_or(0)),
    })
}
