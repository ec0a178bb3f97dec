//! Geo-replication operations across regions: verification, switchover and failover.
//!
//! `connect` registers two regions in each other. `regions` and `topology` find the regions. `verify` compares their topics, `migration` moves the primary regions of
//! namespaces, and `primary` sets or removes one. `protect` makes standbys mirror a namespace, and `check` finds what
//! stands against a move. `auto_failover` and `witness` set up moves without an operator. The decisions are made in `parity`; this module sends its requests.

pub mod auto_failover;
pub mod check;
pub mod connect;
mod deleted;
pub mod difference;
mod disarming;
pub mod emptied;
pub mod inventory;
pub mod late;
pub mod migration;
pub mod policies;
pub mod primary;
pub mod protect;
pub mod regions;
mod registration;
pub mod removal;
mod rpc;
pub mod scope;
pub mod topology;
pub mod verify;
pub mod witness;
