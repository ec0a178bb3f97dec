//! Whether a virtual host without clients can be evicted, and what its next run needs so that no client notices (ADR 0075).
//!
//! A restart flags the backlog of a consumed queue as redelivered, and begins the time of `x-expires` again. An eviction does neither.

use crate::queues::barrier::Stage;
use crate::queues::lag;
use crate::queues::parts::Parts;
use crate::queues::queue::{Inherited, Phase, Queue};
use base::{Mono, Position, earliest};
use serde::{Deserialize, Serialize};
use service::{Env, IdleState};
use std::collections::BTreeMap;

/// What a queue's row lacks. Times are those of the process's monotonic clock.
#[derive(Serialize, Deserialize)]
pub(crate) struct QueueMemo {
    used_at: u64,
    auto_delete_at: Option<u64>,
    /// [`Inherited::ends`] and [`Inherited::before_ms`].
    inherited: Option<(Vec<Position>, u64)>,
}

/// By the name of the queue.
pub(crate) type Memo = BTreeMap<String, QueueMemo>;

impl QueueMemo {
    /// `None` while the queue does not know which messages it has inherited.
    fn of(queue: &Queue) -> Option<Self> {
        let inherited = match &queue.inherited {
            Some(inherited) => Some((inherited.ends.clone()?, inherited.before_ms)),
            None => None,
        };
        Some(Self { used_at: queue.used_at.0, auto_delete_at: queue.auto_delete_at.map(|at| at.0), inherited })
    }

    pub(crate) fn restore(self, queue: &mut Queue) {
        queue.used_at = Mono(self.used_at);
        queue.auto_delete_at = self.auto_delete_at.map(Mono);
        queue.inherited = self.inherited.map(|(ends, before_ms)| Inherited { ends: Some(ends), before_ms });
    }
}

/// Empty unless the previous run was evicted.
pub(crate) fn read_memo(env: &dyn Env) -> Memo {
    env.metadata().memo.as_deref().and_then(|bytes| serde_json::from_slice(bytes).ok()).unwrap_or_default()
}

pub(crate) fn idle_state(parts: &Parts, env: &dyn Env) -> Option<IdleState> {
    let has_work =
        !parts.is_ready() || !parts.notices.is_empty() || parts.outbox.bytes > 0 || parts.cleanup.count() > 0;
    let has_unstored_bindings = || parts.exchanges.bindings.values().any(|(_, has_row)| !has_row);
    // Only the broker knows when the messages of the delay queue are due.
    if has_work || parts.queues.delay_queue.is_some() || parts.queues.by_name.len() > IdleState::GROUPS_MAX {
        return None;
    }
    if !parts.queues.all().all(is_idle) || has_unstored_bindings() {
        return None;
    }
    let memos = parts.queues.all().map(|queue| Some((queue.name().to_owned(), QueueMemo::of(queue)?)));
    let memo = serde_json::to_vec(&memos.collect::<Option<Memo>>()?).ok()?;
    let deadlines = parts.queues.all().map(|queue| earliest(queue.expires_at(), queue.head_expires_at(env.now())));
    Some(IdleState {
        until: deadlines.fold(None, earliest),
        groups: lag::all(parts, env),
        hides_idle_groups: false,
        memo: Some(memo.into()),
    })
}

fn is_idle(queue: &Queue) -> bool {
    let barrier = &queue.barrier;
    let has_requests = barrier.stage != Stage::Idle || !barrier.next_round.is_empty() || !barrier.deferred.is_empty();
    let is_purging = !queue.purge.ends.is_empty() || queue.definition.pending_purge.is_some();
    let holds_messages = queue.unsettled > 0 || queue.stranded > 0 || queue.has_dead_letters();
    let is_head_unread = queue.window.ready_count() == 0 && queue.backlog.stored().messages > 0;
    queue.phase == Phase::Open
        && queue.definition.survives_restart()
        && queue.checkpoint_at.is_none()
        && !has_requests
        && !is_purging
        && !holds_messages
        && !is_head_unread
        && !has_redeliveries(queue)
}

/// Whether only this run knows that some message has been delivered.
fn has_redeliveries(queue: &Queue) -> bool {
    let is_inherited = |id| queue.inherited.as_ref().is_some_and(|inherited| inherited.is_known_to_include(id));
    let mut entries = queue.window.last_to_first();
    queue.released.has_delivery_counts()
        || entries.any(|entry| entry.delivery_count > 0 || (entry.is_redelivered && !is_inherited(entry.id)))
}
