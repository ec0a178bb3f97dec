//! The last message id that a consumer can get, which for a compacted reader may lie in the compacted log.

use crate::TopicEnv;
use crate::compaction::Compaction;
use crate::log::TopicLog;
use crate::subscriptions::Subscriptions;
use api::client::ConsumerKey;
use api::event::ClientEvent;
use base::{Position, SubscriptionName};

impl Compaction {
    pub(crate) fn send_last_message(
        &self,
        key: ConsumerKey,
        request_id: u64,
        name: &SubscriptionName,
        log: &TopicLog,
        subs: &Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let (mut last, sub) = (log.last_message_id(), subs.by_name.get(name).and_then(|id| subs.by_id.get(id)));
        let compacted = log.compacted.summary().filter(|summary| last.position <= summary.horizon);
        if let Some(summary) = compacted.filter(|_| sub.is_some_and(|sub| sub.consumers.reads_compacted(key))) {
            (last.position, last.batch_index) = summary.last.unwrap_or((Position::EARLIEST, -1));
        } else if log.ledger.chain().entries() == 0 {
            // Otherwise a reader would wait for ever for a trimmed message.
            (last.position, last.batch_index) = (Position::EARLIEST, -1);
        }
        let mut acknowledged = subs.mark_delete_of(name, log).unwrap_or(Position::EARLIEST);
        if let Some(sub) = sub {
            (last.position, acknowledged) = (sub.ids.id_of(last.position), sub.ids.id_of(acknowledged));
        }
        env.out.emit(key.conn, ClientEvent::LastMessage { request_id, last, acknowledged });
    }
}
