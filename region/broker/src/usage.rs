//! Usage accounting above the loaded topics: sweeps unloaded topics, applies storage quotas and reports the use of shared quotas.

pub(crate) mod reports;
pub(crate) mod storage_quota;
pub(crate) mod sweep;
