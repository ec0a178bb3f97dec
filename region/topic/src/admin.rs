//! Admin operations on a loaded topic.

pub(crate) mod ack_check;
mod copy_ack_check;
mod deletion;
mod digest;
mod insight;
mod log_ops;
mod offload;
mod reads;
mod termination;
mod truncation;

pub(crate) use truncation::TrimHolders;

use crate::TopicEnv;
use crate::admin::reads::respond_position;
use crate::admin::truncation::Truncation;
use crate::backlog::BacklogGuard;
use crate::call::reply::{fail, reply};
use crate::checkpoint::Checkpointing;
use crate::clients::seek::reset_subscription;
use crate::clients::unsubscribe::delete_subscription;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests::Requester;
use crate::subscriptions::Subscriptions;
use crate::subscriptions::time_search::{ExpiryTarget, SearchOutcome, SearchPurpose};
use api::admin_command::{AdminReply, FailureKind, Force, LocatedEntry, StartAt};
use api::io::AdminId;
use api::properties::is_own_property;
use base::lazy_box::LazyBox;
use base::{FixedMap, Mono, Position, SubscriptionName, untouched};
use context::outbox::Outbox;
use managed::{Entry, IndexSearch, Read, ReadId};
use meta_api::Write;
use parity::DigestRequest;
use std::collections::BTreeMap;
use subscription::MoveReply;
use subscription::env::SubId;
use wire::stored::StoredHead;

/// Runs the admin operations of a topic.
#[derive(Debug, Default)]
pub struct Admin {
    pending: LazyBox<AdminPending>,
}

/// Admin requests that wait for storage.
#[derive(Debug, Default)]
struct AdminPending {
    unloading: Vec<AdminId>,
    deleting: Vec<AdminId>,
    /// Set while the topic is deleted for inactivity: further writes for the transaction that deletes its record.
    inactive: Option<Vec<Write>>,
    /// The topic's metadata and the reachable replicas of its ledgers are deleted.
    is_deleted: bool,
    terminating: Vec<AdminId>,
    /// The record change that stores the termination; `None` until the last message is known.
    termination: Option<u64>,
    entry_queries: FixedMap<ReadId, (AdminId, EntryQuery)>,
    truncation: Option<Truncation>,
    /// Requests that wait for a record change, with its number.
    record_waiters: Vec<(u64, AdminId)>,
}

untouched!(AdminPending);

/// The purpose of a read.
#[derive(Debug)]
pub(crate) enum EntryQuery {
    Entry,
    Digest(Box<DigestRequest>),
    Index(IndexSearch),
    Analysis(SubscriptionName),
    Reset { name: SubscriptionName, position: Position, passed: u32 },
    Trace { position: Position, index: Option<u32> },
    StartOffset(SubscriptionName),
    ResetToOffset { name: SubscriptionName, offset: u64 },
}

impl Admin {
    pub(crate) fn expect_unload(&mut self, id: AdminId) {
        self.pending.or_default().unloading.push(id);
    }

    /// Whether the topic is being deleted for inactivity.
    pub fn is_deleting_inactive(&self) -> bool {
        self.pending.inactive.is_some()
    }

    /// Whether no request waits.
    pub(crate) fn is_idle(&self) -> bool {
        let AdminPending { unloading, deleting, terminating, entry_queries, truncation, record_waiters, .. } =
            &*self.pending;
        let waiting = unloading.len() + deleting.len() + terminating.len() + entry_queries.len() + record_waiters.len();
        waiting == 0 && truncation.is_none()
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.pending.truncation.as_ref().map(|truncation| truncation.due)
    }

    pub(crate) fn unloaded(&mut self, out: &mut Outbox) {
        for id in std::mem::take(&mut self.pending.or_default().unloading) {
            reply(out, id, AdminReply::Done);
        }
    }

