//! Drives a queue's barrier, and answers the requests that have passed it.

use crate::queues::access::Access;
use crate::queues::api::{Caller, ConsumeSpec, ConsumerHandle, QueueId, QueueKind, Reply};
use crate::queues::barrier::{Operation, Stage};
use crate::queues::dispatch::{self, Recipient};
use crate::queues::error::{Error, ErrorKind, Result, check_limit, invalid, not_found};
use crate::queues::limits::{PUBLISH_WAIT, REQUESTS_PER_QUEUE_MAX, STEP_MESSAGES};
use crate::queues::parts::Parts;
use crate::queues::queue::{Phase, Queue};
use crate::queues::read_ahead::{Content, Extent};
use crate::queues::released::Released;
use crate::queues::store::Waiter;
use crate::queues::unforwarded::Awaited;
use crate::queues::{lifecycle, purge, streams};
use base::earliest;
use service::{Blocker, Env, Ticket};
use std::time::Duration;

const SETTLING_STEPS: usize = 10_000;
const SYNC_TIME: Duration = Duration::from_secs(1);
/// A priority queue reads its backlog before the first delivery.
const SORTING_TIME: Duration = Duration::from_secs(30);
/// After this many syncs without a message, requests stop waiting for the unread entries.
const STALLED_SYNCS_MAX: u32 = 5;
const DEFERRAL: Duration = Duration::from_millis(50);

/// What becomes of an operation whose turn has come.
enum Verdict {
    Finished,
    /// The head of the window, or the queue's row, is not ready.
    Wait,
    NextRound,
    Defer,
}

pub(crate) fn submit(parts: &mut Parts, id: QueueId, operation: Operation, env: &mut dyn Env) -> Result<()> {
    let Some(queue) = parts.queues.get_mut(id) else { return Ok(()) };
    check_limit(queue.barrier.next_round.len(), REQUESTS_PER_QUEUE_MAX, "concurrent requests per queue")?;
    streams::check(queue, &operation)?;
    let definition = &mut queue.definition;
    let before = (definition.had_consumer, definition.was_consumed);
    definition.had_consumer |= matches!(operation, Operation::Consume(_, ConsumeSpec { is_browser: false, .. }));
    definition.was_consumed |= definition.had_consumer || matches!(operation, Operation::Get { .. });
    if before != (definition.had_consumer, definition.was_consumed) && definition.survives_restart() {
        queue.record(&mut parts.store, env);
    }
    if matches!(operation, Operation::Consume(..) | Operation::Get { .. }) {
        queue.read_ahead.on_request(env.now().mono);
    }
    match operation {
        // A queue that cannot be read can still be deleted.
        Operation::Delete { caller, if_unused, if_empty: false } if matches!(queue.phase, Phase::Failed { .. }) => {
            return delete(parts, id, caller, if_unused, false, env).map(drop);
        }
        _ => queue.barrier.next_round.push_back(operation),
    }
    parts.schedule.wake(id);
    Ok(())
}

pub(crate) fn advance_barrier(parts: &mut Parts, id: QueueId, env: &mut dyn Env) {
    let Some(queue) = parts.queues.get_mut(id) else { return };
    let barrier = &mut queue.barrier;
    if queue.count_at.take_if(|at| *at <= env.now().mono).is_some() {
        barrier.needs_count = true;
        barrier.next_round.extend(barrier.deferred.drain(..));
    }
    barrier.start_round_if_due(env.now().mono, |caller| parts.channels.is_publishing(caller.channel.client));
    let is_overdue = queue.publish_deadline().is_some_and(|at| at <= env.now().mono);
    let barrier = &mut queue.barrier;
    if let Stage::Publishing { left, through } = barrier.stage
        && (left == 0 || is_overdue)
        && parts.store.is_durable(queue.version)
    {
        if queue.window.ready_count() > 0 && barrier.can_reuse_sync(env.now().mono) {
            // A request that finds the window empty after all goes into the next round.
            barrier.stage = Stage::Settling(SETTLING_STEPS);
            barrier.was_paused = true;
            return;
        }
        barrier.stage = Stage::Purging;
        barrier.synced_through = through;
        purge::start(queue, &mut parts.outbox, env);
    }
    let (Stage::Purging, Some(reader)) = (queue.barrier.stage, queue.reader) else { return };
    if queue.barrier.is_purging {
        if purge::discard_window(queue, &mut parts.cache, env) {
            parts.schedule.spend(STEP_MESSAGES);
            return parts.schedule.wake(id);
        }
        purge::respond_to_operators(queue, &mut parts.store, &mut parts.outbox, env);
    }
    let is_sorting = queue.has_priorities() && queue.rotation.consumers.is_empty();
    let barrier = &mut queue.barrier;
    barrier.sync_deadline = env.now().mono + if is_sorting { SORTING_TIME } else { SYNC_TIME };
    // Only the count of a paused queue includes the messages that are not due.
    if barrier.round.iter().any(|operation| matches!(operation, Operation::Delete { if_empty: true, .. })) {
        barrier.sync_deadline = env.now().mono;
    }
    barrier.was_paused = false;
    barrier.was_paced = false;
    barrier.is_stale = false;
    queue.regulate(&mut parts.cache, env);
    queue.barrier.reading_from = queue.is_reading.then_some(queue.window.sequence);
    queue.backlog.on_sync();
    let ticket = env.sync(reader);
    queue.barrier.stage = Stage::Syncing(ticket);
    parts.queues.by_sync.insert(ticket, id);
}

