//! Purges. One finds the end of the log, empties the window up to it, and then discards messages as a sync reads the backlog.
//!
//! An operator gets the response before the backlog is read, so that part is recorded, and a restart resumes it.

use crate::queues::api::QueueId;
use crate::queues::barrier::{Operation, Stage};
use crate::queues::cache::Cache;
use crate::queues::limits::STEP_MESSAGES;
use crate::queues::outbox::{JobId, Outbox, PurgeStep, Purpose};
use crate::queues::parts::Parts;
use crate::queues::purge_state::{LogEnd, Purge, PurgeRange, SCHEDULED_AT, is_through};
use crate::queues::queue::Queue;
use crate::queues::store::Store;
use crate::queues::window::Cursor;
use serde_json::json;
use service::{ConsumerId, Env, Message, Ticket};

fn wait_for(ticket: Ticket, id: QueueId, step: PurgeStep, outbox: &mut Outbox) -> JobId {
    let job = outbox.start(Purpose::Purge(id, step), 0, 1);
    outbox.track(ticket, job, None);
    job
}

pub(crate) fn on_subscribed(queue: &mut Queue, reader: ConsumerId, store: &mut Store, env: &mut dyn Env) {
    let definition = &mut queue.definition;
    let is_resuming = definition.pending_purge.as_ref().is_some_and(|range| range.end.is_valid(reader, env));
    queue.purge = Purge { is_resuming, ..Purge::default() };
    queue.barrier.needs_count |= is_resuming;
    if !is_resuming && definition.pending_purge_ms.take().is_some() {
        definition.pending_purge = None;
        let cause = "began in another region, or before a restore or an upgrade";
        env.warn(format!("the purge of queue '{}' {cause}, and cannot resume; purge it again", queue.name()));
        queue.record(store, env);
    }
}

/// Starts the purge of the barrier's round, if it has one.
pub(crate) fn start(queue: &mut Queue, outbox: &mut Outbox, env: &mut dyn Env) {
    let has_purge = queue.barrier.round.iter().any(|own| matches!(own, Operation::Purge(_) | Operation::AdminPurge(_)));
    if let Some(reader) = queue.reader.filter(|_| has_purge) {
        queue.purge.length = queue.length();
        queue.purge.cursor = Cursor::default();
        queue.definition.purged_at_ms = env.now().wall_ms.max(queue.definition.purged_at_ms + 1);
        queue.barrier.stage =
            Stage::FindingEnds(wait_for(env.find_ends(reader), queue.id, PurgeStep::FindEnds, outbox));
    }
}

pub(crate) fn on_done(parts: &mut Parts, id: QueueId, job: JobId, step: PurgeStep, env: &mut dyn Env) {
    match (step, parts.queues.existing(id)) {
        (PurgeStep::FindEnds, Some(queue)) if queue.barrier.stage == Stage::FindingEnds(job) => {
            let Some(reader) = queue.reader else { return };
            let positions = env.ends(reader);
            let topic_id = env.topic_id(reader);
            queue.purge.ends.clone_from(&positions);
            queue.definition.stream_bytes = 0;
            queue.definition.purged_through = Some(LogEnd { region: env.region().to_owned(), topic_id, positions });
            queue.record(&mut parts.store, env);
            queue.barrier.stage = Stage::Purging;
            queue.barrier.is_purging = true;
            queue.barrier.purged = 0;
            parts.schedule.wake(id);
        }
        (PurgeStep::Respond { ticket, messages }, _) => env.respond_admin(ticket, Ok(json!({ "messages": messages }))),
        (PurgeStep::Finish(ms), Some(queue)) if queue.definition.pending_purge_ms == Some(ms) => {
            queue.definition.pending_purge_ms = None;
            queue.definition.pending_purge = None;
            queue.record(&mut parts.store, env);
        }
        _ => (),
    }
}

/// Examines some messages of the window, and returns whether there may be more.
pub(crate) fn discard_window(queue: &mut Queue, cache: &mut Cache, env: &mut dyn Env) -> bool {
    for _ in 0..STEP_MESSAGES {
        let Some(entry) = queue.window.next_for(&queue.purge.cursor) else { return false };
        if !is_through(entry.id, &queue.purge.ends) {
            queue.purge.cursor.pass(entry);
        } else if let Some(entry) = queue.window.take(entry.key) {
            queue.ack(&entry, cache, env);
            queue.barrier.purged += 1;
        }
    }
    true
}

/// Follows [`discard_window`].
pub(crate) fn respond_to_operators(queue: &mut Queue, store: &mut Store, outbox: &mut Outbox, env: &mut dyn Env) {
    let (Some(reader), Some(end)) = (queue.reader, queue.definition.purged_through.clone()) else { return };
    let operations = queue.barrier.round.len();
    queue.barrier.round.retain(|operation| {
        let Operation::AdminPurge(ticket) = *operation else { return true };
        wait_for(env.flush_acks(reader), queue.id, PurgeStep::Respond { ticket, messages: queue.purge.length }, outbox);
        false
    });
    if queue.barrier.round.len() < operations {
        queue.definition.pending_purge = Some(PurgeRange { after: queue.purge.read.clone(), end });
        queue.definition.pending_purge_ms = Some(queue.definition.purged_at_ms);
        queue.record(store, env);
    }
}

/// Ends the purge of a round. That of an operator goes on if the sync has left entries unread.
pub(crate) fn on_synced(queue: &mut Queue, unread: u64, outbox: &mut Outbox, env: &mut dyn Env) {
    let pending = queue.definition.pending_purge_ms;
    let was_purging = std::mem::take(&mut queue.barrier.is_purging) || queue.purge.is_resuming;
    queue.purge.is_resuming = pending.is_some() && was_purging && unread > 0;
    if unread == 0 {
        // From now on, only a reset of the cursor brings an earlier message.
        queue.purge.ends.clear();
    }
    if let Some((ms, reader)) = pending.zip(queue.reader).filter(|_| unread == 0) {
        wait_for(env.flush_acks(reader), queue.id, PurgeStep::Finish(ms), outbox);
    }
}

pub(crate) fn mark_scheduled(queue: &Queue, message: &mut Message, now_ms: u64) {
    if message.deliver_at_ms.is_some() && !queue.is_delay_queue() {
        message.properties.push((SCHEDULED_AT.to_owned(), now_ms.max(queue.definition.purged_at_ms + 1).to_string()));
    }
}
