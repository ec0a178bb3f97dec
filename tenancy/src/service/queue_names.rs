//! The names by which every region recognizes the topics and subscriptions of AMQP queues.

/// The subscription of a queue. That of a durable topic subscriber continues with a hyphen and its name.
pub const SUBSCRIPTION: &str = "amqp";
/// Starts the subscription of a topic subscriber that is not durable.
pub const TEMPORARY_SUBSCRIPTION_PREFIX: &str = "amqp.tmp-";
/// Starts a server-named queue that is not durable, and its topic.
pub const TEMPORARY_QUEUE_PREFIX: &str = "amq.gen-tmp-";

pub fn is_queue_subscription(name: &str) -> bool {
    name.strip_prefix(SUBSCRIPTION).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
}

/// Whether a subscription ends with its service's run, and so is not replicated. `topic` is a local name.
pub fn is_temporary_subscription(topic: &str, name: &str) -> bool {
    name.starts_with(TEMPORARY_SUBSCRIPTION_PREFIX)
        || (name == SUBSCRIPTION && topic.starts_with(TEMPORARY_QUEUE_PREFIX))
}
