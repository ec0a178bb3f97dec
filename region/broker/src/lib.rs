//! The broker as one pure state machine: sessions, topics, producers, subscriptions and dispatch.
//!
//! [`io::BrokerInput`] in, [`io::BrokerEffect`] out. Storage is accessed through each topic's managed ledger. Metadata is read
//! from a local view (`tenancy::Directory`) and written with compare-and-put transactions.
//!
//! [`Broker`] routes each input to the component it concerns, and passes events between components:
//!
//! | component | state |
//! |---|---|
//! | `BrokerContext` | shared read-only state: settings, the view of the metadata and of the region's nodes |
//! | `Sessions`, `Clients` (`session`) | connections, their producers and consumers, lookups and listings |
//! | `Topics`, `topic`, `non_persistent`, `subscription` | loaded topics, from open to close |
//! | `Bundles` (`ownership`) | the bundles this node owns, and lookups waiting for an owner |
//! | `Health` | the log that health checks write and read |
//! | `Registrar` | pending schema registrations |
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

mod admin_routing;
mod batching;
mod broker;
mod cache_usage;
mod deleting_namespaces;
#[cfg(test)]
mod fixture;
#[doc(hidden)]
pub mod fuzz;
mod geo;
mod health;
mod key_maintenance;
mod ledger_ids;
mod maintenance;
mod namespace_counters;
mod non_persistent_routing;
mod ownership;
mod pending_meta;
mod policy_sync;
mod primary_region;
mod quotas;
mod registrar;
mod replication_lag;
mod resource_usage;
mod retired;
mod router;
mod session;
mod stats_paging;
mod tenant_classes;
mod topic_limits;
#[cfg(test)]
mod topic_tests;
mod topics;
mod totals;
mod usage;
mod usage_reports;
mod watch;

pub use crate::usage_reports::USAGE_KEY;
pub use broker::Broker;
