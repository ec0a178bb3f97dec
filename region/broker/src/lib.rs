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
//! | `Topics` (`topics`) | loaded topics from open to close, with their caches, links, usage and pending policy changes |
//! | `Bundles` (`ownership`) | the bundles this node owns, and lookups waiting for an owner |
//! | `Health` | the log that health checks write and read |
//! | `Registrar` | pending schema registrations |
//! | `PolicySync`, `PrimaryState` (`replication`) | metadata records being replicated between regions; switchovers |
//! | `Sweeper` (`usage`) | the scan that counts the usage of unloaded topics |
//! | `Maintenance` | background jobs: loading topics, deleting inactive ones, creating encryption keys |
//! | `Outbox`, `Ingress`, `Limits` | outbound effects, inbound backpressure, rate limits |
//!
//! Sessions and background jobs reach topics and bundles through `TopicRouter` (`router`); no component refers to [`Broker`].
//! Topics, bundles, the registrar and policy sync decide from the context and their own state, and return follow-up work as data
//! (`TopicEvent`, `OwnershipAction`, `Registered`). Each tracks its own pending metadata requests (`PendingMeta`).
//!
//! **Out of scope**  Sockets, files, addresses, tasks; HTTP (`admin`); the view of nodes and owners (`membership`).

mod addresses;
mod batching;
mod broker;
mod broker_message;
mod cpu;
mod entry_source;
#[cfg(test)]
mod fixture;
#[doc(hidden)]
pub mod fuzz;
mod group_holds;
mod health;
mod maintenance;
mod memory;
mod ownership;
mod pending_meta;
mod quotas;
mod registrar;
mod replication;
mod resource_usage;
mod router;
mod session;
mod tenant_classes;
#[cfg(test)]
mod topic_tests;
mod topics;
mod tunnels;
mod txn_routing;
mod usage;

pub use addresses::{AddressOwner, owner_of_web_address};
pub use broker::Broker;
pub use cpu::CpuCharge;
pub use entry_source::EntrySource;
pub use memory::MemoryBudgets;
