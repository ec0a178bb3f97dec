//! Reserved names, and the topics and subscriptions that queues are stored in.

use crate::queues::error::{ErrorKind, Result, invalid};
use crate::queues::limits::NAME_BYTES_MAX;
use base::{Domain, NamespaceName, TopicName};
use service::Env;
use service::queue_names::TEMPORARY_SUBSCRIPTION_PREFIX;
pub(crate) use service::queue_names::{SUBSCRIPTION, TEMPORARY_QUEUE_PREFIX};
use std::borrow::Cow;

/// The pseudo-queue of direct reply-to.
pub(crate) const DIRECT_REPLY_TO: &str = "amq.rabbitmq.reply-to";
pub(crate) const REPLY_PREFIX: &str = "amq.rabbitmq.reply-to.";
pub(crate) const RESERVED_PREFIX: &str = "amq.";
pub(crate) const GENERATED_PREFIX: &str = "amq.gen-";
/// The queue in which the messages of delayed exchanges wait. No client can name it.
pub(crate) const DELAY_QUEUE: &str = "amq.delayed";
pub(crate) const DELAY_TOPIC: &str = "__transaction_amqp_delayed";
/// The default dead-letter queue, under the name that ActiveMQ's users know.
pub(crate) const DEAD_LETTER_QUEUE: &str = "ActiveMQ.DLQ";

/// The name of the queue of a topic subscription.
pub(crate) fn subscription_queue(name: &str) -> String {
    format!("amq.sub.{name}")
}

pub(crate) fn generate(prefix: &str, env: &mut dyn Env) -> String {
    format!("{prefix}{:016x}{:016x}", env.random(), env.random())
}

/// Removes line breaks from the name of a queue or exchange, as RabbitMQ does, unless one `exists` with them.
pub(crate) fn resolve(name: &str, exists: impl FnOnce(&str) -> bool) -> Cow<'_, str> {
    const LINE_BREAKS: [char; 2] = ['\r', '\n'];
    if !name.contains(LINE_BREAKS) || name.starts_with(RESERVED_PREFIX) || exists(name) {
        return name.into();
    }
    name.replace(LINE_BREAKS, "").into()
}

pub(crate) fn check_length(kind: &str, name: &str) -> Result<()> {
    if (1..=NAME_BYTES_MAX).contains(&name.len()) {
        return Ok(());
    }
    invalid(format!("{kind} name '{name:.60}' must have 1 to {NAME_BYTES_MAX} bytes"))
}

pub(crate) fn check_unreserved(kind: &str, name: &str) -> Result<()> {
    if name.is_empty() || name.starts_with(RESERVED_PREFIX) {
        let text = format!("{kind} name '{name:.255}' is reserved; choose one that does not start with 'amq.'");
        return Err(ErrorKind::AccessRefused.because(text));
    }
    check_length(kind, name)
}

fn escape(name: &str, is_escaped: impl Fn(char) -> bool) -> String {
    let mut escaped = String::with_capacity(name.len());
    for character in name.chars() {
        if matches!(character, '%' | '/') || character.is_control() || is_escaped(character) {
            escaped.extend(character.encode_utf8(&mut [0; 4]).bytes().map(|byte| format!("%{byte:02X}")));
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// The topic of a queue or of a JMS topic. Different names have different topics, and none is a partition or a system topic.
pub(crate) fn topic(name: &str, env: &dyn Env) -> String {
    topic_in(name, env.namespace())
}

/// The local name of the topic that stores a queue.
pub fn topic_in(name: &str, namespace: &NamespaceName) -> String {
    let plain = escape(name, |_| false);
    let parsed = TopicName::new(Domain::Persistent, namespace.clone(), &plain);
    let is_reserved = parsed.is_ok_and(|topic| topic.is_system() || topic.partition().is_some());
    if is_reserved || name.starts_with("__") { escape(name, |character| matches!(character, '_' | '-')) } else { plain }
}

/// The prefix keeps a client from taking over, and then deleting, the subscription of a queue or of another protocol.
pub(crate) fn subscription(name: &str, is_durable: bool) -> String {
    let name = escape(name, |_| false);
    if is_durable { format!("{SUBSCRIPTION}-{name}") } else { format!("{TEMPORARY_SUBSCRIPTION_PREFIX}{name}") }
}
