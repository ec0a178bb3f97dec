//! Sessions, topics, producers, subscriptions, dispatch: a Pulsar broker as one pure machine.
//!
//! **What**  [`io::BrokerInput`] in, [`io::BrokerEffect`] out; storage is reached through the managed ledger of each topic,
//! metadata through a local view (`tenancy::Directory`) for reads and compare-and-put transactions for writes.
//!
//! [`Broker`] hands each input to the part that it concerns, and what the parts want of each other from one to the other:
//!
//! | part | keeps |
//! |---|---|
//! | `BrokerContext` | what all read: settings, the view of the metadata and of the region's nodes |
//! | `Sessions`, `session` | connections, what they hold, what their clients may do |
//! | `Topics`, `topic`, `fleeting`, `subscription` | loaded topics, from their opening until they are gone |
//! | `Bundles` (`ownership`) | which topics this node serves, who waits for an owner |
//! | `Health` | the log that health checks write and read |
//! | `Registrar` | schemas, and those that are being registered |
//! | `Keyring` | the keys under which tenants are encrypted at rest |
//! | `PolicySync` | records on their way between regions |
//! | `accounting` | what tenants have used, and its way into the metadata |
//! | `upkeep` | what policies ask while no client does: changes under way, what nobody uses |
//! | `Outbox`, `Ingress`, `Limits` | what leaves, how much is under way in, and how fast it may come |
//!
//! Topics, bundles, the registrar and records decide from the core and their own state, and say as data what others are to do
//! (`Note`, `Want`, `Registered`). What waits for the metadata stays with whoever asked (`PendingMeta`).
//!
//! **Not here**  Sockets, files, addresses, tasks; HTTP (`admin`); the picture of nodes and owners (`cluster`).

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
