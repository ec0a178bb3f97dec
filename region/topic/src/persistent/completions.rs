//! Delivers the result of a request to the component that it names.

use super::Topic;
use crate::TopicEnv;
use crate::admin::respond_found;
use crate::call::reply::respond_move;
use crate::data_path::DataPath;
use crate::log::group_hold;
use crate::log::requests::{Completion, Requester};
use crate::subscriptions::time_search::{Finished, SearchPurpose};

impl Topic {
    pub(super) fn complete(&mut self, done: Completion, env: &mut TopicEnv<'_>) {
        use Completion::{Attachment, Compacted, Cursor, Read};
        let DataPath { log, subs, replication, .. } = &mut self.path;
        match (log.take_requester(done.ticket()), done) {
            (Requester::Subscription(id), Read { read, result }) => {
                let reads_uncommitted = subs.by_id.get(&id).is_some_and(|sub| sub.consumers.read_uncommitted());
                let result = if reads_uncommitted { result } else { result.map(|entries| log.cut_unstable(entries)) };
                subs.with_sub(id, log, env, |sub, sub_env| sub.handle_read_done(read, result, sub_env));
            }
            (Requester::Subscription(id), Compacted { ticket, result }) => {
                subs.with_sub(id, log, env, |sub, sub_env| sub.handle_compacted_read(ticket, result, sub_env));
            }
            (Requester::Subscription(id), Cursor { ctx, result }) if subs.creating.is_created_by(id, ctx) => {
                self.clients.handle_created(id, &result, &mut self.path, env);
            }
            (Requester::Subscription(id), Cursor { ctx, result }) => {
                subs.with_sub(id, log, env, |sub, sub_env| sub.handle_cursor_done(ctx, result, sub_env));
            }
            (Requester::Reply(reply), Cursor { result, .. }) => {
                respond_move(reply, result.map_err(|error| error.to_string()), env.out)
            }
            (Requester::Log, Cursor { ctx, result: Ok(()) }) => {
                self.transactions.handle_durable(ctx, &mut self.path, env)
            }
            (Requester::Log, Attachment { ctx, result }) => log.handle_attachment(env.now, ctx, result),
            (Requester::Log, _) => (),
            (Requester::Progress, Cursor { ctx, result: Ok(()) }) => {
                replication.copies.0.or_default().receiving.handle_stored(ctx, log, env);
            }
            // The log is fenced or closed, and the primary sends its progress again on the next link.
            (Requester::Progress, Cursor { result: Err(_), .. }) => (),
            (Requester::Replay, Read { result, .. }) => {
                let progress = log.handle_replay_read(result, env);
                self.handle_replay(progress, env);
            }
            (Requester::TimeSearch, Read { read, result }) => {
                let finished = subs.handle_search_read(read, result, log, env);
                self.handle_found(finished, env);
            }
            (Requester::TimeSearch, Compacted { ticket, result }) => {
                let finished = subs.handle_compacted_search(ticket, result, log, env);
                self.handle_found(finished, env);
            }
            (Requester::Link, Cursor { ctx, result }) => self.path.handle_link_cursor_done(ctx, &result, env),
            (Requester::Link, done) => self.path.handle_link_read(done, env),
            (Requester::Backfill, done) => replication.links.handle_backfill_read(done, log, env),
            (Requester::Account, Read { result, .. }) => self.account.handle_read(result, log, env),
            (Requester::Admin, Read { read, result }) => {
                self.admin.handle_query_read(read, result, &mut self.path, env)
            }
            (Requester::Backlog, Read { read, result }) => self.backlog.handle_read(read, result, log),
            (Requester::GroupHold, Read { read, result }) => group_hold::handle_read(read, result, log, env),
            (Requester::LastMessage, Read { result, .. }) => self.transactions.handle_read(result, log, env),
            (Requester::Stats, Read { read, result }) => self.stats_requests.handle_read(read, result, log, env),
            (Requester::Undecided, Read { result, .. }) => {
                self.transactions.commits().undecided.handle_read(result, &mut self.path, env)
            }
            (Requester::LateCopies, Read { result, .. }) => {
                self.transactions.commits().copies.handle_read(result, &mut self.path, env)
            }
            (Requester::Redo, Read { result, .. }) => self.transactions.redo_records().handle_read(result, log, env),
            (Requester::Rejoin, done) => self.rejoin.or_default().complete(done, log, env),
            (Requester::CommitLog, done) => self.transactions.commits().log.complete(done, log, env),
            (Requester::Compaction, done) => self.compaction.complete(done, log, env),
            (Requester::Delayed, done) => self.delayed.complete(done, &mut self.path, env),
            (Requester::GroupCoordinator, done) => self.groups.complete(done, &self.path, env),
            (Requester::GroupPage, Read { read, result }) => self.groups.handle_page((read, result), log, env),
            (Requester::LegacyGroups, done) => self.legacy_groups.complete(done, env.now.mono),
            (Requester::Locator, done) => self.locator.complete(done, log, env),
            (Requester::Offsets, done) => self.offsets.complete(done, log, env),
            (Requester::TxnCoordinator, done) => self.coordinator.complete(done, env),
            (Requester::TxnPage, Read { read, result }) => self.coordinator.handle_page((read, result), log, env),
            (requester, done) => debug_assert!(false, "{requester:?} has no handler for {done:?}"),
        }
    }

    /// Continues the request that has waited for a search by time, if the search has finished.
    fn handle_found(&mut self, finished: Finished, env: &mut TopicEnv<'_>) {
        let Some((outcome, purpose)) = finished else { return };
        match purpose {
            SearchPurpose::Start(start) => self.clients.handle_start_found(outcome, start, &mut self.path, env),
            SearchPurpose::Expire(expire) => {
                self.backlog.handle_expire_found(outcome, expire, &mut self.path.log, &mut self.path.subs, env)
            }
            SearchPurpose::Report(id) => respond_found(outcome, id, &self.path.log, env),
        }
    }
}
