//! The server shell: listeners, threads, configuration, supervision.
//!
//! **What**  Executes what a [`node::Node`] wants: bytes to sockets, operations to the log device, requests to the metadata
//! store, frames to other regions, answers to HTTP clients. It decides nothing about a protocol.
//!
//! **Threads**  One for the node (all machines of the process), one writer and readers of the log device, one of the metadata
//! store, and a small pool for sockets, HTTP and QUIC.

mod acceptor;
mod audit;
mod boot;
mod certificates;
mod clock;
mod cluster;
pub mod config;
mod conn;
mod geo;
mod handshake_limiter;
mod http;
pub mod init;
mod issuers;
pub mod limits;
mod load;
mod lock;
mod log_limiter;
pub mod master_key;
mod metrics;
pub mod notify;
pub mod preflight;
mod shard;
pub mod signals;
mod spans;
pub mod stop;
mod task;
mod watch;
pub mod watchdog;
mod write_buffer;

pub use boot::{BootError, Ports, Server};
pub use config::ServerConfig;
pub use http::pages::{PageRequest, Pages};

/// Makes the identity of a region in `dir`, unless it is there: all of its nodes share it.
///
/// # Errors
/// When files cannot be written, or hold the identity of another region.
pub fn create_identity(dir: &std::path::Path, region: &base::RegionName) -> Result<(), String> {
    quic::Identity::load_or_create(dir, region).map(|_| ()).map_err(|error| error.to_string())
}

/// Makes a new certificate of a region under its own authority: nodes that run take it within seconds.
///
/// # Errors
/// When files cannot be read or written, or the authority's key is not there.
pub fn renew_identity(dir: &std::path::Path, region: &base::RegionName) -> Result<(), String> {
    quic::Identity::renew(dir, region).map_err(|error| error.to_string())
}
