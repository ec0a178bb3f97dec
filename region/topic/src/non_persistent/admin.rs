//! Admin operations on a non-persistent topic.

use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::non_persistent::NonPersistentTopic;
use crate::stats::publisher;
use api::admin_command::{AdminReply, FailureKind, Force, TopicDrain, TopicOp};
use api::io::AdminId;
use api::stats::{CursorInternals, InternalStats, TopicMetrics, TopicStats};
use base::SubscriptionName;

impl NonPersistentTopic {
    pub(super) fn handle_admin(&mut self, id: AdminId, op: TopicOp, env: &mut TopicEnv<'_>) {
        match op {
            TopicOp::Create { .. } => {
                fail(env.out, id, FailureKind::AlreadyExists, format!("topic {} exists already", self.name));
            }
            TopicOp::Delete { force } => self.admin_delete(id, force, env),
            TopicOp::Unload => {
                self.unload(env);
                reply(env.out, id, AdminReply::Done);
            }
            TopicOp::Stats | TopicOp::DatedStats(_) => reply(env.out, id, AdminReply::Stats(Box::new(self.stats(env)))),
            TopicOp::InternalStats => reply(env.out, id, AdminReply::Internal(Box::new(self.internal_stats()))),
            TopicOp::Subscriptions => {
                let names = self.subs.keys().map(ToString::to_string).collect();
                reply(env.out, id, AdminReply::Names(names));
            }
            TopicOp::DeleteSubscription { name, .. } => self.admin_unsubscribe(id, &name, env),
            TopicOp::Drain => {
                let drain = TopicDrain { producers: self.producers.len() as u64, ..TopicDrain::default() };
                reply(env.out, id, AdminReply::Drain(Box::new(drain)));
            }
            TopicOp::Late(_) => reply(env.out, id, AdminReply::Late(Box::default())),
            TopicOp::Heard => reply(env.out, id, AdminReply::Heard(Vec::new())),
            TopicOp::CreateSubscription { .. } => {
                self.reject_unsupported(
                    id,
                    "a subscription exists only while it has consumers; subscribe with a client",
                    env,
                );
            }
            TopicOp::SkipAll { .. }
            | TopicOp::Skip { .. }
            | TopicOp::Expire { .. }
            | TopicOp::Reset { .. }
            | TopicOp::SetSubscriptionProperties { .. }
            | TopicOp::SetReplicated { .. }
            | TopicOp::Peek { .. }
            | TopicOp::Entry { .. }
            | TopicOp::FirstAt { .. }
            | TopicOp::LastMessageId
            | TopicOp::Log(_)
            | TopicOp::Digest(_)
            | TopicOp::Acked(_)
            | TopicOp::Terminate
            | TopicOp::TranslateOffset(..)
            | TopicOp::GetKey { .. }
            | TopicOp::Delayed(_)
            | TopicOp::Transactions
            | TopicOp::Coordinator(_)
            | TopicOp::Kafka(_)
            | TopicOp::Compact
            | TopicOp::Compaction => {
                self.reject_unsupported(id, "it keeps no messages, and this operation needs stored ones", env)
            }
        }
    }

    fn reject_unsupported(&self, id: AdminId, rule: &str, env: &mut TopicEnv<'_>) {
        let reason = format!("this is not allowed on the non-persistent topic {}: {rule}", self.name);
        fail(env.out, id, FailureKind::NotAllowed, reason);
    }

    fn admin_delete(&mut self, id: AdminId, force: Force, env: &mut TopicEnv<'_>) {
        if force == Force::No && (!self.producers.is_empty() || !self.subs.is_empty()) {
            let clients = self.producers.len() + self.subs.values().map(|sub| sub.consumers.len()).sum::<usize>();
            let reason =
                format!("Topic {} has {clients} connected producers/consumers; close them or use force", self.name);
            return fail(env.out, id, FailureKind::Precondition, reason);
        }
        self.disconnect_all(env);
        self.deleting.push(id);
        self.delete_record(env);
    }

    /// Disconnects all clients, which repeat the lookup. A topic without clients is deleted.
    pub fn unload(&mut self, env: &mut TopicEnv<'_>) {
        if self.is_used() {
            self.disconnect_all(env);
        } else if self.is_ready() {
            self.delete_record(env);
        }
    }

    /// Only disconnects the consumers: the subscription has no other state, and they may resubscribe.
    fn admin_unsubscribe(&mut self, id: AdminId, name: &SubscriptionName, env: &mut TopicEnv<'_>) {
        match self.delete_subscription(name, env) {
            true => reply(env.out, id, AdminReply::Done),
            false => {
                let reason = format!("Subscription {name} not found on topic {}", self.name);
                fail(env.out, id, FailureKind::NotFound, reason);
            }
        }
    }

    /// Messages and bytes per second, in and out.
    pub fn traffic(&self, now: base::Now) -> (f64, f64) {
        let own = (self.meters.messages_in.rate(now.mono), self.meters.bytes_in.rate(now.mono));
        self.subs.values().fold(own, |(messages, bytes), sub| {
            let (more, larger) = sub.sent_rates(now);
            (messages + more, bytes + larger)
        })
    }

    /// Topic stats. Storage fields are 0.
    pub fn stats(&self, env: &TopicEnv<'_>) -> TopicStats {
        let now = env.now;
        let mut stats = TopicStats { dropped: Some(self.drops.stats(now.mono)), ..TopicStats::default() };
        for producer in self.producers.iter() {
            let dropped = self.producer_drops.get(&producer.spec.key).map(|drops| drops.stats(now.mono));
            let one = publisher(producer, now);
            stats.publishers.push(api::stats::PublisherStats { dropped: Some(dropped.unwrap_or_default()), ..one });
        }
        stats.subscriptions = self.subs.iter().map(|(name, sub)| (name.to_string(), sub.stats(now))).collect();
        stats.traffic = self.meters.traffic(now.mono, stats.subscriptions.values().map(|sub| &sub.traffic));
        stats.traffic.waiting_publishers = self.producers.waiting() as u64;
        stats.replication = self.replication(env);
        let home = env.core.primary_record(self.name.namespace()).and_then(|record| record.home.as_ref());
        stats.home = home.map(ToString::to_string);
        let url = env.core.options.http_url.as_str();
        stats.owner_broker = Some(url.split_once("://").map_or(url, |(_, name)| name).to_owned());
        stats.topic_epoch = self.producers.epoch();
        stats.topic_creation_time_stamp = self.created_ms;
        stats.last_publish_time_stamp = self.meters.last_publish_ms;
        stats
    }

    pub fn metrics(&self, env: &TopicEnv<'_>) -> TopicMetrics {
        let now = env.now.mono;
        let subscriptions: Vec<_> = self.subs.iter().map(|(name, sub)| sub.metrics(name, now)).collect();
        let traffic = self.meters.traffic(now, subscriptions.iter().map(|sub| &sub.traffic));
        let mut figures = TopicMetrics::new(self.name.clone(), traffic);
        figures.counters.drops = self.drops.by_reason();
        let replication = self.replication(env).into_iter().collect();
        TopicMetrics { producers: self.producers.len() as u64, subscriptions, replication, ..figures }
    }

    fn internal_stats(&self) -> InternalStats {
        let cursors = self.subs.keys().map(|name| (name.to_string(), CursorInternals::default())).collect();
        InternalStats { entries_added_counter: self.meters.messages_in_total, cursors, ..InternalStats::default() }
    }
}
