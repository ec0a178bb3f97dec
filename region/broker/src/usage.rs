//! Usage accounting across the topics of a node: writes totals, sweeps unloaded topics and applies storage quotas.

mod flush;
mod storage_quota;
mod sweep;
