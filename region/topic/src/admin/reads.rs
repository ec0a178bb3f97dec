//! Admin requests that read entries: each reads a little, then responds or reads again.
//!
//! The log may be trimmed and the subscription deleted during a read, so a query keeps positions and names and resolves both
//! again.

use crate::TopicEnv;
use crate::admin::digest::respond_digest;
use crate::admin::insight::respond_trace;
use crate::admin::{Admin, EntryQuery, find_subscription, no_such_subscription, respond_entry};
use crate::call::reply::{fail, reply};
use crate::clients::seek::reset_subscription;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests::{ReadResult, Requester};
use crate::subscriptions::Subscriptions;
use api::admin_command::{AdminReply, FailureKind, MessageIdView, StartAt};
use api::io::AdminId;
use base::{Position, SubscriptionName};
use managed::{AckSet, Cursor, Entry, IndexSearch, IndexStep, Read, ReadId};
use subscription::{MoveReply, analyze};
use wire::stored::StoredHead;

/// Limits of one read, after which the query yields.
const READ_ENTRIES: u32 = 1_000;
const READ_BYTES: u64 = 1 << 20;

impl Admin {
    pub(crate) fn find_index(&mut self, id: AdminId, index: u64, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if index >= path.log.state().next_index || path.log.chain().entries() == 0 {
            let reason = format!("Message not found for index {index} in topic {}", path.log.name());
            return fail(env.out, id, FailureKind::NotFound, reason);
        }
        self.search_index(id, IndexSearch::new(index), &[], path, env);
    }

    pub(crate) fn analyze(
        &mut self,
        id: AdminId,
        name: SubscriptionName,
        from: StartAt,
        entries_max: u64,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(cursor) = cursor_named(&name, &path.log, &path.subs) else {
            return no_such_subscription(id, &name, &path.log, env);
        };
        let first = path.log.chain().next(path.log.mark_delete_for(from).max(cursor.mark_delete()));
        let first = cursor.acked_through(first).map_or(first, Position::next);
        let entries = u32::try_from(entries_max).unwrap_or(u32::MAX).clamp(1, READ_ENTRIES);
        self.start_query(id, EntryQuery::Analysis(name), first, entries, path, env);
    }

    pub(crate) fn find_start_offset(
        &mut self,
        id: AdminId,
        name: SubscriptionName,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(sub) = path.subs.named(&name) else { return no_such_subscription(id, &name, &path.log, env) };
        match subscription::backlog::nth_unacked(sub.cursor(), 1, path.log.ledger()) {
            Some(first) => self.start_query(id, EntryQuery::StartOffset(name), first, 1, path, env),
            None => reply(env.out, id, AdminReply::Size(path.log.state().next_index)),
        }
    }

    pub(crate) fn handle_query_read(
        &mut self,
        read: ReadId,
        result: ReadResult,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let Some((id, query)) = self.pending.or_default().entry_queries.remove(&read) else { return };
        match result {
            Ok(entries) => self.resume_query(id, query, &entries, path, env),
            Err(error) => fail(env.out, id, FailureKind::Unavailable, error.to_string()),
        }
    }

    pub(crate) fn start_query(
        &mut self,
        id: AdminId,
        query: EntryQuery,
        from: Position,
        entries: u32,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        match path.log.read(Requester::Admin, env.now, from, entries, READ_BYTES) {
            Read::Ready(entries) => self.resume_query(id, query, &entries, path, env),
            Read::AtTail => self.resume_query(id, query, &[], path, env),
            Read::Pending(read) => drop(self.pending.or_default().entry_queries.insert(read, (id, query))),
            Read::Busy => fail(env.out, id, FailureKind::Unavailable, "the log is busy; try again"),
        }
    }

