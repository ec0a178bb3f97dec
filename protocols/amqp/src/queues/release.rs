//! Returns the window of an idle queue to its backlog, so that those messages cost no memory until they are read again.
//!
//! **Invariants**
//! - I1  a message is released only with all later ones of its priority, so that they return in order.
//! - I2  only a queue without consumers, unacknowledged deliveries and dead letters releases. No consumer's cursor refers to its
//!   window then, and a purge may discard every message above `Purge::read`.

use crate::queues::api::QueueId;
use crate::queues::barrier::Stage;
use crate::queues::cache::Cache;
use crate::queues::limits::{READ_AHEAD_MESSAGES, SMALL_WINDOW_MESSAGES, STEP_MESSAGES};
use crate::queues::parts::Parts;
use crate::queues::queue::{Phase, Queue};
use crate::queues::read_ahead::{Content, Extent};
use crate::queues::window::{Entry, Source};
use base::Mono;
use service::Env;
use std::time::Duration;

/// How long a window stays unused before it is released: usually, without spare memory, and if it is a large index.
pub(crate) const IDLE_TIME: Duration = Duration::from_secs(10);
const SHORT_IDLE_TIME: Duration = Duration::from_secs(1);
const INDEX_IDLE_TIME: Duration = Duration::from_secs(60);

/// Releases some messages if the queue is idle, and wakes it when there may be more to do.
pub(crate) fn step(parts: &mut Parts, id: QueueId, env: &mut dyn Env) {
    let Some(queue) = parts.queues.get_mut(id).filter(|queue| is_unused(queue)) else { return };
    let cache = &mut parts.cache;
    let has_window = queue.window.ready_count() > SMALL_WINDOW_MESSAGES;
    if !has_window && !queue.read_ahead.is_in_use && !queue.read_ahead.has_large_request() {
        return;
    }
    let now = env.now().mono;
    let idle_at = idle_at(queue, cache);
    if now < idle_at {
        // The budget may run out meanwhile.
        let check_at = if has_window { idle_at.min(now + SHORT_IDLE_TIME) } else { idle_at };
        return parts.schedule.wake_at(id, check_at);
    }
    queue.read_ahead.is_in_use = false;
    if has_window && queue.read_ahead.content == Content::Mixed && !cache.has_spare_memory() {
        queue.read_ahead.content = Content::MixedReleased;
    }
    queue.regulate(cache, env);
    if queue.read_ahead.extent == Extent::Full {
        if has_window && queue.read_ahead.content == Content::Mixed {
            parts.schedule.wake_at(id, now + IDLE_TIME);
        }
        return;
    }
    if let Some(reader) = queue.reader.filter(|_| queue.read_ahead.has_large_request()) {
        queue.read_ahead.peak_limit = 0;
        env.cancel_reads(reader);
    }
    if !has_window || queue.is_reading {
        return;
    }
    let released = (0..STEP_MESSAGES).take_while(|_| release_last(queue, cache, env).is_some()).count();
    queue.regulate(cache, env);
    parts.schedule.spend(released);
    if released == STEP_MESSAGES {
        parts.schedule.wake(id);
    }
}

/// I2
fn is_unused(queue: &Queue) -> bool {
    let barrier = &queue.barrier;
    let has_requests = barrier.stage != Stage::Idle || !barrier.next_round.is_empty() || !barrier.deferred.is_empty();
    let holds_messages = queue.unsettled > 0 || queue.stranded > 0 || queue.has_dead_letters();
    // Such a purge would take a requeued message for one that it has yet to discard.
    let is_purging = !queue.purge.ends.is_empty() || queue.definition.pending_purge.is_some();
    let is_busy = queue.has_readers() || has_requests || holds_messages || is_purging;
    queue.phase == Phase::Open && !queue.is_delay_queue() && !is_busy
}

fn idle_at(queue: &Queue, cache: &Cache) -> Mono {
    let time = if queue.has_priorities() && queue.window.ready_count() > 2 * READ_AHEAD_MESSAGES {
        INDEX_IDLE_TIME
    } else if cache.has_spare_memory() {
        IDLE_TIME
    } else {
        SHORT_IDLE_TIME
    };
    queue.read_ahead.used_at + time
}

/// Releases the messages of the window's last entry (I1), unless they include the first message.
fn release_last(queue: &mut Queue, cache: &mut Cache, env: &mut dyn Env) -> Option<()> {
    let &Entry { reader, id, source, .. } = queue.window.last_to_first().next()?;
    let may_release = match source {
        Source::Service => true,
        // A length limit would read it again to measure it.
        Source::Other => !queue.settings.has_length_limit(),
        Source::Scheduled => false,
    };
    let is_same_entry = |entry: &&Entry| entry.id.partition == id.partition && entry.id.position == id.position;
    let keys: Vec<_> = queue.window.last_to_first().take_while(is_same_entry).map(|entry| entry.key).collect();
    if !may_release || keys.len() == queue.window.ready_count() {
        return None;
    }
    let is_released = env.release(reader, id, u32::try_from(keys.len()).ok()?);
    if !is_released {
        return None;
    }
    for key in keys {
        let entry = queue.window.remove(key)?;
        cache.remove(entry.slot);
        remember(queue, &entry);
    }
    if source == Source::Other {
        queue.backlog.on_released_other();
    }
    if let Some(read) = queue.purge.read.get_mut(id.partition as usize) {
        *read = id.position.previous().min(*read);
    }
    Some(())
}

fn remember(queue: &mut Queue, entry: &Entry) {
    // An inherited message is flagged again when it is read.
    let is_inherited = queue.inherited.as_ref().is_some_and(|inherited| inherited.is_known_to_include(entry.id));
    let has_history = entry.delivery_count > 0 || (entry.is_redelivered && !is_inherited);
    queue.released.insert(entry.id, has_history.then_some(entry.delivery_count));
    queue.read_ahead.on_released();
    if entry.source == Source::Service {
        queue.backlog.on_released_own(entry.body_bytes);
    }
}