pub(crate) fn on_synced(parts: &mut Parts, ticket: Ticket, unread: u64, env: &mut dyn Env) {
    let Some(queue) = parts.queues.by_sync.remove(&ticket).and_then(|id| parts.queues.get_mut(id)) else { return };
    let is_first = queue.phase == Phase::Counting(ticket);
    if is_first {
        queue.phase = Phase::Open;
        queue.begin_measuring(env.now().mono);
    } else if queue.barrier.stage == Stage::Syncing(ticket) {
        queue.barrier.stage = Stage::Settling(SETTLING_STEPS);
        queue.barrier.unread = unread;
        let barrier = &mut queue.barrier;
        let now = env.now().mono;
        let blocker = queue.reader.filter(|_| unread > 0).and_then(|reader| env.blocker(reader));
        // The read that a blocker has held back gets its own time.
        let is_unblocked = std::mem::replace(&mut barrier.blocker, blocker).is_some() && blocker.is_none();
        let is_stalled = unread > 0 && !is_unblocked && barrier.reading_from == Some(queue.window.sequence);
        barrier.stalled_syncs = if is_stalled { barrier.stalled_syncs.saturating_add(1) } else { 0 };
        // Otherwise no `Get` could reuse a sync that has used up its time.
        if barrier.sync_deadline <= now {
            barrier.sync_deadline = now + SYNC_TIME;
        }
        purge::on_synced(queue, unread, &mut parts.outbox, env);
    } else if queue.phase == Phase::Deleted && unread == 0 {
        queue.awaited = Awaited::default();
    } else {
        return;
    }
    queue.window.drop_removed(&mut parts.cache);
    // The first sync finds the messages of earlier runs. A later one finds those of other producers, or those that are not due.
    if !is_first && unread > queue.backlog.expected.messages {
        queue.read_ahead.on_mixed_entry();
    }
    queue.backlog.on_synced(unread);
    if unread == 0 {
        queue.released = Released::default();
    }
    if unread == 0 && queue.read_ahead.content == Content::MixedReleased {
        queue.read_ahead.content = Content::Mixed;
    }
    parts.schedule.wake(queue.id);
}

/// Whether the queue has paused early in the sync, and has found since that the round's requests need it to read further.
fn must_sync_again(queue: &Queue) -> bool {
    let barrier = &queue.barrier;
    let reads_further = queue.is_reading && queue.read_ahead.extent == Extent::Full;
    barrier.was_paced && reads_further && !barrier.has_synced_again && !barrier.round.is_empty()
}

/// Answers one request if the queue `is_idle` or has had its time to settle. Returns whether anything has changed.
pub(crate) fn finish_next(parts: &mut Parts, id: QueueId, is_idle: bool, env: &mut dyn Env) -> bool {
    let Some(queue) = parts.queues.get_mut(id) else { return false };
    let Stage::Settling(steps) = &mut queue.barrier.stage else { return false };
    *steps = steps.saturating_sub(1);
    if !is_idle && *steps > 0 {
        return false;
    }
    if must_sync_again(queue) {
        queue.barrier.has_synced_again = true;
        queue.barrier.stage = Stage::Purging;
        return true;
    }
    let Some(operation) = queue.barrier.round.pop_front() else {
        queue.barrier.stage = Stage::Idle;
        return true;
    };
    let now = env.now().mono;
    queue.used_at = now;
    let verdict = execute(parts, id, &operation, is_idle, env).unwrap_or_else(|error| {
        parts.notices.extend(operation.caller().map(|caller| caller.reply(Err(error))));
        Verdict::Finished
    });
    let Some(queue) = parts.queues.get_mut(id) else { return true };
    match verdict {
        Verdict::Finished => (),
        Verdict::Wait => queue.barrier.round.push_front(operation),
        Verdict::NextRound => queue.barrier.next_round.push_back(operation),
        Verdict::Defer => {
            queue.barrier.deferred.push(operation);
            queue.count_at = earliest(queue.count_at, Some(now + DEFERRAL));
        }
    }
    !matches!(verdict, Verdict::Wait)
}

