//! Deferred JSON responses that are large or need process stats: collected on the node thread, serialized off it.

use crate::metrics::process::ProcessUsage;
use std::fmt;
use std::sync::Arc;

/// Measures the process, for the few reports that need it.
pub(crate) type Measure<'a> = &'a dyn Fn() -> ProcessUsage;

pub(crate) type Write = dyn Fn(Measure<'_>) -> serde_json::Result<Vec<u8>> + Send + Sync;

/// JSON that is serialized later.
#[derive(Clone)]
pub struct Report(Arc<Write>);

impl Report {
    pub(crate) fn new(write: impl Fn(Measure<'_>) -> serde_json::Result<Vec<u8>> + Send + Sync + 'static) -> Self {
        Self(Arc::new(write))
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
