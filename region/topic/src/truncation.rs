//! Topic truncation: deletes all messages regardless of retention, and keeps the topic, its subscriptions and its clients.
//!
//! **States**  roll the newest ledger over → subscriptions, compaction and checkpoint pass its end → the ledgers are deleted.
//! Progress is polled every [`POLL_INTERVAL`], which keeps truncation out of the message path.
//!
//! **Invariants**
//! - I1  link cursors are never moved: entries that another region lacks are kept.
//! - I2  success is reported only once the deletion of the ledgers is durable.

use crate::admin::{fail, reply};
use crate::links::CURSOR_PREFIX;
use crate::{Topic, TopicEnv};
use api::admin_command::{AdminReply, CompactionStatus, FailureKind};
use api::io::AdminId;
use base::{Mono, Position, RegionName};
use std::time::Duration;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription};

const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Shorter than the timeout of a request forwarded between nodes.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(8);

/// A truncation in progress.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Truncation {
    pub id: AdminId,
    /// The last entry at the start. Entries that were in flight to the same ledger are deleted too.
    last: Position,
    pub due: Mono,
    until: Mono,
}

impl Topic {
    pub(super) fn truncate(&mut self, id: AdminId, env: &mut TopicEnv<'_>) {
        let last = self.ledger.last_confirmed();
        if self.admin.truncation.is_some() || self.compaction.status() == CompactionStatus::Running {
            let reason = format!("topic {} is being truncated or compacted; try again when that is done", self.name);
            return fail(env.out, id, FailureKind::AlreadyExists, reason);
        }
        if let Some(region) = self.regions_behind(last).find(|region| !env.core.is_region_up(region)) {
            let reason = format!(
                "topic {} is not truncated: region {region} lacks messages of it and is not connected; wait for it, or \
                 take it out of the replication clusters",
                self.name
            );
            return fail(env.out, id, FailureKind::Precondition, reason); // I1
        }
        self.ledger.roll_over(env.now, &mut self.ledger_fx);
        self.advance_truncation(Truncation { id, last, due: env.now.mono, until: env.now.mono + TIMEOUT }, env);
    }

    pub(super) fn on_truncation_deadline(&mut self, env: &mut TopicEnv<'_>) {
        let due = self.admin.if_used().and_then(|admin| admin.truncation.take_if(|one| one.due <= env.now.mono));
        if let Some(truncation) = due {
            self.advance_truncation(truncation, env);
        }
    }

    fn advance_truncation(&mut self, truncation: Truncation, env: &mut TopicEnv<'_>) {
        let Truncation { id, last, until, .. } = truncation;
        if self.ledger.trimmed_up_to() >= last {
            self.account.request_flush();
            return reply(env.out, id, AdminReply::Done); // I2
        }
        let end = self.ledger.end_of_closed(last.ledger);
        if env.now.mono >= until {
            let cause = match self.regions_behind(end.unwrap_or(last)).next() {
                Some(region) => format!("region {region} still lacks them"),
                None => "the storage is slow".to_owned(),
            };
            let reason = format!(
                "topic {} still holds messages, which its subscriptions may have skipped: {cause}; truncate it again",
                self.name
            );
            return fail(env.out, id, FailureKind::Unavailable, reason);
        }
        if let Some(end) = end {
            self.advance_all_to(end, env);
            self.ledger.trim_despite_retention(env.now, end, &mut self.ledger_fx);
        }
        self.admin.truncation = Some(Truncation { due: env.now.mono + POLL_INTERVAL, ..truncation });
    }

    /// Advances everything that prevents trimming, except links (I1).
    fn advance_all_to(&mut self, end: Position, env: &mut TopicEnv<'_>) {
        let is_behind = |id| self.ledger.cursor(id).is_some_and(|cursor| cursor.mark_delete() < end);
        let behind = self.subs.by_id.values().filter(|sub| is_behind(sub.cursor()));
        let subs: Vec<SubId> = behind.map(Subscription::id).collect();
        if let Some(cursor) = self.compaction.cursor().filter(|id| is_behind(*id)) {
            let ctx = self.requests.context(SubId(0));
            self.ledger.ack_up_to(env.now, cursor, end, None, ctx, &mut self.ledger_fx);
        }
        for sub in subs {
            self.with_sub(sub, env, |sub, sub_env| sub.mark_delete_to(end, MoveReply::Ignore, sub_env));
        }
        self.checkpoint_up_to(end, env);
        self.account.request_flush();
    }

    /// The regions whose links have not passed a position.
    fn regions_behind(&self, position: Position) -> impl Iterator<Item = RegionName> + '_ {
        let behind = self.ledger.cursors().filter(move |(_, cursor)| cursor.mark_delete() < position);
        behind.filter_map(|(_, cursor)| RegionName::parse(cursor.name().strip_prefix(CURSOR_PREFIX)?).ok())
    }
}
