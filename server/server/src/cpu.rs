//! Measures the tasks and jobs of the thread pools, and schedules the expensive ones fairly across tenants (ADR 0050).
//!
//! **Out of scope**  The node thread (`shard::fair_queue`); billing (`broker::cpu`).

mod gate;
mod stopwatch;

pub(crate) use stopwatch::thread_cpu_time;

use crate::clock::Clock;
use base::{Mono, TenantName};
use context::scheduling::{SHARED_FOR, SchedulingClass, Share};
use gate::{Gate, Ticket};
use node::tasks::Inbox;
use std::hash::BuildHasher;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::task::ready;
use std::time::Duration;
use tenancy::Directory;
use tokio::runtime::Handle;

/// For tasks and jobs without a tenant.
const UNASSIGNED: Share = Share { class: SchedulingClass::UNASSIGNED, weight: 1 };

#[derive(Clone, Copy, Debug)]
pub(crate) enum Pool {
    Io,
    Services,
    Jobs,
}

/// One for the process, because the shards share the pools.
#[derive(Debug, Default)]
pub(crate) struct CpuScheduler {
    /// By [`Pool`].
    gates: [Arc<Gate>; 3],
    /// The tenant that was active last, and when. A race between shards only moves `shared_until` a little.
    last_class: AtomicU64,
    last_active: AtomicU64,
    shared_until: AtomicU64,
}

impl CpuScheduler {
    /// Records that a tenant is active, and returns its share. The class is the same on all shards.
    pub(crate) fn activate(&self, now: Mono, tenant: &TenantName, directory: &Directory) -> Share {
        let class = base::FixedMap::<(), ()>::default().hasher().hash_one(tenant);
        let before = self.last_class.load(Relaxed);
        let at = Mono(self.last_active.load(Relaxed));
        // Writes are rare, so that the shards do not contend for the cache line.
        let is_fresh = self.is_shared(now + SHARED_FOR * 9 / 10) || (before == class && now < at + SHARED_FOR / 10);
        if !is_fresh && directory.defaults().shared_window_bytes > 0 {
            self.last_class.store(class, Relaxed);
            self.last_active.store(now.0, Relaxed);
            if before != class && before != 0 {
                self.shared_until.store((at + SHARED_FOR).0, Relaxed);
            }
        }
        let weight = directory.tenant(tenant).and_then(|info| info.share_weight).unwrap_or(1);
        Share { class: SchedulingClass(class), weight }
    }

    fn is_shared(&self, now: Mono) -> bool {
        now.0 < self.shared_until.load(Relaxed)
    }

    /// `None` if the work may run at once.
    fn enter(&self, now: Mono, pool: Pool, share: impl FnOnce() -> Share) -> Option<Ticket> {
        let gate = &self.gates[pool as usize];
        if !self.is_shared(now) || !gate.is_engaged() {
            return None;
        }
        // One thread stays free for cheap work.
        gate.enter(now, share(), Handle::current().metrics().num_workers().saturating_sub(1).max(1))
    }

    /// Runs the future of the task that has this inbox. Each poll is one step.
    pub(crate) async fn run_task<F: Future>(
        &self,
        pool: Pool,
        clock: Clock,
        inbox: &Arc<Inbox>,
        mut task: Pin<Box<F>>,
    ) -> F::Output {
        let mut ticket: Option<(Ticket, Mono)> = None;
        let steps = std::future::poll_fn(|context| {
            let start = clock.mono();
            if ticket.is_none() {
                ticket =
                    self.enter(start, pool, || inbox.with_cpu(|cpu| cpu.share).unwrap_or(UNASSIGNED)).zip(Some(start));
            }
            let (turn, waited) = match &mut ticket {
                Some((ticket, since)) => (ready!(Pin::new(ticket).poll(context)).ok(), start.since(*since)),
                None => (None, Duration::ZERO),
            };
            ticket = None;
            let (poll, used) = stopwatch::measure(clock, start, || task.as_mut().poll(context));
            let share = inbox.with_cpu(|cpu| {
                cpu.used += used;
                cpu.longest_wait = cpu.longest_wait.max(waited);
                cpu.share.unwrap_or(UNASSIGNED)
            });
            self.gates[pool as usize].charge(start, share.class, used, turn);
            poll
        });
        steps.await
    }

    /// Runs work on a blocking thread, and returns its CPU time too; `None` if the server shuts down first.
    pub(crate) async fn run_job<T: Send + 'static>(
        &self,
        clock: Clock,
        share: Option<Share>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<(T, Duration)> {
        let share = share.unwrap_or(UNASSIGNED);
        let turn = match self.enter(clock.mono(), Pool::Jobs, || share) {
            Some(ticket) => ticket.await.ok(),
            None => None,
        };
        let start = clock.mono();
        let (output, used) = crate::task::run_blocking(move || stopwatch::measure(clock, clock.mono(), work)).await?;
        self.gates[Pool::Jobs as usize].charge(start, share.class, used, turn);
        Some((output, used))
    }
}
