//! The server's I/O layer: listeners, threads, configuration and supervision.
//!
//! Executes the effects of a [`node::Node`]: socket writes, log device operations, metadata requests, frames to other regions and
//! HTTP responses. It contains no protocol logic.
//!
//! **Threads**  One for each shard (its *node thread*), one writer and several readers for the log device, one for
//! the metadata store, a small pool for sockets, HTTP and QUIC, and another for the object store, if there is one.

mod acceptor;
mod advertised;
mod audit;
mod boot;
mod boot_error;
mod certificates;
mod clock;
mod clock_sync;
mod cluster;
pub mod config;
mod conn;
mod console_login;
mod cpu;
mod data_dir;
mod debug_log;
mod disks;
mod emptied;
mod geo;
mod handshake_limiter;
mod http;
pub mod huge_pages;
pub mod init;
mod issuers;
mod kafka;
pub mod limits;
mod listener;
mod load;
mod lock;
mod log_limiter;
pub mod master_key;
mod memory;
mod metrics;
mod node_handle;
mod node_identity;
pub mod notify;
mod passwords;
mod postgres;
pub mod preflight;
mod protocols;
mod proxy_protocol;
mod sampler;
mod services;
mod shard;
mod shard_set;
pub mod signals;
mod spans;
mod state_file;
mod stateful_set;
pub mod stop;
mod task;
mod tiered;
mod urls;
mod view_sync;
mod watch;
pub mod watchdog;
mod workers;
mod write_buffer;

pub use boot::Server;
pub use boot_error::BootError;
pub use config::ServerConfig;
pub use console_login::{ConsoleLogin, Grant, LoginError};
pub use http::pages::{PageRequest, Pages};
pub use listener::Ports;
pub use metrics::saturation::saturation_remedy;

/// Creates the identity that all nodes of a region share in `dir`, unless it exists.
///
/// # Errors
/// When files cannot be written, or hold the identity of another region.
pub fn create_identity(dir: &std::path::Path, region: &base::RegionName) -> Result<(), String> {
    quic::Identity::load_or_create(dir, region).map(|_| ()).map_err(|error| error.to_string())
}
