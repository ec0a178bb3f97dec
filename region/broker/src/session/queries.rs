//! Pulsar's consumer queries: last message id and consumer stats.

use crate::broker::Broker;
use api::event::ErrorCode;
use api::io::ConnId;
use base::Now;
use subscription::ConsumerReport;
use wire::commands;
use wire::pulsar::{CommandConsumerStats, CommandConsumerStatsResponse, CommandGetLastMessageId, ServerError};

impl Broker {
    pub(crate) fn on_last_message_id(&mut self, now: Now, conn: ConnId, command: CommandGetLastMessageId) {
        let request_id = command.request_id;
        if let Some(text) = self.last_message_error(conn, command.consumer_id) {
            return self.out.reject(conn, request_id, (ErrorCode::NotAllowed, text));
        }
        let handled = self.with_consumer(now, conn, command.consumer_id, |topic, name, key, env| {
            topic.handle_last_message(key, request_id, name, env);
        });
        if handled.is_none() {
            let text = format!("Consumer not found: id {}", command.consumer_id);
            self.out.reject(conn, request_id, (ErrorCode::Invalid, text));
        }
    }

    pub(crate) fn on_consumer_stats(&mut self, now: Now, conn: ConnId, command: CommandConsumerStats) {
        let request_id = command.request_id;
        let report = self.with_consumer(now, conn, command.consumer_id, |topic, name, key, _| {
            topic.subs.consumer_stats(name, key, now, &topic.log)
        });
        let own = || self.non_persistent_consumer_stats(now, conn, command.consumer_id);
        let reply = match report.flatten().or_else(own) {
            Some(report) => stats_response(request_id, report).into(),
            None => {
                let text = format!("Consumer not found: id {}", command.consumer_id);
                commands::consumer_stats_failed(request_id, ServerError::ConsumerNotFound, &text)
            }
        };
        self.out.command(conn, &reply);
    }
}

fn stats_response(request_id: u64, report: ConsumerReport) -> CommandConsumerStatsResponse {
    let ConsumerReport { stats, sub_type, expired_rate, backlog } = report;
    CommandConsumerStatsResponse {
        request_id,
        error_code: None,
        error_message: None,
        msg_rate_out: Some(stats.traffic.msg_rate_out),
        msg_throughput_out: Some(stats.traffic.msg_throughput_out),
        msg_rate_redeliver: Some(stats.traffic.msg_rate_redeliver),
        consumer_name: Some(stats.consumer_name),
        available_permits: Some(u64::try_from(stats.available_permits).unwrap_or(0)),
        unacked_messages: Some(stats.unacked_messages),
        blocked_consumer_on_unacked_msgs: Some(stats.blocked_consumer_on_unacked_msgs),
        address: Some(stats.address),
        connected_since: Some(stats.connected_since),
        r#type: Some(sub_type.to_owned()),
        msg_rate_expired: Some(expired_rate),
        msg_backlog: Some(backlog),
        message_ack_rate: Some(stats.traffic.message_ack_rate),
    }
}
