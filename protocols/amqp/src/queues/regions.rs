//! Queues that several regions serve at once, in a replicated namespace without a primary region.
//!
//! Acknowledgements and dead letters are replicated. If every region expired or dropped its replica of a message, an idle one would
//! remove what another has delivered, and each dead letter would multiply. So only the region that stored a message does that.

use crate::queues::definition::QueueDefinition;
use crate::queues::names;
use service::{Env, Message, Received};

/// On a message whose own region applies the TTL, length limit or delay. That of another protocol's message may have no queue.
const ORIGIN_DISCARDS: &str = "meridian.amqp.origin-discards";
/// On a message for an exclusive queue, which only that queue's connection may get.
const EXCLUSIVE: &str = "meridian.amqp.exclusive";

pub(crate) fn are_all_active(env: &dyn Env) -> bool {
    env.is_replicated() && !env.has_primary()
}

/// Prepares a message for the queue's topic.
pub(crate) fn mark(queue: &QueueDefinition, message: &mut Message, env: &dyn Env) {
    if !are_all_active(env) {
        return;
    }
    // A dead letter has the mark of its previous queue.
    message.properties.retain(|(name, _)| name != ORIGIN_DISCARDS && name != EXCLUSIVE);
    if queue.is_exclusive && !queue.name.starts_with(names::GENERATED_PREFIX) {
        message.properties.push((EXCLUSIVE.to_owned(), String::new()));
    }
    // Also without a limit here: another region may have declared the queue with one.
    message.properties.push((ORIGIN_DISCARDS.to_owned(), String::new()));
}

pub(crate) fn is_discarded_elsewhere(received: &Received, env: &dyn Env) -> bool {
    is_replica_with(ORIGIN_DISCARDS, received, env)
}

pub(crate) fn is_delivered_elsewhere(received: &Received, env: &dyn Env) -> bool {
    is_replica_with(EXCLUSIVE, received, env)
}

fn is_replica_with(mark: &str, received: &Received, env: &dyn Env) -> bool {
    received.is_replicated && are_all_active(env) && received.message.property(mark).is_some()
}
