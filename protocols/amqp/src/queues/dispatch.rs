//! Moves the next message out of a queue's window: to a consumer, or away because it is filtered, expired or in excess.

use crate::queues::api::{ChannelId, ConsumerHandle, Delivery, Notice, QueueId, QueueKind};
use crate::queues::channels::Unsettled;
use crate::queues::message::Message;
use crate::queues::parts::Parts;
use crate::queues::reason::Reason;
use crate::queues::value::{Value, set_field};
use crate::queues::window::Key;
use crate::queues::{filter, streams};
use service::Env;
use std::sync::Arc;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    Made,
    /// The next message is being read again, or a stream records its size.
    Reloading,
    Idle,
}

pub(crate) struct Recipient {
    pub channel: ChannelId,
    pub consumer: Option<ConsumerHandle>,
    pub is_settled: bool,
    pub is_browser: bool,
}

pub(crate) fn step(parts: &mut Parts, id: QueueId, env: &mut dyn Env) -> Progress {
    if let Some(stream) = parts.queues.get_mut(id).filter(|queue| queue.settings.is_stream()) {
        if let Some(at) = streams::checkpoint(stream, &mut parts.store, env) {
            parts.schedule.wake_at(id, at);
        }
        let retention = if streams::awaits_checkpoint(stream, &mut parts.store, env) {
            Some(Progress::Reloading)
        } else {
            prepare_head(parts, id, env).or_else(|| trim(parts, id, env))
        };
        let served = streams::offer(parts, id, env).inspect(|consumer| end_drain_without_credit(parts, *consumer));
        return served.map(|_| Progress::Made).or(retention).unwrap_or(Progress::Idle);
    }
    prepare_head(parts, id, env)
        .or_else(|| offer(parts, id, env))
        .or_else(|| trim(parts, id, env))
        .unwrap_or(Progress::Idle)
}

/// `None` if the window is empty, or its head may be delivered.
pub(crate) fn prepare_head(parts: &mut Parts, id: QueueId, env: &mut dyn Env) -> Option<Progress> {
    let queue = parts.queues.get_mut(id)?;
    queue.regulate(&mut parts.cache, env);
    if let Some(rule) = &queue.rule
        && let Some(key) = queue.window.next_for(&queue.filtered).map(|entry| entry.key)
    {
        let Some(message) = queue.window.message(key, &parts.cache, env) else { return Some(Progress::Reloading) };
        let (is_match, work) = filter::evaluate(rule, &message);
        parts.schedule.spend(work);
        queue.filtered.pass(queue.window.get(key)?);
        if !is_match {
            let entry = queue.window.take(key)?;
            queue.ack(&entry, &mut parts.cache, env);
        }
        // Deliveries alternate with filtering, which a busy topic may never let finish.
        if queue.window.head().is_none_or(|head| queue.filtered.beyond(head.key).is_none()) {
            return Some(Progress::Made);
        }
    }
    let head = queue.window.head()?.key;
    expire(parts, id, head, env)
}

fn expire(parts: &mut Parts, id: QueueId, key: Key, env: &mut dyn Env) -> Option<Progress> {
    let queue = parts.queues.get_mut(id)?;
    if queue.expiry_of(queue.window.get(key)?) > env.now().wall_ms {
        return None;
    }
    let entry = queue.window.take(key)?;
    queue.discard(entry, Reason::Expired, &mut parts.cache, env);
    parts.counters.expired += 1;
    Some(Progress::Made)
}

/// Gives the next consumer its turn. `None` if there is no message or no such consumer.
fn offer(parts: &mut Parts, id: QueueId, env: &mut dyn Env) -> Option<Progress> {
    let queue = parts.queues.get_mut(id)?;
    let (head, group) = queue.window.head().map(|head| (head.key, head.group))?;
    let handle = queue.rotation.next(queue.window.sequence)?;
    let consumer = parts.channels.consumers.get(&handle)?;
    let channel = consumer.channel;
    let is_browser = consumer.spec.is_browser;
    let is_others_group = group.is_some_and(|group| !queue.groups.allows(group, handle, consumer.selector()));
    let is_selective = is_browser || consumer.rule.is_some() || is_others_group;
    let recipient = Recipient { channel, consumer: Some(handle), is_settled: consumer.is_presettled(), is_browser };
    let previous = queue.rotation.last_recipient.filter(|other| *other != handle);
    let awaits_handover = queue.settings.is_single_active
        && previous.and_then(|other| parts.channels.consumers.get(&other)).is_some_and(|other| other.unsettled > 0);
    let is_active = is_browser || (queue.is_active(handle) && !awaits_handover);
    if !is_active || parts.channels.park_if_blocked(handle, env).is_some() {
        queue.rotation.leave(handle);
        return Some(Progress::Made);
    }
    let found = if is_selective {
        examine(parts, id, handle, env)?
    } else {
        queue.window.message(head, &parts.cache, env).map(|message| (head, message)).ok_or(Progress::Reloading)
    };
    let (key, message) = match found {
        Ok(found) => found,
        Err(progress) => return Some(progress),
    };
    let queue = parts.queues.get_mut(id)?;
    queue.rotation.end_turn(handle);
    if let Some(group) = queue.window.get(key)?.group.filter(|_| !is_browser) {
        queue.groups.assign(group, handle, parts.channels.consumers.get(&handle)?.selector());
    }
    let delivery = deliver(parts, id, key, message, &recipient, env)?;
    parts.notices.push_back(Notice::Deliver { channel, consumer: handle, delivery });
    end_drain_without_credit(parts, handle);
    Some(Progress::Made)
}

