//! Sessions, topics, producers, subscriptions, dispatch: a Pulsar broker as one pure machine.
//!
//! **What**  [`io::BrokerInput`] in, [`io::BrokerEffect`] out; storage is reached through the managed ledger of each topic,
//! metadata through a local view (`tenancy::Directory`) for reads and compare-and-put transactions for writes.
//!
//! [`Broker`] hands each input to the part that it concerns, and what the parts want of each other from one to the other:
//!
//! | part | keeps |
//! |---|---|
//! | `Core` | what all read: settings, the view of the metadata and of the region's nodes |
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
//! (`Note`, `Want`, `Registered`). What waits for the metadata stays with whoever asked (`Waits`).
//!
//! **Not here**  Sockets, files, addresses, tasks; HTTP (`admin`); the picture of nodes and owners (`cluster`).

pub mod accounting;
pub mod admin_command;
pub mod ask;
#[cfg(test)]
mod bed;
mod broker;
pub mod budget;
mod cache_use;
mod client_library;
mod closings;
pub mod compression;
mod core;
mod counts;
mod deleted;
mod deleted_claims;
mod endings;
pub mod env;
pub mod fact;
pub mod fleeting;
#[doc(hidden)]
pub mod fuzz;
mod geo;
mod health;
mod holdings;
mod home;
mod ingress;
pub mod insight;
pub mod io;
pub mod keyring;
mod ledger_ids;
mod limits;
mod liveness;
pub mod log_command;
mod message_size;
mod operators;
pub mod outbox;
mod ownership;
pub mod payers;
mod policy_sync;
mod portion;
pub mod quotas;
mod rare;
mod registrar;
mod retired;
mod rights;
mod runs;
pub mod schema;
mod schema_questions;
mod session;
mod sessions;
pub mod spans;
pub mod stats;
pub mod subscription;
mod survey;
mod tally;
mod timers;
mod topic;
mod topic_limits;
mod topics;
mod totals;
mod upkeep;
mod usage;
mod waits;
mod watch;
mod work;

pub use broker::Broker;
pub use core::{BrokerOptions, Core, Members, Rehearsal};
pub use home::Asked;
pub use ingress::PENDING_BYTES_CONN_MAX;
pub use limits::telling::USE_KEY;
