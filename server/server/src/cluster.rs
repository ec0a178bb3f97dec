//! Membership in a multi-node region: bootstrap, joining and background tasks.
//!
//! `bootstrap` and `survivors` (who creates the region), `calls` and `handler` (node-to-node RPC), `startup` and
//! `joining` (the start), `transport` (metadata messages), `stamps` (detecting stale disk copies), `voters` (Raft membership),
//! `brokers` (removal of brokers that are gone), `events` (peer events for the node thread), `recovery` (a lost majority),
//! `removal` (the disk of a removed node), `scale_down` (pods that were down when they were scaled away),
//! `former_standalone` (replicas for the data of a single node).
//!
//! **Out of scope**  Liveness and ownership (`cluster`, `broker`), connections (`peer`).

mod bootstrap;
pub(crate) mod brokers;
pub(crate) mod calls;
pub(crate) mod events;
mod former_standalone;
pub(crate) mod handler;
pub(crate) mod joining;
pub(crate) mod recovery;
pub(crate) mod removal;
pub(crate) mod scale_down;
pub(crate) mod stamps;
pub(crate) mod startup;
pub(crate) mod survivors;
pub(crate) mod transport;
pub(crate) mod voters;
