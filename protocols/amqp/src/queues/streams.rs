//! Stream queues.
//!
//! A stream is the backlog of a queue from which only its limits remove messages. So it is stored, replicated, backed up and deleted
//! like any queue, and needs no retention policy on its topic. Each consumer scans the topic's log, past the queue's window.

use crate::queues::access::Access;
use crate::queues::api::{Caller, ConsumeSpec, ConsumerHandle, Delivery, Notice, QueueId, Reply};
use crate::queues::arguments::{AGE_RULE, Arguments, age_ms};
use crate::queues::barrier::Operation;
use crate::queues::channels::Unsettled;
use crate::queues::error::{ErrorKind, Result, check_setting, invalid};
use crate::queues::parts::Parts;
use crate::queues::queue::Queue;
use crate::queues::store::Store;
use crate::queues::value::{Value, set_field};
use crate::queues::window::Entry;
use crate::queues::{filter, mapping};
use base::Mono;
use service::{Env, Growth, ObjectLimit, Received, ScanStart, Ticket};
use std::sync::Arc;
use std::time::Duration;

pub(crate) const OFFSET: &str = "x-stream-offset";
const CHECKPOINT_DELAY: Duration = Duration::from_secs(2);

pub(crate) fn parse_start(arguments: &Arguments<'_>, now_ms: u64) -> Result<ScanStart> {
    let read = |value: &Value| match (value, value.as_str()) {
        (_, Some("first")) => Some(ScanStart::First),
        (_, Some("last")) => Some(ScanStart::Last),
        (_, Some("next")) => Some(ScanStart::Next),
        (_, Some(age)) => age_ms(age).map(|ms| ScanStart::Time(now_ms.saturating_sub(ms))),
        (Value::Timestamp(ms), _) if *ms > i128::from(now_ms) => Some(ScanStart::Next),
        (Value::Timestamp(ms), _) => Some(ScanStart::Time(u64::try_from(*ms).unwrap_or(0))),
        _ => value.as_i64().map(|offset| ScanStart::Offset(offset.max(0).cast_unsigned())),
    };
    let rule = format!("first, last, next, an offset, a timestamp, or {AGE_RULE}");
    Ok(arguments.get(OFFSET, &rule, read)?.unwrap_or(ScanStart::Next))
}

/// Refuses what a stream does not support.
pub(crate) fn check(queue: &Queue, operation: &Operation) -> Result<()> {
    let rule = match operation {
        _ if !queue.settings.is_stream() => return Ok(()),
        Operation::Get { .. } => "does not support basic.get; consume it with x-stream-offset",
        Operation::Purge(_) => "cannot be purged by a client; limit it by x-max-age or x-max-length-bytes",
        Operation::Consume(_, spec) if spec.stream_start.is_none() => "was declared during this request; retry",
        Operation::Consume(_, spec) if spec.is_browser => "cannot be browsed; consume it, which removes no message",
        Operation::Consume(_, spec) if spec.needs_credit => return Ok(()),
        Operation::Consume(_, spec) if spec.prefetch == 0 => "needs a prefetch count for each consumer; send basic.qos",
        Operation::Consume(_, spec) if spec.is_auto_ack => "needs acknowledgements; consume it without no-ack",
        _ => return Ok(()),
    };
    invalid(format!("stream '{}' {rule}", queue.name()))
}

/// Starts a consumer. Its place in the log is fixed before its reply, so `next` misses nothing that is published after that.
pub(crate) fn on_end_found(parts: &mut Parts, ticket: Ticket, env: &mut dyn Env) {
    let Some((id, caller, spec)) = parts.streams.starting.remove(&ticket) else { return };
    if parts.channels.is_open(caller.channel) {
        let reply = start(parts, id, caller, spec, env);
        parts.notices.push_back(caller.reply(reply));
    }
}

