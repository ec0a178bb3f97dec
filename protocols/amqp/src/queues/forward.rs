//! A queue's writes: routed messages into its own topic, and its dead letters towards other queues.

use crate::queues::api::QueueId;
use crate::queues::backlog::Amount;
use crate::queues::channels::Channels;
use crate::queues::dead_letter;
use crate::queues::definition::{Location, Overflow, QueueDefinition, QueueSettings};
use crate::queues::error::{Error, ErrorKind, Result};
use crate::queues::limits::{
    PENDING_BYTES_PER_SOURCE_MAX, READ_AHEAD_MESSAGES, STALLED_DUE_BYTES_MAX, STEP_MESSAGES, TURN_WORK,
    WRITING_BYTES_PER_QUEUE_MAX,
};
use crate::queues::message::Message;
use crate::queues::outbox::{JobId, Outgoing, Purpose, QueueWrite};
use crate::queues::parts::Parts;
use crate::queues::publish::{self, DELAYED_BY, POSTPONED_FOR, Targets};
use crate::queues::queue::Queue;
use crate::queues::reason::Reason;
use crate::queues::value::{Value, set_field};
use crate::queues::{mapping, names, purge, regions, routing};
use service::Env;
use std::sync::Arc;
use std::time::Duration;

const CONGESTION_PAUSE: Duration = Duration::from_millis(100);
/// How long a dead letter that no queue takes waits for its next routing, if it is kept.
const PARKING_TIME: Duration = Duration::from_secs(5);

/// Where a dead letter or a due message goes.
struct Routed {
    targets: Targets,
    /// Why a dead letter goes nowhere, with the remedy.
    obstacle: Option<String>,
    /// It stays in its queue instead of being dropped.
    is_kept: bool,
}

impl Routed {
    fn of(targets: Targets) -> Self {
        Self { targets, obstacle: None, is_kept: false }
    }
}

pub(crate) fn write_copies(parts: &mut Parts, id: QueueId, env: &mut dyn Env) {
    if let Some(queue) = parts.queues.get_mut(id)
        && !queue.is_measured(env.now().mono)
        && let Some(until) = queue.measure_until
    {
        return parts.schedule.wake_at(id, until);
    }
    // A step delivers one message, so writing more would let publishers outrun consumers that could keep up.
    let can_deliver = |queue: &Queue| queue.window.ready_count() > 0 && queue.rotation.waiting().next().is_some();
    let count = if parts.queues.get(id).is_some_and(can_deliver) { 1 } else { STEP_MESSAGES };
    for _ in 0..count {
        let Some(queue) = parts.queues.get_mut(id) else { return };
        queue.has_unchecked_commit &= !queue.outgoing.is_empty();
        let has_room = |_: &mut _| queue.writing_bytes < WRITING_BYTES_PER_QUEUE_MAX && parts.outbox.admit(id);
        let Some(Outgoing { job, number, message }) = queue.outgoing.pop_front_if(has_room) else { return };
        base::release_if_empty(&mut queue.outgoing);
        let size = message.size();
        let body_bytes = message.payload.len() as u64;
        if is_full(queue, Amount { messages: 1, bytes: body_bytes }, &parts.channels)
            && (queue.has_unchecked_commit || !publish::is_commit(parts.outbox.purpose(job), &parts.channels))
        {
            queue.barrier.on_published(number);
            refuse(parts, id, job, message, env);
        } else {
            let sender = parts.outbox.purpose(job).and_then(Purpose::client);
            let body_bytes = (message.deliver_at_ms <= Some(env.now().wall_ms)).then_some(body_bytes);
            body_bytes.into_iter().for_each(|bytes| queue.backlog.on_write(bytes));
            if queue.writing_bytes == 0 {
                queue.write_progress_at = env.now().mono;
            }
            queue.writing_bytes += size;
            let write =
                QueueWrite { queue: id, number, size, body_bytes, message: sender.is_none().then(|| message.clone()) };
            let mut message = Arc::unwrap_or_clone(message);
            purge::mark_scheduled(queue, &mut message, env.now().wall_ms);
            regions::mark(&queue.definition, &mut message, env);
            if !parts.outbox.begin_write(job) {
                message.properties.push((service::property::COPY.to_owned(), String::new()));
            }
            let ticket = publish::write(
                &queue.definition.location.topic,
                message,
                parts.outbox.purpose(job),
                &parts.channels,
                env,
            );
            parts.outbox.track(ticket, job, Some(write));
        }
        if !parts.schedule.spend(1 + size / 2_048) {
            break;
        }
    }
    parts.schedule.wake(id);
}

