//! Discovery of partitions that are added to a topic while a client reads it.
//!
//! **Out of scope**  Patterns, whose listing includes new partitions (`target`).
//!
//! **Tests**  `tests/several_topics.rs`.

use crate::handler::HandlerAction;
use crate::target::{PARTITIONS_MAX, Target};
use api::event::ClientEvent;
use api::request::ClientRequest;
use base::{Effects, Mono, TopicName};
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(30);
/// Request ids start above those of the session's producers and consumers.
const FIRST_REQUEST: u64 = 1 << 32;

/// The partitioned topics that a client reads as a whole.
#[derive(Debug)]
pub(crate) struct PartitionWatch {
    topics: Vec<TopicName>,
    due: Mono,
}

impl PartitionWatch {
    /// `found` are the topics and partitions that `target` has resolved to.
    pub(crate) fn new(now: Mono, target: &Target, found: &[TopicName]) -> Self {
        let named = if matches!(target, Target::Topic(_, Some(_))) { &[] } else { target.named() };
        let topics = named.iter().filter(|topic| !found.contains(topic)).cloned().collect();
        Self { topics, due: now + INTERVAL }
    }

    /// `None` when no topic is partitioned.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        (!self.topics.is_empty()).then_some(self.due)
    }

    pub(crate) fn on_deadline(&mut self, now: Mono, fx: &mut Effects<HandlerAction>) {
        if self.due <= now {
            self.due = now + INTERVAL;
            for (request_id, topic) in (FIRST_REQUEST..).zip(&self.topics) {
                fx.push(HandlerAction::Request(ClientRequest::GetPartitions {
                    request_id,
                    topic: topic.to_string(),
                    create: false,
                }));
            }
        }
    }

    /// A topic's partitions, if `event` responds to one of these requests. A failure gives none, until the next request.
    pub(crate) fn partitions_in(&self, event: &ClientEvent) -> Option<Vec<TopicName>> {
        let ClientEvent::Partitions { request_id, outcome, .. } = event else { return None };
        let topic = self.topics.get(usize::try_from(request_id.checked_sub(FIRST_REQUEST)?).ok()?)?;
        // One beyond the limit is enough for the client to be refused.
        let count = outcome.as_ref().map_or(0, |count| (*count).min(PARTITIONS_MAX + 1));
        Some((0..count).map(|index| topic.with_partition(index)).collect())
    }
}
