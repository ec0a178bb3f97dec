//! The conditions of tiered storage that no policy sets: whether the region may offload, and whether a disk is nearly full.
//!
//! **Invariants**
//! - I1  early offloading ends only [`HYSTERESIS_PERCENT`] below its start, so that it does not flap with each log file.
//!
//! **Tests**  `topic_tests/offload_policies.rs`.

use context::{BrokerContext, offload_rules};

const HYSTERESIS_PERCENT: u8 = 5;

const EARLY_STARTS: &str = "a disk of this region has reached [offload] early_percent: all topics are offloaded now, \
                            regardless of their thresholds and deletion lags; add space or lower the thresholds";
const EARLY_ENDS: &str = "the disks of this region are below [offload] early_percent again: offload policies apply";

#[derive(Debug, Default)]
pub(crate) struct OffloadConditions {
    is_disk_filling: bool,
    was_enabled: bool,
    had_object_class: bool,
}

impl OffloadConditions {
    /// `capacity_bytes` is the usage at which this node refuses entries. Returns whether the other nodes must be told.
    pub(crate) fn set_disk_usage(&mut self, used_bytes: u64, capacity_bytes: u64, core: &BrokerContext) -> bool {
        let start = core.options.offload.as_ref().map_or(0, |options| options.early_percent);
        let percent = if self.is_disk_filling { start.saturating_sub(HYSTERESIS_PERCENT) } else { start }; // I1
        let is_filling = start > 0 && u128::from(used_bytes) * 100 >= u128::from(capacity_bytes) * u128::from(percent);
        std::mem::replace(&mut self.is_disk_filling, is_filling) != is_filling
    }

    /// For this node's load report. Older versions cannot decode a report that says so.
    pub(crate) fn is_disk_filling(&self, core: &BrokerContext) -> bool {
        self.is_disk_filling && offload_rules::store(core).is_ok()
    }

    /// Whether the storage class `object` has become available or unavailable since the last call.
    pub(crate) fn update_object_class(&mut self, core: &BrokerContext) -> bool {
        let has_class = core.options.offload.is_some() && offload_rules::check_object_class(core).is_ok();
        std::mem::replace(&mut self.had_object_class, has_class) != has_class
    }

    /// Evaluates the conditions. `Some` if the rules of all topics have changed, with the alarm for the operator, if any.
    pub(crate) fn update(&mut self, core: &mut BrokerContext) -> Option<Option<&'static str>> {
        let is_enabled = offload_rules::store(core).is_ok();
        let is_other_filling = |view: &membership::View| {
            let mut others = view.live_nodes().filter(|node| *node != core.options.node);
            others.any(|node| view.load(node).is_some_and(|load| load.is_filling))
        };
        let is_early = is_enabled && (self.is_disk_filling || core.cluster.view().is_some_and(is_other_filling));
        let was_early = std::mem::replace(&mut core.offloads_early, is_early);
        let alarm = (is_early != was_early).then_some(if is_early { EARLY_STARTS } else { EARLY_ENDS });
        (std::mem::replace(&mut self.was_enabled, is_enabled) != is_enabled || alarm.is_some())
            .then_some(alarm.filter(|_| core.options.node.shard_index() == 0))
    }
}