/// Messages that waiting consumers will take as soon as they are stored do not count.
pub(crate) fn is_full(queue: &Queue, added: Amount, channels: &Channels) -> bool {
    let settings = &queue.settings;
    let expected = queue.backlog.expected;
    if settings.overflow == Overflow::DropHead {
        return false;
    }
    let kept = if settings.keeps_dead_letters() { queue.window.dead_count() } else { 0 };
    let messages = (queue.window.ready_count() + kept) as u64 + expected.messages + added.messages;
    let bytes = queue.window.bytes + expected.bytes + added.bytes;
    let waiting = queue.rotation.waiting().take(STEP_MESSAGES).filter(|handle| queue.is_active(*handle));
    let takers = waiting.filter_map(|handle| channels.consumers.get(&handle)).filter(|own| own.rule.is_none());
    settings.is_exceeded_by(messages, bytes) && {
        let room = takers.map(|consumer| u64::from(consumer.room())).sum::<u64>().min(READ_AHEAD_MESSAGES as u64);
        room < messages && settings.is_exceeded_by(messages - room, bytes - bytes / messages * room)
    }
}

/// As in RabbitMQ, a dead letter that meets a full queue is dropped, unless its source has the strategy `at-least-once`.
fn refuse(parts: &mut Parts, id: QueueId, job: JobId, message: Arc<service::Message>, env: &mut dyn Env) {
    let Some(queue) = parts.queues.get(id) else { return publish::finish_write(parts, job, Ok(()), env) };
    let error = Error::queue_full(queue.name());
    let settings = &queue.settings;
    let keeps = |source| parts.queues.get(source).is_some_and(|own| own.settings.keeps_dead_letters());
    let client = match parts.outbox.purpose(job) {
        Some(&Purpose::Publish(client, _)) => client,
        Some(&Purpose::Forward(source, _)) if keeps(source) => {
            return publish::fail_write(parts, id, job, message, error, env);
        }
        _ => {
            let text =
                format!("queue '{}' is full, and drops dead letters and delayed messages; consume it", queue.name());
            parts.warnings.log(text, env);
            parts.counters.dead_letters_dropped += 1;
            return publish::finish_queue_write(parts, id, job, Ok(()), env);
        }
    };
    if settings.overflow == Overflow::RejectPublishDlx && settings.dead_letter_exchange.is_some() {
        let mut message = mapping::decode(Arc::unwrap_or_clone(message));
        if let Ok(Routed { targets, is_kept: false, .. }) = route(parts, id, &mut message, Reason::MaxLength, env) {
            publish::send(parts, targets, message, Purpose::Overflow(client), env);
        }
    }
    publish::finish_write(parts, job, Err(error), env);
}

