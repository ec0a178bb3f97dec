//! Takes a message from a client to the outgoing lists of its queues, and completes the job when the writes are done.

use crate::queues::access::Access;
use crate::queues::api::{Caller, ChannelId, ConsumerHandle, Delivery, Notice, Published, QueueId, Target};
use crate::queues::channels::Channels;
use crate::queues::definition::{Location, QueueDefinition, QueueSettings};
use crate::queues::error::{Error, ErrorKind, Result, check_limit, invalid, not_found};
use crate::queues::limits::{PENDING_BYTES_MAX, PUBLISH_WAIT, TURN_WORK};
use crate::queues::message::Message;
use crate::queues::outbox::{JobId, Outgoing, Purpose, Retry};
use crate::queues::parts::Parts;
use crate::queues::replies::DirectReply;
use crate::queues::routing::{self, BCC, CC, Route};
use crate::queues::value::Value;
use crate::queues::{dead_letter, mapping, names, purge};
use base::Mono;
use service::acl::AclOperation;
use service::{ClientId, Env, Ticket};
use std::sync::Arc;
use std::time::Duration;

/// The extension with the exchanges at which a delayed message continues, as a JSON array.
pub(crate) const DELAYED_BY: &str = "delayed-by";
/// In its place, the blocked queues that a message was routed to when it was due.
pub(crate) const POSTPONED_FOR: &str = "postponed-for";
const POSTPONEMENT_MAX: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_secs(1);
/// The bookkeeping for one write.
const WRITE_BYTES: usize = 128;

/// Where a routed message is stored.
#[derive(Default)]
pub(crate) struct Targets {
    pub queues: Vec<QueueId>,
    /// The extension of the message for the delay queue.
    delay: Option<(&'static str, String)>,
    /// Replaces the message's own delay.
    postponement: Option<Duration>,
    pub work: usize,
}

impl Targets {
    pub(crate) fn of(route: &Route<'_>, parts: &Parts) -> Self {
        Self {
            queues: route
                .queues
                .iter()
                .filter_map(|name| Some(parts.queues.routable(&parts.queues.resolve(name))?.id))
                .collect(),
            delay: (!route.delayed_by.is_empty())
                .then(|| (DELAYED_BY, serde_json::json!(route.delayed_by).to_string())),
            postponement: None,
            work: 1 + route.steps / 16 + route.queues.len() / 2,
        }
    }

    /// Replaces the blocked queues of a due message by the delay queue. The delay grows with the time that they have been blocked.
    pub(crate) fn postpone_blocked(mut self, parts: &Parts, now: Mono) -> Self {
        let mut blocked = Vec::new();
        self.queues.retain(|id| {
            let oldest = parts
                .queues
                .get(*id)
                .and_then(|queue| Some((queue.name(), now.since(*queue.due_jobs.values().next()?))));
            let stalled = oldest.filter(|(_, waited)| *waited >= PUBLISH_WAIT);
            blocked.extend(stalled);
            stalled.is_none()
        });
        if let Some(waited) = blocked.iter().map(|(_, waited)| *waited).min() {
            let names = serde_json::Value::from_iter(blocked.iter().map(|(name, _)| *name));
            self.delay = Some((POSTPONED_FOR, names.to_string()));
            self.postponement = Some(waited.min(POSTPONEMENT_MAX));
        }
        self
    }

