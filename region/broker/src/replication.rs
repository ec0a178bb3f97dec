//! Geo-replication above the single topic: accepting links, replicating metadata records, lag surveys and switchovers.

pub(crate) mod accept;
pub(crate) mod barriers;
pub(crate) mod cluster_records;
pub(crate) mod conversions;
pub(crate) mod deletions;
pub(crate) mod failover;
pub(crate) mod inventories;
pub(crate) mod kafka;
pub(crate) mod lag;
pub(crate) mod listeners;
pub(crate) mod policy_sync;
pub(crate) mod seals;
pub(crate) mod switchover;