    fn resume_query(
        &mut self,
        id: AdminId,
        query: EntryQuery,
        entries: &[Entry],
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let first =
            entries.first().and_then(|entry| Some((entry.position, StoredHead::decode(&entry.data.head).ok()?)));
        match query {
            EntryQuery::Entry => respond_entry(id, entries.first(), env.out),
            EntryQuery::Digest(request) => respond_digest(id, *request, entries, &path.log, env),
            EntryQuery::Index(search) => match first {
                Some(_) => self.search_index(id, search, entries, path, env),
                None => fail_unreadable(id, &path.log, env),
            },
            EntryQuery::StartOffset(name) => match (cursor_named(&name, &path.log, &path.subs), first) {
                (Some(cursor), Some(first)) => reply(env.out, id, AdminReply::Size(first_unacked(cursor, &first))),
                (Some(_), None) => fail_unreadable(id, &path.log, env),
                (None, _) => no_such_subscription(id, &name, &path.log, env),
            },
            EntryQuery::ResetToOffset { name, offset } => {
                let Some((position, head)) = first else { return fail_unreadable(id, &path.log, env) };
                let passed = offset.saturating_sub(head.first_index()).try_into().unwrap_or(u32::MAX);
                self.start_query(id, EntryQuery::Reset { name, position, passed }, position, 1, path, env);
            }
            EntryQuery::Trace { position, index } => {
                respond_trace(
                    id,
                    position,
                    index,
                    entries.first().filter(|entry| entry.position == position),
                    path,
                    env,
                );
            }
            EntryQuery::Analysis(name) => {
                let Some(cursor) = cursor_named(&name, &path.log, &path.subs) else {
                    return no_such_subscription(id, &name, &path.log, env);
                };
                let mut analysis = analyze(cursor, entries);
                analysis.next = analysis.next.filter(|next| *next <= path.log.chain().last_confirmed());
                reply(env.out, id, AdminReply::Analysis(Box::new(analysis)));
            }
            EntryQuery::Reset { name, position, passed } => {
                let Some(sub) = find_subscription(id, &name, path, env) else { return };
                let (start, left) =
                    match first.filter(|(read, _)| *read == position && path.log.chain().contains(position)) {
                        Some((_, head)) if passed >= head.messages => (StartAt::After(position), None),
                        Some((_, head)) => (StartAt::Position(position), Some(unacked_after(head.messages, passed))),
                        None => (StartAt::Position(position), None),
                    };
                reset_subscription(sub, start, left, MoveReply::Admin(id), path, env);
            }
        }
    }

    fn search_index(
        &mut self,
        id: AdminId,
        mut search: IndexSearch,
        read: &[Entry],
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        match search.step(path.log.chain(), path.log.ledger().store().record(), read) {
            IndexStep::Read { from, entries } => {
                self.start_query(id, EntryQuery::Index(search), from, entries, path, env)
            }
            IndexStep::Found(position) => respond_position(id, position, &path.log, env),
            // The index is in a gap, or trimmed; a seek to this position starts at the next remaining message.
            IndexStep::Absent => {
                let chain = path.log.chain();
                let next = search.last_before(chain).map(|before| chain.next(before).min(chain.last_confirmed()));
                respond_position(id, next.unwrap_or(Position::EARLIEST), &path.log, env)
            }
        }
    }
}

pub(crate) fn respond_position(id: AdminId, position: Position, log: &TopicLog, env: &mut TopicEnv<'_>) {
    let view = MessageIdView { position, partition: log.partition(), batch_index: -1 };
    reply(env.out, id, AdminReply::MessageId(view));
}

fn fail_unreadable(id: AdminId, log: &TopicLog, env: &mut TopicEnv<'_>) {
    let reason = format!("an entry of topic {} could not be read; try again", log.name());
    fail(env.out, id, FailureKind::Unavailable, reason);
}

/// The first offset of an entry that is not acknowledged, or else the one after the entry.
fn first_unacked(cursor: &Cursor, (position, head): &(Position, StoredHead)) -> u64 {
    let passed = match cursor.batch_ack(*position) {
        _ if cursor.is_acked(*position) => head.messages,
        Some(left) => (0..head.messages).find(|index| left.is_unacked(*index)).unwrap_or(head.messages),
        None => 0,
    };
    head.first_index() + u64::from(passed)
}

fn cursor_named<'a>(name: &SubscriptionName, log: &'a TopicLog, subs: &Subscriptions) -> Option<&'a Cursor> {
    log.ledger().cursor(subs.named(name)?.cursor())
}

/// The ack set of a batch whose first `passed` messages are acknowledged.
fn unacked_after(messages: u32, passed: u32) -> AckSet {
    let mut left = AckSet::all_unacked(messages);
    (0..passed).for_each(|index| left.ack(index));
    left
}
