//! Client sessions, for any protocol.
//!
//! `Clients` passes each request to one of these components. They reach the session table, the schema registrar and the topics
//! through a borrowed `SessionEnv`, which also authorizes requests and paces errors.
//!
//! | component | state |
//! |---|---|
//! | `Sessions` (`table`) | each connection's phase and identity |
//! | `Authentication` | credentials that wait for their issuer's keys |
//! | `Producers`, `Consumers` (`handles`) | each connection's producers and consumers, throttled publishes |
//! | `Liveness`, `RecheckQueue` (`handles`) | connections that are being probed, or checked for lost permissions |
//! | `Lookups`, `LayoutSessions` (`lookup`) | lookups that wait for a creation or a switchover, watched layouts |
//! | `Listings` | running listings, topic list watchers |
//! | `SchemaQueries` (`schema`) | requests that wait for a schema from another region |
//! | `Services` | the hosts of MQTT and AMQP services, and their clients |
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

mod admission;
pub(crate) mod authentication;
mod authorization;
mod authorized_operations;
pub(crate) mod clients;
pub(crate) mod env;
mod error_pacing;
mod groups;
pub(crate) mod handles;
pub(crate) mod listing;
pub(crate) mod lookup;
mod misrouting;
pub(crate) mod nodes;
mod offsets;
mod producer_txns;
mod role_quotas;
pub(crate) mod schema;
mod services;
mod stale_view;
pub(crate) mod table;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tests_matrix;
mod topic_ids;
mod transactions;
mod users;
