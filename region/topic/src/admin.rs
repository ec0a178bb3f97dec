//! Admin operations on a loaded topic.

use crate::admin_reads::EntryQuery;
use crate::backlog::ExpiryTarget;
use crate::compaction::COMPACTION_CURSOR;
use crate::digest::DigestReads;
use crate::time_search::SearchPurpose;
use crate::truncation::Truncation;
use crate::{Topic, TopicEnv};
use api::admin_command::{AdminFailure, AdminReply, FailureKind, Force, LocatedEntry, MessageIdView, TopicOp};
use api::event::{ClientEvent, ErrorCode};
use api::io::{AdminId, BrokerEffect};
use api::properties::is_own_property;
use base::{FixedMap, Position, SubscriptionName};
use context::outbox::Outbox;
use managed::{Cursor, CursorError, DeleteError, Entry, Read, ReadError, ReadId};
use meta_api::Write;
use std::collections::BTreeMap;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription, respond_unsubscribe};
use wire::stored::StoredHead;

/// Admin requests that wait for storage.
#[derive(Debug, Default)]
pub struct AdminPending {
    reads: FixedMap<ReadId, AdminId>,
    oldest: Option<ReadId>,
    cursors: FixedMap<u64, MoveReply>,
    unloading: Vec<AdminId>,
    deleting: Vec<AdminId>,
    /// Set while the topic is deleted for inactivity: further writes for the transaction that deletes its record.
    pub inactive: Option<Vec<Write>>,
    terminating: Vec<AdminId>,
    /// The record change that stores the termination; `None` until the last message is known.
    termination: Option<u64>,
    pub(super) digests: DigestReads,
    pub(super) entry_queries: FixedMap<ReadId, (AdminId, EntryQuery)>,
    pub(super) truncation: Option<Truncation>,
    /// Requests that wait for a record change, with its number.
    pub(super) record_waiters: Vec<(u64, AdminId)>,
}

pub fn reply(out: &mut Outbox, id: AdminId, reply: AdminReply) {
    out.effect(BrokerEffect::Admin { id, reply });
}

pub fn fail(out: &mut Outbox, id: AdminId, kind: FailureKind, reason: impl Into<String>) {
    reply(out, id, AdminReply::Failed(AdminFailure::new(kind, reason)));
}

/// Responds to the requester of a cursor move or deletion.
pub fn respond_move(to: MoveReply, result: Result<(), String>, out: &mut Outbox) {
    match (to, result) {
        (MoveReply::Ignore, _) => (),
        (MoveReply::Client { conn, request_id }, Ok(())) => out.emit(conn, ClientEvent::Success { request_id }),
        (MoveReply::Client { conn, request_id }, Err(text)) => {
            out.reject(conn, request_id, (ErrorCode::Failed, text));
        }
        (MoveReply::Unsubscribe { key, request_id }, result) => respond_unsubscribe(key, request_id, result.err(), out),
        (MoveReply::Admin(id), Ok(())) => reply(out, id, AdminReply::Done),
        (MoveReply::Admin(id), Err(text)) => fail(out, id, FailureKind::Unavailable, text),
    }
}

impl AdminPending {
    pub(crate) fn expect_oldest(&mut self, read: ReadId) {
        self.oldest = Some(read);
    }

    pub(crate) fn expect_cursor(&mut self, ctx: u64, reply: MoveReply) {
        self.cursors.insert(ctx, reply);
    }

    /// Responds to the request that waits for this cursor operation; false if there is none.
    pub(crate) fn cursor_done(&mut self, ctx: u64, result: &Result<(), CursorError>, out: &mut Outbox) -> bool {
        let Some(reply) = self.cursors.remove(&ctx) else { return false };
        respond_move(reply, result.clone().map_err(|error| error.to_string()), out);
        true
    }

    pub(crate) fn unloaded(&mut self, out: &mut Outbox) {
        for id in std::mem::take(&mut self.unloading) {
            reply(out, id, AdminReply::Done);
        }
    }

