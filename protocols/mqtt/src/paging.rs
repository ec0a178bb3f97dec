//! Keeps the queues of offline holders in pages, and reads them back at the pace of their clients (ADR 0072).
//!
//! All sizes follow from [`service::Metadata::offline_memory_bytes`], so that a simulation can make them tiny.

use crate::holders::Queue;
use crate::limits::{Budget, NAMESPACE_PAGE_BYTES_MAX, PAGE_BYTES_MAX};
use crate::namespace::Namespace;
use crate::page_reads::{PageReads, Waiters};
use crate::queues::PageContent;
use crate::window::Flight;
use base::Mono;
use service::{Env, Growth};
use std::time::Duration;

/// Parts of the offline memory: what each queue may keep besides, a page, and what is left to a tenant that is short of memory.
const ALLOWANCE_DIVISOR: usize = 512;
const PAGE_DIVISOR: usize = 4;
const SHORTAGE_DIVISOR: usize = 8;
/// Multiples of it: where routing waits for the paging, and the budget for the messages that reconnected holders have read back.
const ROUTING_FACTOR: usize = 4;
const LOADED_FACTOR: usize = 16;
/// Clients that do not acknowledge can use up that budget. The others then still get one run in this interval.
const OVERDRAFT_INTERVAL: Duration = Duration::from_millis(250);

/// Called before any entry is queued.
pub(crate) fn start(ns: &mut Namespace, env: &dyn Env) {
    ns.queues.holders.pageable.allowance_bytes = env.metadata().offline_memory_bytes / ALLOWANCE_DIVISOR;
}

/// Called at the start of each turn.
pub(crate) fn review(ns: &mut Namespace, env: &dyn Env) {
    let pages = &ns.queues.pages;
    // Once there are pages, a standby that is unreachable or was added later is no reason to stop.
    let may_write = (env.metadata().supports_pages || !pages.is_empty()) && pages.bytes < NAMESPACE_PAGE_BYTES_MAX;
    let is_short_of_memory = ns.queues.holders.pageable.excess_bytes > 0 && !env.account().allows(Growth::Cache);
    let divisor = if is_short_of_memory { SHORTAGE_DIVISOR } else { 1 };
    ns.pageable_bytes_max = may_write.then(|| env.metadata().offline_memory_bytes / divisor);
}

/// Whether the next checkpoint is followed by [`page_out`].
pub(crate) fn is_due(ns: &Namespace) -> bool {
    ns.pageable_bytes_max.is_some_and(|max| ns.queues.holders.pageable.excess_bytes > max)
}

pub(crate) fn holds_back_routing(ns: &Namespace) -> bool {
    ns.pageable_bytes_max.is_some_and(|max| ns.queues.holders.pageable.excess_bytes > ROUTING_FACTOR * max)
}

/// Requires that a checkpoint has just committed all entries. One slice for each checkpoint keeps pace with the storage.
pub(crate) fn page_out(ns: &mut Namespace, budget: &mut Budget, env: &mut dyn Env) {
    let page_bytes = PAGE_BYTES_MAX.min(env.metadata().offline_memory_bytes / PAGE_DIVISOR);
    ns.log.keep_unsaved();
    while budget.remains()
        && let Some(&holder) = ns.queues.holders.pageable.holders.first()
    {
        budget.spend(1);
        if ns.queues.page_out_waiting(holder, page_bytes, budget, env) {
            continue;
        }
        if let Some(session) = ns.sessions.get_mut(holder) {
            let entries = ns.queues.page_out_window(holder, budget, env);
            session.window.take_if(|flight| entries.contains(&flight.entry));
        }
        ns.queues.holders.keep_in_memory(holder);
    }
}

/// Asks for the run that a holder's next message is in, and returns whether there is one. The holder is woken when it is read.
pub(crate) fn request_run(ns: &mut Namespace, holder: u64) -> bool {
    let Some(queue) = ns.queues.queue(holder).filter(|queue| queue.blocking_run().is_some()) else { return false };
    waiters(&mut ns.page_reads, queue.loaded_bytes > 0).push(holder);
    true
}

fn waiters(reads: &mut PageReads, is_reading_ahead: bool) -> &mut Waiters {
    if is_reading_ahead { &mut reads.reading_ahead } else { &mut reads.drained }
}

