//! The subscriptions of the MQTT shards to the topic `mqtt` (ADR 0052).
//!
//! **Tests**  `chaos/live/python/mqtt/shard_operations.py`.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::subscriptions::Subscriptions;
use api::client::Durability;
use api::properties::REPLICATED;
use base::SubscriptionName;
use subscription::Subscription;
use tenancy::service::{Shard, is_mqtt_log};

impl Subscriptions {
    /// The durable subscriptions that have the name of a shard's.
    pub fn of_mqtt_shards(&self) -> impl Iterator<Item = &Subscription> {
        let all = self.by_id.values();
        all.filter(|sub| Shard::is_subscription(sub.name().as_str()) && sub.durability() == Durability::Durable)
    }

    /// Creates the missing subscriptions of `count` shards at the lowest cursor of the existing ones, so that a shard that is
    /// new or down misses nothing. Does nothing if there is none.
    pub fn add_mqtt_shards(&mut self, count: u8, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let cursors = self.of_mqtt_shards().filter_map(|sub| log.ledger().cursor(sub.cursor()));
        let Some(lowest) = cursors.min_by_key(|cursor| cursor.mark_delete()).filter(|_| is_mqtt_log(log.name())) else {
            return;
        };
        let mark_delete = lowest.mark_delete();
        let mut properties = lowest.properties().clone();
        properties.retain(|name, _| name == REPLICATED);
        for index in 0..count {
            if let Ok(name) = SubscriptionName::parse(&Shard { index, count }.subscription())
                && !self.has_subscription(&name)
            {
                self.create_after(name, mark_delete, properties.clone(), log, env);
            }
        }
    }
}
