//! Answers that may be long, or tell of the process: gathered on the node's thread, written where there is time.

use crate::step::{Next, Step};
use crate::{HttpBody, HttpResponse};
use serde::Serialize;
use std::fmt;
use std::sync::Arc;

/// How much of something is used, and how much there is; `limit` is 0 where that is not known.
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

/// What only the shell can know.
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
    /// The share of whatever is scarcest.
    pub fn largest_share(&self) -> f64 {
        [self.cpu, self.memory, self.network_in, self.network_out]
            .into_iter()
            .filter_map(ResourceUsage::share)
            .fold(0.0, f64::max)
    }
}

/// Measures the process, for the few reports that ask.
pub(crate) type Measure<'a> = &'a dyn Fn() -> ProcessUsage;

type Write = dyn Fn(Measure<'_>) -> serde_json::Result<Vec<u8>> + Send + Sync;

/// JSON that is yet to be written.
#[derive(Clone)]
pub struct Report(Arc<Write>);

impl Report {
    /// Answers 200 with what `write` will give.
    pub(crate) fn reply(write: impl Fn(Measure<'_>) -> serde_json::Result<Vec<u8>> + Send + Sync + 'static) -> Next {
        let body = HttpBody::Report(Self(Arc::new(write)));
        Ok(Step::Reply(HttpResponse { status: 200, headers: Vec::new(), content_type: "application/json", body }))
    }

    pub fn write(self, measure: Measure<'_>) -> Vec<u8> {
        // Names, numbers and texts always have a JSON form.
        (self.0)(measure).unwrap_or_default()
    }
}

impl fmt::Debug for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Report").finish_non_exhaustive()
    }
}
