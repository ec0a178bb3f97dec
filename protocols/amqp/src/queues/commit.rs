//! Checks all messages of a transaction before the first is published, so that a foreseeable refusal leaves nothing stored.

use crate::queues::api::{ChannelId, QueueId, Target};
use crate::queues::backlog::Amount;
use crate::queues::error::{Error, Result, invalid};
use crate::queues::message::Message;
use crate::queues::parts::Parts;
use crate::queues::{forward, names, publish};
use service::Env;
use std::collections::BTreeMap;

/// The progress of [`crate::queues::VirtualHost::check_commit`] through one transaction.
#[derive(Default)]
pub(crate) struct CommitCheck {
    /// The messages that have passed.
    pub passed: usize,
    /// What each queue gets beyond the writes that it has started.
    added: BTreeMap<QueueId, Amount>,
}

pub(crate) fn check(
    parts: &mut Parts,
    channel: ChannelId,
    target: Target<'_>,
    message: &Message,
    check: &mut CommitCheck,
    env: &mut dyn Env,
) -> Result<bool> {
    let exchange = if let Target::Exchange(name) = target { Some(parts.exchanges.resolve(name)) } else { None };
    let target = exchange.as_deref().map_or(target, Target::Exchange);
    let (targets, requester) = publish::admit(parts, channel, target, &mut message.clone(), env)?;
    if let Target::Topic(name) = target {
        check_size(&names::topic(name, env), message, env)?;
    } else if targets.count() > targets.queues.len() {
        check_size(names::DELAY_TOPIC, message, env)?;
    }
    for id in &targets.queues {
        let Some(queue) = parts.queues.get_mut(*id) else { continue };
        queue.has_unchecked_commit |= !queue.is_measured(env.now().mono);
        check_size(&queue.definition.location.topic, message, env)?;
        let added = check.added.entry(queue.id).or_insert(Amount { messages: queue.outgoing.len() as u64, bytes: 0 });
        let with_message = Amount { messages: added.messages + 1, bytes: added.bytes + message.body.len() as u64 };
        if forward::is_full(queue, with_message, &parts.channels) {
            parts.counters.refused += 1;
            return Err(Error::queue_full(queue.name()));
        }
        // A delayed message does not count until it is due.
        if message.deliver_at_ms <= Some(env.now().wall_ms) {
            *added = with_message;
        }
    }
    parts.channels.by_id.entry(channel).and_modify(|channel| channel.is_transactional = true);
    check.passed += 1;
    Ok(targets.count() > 0 || requester.is_some() || matches!(target, Target::Topic(_)))
}

fn check_size(topic: &str, message: &Message, env: &dyn Env) -> Result<()> {
    let bytes = message.body.len();
    let limit = env.metadata().message_bytes_max_of(topic);
    if bytes > limit {
        let rule = format!("maxMessageSize of topic '{topic}' or its tenant, which is {limit}");
        return invalid(format!("a message of {bytes} bytes exceeds {rule}; send smaller messages, or raise it"));
    }
    Ok(())
}
