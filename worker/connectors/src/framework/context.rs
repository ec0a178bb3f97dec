//! What the worker provides to a connector. It is the only way to hosts and directories, and applies the operator's grants.

use crate::framework::error::Error;
use async_trait::async_trait;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use tokio::net::TcpStream;

#[async_trait]
pub trait Context: Send + Sync {
    /// `TENANT/NAMESPACE/NAME`.
    fn name(&self) -> &str;
    /// 16 hexadecimal digits, the same in all regions, and new each time a connector of this name is created.
    fn id(&self) -> &str;
    fn region(&self) -> &str;
    /// Region failovers since the connector was created. After each, more may have been published than the positions say.
    fn failovers(&self) -> u64;
    /// The term of its namespace, which each failover raises; `None` if the namespace has one region.
    fn term(&self) -> Option<u64>;
    /// The number of this instance, and the number of instances.
    fn instance(&self) -> (u32, u32);

    /// Refuses an address that the tenant may not reach. It is for clients that open their own connections.
    fn check_host(&self, host: &str, port: u16) -> Result<(), Error>;
    /// Checks the address and connects, with a time-out and TCP keep-alive.
    async fn connect(&self, host: &str, port: u16) -> Result<TcpStream, Error>;
    /// Trusts the PEM certificates in `trusted`, or else the system's. `identity` is a PEM certificate chain and its key.
    fn tls(&self, trusted: Option<&str>, identity: Option<(&str, &str)>) -> Result<Arc<rustls::ClientConfig>, Error>;
    /// Opens a granted directory or one below it. Open its files relative to the descriptor, and follow no link out of it.
    fn open_directory(&self, path: &str) -> Result<OwnedFd, Error>;

    /// A source reports this regularly. The lag of a sink is its subscription's backlog.
    fn set_lag(&self, lag: Lag);
    /// What the connector is doing, for its status, such as "snapshot of public.orders".
    fn set_activity(&self, activity: &str);
    /// Shows why a sink that retries by itself makes no progress. The end of its write clears that.
    fn set_error(&self, _error: Option<&str>) {}
    /// Shows that a source has stopped until a user intervenes, because the other system no longer has all of its input.
    fn report_gap(&self, cause: &str);
    /// Shows a problem that does not stop the connector.
    fn warn(&self, problem: &str);
}

/// What a source has not read yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lag {
    Messages(u64),
    Bytes(u64),
}
