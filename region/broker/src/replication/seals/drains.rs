//! Requests for the state of a topic's replication wait until its summary is read and its seals are compared. So a check of
//! readiness right after a restart does not load every idle topic.

use crate::router::TopicRouter;
use crate::topics::Topics;
use crate::topics::comparisons::WaitingDrain;
use api::admin_command::TopicOp;
use api::io::AdminId;
use base::TopicName;
use context::BrokerContext;
use std::time::Duration;
use topic::call::TopicCall;
use topic::log::replay::CreateTopic;

/// After this time, the topic is loaded for its response.
const WAIT_MAX: Duration = Duration::from_secs(5);

/// Passes [`TopicOp::Drain`] to a topic, now or once its summary can respond.
pub(crate) fn request(id: AdminId, topic: &TopicName, router: &mut TopicRouter<'_>) {
    let request = WaitingDrain { id, topic: topic.clone(), until: router.now.mono + WAIT_MAX };
    router.topics.comparisons.has_work |= request.advance(router);
}

/// True if some still wait.
pub(super) fn advance_all(router: &mut TopicRouter<'_>) -> bool {
    for request in std::mem::take(&mut router.topics.comparisons.drains) {
        request.advance(router);
    }
    !router.topics.comparisons.drains.is_empty()
}

impl WaitingDrain {
    /// True if it waits.
    fn advance(self, router: &mut TopicRouter<'_>) -> bool {
        let must_wait = router.now.mono < self.until && awaits_summary(&self.topic, router.topics, router.core);
        if must_wait {
            router.topics.comparisons.drains.push(self);
        } else {
            router.call(&self.topic, CreateTopic::Never, TopicCall::Admin { id: self.id, op: TopicOp::Drain });
        }
        must_wait
    }
}

fn awaits_summary(name: &TopicName, topics: &Topics, core: &BrokerContext) -> bool {
    // Clients are paused during a switchover, so a load is the shorter wait.
    let is_moving = core.directory.primary(name.namespace()).is_some_and(|record| record.to.is_some());
    let is_owned = matches!(core.owner_of(name), membership::Owner::Local { .. });
    let may_be_evicted = core.options.evicts_topics() && topic::summary::may_be_evicted(name);
    if is_moving || !is_owned || !may_be_evicted || topics.has(name) {
        return false;
    }
    match topics.evicted.get(name) {
        Some(topic) => topic.summary.replication.is_some() && topics.replicated_summary(name, core).is_none(),
        None => !topics.sweep.has_read_summaries() && core.is_replicated(name),
    }
}
