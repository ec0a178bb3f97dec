//! Membership and bundle ownership of a region: node records, liveness, load balancing and replica repair (ADR 0009).
//!
//! [`NodeRecord`], [`AliveRecord`] and [`OwnerRecord`] are stored in the metadata; [`View`] is a node's cache of them and builds
//! the compare-and-puts that assign bundles; [`Controller`] declares nodes up and down; [`Balancer`] moves bundles off hot nodes;
//! [`Auditor`] re-replicates under-replicated ledgers; [`Ownership`] distinguishes a single node from a multi-node region.
//!
//! **Out of scope**  Connections between nodes (`peer`), the metadata store (`meta`), serving topics (`broker`).

mod auditor;
mod balance;
mod controller;
#[cfg(test)]
mod fixture;
mod gateways;
mod isolation;
mod records;
mod recovery;
mod role;
mod shards;
mod stop_check;
mod view;
mod voters;

pub use auditor::{AuditStats, Auditor, AuditorEffect, AuditorOptions};
pub use balance::{BalanceEffect, BalanceOptions, Balancer, HOT_MIN, NodeLoad, REPORTED_BUNDLES_MAX};
pub use balance::{SHEDDING_EXCLUDED, parse_namespaces};
pub use controller::{Controller, ControllerEffect, ControllerInput, FAILURE_TIMEOUT};
pub use gateways::{choose_gateways, set_partitioned};
pub use isolation::{CompiledPolicy, Isolation, IsolationRole};
pub use records::{
    AliveRecord, ListenerAddresses, NodeFaults, NodeRecord, OwnerRecord, Pod, ShardAddresses, VERSION, address_of,
};
pub use recovery::RecoveryRecord;
pub use role::{NodeRole, ROLES_FORMAT};
pub use shards::default_bundles;
pub use stop_check::{StopCheck, StopObstacle};
pub use view::{
    Assignment, BundleId, NodeFault, NotReady, Owner, OwnerChange, Ownership, PlacementRule, UNSTORED, VIEW_PREFIXES,
    View, ViewChange, written_values,
};
pub use voters::{Members, NodeHealth, VoterChange, target_voters};
