//! Routing to non-persistent topics from other regions and the rest of the broker.

use crate::broker::Broker;
use crate::topics::Topics;
use base::{Domain, Now, OwnerId, RegionName, TopicName};
use membership::Ownership;
use topic::TopicEnv;
use topic::non_persistent::NonPersistentTopic;
use wire::region::RegionFrame;

impl Topics {
    /// Runs `act` on a non-persistent topic and marks it for settling.
    pub(crate) fn with_non_persistent<'e, R>(
        &mut self,
        slot: OwnerId,
        env: &mut TopicEnv<'e>,
        act: impl FnOnce(&mut NonPersistentTopic, &mut TopicEnv<'e>) -> R,
    ) -> Option<R> {
        let topic = self.non_persistent.get_mut(&slot)?;
        self.touched.insert(slot);
        Some(act(topic, env))
    }
}

impl Broker {
    /// Runs `act` on a non-persistent topic and marks it for settling; `None` if the slot holds no such topic.
    pub(crate) fn with_non_persistent<R>(
        &mut self,
        slot: OwnerId,
        now: Now,
        act: impl FnOnce(&mut NonPersistentTopic, &mut TopicEnv<'_>) -> R,
    ) -> Option<R> {
        let (topics, mut env) = self.topics_at(now);
        topics.with_non_persistent(slot, &mut env, act)
    }

    /// Runs `act` on every loaded non-persistent topic whose name matches `concerns`.
    pub(crate) fn with_non_persistent_topics(
        &mut self,
        now: Now,
        concerns: impl Fn(&TopicName) -> bool,
        mut act: impl FnMut(&mut NonPersistentTopic, &mut TopicEnv<'_>),
    ) {
        let concerned = self.topics.non_persistent.iter().filter(|(_, topic)| concerns(&topic.name));
        for slot in concerned.map(|(slot, _)| *slot).collect::<Vec<_>>() {
            self.with_non_persistent(slot, now, &mut act);
        }
    }

    /// On a single-node region, loads the topics left by an earlier process, so that unused ones are deleted. With several nodes,
    /// the bundle's owner does that.
    pub(crate) fn load_non_persistent(&mut self, now: Now) {
        if !matches!(self.core.cluster, Ownership::Sole) {
            return;
        }
        let directory = &self.core.directory;
        let all = directory.namespaces().map(|(namespace, _)| namespace);
        let names = all.flat_map(|namespace| directory.topics_of(namespace, Domain::NonPersistent, None, usize::MAX));
        for name in names.collect::<Vec<_>>() {
            let (topics, mut env) = self.topics_at(now);
            if !topics.has(&name) {
                topics.open(&name, topic::open::CreateTopic::Never, &mut env);
            }
        }
    }
}

impl Broker {
    /// Handles a message from another region, or a report that messages to it were dropped. Ignored if the topic is not loaded.
    pub(crate) fn handle_non_persistent_frame(&mut self, now: Now, from: &RegionName, frame: RegionFrame) {
        let (RegionFrame::NonPersistent { topic, .. } | RegionFrame::Dropped { topic, .. }) = &frame else { return };
        let Some(slot) = self.topics.slot_of(topic) else { return };
        self.with_non_persistent(slot, now, |topic, env| match frame {
            RegionFrame::NonPersistent { body, .. } if topic.settings.replicates_with(from) => {
                topic.receive_from_region(from, &body, env); // L1
            }
            RegionFrame::Dropped { messages, .. } => topic.handle_missed(from, messages, env),
            _ => (),
        });
    }
}
