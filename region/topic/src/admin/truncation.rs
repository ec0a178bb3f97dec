//! Topic truncation: deletes all messages regardless of retention, and keeps the topic, its subscriptions and its clients.
//!
//! **States**  roll the newest ledger over → subscriptions, compaction and checkpoint pass its end → the ledgers are deleted.
//! Progress is polled every [`POLL_INTERVAL`], which keeps truncation out of the message path.
//!
//! **Invariants**
//! - I1  link cursors are never moved: entries that another region lacks are kept.
//! - I2  success is reported only once the deletion of the ledgers is durable.
//! - I3  a truncation that follows the primary region deletes no ledger or compacted log that has a later entry.

use crate::TopicEnv;
use crate::accounting::account::Account;
use crate::admin::Admin;
use crate::call::reply::{fail, reply};
use crate::checkpoint::Checkpointing;
use crate::compaction::Compaction;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::replication::links::CURSOR_PREFIX;
use crate::replication::links::replicas::raise;
use api::admin_command::{AdminReply, FailureKind};
use api::io::AdminId;
use base::{Mono, Position, RegionName};
use std::time::Duration;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription};

const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Shorter than the timeout of a request forwarded between nodes.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(8);

/// A truncation in progress.
#[derive(Clone, Debug)]
pub(crate) struct Truncation {
    pub id: AdminId,
    /// The last entry at the start. Entries that were in flight to the same ledger are deleted too.
    last: Position,
    pub due: Mono,
    until: Mono,
    /// It follows the primary region, and must end exactly at `last` (I3).
    is_exact: bool,
    /// The origin positions of the last deleted entries, for other regions; empty until the end is known.
    floors: Vec<Position>,
}

/// The components outside the data path that hold back trimming.
pub(crate) struct TrimHolders<'a> {
    pub compaction: &'a mut Compaction,
    pub account: &'a mut Account,
    pub checkpointing: &'a mut Checkpointing,
}

impl Admin {
    pub(crate) fn truncate(
        &mut self,
        id: AdminId,
        path: &mut DataPath,
        holders: TrimHolders<'_>,
        env: &mut TopicEnv<'_>,
    ) {
        let DataPath { log, .. } = path;
        let last = log.chain().last_confirmed();
        if self.pending.truncation.is_some() || holders.compaction.is_running() {
            let reason = format!("topic {} is being truncated or compacted; try again when that is done", log.name());
            return fail(env.out, id, FailureKind::AlreadyExists, reason);
        }
        if let Some((open, _)) = log.txns().oldest() {
            let reason = format!(
                "topic {} is not truncated: transaction {} is open on it; wait for it or abort it",
                log.name(),
                open.txn
            );
            return fail(env.out, id, FailureKind::Precondition, reason);
        }
        if let Some(region) = regions_behind(last, log).find(|region| !env.core.is_region_up(region)) {
            let reason = format!(
                "topic {} is not truncated: region {region} lacks messages of it and is not connected; wait for it, or \
                 take it out of the replication clusters",
                log.name()
            );
            return fail(env.out, id, FailureKind::Precondition, reason); // I1
        }
        holders.compaction.set_truncating(true, env.now.mono);
        log.roll_over(env.now);
        let due = env.now.mono;
        let until = env.now.mono + TIMEOUT;
        self.advance_truncation(
            Truncation { id, last, due, until, is_exact: false, floors: Vec::new() },
            path,
            holders,
            env,
        );
    }

    /// Deletes the entries up to `last`, which the primary region has truncated up to `floors`.
    pub(crate) fn follow_truncation(
        &mut self,
        last: Position,
        floors: Vec<Position>,
        path: &mut DataPath,
        holders: TrimHolders<'_>,
        env: &mut TopicEnv<'_>,
    ) {
        let log = &mut path.log;
        let is_mixed = log.chain().next(last).ledger == last.ledger && log.chain().contains(log.chain().next(last));
        // The compacted log can only be emptied as a whole.
        let has_later_values = log.compacted().horizon() > Some(last);
        if self.pending.truncation.is_some() || holders.compaction.is_running() || is_mixed || has_later_values {
            return; // I3
        }
        holders.compaction.set_truncating(true, env.now.mono);
        if log.chain().entries_after(last) == 0 {
            log.roll_over(env.now);
        }
        let id = AdminId(0);
        let due = env.now.mono;
        let until = env.now.mono + TIMEOUT;
        self.advance_truncation(Truncation { id, last, due, until, is_exact: true, floors }, path, holders, env);
    }