    /// Fails all pending requests because the topic has ended.
    pub(crate) fn fail_all(&mut self, reason: &str, out: &mut Outbox) {
        let mut ids: Vec<AdminId> = self.reads.drain().map(|(_, id)| id).collect();
        ids.extend(self.digests.drain().map(|(_, (id, _))| id));
        ids.extend(self.entry_queries.drain().map(|(_, (id, _))| id));
        ids.extend(self.truncation.take().map(|truncation| truncation.id));
        ids.extend(self.record_waiters.drain(..).map(|(_, id)| id));
        ids.sort_unstable();
        ids.extend(std::mem::take(&mut self.unloading));
        ids.extend(std::mem::take(&mut self.deleting));
        ids.extend(std::mem::take(&mut self.terminating));
        for id in ids {
            fail(out, id, FailureKind::Unavailable, reason);
        }
        let mut cursors: Vec<(u64, MoveReply)> = self.cursors.drain().collect();
        cursors.sort_unstable_by_key(|(ctx, _)| *ctx);
        for (_, to) in cursors {
            respond_move(to, Err(reason.to_owned()), out);
        }
    }
}

impl Topic {
    pub(crate) fn handle_admin(&mut self, id: AdminId, op: TopicOp, env: &mut TopicEnv<'_>) {
        match op {
            TopicOp::Create { .. } => {
                fail(env.out, id, FailureKind::AlreadyExists, format!("topic {} exists already", self.name));
            }
            TopicOp::Delete { force } => self.admin_delete(id, force, env),
            TopicOp::Unload => {
                self.admin.unloading.push(id);
                self.begin_close(env);
            }
            TopicOp::Stats => self.admin_stats(id, None, env),
            TopicOp::DatedStats(dated) => self.admin_stats(id, Some(dated), env),
            TopicOp::InternalStats => self.admin_internal_stats(id, env),
            TopicOp::Subscriptions => {
                let mut names: Vec<String> = self.subs.by_id.values().map(|sub| sub.name().to_string()).collect();
                names.sort_unstable();
                reply(env.out, id, AdminReply::Names(names));
            }
            TopicOp::CreateSubscription { name, start, properties } => {
                self.admin_create_subscription(id, name, start, properties, env);
            }
            TopicOp::DeleteSubscription { name, .. } if name.as_str() == COMPACTION_CURSOR => {
                self.delete_compaction(id, env)
            }
            TopicOp::DeleteSubscription { name, force } => self.admin_unsubscribe(id, &name, force, env),
            TopicOp::SkipAll { name } => {
                let last = self.ledger.last_confirmed();
                self.on_sub(id, &name, env, |sub, reply, e| sub.mark_delete_to(last, reply, e));
            }
            TopicOp::Skip { name, entries } => self.on_sub(id, &name, env, |sub, reply, e| sub.skip(entries, reply, e)),
            TopicOp::Expire { name, older_than_s } => self.admin_expire(id, name, older_than_s, env),
            TopicOp::Reset { name, to } => match self.subs.by_name.get(&name).copied() {
                Some(sub) => self.reset_subscription(sub, to, None, MoveReply::Admin(id), env),
                None => self.no_such_subscription(id, &name, env),
            },
            TopicOp::SetSubscriptionProperties { name, properties } => match self.subs.by_name.get(&name).copied() {
                Some(sub) => self.set_properties(sub, properties, MoveReply::Admin(id), env),
                None => self.no_such_subscription(id, &name, env),
            },
            TopicOp::SetReplicated { name, on } => match self.subs.by_name.get(&name).copied() {
                Some(sub) => self.set_replicated(sub, on, MoveReply::Admin(id), env),
                None => self.no_such_subscription(id, &name, env),
            },
            TopicOp::Peek { name, nth } => self.admin_peek(id, &name, nth, env),
            TopicOp::Entry { position } => self.admin_entry(id, self.local_position(position), env),
            TopicOp::FirstAt { publish_time_ms } => self.search_time(publish_time_ms, SearchPurpose::Report(id), env),
            TopicOp::LastMessageId => {
                let last = self.last_message_id();
                reply(env.out, id, AdminReply::MessageId(last));
            }
            TopicOp::Log(op) => self.handle_log_op(id, op, env),
            TopicOp::Digest(request) => self.admin_digest(id, request, env),
            TopicOp::Acked(request) => self.admin_ack_check(id, &request, env),
            TopicOp::Drain => reply(env.out, id, AdminReply::Drain(Box::new(self.drain_status(env)))),
            TopicOp::Heard => reply(env.out, id, AdminReply::Heard(self.origin_watermarks(env))),
            TopicOp::Terminate => self.admin_terminate(id, env),
            TopicOp::Compact => self.admin_compact(id, env),
            TopicOp::Compaction => reply(env.out, id, AdminReply::Compaction(self.compaction.status())),
        }
    }

