//! Admin requests that read entries: each reads a little, then responds or reads again.
//!
//! The log may be trimmed and the subscription deleted during a read, so a query keeps positions and names and resolves both
//! again.

use crate::admin::{fail, reply};
use crate::{Topic, TopicEnv};
use api::admin_command::{AdminReply, FailureKind, MessageIdView, StartAt};
use api::io::AdminId;
use base::{Position, SubscriptionName};
use managed::{AckSet, Cursor, Entry, IndexSearch, IndexStep, Read, ReadError, ReadId};
use subscription::{MoveReply, analyze};
use wire::stored::StoredHead;

/// Limits of one read, after which the query yields.
const READ_ENTRIES: u32 = 1_000;
const READ_BYTES: u64 = 1 << 20;

/// The purpose of a read.
#[derive(Debug)]
pub(crate) enum EntryQuery {
    Index(IndexSearch),
    Analysis(SubscriptionName),
    Reset { name: SubscriptionName, position: Position, passed: u32 },
    Trace { position: Position, index: Option<u32> },
}

impl Topic {
    pub(super) fn find_index(&mut self, id: AdminId, index: u64, env: &mut TopicEnv<'_>) {
        if index >= self.log.next_index || self.ledger.total_entries() == 0 {
            let reason = format!("Message not found for index {index} in topic {}", self.name);
            return fail(env.out, id, FailureKind::NotFound, reason);
        }
        self.search_index(id, IndexSearch::new(index), &[], env);
    }

    pub(super) fn analyze(
        &mut self,
        id: AdminId,
        name: SubscriptionName,
        from: StartAt,
        entries_max: u64,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(cursor) = self.cursor_named(&name) else { return self.no_such_subscription(id, &name, env) };
        let first = self.ledger.next_position(self.mark_delete_for(from).max(cursor.mark_delete()));
        let first = cursor.acked_through(first).map_or(first, Position::next);
        let entries = u32::try_from(entries_max).unwrap_or(u32::MAX).clamp(1, READ_ENTRIES);
        self.start_query(id, EntryQuery::Analysis(name), first, entries, env);
    }

    pub(super) fn reset_in_batch(
        &mut self,
        id: AdminId,
        name: SubscriptionName,
        position: Position,
        passed: u32,
        env: &mut TopicEnv<'_>,
    ) {
        self.start_query(id, EntryQuery::Reset { name, position, passed }, position, 1, env);
    }

    /// Handles a completed read; false if no query started it.
    pub(super) fn handle_query_read(
        &mut self,
        read: ReadId,
        result: &mut Option<Result<Vec<Entry>, ReadError>>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let waiting = self.admin.if_used().and_then(|admin| admin.entry_queries.remove(&read));
        let Some((id, query)) = waiting else { return false };
        match result.take() {
            Some(Ok(entries)) => self.resume_query(id, query, &entries, env),
            Some(Err(error)) => fail(env.out, id, FailureKind::Unavailable, error.to_string()),
            None => (),
        }
        true
    }

    pub(super) fn start_query(
        &mut self,
        id: AdminId,
        query: EntryQuery,
        from: Position,
        entries: u32,
        env: &mut TopicEnv<'_>,
    ) {
        match self.ledger.read(env.now, from, entries, READ_BYTES, &mut self.ledger_fx) {
            Read::Ready(entries) => self.resume_query(id, query, &entries, env),
            Read::AtTail => self.resume_query(id, query, &[], env),
            Read::Pending(read) => drop(self.admin.entry_queries.insert(read, (id, query))),
            Read::Busy => fail(env.out, id, FailureKind::Unavailable, "the log is busy; try again"),
        }
    }

    fn resume_query(&mut self, id: AdminId, query: EntryQuery, entries: &[Entry], env: &mut TopicEnv<'_>) {
        let first =
            entries.first().and_then(|entry| Some((entry.position, StoredHead::decode(&entry.data.head).ok()?)));
        match query {
            EntryQuery::Index(search) => match first {
                Some(_) => self.search_index(id, search, entries, env),
                None => {
                    let reason = format!("an entry of topic {} could not be read; try again", self.name);
                    fail(env.out, id, FailureKind::Unavailable, reason);
                }
            },
            EntryQuery::Trace { position, index } => {
                self.respond_trace(
                    id,
                    position,
                    index,
                    entries.first().filter(|entry| entry.position == position),
                    env,
                );
            }
            EntryQuery::Analysis(name) => {
                let Some(cursor) = self.cursor_named(&name) else { return self.no_such_subscription(id, &name, env) };
                let mut analysis = analyze(cursor, entries);
                analysis.next = analysis.next.filter(|next| *next <= self.ledger.last_confirmed());
                reply(env.out, id, AdminReply::Analysis(Box::new(analysis)));
            }
            EntryQuery::Reset { name, position, passed } => {
                let Some(&sub) = self.subs.by_name.get(&name) else { return self.no_such_subscription(id, &name, env) };
                let (start, left) = match first.filter(|(read, _)| *read == position && self.ledger.contains(position))
                {
                    Some((_, head)) if passed >= head.messages => (StartAt::After(position), None),
                    Some((_, head)) => (StartAt::Position(position), Some(unacked_after(head.messages, passed))),
                    None => (StartAt::Position(position), None),
                };
                self.reset_subscription(sub, start, left, MoveReply::Admin(id), env);
            }
        }
    }

    fn search_index(&mut self, id: AdminId, mut search: IndexSearch, read: &[Entry], env: &mut TopicEnv<'_>) {
        match self.ledger.find_index(&mut search, read) {
            IndexStep::Read { from, entries } => self.start_query(id, EntryQuery::Index(search), from, entries, env),
            IndexStep::Found(position) => self.respond_position(id, position, env),
            // The message was trimmed; a seek to this position starts at the oldest remaining one.
            IndexStep::Absent => self.respond_position(id, Position::EARLIEST, env),
        }
    }

    pub(super) fn respond_position(&self, id: AdminId, position: Position, env: &mut TopicEnv<'_>) {
        let view = MessageIdView { position, partition: self.partition(), batch_index: -1 };
        reply(env.out, id, AdminReply::MessageId(view));
    }

    fn cursor_named(&self, name: &SubscriptionName) -> Option<&Cursor> {
        self.ledger.cursor(self.subs.by_id.get(self.subs.by_name.get(name)?)?.cursor())
    }
}

/// The ack set of a batch whose first `passed` messages are acknowledged.
fn unacked_after(messages: u32, passed: u32) -> AckSet {
    let mut left = AckSet::all_unacked(messages);
    (0..passed).for_each(|index| left.ack(index));
    left
}
