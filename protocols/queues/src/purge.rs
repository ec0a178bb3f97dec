//! Purges. One empties the window, and then discards messages as a sync reads the backlog.
//!
//! An operator gets the response at once, so that purge is recorded, and covers only what was published before the request.

use crate::api::QueueId;
use crate::barrier::Operation;
use crate::cache::Cache;
use crate::limits::STEP_MESSAGES;
use crate::outbox::{Outbox, Purpose};
use crate::queue::{Queue, Queues};
use crate::store::Store;
use service::Env;

fn is_by_client(queue: &Queue) -> bool {
    queue.barrier.round.iter().any(|operation| matches!(operation, Operation::Purge(Some(_))))
}

/// Records a purge for which no client waits.
pub(crate) fn record_request(queue: &mut Queue, store: &mut Store, env: &mut dyn Env) {
    let (definition, now_ms) = (&mut queue.definition, env.now().wall_ms);
    (definition.pending_purge_ms, definition.purged_at_ms) = (Some(now_ms), now_ms.max(definition.purged_at_ms + 1));
    queue.record(store, env);
}

/// After a restart.
pub(crate) fn resume(queue: &mut Queue) {
    if let Some(ms) = queue.definition.pending_purge_ms {
        let barrier = &mut queue.barrier;
        (barrier.purge_through_ms, barrier.is_resuming_purge, barrier.needs_count) = (ms, true, true);
    }
}

/// Starts the purge of the barrier's round, if it has one.
pub(crate) fn start(queue: &mut Queue, store: &mut Store, env: &mut dyn Env) {
    let now_ms = env.now().wall_ms;
    queue.barrier.is_purging = queue.barrier.round.iter().any(|operation| matches!(operation, Operation::Purge(_)));
    if is_by_client(queue) {
        queue.barrier.purge_through_ms = now_ms;
        queue.definition.purged_at_ms = now_ms.max(queue.definition.purged_at_ms + 1);
        queue.record(store, env);
    } else if let Some(ms) = queue.definition.pending_purge_ms.filter(|_| queue.barrier.is_purging) {
        queue.barrier.purge_through_ms = ms;
    }
}

/// Discards some messages of the window, and returns whether it has found any.
pub(crate) fn discard_window(queue: &mut Queue, cache: &mut Cache, env: &mut dyn Env) -> bool {
    let (takes_all, before, now_ms) = (is_by_client(queue), queue.barrier.purged, env.now().wall_ms);
    for _ in 0..STEP_MESSAGES {
        let head =
            queue.window.heads().find(|head| takes_all || queue.barrier.purges(head.publish_time_ms, false, now_ms));
        let Some(entry) = head.map(|head| head.key).and_then(|key| queue.window.take(key)) else { break };
        queue.ack(&entry, cache, env);
        queue.barrier.purged += 1;
    }
    queue.barrier.purged > before
}

/// Ends the purge of a round. That of an operator goes on if the sync has left entries unread.
pub(crate) fn on_synced(queue: &mut Queue, unread: u64, outbox: &mut Outbox, env: &mut dyn Env) {
    let barrier = &mut queue.barrier;
    let pending = queue.definition.pending_purge_ms.filter(|ms| *ms <= barrier.purge_through_ms);
    let was_purging = std::mem::take(&mut barrier.is_purging) || barrier.is_resuming_purge;
    barrier.is_resuming_purge = pending.is_some() && was_purging && unread > 0;
    if let Some((ms, reader)) = pending.zip(queue.reader).filter(|_| !barrier.is_resuming_purge) {
        let job = outbox.start(Purpose::Purge(queue.id, ms), 0, 1);
        outbox.track(env.flush_acks(reader), job, None);
    }
}

/// The acknowledgements of the operator's purge at this time are durable.
pub(crate) fn on_flushed(queues: &mut Queues, id: QueueId, time_ms: u64, store: &mut Store, env: &mut dyn Env) {
    if let Some(queue) = queues.existing(id).filter(|queue| queue.definition.pending_purge_ms == Some(time_ms)) {
        queue.definition.pending_purge_ms = None;
        queue.record(store, env);
    }
}
