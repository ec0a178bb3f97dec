//! A queue's writes: routed messages into its own topic, and its dead letters towards other queues.

use crate::api::QueueId;
use crate::barrier::Stage;
use crate::channels::Channels;
use crate::dead_letter;
use crate::definition::{Location, Overflow, QueueDefinition, QueueSettings};
use crate::error::{Error, Result};
use crate::limits::{
    PENDING_BYTES_PER_SOURCE_MAX, READ_AHEAD_MESSAGES, STALLED_DUE_BYTES_MAX, STEP_MESSAGES, TURN_WORK,
    WRITING_BYTES_PER_QUEUE_MAX,
};
use crate::message::Message;
use crate::outbox::{JobId, Outgoing, Purpose, QueueWrite};
use crate::parts::Parts;
use crate::publish::{self, DELAYED_BY, POSTPONED_FOR, Targets};
use crate::queue::Queue;
use crate::reason::Reason;
use crate::value::{Value, set_field};
use crate::{mapping, names, routing};
use service::Env;
use std::sync::Arc;
use std::time::Duration;

const CONGESTION_PAUSE: Duration = Duration::from_millis(100);

pub(crate) fn write_copies(parts: &mut Parts, id: QueueId, env: &mut dyn Env) {
    // A purge is emptying the window, which later messages must not enter yet.
    if parts.queues.get(id).is_some_and(|queue| queue.barrier.stage == Stage::Purging) {
        return parts.schedule.wake(id);
    }
    // A step delivers one message, so writing more would let publishers outrun consumers that could keep up.
    let can_deliver = |queue: &Queue| queue.window.ready_count() > 0 && queue.rotation.waiting().next().is_some();
    let count = if parts.queues.get(id).is_some_and(can_deliver) { 1 } else { STEP_MESSAGES };
    for _ in 0..count {
        let Some(queue) = parts.queues.get_mut(id) else { return };
        let has_room = |_: &mut _| queue.writing_bytes < WRITING_BYTES_PER_QUEUE_MAX && parts.outbox.admit(id);
        let Some(Outgoing { job, number, message }) = queue.outgoing.pop_front_if(has_room) else { return };
        base::release_if_empty(&mut queue.outgoing);
        let (size, body_bytes) = (message.size(), message.payload.len() as u64);
        if is_full(queue, body_bytes, &parts.channels) {
            queue.barrier.on_published(number);
            refuse(parts, id, job, message, env);
        } else {
            let sender = parts.outbox.purpose(job).and_then(Purpose::client);
            let body_bytes = Some(body_bytes).filter(|_| message.deliver_at_ms <= Some(env.now().wall_ms));
            body_bytes.into_iter().for_each(|bytes| queue.backlog.on_write(bytes));
            if queue.writing_bytes == 0 {
                queue.write_progress_at = env.now().mono;
            }
            queue.writing_bytes += size;
            let write =
                QueueWrite { queue: id, number, size, body_bytes, message: sender.is_none().then(|| message.clone()) };
            let mut message = Arc::unwrap_or_clone(message);
            queue.mark_scheduled(&mut message, env.now().wall_ms);
            let ticket = env.publish(&queue.definition.location.topic, message, sender);
            parts.outbox.track(ticket, job, Some(write));
        }
        if !parts.schedule.spend(1 + size / 2_048) {
            break;
        }
    }
    parts.schedule.wake(id);
}

/// Messages that waiting consumers will take as soon as they are stored do not count.
fn is_full(queue: &Queue, body_bytes: u64, channels: &Channels) -> bool {
    let (settings, expected) = (&queue.definition.settings, queue.backlog.expected);
    if settings.overflow == Overflow::DropHead {
        return false;
    }
    let messages = queue.window.ready_count() as u64 + expected.messages + 1;
    let bytes = queue.window.bytes + expected.bytes + body_bytes;
    let waiting = queue.rotation.waiting().take(STEP_MESSAGES).filter(|handle| queue.is_active(*handle));
    let takers = waiting.filter_map(|handle| channels.consumers.get(&handle)).filter(|own| own.rule.is_none());
    settings.is_exceeded_by(messages, bytes) && {
        let room = takers.map(|consumer| u64::from(consumer.room())).sum::<u64>().min(READ_AHEAD_MESSAGES as u64);
        room < messages && settings.is_exceeded_by(messages - room, bytes - bytes / messages * room)
    }
}

/// As in a classic queue of RabbitMQ, a dead letter that meets a full queue is dropped.
fn refuse(parts: &mut Parts, id: QueueId, job: JobId, message: Arc<service::Message>, env: &mut dyn Env) {
    let (Some(&Purpose::Publish(client, _)), Some(queue)) = (parts.outbox.purpose(job), parts.queues.get(id)) else {
        parts.counters.dead_letters_dropped += 1;
        return publish::finish_queue_write(parts, id, job, Ok(()), env);
    };
    let error = Error::queue_full(queue.name());
    let settings = &queue.definition.settings;
    if settings.overflow == Overflow::RejectPublishDlx
        && settings.dead_letter_exchange.is_some()
        && !parts.outbox.is_congested()
    {
        let mut message = mapping::decode(Arc::unwrap_or_clone(message));
        if let Ok(targets) = route(parts, id, &mut message, Reason::MaxLength, env) {
            publish::send(parts, targets, message, Purpose::Overflow(client), env);
        }
    }
    publish::finish_write(parts, job, Err(error), env);
}