fn wake(ns: &mut Namespace, holder: u64) {
    match ns.sessions.get(holder) {
        Some(session) => session.client.into_iter().for_each(|client| ns.connections.wake(client)),
        None => ns.groups.wake(holder),
    }
}

fn start_read(ns: &mut Namespace, id: u64, env: &mut dyn Env) {
    if let Some(run) = ns.queues.pages.run(id) {
        ns.page_reads.start(id, run, env);
    }
}

/// Whether the budget that all holders share has room for another run. Reading ahead gets only half of it.
fn may_read(ns: &mut Namespace, is_reading_ahead: bool, env: &dyn Env) -> bool {
    let has_memory = env.account().allows(Growth::Cache);
    let bytes_max = env.metadata().offline_memory_bytes * if has_memory { LOADED_FACTOR } else { 1 };
    let bytes = ns.queues.holders.loaded_bytes + ns.page_reads.bytes();
    let share = if is_reading_ahead { bytes_max / 2 } else { bytes_max };
    if bytes <= share {
        return true;
    }
    let now = env.now().mono;
    if now < ns.page_reads.overdraft_at {
        return false;
    }
    ns.page_reads.overdraft_at = now + OVERDRAFT_INTERVAL;
    has_memory || (!is_reading_ahead && env.account().allows(Growth::Traffic))
}

fn serve_waiters(ns: &mut Namespace, is_reading_ahead: bool, env: &mut dyn Env) {
    while ns.page_reads.has_room()
        && let Some(holder) = waiters(&mut ns.page_reads, is_reading_ahead).first()
    {
        match ns.queues.queue(holder).filter(|queue| !queue.is_offline()).and_then(Queue::blocking_run) {
            // Its run may have been dropped.
            None => wake(ns, holder),
            Some(run) if ns.page_reads.is_reading(run) => {}
            Some(run) => {
                if !may_read(ns, is_reading_ahead, env) {
                    return;
                }
                start_read(ns, run, env);
            }
        }
        waiters(&mut ns.page_reads, is_reading_ahead).pop();
    }
}

fn may_repack(ns: &Namespace) -> bool {
    ns.page_reads.has_room() && !is_due(ns)
}

pub(crate) fn start_reads(ns: &mut Namespace, env: &mut dyn Env) {
    serve_waiters(ns, false, env);
    serve_waiters(ns, true, env);
    while may_repack(ns)
        && let Some(page) = ns.queues.pages.pop_repack(env.now().wall_ms)
    {
        let runs: Vec<u64> = ns.queues.pages.runs_of(page).collect();
        runs.into_iter().for_each(|run| start_read(ns, run, env));
    }
}

/// Returns the wanted runs of the pages that have been read to memory.
pub(crate) fn page_in(ns: &mut Namespace, budget: &mut Budget, env: &mut dyn Env) {
    while budget.remains()
        && let Some((runs, bytes)) = ns.page_reads.take_finished()
    {
        budget.spend_on_bytes(bytes.as_ref().map_or(0, |bytes| bytes.len()));
        let content = bytes.and_then(|bytes| PageContent::decode(&bytes));
        for (id, holder) in runs {
            // The runs of a closed queue are about to be discarded.
            if ns.queues.queue(holder).is_none() {
                continue;
            }
            match &content {
                Some(content) => {
                    let in_flight = ns.queues.page_in(id, content, budget, env);
                    restore_window(ns, holder, &in_flight);
                }
                None => ns.queues.lost += ns.queues.discard_run(id),
            }
            wake(ns, holder);
        }
    }
}

fn restore_window(ns: &mut Namespace, session: u64, entries: &[u64]) {
    let Some(session) = ns.sessions.get_mut(session).filter(|_| !entries.is_empty()) else { return };
    for &id in entries {
        let Some((entry, body)) = ns.queues.get(id) else { continue };
        let Some(slot) = entry.slot else { continue };
        session.window.push(Flight::restored(id, slot, entry.options.clone(), body.publication.size()));
    }
    session.window.rewind();
}

/// In Unix milliseconds.
pub(crate) fn next_repack_ms(ns: &Namespace) -> Option<u64> {
    ns.queues.pages.next_repack_ms().filter(|_| may_repack(ns))
}

pub(crate) fn next_deadline(ns: &Namespace, now: Mono) -> Option<Mono> {
    let reads = &ns.page_reads;
    if reads.has_finished() {
        return Some(now);
    }
    (reads.has_waiters() && reads.has_room()).then_some(reads.overdraft_at)
}