/// Whether another round would bring messages into the window that this one should have seen.
fn is_behind(queue: &Queue) -> bool {
    let barrier = &queue.barrier;
    let is_blocked = barrier.stalled_syncs >= STALLED_SYNCS_MAX && barrier.reading_from == Some(queue.window.sequence);
    barrier.is_stale || (barrier.was_paused && queue.is_reading && !is_blocked)
}

/// Whether the sync has left entries unread that the broker does not withhold on purpose.
fn has_unread(queue: &Queue) -> bool {
    queue.barrier.unread > 0 && queue.barrier.blocker.is_none()
}

/// For a queue with unread messages and an empty window.
fn unreadable(queue: &Queue) -> Error {
    let (kind, cause) = if queue.is_reading {
        (ErrorKind::Unavailable, "its node is overloaded or cannot read them; try again, or check the object store")
    } else {
        (ErrorKind::LimitExceeded, "too many of its dead letters wait; check its dead-letter exchange")
    };
    kind.because(format!("queue '{}' has messages, but {cause}", queue.name()))
}

fn execute(parts: &mut Parts, id: QueueId, operation: &Operation, is_idle: bool, env: &mut dyn Env) -> Result<Verdict> {
    let Some(queue) = parts.queues.get_mut(id) else { return Ok(Verdict::Finished) };
    match *operation {
        Operation::Declare(_) | Operation::Delete { if_empty: true, .. } if queue.barrier.is_stale => {
            return Ok(Verdict::NextRound);
        }
        // Messages beyond the window are about to be dropped.
        Operation::Declare(_) | Operation::Consume(..) if is_idle && is_behind(queue) && queue.may_be_too_long() => {
            return Ok(Verdict::NextRound);
        }
        Operation::Declare(caller) => {
            let name = queue.name().to_owned();
            let consumers = queue.rotation.consumers.len() as u32;
            parts.notices.push_back(caller.reply(Ok(Reply::Queue { name, messages: queue.length(), consumers })));
        }
        Operation::Purge(_) if !parts.store.is_durable(queue.version) => return Ok(Verdict::Wait),
        Operation::Purge(caller) => {
            let messages = std::mem::take(&mut queue.barrier.purged);
            env.audit_change(caller.channel.client, "PurgeQueue", queue.name());
            if queue.barrier.unread > 0 {
                let remedy =
                    "check the object store, the tenant's quotas, and the topic's dispatch rate and open transactions";
                return invalid(format!(
                    "the purge of queue '{}' stopped after {messages} messages; {remedy}",
                    queue.name()
                ));
            }
            if let Some(reader) = queue.reader {
                parts.outbox.reply_after(&[env.flush_acks(reader)], caller, Reply::Removed { messages });
            }
        }
        // It has left the round before the sync.
        Operation::AdminPurge(_) => (),
        Operation::Delete { caller, if_unused, if_empty } => {
            return delete(parts, id, caller, if_unused, if_empty, env);
        }
        Operation::Consume(caller, _) | Operation::Get { caller, .. } if !parts.channels.is_open(caller.channel) => (),
        Operation::Consume(caller, ref spec) => consume(parts, caller, spec.clone(), env)?,
        Operation::Get { caller, is_auto_ack } => return get(parts, id, caller, is_auto_ack, env),
        Operation::Drain(handle) => return Ok(drain(parts, id, handle, is_idle, env).unwrap_or(Verdict::Finished)),
    }
    Ok(Verdict::Finished)
}

fn delete(
    parts: &mut Parts,
    id: QueueId,
    caller: Caller,
    if_unused: bool,
    if_empty: bool,
    env: &mut dyn Env,
) -> Result<Verdict> {
    let Some(queue) = parts.queues.get(id) else { return Ok(Verdict::Finished) };
    let name = queue.name();
    let messages = queue.length();
    if if_unused && !queue.rotation.consumers.is_empty() {
        return invalid(format!("queue '{name}' is in use; cancel its consumers first"));
    }
    if if_empty && (messages > 0 || queue.barrier.unfinished_publishes > 0) {
        return invalid(format!("queue '{name}' is not empty; consume its messages, or delete it without if-empty"));
    }
    if !queue.definition.is_exclusive {
        env.audit_change(caller.channel.client, "DeleteQueue", name);
    }
    lifecycle::delete(parts, id, "by a client", env);
    parts.store.commit_for(Waiter::Reply(caller, Reply::Removed { messages }), env);
    Ok(Verdict::Finished)
}

