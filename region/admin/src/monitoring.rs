//! Endpoints that report on the local node: Prometheus metrics, broker stats, top topics and diagnostics.

pub(crate) mod broker_stats;
pub(crate) mod collect;
pub(crate) mod diagnostics;
pub(crate) mod prometheus;
mod tenant_audit;
pub(crate) mod tenant_views;
pub(crate) mod top_topics;
