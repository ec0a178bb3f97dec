//! Runs a namespace's service on the internal client API (ADR 0031).
//!
//! | module | job |
//! |---|---|
//! | `host` | the lifecycle, and the loop that gives the service its events |
//! | `env` | the service's view of the three components below |
//! | `clients` | buffers and backpressure of connections |
//! | `deliveries`, `roles` | count deliveries, and pace clients to the shared dispatch rates and to their roles' quotas |
//! | `ownership` | holds the input of clients until this host is confirmed |
//! | `state` | the state table and its pages, on their topic |
//! | `topics` | routes responses and timers to `writer`, `reader` and `operation` |
//! | `layout`, `handle`, `call` | a topic's partitions; a producer or consumer at its owner; an admin request |
//! | `context`, `io` | sessions, request ids, inputs and effects |
//!
//! **Tests**  `host/tests.rs`, `state/replay.rs`, `state/snapshots.rs`, `reader/held.rs`, `clients.rs`, `deliveries.rs`; stock clients in `chaos/live/python/services`.

mod call;
mod clients;
mod context;
mod deliveries;
mod env;
mod handle;
mod host;
mod io;
mod layout;
mod operation;
mod ownership;
mod reader;
mod roles;
mod state;
mod topics;
mod writer;

pub use host::Host;
pub use io::{Effect, HostConfig, Input, LOCAL};