    pub(crate) fn count(&self) -> usize {
        self.queues.len() + usize::from(self.delay.is_some())
    }
}

pub(crate) fn check_target(parts: &Parts, client: ClientId, target: Target<'_>, env: &mut dyn Env) -> Result<()> {
    let access = Access::of(parts, client)?;
    match target {
        Target::Exchange(name) => _ = access.named.publish(name, env)?,
        Target::Queue(_) => _ = access.named.publish("", env)?,
        Target::Topic(_) => (),
    }
    match target {
        Target::Exchange(name) if !name.is_empty() && parts.exchanges.get(name)?.settings.is_internal => {
            Err(ErrorKind::AccessRefused
                .because(format!("exchange '{name}' is internal; publish to one that is bound to it")))
        }
        Target::Exchange(_) => Ok(()),
        Target::Queue(name) if name.starts_with(names::REPLY_PREFIX) => Ok(()),
        Target::Queue(name) => {
            let queue = parts.queues.routable(name).ok_or_else(|| not_found("queue", name))?;
            access.check_route("", std::iter::once(queue.definition.location.topic.as_str()), &[], env)
        }
        Target::Topic(name) if name.starts_with(names::GENERATED_PREFIX) && parts.queues.named(name).is_none() => {
            Err(not_found("temporary topic", name))
        }
        Target::Topic(name) => {
            names::check_length("topic", name)?;
            access.check_produce(&names::topic(name, env), true, env)
        }
    }
}

pub(crate) fn publish(
    parts: &mut Parts,
    channel: ChannelId,
    target: Target<'_>,
    mut message: Message,
    token: Option<u64>,
    env: &mut dyn Env,
) -> Result<Published> {
    let client = channel.client;
    let exchange = if let Target::Exchange(name) = target { Some(parts.exchanges.resolve(name)) } else { None };
    let target = exchange.as_deref().map_or(target, Target::Exchange);
    let mut purpose = Purpose::Publish(client, token.map(|token| Caller { channel, token }));
    let (targets, requester) = admit(parts, channel, target, &mut message, env)?;
    parts.counters.published += 1;
    parts.traffic.published.add(1, env.now().wall_ms);
    if let Target::Topic(name) = target {
        let job = start(parts, purpose, message.size(), 1);
        let topic = names::topic(name, env);
        let ticket = write(&topic, mapping::encode(&message), parts.outbox.purpose(job), &parts.channels, env);
        parts.outbox.track(ticket, job, None);
        return Ok(Published::Routed);
    }
    if let Some(requester) = requester {
        env.charge_unlogged(client, message.billed_bytes());
        let message = Arc::new(mapping::decode(encode_routed(&mut message.clone())));
        let publish_time_ms = env.now().wall_ms;
        let delivery = Delivery {
            tag: 0,
            message,
            is_settled: true,
            is_redelivered: false,
            is_from_stream: false,
            delivery_count: 0,
            publish_time_ms,
        };
        parts.channels.push_direct_reply(DirectReply { sender: client, consumer: requester, delivery });
    } else if targets.count() == 0 {
        parts.counters.unroutable += 1;
        message.headers.retain(|(name, _)| name != BCC);
        return Ok(Published::Unroutable(Box::new(message)));
    }
    if let Some(token) = token.filter(|_| base::seeded::is_active("AmqpConfirmBeforeWrite")) {
        parts.notices.push_back(Notice::Confirm { channel, token, result: Ok(()) });
        purpose = Purpose::Publish(client, None);
    }
    send(parts, targets, message, purpose, env);
    Ok(Published::Routed)
}

pub(crate) fn is_commit(purpose: Option<&Purpose>, channels: &Channels) -> bool {
    let Some(Purpose::Publish(_, Some(caller))) = purpose else { return false };
    channels.channel(caller.channel).is_some_and(|channel| channel.is_transactional)
}

/// Acknowledgements follow the receipts of a commit and of a forwarded message, so these are exempt from write caching.
pub(crate) fn write(
    topic: &str,
    message: service::Message,
    purpose: Option<&Purpose>,
    channels: &Channels,
    env: &mut dyn Env,
) -> Ticket {
    let sender = purpose.and_then(Purpose::client);
    if sender.is_none() || is_commit(purpose, channels) {
        env.publish_with_fsync(topic, message, sender)
    } else {
        env.publish(topic, message, sender)
    }
}

/// Validates, routes and authorizes a message. Returns its queues, and the consumer of a direct reply.
pub(crate) fn admit(
    parts: &mut Parts,
    channel: ChannelId,
    target: Target<'_>,
    message: &mut Message,
    env: &mut dyn Env,
) -> Result<(Targets, Option<ConsumerHandle>)> {
    let client = channel.client;
    prepare(parts, channel, target, message, env)?;
    let route = match target {
        Target::Exchange(name) => routing::route(&parts.exchanges, &[name], message)
            .inspect_err(|_| parts.channels.charge(client, TURN_WORK, 0))?,
        Target::Queue(name) => Route { queues: vec![name], ..Route::default() },
        Target::Topic(_) => return Ok((Targets::default(), None)),
    };
    let targets = Targets::of(&route, parts);
    parts.channels.charge(client, targets.work, 0);
    let queues = || targets.queues.iter().filter_map(|id| parts.queues.get(*id));
    let topics = queues().map(|queue| queue.definition.location.topic.as_str());
    let access = Access::of(parts, client)?;
    access.check_route(&message.exchange, topics, &route.delayed_by, env)?;
    access.named.check_keys(
        AclOperation::Write,
        &parts.exchanges,
        &message.exchange,
        routing::all_keys(message),
        env,
    )?;
    if message.deliver_at_ms > Some(env.now().wall_ms)
        && let Some(stream) = queues().find(|queue| queue.settings.is_stream())
    {
        return invalid(format!("stream '{}' cannot delay a delivery; use a delayed exchange", stream.name()));
    }
    let requester = route.queues.iter().find_map(|name| parts.channels.reply_addresses.get(*name)).copied();
    if requester.is_some() {
        check_reply_size(message, env)?;
    }
    Ok((targets, requester))
}

/// A direct reply has no topic that would check it.
fn check_reply_size(message: &Message, env: &dyn Env) -> Result<()> {
    let bytes = message.body.len();
    match env.metadata().message_bytes_max {
        Some(limit) if bytes > limit as usize => invalid(format!(
            "a direct reply of {bytes} bytes exceeds maxMessageSize of the tenant, which is {limit}; send smaller messages, or raise it"
        )),
        _ => Ok(()),
    }
}

/// A message that is too costly to route counts as routable: its publish fails with that error.
pub(crate) fn has_route(parts: &mut Parts, client: ClientId, exchange: &str, message: &Message) -> bool {
    let targets = routing::route(&parts.exchanges, &[exchange], message).ok().map(|route| Targets::of(&route, parts));
    parts.channels.charge(client, targets.as_ref().map_or(TURN_WORK, |targets| targets.work), 0);
    targets.is_none_or(|targets| targets.count() > 0)
}

fn prepare(
    parts: &Parts,
    channel: ChannelId,
    target: Target<'_>,
    message: &mut Message,
    env: &mut dyn Env,
) -> Result<()> {
    if !matches!(target, Target::Queue(_)) {
        check_target(parts, channel.client, target, env)?;
    }
    let pending_bytes = parts.outbox.bytes + parts.channels.direct_replies.bytes;
    check_limit(pending_bytes, PENDING_BYTES_MAX, "bytes of unconfirmed messages per virtual host")?;
    message.exchange.clear();
    dead_letter::mark_published(message);
    if let Target::Exchange(exchange) = target {
        message.exchange.push_str(exchange);
        if message.headers.iter().any(|(name, value)| (name == CC || name == BCC) && !matches!(value, Value::Array(_)))
        {
            return invalid("the headers CC and BCC must be arrays of routing keys");
        }
    }
    if message.reply_to.as_deref() == Some(names::DIRECT_REPLY_TO) {
        message.reply_to = parts.channels.channel(channel).and_then(|channel| channel.reply_address.clone());
        if message.reply_to.is_none() {
            return invalid("the channel has no consumer for direct replies; consume from amq.rabbitmq.reply-to first");
        }
    }
    Ok(())
}

fn encode_routed(message: &mut Message) -> service::Message {
    message.headers.retain(|(name, value)| name != BCC || !matches!(value, Value::Array(_)));
    mapping::encode(message)
}

fn start(parts: &mut Parts, purpose: Purpose, size: usize, writes: usize) -> JobId {
    let bytes = size + writes * WRITE_BYTES;
    if let Some(client) = purpose.client() {
        parts.channels.charge(client, 0, bytes);
    } else if let Purpose::Forward(source, _) = purpose
        && let Some(source) = parts.queues.get_mut(source)
    {
        source.forwarding_bytes += bytes;
    }
    parts.outbox.start(purpose, bytes, writes)
}

/// Starts the job of storing a message in its targets, of which there may be none.
pub(crate) fn send(parts: &mut Parts, targets: Targets, mut message: Message, purpose: Purpose, env: &mut dyn Env) {
    let is_due = matches!(purpose, Purpose::Forward(source, _) if Some(source) == parts.queues.delay_queue);
    let job = start(parts, purpose, message.size(), targets.count().max(1));
    if is_due {
        parts.due.insert(job, message.size() + targets.count() * WRITE_BYTES, env.now().mono);
        for id in &targets.queues {
            if let Some(queue) = parts.queues.get_mut(*id) {
                queue.due_jobs.insert(job, env.now().mono);
            }
        }
    }
    if targets.count() == 0 {
        return finish_write(parts, job, Ok(()), env);
    }
    if let Some((extension, names)) = targets.delay {
        let mut delayed = message.clone();
        // Another protocol's producer may have set it on a dead letter.
        delayed.extensions.retain(|(name, _)| name != POSTPONED_FOR);
        delayed.extensions.push((extension.to_owned(), names));
        let own_ms = routing::delay_ms(&message).map(i64::unsigned_abs);
        let delay_ms = targets.postponement.map(|time| time.as_millis() as u64).or(own_ms);
        delayed.deliver_at_ms = delay_ms.map(|ms| env.now().wall_ms + ms);
        let queue = delay_queue(parts, env);
        enqueue(parts, queue, job, Arc::new(mapping::encode(&delayed)), env);
    }
    prepare_for_queues(parts, &targets.queues, &mut message, env);
    let stored = Arc::new(encode_routed(&mut message));
    targets.queues.into_iter().for_each(|queue| enqueue(parts, queue, job, stored.clone(), env));
}

/// Adds to a message what only some queues need, and tells the queues of its TTL, delay or high priority.
fn prepare_for_queues(parts: &mut Parts, queues: &[QueueId], message: &mut Message, env: &mut dyn Env) {
    let mut needs_keys = false;
    for id in queues {
        let Some(queue) = parts.queues.get_mut(*id) else { continue };
        queue.read_ahead.has_expirations |= message.ttl_ms.is_some();
        if message.deliver_at_ms.is_some() {
            queue.read_ahead.on_mixed_entry();
        }
        let settings = &queue.settings;
        let has_priorities = &mut queue.definition.has_priorities;
        needs_keys |= settings.dead_letter_exchange.is_some() && settings.dead_letter_key.is_none();
        if settings.max_priority.is_some() {
            message.priority = message.priority.or(message.default_priority);
        } else if settings.rank(message.priority) > 0 && !*has_priorities {
            *has_priorities = true;
            queue.record(&mut parts.store, env);
        }
    }
    if needs_keys {
        dead_letter::save_hidden_keys(message);
    }
}

fn delay_queue(parts: &mut Parts, env: &mut dyn Env) -> QueueId {
    parts.queues.delay_queue.unwrap_or_else(|| {
        let definition = QueueDefinition {
            name: names::DELAY_QUEUE.to_owned(),
            location: Location { topic: names::DELAY_TOPIC.to_owned(), subscription: names::SUBSCRIPTION.to_owned() },
            settings: QueueSettings { is_durable: true, ..QueueSettings::default() },
            may_create_topic: true,
            owns_topic: true,
            ..QueueDefinition::default()
        };
        let queue = parts.queues.insert(definition, env.now().mono);
        queue.record(&mut parts.store, env);
        queue.id
    })
}

fn enqueue(parts: &mut Parts, id: QueueId, job: JobId, message: Arc<service::Message>, env: &mut dyn Env) {
    let Some(queue) = parts.queues.existing(id) else { return finish_write(parts, job, Ok(()), env) };
    queue.outgoing.push_back(Outgoing { job, number: queue.barrier.on_publish(), message });
    parts.schedule.wake(id);
}

pub(crate) fn on_done(parts: &mut Parts, ticket: Ticket, result: Result<()>, env: &mut dyn Env) {
    let Some((job, write)) = parts.outbox.untrack(ticket) else { return };
    let Some(write) = write else { return finish_write(parts, job, result, env) };
    if let Some(queue) = parts.queues.get_mut(write.queue) {
        queue.writing_bytes -= write.size;
        queue.write_progress_at = env.now().mono;
        queue.barrier.on_published(write.number);
        queue.traffic.published.add(result.is_ok().into(), env.now().wall_ms);
        write.body_bytes.into_iter().for_each(|bytes| queue.backlog.on_written(bytes, result.is_ok()));
        parts.schedule.wake(write.queue);
    } else {
        parts.cleanup.on_written(write.queue, write.size, env);
    }
    match (result, write.message) {
        (Err(error), Some(message)) => fail_write(parts, write.queue, job, message, error, env),
        (result, _) => finish_queue_write(parts, write.queue, job, result, env),
    }
}

/// A forwarded message has no publisher that could retry, so this does, unless the message itself is at fault.
pub(crate) fn fail_write(
    parts: &mut Parts,
    queue: QueueId,
    job: JobId,
    message: Arc<service::Message>,
    error: Error,
    env: &mut dyn Env,
) {
    if error.kind != ErrorKind::PreconditionFailed
        && let Some(Purpose::Forward(source, _)) = parts.outbox.purpose(job)
        && let Some(source) = parts.queues.get_mut(*source)
    {
        source.forward_error = Some(error);
        parts.outbox.retries.push_back(Retry { at: env.now().mono + RETRY, job, queue, message });
    } else {
        finish_queue_write(parts, queue, job, Err(error), env);
    }
}

pub(crate) fn retry(parts: &mut Parts, env: &mut dyn Env) {
    for _ in 0..TURN_WORK {
        let Some(retry) = parts.outbox.retries.pop_front_if(|retry| retry.at <= env.now().mono) else { break };
        enqueue(parts, retry.queue, retry.job, retry.message, env);
    }
}

pub(crate) fn finish_queue_write(parts: &mut Parts, id: QueueId, job: JobId, result: Result<()>, env: &mut dyn Env) {
    if let Some(queue) = parts.queues.get_mut(id) {
        queue.due_jobs.remove(&job);
    }
    finish_write(parts, job, result, env);
}

pub(crate) fn finish_write(parts: &mut Parts, job_id: JobId, result: Result<()>, env: &mut dyn Env) {
    let Some(job) = parts.outbox.finish_write(job_id, result) else { return };
    if let Some(client) = job.purpose.client() {
        parts.channels.release(client, job.bytes);
    }
    let result = job.error.map_or(Ok(()), Err);
    match job.purpose {
        Purpose::Publish(_, caller) => {
            parts.counters.refused += u64::from(result.is_err());
            parts.notices.extend(caller.map(|Caller { channel, token }| Notice::Confirm { channel, token, result }));
        }
        Purpose::Overflow(_) => {
            if let Err(error) = result {
                parts.counters.dead_letters_dropped += 1;
                parts
                    .warnings
                    .log(format!("a message that a full queue refused is not dead-lettered: {}", error.text), env);
            }
        }
        Purpose::Reply(caller, reply) => parts.notices.push_back(caller.reply(result.map(|()| *reply))),
        Purpose::Purge(id, step) => purge::on_done(parts, id, job_id, step, env),
        Purpose::FindInherited(reader) => {
            if let Some(inherited) = parts.queues.reading_with(reader).and_then(|queue| queue.inherited.as_mut()) {
                inherited.ends = Some(env.ends(reader));
            }
        }
        Purpose::Forward(id, entry) => {
            parts.due.remove(job_id);
            let Some(source) = parts.queues.get_mut(id) else {
                parts.counters.dead_letters_dropped += u64::from(result.is_err());
                return;
            };
            source.forwarding -= 1;
            source.forwarding_bytes -= job.bytes;
            source.forwarded_at = env.now().mono;
            match result {
                Ok(()) => source.ack(&entry, &mut parts.cache, env),
                Err(error) => {
                    let text = format!("queue '{}' keeps dead letters until a restart: {}", source.name(), error.text);
                    parts.warnings.log(text, env);
                    source.stranded += 1;
                    source.forward_error = Some(error);
                }
            }
            source.forward_error.take_if(|_| source.stranded == 0 && source.forwarding_bytes == 0);
            parts.schedule.wake(id);
        }
    }
}