/// In the delay queue, each message that is due counts as a dead letter.
pub(crate) fn send_dead_letter(parts: &mut Parts, id: QueueId, env: &mut dyn Env) {
    let Some(queue) = parts.queues.get_mut(id) else { return };
    let limit = if queue.is_delay_queue() { STALLED_DUE_BYTES_MAX } else { PENDING_BYTES_PER_SOURCE_MAX };
    if queue.window.dead_count() == 0 || queue.forwarding_bytes > limit {
        return;
    }
    if queue.is_delay_queue()
        && let Some(at) = parts.due.full_until(env.now().mono)
    {
        return parts.schedule.wake_at(id, at);
    }
    if parts.outbox.is_congested() {
        return parts.schedule.wake_at(id, env.now().mono + CONGESTION_PAUSE);
    }
    let Some((entry, message)) = queue.window.pop_dead(&parts.cache, env) else { return };
    if queue.definition.keeps_rejected && parts.queues.named(names::DEAD_LETTER_QUEUE).is_none() {
        create_dead_letter_queue(parts, env);
    }
    parts.cache.remove(entry.slot);
    parts.schedule.wake(id);
    let mut message = Arc::unwrap_or_clone(message);
    let targets = route(parts, id, &mut message, entry.reason.unwrap_or(Reason::Expired), env);
    let purpose = Purpose::Forward(id, Box::new(entry));
    match targets {
        Ok(targets) => publish::send(parts, targets, message, purpose, env),
        Err(error) => {
            let job = parts.outbox.start(purpose, 0, 1);
            publish::finish_write(parts, job, Err(error), env);
        }
    }
}

fn create_dead_letter_queue(parts: &mut Parts, env: &mut dyn Env) {
    let name = names::DEAD_LETTER_QUEUE.to_owned();
    let definition = QueueDefinition {
        location: Location { topic: name.clone(), subscription: names::SUBSCRIPTION.to_owned() },
        name,
        settings: QueueSettings { is_durable: true, ..QueueSettings::default() },
        may_create_topic: true,
        ..QueueDefinition::default()
    };
    parts.queues.insert(definition, env.now().mono).record(&mut parts.store, env);
}

fn route(parts: &mut Parts, id: QueueId, message: &mut Message, reason: Reason, env: &dyn Env) -> Result<Targets> {
    let source = parts.queues.get(id).filter(|queue| !queue.is_delay_queue());
    let targets = match source {
        Some(source) => route_dead_letter(parts, source, message, reason, env),
        None => route_delayed(parts, message).map(|targets| targets.postpone_blocked(parts, env.now().mono)),
    };
    let header_work = (message.size() - message.body.len()) / 128;
    parts.schedule.spend(header_work + targets.as_ref().map_or(TURN_WORK, |targets| targets.work));
    match (source, targets.as_ref().map(Targets::count)) {
        (Some(_), Ok(0)) => parts.counters.dead_letters_dropped += 1,
        (Some(_), Ok(_)) => parts.counters.dead_lettered += 1,
        (None, Ok(0)) => parts.counters.unroutable += 1,
        _ => (),
    }
    targets
}

fn route_dead_letter(
    parts: &Parts,
    source: &Queue,
    message: &mut Message,
    reason: Reason,
    env: &dyn Env,
) -> Result<Targets> {
    dead_letter::record(message, &source.definition, reason, env.now().wall_ms);
    let mut route = routing::route(&parts.exchanges, &[&message.exchange], message)?;
    if source.definition.keeps_rejected {
        route.queues = vec![names::DEAD_LETTER_QUEUE];
    } else if message.exchange.is_empty() && source.definition.settings.dead_letter_key.is_none() {
        // The key is the publisher's choice, who could otherwise reach any queue.
        route.queues = vec![source.name()];
    }
    let cycle = dead_letter::cycle(message);
    route.queues.retain(|name| !cycle.contains(name));
    Ok(Targets::of(&route, parts))
}

fn route_delayed(parts: &Parts, message: &mut Message) -> Result<Targets> {
    let [exchanges, queues]: [Vec<String>; 2] = [DELAYED_BY, POSTPONED_FOR]
        .map(|name| message.extension(name).and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default());
    message.extensions.retain(|(name, _)| name != DELAYED_BY && name != POSTPONED_FOR);
    message.deliver_at_ms = None;
    // A negative delay tells consumers how long the message has waited, and keeps it from waiting again.
    if let Some(ms) = routing::delay_ms(message) {
        set_field(&mut message.headers, routing::DELAY, i32::try_from(-ms).map_or(Value::I64(-ms), Value::I32));
    }
    let starts: Vec<_> = exchanges.iter().map(String::as_str).collect();
    let mut route = routing::route(&parts.exchanges, &starts, message)?;
    route.queues.extend(queues.iter().map(String::as_str));
    Ok(Targets::of(&route, parts))
}
