//! Requests, events, errors and stats types: all that a protocol may know of the broker.

pub mod admin_command;
pub mod budget;
pub mod client;
pub mod client_library;
pub mod delayed;
mod error;
pub mod event;
pub mod group;
pub mod insight;
pub mod io;
pub mod job;
pub mod key_lookup;
pub mod log_command;
pub mod message_size;
pub mod nodes;
pub mod offsets;
pub mod position;
pub mod properties;
pub mod protocol;
pub mod remote;
pub mod request;
pub mod spans;
pub mod stats;
pub mod throttling;
pub mod top;
pub mod txn;
pub mod usage;
