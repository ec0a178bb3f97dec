//! Admin operations on a topic's log and metadata record.
//!
//! **Out of scope**  Operations that read entries (`admin_reads`), truncation (`truncation`).

use crate::admin::{fail, reply};
use crate::{Topic, TopicEnv};
use api::admin_command::{AdminReply, FailureKind, StartAt};
use api::io::{AdminId, BrokerEffect};
use api::log_command::{CursorLayout, LedgerLayout, LogEnd, LogLayout, LogOp, PropertyChange};
use base::{Position, SubscriptionName};
use managed::{Cursor, CursorKind};
use std::ops::Range;

/// Maximum acknowledged ranges shown, over all cursors.
const RANGES_SHOWN_MAX: usize = 1_000;
/// The same limit for one page of a complete listing.
const PAGE_RANGES: usize = 20_000;
const ALL: Range<Position> = Position::EARLIEST..Position::LATEST;

impl Topic {
    pub(super) fn handle_log_op(&mut self, id: AdminId, op: LogOp, env: &mut TopicEnv<'_>) {
        match op {
            LogOp::Shape => {
                let ranges_max = RANGES_SHOWN_MAX / self.ledger.cursors().count().max(1);
                reply(env.out, id, AdminReply::Shape(Box::new(self.log_shape(ALL, ranges_max, 0))));
            }
            LogOp::WholeShape => {
                reply(env.out, id, AdminReply::Shape(Box::new(self.log_shape(ALL, usize::MAX, usize::MAX))))
            }
            LogOp::ShapePage(from) => {
                let listed =
                    || self.ledger.cursors().filter(|(_, cursor)| cursor.holes() > 0 && cursor.last_acked() >= from);
                let size = PAGE_RANGES / listed().count().max(1);
                let end = listed().map(|(_, cursor)| cursor.page_end(from, size)).min().unwrap_or(ALL.end);
                reply(env.out, id, AdminReply::Shape(Box::new(self.log_shape(from..end, usize::MAX, usize::MAX))));
            }
            LogOp::BytesFrom(start) => {
                reply(env.out, id, AdminReply::Size(self.ledger.bytes_after(self.mark_delete_for(start))));
            }
            LogOp::Examine { from, nth } => self.examine(id, from, nth, env),
            LogOp::FindIndex(index) => self.find_index(id, index, env),
            LogOp::Analyze { name, from, entries_max } => self.analyze(id, name, from, entries_max, env),
            LogOp::ExpireBefore { name, place } => self.expire_before(id, &name, place, env),
            LogOp::ResetInBatch { name, position, passed } => {
                self.reset_in_batch(id, name, cursors::decode_id(position).1, passed, env)
            }
            LogOp::Trim => {
                self.checkpoint_up_to(self.ledger.last_confirmed(), env);
                self.account.request_flush();
                self.ledger.trim_now(env.now, &mut self.ledger_fx);
                reply(env.out, id, AdminReply::Done);
            }
            LogOp::Truncate => self.truncate(id, env),
            LogOp::ChangeProperties(change) => self.change_properties(id, &change, env),
            LogOp::Dispatching(name) => self.respond_dispatch_state(id, &name, env),
            LogOp::Follow { id: asked, index } => self.trace_message(id, asked, index, env),
        }
    }

    /// The limits apply per cursor.
    fn log_shape(&self, page: Range<Position>, ranges_max: usize, batches_max: usize) -> LogLayout {
        let ledgers = self.ledger.ledgers().into_iter().map(|info| LedgerLayout {
            id: info.ledger,
            entries: info.entries,
            bytes: info.bytes,
            closed_ms: info.closed_ms,
        });
        let shape_of = |cursor: &Cursor| CursorLayout {
            mark_delete: cursor.mark_delete(),
            backlog: cursor.backlog_entries(&self.ledger),
            acked: cursor.acked_within(page.clone()).take(ranges_max).collect(),
            batches: cursor
                .batch_acks_within(page.clone())
                .take(batches_max)
                .map(|(at, left)| (at, left.to_wire()))
                .collect(),
        };
        let durable = self.ledger.cursors().filter(|(_, cursor)| cursor.kind() == CursorKind::Durable);
        LogLayout {
            created_ms: self.record.value.created_ms,
            properties: self.record.value.properties.clone(),
            terminated: self.terminated,
            trimmed: Some(self.ledger.trimmed_up_to()),
            ledgers: ledgers.collect(),
            cursor_ledger: self.ledger.cursor_ledger(),
            cursors: durable.map(|(_, cursor)| (cursor.name().to_owned(), shape_of(cursor))).collect(),
            next_page: (page.end < ALL.end).then_some(page.end),
        }
    }

    fn examine(&mut self, id: AdminId, from: LogEnd, nth: u64, env: &mut TopicEnv<'_>) {
        let entries = self.ledger.total_entries();
        let before = match from {
            LogEnd::Earliest => nth.min(entries).saturating_sub(1),
            LogEnd::Latest => entries.saturating_sub(nth.max(1)),
        };
        let Some(position) = self.ledger.position_at(self.ledger.first_position(), before) else {
            let reason = format!("Could not examine messages due to the total message is zero: {} is empty", self.name);
            return fail(env.out, id, FailureKind::Precondition, reason);
        };
        self.admin_entry(id, position, env);
    }

    fn expire_before(&mut self, id: AdminId, name: &SubscriptionName, place: StartAt, env: &mut TopicEnv<'_>) {
        let last = self.ledger.last_confirmed();
        let is_beyond = matches!(self.local_start(place), StartAt::After(position) if position > last);
        if (is_beyond || place == StartAt::Latest) && self.subs.by_name.contains_key(name) {
            let reason = format!(
                "Expire message by position not issued on topic {}: the id is after its last message, {last}; \
                 name one that exists, or clear the backlog",
                self.name
            );
            return fail(env.out, id, FailureKind::AlreadyExists, reason);
        }
        let up_to = self.mark_delete_for(place);
        self.on_sub(id, name, env, |sub, reply, sub_env| sub.expire_up_to(up_to, reply, sub_env));
    }

    fn change_properties(&mut self, id: AdminId, change: &PropertyChange, env: &mut TopicEnv<'_>) {
        match change.applied_to(self.record.value.properties.clone()) {
            Ok(properties) => self.record.value.properties = properties,
            Err(reason) => return fail(env.out, id, FailureKind::TooMany, reason),
        }
        let (change, request) = self.record.changed();
        if let Some((id, request)) = request {
            env.out.effect(BrokerEffect::Meta { id, request });
        }
        self.admin.record_waiters.push((change, id));
    }

    /// The record is durable up to `change`.
    pub(super) fn handle_properties_stored(&mut self, change: u64, env: &mut TopicEnv<'_>) {
        let Some(admin) = self.admin.if_used() else { return };
        for (_, id) in admin.record_waiters.extract_if(.., |(waits, _)| *waits <= change) {
            reply(env.out, id, AdminReply::Done);
        }
    }
}
