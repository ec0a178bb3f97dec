//! Routes the reads of the compacted log to the subscriptions, searches and runs that wait for them.

use crate::log::completion::Completion;
use crate::persistent::features;
use crate::{Topic, TopicEnv};
use api::event::ErrorCode;
use managed::SetName;
use storage_index::compacted::CompactedLog;
use subscription::env::{StorageRequests, SubId};

impl Topic {
    /// A topic is not served if this version cannot read its compacted log.
    pub(super) fn end_if_compacted_is_unreadable(&mut self, env: &mut TopicEnv<'_>) -> bool {
        let checked = self.log.ledger.store().attached(SetName::Compacted).map(CompactedLog::check);
        let Some(Err(error)) = checked else { return false };
        self.end(ErrorCode::Storage, format!("topic {} cannot be opened: {error}", self.log.name), env);
        true
    }

    /// Takes a completion if it is the response to a read of the compacted log.
    pub(super) fn complete_compacted(&mut self, done: &mut Option<Completion>, env: &TopicEnv<'_>) {
        let Some(Completion::Attachment { ctx, .. }) = *done else { return };
        self.log.adopt_compacted(env.now); // A read may fail because a commit has just replaced its ledger.
        if self.log.compacted.owns(ctx)
            && let Some(Completion::Attachment { result, .. }) = done.take()
        {
            self.log.with_compacted(env.now, |log, submit| log.handle(ctx, result, submit));
        }
    }

    pub(super) fn settle_compacted(&mut self, env: &mut TopicEnv<'_>) {
        while let Some((ticket, result)) = self.log.compacted.if_used().and_then(CompactedLog::take_completed) {
            let id = StorageRequests::owner(ticket);
            if id != SubId(0) {
                self.subs.with_sub(id, &mut self.log, env, |sub, sub_env| {
                    sub.handle_compacted_read(ticket, result, sub_env);
                });
            } else if !self.subs.searches.awaits_compacted(ticket) {
                self.complete(Completion::Compacted { ticket, result }, env);
            } else if let Some((outcome, purpose)) =
                self.subs.handle_compacted_search(ticket, result, &mut self.log, env)
            {
                self.handle_found(outcome, purpose, env);
            }
        }
    }
}
