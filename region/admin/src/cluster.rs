//! Endpoints for clusters, brokers and nodes, and for region-wide settings, placement and token revocation.

pub(crate) mod broker_ops;
pub(crate) mod brokers;
pub(crate) mod clusters;
pub(crate) mod hand_over;
pub(crate) mod last_replica;
pub(crate) mod nodes;
pub(crate) mod placement;
pub(crate) mod probes;
pub(crate) mod recovery;
pub(crate) mod revocations;
pub(crate) mod settings;
pub(crate) mod stopping;
