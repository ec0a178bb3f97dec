//! Closing a topic, gracefully or after an unrecoverable error.

use crate::log::Phase;
use crate::subscriptions::creation::PendingSubscriptions;
use crate::{Topic, TopicEnv};
use api::event::ErrorCode;
use base::Mono;

impl Topic {
    /// Ends the topic once its deletion is complete.
    pub fn end_if_deleted(&mut self, env: &mut TopicEnv<'_>) {
        if self.admin.finish_deletion(&mut self.path.log, env) {
            self.end(ErrorCode::TopicNotFound, format!("topic {} was deleted", self.path.log.name()), env);
        }
    }

    /// Frees memory that only a busy topic needs, and the cache if there are no consumers or links.
    pub fn shrink(&mut self) {
        if self.path.replication.links.out.is_empty() && self.path.subs.index.consumers() == 0 {
            self.path.log.evict_cache();
        }
        self.path.log.shrink();
        self.path.publishing.queue.shrink();
        self.path.subs.shrink();
    }

    /// Ends the topic after an unrecoverable error. Clients reconnect, which reopens it from its log.
    pub fn abort(&mut self, reason: String, env: &mut TopicEnv<'_>) {
        if self.path.log.is_gone() {
            return;
        }
        self.account.summary = None;
        self.path.publishing.handle_adds_unknown(&mut self.path.log, env);
        self.clients.disconnect_all(&mut self.path, env);
        self.path.replication.links.stop(&reason, env.out);
        self.end(ErrorCode::NotReady, reason, env);
    }

    /// Enters Gone and rejects all waiting requests.
    pub(crate) fn end(&mut self, code: ErrorCode, reason: String, env: &mut TopicEnv<'_>) {
        for call in std::mem::take(&mut self.clients.waiters) {
            call.reject(code, &reason, env.out);
        }
        self.admin.fail_all(&reason, env.out);
        self.end_features(&reason, env);
        self.path.log.fail_replies(&reason, env.out);
        for creating in
            std::mem::take(&mut self.path.subs.creating).if_used().into_iter().flat_map(PendingSubscriptions::iter_mut)
        {
            creating.reject_waiting(code, &reason, env.out);
        }
        self.backlog.fail_expiries(&reason, env);
        self.stats_requests.fail_collecting(&reason, env);
        self.path.replication.replicated.reject_forwarded(&reason, env.out);
        self.stats_requests.expire_age_requests(Mono(u64::MAX), &self.path.log, env);
        self.path.publishing.queue.forget_receipts(|_| true, &self.path.log, env);
        env.debug(self.path.log.name(), format_args!("topic closed: {reason}"));
        self.path.log.end(code, reason);
    }

    /// Starts a graceful close: consumers are closed at once, and the log finishes pending adds. Producers are closed after their
    /// last receipts, so that they do not resend stored messages.
    pub fn begin_close(&mut self, env: &mut TopicEnv<'_>) {
        match self.path.log.phase() {
            Phase::Ready => {
                self.path.publishing.disconnect_waiting_producers(env);
                self.clients.disconnect_consumers(&mut self.path, env);
                if !self.path.publishing.queue.wait_for_receipts(env) {
                    self.close_log(env);
                }
            }
            Phase::Opening(_) => self.abort("the topic is unloaded".to_owned(), env),
            Phase::Closing | Phase::Deleting | Phase::Gone { .. } => (),
        }
    }

    pub(crate) fn close_log(&mut self, env: &mut TopicEnv<'_>) {
        self.path.save_link_cursors(env);
        self.path.replication.links.stop("the topic is unloaded", env.out);
        self.path.log.begin_close();
        // A log with pending adds bypasses the close limiter: it may wait for bookies and would block other topics.
        if self.path.log.ledger().appender().pending() > 0 || env.close_limiter.try_begin(self.path.log.slot()) {
            self.handle_close_permit(env);
        }
    }

    pub fn handle_close_permit(&mut self, env: &mut TopicEnv<'_>) {
        self.path.log.close(env.now);
    }
}
