//! A client session, for any protocol: its identity, its producers and consumers, and request dispatch.
//!
//! **States**  Handshaking → Active → Closing.  Before the handshake a client can only authenticate.
//!
//! **Invariants**
//! - I1  every request that names an object is authorized against that object before anything else happens.
//! - I2  a session's producers and consumers are exactly those that the topics know, apart from undelivered topic events.
//!
//! **Out of scope**  What topics do with requests (`topic`). Frames and commands (`api::protocol`).
//!
//! **Tests**  `tests/`: a broker with its metadata and storage, to which clients are connected.

pub(crate) mod clients;
mod connect;
mod consume;
pub(crate) mod env;
pub(crate) mod error_pacing;
pub(crate) mod handles;
pub(crate) mod identity;
pub(crate) mod issuer_keys;
pub(crate) mod layouts;
pub(crate) mod listing;
pub(crate) mod listing_queue;
pub(crate) mod lookup;
mod name_scan;
pub(crate) mod pattern;
mod produce;

mod renewal;
pub(crate) mod revocation;
mod scalable;
pub(crate) mod schema;
pub(crate) mod teardown;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tests_matrix;
mod throttle;
pub(crate) mod throttle_queue;
mod topic_list;
mod watch_topics;
pub(crate) mod watchers;