fn start(parts: &mut Parts, id: QueueId, caller: Caller, spec: ConsumeSpec, env: &mut dyn Env) -> Result<Reply> {
    let name = &spec.queue;
    let unavailable = || ErrorKind::Unavailable.because(format!("stream '{name}' cannot read its topic; retry"));
    Access::of(parts, caller.channel.client)?.consumable_queue(name, env)?;
    check_setting(parts.streams.by_scan.len(), ObjectLimit::AmqpStreamConsumers, &parts.limits)?;
    env.check_growth(Growth::Memory)?;
    let queue = parts.queues.existing(id).ok_or_else(unavailable)?;
    queue.rotation.check_exclusive(&spec)?;
    let (reader, start) = queue.reader.zip(spec.stream_start).ok_or_else(unavailable)?;
    if env.ends(reader).len() > 1 {
        return invalid(format!(
            "stream '{name}' has no offsets, because its topic has several partitions; use a queue"
        ));
    }
    let has_several_writers = env.is_replicated() && (!env.has_primary() || env.metadata().has_remote_producers);
    if has_several_writers && matches!(start, ScanStart::Offset(1..)) {
        let remedy = "start at a timestamp, or let only one region publish with `meridian geo set-primary`";
        return invalid(format!("stream '{name}' has different offsets in each region; {remedy}"));
    }
    let scan = env.scan(reader, start).ok_or_else(unavailable)?;
    let handle = parts
        .channels
        .add_consumer(caller.channel, Some(id), spec.clone(), &parts.limits)
        .inspect_err(|_| env.end_scan(scan))?;
    queue.rotation.add(handle, &spec);
    parts.streams.insert(handle, scan, &spec, env);
    Ok(Reply::Consuming(handle))
}

/// Gives the next consumer its turn, and returns it. `None` if none waits for one.
pub(crate) fn offer(parts: &mut Parts, id: QueueId, env: &mut dyn Env) -> Option<ConsumerHandle> {
    let queue = parts.queues.get_mut(id)?;
    let consumer = queue.rotation.waiting().next()?;
    let channel = parts.channels.consumers.get(&consumer)?.channel;
    let is_blocked = parts.channels.park_if_blocked(consumer, env).is_some();
    let Some((scan, received)) = (!is_blocked).then(|| parts.streams.pop(consumer, env)).flatten() else {
        queue.rotation.leave(consumer);
        return Some(consumer);
    };
    queue.rotation.end_turn(consumer);
    let entry = Entry::new(scan, &received);
    let Received { message, publish_time_ms, offset, .. } = received;
    let mut message = mapping::decode(message);
    set_field(&mut message.headers, OFFSET, Value::I64(offset?.cast_signed()));
    parts.schedule.spend(1 + message.size() / 2_048);
    let own = parts.channels.consumers.get(&consumer)?;
    let (is_selected, work) = own.rule.as_ref().map_or((true, 0), |rule| filter::evaluate(rule, &message));
    parts.schedule.spend(work);
    if !is_selected || own.spec.stream_filter.as_ref().is_some_and(|filter| !filter.matches(&message)) {
        return Some(consumer);
    }
    let is_settled = own.is_presettled();
    queue.traffic.deliver(false, env.now().wall_ms);
    parts.traffic.deliver(false, env.now().wall_ms);
    env.charge_delivery(channel.client, message.billed_bytes());
    queue.unsettled += u64::from(!is_settled);
    let kept = Unsettled { queue: id, consumer: Some(consumer), entry, deadline: queue.ack_deadline(env) };
    let tag = parts.channels.deliver(channel, Some(consumer), (!is_settled).then_some(kept))?;
    let message = Arc::new(message);
    let delivery = Delivery {
        tag,
        message,
        is_settled,
        is_redelivered: false,
        is_from_stream: true,
        delivery_count: 0,
        publish_time_ms,
    };
    parts.notices.push_back(Notice::Deliver { channel, consumer, delivery });
    Some(consumer)
}

/// Records the size of a stream soon after it has changed. Returns when to call again.
pub(crate) fn checkpoint(queue: &mut Queue, store: &mut Store, env: &mut dyn Env) -> Option<Mono> {
    let bytes = queue.stored_bytes();
    let now = env.now().mono;
    if bytes == queue.definition.stream_bytes || queue.barrier.is_purging || queue.purge.is_resuming {
        queue.checkpoint_at = None;
    } else if *queue.checkpoint_at.get_or_insert(now + CHECKPOINT_DELAY) <= now {
        queue.definition.stream_bytes = bytes;
        queue.checkpoint_at = None;
        queue.record(store, env);
    }
    queue.checkpoint_at
}

/// Whether the oldest message must stay until a lower size is durable. After a crash, a size that is too high would remove more.
pub(crate) fn awaits_checkpoint(queue: &mut Queue, store: &mut Store, env: &mut dyn Env) -> bool {
    let (Some(head), bytes) = (queue.window.head(), queue.stored_bytes()) else { return false };
    let is_due = queue.may_be_too_long() || queue.expiry_of(head) <= env.now().wall_ms;
    if is_due && bytes - head.body_bytes < queue.definition.stream_bytes {
        // This covers the removal of the whole window.
        queue.definition.stream_bytes = bytes - queue.window.bytes;
        queue.record(store, env);
    }
    is_due && !store.is_durable(queue.version)
}