    pub(crate) fn last_message_id(&self) -> MessageIdView {
        let partition = self.partition();
        match self.last_entry() {
            Some(last) => MessageIdView { position: last.position, partition, batch_index: last.batch_index },
            None => MessageIdView { position: Position::EARLIEST, partition, batch_index: -1 },
        }
    }

    pub(super) fn no_such_subscription(&self, id: AdminId, name: &SubscriptionName, env: &mut TopicEnv<'_>) {
        let reason = format!("Subscription {name} not found on topic {}", self.name);
        fail(env.out, id, FailureKind::NotFound, reason);
    }

    pub(super) fn on_sub(
        &mut self,
        id: AdminId,
        name: &SubscriptionName,
        env: &mut TopicEnv<'_>,
        act: impl FnOnce(&mut subscription::Subscription, MoveReply, &mut subscription::env::Env<'_>),
    ) {
        let Some(sub) = self.subs.by_name.get(name).copied() else { return self.no_such_subscription(id, name, env) };
        self.with_sub(sub, env, |sub, sub_env| act(sub, MoveReply::Admin(id), sub_env));
    }

    /// Replaces a subscription's user properties and keeps the broker's own. The reply is sent once that is durable.
    fn set_properties(
        &mut self,
        id: SubId,
        properties: BTreeMap<String, String>,
        reply: MoveReply,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(cursor) = self.subs.by_id.get(&id).map(Subscription::cursor) else { return };
        let mut all = self.ledger.cursor(cursor).map(Cursor::properties).cloned().unwrap_or_default();
        all.retain(|name, _| is_own_property(name));
        all.extend(properties.into_iter().filter(|(name, _)| !is_own_property(name)));
        let ctx = self.requests.context(SubId(0));
        self.admin.expect_cursor(ctx, reply);
        self.ledger.set_cursor_properties(env.now, cursor, all, ctx, &mut self.ledger_fx);
        self.with_sub(id, env, |sub, sub_env| {
            sub.reload_filter(sub_env);
            sub.wake(sub_env);
        });
    }

    fn admin_unsubscribe(&mut self, id: AdminId, name: &SubscriptionName, force: Force, env: &mut TopicEnv<'_>) {
        let Some(sub) = self.subs.by_name.get(name).copied() else { return self.no_such_subscription(id, name, env) };
        let connected = self.subs.by_id.get(&sub).is_some_and(|sub| sub.consumer_count() > 0);
        if connected && force == Force::No {
            let reason = format!("Subscription {name} has active connected consumers; close them or use force");
            return fail(env.out, id, FailureKind::Precondition, reason);
        }
        self.delete_subscription(sub, MoveReply::Admin(id), None, env);
    }

    fn admin_expire(&mut self, id: AdminId, name: Option<SubscriptionName>, older_than_s: u64, env: &mut TopicEnv<'_>) {
        let sub = match &name {
            None => None,
            Some(name) => match self.subs.by_name.get(name) {
                Some(sub) => Some(*sub),
                None => return self.no_such_subscription(id, name, env),
            },
        };
        let target = env.now.wall_ms.saturating_sub(older_than_s.saturating_mul(1000));
        self.search_time(target, SearchPurpose::Expire(ExpiryTarget { sub, reply: MoveReply::Admin(id) }), env);
    }

    fn admin_peek(&mut self, id: AdminId, name: &SubscriptionName, nth: u64, env: &mut TopicEnv<'_>) {
        let Some(sub) = self.subs.named(name) else { return self.no_such_subscription(id, name, env) };
        match sub.nth_unacked(nth, &self.ledger) {
            Some(position) => self.admin_entry(id, position, env),
            None => {
                let reason =
                    format!("Message not found: subscription {name} has fewer than {nth} unacknowledged messages");
                fail(env.out, id, FailureKind::NotFound, reason);
            }
        }
    }

    pub(super) fn admin_entry(&mut self, id: AdminId, position: Position, env: &mut TopicEnv<'_>) {
        if !self.ledger.contains(position) {
            let reason = format!("Message not found: topic {} holds no entry {position}", self.name);
            return fail(env.out, id, FailureKind::NotFound, reason);
        }
        match self.ledger.read(env.now, position, 1, 1, &mut self.ledger_fx) {
            Read::Ready(entries) => respond_entry(id, entries.into_iter().next(), env.out),
            Read::Pending(read) => {
                self.admin.reads.insert(read, id);
            }
            Read::AtTail => fail(env.out, id, FailureKind::NotFound, format!("Message not found: {position}")),
            Read::Busy => fail(env.out, id, FailureKind::Unavailable, "the log is busy; try again"),
        }
    }

    /// Handles a read for an admin request or the backlog check; false if neither started it.
    pub(crate) fn handle_admin_read(
        &mut self,
        read: ReadId,
        result: &mut Option<Result<Vec<Entry>, ReadError>>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if self.admin.oldest == Some(read) {
            self.admin.oldest = None;
            if let Some(Ok(entries)) = result.take() {
                self.record_oldest(&entries);
            }
            return true;
        }
        let Some(id) = self.admin.if_used().and_then(|admin| admin.reads.remove(&read)) else { return false };
        match result.take() {
            Some(Ok(entries)) => respond_entry(id, entries.into_iter().next(), env.out),
            Some(Err(error)) => fail(env.out, id, FailureKind::Unavailable, error.to_string()),
            None => (),
        }
        true
    }

    /// Responds to an admin request for the first message at a given time.
    pub(crate) fn respond_found(
        &mut self,
        outcome: Result<Option<Position>, String>,
        id: AdminId,
        env: &mut TopicEnv<'_>,
    ) {
        let last = self.ledger.last_confirmed();
        let after_last = if last == Position::EARLIEST { last } else { last.next() };
        match outcome {
            Ok(found) => self.respond_position(id, found.unwrap_or(after_last), env),
            Err(text) => fail(env.out, id, FailureKind::Unavailable, text),
        }
    }

    fn admin_terminate(&mut self, id: AdminId, env: &mut TopicEnv<'_>) {
        if self.terminated.is_some() && self.admin.terminating.is_empty() {
            let last = self.last_message_id();
            return reply(env.out, id, AdminReply::MessageId(last));
        }
        self.terminated = self.terminated.or_else(|| Some(self.ledger.last_confirmed()));
        self.admin.terminating.push(id);
        self.settle_termination(env);
    }

    /// Stores the termination once the last message accepted before it is durable.
    pub(crate) fn settle_termination(&mut self, env: &mut TopicEnv<'_>) {
        let is_written = self.admin.terminating.is_empty() || self.admin.termination.is_some();
        if is_written || self.publishing.unanswered() > 0 {
            return;
        }
        // Producers get the error when they reconnect: some clients do not understand it as a send error.
        self.disconnect_producers(env);
        self.terminated = Some(self.ledger.last_confirmed());
        self.record.value.terminated = self.terminated;
        let (change, request) = self.record.changed();
        if let Some((id, request)) = request {
            env.out.effect(BrokerEffect::Meta { id, request });
        }
        self.admin.termination = Some(change);
    }

    /// Whether a restart would find the topic terminated.
    pub(crate) fn is_terminated_durably(&self) -> bool {
        self.terminated.is_some() && self.admin.terminating.is_empty()
    }

    /// The record is durable up to `change`.
    pub(crate) fn handle_terminated_stored(&mut self, change: u64, env: &mut TopicEnv<'_>) {
        if self.admin.termination.is_none_or(|waits| waits > change) {
            return;
        }
        self.admin.termination = None;
        let last = self.last_message_id();
        for id in std::mem::take(&mut self.admin.terminating) {
            reply(env.out, id, AdminReply::MessageId(last));
        }
        let subs: Vec<SubId> = self.subs.by_id.keys().copied().collect();
        for sub in subs {
            self.with_sub(sub, env, |sub, sub_env| sub.handle_terminated(sub_env));
        }
        super::replicas::report_state(self, |_| true, env.out);
    }

    fn admin_delete(&mut self, id: AdminId, force: Force, env: &mut TopicEnv<'_>) {
        let connected = self.subs.by_id.values().any(|sub| sub.consumer_count() > 0);
        if force == Force::No && (!self.producers.is_empty() || connected) {
            let reason = format!("Topic {} has active producers/subscriptions; close them or use force", self.name);
            return fail(env.out, id, FailureKind::Precondition, reason);
        }
        if force == Force::No
            && let Some(link) = self.lags(env.now).into_iter().find(|link| link.lag.messages > 0)
        {
            let failure = AdminFailure::not_replicated(&self.name, link.region.as_str(), link.lag.messages);
            return reply(env.out, id, AdminReply::Failed(failure));
        }
        self.disconnect_all(env);
        self.links.stop("the topic is deleted", env.out);
        self.admin.deleting.push(id);
        self.delete_when_counted(env);
    }

    /// The log is deleted; next are the topic's record and the metadata that only this topic uses.
    pub(crate) fn handle_log_deleted(&mut self, result: Result<(), DeleteError>, env: &mut TopicEnv<'_>) {
        if let Err(error) = result {
            return self.abort(format!("the log could not be deleted: {error}"), env);
        }
        // The tombstone comes first, so that no reader sees the topic deleted without it.
        let mut more = env.core.tombstone_topic(env.now, &self.name, None);
        // A partitioned topic of the same name keeps the policies.
        if env.core.directory.partitions(&self.name).is_none() {
            more.push(Write::Delete { key: tenancy::keys::topic_policies_key(&self.name) });
        }
        let mut writes = self.admin.inactive.clone().unwrap_or(more);
        writes.extend(self.mark_deletion());
        let (id, request) = self.record.delete(self.ledger.create_txn(), writes);
        env.out.effect(BrokerEffect::Meta { id, request });
    }

    pub fn handle_record_deleted(&mut self, env: &mut TopicEnv<'_>) {
        if self.admin.inactive.is_some() && env.core.directory.has_topic(&self.name) {
            return; // `upkeep::inactive` I1
        }
        if let Some(claim) = self.record.value.id_claim.take() {
            env.out
                .notify(context::outbox::TopicEvent::ClaimedTopicDeleted { topic: self.name.clone(), claim: *claim });
        }
        for id in std::mem::take(&mut self.admin.deleting) {
            reply(env.out, id, AdminReply::Done);
        }
        self.end(ErrorCode::TopicNotFound, format!("topic {} was deleted", self.name), env);
    }
}

fn respond_entry(id: AdminId, entry: Option<Entry>, out: &mut Outbox) {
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
