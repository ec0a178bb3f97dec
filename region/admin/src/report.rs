//! Deferred JSON responses that are large or need process stats: collected on the node thread, serialized off it.

use crate::step::{Next, Step};
use crate::{HttpBody, HttpResponse};
use serde::Serialize;
use std::fmt;
use std::sync::Arc;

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

/// Measures the process, for the few reports that need it.
pub(crate) type Measure<'a> = &'a dyn Fn() -> ProcessUsage;

type Write = dyn Fn(Measure<'_>) -> serde_json::Result<Vec<u8>> + Send + Sync;

/// JSON that is serialized later.
#[derive(Clone)]
pub struct Report(Arc<Write>);

impl Report {
    /// Responds 200 with the output of `write`.
    pub(crate) fn reply(write: impl Fn(Measure<'_>) -> serde_json::Result<Vec<u8>> + Send + Sync + 'static) -> Next {
        let body = HttpBody::Report(Self(Arc::new(write)));
        Ok(Step::Reply(HttpResponse { status: 200, headers: Vec::new(), content_type: "application/json", body }))
    }

    pub fn write(self, measure: Measure<'_>) -> Vec<u8> {
        // Encoding names, numbers and strings as JSON cannot fail.
        (self.0)(measure).unwrap_or_default()
    }
}

impl fmt::Debug for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Report").finish_non_exhaustive()
    }
}
