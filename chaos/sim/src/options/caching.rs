//! Options of runs with write caching.

use super::{Options, Pins, Scale, Variant, Workload};
use crate::queue::{MS, SECOND, Time};
use base::Rng;

/// The namespace has write caching. A crash keeps the page cache, and a power loss any subset of its sectors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caching {
    pub interval: Time,
    /// Power losses hit all nodes of a region. Otherwise they hit one node of three, which may lose nothing.
    pub hits_region: bool,
}

impl Options {
    /// The options of a seed for another kind of run, whose checkers must still pass.
    pub fn of_caching_seed(seed: u64) -> Self {
        let base = match seed % 8 {
            0 => Self::of_cluster_seed(seed),
            2 => Self::of_protected_seed(seed),
            4 => Self::of_mixed_seed(seed, &Pins::default()),
            5 => Self::of_scale_seed(Variant::Repair, seed),
            6 => Self::compose(vec![Workload::Kafka], seed, &Pins::default()),
            _ => Self::of_takeover_seed(seed),
        };
        base.with_caching(false)
    }

    /// The options of a seed for regions of one or three nodes that lose power.
    pub fn of_power_loss_seed(seed: u64) -> Self {
        let base = if seed.is_multiple_of(2) { Self::of_seed(seed) } else { Self::of_takeover_seed(seed) };
        // On a single disk, the fsync of a cursor covers the messages anyway.
        let scale = Scale {
            variant: Variant::Disks,
            shards_max: 1,
            shard_stalls: 0,
            disks: 3,
            disk_faults: 0,
            gateways: (1, 1),
            has_rollbacks: false,
            first_region_nodes: base.nodes,
        };
        let options = Self {
            scale: Some(scale),
            // A connected link has each entry fsynced at once.
            cuts: base.cuts + 1,
            topics: 1,
            messages: 80,
            batch_max: 2,
            pause_max: 400 * MS,
            faults_for: 12 * SECOND,
            // It would lengthen the time in which a message may be lost.
            slow_disks: 0,
            seeks: 0,
            quota: None,
            late_topic: false,
            ..base
        };
        options.with_caching(true)
    }

    fn with_caching(self, hits_region: bool) -> Self {
        let interval = Rng::new(self.seed).fork("caching options").range(20, 1000) * MS;
        Self { caching: Some(Caching { interval, hits_region }), ..self }
    }

    /// Not beside a node that is lost for good, which may have had the only other replica.
    pub(crate) fn has_node_power_losses(&self) -> bool {
        self.caching.is_some_and(|caching| !caching.hits_region)
            && self.nodes > 1
            && !self.is(Variant::Repair)
            && !self.geo.fault_free
    }

    pub(crate) fn loses_cached_writes(&self) -> bool {
        self.caching.is_some_and(|caching| caching.hits_region)
    }
}
