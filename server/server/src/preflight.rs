//! Preflight checks of a configuration without starting the server: they leave nothing behind and keep nothing open.
//!
//! **Out of scope**  The host's disk, limits and clock, and interpreting the results (`meridian doctor`).

use crate::boot::{format, identity_dir, load_identity};
use crate::config::ServerConfig;
use crate::disks::Layout;
use crate::issuers::IssuerClient;
use crate::lock::DataLock;
use crate::protocols::{SHARD_PORTS_SETTING, enabled_ports, shard_ports};
pub use crate::tiered::StoreReport;
use bookie::BookieOptions;
use net::tls::{ServerTls, Validity};
use std::io;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use storage_io::disk::DiskOptions;

/// One port that the server would open.
#[derive(Debug)]
pub struct Port {
    /// The flag or key that chooses it.
    pub setting: &'static str,
    pub address: SocketAddr,
    pub bound: io::Result<()>,
}

/// A certificate that the server would present.
#[derive(Debug)]
pub struct Certificate {
    /// Its label in the metrics.
    pub name: &'static str,
    /// Its validity period, or why it cannot be used.
    pub validity: Result<Validity, String>,
    pub warnings: Vec<String>,
}

/// Free bytes below which publishing is refused.
pub fn reserve_bytes() -> u64 {
    BookieOptions::standard().reserve_bytes
}

/// The size of the log's files.
pub fn file_bytes() -> u64 {
    DiskOptions::standard().file_bytes
}

/// Checks that keys and password files are usable.
///
/// # Errors
/// The error that startup would report.
pub fn check_keys(config: &ServerConfig) -> Result<(), String> {
    let keys = config.authenticator().and_then(|_| crate::master_key::keyring(config));
    keys.and_then(|_| IssuerClient::of(config)).map(|_| ()).map_err(|error| error.to_string())
}

/// Writes, reads, lists and deletes an object in the bucket of tiered storage; `None` without one.
///
/// # Errors
/// The error that startup would report.
pub fn check_store(config: &ServerConfig, warnings: &mut Vec<String>) -> Result<Option<StoreReport>, String> {
    let store = config.offload.store(warnings).map_err(|error| error.to_string())?;
    let checked = store.map(|store| crate::tiered::check_before_start(store, &config.region));
    checked.transpose().map_err(|error| format!("cannot start threads: {error}"))
}

/// Whether a server is running on the data directory.
pub fn is_running(config: &ServerConfig) -> bool {
    config.data.join("LOCK").exists() && matches!(DataLock::try_acquire(&config.data), Ok(None))
}

/// Checks that the data directory is consistent and has a supported format.
///
/// # Errors
/// The error that startup would report.
pub fn check_data_dir(config: &ServerConfig) -> Result<(), String> {
    let layout = format::check(&config.data).and_then(|()| Layout::check(config));
    layout.and_then(|layout| layout.state().check(config)).map_err(|error| error.to_string())
}

/// Binds all ports at once, which also detects two settings with the same port, and closes them.
pub fn ports(config: &ServerConfig) -> Vec<Port> {
    let peers = config.node.is_multi_node().then_some(("[node] peer_port", config.node.peer_port));
    let mut ports = Vec::new();
    let mut held = Vec::new();
    let mut wanted: Vec<_> = enabled_ports(config).map(|(port, number)| (port.flag, number)).chain(peers).collect();
    match (1..config.resources().shards).map(|shard| shard_ports(config, shard)).collect::<Result<Vec<_>, _>>() {
        Ok(shards) => wanted.extend(shards.iter().flatten().map(|(_, number)| (SHARD_PORTS_SETTING, *number))),
        Err(error) => {
            let address = SocketAddr::new(config.bind, config.shard_port_base);
            ports.push(Port { setting: SHARD_PORTS_SETTING, address, bound: Err(io::Error::other(error)) });
        }
    }
    let ordinary = wanted.into_iter().map(|(setting, port)| (setting, SocketAddr::new(config.bind, port)));
    let of_listeners = config.bound_listeners().into_iter().map(|(address, _)| (crate::config::BIND_SETTING, address));
    for (setting, address) in ordinary.chain(of_listeners) {
        let bound = match TcpListener::bind(address) {
            Ok(listener) => {
                held.push(listener);
                Ok(())
            }
            Err(error) => Err(error),
        };
        ports.push(Port { setting, address, bound });
    }
    let address = SocketAddr::new(config.bind, config.quic_port);
    ports.push(Port { setting: "--quic-port", address, bound: UdpSocket::bind(address).map(drop) });
    ports
}

/// Checks the certificates that the server does not generate itself.
pub fn certificates(config: &ServerConfig) -> Vec<Certificate> {
    let mut found = Vec::new();
    if let Some(options) = config.tls.options() {
        let mut warnings = Vec::new();
        let loaded =
            ServerTls::load(options, &mut warnings).map_err(|error| config.tls.config_error(&error).to_string());
        let host = (config.advertised.is_some() || !config.bind.is_unspecified()).then(|| config.host());
        if let (Ok(tls), Some(host)) = (&loaded, host)
            && let Some(names) = tls.host_mismatch(&host)
        {
            warnings.push(format!(
                "clients are sent to {host}, which is not among its names ({names}): set --advertised to one of them"
            ));
        }
        found.push(Certificate { name: "client-port", validity: loaded.map(|tls| tls.validity()), warnings });
    }
    // Without a key, loading would create an identity on a standalone node.
    if config.node.is_multi_node() || identity_dir(config).join("key.pem").exists() {
        let validity = load_identity(config).map(|identity| identity.validity()).map_err(|error| error.to_string());
        found.push(Certificate { name: "region", validity, warnings: Vec::new() });
    }
    found
}
