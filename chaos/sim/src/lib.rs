//! Deterministic simulator of whole regions, with checkers and seeded bugs.
//!
//! Two or more regions of up to fifty nodes, whose shards are [`node::Node`]s as in the server, run on a simulated clock, a
//! metadata store (ideal for one node; with elections, unknown outcomes and lagging watches for three), disks with torn writes,
//! and networks with delays and partitions. Simulated Pulsar clients send real frames, and [`check`] verifies their history. The
//! same seed gives the same trace.
//!
//! **Out of scope**  Real sockets, disks and processes (`chaos/live`).

mod apps;
pub mod bugs;
pub mod campaign;
pub mod check;
pub mod cli;
pub mod client;
pub mod clocks;
pub mod disk;
pub mod history;
mod host;
mod http_frame;
mod injector;
pub mod kinds;
pub mod ledgers;
mod net;
pub mod options;
pub mod queue;
mod region;
pub mod storage;
mod tcp;
pub mod trace;
pub mod world;
