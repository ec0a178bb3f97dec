//! Geo-replication above the single topic: accepting links, replicating metadata records, lag surveys and primary regions.

pub(crate) mod accept;