fn consume(parts: &mut Parts, caller: Caller, mut spec: ConsumeSpec, env: &mut dyn Env) -> Result<()> {
    // The permission may have been revoked while the request waited.
    let id = Access::of(parts, caller.channel.client)?.consumable_queue(&spec.queue, env)?.id;
    let queue = parts.queues.get_mut(id).ok_or_else(|| not_found("queue", &spec.queue))?;
    let has_consumers = !queue.rotation.consumers.is_empty();
    if let Some(own) = queue.definition.subscription.as_ref().filter(|own| !own.is_shared && has_consumers) {
        return Err(
            ErrorKind::ResourceLocked.because(format!("subscription '{}' has a consumer and is not shared", own.name))
        );
    }
    queue.rotation.check_exclusive(&spec)?;
    if let Some(reader) = queue.reader.filter(|_| queue.settings.is_stream()) {
        parts.streams.starting.insert(env.find_ends(reader), (id, caller, spec));
        return Ok(());
    }
    let settings = &queue.settings;
    // Priorities choose the single active consumer only in a quorum queue.
    if settings.is_single_active && settings.kind == QueueKind::Classic {
        spec.priority = 0;
    }
    let handle = parts.channels.add_consumer(caller.channel, Some(id), spec.clone(), &parts.limits)?;
    queue.rotation.add(handle, &spec);
    parts.notices.push_back(caller.reply(Ok(Reply::Consuming(handle))));
    Ok(())
}

fn get(parts: &mut Parts, id: QueueId, caller: Caller, is_auto_ack: bool, env: &mut dyn Env) -> Result<Verdict> {
    if !is_auto_ack {
        let (unsettled, limit) = parts.channels.unsettled_of(caller.channel.client);
        check_limit(unsettled, limit, "unacknowledged messages per connection")?;
    }
    if let Some(progress) = dispatch::prepare_head(parts, id, env) {
        if progress == dispatch::Progress::Made {
            parts.schedule.wake(id);
        }
        return Ok(Verdict::Wait);
    }
    let Some(queue) = parts.queues.get_mut(id) else { return Ok(Verdict::Finished) };
    let messages = queue.length().saturating_sub(1);
    // Dead letters fill the window, and are leaving it.
    let is_forwarding = !queue.is_reading && env.now().mono < queue.forwarded_at.max(queue.regulated_at) + PUBLISH_WAIT;
    let delivery = match queue.window.head().map(|head| head.key) {
        None if is_behind(queue) => return Ok(Verdict::NextRound),
        None if has_unread(queue) && is_forwarding => return Ok(Verdict::Defer),
        None if has_unread(queue) => return Err(unreadable(queue)),
        None if queue.barrier.blocker == Some(Blocker::UnackedQuota) => {
            let rule = "the tenant's quota 'unacked'; acknowledge some, or raise it";
            parts.warnings.log(format!("queue '{}' withholds messages at {rule}", queue.name()), env);
            None
        }
        None => None,
        Some(key) => {
            let Some(message) = queue.window.message(key, &parts.cache, env) else { return Ok(Verdict::Wait) };
            let recipient =
                Recipient { channel: caller.channel, consumer: None, is_settled: is_auto_ack, is_browser: false };
            dispatch::deliver(parts, id, key, message, &recipient, env)
        }
    };
    parts.notices.push_back(caller.reply(Ok(Reply::Got { delivery, messages })));
    Ok(Verdict::Finished)
}

fn drain(parts: &mut Parts, id: QueueId, handle: ConsumerHandle, is_idle: bool, env: &dyn Env) -> Option<Verdict> {
    let queue = parts.queues.get(id)?;
    let is_blocked = parts.channels.block(parts.channels.consumers.get(&handle)?, env).is_some();
    let consumer = parts.channels.consumers.get_mut(&handle)?;
    if consumer.is_draining {
        let is_renewed = std::mem::replace(&mut consumer.drain_requests, 1) > 1;
        if is_blocked && queue.length() > 0 {
            return Some(Verdict::Defer);
        }
        if is_renewed || !is_idle || is_behind(queue) {
            return Some(Verdict::NextRound);
        }
        // A drain cannot fail. At a rate or quota it ends: its client may time out, or have to acknowledge first.
        let needs_more = queue.is_reading || queue.window.ready_count() == 0;
        if needs_more && has_unread(queue) {
            return Some(Verdict::Defer);
        }
        consumer.credit = Some(0);
    }
    consumer.drain_requests = 0;
    dispatch::end_drain_without_credit(parts, handle);
    Some(Verdict::Finished)
}
