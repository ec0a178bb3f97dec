//! The Pulsar broker as one pure state machine: sessions, topics, producers, subscriptions and dispatch.
//!
//! [`io::BrokerInput`] in, [`io::BrokerEffect`] out. Storage is accessed through each topic's managed ledger. Metadata is read
//! from a local view (`tenancy::Directory`) and written with compare-and-put transactions.
//!
//! [`Broker`] routes each input to the component it concerns, and passes events between components:
//!
//! | component | state |
//! |---|---|
//! | `BrokerContext` | shared read-only state: settings, the view of the metadata and of the region's nodes |
//! | `Sessions`, `session` | connections, their producers and consumers, their permissions |
//! | `Topics`, `topic`, `non_persistent`, `subscription` | loaded topics, from open to close |
//! | `Bundles` (`ownership`) | the bundles this node owns, and lookups waiting for an owner |
//! | `Health` | the log that health checks write and read |
//! | `Registrar` | schemas and pending registrations |
//! | `Keyring` | tenant keys for encryption at rest |
//! | `PolicySync` | metadata records being replicated between regions |
//! | `accounting` | tenant usage, and writing it to the metadata store |
//! | `maintenance` | background policy enforcement: policy refresh, cleanup of unused resources |
//! | `Outbox`, `Ingress`, `Limits` | outbound effects, inbound backpressure, rate limits |
//!
//! Topics, bundles, the registrar and policy sync decide from the context and their own state, and return follow-up work as data
//! (`TopicEvent`, `OwnershipAction`, `Registered`). Each tracks its own pending metadata requests (`PendingMeta`).
//!
//! **Out of scope**  Sockets, files, addresses, tasks; HTTP (`admin`); the view of nodes and owners (`cluster`).

pub mod accounting;
pub mod admin_command;
mod admin_routing;
mod authorization;
mod batching;
mod broker;
pub mod budget;
mod cache_usage;
mod client_library;
mod close_limiter;
pub mod compression;
mod context;
mod deleted_claims;
mod deleting_namespaces;
pub mod env;
pub mod event;
#[cfg(test)]
mod fixture;
#[doc(hidden)]
pub mod fuzz;
mod geo;
mod health;
mod ingress;
pub mod insight;
pub mod io;
pub mod keyring;
mod lazy_box;
mod ledger_ids;
mod limits;
mod liveness;
pub mod log_command;
mod maintenance;
mod message_size;
mod namespace_counters;
pub mod non_persistent;
pub mod outbox;
mod ownership;
mod pending_meta;
mod policy_sync;
mod primary;
pub mod quotas;
mod registrar;
mod remote_counts;
mod replication_lag;
pub mod request;
mod resource_usage;
mod retired;
pub mod scheduling;
pub mod schema;
mod schema_queries;
mod session;
mod sessions;
pub mod spans;
pub mod stats;
mod stats_paging;
pub mod subscription;
mod tenant_memory;
mod timers;
mod tombstones;
mod topic;
mod topic_limits;
mod topics;
mod totals;
mod watch;
mod work;

pub use broker::Broker;
pub use context::{BrokerContext, BrokerOptions, Members, SimOverrides};
pub use ingress::PENDING_BYTES_CONN_MAX;
pub use limits::reporting::USAGE_KEY;
pub use primary::HttpLookup;
