//! Tests of the whole service on a simulated host.

mod bad_input;
mod bridges;
mod crashes;
mod eviction;
mod fixture;
mod late_wills;
mod limits;
mod messages;
mod paging;
mod permissions;
mod properties;
mod quotas;
mod regions;
mod restores;
mod retained;
mod sessions;
mod shards;
mod system;