/// In the delay queue, each message that is due counts as a dead letter.
pub(crate) fn send_dead_letter(parts: &mut Parts, id: QueueId, env: &mut dyn Env) {
    let Some(queue) = parts.queues.get_mut(id) else { return };
    if queue.unpark_at.take_if(|at| *at <= env.now().mono).is_some() {
        queue.stranded -= queue.window.unpark() as u64;
    }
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
    if queue.definition.keeps_rejected
        && queue.settings.dead_letter_exchange.is_none()
        && parts.queues.named(names::DEAD_LETTER_QUEUE).is_none()
    {
        create_dead_letter_queue(parts, env);
    }
    parts.schedule.wake(id);
    let mut message = Arc::unwrap_or_clone(message);
    let routed = route(parts, id, &mut message, entry.reason.unwrap_or(Reason::Expired), env);
    if let (Ok(Routed { obstacle: Some(obstacle), is_kept: true, .. }), Some(queue)) =
        (&routed, parts.queues.get_mut(id))
    {
        queue.window.park(entry);
        queue.unpark_at.get_or_insert_with(|| env.now().mono + PARKING_TIME);
        queue.stranded += 1;
        queue.forward_error = Some(ErrorKind::NotFound.because(obstacle));
        return;
    }
    if base::seeded::is_active("AmqpDeadLetterAckedEarly") {
        env.ack(entry.reader, entry.id);
    }
    parts.cache.remove(entry.slot);
    if let Some(queue) = parts.queues.get_mut(id) {
        queue.forwarding += 1;
    }
    let purpose = Purpose::Forward(id, Box::new(entry));
    match routed {
        Ok(routed) => publish::send(parts, routed.targets, message, purpose, env),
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
    let queue = parts.queues.insert(definition, env.now().mono);
    parts.policies.apply(queue, env.now());
    queue.record(&mut parts.store, env);
}

fn route(parts: &mut Parts, id: QueueId, message: &mut Message, reason: Reason, env: &mut dyn Env) -> Result<Routed> {
    let source = parts.queues.get(id).filter(|queue| !queue.is_delay_queue());
    let routed = match source {
        Some(source) => route_dead_letter(parts, source, message, reason, env),
        None => {
            route_delayed(parts, message).map(|targets| Routed::of(targets.postpone_blocked(parts, env.now().mono)))
        }
    };
    let header_work = (message.size() - message.body.len()) / 128;
    parts.schedule.spend(header_work + routed.as_ref().map_or(TURN_WORK, |routed| routed.targets.work));
    let Routed { targets, obstacle, is_kept } = routed.as_ref().map_err(Error::clone)?;
    match (source, obstacle) {
        (Some(source), Some(obstacle)) => {
            let verb = if *is_kept { "keeps" } else { "drops" };
            parts.warnings.log(format!("queue '{}' {verb} dead letters: {obstacle}", source.name()), env);
            parts.counters.dead_letters_dropped += u64::from(!is_kept);
        }
        (Some(_), None) => parts.counters.dead_lettered += 1,
        (None, _) => parts.counters.unroutable += u64::from(targets.count() == 0),
    }
    routed
}

fn route_dead_letter(
    parts: &Parts,
    source: &Queue,
    message: &mut Message,
    reason: Reason,
    env: &dyn Env,
) -> Result<Routed> {
    let definition = &source.definition;
    let settings = &source.settings;
    if settings.dead_letter_exchange.is_none() && !definition.keeps_rejected {
        let obstacle = Some("its policy no longer names a dead-letter exchange".to_owned());
        return Ok(Routed { targets: Targets::default(), obstacle, is_kept: false });
    }
    if settings.dead_letter_exchange.is_some() && definition.may_leak_dead_letters() {
        let obstacle = Some("its creator may not read them; declare or consume it with a role that may".to_owned());
        return Ok(Routed { targets: Targets::default(), obstacle, is_kept: true });
    }
    dead_letter::restore_hidden_keys(message);
    // Otherwise its publisher has addressed the queue or its topic, and the key is a subject or a partition key.
    let has_routing_keys = !message.exchange.is_empty()
        || routing::all_keys(message).any(|key| parts.queues.resolve(key) == source.name());
    dead_letter::record(message, source.name(), settings, reason, env.now().wall_ms);
    let mut route = routing::route(&parts.exchanges, &[&message.exchange], message)?;
    if settings.dead_letter_exchange.is_none() {
        route.queues = vec![names::DEAD_LETTER_QUEUE];
    }
    let mut targets = Targets::of(&route, parts);
    if settings.dead_letters_follow_keys() && !(has_routing_keys && definition.may_dead_letter_anywhere) {
        if has_routing_keys && targets.queues.iter().any(|id| *id != source.id) {
            let obstacle = "their keys name other queues; declare it again with a role that may consume it, and produce to \
                            the whole namespace";
            return Ok(Routed { targets, obstacle: Some(obstacle.to_owned()), is_kept: true });
        }
        targets.queues = vec![source.id];
    }
    let matched = targets.count();
    let cycle = dead_letter::cycle(message);
    let exchange = &message.exchange;
    targets.queues.retain(|id| parts.queues.get(*id).is_some_and(|queue| !cycle.contains(queue.name())));
    let obstacle = (targets.count() == 0).then(|| match matched {
        0 => format!("exchange '{exchange}' is missing, or routes them to no queue; check their keys and its bindings"),
        _ => "they would return to a queue without a rejection in between; break the cycle".to_owned(),
    });
    Ok(Routed { targets, is_kept: obstacle.is_some() && settings.keeps_dead_letters(), obstacle })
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