    /// Fails all pending requests because the topic has ended.
    pub(crate) fn fail_all(&mut self, reason: &str, out: &mut Outbox) {
        let mut ids: Vec<AdminId> = self.pending.or_default().entry_queries.drain().map(|(_, (id, _))| id).collect();
        ids.extend(self.pending.or_default().truncation.take().map(|truncation| truncation.id));
        ids.extend(self.pending.or_default().record_waiters.drain(..).map(|(_, id)| id));
        ids.sort_unstable();
        ids.extend(std::mem::take(&mut self.pending.or_default().unloading));
        ids.extend(std::mem::take(&mut self.pending.or_default().deleting));
        ids.extend(std::mem::take(&mut self.pending.or_default().terminating));
        for id in ids {
            fail(out, id, FailureKind::Unavailable, reason);
        }
    }

    pub(crate) fn admin_peek(
        &mut self,
        id: AdminId,
        name: &SubscriptionName,
        nth: u64,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(sub) = path.subs.named(name) else { return no_such_subscription(id, name, &path.log, env) };
        match subscription::backlog::nth_unacked(sub.cursor(), nth, path.log.ledger()) {
            Some(position) => self.admin_entry(id, position, &mut path.log, env),
            None => {
                let reason =
                    format!("Message not found: subscription {name} has fewer than {nth} unacknowledged messages");
                fail(env.out, id, FailureKind::NotFound, reason);
            }
        }
    }

    pub(crate) fn admin_entry(&mut self, id: AdminId, position: Position, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if !log.chain().contains(position) {
            let reason = format!("Message not found: topic {} holds no entry {position}", log.name());
            return fail(env.out, id, FailureKind::NotFound, reason);
        }
        if let Some(reason) = log.hidden_reason(position) {
            return fail(env.out, id, FailureKind::NotFound, reason);
        }
        match log.read(Requester::Admin, env.now, position, 1, 1) {
            Read::Ready(entries) => respond_entry(id, entries.first(), env.out),
            Read::Pending(read) => {
                self.pending.or_default().entry_queries.insert(read, (id, EntryQuery::Entry));
            }
            Read::AtTail => fail(env.out, id, FailureKind::NotFound, format!("Message not found: {position}")),
            Read::Busy => fail(env.out, id, FailureKind::Unavailable, "the log is busy; try again"),
        }
    }
}

pub(crate) fn no_such_subscription(id: AdminId, name: &SubscriptionName, log: &TopicLog, env: &mut TopicEnv<'_>) {
    let reason = format!("Subscription {name} not found on topic {}", log.name());
    fail(env.out, id, FailureKind::NotFound, reason);
}

/// The id of a subscription; fails the request if it does not exist.
pub(crate) fn find_subscription(
    id: AdminId,
    name: &SubscriptionName,
    path: &DataPath,
    env: &mut TopicEnv<'_>,
) -> Option<SubId> {
    let sub = path.subs.by_name.get(name).copied();
    if sub.is_none() {
        no_such_subscription(id, name, &path.log, env);
    }
    sub
}

pub(crate) fn list_subscriptions(id: AdminId, subs: &Subscriptions, env: &mut TopicEnv<'_>) {
    let mut names: Vec<String> = subs.by_id.values().map(|sub| sub.name().to_string()).collect();
    names.sort_unstable();
    reply(env.out, id, AdminReply::Names(names));
}

pub(crate) fn admin_reset(
    id: AdminId,
    name: &SubscriptionName,
    to: StartAt,
    path: &mut DataPath,
    env: &mut TopicEnv<'_>,
) {
    let Some(sub) = find_subscription(id, name, path, env) else { return };
    reset_subscription(sub, to, None, MoveReply::Admin(id), path, env);
}

pub(crate) fn admin_first_at(id: AdminId, time_ms: u64, path: &mut DataPath, env: &mut TopicEnv<'_>) {
    if let Some((outcome, _)) = path.subs.search_time(time_ms, SearchPurpose::Report(id), &mut path.log, env) {
        respond_found(outcome, id, &path.log, env);
    }
}

