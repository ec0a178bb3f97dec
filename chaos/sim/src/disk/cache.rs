//! The page cache of a simulated device with write caching: writes take no time, and fsyncs run beside them.

use super::SimDisk;
use crate::queue::Time;
use base::{Mono, Rng};
use bookie::disk::DiskEvent;
use bookie::layout::{SyncRule, WritePlan};
use bookie::schedule::SyncQueue;
use std::time::Duration;

pub(super) struct PageCache {
    queue: SyncQueue,
    /// The plans that are not on the disk.
    dirty: Vec<WritePlan>,
    /// How many of them the running fsync covers.
    syncing: usize,
}

impl PageCache {
    pub(super) fn expedite(&mut self, now: Mono) {
        self.queue.expedite(now);
    }
}

impl SimDisk {
    pub(crate) fn enable_caching(&mut self, interval: Time) {
        self.cache =
            Some(PageCache { queue: SyncQueue::new(Duration::from_nanos(interval)), dirty: Vec::new(), syncing: 0 });
    }

    /// Writes the next plan to the cache, if there is one and the cache has room.
    pub(crate) fn write_cached(&mut self, now: Mono) -> Option<DiskEvent> {
        self.writer
            .set_unsynced_from(self.cache.as_ref().filter(|cache| !cache.queue.is_full())?.queue.unsynced_from());
        let plan = self.next_plan(now)?;
        let cache = self.cache.as_mut()?;
        let ids = if plan.sync == SyncRule::Barrier { Vec::new() } else { plan.cached.clone() };
        cache.dirty.push(plan.clone());
        cache.queue.push(now, plan, None);
        Some(DiskEvent::Written { ids })
    }

    /// Starts an fsync; or returns when the next one is due.
    pub(crate) fn begin_sync(&mut self, now: Mono) -> Result<(), Option<Mono>> {
        let cache = self.cache.as_mut().ok_or(None)?;
        cache.syncing = cache.queue.begin_sync(now).ok_or_else(|| cache.queue.due())?.len();
        Ok(())
    }

    pub(crate) fn finish_sync(&mut self) -> Option<DiskEvent> {
        let cache = self.cache.as_mut()?;
        cache.queue.end_sync();
        let mut done = Vec::new();
        for plan in cache.dirty.drain(..cache.syncing).collect::<Vec<_>>() {
            self.persist(&plan);
            done.extend(plan.placements);
        }
        Some(DiskEvent::Appended { done })
    }

    pub(crate) fn has_cached_entries(&self) -> bool {
        self.cache.iter().flat_map(|cache| &cache.dirty).any(|plan| !plan.cached.is_empty())
    }

    /// Empties the cache; the process must crash next.
    pub(crate) fn lose_power(&mut self, rng: &mut Rng) {
        let kept = *rng.pick(&[0, 0, 50, 95]).unwrap_or(&0);
        self.persist_cache(|| rng.percent(kept));
        self.image.power_losses += 1;
    }

    pub(super) fn persist_cache(&mut self, mut keeps_sector: impl FnMut() -> bool) {
        for plan in self.cache.take().into_iter().flat_map(|cache| cache.dirty) {
            self.put(&plan, |_| keeps_sector());
        }
    }
}
