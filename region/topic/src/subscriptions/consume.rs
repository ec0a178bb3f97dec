//! Consumer requests, routed to their subscription by name.

use crate::TopicEnv;
use crate::call::spec::SubscribeSpec;
use crate::log::TopicLog;
use crate::subscriptions::Subscriptions;
use api::admin_command::StartAt;
use api::client::ConsumerKey;
use api::event::{BrokerError, ErrorCode, Limit};
use api::io::ConnId;
use api::request::AckedId;
use base::{Position, SubscriptionName};
use subscription::MoveReply;
use subscription::env::SubId;

/// The error for a command that names an unknown consumer.
pub fn no_consumer() -> BrokerError {
    (ErrorCode::Invalid, "Consumer not found".to_owned())
}

impl Subscriptions {
    /// Handles an acknowledgement without a consumer; responds once it is durable.
    pub(crate) fn handle_ack_for(
        &mut self,
        conn: ConnId,
        request_id: u64,
        name: &SubscriptionName,
        ids: &[AckedId],
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(id) = self.by_name.get(name).copied() else {
            let text = format!("topic {} has no subscription {name}: nothing was acknowledged", log.name());
            return env.out.reject(conn, request_id, (ErrorCode::SubscriptionNotFound, text));
        };
        let reply = MoveReply::Client { conn, request_id };
        let ids = log.local_ack_ids(ids.to_vec());
        self.with_sub(id, log, env, |sub, sub_env| sub.handle_ack_for(&ids, reply, sub_env));
    }

    /// Whether this consumer has joined the subscription.
    pub fn has_consumer(&self, name: &SubscriptionName, key: ConsumerKey) -> bool {
        self.named(name).is_some_and(|sub| sub.consumers.contains(key))
    }

    /// The entry that `start` names is delivered under the client's id for it, if it is the first one after `mark_delete` (`foreign_ids` I3).
    pub(crate) fn keep_start_id(&mut self, id: SubId, start: StartAt, mark_delete: Position, log: &TopicLog) {
        if let (StartAt::Position(start_id), Some(position)) = (start, log.named_start(start, mark_delete))
            && let Some(sub) = self.by_id.get_mut(&id)
        {
            sub.ids.or_default().start_at(position, start_id);
        }
    }

    pub(crate) fn check_consumer(
        &self,
        id: SubId,
        spec: &SubscribeSpec,
        log: &TopicLog,
        env: &TopicEnv<'_>,
    ) -> Result<(), BrokerError> {
        let Some(sub) = self.by_id.get(&id) else {
            return Err((ErrorCode::NotReady, "the subscription is gone".to_owned()));
        };
        if !env.out.is_open(spec.consumer.key.conn) {
            return Err((ErrorCode::NotReady, "the connection is gone".to_owned()));
        }
        if sub.durability() != spec.durability {
            let text = format!("subscription {} exists and is {:?}; use another name", spec.name, sub.durability());
            return Err((ErrorCode::NotAllowed, text));
        }
        let limits = &log.settings().policies.limits;
        let is_exempt = spec.consumer.is_backup || spec.consumer.mqtt_shards().is_some();
        if !is_exempt && self.is_at_limit(limits.consumers_per_topic, self.index.consumers()) {
            return Err((
                ErrorCode::LimitReached(Limit::Consumers),
                format!("topic {} has reached its limit of consumers", log.name()),
            ));
        }
        if limits.consumers_per_subscription.is_some_and(|max| sub.consumers.len() >= max as usize) {
            return Err((
                ErrorCode::LimitReached(Limit::Consumers),
                format!("subscription {} has reached its limit of consumers", spec.name),
            ));
        }
        Ok(())
    }

    /// Removes a consumer that closed or lost its connection.
    pub fn remove_consumer(&mut self, id: SubId, key: ConsumerKey, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        env.debug(log.name(), format_args!("consumer left ({key:?})"));
        self.with_sub(id, log, env, |sub, sub_env| sub.remove_consumer(key, sub_env));
        self.drop_volatile_if_idle(id, log, env);
    }
}