pub(crate) fn on_sub(
    id: AdminId,
    name: &SubscriptionName,
    path: &mut DataPath,
    env: &mut TopicEnv<'_>,
    act: impl FnOnce(&mut subscription::Subscription, MoveReply, &mut subscription::env::Env<'_>),
) {
    let Some(sub) = find_subscription(id, name, path, env) else { return };
    path.with_sub(sub, env, |sub, sub_env| act(sub, MoveReply::Admin(id), sub_env));
}

/// Replaces a subscription's user properties and keeps the broker's own. The reply is sent once that is durable.
pub(crate) fn set_properties(
    id: SubId,
    properties: BTreeMap<String, String>,
    request: AdminId,
    path: &mut DataPath,
    env: &mut TopicEnv<'_>,
) {
    let cursor = path.subs.by_id.get(&id).and_then(|sub| path.log.ledger().cursor(sub.cursor()));
    if let Some(Err(text)) =
        cursor.map(|own| env.core.check_properties(env.now.mono, path.log.name(), own.properties(), &properties))
    {
        return fail(env.out, request, FailureKind::TooMany, text);
    }
    path.subs.edit_cursor_properties(id, MoveReply::Admin(request), &mut path.log, env, |all| {
        all.retain(|name, _| is_own_property(name));
        all.extend(properties.into_iter().filter(|(name, _)| !is_own_property(name)));
    });
    path.with_sub(id, env, |sub, sub_env| {
        sub.reload_filter(sub_env);
        sub.wake(sub_env);
    });
}

pub(crate) fn admin_unsubscribe(
    id: AdminId,
    name: &SubscriptionName,
    force: Force,
    path: &mut DataPath,
    checkpointing: &mut Checkpointing,
    env: &mut TopicEnv<'_>,
) {
    let Some(sub) = find_subscription(id, name, path, env) else { return };
    let connected = path.subs.by_id.get(&sub).is_some_and(|sub| sub.is_active());
    if connected && force == Force::No {
        let reason = format!("Subscription {name} has active connected consumers; close them or use force");
        return fail(env.out, id, FailureKind::Precondition, reason);
    }
    delete_subscription(sub, MoveReply::Admin(id), None, path, checkpointing, env);
}

pub(crate) fn admin_expire(
    id: AdminId,
    name: Option<SubscriptionName>,
    older_than_s: u64,
    path: &mut DataPath,
    backlog: &mut BacklogGuard,
    env: &mut TopicEnv<'_>,
) {
    let DataPath { log, subs, .. } = path;
    let sub = match &name {
        None => None,
        Some(name) => match subs.by_name.get(name) {
            Some(sub) => Some(*sub),
            None => return no_such_subscription(id, name, log, env),
        },
    };
    let target = env.now.wall_ms.saturating_sub(older_than_s.saturating_mul(1000));
    backlog.expire_stored_before(target, ExpiryTarget { sub, reply: MoveReply::Admin(id) }, log, subs, env);
}

/// Responds to an admin request for the first message at a given time.
pub(crate) fn respond_found(outcome: SearchOutcome, id: AdminId, log: &TopicLog, env: &mut TopicEnv<'_>) {
    let last = log.chain().last_confirmed();
    let after_last = if last == Position::EARLIEST { last } else { last.next() };
    match outcome {
        Ok(found) => respond_position(id, found.unwrap_or(after_last), log, env),
        Err(text) => fail(env.out, id, FailureKind::Unavailable, text),
    }
}

fn respond_entry(id: AdminId, entry: Option<&Entry>, out: &mut Outbox) {
    let Some(entry) = entry else { return fail(out, id, FailureKind::NotFound, "Message not found") };
    match StoredHead::decode(&entry.data.head) {
        Ok(head) => {
            let found =
                LocatedEntry { position: entry.position, head, body: entry::to_pulsar(&entry.data).into_owned() };
            reply(out, id, AdminReply::Entry(Box::new(found)));
        }
        Err(error) => fail(out, id, FailureKind::Internal, format!("entry {}: {error}", entry.position)),
    }
}
