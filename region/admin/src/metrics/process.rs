//! Resource usage of the process, as measured by the I/O layer.

use serde::Serialize;

/// Usage and limit of a resource; `limit` is 0 if unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct ResourceUsage {
    pub usage: f64,
    pub limit: f64,
}

impl ResourceUsage {
    /// From 0 to 1.
    pub fn share(self) -> Option<f64> {
        (self.limit > 0.0).then(|| self.usage / self.limit)
    }

    pub(crate) fn in_units_of(self, unit: f64) -> Self {
        Self { usage: self.usage / unit, limit: self.limit / unit }
    }
}

/// Process resource usage, which only the I/O layer can measure.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ProcessUsage {
    /// Cores.
    pub cpu: ResourceUsage,
    /// Resident bytes.
    pub memory: ResourceUsage,
    /// Bits per second, of the machine's or the container's interfaces.
    pub network_in: ResourceUsage,
    pub network_out: ResourceUsage,
    /// [`Self::largest_share`], smoothed over about a minute.
    pub smoothed_share: f64,
}

impl ProcessUsage {
    /// The highest utilization of any resource.
    pub fn largest_share(&self) -> f64 {
        [self.cpu, self.memory, self.network_in, self.network_out]
            .into_iter()
            .filter_map(ResourceUsage::share)
            .fold(0.0, f64::max)
    }
}
