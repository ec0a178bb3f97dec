//! Measures the CPU time of an instance, holds it to its limit, and shares the worker's threads between tenants.

use base::TenantName;
use client::task::lock;
use rustix::time::{ClockId, clock_gettime};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;
use tokio::sync::Semaphore;

/// After a poll of this length, the next one waits for a slot of the tenant.
const LONG_POLL: Duration = Duration::from_micros(300);
/// An instance may use the CPU time of this period at once.
const BURST: Duration = Duration::from_millis(500);

pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// How much work of one tenant runs at once. A tenant with many busy instances therefore gets no more than one with a few.
pub(crate) struct Slots {
    running: Semaphore,
    pub starting: Semaphore,
    pub compiling: Semaphore,
    /// Downloads of code, which is held in memory.
    pub transferring: Semaphore,
    /// Requests in progress: one permit each, and one per MiB. A node does not know of those that their clients have given up.
    pub requests: Semaphore,
    /// Webhooks on their way to another worker. They share a node's queue with all other requests between workers.
    pub forwarding: Semaphore,
}

#[derive(Default)]
pub(crate) struct TenantSlots(Mutex<BTreeMap<TenantName, Arc<Slots>>>);

impl TenantSlots {
    pub(crate) fn of(&self, tenant: &TenantName) -> Arc<Slots> {
        let new = || {
            let [running, starting, compiling, transferring, requests, forwarding] =
                [cores(), 2 * cores(), 1, 2, 512, 16].map(Semaphore::new);
            Arc::new(Slots { running, starting, compiling, transferring, requests, forwarding })
        };
        Arc::clone(lock(&self.0).entry(tenant.clone()).or_insert_with(new))
    }
}

/// Runs `work` on at most `cpu_millis` thousandths of a core, and reports the CPU time of each poll.
pub(crate) async fn limit(
    mut work: Pin<Box<impl Future<Output = ()>>>,
    cpu_millis: u32,
    slots: &Slots,
    record: impl Fn(Duration),
) {
    // The time until which the CPU time so far is covered by the limit.
    let mut covered_until = client::clock::now();
    let mut slot = None;
    loop {
        let poll_until_busy = poll_fn(|context| {
            let started = client::clock::now();
            let before = thread_time();
            let is_done = work.as_mut().poll(context).is_ready();
            let used = thread_time().saturating_sub(before);
            record(used);
            slot.take();
            covered_until = covered_until.max(started) + used * 1000 / cpu_millis;
            if is_done || used > LONG_POLL || covered_until > started + BURST {
                Poll::Ready(is_done)
            } else {
                Poll::Pending
            }
        });
        if poll_until_busy.await {
            return;
        }
        if covered_until > client::clock::now() + BURST {
            tokio::time::sleep_until((covered_until - BURST * 9 / 10).into()).await;
        }
        slot = slots.running.acquire().await.ok();
        tokio::task::yield_now().await;
    }
}

fn thread_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}