/// Shows a consumer that skips messages its next one, and returns that if the consumer takes it.
fn examine(
    parts: &mut Parts,
    id: QueueId,
    handle: ConsumerHandle,
    env: &mut dyn Env,
) -> Option<Result<(Key, Arc<Message>), Progress>> {
    let queue = parts.queues.get_mut(id)?;
    let consumer = parts.channels.consumers.get_mut(&handle)?;
    let is_browser = consumer.spec.is_browser;
    if !is_browser {
        consumer.cursor.set_epoch(queue.groups.epoch);
    }
    let requeued = queue.window.next_requeued_for(&consumer.cursor).filter(|_| !is_browser);
    let Some(entry) = requeued.or_else(|| queue.window.next_for(&consumer.cursor)) else {
        queue.rotation.starve(handle, is_browser || consumer.rule.is_some());
        return Some(Err(Progress::Made));
    };
    let key = entry.key;
    let is_requeued = requeued.is_some();
    if is_requeued && consumer.cursor.beyond(key).is_none() {
        // The cursor will reach it in its proper place.
        consumer.cursor.pass_requeued(entry);
        return Some(Err(Progress::Made));
    }
    if queue.rule.is_some() && queue.filtered.beyond(key).is_none() {
        return Some(Err(Progress::Made));
    }
    let is_allowed =
        is_browser || entry.group.is_none_or(|group| queue.groups.allows(group, handle, consumer.selector()));
    let message = if is_allowed { queue.window.message(key, &parts.cache, env) } else { None };
    if is_allowed && message.is_none() {
        return Some(Err(Progress::Reloading));
    }
    let entry = queue.window.get(key)?;
    if is_requeued {
        consumer.cursor.pass_requeued(entry);
    } else {
        consumer.cursor.pass(entry);
    }
    // It keeps its turn, so that a new group goes to the consumer that has waited longest.
    let Some(message) = message else { return Some(Err(Progress::Made)) };
    let (is_match, work) = consumer.rule.as_ref().map_or((true, 0), |rule| filter::evaluate(rule, &message));
    parts.schedule.spend(work);
    queue.rotation.end_turn(handle);
    Some(if expire(parts, id, key, env).is_none() && is_match { Ok((key, message)) } else { Err(Progress::Made) })
}

/// The recipient's channel must be open.
pub(crate) fn deliver(
    parts: &mut Parts,
    id: QueueId,
    key: Key,
    mut message: Arc<Message>,
    to: &Recipient,
    env: &mut dyn Env,
) -> Option<Delivery> {
    let queue = parts.queues.get_mut(id)?;
    let entry = queue.window.get(key)?;
    let is_redelivered = entry.is_redelivered;
    let delivery_count = entry.delivery_count;
    let publish_time_ms = entry.publish_time_ms;
    parts.schedule.spend(entry.size / 2_048);
    parts.counters.redelivered += u64::from(is_redelivered);
    queue.traffic.deliver(is_redelivered, env.now().wall_ms);
    parts.traffic.deliver(is_redelivered, env.now().wall_ms);
    env.charge_delivery(to.channel.client, message.billed_bytes());
    if delivery_count > 0 && queue.settings.kind == QueueKind::Quorum {
        set_field(&mut Arc::make_mut(&mut message).headers, "x-delivery-count", Value::I64(delivery_count.into()));
    }
    let mut kept = if to.is_browser { None } else { queue.window.take(key) };
    if let Some(entry) = kept.take_if(|_| to.is_settled) {
        queue.ack(&entry, &mut parts.cache, env);
    }
    queue.unsettled += u64::from(kept.is_some());
    queue.rotation.last_recipient = to.consumer.filter(|_| !to.is_browser).or(queue.rotation.last_recipient);
    let deadline = queue.ack_deadline(env);
    let kept = kept.map(|entry| Unsettled { queue: id, consumer: to.consumer, entry, deadline });
    if to.is_settled && !to.is_browser {
        parts.note_settlement(to.channel, id);
    }
    let tag = parts.channels.deliver(to.channel, to.consumer, kept)?;
    Some(Delivery {
        tag,
        message,
        is_settled: to.is_settled,
        is_redelivered,
        is_from_stream: false,
        delivery_count,
        publish_time_ms,
    })
}

pub(crate) fn end_drain_without_credit(parts: &mut Parts, handle: ConsumerHandle) {
    if let Some(consumer) =
        parts.channels.consumers.get_mut(&handle).filter(|own| own.is_draining && own.credit == Some(0))
    {
        consumer.is_draining = false;
        consumer.is_drained = true;
        parts.notices.push_back(Notice::Drained { channel: consumer.channel, consumer: handle });
    }
}

/// Applies the rules for messages that no consumer can take now.
fn trim(parts: &mut Parts, id: QueueId, env: &mut dyn Env) -> Option<Progress> {
    let queue = parts.queues.get_mut(id)?;
    let is_filtering = queue.rule.is_some() && queue.window.next_for(&queue.filtered).is_some();
    if std::mem::replace(&mut queue.offered, queue.window.sequence) != queue.offered || is_filtering {
        return queue.window.head().map(|_| Progress::Made);
    }
    // A steady supply of higher priorities may keep a message from ever reaching the head.
    let expired = queue.window.heads().find(|head| queue.expiry_of(head) <= env.now().wall_ms);
    if let Some(key) = expired.map(|head| head.key) {
        return expire(parts, id, key, env);
    }
    let entry = queue.must_drop_head(&parts.cache).then(|| queue.window.take_head())??;
    queue.discard(entry, Reason::MaxLength, &mut parts.cache, env);
    parts.counters.overflowed += 1;
    Some(Progress::Made)
}