    pub(crate) fn on_truncation_deadline(
        &mut self,
        path: &mut DataPath,
        holders: TrimHolders<'_>,
        env: &mut TopicEnv<'_>,
    ) {
        let due = self.pending.if_used().and_then(|admin| admin.truncation.take_if(|one| one.due <= env.now.mono));
        if let Some(truncation) = due {
            self.advance_truncation(truncation, path, holders, env);
        }
    }

    fn advance_truncation(
        &mut self,
        mut truncation: Truncation,
        path: &mut DataPath,
        holders: TrimHolders<'_>,
        env: &mut TopicEnv<'_>,
    ) {
        let DataPath { log, .. } = path;
        let Truncation { id, last, until, .. } = truncation;
        let is_trimmed = log.ledger().store().trimmed_up_to() >= last;
        let end = log.chain().end_of_closed(last.ledger);
        if truncation.is_exact && end.is_some_and(|end| end > last) {
            return holders.compaction.set_truncating(false, env.now.mono); // I3
        }
        if let Some(end) = end.or_else(|| is_trimmed.then_some(last)).filter(|_| truncation.floors.is_empty()) {
            truncation.floors = floors_at(end, log);
        }
        let is_empty =
            end.or_else(|| is_trimmed.then_some(last)).is_some_and(|end| holders.compaction.truncate(end, log, env));
        if is_trimmed && is_empty {
            holders.compaction.set_truncating(false, env.now.mono);
            holders.account.request_flush();
            if log.settings().remote_regions.is_empty() {
                return reply(env.out, id, AdminReply::Done); // I2
            }
            let change =
                log.update_record(env, |record| raise(record.truncated.get_or_insert_default(), &truncation.floors));
            return self.pending.or_default().record_waiters.push((change, id));
        }
        if env.now.mono >= until {
            holders.compaction.set_truncating(false, env.now.mono);
            let cause = match regions_behind(end.unwrap_or(last), log).next() {
                Some(region) => format!("region {region} still lacks them"),
                None if crate::transactions::first_awaited(log, env).is_some() => {
                    "it hides incomplete transactions until their region returns or is removed from the namespace"
                        .to_owned()
                }
                None if log.is_copy_primary() => {
                    "a standby region has not confirmed that they are skipped, or the storage is slow".to_owned()
                }
                None => "the storage is slow".to_owned(),
            };
            let reason = format!(
                "topic {} still holds messages, which its subscriptions may have skipped: {cause}; truncate it again",
                log.name()
            );
            return fail(env.out, id, FailureKind::Unavailable, reason);
        }
        if let Some(end) = end {
            advance_all_to(end, path, holders, env);
            path.log.trim_despite_retention(env.now, end);
        }
        self.pending.or_default().truncation = Some(Truncation { due: env.now.mono + POLL_INTERVAL, ..truncation });
    }
}

/// For each origin, the origin position of its last entry up to `end`.
fn floors_at(end: Position, log: &TopicLog) -> Vec<Position> {
    if log.copy_role().is_some() {
        return vec![end];
    }
    let mut floors = log.state().origin_index.floors(end);
    // The index forgets the entries that are trimmed.
    if log.chain().entries_after(end) == 0 {
        raise(&mut floors, &log.state().origins.iter().map(|origin| origin.position).collect::<Vec<_>>());
    }
    floors
}

/// Advances everything that prevents trimming, except links (I1).
fn advance_all_to(end: Position, path: &mut DataPath, holders: TrimHolders<'_>, env: &mut TopicEnv<'_>) {
    let is_behind = |id| path.log.ledger().cursor(id).is_some_and(|cursor| cursor.mark_delete() < end);
    let behind = path.subs.by_id.values().filter(|sub| is_behind(sub.cursor()));
    let ids: Vec<SubId> = behind.map(Subscription::id).collect();
    if let Some(cursor) = path.log.compaction_cursor().filter(|id| is_behind(*id)) {
        path.log.ack_up_to(env.now, cursor, end);
    }
    for sub in ids {
        path.with_sub(sub, env, |sub, sub_env| sub.acks.mark_delete_to(end, MoveReply::Ignore, sub_env));
    }
    holders.checkpointing.checkpoint_up_to(end, path, env);
    holders.account.request_flush();
}

/// The regions whose links have not passed a position.
fn regions_behind(position: Position, log: &TopicLog) -> impl Iterator<Item = RegionName> + '_ {
    let behind = log.ledger().cursors().iter().filter(move |(_, cursor)| cursor.mark_delete() < position);
    behind.filter_map(|(_, cursor)| RegionName::parse(cursor.name().strip_prefix(CURSOR_PREFIX)?).ok())
}
