//! Deleting a subscription at the request of a client, an operator or a policy.

use crate::consume::no_consumer;
use crate::{Topic, TopicEnv};
use api::admin_command::Force;
use api::client::ConsumerKey;
use context::outbox::TopicEvent;
use subscription::MoveReply;
use subscription::env::SubId;

impl Topic {
    /// Handles a client's unsubscribe request.
    pub(crate) fn handle_unsubscribe(
        &mut self,
        id: SubId,
        key: ConsumerKey,
        request_id: u64,
        force: Force,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(sub) = self.subs.by_id.get(&id) else {
            return env.out.reject(key.conn, request_id, no_consumer());
        };
        if let Err(error) = sub.can_unsubscribe(key, force) {
            return env.out.reject(key.conn, request_id, (error.code, error.message));
        }
        self.delete_subscription(id, MoveReply::Unsubscribe { key, request_id }, Some(key), env);
    }

    /// Deletes a subscription. The reply is sent once that is durable.
    pub(crate) fn delete_subscription(
        &mut self,
        id: SubId,
        reply: MoveReply,
        by: Option<ConsumerKey>,
        env: &mut TopicEnv<'_>,
    ) {
        if let Some(key) = by {
            self.with_sub(id, env, |sub, sub_env| sub.remove_consumer(key, sub_env));
            env.out.notify(TopicEvent::ConsumerGone { conn: key.conn, consumer_id: key.consumer_id });
        }
        self.with_sub(id, env, |sub, sub_env| {
            sub.disconnect_all(sub_env);
            sub.end(sub_env);
        });
        self.record_deletion(id, env);
        let Some(sub) = self.subs.remove(id) else { return };
        self.meters.retain_sent(&sub.traffic(env.now.mono));
        let ctx = self.requests.context(SubId(0));
        self.admin.expect_cursor(ctx, reply);
        self.ledger.delete_cursor(env.now, sub.cursor(), ctx, &mut self.ledger_fx);
    }
}
