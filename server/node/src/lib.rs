//! One process: its state machines and the only routing table.
//!
//! [`Node`] owns the broker, the bookie, the controller, the gateway, the relay and the admin API of one process. It routes each
//! input to its state machine. Effects of one state machine that are inputs of another are routed here and nowhere else; the rest
//! leave as [`Output`], for a server or a simulator to execute.
//!
//! The connections of Kafka, MQTT, AMQP and HTTP run beside the shards, and their effects are routed in [`tasks`].
//!
//! A process with several broker shards has one [`Node`] for each. Only shard 0 stores entries and leads (ADR 0035).
//!
//! **Out of scope**  Protocol decisions; sockets, files, clocks.

mod client_zones;
mod fair_limiter;
mod gateway;
mod lanes;
mod orphans;
mod peer_requests;
mod relay;
mod route;
mod shard_commands;
mod shard_message;
pub mod tasks;
mod zone_reader;

pub use client_zones::ZoneTraffic;
pub use relay::{RELAY_VERSION, RelayInput, RelayOutput, relay_version};
pub use route::{ADMIN_OWNER, Input, Node, Output};
pub use shard_message::ShardMessage;
pub use zone_reader::ZoneReadStats;
