//! Limits how long a client waits for a topic to load. Kafka responds in order, so one such topic delays its whole connection.
//!
//! The load continues. Other protocols' producers and admin requests keep waiting, because they delay no other request.
//!
//! **Tests**  `region/broker/src/topic_tests/storage_class.rs`.

use base::timers::Timers;
use base::{Mono, TopicName};
use context::limits::journal::STORE_WAIT_MAX;
use std::collections::BTreeMap;
use std::time::Duration;
use topic::{Topic, TopicEnv};

/// How long further loads of a slow topic, and of its other partitions, are not awaited at all.
const SLOW_TIME: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct SlowLoads {
    pub(super) timers: Timers,
    /// By the name without a partition. An entry outlasts a failed load.
    slow_until: BTreeMap<TopicName, Mono>,
    prune_at: Mono,
}

impl SlowLoads {
    /// Called after a topic has settled.
    pub(super) fn observe(&mut self, topic: &mut Topic, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        let slot = topic.path.log.slot();
        if !topic.is_loading() {
            return self.timers.set(slot, None);
        }
        let Some(wait_max) = env.core.options.load_wait_max.filter(|_| topic.delays_connections(env)) else { return };
        if self.timers.get(slot).is_none() {
            let wait = if topic.path.log.settings().is_object { STORE_WAIT_MAX } else { wait_max };
            self.timers.set(slot, Some(now + wait));
        }
        if self.slow_until.get(&topic.path.log.name().partitioned()).is_some_and(|until| now < *until) {
            topic.release_connections(env);
        }
    }

    pub(super) fn record_timeout(&mut self, now: Mono, name: &TopicName) {
        if self.prune_at <= now {
            self.slow_until.retain(|_, until| now < *until);
            self.prune_at = now + SLOW_TIME;
        }
        self.slow_until.insert(name.partitioned(), now + SLOW_TIME);
    }
}
