//! Networking: node identities, TLS, sockets, connections between nodes, and outgoing HTTP.

pub mod crypto;
pub mod http_client;
pub mod identity;
pub mod peer;
mod signature;
pub mod tls;
pub mod transport;
